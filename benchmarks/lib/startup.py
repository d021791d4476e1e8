"""benchmarks/startup: time to the first PONG, idle CPU and resident size of an empty server."""
import argparse
import os
import time

from common import Server, commands, need_tools, report, say, spread, table

REST_S = 6 # until the compilers have given their memory back


def main():
    p = argparse.ArgumentParser(prog="benchmarks/startup", description=__doc__)
    p.add_argument("--starts", type=int, default=10, help="measured starts of each (10), after one that is not")
    p.add_argument("--idle", type=float, default=10, help="seconds over which idle CPU is taken (10)")
    p.add_argument("--out", help="write the report there (default: results/startup.md)")
    a = p.parse_args()
    need_tools("redis-server")
    rows, servers = [], []
    for name, command in commands().items():
        with Server(name, command, is_cold=True) as s: # may build the server, or write its class archive
            is_hydrion = name == "hydrion" and not s.label.startswith("Redis")
            say(f"{s.label}: first start {s.first_pong_s:.2f} s, not counted")
        for flags in ((), ("--dev",)) if is_hydrion else ((),):
            times = []
            for _ in range(a.starts):
                with Server(name, [*command, *flags], is_cold=True) as s:
                    times.append(s.first_pong_s)
            with Server(name, [*command, *flags]) as s:
                time.sleep(REST_S)
                before = s.cpu_ns()
                time.sleep(a.idle)
                idle = (s.cpu_ns() - before) / a.idle / 1e7
                resident = s.memory_mib()
                servers.append(s)
            rows.append([" ".join([s.label, *flags]), spread(times), f"{idle:.2f} %", f"{resident:.0f}"])
            say(" ".join(rows[-1]))
    body = "\n\n".join([
        f"Start-up is the time until a new process first answers PING: median (min–max) of {a.starts} starts, with the files in the page cache. Idle CPU is measured"
        f" over {a.idle:g} s without clients, {REST_S} s after the warm-up, in percent of one core. Resident memory (VmRSS) is read afterwards."
        f" The machine's load average was {os.getloadavg()[0]:.1f}.",
        table(["server", "first PONG, s", "idle CPU", "resident MiB"], rows)])
    report("Start-up time and idle cost", servers, body, a.out or True)


main()
