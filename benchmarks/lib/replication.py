"""benchmarks/replication: what replicas cost, and how well they follow, against Redis.

Each server has a replica of its own make. The primary is pinned to one core; its replica and the load
share the other, so the primary's CPU per operation counts, not the throughput."""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time

import rejoin
from common import Load, Server, alternate, commands, cores, free_port, load, median, need_tools, report, say, spread, table
from rejoin import PATIENCE_S, is_up, wait_until

KEYS = 1_000_000
CALM = ("--repl-diskless-sync-delay", "0", "--repl-timeout", "600")


def offset(server):
    return int(server.info("replication")["master_repl_offset"])


class Pair:
    """A primary, pinned to the first core unless it is to have all, and its replica, which follows nobody yet."""

    def __init__(self, name, command, args=(), all_cores=False):
        server_core, load_core = (None, None) if all_cores else cores()[:2]
        self.name, self.core = name, load_core
        self.primary = Server(name, command, server_core, (*CALM, *args))
        try:
            self.replica = Server(name, command, load_core, CALM)
        except BaseException:
            self.primary.stop()
            raise

    def follow(self, port=None):
        """Makes the replica follow a port, that of its primary by default; returns the seconds until it does."""
        begun_s = time.monotonic()
        self.replica.call("REPLICAOF", "127.0.0.1", port or self.primary.port)
        wait_until(lambda: port or is_up(self.replica), "the replica is connected")
        return time.monotonic() - begun_s

    def await_same(self):
        wait_until(lambda: offset(self.replica) >= offset(self.primary), "the replica has caught up")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.replica.stop()
        self.primary.stop()


def percentile(values, share):
    return sorted(values)[min(len(values) - 1, int(len(values) * share))]


def sets(pair, seconds):
    """Starts about so many seconds of SETs in pipelines of 16."""
    rate = Load(pair.primary, ["-t", "set"], 200_000, KEYS, 16, core=pair.core).finish().rate
    return Load(pair.primary, ["-t", "set"], int(rate * seconds), KEYS, 16, core=pair.core)


def cpu_us(pair, seconds):
    """The CPU time per SET of the primary and of its replica, until that has them all."""
    running = sets(pair, seconds)
    before = {server: server.cpu_ns() for server in (pair.primary, pair.replica)}
    running.finish()
    if is_up(pair.replica):
        pair.await_same()
    return [(server.cpu_ns() - ns) / running.ops / 1000 for server, ns in before.items()]


def cost(pair, rounds, seconds):
    """The primary's CPU per SET with a replica over that without one; and the replica's over the primary's."""
    ratios, shares = [], []
    for length_s in [seconds * 2] + [seconds] * rounds: # the first round warms up
        pair.replica.call("REPLICAOF", "NO", "ONE")
        pair.primary.call("CONFIG", "SET", "repl-backlog-ttl", 1)
        wait_until(lambda: pair.primary.info("replication")["repl_backlog_active"] == "0", "the backlog is gone")
        pair.primary.call("CONFIG", "SET", "repl-backlog-ttl", 3600)
        alone, _ = cpu_us(pair, length_s)
        pair.follow()
        primary, replica = cpu_us(pair, length_s)
        ratios.append(primary / alone)
        shares.append(replica / primary)
    return ratios[1:], shares[1:]


