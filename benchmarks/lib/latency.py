"""benchmarks/latency: the slow end of the latencies under a mixed load, both servers in the same run.

Servers pinned to one core, load to another. Eight GETs to two SETs over 50 connections, random keys of 5
million, no pipelining; interleaved rounds. Once as fast as the connections go, once at a fixed rate, where
a latency counts from the moment its request was due.

With --curve: throughput, and p99.9 at rising rates, for 500 connections, Zipf keys, values of many sizes and TTLs."""
import argparse
import os
import pathlib
import shutil
import subprocess

from common import ROOT, Server, alternate, commands, cores, fail, load, median, rate_text, report, say, spread, table

CONNECTIONS, READ_PERCENT, WARM_S = 50, 80, 3
SERVER_WARM_S = 30 # the JIT compiler shares the server's one core


def java():
    """Any Java from 17 on; else the one that Hydrion runs on."""
    home = os.environ.get("JAVA_HOME")
    found = shutil.which("java", path=f"{home}/bin" if home else None) or shutil.which("java")
    if not found:
        asked = subprocess.run([f"{ROOT}/hydrion", "java-home"], capture_output=True, text=True)
        found = shutil.which("java", path=f"{asked.stdout.strip()}/bin")
    return found or fail("needs java, 17 or newer, for the load generator")


def load_command(options, *arguments):
    """The command line of MixedLoad.java."""
    return [java(), "-XX:+UseSerialGC", "-Xmx128m", *options, *map(str, [pathlib.Path(__file__).with_name("MixedLoad.java"), *arguments])]


class Sample:
    def __init__(self, server, keys, rate, seconds, seed, core, connections=CONNECTIONS, options=()):
        line = load_command(options, server.port, connections, keys, READ_PERCENT, rate, WARM_S, seconds, seed)
        count = lambda: int(server.info("stats")["total_commands_processed"])
        requests, cpu_ns = count(), server.cpu_ns()
        out = subprocess.run(line, capture_output=True, text=True,
                             preexec_fn=lambda: os.sched_setaffinity(0, {core}))
        if out.returncode:
            fail(f"the load failed:\n{out.stderr[-2000:]}")
        self.cpu_us = (server.cpu_ns() - cpu_ns) / (count() - requests) / 1000
        self.by_command = {}
        for name, *figures in map(str.split, out.stdout.splitlines()):
            self.by_command[name] = dict(zip(("rate", "p50", "p99", "p999", "max"), map(float, figures)))
        self.worst_us = max(f["p999"] for f in self.by_command.values())
        self.rate = sum(f["rate"] for f in self.by_command.values())


def curve(a, both, server_core, load_core):
    keys, options = a.keys // 5, ("-Dvaried=true", "-Dskew=0.99", "-Dvalue.bytes=16384")
    sample = lambda s, rate, seconds, seed: Sample(s, keys, rate, seconds, seed, load_core, 500, options)

    def rounds(rate, count):
        samples = {s: [] for s in both}
        for r in range(count):
            for s in alternate(both, r):
                samples[s].append(sample(s, rate, a.seconds, a.seed + 1 + r))
        return samples.values()

    def row(title, samples, figure, form="%.1f"):
        theirs, ours = ([figure(x) for x in of] for of in samples)
        cells = [title, spread(theirs, form), spread(ours, form), spread([x / y for x, y in zip(ours, theirs)])]
        say(" ".join(cells))
        return cells

    first = []
    for s in both:
        load(s, 0, keys, value=b"x" * 200)
        first.append(f"{s.label} {rate_text(sample(s, 0, SERVER_WARM_S, a.seed).rate)}")
    theirs, _ = fastest = rounds(0, 3 * a.rounds)
    throughput = [row("thousand requests per second", fastest, lambda x: x.rate / 1000), row("µs of CPU per request", fastest, lambda x: x.cpu_us)]
    rates = [round(median(x.rate for x in theirs) * share, -3) for share in (0.2, 0.4, 0.6, 0.8)]
    latencies = [row(f"{rate:,.0f}", rounds(rate, a.rounds), lambda x: x.worst_us / 1000) for rate in rates]
    head = [*(s.label for s in both), "ratio"]
    body = "\n\n".join([
        f"500 connections send one command at a time: {READ_PERCENT} % GET, and the rest SET with a TTL from a second to an hour. There are {keys:,} keys,"
        " chosen by Zipf's law (0.99). Sizes are log-normal with a median of 200 bytes, up to 16 KB. Persistence is off. The servers run on core"
        f" {server_core}, and the load generator on core {load_core}. Figures are the median (min–max) of interleaved rounds of {a.seconds:g} s.",
        f"## Throughput\n{3 * a.rounds} rounds as fast as the connections go. The load generator is then also near its limit, which narrows the"
        " difference in throughput.",
        table(["", *head], throughput),
        f"Before that, each server was warmed up with this load for {SERVER_WARM_S} s, at these rates: {', '.join(first)}.",
        f"## Latency\np99.9 in ms of the slower of GET and SET, in {a.rounds} rounds at each rate. It counts from the moment a request was due, up to 2,000 ms.",
        table(["requests per second", *head], latencies)])
    report("A mixed cache load", both, body, a.out or True, "latency-curve")


