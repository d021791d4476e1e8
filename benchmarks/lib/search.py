"""Vector sets beside Redis 8, and search indexes, on Fashion-MNIST and WordNet (Debian: dataset-fashion-mnist, wordnet-base).

A scenario is a function in SCENARIOS. It gets the options and the running servers, leaves them empty, and
returns a section of the report."""
import argparse
import array
import contextlib
import gzip
import pathlib
import random
import re
import tempfile
import threading
import time

from common import Server, alternate, commands, cores, encode, fail, hydrion_command, median, read_reply, report, say, spread, table

PIXELS = 784
NEAREST = 10
RECALL = 0.95
WARM_ROUNDS = 4  # on one core, the JIT compiler needs about so many rounds of the text index
WIDTHS = (10, 12, 14, 17, 20, 25, 30, 40, 60, 100, 200)
REPORTS = ("FT.AGGREGATE i * GROUPBY 1 @brand REDUCE COUNT 0", "FT.AGGREGATE i * GROUPBY 1 @kind REDUCE AVG 1 @ts",
           "FT.AGGREGATE i * LOAD 1 @title SORTBY 2 @ts DESC MAX 10", "FT.SEARCH i * SORTBY ts DESC",
           "FT.AGGREGATE i * GROUPBY 2 @kind @brand REDUCE COUNT 0 AS n SORTBY 2 @n DESC",
           "FT.AGGREGATE i * LOAD 1 @title FILTER @ts%2==0 SORTBY 2 @brand DESC")


def images(a, name, count):
    """The first images of a file, each as a blob of FLOAT32."""
    path = pathlib.Path(a.data) / f"{name}-images-idx3-ubyte.gz"
    if not path.exists():
        fail(f"needs {path} (Debian: apt-get install dataset-fashion-mnist)")
    with gzip.open(path) as f:
        pixels = f.read(16 + count * PIXELS)[16:]
    return [array.array("f", list(pixels[at:at + PIXELS])).tobytes() for at in range(0, len(pixels), PIXELS)]


def pipeline(server, requests):
    """Sends commands at once; returns their replies, and how many the server does in a second of its CPU."""
    data = b"".join(encode(*request) for request in requests)
    before = server.cpu_ns()
    sender = threading.Thread(target=server.connection.sendall, args=(data,), daemon=True)
    sender.start()
    replies = [read_reply(server.reply_file) for _ in requests]
    sender.join()
    return replies, len(requests) * 1e9 / (server.cpu_ns() - before)


def compared(case, rates, notes=("", "")):
    """A row for the rates of Redis and Hydrion in the same rounds."""
    ratios = [ours / theirs for theirs, ours in zip(rates["redis"], rates["hydrion"])]
    cells = [f"{median(rates[name]):,.0f}{note}" for name, note in zip(("redis", "hydrion"), notes)]
    row = [case, *cells, spread(ratios)]
    say(" | ".join(map(str, row)))
    return row


def interleaved(a, servers, requests):
    """The rates of the servers by name, for the commands that `requests(server, round)` gives."""
    rates = {server.name: [] for server in servers}
    for number in range(a.rounds):
        for server in alternate(servers, number):
            rates[server.name].append(pipeline(server, requests(server, number))[1])
    return rates


