"""benchmarks/first-run: plain redis-benchmark on a server that has just started, as a newcomer would run it.

Default settings, and nothing is pinned. Each round starts both servers anew."""
import argparse
import csv
import subprocess
import time

from common import Server, alternate, commands, fail, median, need_tools, rate_text, report, say, spread, table


class Run:
    """All default tests of redis-benchmark: their rates and p99 by name, its time, and the server's CPU time."""

    def __init__(self, server, requests):
        cpu_ns, began_s = server.cpu_ns(), time.monotonic()
        out = subprocess.run(["redis-benchmark", *server.load_args, "-n", str(requests), "--csv"], capture_output=True, text=True)
        self.seconds, self.cpu_s = time.monotonic() - began_s, (server.cpu_ns() - cpu_ns) / 1e9
        rows = [row for row in csv.DictReader(out.stdout.splitlines()) if "needed to" not in row["test"]]
        if out.returncode or not rows:
            fail(f"redis-benchmark failed:\n{out.stderr[-2000:]}")
        self.rate = {row["test"].split()[0]: float(row["rps"]) for row in rows}
        self.p99_ms = {row["test"].split()[0]: float(row["p99_latency_ms"]) for row in rows}


def main():
    p = argparse.ArgumentParser(prog="benchmarks/first-run", description=__doc__)
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--requests", type=int, default=50_000, help="for each test (50000)")
    p.add_argument("--waits", type=float, nargs="+", default=[10, 0], help="seconds between Hydrion's start and the run (10 0)")
    p.add_argument("--out", help="write the report there (default: results/first-run.md)")
    a = p.parse_args()
    need_tools("redis-benchmark")
    start = commands("valkey-server")
    Server("hydrion", start["hydrion"], is_cold=True).stop() # may build it
    runs, servers = {wait: [] for wait in (None, *a.waits)}, {}
    for r in range(a.rounds):
        for wait in alternate(runs, r):
            name = "redis" if wait is None else "hydrion"
            with Server(name, start[name], is_cold=True) as s:
                time.sleep(wait or 0)
                runs[wait].append(Run(s, a.requests))
                servers[name] = s
            say(f"round {r + 1}, {s.label}{'' if wait is None else f' after {wait:g} s'}: {runs[wait][-1].seconds:.1f} s")
    theirs = runs.pop(None)
    ratios = lambda figure: [spread([figure(ours) / figure(other) for ours, other in zip(of, theirs)]) for of in runs.values()]
    typical_p99 = lambda run: median(run.p99_ms.values())
    head = [servers["redis"].label, *(f"after {wait:g} s" for wait in runs)]
    totals = [[title, form % median(map(figure, theirs)), *ratios(figure)] for title, form, figure in (
        ("total time", "%.1f s", lambda run: run.seconds), ("server CPU", "%.1f s", lambda run: run.cpu_s),
        ("p99 of the median test", "%.2f ms", typical_p99), ("p99 of the worst test", "%.2f ms", lambda run: max(run.p99_ms.values())))]
    tests = [[test, rate_text(median(run.rate[test] for run in theirs)), *ratios(lambda run: run.rate[test])] for test in theirs[0].rate]
    body = "\n\n".join([
        f"`redis-benchmark -n {a.requests}` runs on a new server with default settings; nothing is pinned to a core. A column headed"
        " “after” says how long Hydrion had been up, and gives its figure"
        f" divided by the other server's in the same round: median (min–max) of {a.rounds} rounds. Less is better:",
        table(["", *head], totals), "Throughput; more is better:", table(["test", *head], tests)])
    report("The first run of redis-benchmark", list(servers.values()), body, a.out or True)


main()