def main():
    p = argparse.ArgumentParser(prog="benchmarks/latency", description=__doc__)
    p.add_argument("--keys", type=int, default=5_000_000)
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--seconds", type=float, default=8, help="length of one measurement (8)")
    p.add_argument("--rate", type=int, default=20_000, help="the fixed rate, requests per second (20000)")
    p.add_argument("--curve", action="store_true", help="write results/latency-curve.md instead")
    p.add_argument("--seed", type=int, default=1)
    p.add_argument("--out", help="write the report there (default: results/latency.md)")
    a = p.parse_args()
    server_core, load_core = cores()[:2]
    start, rows, ratios = commands(), [], []
    with Server("redis", start["redis"], server_core) as redis, Server("hydrion", start["hydrion"], server_core) as hydrion:
        both = redis, hydrion
        if a.curve:
            return curve(a, both, server_core, load_core)
        for s in both:
            load(s, 0, a.keys)
            Sample(s, a.keys, 0, a.seconds, a.seed, load_core) # warms the server up
        for rate, title in ((0, "as fast as it goes"), (a.rate, f"at {a.rate:,}/s")):
            samples = {redis: [], hydrion: []}
            for r in range(a.rounds):
                for s in alternate(both, r):
                    samples[s].append(Sample(s, a.keys, rate, a.seconds, a.seed + r, load_core))
                say(f"{title}, round {r + 1}: p99.9, the slower of GET and SET: " + ", ".join(
                    f"{s.label} {samples[s][-1].worst_us / 1000:.2f} ms" for s in both))
            for s in both:
                for name in ("GET", "SET"):
                    of = lambda field, scale=1000: [x.by_command[name][field] / scale for x in samples[s]]
                    rows.append([title, s.label, name, rate_text(median(of("rate", 1))), f"{median(of('p50')):.2f}",
                                 f"{median(of('p99')):.2f}", spread(of("p999")), spread(of("max"), "%.1f")])
            ratio = [h.worst_us / x.worst_us for x, h in zip(samples[redis], samples[hydrion])]
            ratios.append(f"- {title}: {spread(ratio)}")
        body = "\n\n".join([
            f"Servers on core {server_core}, load on core {load_core}; {CONNECTIONS} connections, {READ_PERCENT} % GET and"
            f" {100 - READ_PERCENT} % SET, values of 64 bytes, random keys of {a.keys:,}, no pipelining; {a.rounds} interleaved"
            f" rounds of {a.seconds:g} s, seeds from {a.seed}; medians (min–max), ms. At a fixed rate a latency counts from the"
            f" moment its request was due.",
            table(["load", "server", "", "op/s", "p50", "p99", "p99.9", "longest"], rows),
            f"p99.9 of the slower of GET and SET, {hydrion.label} / {redis.label},"
            f" paired by round:\n\n" + "\n".join(ratios)])
        report("Latency under a mixed load", both, body, a.out or a.keys == 5_000_000)


if __name__ == "__main__":
    main()
