"""benchmarks/cluster: how clusters form, fail over, lose writes and move slots, beside those of Redis; with --group,
a replication group beside Redis with Sentinel. Needs root, for network namespaces."""
import argparse
import contextlib
import os
import random
import signal
import subprocess
import threading
import time

from common import ROOT, commands, fail, hydrion_command, label_of, median, need_tools, process_cpu_ns, rate_text, report, say, spread, table
from nodes import PORT, PRIMARY_NAME, PROXY_PORT, SENTINEL_PORT, Cluster, Connection, Group, RedisGroup, slot_of

KEYS_OF_SLOT = 1_000_000
REQUESTS = 400_000
CUT_S = 25 # Redis needs about 20 s to replace a primary
GROUP_CUT_S = 10
SETTLE_S, IDLE_S = 30, 10
PRIMARY_KILLS = 3
LEADER_KILLS = 5
RETRY_S = 10 # as long as JedisCluster tries by default


class Versions:
    """What the report says of a server that has ended."""

    def __init__(self, name, info):
        self.server_info = dict(line.split(":", 1) for line in info.splitlines() if ":" in line)
        self.label = label_of(self.server_info, name)
        self.process = subprocess.CompletedProcess([], 0)


def formation(c):
    return f"{c.formed_s:.1f} s"


def idle(c):
    """The share of a core that each node takes without clients."""
    time.sleep(0 if c.is_redis else SETTLE_S) # for the JIT compiler
    before = {n: process_cpu_ns(n.process.pid) for n in c.nodes}
    time.sleep(IDLE_S)
    return spread([(process_cpu_ns(n.process.pid) - ns) / 1e9 / IDLE_S * 100 for n, ns in before.items()], "%.1f") + " %"


def failover(c):
    """Kills a primary, and returns how long its slots took no writes."""
    client, key = c.client(1), "a"
    client.call(key, "SET", key, "0")
    primary = c.owner(key)
    primary.kill()
    killed_s = time.monotonic()
    while time.monotonic() - killed_s < 120:
        with contextlib.suppress(OSError, RuntimeError):
            client.call(key, "SET", key, "1")
            took_s = time.monotonic() - killed_s
            primary.start()
            return f"{took_s:.1f} s"
        time.sleep(0.02)
    raise TimeoutError("no failover in 120 s")


def failovers(c):
    """Several in a row, since one takes longer when the primary also leads."""
    times = []
    for _ in range(PRIMARY_KILLS):
        c.await_ok()
        c.await_replicas()
        leads = not c.is_redis and c.leader() is c.owner("a")
        times.append(failover(c) + (" (the leader)" if leads else ""))
    return ", ".join(times)


def planned(c):
    """Asks a Sentinel for a failover; returns the longest time between two acknowledged writes, and how many are lost."""
    old, acknowledged, stop = c.owner(), [], threading.Event()

    def write():
        with contextlib.closing(c.client(10)) as client:
            while not stop.wait(0.001):
                with contextlib.suppress(OSError, RuntimeError):
                    client.call("planned", "SADD", "planned", len(acknowledged))
                    acknowledged.append(time.monotonic())

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        time.sleep(1)
        first = len(acknowledged) - 1
        old.call("SENTINEL", "FAILOVER", PRIMARY_NAME, port=SENTINEL_PORT)
        c.until(lambda: old.call("ROLE")[3:4] not in ([], [b"none"]), "the old primary is a replica")
        demoted_s = time.monotonic()
        c.until(lambda: acknowledged[-1] > demoted_s + 1, "the client writes again")
    finally:
        stop.set()
        writer.join()
    pause_s = max(b - a for a, b in zip(acknowledged[first:], acknowledged[first + 1:]))
    lost = c.owner().call("SMISMEMBER", "planned", *range(len(acknowledged))).count(0)
    return f"{pause_s * 1000:.0f} ms; {lost} of {len(acknowledged)} lost"


def leader(c):
    """Kills the leader a few times; returns the errors and the longest wait of writes to other shards."""
    errors, waits = 0, []
    for _ in range(LEADER_KILLS):
        victim = c.leader()
        owners = {c.owner(key): key for key in "abcdefgh"}
        keys = [key for owner, key in owners.items() if owner is not victim]
        with contextlib.closing(c.client(10)) as client:
            client.learn()
            victim.kill()
            end_s, longest_s = time.monotonic() + 4, 0
            while (began_s := time.monotonic()) < end_s:
                for key in keys:
                    try:
                        client.call(key, "SET", key, 1)
                    except (OSError, RuntimeError):
                        errors += 1
                longest_s = max(longest_s, time.monotonic() - began_s)
                time.sleep(0.01)
        waits.append(longest_s)
        victim.start()
        c.await_ok()
        c.await_replicas()
    return f"{errors} errors; longest waits {', '.join(f'{s * 1000:.0f}' for s in sorted(waits))} ms"


