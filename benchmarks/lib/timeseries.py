"""Time series: the memory of a series and of a sample, TS.ADD beside SET, and the speed of ranges."""
import argparse
import csv
import datetime
import pathlib
import random

from common import Load, Server, cores, encode, hydrion_command, median, need_tools, pipe, report, say, spread, table

START_MS = 1_700_000_000_000
KEYS = 10_000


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


def grouped_ranges(server, rounds):
    """Yields each TS.MRANGE with GROUPBY, and its CPU times in ms after 30 calls to warm up."""
    pipe(server, (encode("TS.CREATE", f"host:{i}", "LABELS", "metric", "load", "rack", i % 100)
                  + encode("TS.MADD", *(word for t in range(20) for word in (f"host:{i}", START_MS + 1000 * t, (i + t) % 97)))
                  for i in range(50_000)))
    for case, options in (("raw", ()), ("avg of 10 s", ("AGGREGATION", "avg", 10_000))):
        times = []
        for _ in range(30 + rounds):
            before = server.cpu_ns()
            server.call("TS.MRANGE", "-", "+", *options, "FILTER", "metric=load", "GROUPBY", "rack", "REDUCE", "max")
            times.append((server.cpu_ns() - before) / 1e6)
        yield f"TS.MRANGE GROUPBY, 50,000 series of 20 samples, {case}, ms", times[30:]


def main():
    p = argparse.ArgumentParser(prog="benchmarks/timeseries", description=__doc__)
    p.add_argument("--csv", nargs="*", default=[], metavar="FOLDER", help="folders of CSV files with a time and a value, such as data/real* of numenta/NAB")
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--requests", type=int, default=1_000_000, help="in a round (1000000)")
    p.add_argument("--out", help="write the report there (default: results/timeseries.md)")
    a = p.parse_args()
    need_tools("redis-cli", "redis-benchmark")
    random.seed(1)
    server_core, load_core = cores()[:2]
    rows = []

    def add(case, samples, redis=""):
        rows.append([case, spread(samples) if len(samples) > 1 else f"{samples[0]:.2f}", redis])
        say(" ".join(map(str, rows[-1])))

    with Server("hydrion", hydrion_command(), core=server_core, args=("--bind", "127.0.0.1")) as server:
        def cpu_us(*command):
            samples = []
            for _ in range(2 * a.rounds):  # the first half warms up
                before = server.cpu_ns()
                Load(server, command, a.requests, KEYS, pipeline=16, core=load_core).finish()
                samples.append((server.cpu_ns() - before) / 1e3 / a.requests)
            return samples[a.rounds:]

        value = "1.__rand_int__"
        plain = cpu_us("SET", "k__rand_int__", value)
        add("SET, before there is a series, µs", plain)
        server.call("CONFIG", "SET", "ts-duplicate-policy", "last")
        add("TS.ADD / SET", [x / median(plain) for x in cpu_us("TS.ADD", "s__rand_int__", "*", value)])
        add("SET beside those series / SET", [x / median(plain) for x in cpu_us("SET", "k__rand_int__", value)])
        pipe(server, (encode("TS.CREATE", f"r{i:012d}") + encode("TS.CREATE", f"d{i}")
                      + encode("TS.CREATERULE", f"r{i:012d}", f"d{i}", "AGGREGATION", "avg", 60_000) for i in range(KEYS)))
        add("TS.ADD with a rule into another slot / SET", [x / median(plain) for x in cpu_us("TS.ADD", "r__rand_int__", "*", value)])
        server.call("CONFIG", "SET", "ts-duplicate-policy", "block")
        server.call("FLUSHALL")

        for case, labels in (("no labels", ()), ("two labels", ("metric", "cpu", "host"))):
            before = int(server.info("memory")["used_memory"])
            pipe(server, (encode("TS.CREATE", f"series:{i}", *(("LABELS", *labels, f"h{i}") if labels else ())) for i in range(100_000)))
            add(f"bytes of a new series, {case}", [(int(server.info("memory")["used_memory"]) - before) / 100_000], "5,170")
            server.call("FLUSHALL")

        count = 200_000
        for case, value, redis in (("constant", lambda i: 5, 0.25), ("a counter", lambda i: i, 1.5),
                                   ("random, with two decimals", lambda i: f"{random.uniform(0, 100):.2f}", 6.2)):
            size, _ = add_all(server, case, [(START_MS + 1000 * i, value(i)) for i in range(count)])
            add(f"bytes a sample: {case}", [size / count], redis)
        for query in (("AGGREGATION", "avg", 3_600_000), ("AGGREGATION", "p99", 3_600_000)):
            times = []
            for _ in range(2 * a.rounds):
                before = server.cpu_ns()
                for _ in range(20):
                    server.call("TS.RANGE", case, "-", "+", *query)
                times.append((server.cpu_ns() - before) / count / 20)
            add(f"TS.RANGE of those with {query[1]}, ns a sample", times[a.rounds:])
        for case, times in grouped_ranges(server, a.rounds):
            add(case, times)
        files = sorted(path for folder in a.csv for path in pathlib.Path(folder).glob("*.csv"))
        if files:
            size, count = map(sum, zip(*(add_all(server, str(path), read_csv(path)) for path in files)))
            add(f"bytes a sample: {len(files)} files, {count:,} samples", [size / count], 3.5)
        intro = (f"The server runs on one core; redis-benchmark, on another, writes to {KEYS:,} keys in pipelines of 16. Times are the server's CPU time:"
                 f" median (min–max) of {a.rounds} rounds. A new series counts with its key and its part of the label index. Bytes a sample are"
                 " MEMORY USAGE over the number of samples. Redis's figures were measured once, on RedisTimeSeries 8.0.5; its files were the real metrics of numenta/NAB.")
        report("Time series", [server], intro + "\n\n" + table(["case", "figure", "Redis"], rows), a.out or True, "timeseries")


main()
