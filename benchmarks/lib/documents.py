"""JSON documents: their memory, the cost of changing one field of a large one, and JSON.GET beside GET."""
import argparse
import json
import random

from common import Load, Server, cores, hydrion_command, median, need_tools, report, say, spread, table


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def record(i):
    return {"id": i, "name": f"item {i}", "price": random.randrange(10_000) / 100, "tags": ["new", "sale"], "size": {"w": 3, "h": 4}}


def key(i):
    """As redis-benchmark spells k__rand_int__."""
    return f"k{i:012d}"


def main():
    p = argparse.ArgumentParser(prog="benchmarks/json", description=__doc__)
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--requests", type=int, default=300_000, help="in a round (300000)")
    p.add_argument("--out", help="write the report there (default: results/json.md)")
    a = p.parse_args()
    need_tools("redis-benchmark")
    random.seed(1)
    server_core, load_core = cores()[:2]
    small = compact({"items": [record(i) for i in range(12)], "note": "x" * 40})
    records, members = 12_000, 48_000
    large = [("an array of records", compact({"items": [record(i) for i in range(records)]}), "$.items[__rand_int__].size.w", records),
             ("one wide object", compact({key(i): i for i in range(members)}), "$.k__rand_int__", members)]
    rows = []

    def add(case, samples):
        rows.append([case, spread(samples) if len(samples) > 1 else f"{samples[0]:.2f}"])
        say(" ".join(map(str, rows[-1])))

    with Server("hydrion", hydrion_command(), core=server_core, args=("--bind", "127.0.0.1")) as server:
        def cpu_us(command, keys, requests=a.requests):
            samples = []
            for _ in range(2 * a.rounds):  # the first half warms up
                before = server.cpu_ns()
                Load(server, command, requests, keys, pipeline=16, core=load_core).finish()
                samples.append((server.cpu_ns() - before) / 1e3 / requests)
            return samples[a.rounds:]

        def memory(case):
            length = len(server.call("JSON.GET", "doc"))
            add(f"memory / text: {case}, {length:,} bytes", [server.call("MEMORY", "USAGE", "doc") / length])

        for case, text in (("one record", compact(record(1))), ("12 records", small)):
            server.call("JSON.SET", "doc", "$", text)
            memory(case)
        for i in range(1000):
            server.call("SET", "s" + key(i), small)
            server.call("JSON.SET", key(i), "$", small)
        plain = cpu_us(["GET", "sk__rand_int__"], 1000)
        add("GET of 1 KB, µs", plain)
        for path in (".", "$"):
            add(f"JSON.GET {path} of 1 KB / GET", [x / median(plain) for x in cpu_us(["JSON.GET", "k__rand_int__", path], 1000)])
        add("JSON.SET $ of 1 KB, µs", cpu_us(["JSON.SET", "k__rand_int__", "$", small], 1000, a.requests // 4))
        for case, text, path, size in large:
            server.call("JSON.SET", "doc", "$", text)
            add(f"JSON.SET of a random field in {case}, µs", cpu_us(["JSON.SET", "doc", path, '"red"'], size))
            memory(case + " after that")
        intro = (f"The server runs on one core, and redis-benchmark on another with pipelines of 16. Times are the server's CPU time per command:"
                 f" median (min–max) of {a.rounds} rounds. Memory is what MEMORY USAGE says, with the key. A case written as A / B is a ratio.")
        report("JSON documents", [server], intro + "\n\n" + table(["case", "figure"], rows), a.out or True, "json")


main()