def minority(c, acks=None):
    """Cuts a primary off together with a client; returns how many acknowledged writes are lost."""
    is_group = isinstance(c, Group)
    tag = f"{{a}}{acks}:"
    primary = c.owner(tag)
    if acks and c.is_redis: # the nearest that Redis has to a lease of one second
        primary.call("CONFIG", "SET", "min-replicas-to-write", 1, "min-replicas-max-lag", 1)
    elif acks:
        c.nodes[0].call("CONFIG", "SET", "cluster-acks", acks)
    acknowledged, stop = [], threading.Event()

    def write():
        c.net.enter(primary.address)
        connection = Connection(primary.address, 1)
        for i in range(10**9):
            if stop.is_set():
                return
            try:
                connection.call("SET", f"{tag}{i}", i)
                acknowledged.append((time.monotonic(), i))
            except RuntimeError:
                time.sleep(0.01)
            except (OSError, ValueError):
                with contextlib.suppress(OSError):
                    connection = Connection(primary.address, 1)
            time.sleep(0.0005)

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    time.sleep(2)
    cut_s = time.monotonic()
    for other in c.nodes:
        if other is not primary:
            c.net.cut(primary.address, other.address)
    time.sleep(GROUP_CUT_S if is_group else CUT_S)
    stop.set()
    writer.join()
    for other in c.nodes:
        if other is not primary:
            c.net.cut(primary.address, other.address, False)
    c.await_ok()
    if not is_group:
        c.until(lambda: c.lines() and all("fail" not in line[2] for line in c.lines()), "all nodes are back")
    c.await_replicas()
    client = c.client()
    lost = len(acknowledged) - client.call(tag, "EXISTS", *[f"{tag}{i}" for _, i in acknowledged])
    during = [i for at, i in acknowledged if at > cut_s]
    if acks and c.is_redis:
        primary.call("CONFIG", "SET", "min-replicas-to-write", 0)
    elif acks:
        c.nodes[0].call("CONFIG", "SET", "cluster-acks", "in-sync" if is_group else "async")
    window = max((at for at, _ in acknowledged), default=cut_s) - cut_s
    return f"{lost} ({len(during)} acknowledged in the {max(0, window):.1f} s after the cut)"


def move(c):
    """Moves a slot with many keys while clients use it; returns errors and the longest wait."""
    tag = "{a}"
    source = c.owner(tag)
    connection = Connection(source.address, 600)
    script = "for i = ARGV[1], ARGV[2] do redis.call('SET', KEYS[1] .. i, 'x') end"
    for first in range(0, KEYS_OF_SLOT, 10_000):
        connection.call("EVAL", "#!lua flags=allow-cross-slot-keys\n" + script, 1, tag, first, first + 9_999)
    lines = c.lines()
    source_id = next(line[0] for line in lines if line[1].startswith(source.address + ":"))
    target_id = next(line[0] for line in lines if "master" in line[2] and line[0] != source_id and len(line) > 8)
    waits, errors, stop = [], {}, threading.Event()

    def use():
        client = c.client(10)
        while not stop.is_set():
            key = f"{tag}{random.randrange(KEYS_OF_SLOT)}"
            other = f"{tag}{random.randrange(KEYS_OF_SLOT)}"
            began_s = time.monotonic()
            try:
                if client.call(key, "MGET", key, other) != [b"x", b"x"]:
                    errors["half a slot"] = errors.get("half a slot", 0) + 1
            except (OSError, RuntimeError) as e:
                code = str(e).split(" ")[0]
                errors[code] = errors.get(code, 0) + 1
            waits.append(time.monotonic() - began_s)
            time.sleep(0.001)

    clients = [threading.Thread(target=use, daemon=True) for _ in range(4)]
    for client in clients:
        client.start()
    time.sleep(2)
    usual_ms = sorted(waits)[int(len(waits) * 0.999)] * 1000
    waits.clear()
    began_s = time.monotonic()
    if c.is_redis:
        move_by_keys(c, source, source_id, target_id, slot_of(tag))
    else:
        slot = slot_of(tag)
        connection.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target_id)
        c.until(lambda: connection.call("CLUSTER", "COUNTKEYSINSLOT", slot) == 0, "the slot has moved")
    took_s = time.monotonic() - began_s
    time.sleep(1)
    stop.set()
    for client in clients:
        client.join()
    c.owner(tag).call("FLUSHALL")
    kinds = ", ".join(f"{n} × {code}" for code, n in errors.items()) or "no error"
    return f"{kinds}; longest wait {max(waits) * 1000:.0f} ms (p99.9 before: {usual_ms:.1f}); took {took_s:.0f} s"