def waits(pair, count):
    """How many ms a SET and WAIT 1 take."""
    times = []
    for i in range(count):
        begun_ns = time.monotonic_ns()
        pair.primary.call("SET", "waited", i)
        pair.primary.call("WAIT", 1, 0)
        times.append((time.monotonic_ns() - begun_ns) / 1e6)
    return times[count // 2:]


def lags(pair, seconds):
    """How many ms a change needs to the replica while the primary has as much to do as it can."""
    sets(pair, seconds).finish() # warms up
    pair.await_same()
    times = []
    running = sets(pair, seconds)
    i = 0
    while running.process.poll() is None:
        i += 1
        begun_ns = time.monotonic_ns()
        pair.primary.call("SET", "marked", i)
        while int(pair.replica.call("GET", "marked") or 0) < i:
            time.sleep(0.001)
        times.append((time.monotonic_ns() - begun_ns) / 1e6)
        time.sleep(0.01) # leaves the cores to the servers
    running.finish()
    return times


def memory_mib(server):
    """The memory of a server and its children, shared pages counted once."""
    total = 0
    children = pathlib.Path(f"/proc/{server.pid}/task/{server.pid}/children").read_text().split()
    for pid in [server.pid, *children]:
        try:
            rollup = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
            total += int(re.search(r"^Pss:\s+(\d+) kB", rollup, re.M)[1]) / 1024
        except (OSError, TypeError): # it has just ended
            pass
    return total


def under_load(pair, task):
    """Runs a task while clients write; returns its result, the longest wait of a client in ms, and by how
    many percent the primary's memory grew."""
    before = memory_mib(pair.primary)
    peak, ended = [before], threading.Event()

    def watch():
        while not ended.wait(0.1):
            peak.append(memory_mib(pair.primary))

    watcher = threading.Thread(target=watch)
    watcher.start()
    longest, result = [], []
    worker = threading.Thread(target=lambda: result.append(task()))
    worker.start()
    while worker.is_alive() or not longest: # few clients and no pipelines, so that they do not wait for each other
        done = Load(pair.primary, ["-t", "set"], 50_000, KEYS, clients=4, core=pair.core).finish()
        longest.append(done.max_ms)
    worker.join()
    ended.set()
    watcher.join()
    return result[0], max(longest), (max(peak) / before - 1) * 100


def background_save(server):
    server.call("BGSAVE")
    while server.info("persistence")["rdb_bgsave_in_progress"] != "0":
        time.sleep(0.02)


def away(pair, seconds):
    """Whether a replica that was away during full load gets only what it lacks."""
    before = int(pair.primary.info("stats")["sync_full"])
    pair.follow(port=1) # where nobody is
    sets(pair, seconds).finish()
    begun_s = time.monotonic()
    pair.follow()
    pair.await_same()
    took_s = time.monotonic() - begun_s
    copies = int(pair.primary.info("stats")["sync_full"]) - before
    return "part" if copies == 0 else "full copy", took_s


def synced_share(pair, rounds, seconds):
    """The throughput of SETs that a replica has to confirm, over that of others."""
    ratios = []
    for _ in range(rounds):
        rates = []
        for count in (0, 1):
            pair.primary.call("CONFIG", "SET", "min-replicas-sync", count)
            rates.append(sets(pair, seconds).finish().rate)
            pair.await_same()
        pair.primary.call("CONFIG", "SET", "min-replicas-sync", 0)
        ratios.append(rates[1] / rates[0])
    return ratios


def failover_s(name, command, sentinel_command):
    """The seconds from kill -9 of a primary until the replica that Sentinel names has taken a write."""
    with contextlib.ExitStack() as stack:
        primary, *replicas = (stack.enter_context(Server(name, command, args=CALM)) for _ in range(3))
        for replica in replicas:
            replica.call("REPLICAOF", "127.0.0.1", primary.port)
        wait_until(lambda: all(map(is_up, replicas)), "the replicas are connected")
        port, file = free_port(), pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "sentinel.conf"
        file.write_text(f"port {port}\nbind 127.0.0.1\nsentinel monitor it 127.0.0.1 {primary.port} 1\n"
                        "sentinel down-after-milliseconds it 2000\nsentinel failover-timeout it 10000\n")
        sentinel = stack.enter_context(subprocess.Popen([*sentinel_command, file, "--sentinel"], stdout=subprocess.DEVNULL))
        stack.callback(sentinel.kill)

        def ask(question):
            line = ["redis-cli", "-p", str(port), "SENTINEL", question, "it"]
            return subprocess.run(line, capture_output=True, text=True).stdout.split()

        wait_until(lambda: ask("REPLICAS").count("ok") == len(replicas), "Sentinel knows the replicas")
        by_port = {str(replica.port): replica for replica in replicas}
        begun_s = time.monotonic()
        os.kill(primary.pid, signal.SIGKILL)
        wait_until(lambda: ask("GET-MASTER-ADDR-BY-NAME")[-1] in by_port, "a replica has taken over")
        by_port[ask("GET-MASTER-ADDR-BY-NAME")[-1]].call("SET", "after", 1)
        return time.monotonic() - begun_s


def main():
    p = argparse.ArgumentParser(prog="benchmarks/replication", description=__doc__)
    p.add_argument("--rounds", type=int, default=3, help="rounds of the cases that have some (3)")
    p.add_argument("--seconds", type=float, default=2.0, help="length of one measurement (2)")
    p.add_argument("--keys", type=int, default=5_000_000, help="keys of the first copy (5,000,000)")
    p.add_argument("--away", type=float, default=15, help="for how many seconds of full load a replica is away (15)")
    p.add_argument("--full-sync", action="store_true", help="only time a full sync and SAVE, against valkey-server")
    p.add_argument("--crash", action="store_true", help="only time the return of a killed node to its replication group")
    p.add_argument("--megabytes", type=int, default=1000, help="the data for these two, in values of 1 KB (1000)")
    p.add_argument("--out", help="write the report there (default: results/replication.md, full-sync.md or crash.md)")
    a = p.parse_args()
    if a.full_sync or a.crash:
        (rejoin.full_sync if a.full_sync else rejoin.crash)(a)
        return
    need_tools("redis-benchmark", "redis-cli")
    start, begun_s, servers = commands(), time.monotonic(), []
    costs, shares, waited, lagged, gone, copies, saves, synced = {}, {}, {}, {}, {}, {}, {}, []
    for name in start:
        say(f"{name}: a replica under load")
        is_ours = name == "hydrion"
        args = ("--repl-log-retention", "256gb") if is_ours else ()
        with Pair(name, start[name], args) as pair:
            servers.append(pair.primary)
            costs[name], shares[name] = cost(pair, a.rounds, a.seconds)
            waited[name] = waits(pair, int(a.seconds * 15_000))
            if is_ours and "hydrion_version" in pair.primary.server_info:
                synced = synced_share(pair, a.rounds, a.seconds)
            gone[name] = away(pair, a.away)
        with Pair(name, start[name], ("--io-threads", "2"), all_cores=True) as pair:
            pair.follow()
            lagged[name] = lags(pair, a.seconds * 3)
    for name in alternate(list(start), 1):
        say(f"{name}: the first copy")
        with Pair(name, start[name]) as pair:
            load(pair.primary, 0, a.keys)
            saves[name] = under_load(pair, lambda: background_save(pair.primary))
            copies[name] = under_load(pair, pair.follow)
    redis, ours = start
    say("failovers by Sentinel")
    failovers = {name: [failover_s(name, start[name], start[redis]) for _ in range(a.rounds)] for name in start}
    wait_50 = {name: median(waited[name]) for name in start}
    lag_99 = {name: percentile(lagged[name], 0.99) for name in start}
    rows = [
        ["CPU of the primary per SET -P 16, with a replica over none", *(spread(costs[n]) for n in start)],
        ["CPU of the replica per SET, over that of its primary", *(spread(shares[n]) for n in start)],
        ["lag under full load, 2 I/O threads, p99", *(f"{lag_99[n]:.1f} ms" for n in start)],
        [f"first copy of {a.keys:,} keys under load", *(f"{copies[n][0]:.1f} s" for n in start)],
        ["longest wait of a client meanwhile", *(f"{copies[n][1]:.0f} ms" for n in start)],
        ["the same with BGSAVE", *(f"{saves[n][1]:.0f} ms" for n in start)],
        ["memory of the primary during the copy", *(f"+{copies[n][2]:.0f} %" for n in start)],
        [f"a replica that was away for {a.away:g} s of full load gets", *(f"{gone[n][0]}, {gone[n][1]:.1f} s" for n in start)],
        ["SET and WAIT 1, p50", *(f"{wait_50[n]:.3f} ms" for n in start)],
        ["failover by Sentinel with down-after 2 s, seconds", *(spread(failovers[n]) for n in start)],
    ]
    if synced:
        rows.append(["SET -P 16 with min-replicas-sync 1, over 0: throughput", "", spread(synced)])
    names = [s.label for s in servers]
    body = "\n\n".join([
        f"Primary on core {cores()[0]}, its replica and the load on core {cores()[1]}; for the lag all cores. 50 connections,"
        f" values of 64 bytes, {KEYS:,} random keys; {a.rounds} rounds of {a.seconds:g} s: median (min–max). Memory is the"
        " proportional set size of the server and its children.",
        table(["case", *names], rows),
        f"It ran {(time.monotonic() - begun_s) / 60:.1f} minutes."])
    report("What replication costs", servers, body, a.out or True)


main()
