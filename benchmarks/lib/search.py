"""Vector search beside Redis 8, on Fashion-MNIST (Debian: dataset-fashion-mnist).

A scenario is a function in SCENARIOS. It gets the options and the running servers, leaves them empty, and
returns a section of the report."""
import argparse
import array
import contextlib
import gzip
import pathlib
import threading

from common import Server, alternate, commands, cores, encode, fail, median, read_reply, report, say, spread, table

PIXELS = 784
NEAREST = 10
RECALL = 0.95
WIDTHS = (10, 12, 14, 17, 20, 25, 30, 40, 60, 100, 200)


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
    row = [case, *cells, spread(ratios), 2, "ok" if median(ratios) >= 2 else "MISS"]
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
            " against an exact search without quantization.\n\n" + table(["commands a second", "Redis", "Hydrion", "ratio", "target", ""], rows))


SCENARIOS = {"vector-sets": vector_sets}


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    p.add_argument("scenarios", nargs="*", help=f"some of {', '.join(SCENARIOS)} (default: all)")
    p.add_argument("--size", type=int, default=60_000, help="how many vectors (default: all 60,000)")
    p.add_argument("--queries", type=int, default=500)
    p.add_argument("--rounds", type=int, default=6)
    p.add_argument("--data", default="/usr/share/datasets/fashion-mnist", help="the folder of Fashion-MNIST")
    p.add_argument("--out", help="write the report there (default: results/search.md, after all scenarios)")
    a = p.parse_args()
    if unknown := set(a.scenarios) - set(SCENARIOS):
        fail(f"no such scenario: {', '.join(unknown)}")
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(name, command, core=cores()[0], args=("--bind", "127.0.0.1")))
                   for name, command in commands().items()]
        if servers[0].call("COMMAND", "INFO", "VADD") == [None]:
            fail(f"{servers[0].label} has no vector sets: set REDIS_CMD to a Redis 8 (see src/test/compat/reference)")
        sections = [SCENARIOS[name](a, servers) for name in a.scenarios or SCENARIOS]
        intro = ("Each server on one core, with its commands in a pipeline. Rates are for a second of the server's CPU time:"
                 f" the median of {a.rounds} interleaved rounds. The ratio is taken within a round: median (min–max).")
        report("Search", servers, "\n\n".join([intro, *sections]), a.out or not a.scenarios)


main()