def move_by_keys(c, source, source_id, target_id, slot):
    """What redis-cli --cluster reshard does."""
    target = next(n for n in c.nodes if any(line[0] == target_id and line[1].startswith(n.address + ":") for line in c.lines()))
    from_, to = Connection(source.address, 600), Connection(target.address, 600)
    to.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source_id)
    from_.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)
    while keys := from_.call("CLUSTER", "GETKEYSINSLOT", slot, 1000):
        from_.call("MIGRATE", target.address, PORT, "", 0, 60_000, "KEYS", *keys)
    to.call("CLUSTER", "SETSLOT", slot, "NODE", target_id)
    from_.call("CLUSTER", "SETSLOT", slot, "NODE", target_id)


def rolling(c):
    """Restarts each node at a new address while a client writes; returns errors and lost writes."""
    acknowledged, errors, stop = [], [], threading.Event()

    def write():
        client = c.client()
        while not stop.wait(0.005):
            key, end_s = f"rolling{len(acknowledged) + len(errors)}", time.monotonic() + RETRY_S
            while time.monotonic() < end_s:
                with contextlib.suppress(OSError, RuntimeError):
                    client.call(key, "SET", key, 1)
                    acknowledged.append(key)
                    break
                time.sleep(0.05)
                client.addresses = [n.address for n in c.nodes]
            else:
                errors.append(key)

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        for node in c.nodes:
            node.call("CONFIG", "SET", "save", "3600 1") # so that it saves when it stops
            node.restart_elsewhere(c.nodes)
            c.await_ok()
            c.await_replicas()
    finally:
        stop.set()
        writer.join()
    # Each primary is asked directly: a node of Redis may still announce its old address.
    kept = {key.decode() for n in c.nodes if n.call("ROLE")[0] == b"master" for key in n.call("KEYS", "rolling*")}
    lost = len(set(acknowledged) - kept)
    return f"{len(errors)} errors, {lost} of {len(acknowledged)} lost"


def load(node):
    subprocess.run(["redis-benchmark", "-h", node.address, "-p", str(PROXY_PORT), "-n", str(REQUESTS), "-P", "16", "-r", "10000",
                    "SET", "{b}:__rand_int__", "x"], capture_output=True, check=True, timeout=60)


def median_ratio(measure, one, other):
    """Of five rounds, after three that warm the servers up."""
    ratios = sorted([measure(one) / measure(other) for _ in range(8)][3:])
    return f"{ratios[2]:.2f} × ({ratios[0]:.2f}–{ratios[-1]:.2f})"


def proxy(c):
    """CPU of all servers for a command that another node passes on, over that of a direct one."""
    direct = c.owner("{b}")

    def cpu_ns(node):
        before = sum(process_cpu_ns(n.process.pid) for n in c.nodes)
        load(node)
        return sum(process_cpu_ns(n.process.pid) for n in c.nodes) - before

    return median_ratio(cpu_ns, next(n for n in c.nodes if n is not direct and c.slots(n)), direct)


def relay(c, pipeline):
    """GET through a replica's proxy port and on the primary's own port: five rounds, after three that warm the servers up."""
    primary, requests = c.owner(), REQUESTS if pipeline > 1 else REQUESTS // 8
    replica = next(n for n in c.nodes if n is not primary)
    primary.call("SET", "relay", "x" * 64)

    def measure(node, port):
        before, began_s = sum(process_cpu_ns(n.process.pid) for n in c.nodes), time.monotonic()
        subprocess.run(["redis-benchmark", "-h", node.address, "-p", str(port), "-n", str(requests), "-P", str(pipeline), "GET", "relay"],
                       capture_output=True, check=True, timeout=60)
        return (sum(process_cpu_ns(n.process.pid) for n in c.nodes) - before) / requests, requests / (time.monotonic() - began_s)

    rounds = [(*measure(replica, PROXY_PORT), *measure(primary, PORT)) for _ in range(8)][3:]
    relayed_ns, relayed_rate, direct_ns, direct_rate = map(median, zip(*rounds))
    return f"{relayed_ns / 1000:.2f} against {direct_ns / 1000:.2f} µs; {rate_text(relayed_rate)} against {rate_text(direct_rate)}"


