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
    p.add_argument("--list", action="store_true", help="print the cases and their targets")
    a = p.parse_args()
    suite = SUITES[a.suite]
    if a.list:
        for c in suite:
            say(f"{c.name:20} -P {c.pipeline:<3} <= {c.target:.2f}  {' '.join(c.args)[:60]}")
        return
    cases = [c for c in suite if not a.pattern or any(fnmatch.fnmatch(c.name, t) for t in a.pattern)]
    if not cases:
        fail("no such case; --list prints them")
    if a.quick and not a.pattern:
        cases = [c for c in cases if c.keys <= 1_000_000]
    rounds, launches = a.rounds or (2 if a.quick else 6), a.launches or (1 if a.quick else 2)
    seconds = a.seconds or (0.7 if a.quick else 2.0)
    need_tools("redis-server", "redis-benchmark")
    start, begun_s, samples, done = commands(), time.monotonic(), {}, 0
    say(f"{len(cases)} cases, {rounds} rounds of {seconds:g} s each, over {launches} launches of A (Redis) and B (Hydrion)")
    for launch in range(launches):
        now = (rounds - done) // (launches - launch)
        redis, hydrion = measure(cases, start, now, done, seconds, samples, a.suite == "tls")
        done += now
    rows, detail, misses = [], [], 0
    for case in cases:
        mine = samples[case.name]
        ok = median(ratios(mine)) <= case.target
        misses += not ok
        row = [case.name]
        for server in ("redis", "hydrion"):
            of = lambda field: median([getattr(x, field) for x in mine[server]])
            row += [rate_text(of("rate")), f"{of('us'):.2f}", f"{of('us') * of('user'):.2f}",
                    f"{of('p50'):.2f} / {of('p99'):.2f} / {of('p999'):.2f}"]
        rows.append(row + [spread(ratios(mine)), f"≤ {case.target:.2f}", "ok" if ok else "MISS"])
        detail.append([case.name] + [f"{x.us:.2f} / {h.us:.2f}" for x, h in zip(mine["redis"], mine["hydrion"])])
    a_name, b_name = redis.label, hydrion.label
    if a_name == b_name:
        a_name, b_name = a_name + " (A)", b_name + " (B)"
    head = ["case"] + [f"{n}: {h}" for n in (a_name, b_name) for h in ("op/s", "µs/op", "user", "p50 / p99 / p99.9 ms")]
    data = "values of 64 bytes, random keys of 1,000,000 (5m: 5,000,000), all present"
    if a.suite == "sizes":
        data = "100 MiB of values (evict: new keys in a full cache of 256 MiB), 1k in pipelines of 16"
    elif a.suite == "everyday":
        data = "20,000 keys of each type, collections of ten elements, pipelines of 16"
    elif a.suite == "tls":
        data += ", over TLS"
    body = "\n\n".join([
        f"Servers on core {cores()[0]}, load on core {cores()[1]}; 50 connections, {data};"
        f" persistence off unless a case turns it on; {rounds} interleaved rounds of {seconds:g} s, both servers running,"
        f" over {launches} launches. Medians. µs/op is the server's CPU time per command, user is its part in user mode. The"
        f" ratio is that of µs/op, {b_name} / {a_name}, paired by round: median (min–max).",
        table(head + ["CPU ratio", "target", ""], rows),
        f"µs/op of each round, {a_name} / {b_name}:\n\n" + table(["case"] + [f"round {r + 1}" for r in range(rounds)], detail),
        f"It ran {(time.monotonic() - begun_s) / 60:.1f} minutes."])
    report("CPU per operation, throughput and latency", (redis, hydrion), body, a.out or not (a.pattern or a.quick),
           {"core": "run"}.get(a.suite, a.suite))
    say(f"{len(cases) - misses} targets met, {misses} missed")


main()
