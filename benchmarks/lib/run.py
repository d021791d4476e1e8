"""benchmarks/run: throughput, latency and server CPU of Redis and Hydrion, command by command.

Both servers are pinned to one core and run side by side, the load generator (redis-benchmark, 50
connections, 64-byte values) to another. The rounds are interleaved, and the figure that counts is the
ratio of both servers' CPU time per operation within a round: unlike throughput it does not depend on
the load generator, and unlike a single run it is steady."""
import argparse
import fnmatch
import time

from cases import SUITES
from common import commands, cores, fail, median, need_tools, rate_text, report, say, spread, table
from paired import measure, ratios


def main():
    p = argparse.ArgumentParser(prog="benchmarks/run", description=__doc__)
    p.add_argument("pattern", nargs="*", help="cases by name or pattern, such as 'get-*' (default: all)")
    p.add_argument("--rounds", type=int, help="rounds in all (6)")
    p.add_argument("--launches", type=int, help="how often both servers are started anew, the rounds spread over them (2)")
    p.add_argument("--seconds", type=float, help="length of one measurement (2)")
    p.add_argument("--quick", action="store_true", help="2 short rounds, no case of 5 M keys: a look, not a result")
    p.add_argument("--out", help="write the report there (default: results/run.md or types.md after a run of all cases)")
    p.add_argument("--suite", choices=SUITES, default="core", help="which cases: strings (core), small values of all types (everyday), production settings, large collections (types), scripts, sizes of values, or GET over TLS")
    p.add_argument("--list", action="store_true", help="print the cases")
    a = p.parse_args()
    suite = SUITES[a.suite]
    if a.list:
        for c in suite:
            say(f"{c.name:20} -P {c.pipeline:<3} {' '.join(c.args)[:60]}")
        return
    cases = [c for c in suite if not a.pattern or any(fnmatch.fnmatch(c.name, t) for t in a.pattern)]
    if not cases:
        fail("no such case; --list prints them")
    if a.quick and not a.pattern:
        cases = [c for c in cases if c.keys <= 1_000_000]
    rounds, launches = a.rounds or (2 if a.quick else 6), a.launches or (1 if a.quick else 2)
    seconds = a.seconds or (0.7 if a.quick else 2.0)
    need_tools("redis-benchmark")
    start, begun_s, samples, done = commands(), time.monotonic(), {}, 0
    say(f"{len(cases)} cases, {rounds} rounds of {seconds:g} s each, over {launches} launches")
    for launch in range(launches):
        now = (rounds - done) // (launches - launch)
        redis, hydrion = measure(cases, start, now, done, seconds, samples, a.suite == "tls")
        done += now
    rows = []
    for case in cases:
        mine = samples[case.name]
        of = lambda field: [median([getattr(x, field) for x in mine[name]]) for name in start]
        rows.append([case.name, spread(ratios(mine)), *(f"{us:.2f}" for us in of("us")), *map(rate_text, of("rate")),
                     *(f"{ms:.2f}" for ms in of("p99"))])
    a_name, b_name = redis.label, hydrion.label
    if a_name == b_name:
        a_name, b_name = a_name + " (A)", b_name + " (B)"
    head = ["case", "CPU ratio"] + [f"{n}: {h}" for h in ("µs/op", "op/s", "p99 ms") for n in (a_name, b_name)]
    connections = "50 connections" + "".join(f", {case.clients} in `{case.name}`" for case in cases if case.clients != 50)
    data = "Values have 64 bytes. Keys are drawn at random from 1,000,000 that all exist (5,000,000 in cases with `-5m`)."
    if a.suite == "sizes":
        data = ("A server holds 100 MiB of values of the size in the case's name; `evict` writes new keys to a full cache of 256 MiB."
                " Only the `1k` cases use pipelines, of 16 commands.")
    elif a.suite == "everyday":
        data = "There are 20,000 keys of each type, and collections have ten elements. All cases use pipelines of 16 commands."
    elif a.suite == "production":
        data = ("Values have 64 bytes. `log` turns on the append log (`everysec`, without rewrites), `full` uses a cache at its memory limit, `events` turns on notifications"
                " of expired keys, and `acl` logs in as a user with a key pattern.")
    elif a.suite in ("types", "scripts"):
        data = f"`benchmarks/run --list --suite {a.suite}` prints the command of each case."
    elif a.suite == "tls":
        data += " Connections use TLS."
    body = "\n\n".join([
        f"The CPU ratio is the CPU time per command (µs/op) of {b_name} divided by that of {a_name} in the same round, so less"
        " than 1 means less CPU. Figures are medians, with the lowest and highest ratio in brackets. `-p16` in the name of a case"
        " means that clients send pipelines of 16 commands, and `-p1` that they send one command at a time.",
        f"Both servers run on core {cores()[0]}, and redis-benchmark on core {cores()[1]} with {connections}. {data}"
        f" Persistence is off unless a case turns it on. The servers took turns for {rounds} rounds of {seconds:g} s, and each was"
        f" started {'once' if launches == 1 else f'{launches} times'}.",
        table(head, rows),
        f"It ran {(time.monotonic() - begun_s) / 60:.1f} minutes."])
    report("CPU per operation, throughput and latency", (redis, hydrion), body, a.out or not (a.pattern or a.quick),
           {"core": "run"}.get(a.suite, a.suite))


main()
