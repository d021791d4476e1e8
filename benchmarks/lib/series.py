"""Time series: the memory of a series and of a sample, TS.ADD beside SET, and the speed of ranges."""
import argparse
import csv
import datetime
import pathlib
import random
import socket
import threading

from common import Server, commands, cores, encode, median, need_tools, pipe, report, say, spread, table

START_MS = 1_700_000_000_000
KEYS = 1000
CLIENTS = 20
PIPELINE = 16


def add_all(server, key, samples):
    """Loads a series, and returns its bytes and its number of samples."""
    server.call("TS.CREATE", key, "DUPLICATE_POLICY", "LAST")
    for at in range(0, len(samples), 1000):
        server.call("TS.MADD", *(word for time, value in samples[at:at + 1000] for word in (key, time, value)))
    return server.call("MEMORY", "USAGE", key), server.call("TS.INFO", key)[1]


def read_csv(path):
    """A header, then rows of a time in ISO 8601 and a value."""
    with open(path, newline="") as file:
        rows = list(csv.reader(file))[1:]
    utc = datetime.timezone.utc
    return [(int(datetime.datetime.fromisoformat(time).replace(tzinfo=utc).timestamp() * 1000), value) for time, value in rows]


def cpu_us(server, command, first, requests):
    """CPU time for a command. Each client has keys of its own, so that their times ascend."""
    def client(number):
        with socket.create_connection(("127.0.0.1", server.port), 120) as s:
            for batch in batches[number]:
                s.sendall(batch)
                left = PIPELINE
                while left:
                    replies = s.recv(65536)
                    errors.extend([replies] if b"-" in replies or not replies else [])
                    left = left - replies.count(b"\n") if replies else 0

    own = KEYS // CLIENTS
    errors = []
    batches = [[b"".join(command(c * own + i % own, first + i // own) for i in range(at, at + PIPELINE))
                for at in range(0, requests // CLIENTS, PIPELINE)] for c in range(CLIENTS)]
    threads = [threading.Thread(target=client, args=(c,)) for c in range(CLIENTS)]
    before = server.cpu_ns()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not errors, errors[0]
    return (server.cpu_ns() - before) / 1e3 / requests


def main():
    p = argparse.ArgumentParser(prog="benchmarks/timeseries", description=__doc__)
    p.add_argument("--csv", nargs="*", default=[], metavar="FOLDER", help="folders of CSV files with a time and a value, such as data/real* of numenta/NAB")
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--requests", type=int, default=320_000, help="in a round, a multiple of 16000 (320000)")
    p.add_argument("--out", help="write the report there (default: results/timeseries.md)")
    a = p.parse_args()
    need_tools("redis-cli")
    random.seed(1)
    rows = []

    def add(case, samples, redis="", target=None):
        verdict = "" if target is None else "ok" if median(samples) <= target else "MISS"
        rows.append([case, spread(samples) if len(samples) > 1 else f"{samples[0]:.2f}", redis, target or "", verdict])
        say(" ".join(map(str, rows[-1])))

    with Server("hydrion", commands()["hydrion"], core=cores()[0], args=("--bind", "127.0.0.1")) as server:
        def rounds(command):
            steps = a.requests // KEYS
            return [cpu_us(server, command, n * steps, a.requests) for n in range(2 * a.rounds)][a.rounds:]  # the first half warms up

        values = [b"%.2f" % random.uniform(10, 99) for _ in range(1009)]
        plain = rounds(lambda key, step: b"*3\r\n$3\r\nSET\r\n$5\r\nk%04d\r\n$5\r\n%s\r\n" % (key, values[(key + step) % 1009]))
        add("SET, before there is a series, µs", plain)

        def adding(prefix):
            form = b"*4\r\n$6\r\nTS.ADD\r\n$5\r\n" + prefix + b"%04d\r\n$13\r\n%d\r\n$5\r\n%s\r\n"
            return lambda key, step: form % (key, START_MS + 1000 * step, values[(key + step) % 1009])

        add("TS.ADD / SET", [x / median(plain) for x in rounds(adding(b"s"))], target=1.5)
        for key in range(KEYS):
            server.call("TS.CREATE", f"r{key:04d}")
            server.call("TS.CREATE", f"d{key:04d}")
            server.call("TS.CREATERULE", f"r{key:04d}", f"d{key:04d}", "AGGREGATION", "avg", 60_000)
        add("TS.ADD with a rule into another slot / SET", [x / median(plain) for x in rounds(adding(b"r"))])
        server.call("FLUSHALL")

        for case, labels, target in (("no labels", (), 500), ("two labels", ("metric", "cpu", "host"), 500)):
            before = int(server.info("memory")["used_memory"])
            pipe(server, (encode("TS.CREATE", f"series:{i}", *(("LABELS", *labels, f"h{i}") if labels else ())) for i in range(100_000)))
            add(f"bytes of a new series, {case}", [(int(server.info("memory")["used_memory"]) - before) / 100_000], "5,170", target)
            server.call("FLUSHALL")

        count = 200_000
        for case, value, redis, target in (("constant", lambda i: 5, 0.25, None), ("a counter", lambda i: i, 1.5, None),
                                           ("random, with two decimals", lambda i: f"{random.uniform(0, 100):.2f}", 6.2, 2.5)):
            size, _ = add_all(server, case, [(START_MS + 1000 * i, value(i)) for i in range(count)])
            add(f"bytes a sample: {case}", [size / count], redis, target)
        for query in (("AGGREGATION", "avg", 3_600_000), ("AGGREGATION", "p99", 3_600_000)):
            times = []
            for _ in range(2 * a.rounds):
                before = server.cpu_ns()
                for _ in range(10):
                    server.call("TS.RANGE", case, "-", "+", *query)
                times.append((server.cpu_ns() - before) / count / 10)
            add(f"TS.RANGE of those with {query[1]}, ns a sample", times[a.rounds:])
        files = sorted(path for folder in a.csv for path in pathlib.Path(folder).glob("*.csv"))
        if files:
            size, count = map(sum, zip(*(add_all(server, str(path), read_csv(path)) for path in files)))
            add(f"bytes a sample: {len(files)} files, {count:,} samples", [size / count], 3.5, 3.0)
        intro = (f"The server on one core; {CLIENTS} clients write to {KEYS:,} keys in pipelines of {PIPELINE}. CPU time of the server, user and system:"
                 f" median (min–max) of {a.rounds} rounds. A new series counts with its key and its part of the label index. Bytes a sample are"
                 " MEMORY USAGE over the number of samples. Redis's figures were measured once, on RedisTimeSeries 8.0.5; its files were the real metrics of numenta/NAB.")
        report("Time series", [server], intro + "\n\n" + table(["case", "figure", "Redis", "target", ""], rows), a.out or True, "timeseries")


main()