def connect(c):
    """From a new connection to its first reply, through a replica's proxy port and on the primary's own port."""
    primary = c.owner()
    replica = next(n for n in c.nodes if n is not primary)

    def took_ms(node, port):
        began_s = time.monotonic()
        node.call("GET", "a", port=port)
        return (time.monotonic() - began_s) * 1000

    relayed_ms, direct_ms = map(median, zip(*[(took_ms(replica, PROXY_PORT), took_ms(primary, PORT)) for _ in range(REQUESTS // 200)]))
    return f"{relayed_ms:.2f} against {direct_ms:.2f} ms"


def in_sync(c):
    """Throughput of a primary that waits for its two replicas, over that of one that does not."""
    primary = c.owner("{b}")
    c.until(lambda: primary.call("INFO", "replication").count(b"state=online") == 2, "two replicas follow")

    def rate(acks):
        primary.call("CONFIG", "SET", "cluster-acks", acks)
        began_s = time.monotonic()
        load(primary)
        return REQUESTS / (time.monotonic() - began_s)

    return median_ratio(rate, "in-sync", "async")


CASES = {
    "formation": ("six fresh processes until all slots are served", formation),
    "idle": (f"share of a core that an idle node takes after {SETTLE_S} s", idle),
    "failover": ("primary killed until its slots take writes", failover),
    "leader": (f"leader killed {LEADER_KILLS} times: writes to other shards", leader),
    "minority": (f"primary cut off with its clients for {CUT_S} s: acknowledged writes lost", minority),
    "minority-in-sync": ("the same, cluster-acks in-sync", lambda c: minority(c, "in-sync")),
    "proxy": ("CPU of a command that another node passes on, -P 16", proxy),
    "move": ("move of a slot with 1 M keys under load", move),
    "rolling": ("restart of all nodes in turn, with new addresses, under load", rolling),
    "failover-3000": ("primary killed, cluster-node-timeout 3000 in both", failovers),
    "minority-3000": ("primary cut off, cluster-node-timeout 3000 in both: acknowledged writes lost", minority),
    "failover-1000": ("primary killed, cluster-node-timeout 1000 in both", failover),
    "in-sync": ("in-sync SET on three nodes, relative to async, -P 16", in_sync),
}
GROUP_CASES = {
    "relay": ("GET, relayed against direct: CPU of all nodes; throughput", lambda c: relay(c, 1)),
    "relay-pipelined": ("the same, -P 16", lambda c: relay(c, 16)),
    "connect": ("new connection until its first reply, relayed against direct", connect),
    "planned": ("SENTINEL FAILOVER: longest pause of a writer; acknowledged writes lost", planned),
    "minority": (f"primary cut off with its client for {GROUP_CUT_S} s: acknowledged writes lost", minority),
    "minority-async": ("the same, with cluster-acks async; Redis with min-replicas-to-write 1 and min-replicas-max-lag 1", lambda c: minority(c, "async")),
    "failover": ("primary killed until a client writes again", failovers),
}
NOT_IN_REDIS = {"leader", "minority-in-sync", "proxy", "in-sync", "relay", "relay-pipelined", "connect"}

SETUP = ("Writes are acknowledged before replicas have them, unless a case says in-sync. Redis's clusters are made by"
         " `redis-cli --cluster create`. By default, `cluster-node-timeout` is 3 s in Hydrion and 15 s in Redis.")
GROUP_SETUP = ("A group has three data nodes, and each Redis has a Sentinel beside it. Both consider a node failed after 3 s."
               " Both replicate as they do by default: Hydrion in sync, and Redis asynchronously, without `min-replicas-to-write`."
               " A client asks a Sentinel whenever its connection fails. One that follows `+switch-master` would lose less in"
               " Redis's planned failover. The client does not call WAIT.")


def measure_all(name, command, cases, is_group):
    """Runs cases on one cluster, as long as they need the same options and none fails. Returns the results and the Versions."""
    options = {"failover-3000": {"timeout_ms": 3000}, "minority-3000": {"timeout_ms": 3000}, "failover-1000": {"timeout_ms": 1000},
               "in-sync": {"size": 3, "args": ["--cluster-replicas", "2"]}}
    kind = (RedisGroup if name == "redis" else Group) if is_group else Cluster
    results, running, info = {}, None, ""
    with contextlib.ExitStack() as stack:
        for case, (_, measure) in cases.items():
            if name == "redis" and case in NOT_IN_REDIS:
                results[case] = "not available"
                continue
            began_s = time.monotonic()
            try:
                if running != options.get(case, {}):
                    stack.close()
                    running = options.get(case, {})
                    c = stack.enter_context(contextlib.closing(kind(name, command, **running)))
                c.await_ok()
                c.await_replicas()
                info = info or c.nodes[0].call("INFO", "server").decode()
                results[case] = measure(c)
            except (OSError, RuntimeError, subprocess.SubprocessError) as e:
                say(str(e))
                results[case], running = f"failed: {str(e).splitlines()[0]}", None
            say(f"{name} {case}: {results[case]} [{time.monotonic() - began_s:.0f} s]")
    return results, Versions(name, info)


def main():
    p = argparse.ArgumentParser(prog="benchmarks/cluster", description=__doc__)
    p.add_argument("cases", nargs="*", help=f"some of: {', '.join(CASES)}; with --group: {', '.join(GROUP_CASES)}")
    p.add_argument("--history", type=float, metavar="SECONDS",
                   help="instead: random clients for so long, under random faults; ends with 1 if values are lost")
    p.add_argument("--group", action="store_true", help="a replication group of three nodes instead of a sharded cluster")
    p.add_argument("--witness", action="store_true", help="of a group's history: one of the nodes is a witness")
    p.add_argument("--acks", choices=["async", "in-sync"], default="in-sync", help="of a history (default: in-sync)")
    p.add_argument("--faults", choices=["single", "operator", "overlapping"], default="single",
                   help="of a history: one at a time (default); what operators do to directories; two at once, on nodes with a log")
    p.add_argument("--fault", action="append", help="of a history: only this one, such as restart; may be repeated")
    p.add_argument("--aim", action="append", choices=["leader", "shard", "any"], help="of a history's faults (default: all three)")
    p.add_argument("--pause", type=float, default=0.5, metavar="MS", help="of a history's writers after each command (default: 0.5)")
    p.add_argument("--logs", metavar="FOLDER", help="where a history that finds a problem leaves the logs of its nodes")
    p.add_argument("--quick", action="store_true", help="tiny sizes, to check that the cases run")
    p.add_argument("--seed", type=int, default=1, help="of a history's clients and faults (default: 1)")
    p.add_argument("--only", choices=["hydrion", "redis"], help="one of the two")
    p.add_argument("--out", help="write the report there (default: results/cluster.md or high-availability.md, when all cases have run)")
    a = p.parse_args()
    if a.witness and not (a.group and a.history):
        p.error("--witness needs --group and --history")
    if os.getuid() != 0:
        fail("needs root, for network namespaces")
    need_tools("ip", "nft")
    both = {"hydrion": hydrion_command()} if a.history or a.only == "hydrion" else commands()
    both = {name: line for name, line in both.items() if a.only in (None, name)}
    if both.get("hydrion", [""])[0] == f"{ROOT}/hydrion":
        subprocess.run([f"{ROOT}/hydrion", "build", "cluster"], check=True) # the start-up cache, before anything is timed
    if a.history:
        from history import History
        raise SystemExit(History(both["hydrion"], a).run())
    known = GROUP_CASES if a.group else CASES
    if unknown := set(a.cases) - set(known):
        fail(f"no case {', '.join(unknown)}")
    if a.quick:
        global KEYS_OF_SLOT, REQUESTS, CUT_S, SETTLE_S, IDLE_S, PRIMARY_KILLS
        KEYS_OF_SLOT, REQUESTS, CUT_S, SETTLE_S, IDLE_S, PRIMARY_KILLS = 10_000, 8000, 4, 0, 1, 2
    cases = {case: known[case] for case in a.cases or known}
    results, servers = zip(*(measure_all(name, command, cases, a.group) for name, command in both.items()))
    rows = [[known[case][0], *(of[case] for of in reversed(results))] for case in cases]
    body = "\n\n".join([
        "Each node is a process in a network namespace of its own; all share the machine. " + (GROUP_SETUP if a.group else SETUP),
        table(["case", *(s.label for s in reversed(servers))], rows)])
    title, file = ("Replication groups", "high-availability") if a.group else ("Clusters", "cluster")
    report(title, servers, body, a.out or not (a.cases or a.quick or a.only), file)


signal.signal(signal.SIGTERM, lambda *_: fail("stopped"))
main()
