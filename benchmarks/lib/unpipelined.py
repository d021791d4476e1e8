"""benchmarks/unpipelined: CPU per request when a pool of connections sends one command at a time, as most applications do.

The rounds are short and the connections stay open, so that a change in the machine's speed affects both servers alike."""
import argparse
import collections
import contextlib
import fnmatch
import os
import subprocess
import time

from common import Server, alternate, commands, cores, fail, load, median, rate_text, report, say, spread, table
from latency import READ_PERCENT, load_command

Case = collections.namedtuple("Case", "connections rate log size keys", defaults=(0, False, 200, 1_000_000))
CASES = {
    "500": Case(500),
    "50": Case(50),
    "500-paced": Case(500, rate=10_000),
    "50-light": Case(50, rate=1_000),
    "500-log": Case(500, log=True),
    "5": Case(5),
    "50-4k": Case(50, size=4 << 10, keys=25_000),
    "50-16k": Case(50, size=16 << 10, keys=6_000),
    "50-100k": Case(50, size=100 << 10, keys=1_000),
}
ROUND_S, FIRST_WARM_S, WARM_S = 0.25, 20, 5


def measure(both, case, warm_s, rounds, seed):
    """For each server, the requests and the µs of CPU of each round. The CPU time includes the other server's turn,
    so that work which a server puts off until it is idle counts too."""
    options = ["-Drounds=true", "-Dttl=true", f"-Dvalue.bytes={case.size}"]
    with contextlib.ExitStack() as stack:
        loads = {s: stack.enter_context(subprocess.Popen(
            load_command(options, s.port, case.connections, case.keys, READ_PERCENT, case.rate, 0, ROUND_S, seed), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=lambda: os.sched_setaffinity(0, {cores()[1]}))) for s in both}

        def run(server):
            print(file=loads[server].stdin, flush=True)
            return int(loads[server].stdout.readline() or fail("the load failed"))

        samples = {s: [] for s in both}
        for r in range(int(warm_s / ROUND_S) + rounds):
            cpu_ns = {s: s.cpu_ns() for s in both}
            requests = {s: run(s) for s in alternate(both, r)}
            for s in both:
                samples[s].append((requests[s], (s.cpu_ns() - cpu_ns[s]) / 1000))
        return [samples[s][-rounds:] for s in both]


def await_rewrite(server):
    while any(server.info("persistence")[f"aof_rewrite_{state}"] != "0" for state in ("scheduled", "in_progress")):
        time.sleep(0.2)


def main():
    p = argparse.ArgumentParser(prog="benchmarks/unpipelined", description=__doc__)
    p.add_argument("pattern", nargs="*", help=f"cases by name or pattern (all): {', '.join(CASES)}")
    p.add_argument("--rounds", type=int, default=40)
    p.add_argument("--out", help="write the report there (default: results/unpipelined.md after a run of all cases)")
    a = p.parse_intermixed_args()
    cases = {name: case for name, case in CASES.items() if any(fnmatch.fnmatch(name, t) for t in a.pattern or "*")}
    if not cases:
        fail("no such case; see --help")
    start, rows, size = commands("valkey-server"), [], None
    with Server("redis", start["redis"], cores()[0]) as other, Server("hydrion", start["hydrion"], cores()[0]) as hydrion:
        both = other, hydrion
        for name, case in cases.items():
            for s in both:
                s.call("CONFIG", "SET", "appendonly", "yes" if case.log else "no", "auto-aof-rewrite-percentage", 0)
                if case.size != size:
                    s.call("FLUSHALL", "SYNC")
                    load(s, 0, case.keys, value=b"x" * case.size)
                await_rewrite(s)
            size = case.size
            samples = measure(both, case, WARM_S if rows else FIRST_WARM_S, a.rounds, len(rows))
            theirs, ours = ([us / requests for requests, us in of] for of in samples)
            means = [sum(us for _, us in of) / sum(requests for requests, _ in of) for of in samples]
            rows.append([name, spread([x / y for x, y in zip(ours, theirs)]), f"{means[1] / means[0]:.2f}", f"{median(theirs):.1f}",
                         f"{median(ours):.1f}", *(rate_text(median(n for n, _ in of) / ROUND_S) for of in samples)])
            say("  ".join(rows[-1]))
        body = "\n\n".join([
            f"Each connection sends one command and waits: {READ_PERCENT} % GET, and the rest SET with a TTL. A case's name begins with its number of"
            " connections. There are a million keys of 200 bytes, or about 100 MB of the size in the name, at first without TTLs. `paced` sends 10,000 requests a"
            " second, `light` 1,000, and `log` has the append log with `appendfsync everysec`, without rewrites.",
            f"The servers share one core, and are measured alternately for {a.rounds} rounds of {ROUND_S} s, after {FIRST_WARM_S} s of warm-up for the first case and"
            f" {WARM_S} s for each other. The CPU ratio is {hydrion.label} over {other.label}: median (min–max) of the rounds. *In total*"
            " divides the sums of all rounds, so it also has the bursts of the JIT compiler and of defragmentation. The load generator is near its"
            " own limit, which narrows the difference in throughput.",
            table(["case", "CPU ratio", "in total", *(f"{s.label}: {unit}" for unit in ("µs/op", "op/s") for s in both)], rows)])
        report("One command at a time", both, body, a.out or not a.pattern)


main()