def vector_sets(a, servers):
    vectors, queries = images(a, "train", a.size), images(a, "t10k", a.queries)
    hydrion, rows, truth = servers[-1], [], None
    for kind in ("NOQUANT", "Q8"):
        def adds(key, first, last):
            return [("VADD", key, "FP32", vectors[i], i, kind) for i in range(first, last)]

        def searches(*options):  # without NOTHREAD, Redis starts a thread for each, and is slower
            return [("VSIM", "v", "FP32", query, "COUNT", NEAREST, "NOTHREAD", *options) for query in queries]

        def narrowest(server):
            for width in WIDTHS:
                found = pipeline(server, searches("EF", width))[0]
                recall = sum(len(set(f) & set(t)) for f, t in zip(found, truth)) / NEAREST / len(queries)
                if recall >= RECALL:
                    return width, recall
            return fail(f"{server.label} does not reach a recall of {RECALL}")

        pipeline(hydrion, adds("warm-up", 0, min(6000, len(vectors))))
        share = len(vectors) // a.rounds
        rows.append(compared(f"VADD, {kind}", interleaved(a, servers, lambda _, n: adds("v", n * share, (n + 1) * share))))
        truth = truth or pipeline(hydrion, searches("TRUTH"))[0]
        widths = {server.name: narrowest(server) for server in servers}
        pipeline(hydrion, searches("EF", widths["hydrion"][0]) * (30_000 // len(queries)))  # warms up
        rates = interleaved(a, servers, lambda server, _: searches("EF", widths[server.name][0]) * 4)
        rows.append(compared(f"VSIM, {kind}", rates, [" (EF %d: %.3f)" % width for width in widths.values()]))
        for server in servers:
            server.call("FLUSHALL")
    return (f"## Vector sets\n{len(vectors):,} images of {PIXELS} pixels, with the default M and EF; each round of VADD adds a part of them."
            f" VSIM looks for the {NEAREST} nearest to {len(queries)} other images, with the least EF that reaches a recall of {RECALL}"
            " against an exact search without quantization.\n\n" + table(["commands a second", "Redis", "Hydrion", "ratio"], rows))


def glosses(a):
    """WordNet's definitions, with their examples."""
    paths = [pathlib.Path(a.wordnet) / f"data.{kind}" for kind in ("noun", "verb", "adj", "adv")]
    if not paths[0].exists():
        fail(f"needs {paths[0]} (Debian: apt-get install wordnet-base)")
    return [line.partition(b"|")[2].strip() for path in paths for line in path.read_bytes().splitlines() if not line.startswith(b" ")]


def figure(server, name):
    info = server.call("FT.INFO", "i")
    return float(info[info.index(name) + 1])


def settle(server):
    """Waits until the index is built, linked and merged."""
    while figure(server, "indexing") or figure(server, "cleaning"):
        time.sleep(0.02)


def text_index(a, servers):
    hydrion, texts, pick = servers[-1], glosses(a), random.Random(1)
    writes = [("HSET", f"g:{i}", "gloss", text) for i, text in enumerate(texts)]
    words = [found for text in pick.sample(texts, 20_000) if len(found := re.findall(rb"[a-z]{4,}", text)) > 1]
    queries = [("FT.SEARCH", "i", b" ".join(pick.sample(found, 2))) for found in words]
    write_us, query_us = [], []
    for _ in range(WARM_ROUNDS + min(a.rounds, 3)):
        hydrion.call("FLUSHALL")
        hydrion.call("FT.CREATE", "i", "SCHEMA", "gloss", "TEXT")
        before = hydrion.cpu_ns()
        pipeline(hydrion, writes)
        settle(hydrion)
        write_us.append((hydrion.cpu_ns() - before) / 1e3 / len(writes))
        query_us.append(1e6 / pipeline(hydrion, queries)[1])
    size = figure(hydrion, "total_index_memory_sz_mb")
    hydrion.call("FLUSHALL")
    rows = [["an indexed HSET, with its share of the merges", f"{median(write_us[WARM_ROUNDS:]):.1f}"],
            ["two words of a gloss: the ten best, with their contents", f"{median(query_us[WARM_ROUNDS:]):.1f}"]]
    return (f"## A text index\n{len(texts):,} glosses of WordNet, whose index takes {size:.1f} MiB.\n\n"
            + table(["µs of CPU", "Hydrion"], rows))


def reports(a, servers):
    hydrion, pick = servers[-1], random.Random(1)
    hydrion.call(*"FT.CREATE i SCHEMA title TEXT brand TAG kind TAG SORTABLE ts NUMERIC SORTABLE".split())
    pipeline(hydrion, [("HSET", f"p:{i}", "title", " ".join(f"w{pick.randrange(5000)}" for _ in range(4)), "brand", f"Brand{pick.randrange(1000)}",
                        "kind", f"Kind{pick.randrange(20)}", "ts", 1_700_000_000 + i) for i in range(a.hashes)])
    settle(hydrion)
    cpu_ms = {query: [] for query in REPORTS}
    for _ in range(WARM_ROUNDS + a.rounds):
        for query, times in cpu_ms.items():
            times.append(1e3 / pipeline(hydrion, [query.split()] * 5)[1])
    rows = [[f"`{query}`", f"{median(times[WARM_ROUNDS:]):.1f}"] for query, times in cpu_ms.items()]
    size = figure(hydrion, "total_index_memory_sz_mb")
    hydrion.call("FLUSHALL")
    return (f"## Reports\n{a.hashes:,} hashes, whose index takes {size:.1f} MiB. `brand` is a plain TAG with 1,000 values; `kind`, with 20,"
            " and `ts` are SORTABLE.\n\n" + table(["ms of CPU", "Hydrion"], rows))


def unpinned(directory=None, *args):
    return Server("hydrion", hydrion_command(), directory=directory, args=("--bind", "127.0.0.1", *args))


def build(a, _):
    texts, waits_ms, builds_s = glosses(a), [], []
    with unpinned() as server:
        pipeline(server, [("HSET", f"g:{i}", "gloss", text) for i, text in enumerate(texts)] + [("GET", "k")] * 50_000)
        for _ in range(3):
            server.call("FT.CREATE", "i", "SCHEMA", "gloss", "TEXT")
            began = time.perf_counter()
            while figure(server, "indexing"):
                for _ in range(20):
                    sent = time.perf_counter()
                    server.call("GET", f"k{len(waits_ms)}")
                    waits_ms.append((time.perf_counter() - sent) * 1e3)
                    time.sleep(0.0005)
            builds_s.append(time.perf_counter() - began)
            server.call("FT.DROPINDEX", "i")
    waits_ms.sort()
    return (f"## GET during a build\nThree builds over {len(texts):,} glosses, of {median(builds_s):.1f} s each, on all cores. The slowest of"
            f" {len(waits_ms):,} GETs took {waits_ms[-1]:.1f} ms.\n\n"
            + table(["ms", "Hydrion"], [["p99", f"{waits_ms[len(waits_ms) * 99 // 100]:.2f}"]]))


def restart(a, _):
    vectors = images(a, "train", a.size) + images(a, "t10k", a.size // 6)
    with tempfile.TemporaryDirectory(prefix="bench-search-") as directory:
        with unpinned(directory) as server:
            pipeline(server, [("HSET", f"v:{i}", "v", vector) for i, vector in enumerate(vectors)])
            began = time.monotonic()
            server.call("FT.CREATE", "i", "SCHEMA", "v", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", PIXELS, "DISTANCE_METRIC", "L2")
            settle(server)
            build_s = time.monotonic() - began
            server.call("SAVE")
        with Server("hydrion", hydrion_command(), directory=directory, args=("--bind", "127.0.0.1"), is_cold=True) as server:
            settle(server)
            restart_s = time.monotonic() - server.started_s
            if figure(server, "num_docs") != len(vectors):
                fail("the restart has lost documents")
            index_s = restart_s - server.first_pong_s
    rows = [["FT.CREATE, until all vectors are linked", f"{build_s:.1f}"],
            ["from the start of the process until then", f"{restart_s:.1f}"],
            ["of that, after the keys were loaded", f"{index_s:.1f}"]]
    return f"## A restart\nAn HNSW index of {len(vectors):,} images, on all cores.\n\n" + table(["seconds", "Hydrion"], rows)


SCENARIOS = {"vector-sets": vector_sets, "text": text_index, "reports": reports, "build": build, "restart": restart}


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    p.add_argument("scenarios", nargs="*", help=f"some of {', '.join(SCENARIOS)} (default: all)")
    p.add_argument("--size", type=int, default=60_000, help="how many vectors (default: all 60,000); a restart has a sixth more")
    p.add_argument("--hashes", type=int, default=300_000, help="how many documents the reports cover")
    p.add_argument("--queries", type=int, default=500)
    p.add_argument("--rounds", type=int, default=6)
    p.add_argument("--data", default="/usr/share/datasets/fashion-mnist", help="the folder of Fashion-MNIST")
    p.add_argument("--wordnet", default="/usr/share/wordnet", help="the folder of WordNet's data files")
    p.add_argument("--out", help="write the report there (default: results/search.md, after all scenarios)")
    a = p.parse_args()
    if unknown := set(a.scenarios) - set(SCENARIOS):
        fail(f"no such scenario: {', '.join(unknown)}")
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(name, command, core=cores()[0], args=("--bind", "127.0.0.1")))
                   for name, command in commands().items()]
        if "vector-sets" in (a.scenarios or SCENARIOS) and servers[0].call("COMMAND", "INFO", "VADD") == [None]:
            fail(f"{servers[0].label} has no vector sets: set REDIS_CMD to a Redis 8 (see src/test/compat/reference)")
        sections = [SCENARIOS[name](a, servers) for name in a.scenarios or SCENARIOS]
        intro = ("Each server runs on one core, and gets its commands in a pipeline. Rates are commands per second of the server's CPU time:"
                 f" the median of {a.rounds} interleaved rounds. The ratio is taken within a round: median (min–max).")
        report("Search", servers, "\n\n".join([intro, *sections]), a.out or not a.scenarios)


main()
