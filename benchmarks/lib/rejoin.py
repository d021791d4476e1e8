"""benchmarks/replication --full-sync and --crash: how long a node needs to have its primary's data again."""
import concurrent.futures
import contextlib
import os
import random
import re
import signal
import socket
import tempfile
import threading
import time

from common import Server, alternate, commands, fail, hydrion_command, need_tools, pipe, report, say, spread, table
from nodes import Connection

PATIENCE_S = 600
SLOW_POLL_S = 0.05 # leaves the cores to the servers
VALUE_BYTES = 1000
WRITES_PER_S = 10_000
BUS_PORT_DISTANCE = 10_000


def wait_until(condition, what, poll_s=0.005):
    end_s = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > end_s:
            fail(f"gave up waiting until {what}")
        time.sleep(poll_s)


def is_up(replica):
    return replica.info("replication").get("master_link_status") == "up"


def random_values():
    """Returns a function that makes values that do not compress."""
    return lambda: os.urandom(VALUE_BYTES)


def json_values():
    """Returns a function that makes pieces of JSON text, which LZF compresses to about half."""
    dice = random.Random(1)
    words = ["".join(dice.choices("etaoinshrdlucmfw", k=dice.randint(3, 9))) for _ in range(50)]
    text = "".join(f'{{"id":{dice.randrange(10**7)},"name":"{" ".join(dice.choices(words, k=3))}","active":true,'
                   f'"price":{dice.randrange(10**4) / 100}}},' for _ in range(50_000)).encode()
    return lambda: text[(at := dice.randrange(len(text) - VALUE_BYTES)):at + VALUE_BYTES]


def sets(numbers, value):
    form = b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$" + b"%d" % VALUE_BYTES + b"\r\n%s\r\n"
    return b"".join([form % (i, value()) for i in numbers])


def fill(server, keys, value):
    pipe(server, (sets(range(at, min(at + 1000, keys)), value) for at in range(0, keys, 1000)))


def timed(servers, task):
    """The seconds that a task takes, and the CPU seconds of the servers and their children meanwhile."""
    def cpu_s():
        total = 0
        for server in servers:
            with open(f"/proc/{server.pid}/stat") as stat:
                total += sum(map(int, stat.read().rpartition(")")[2].split()[11:15])) / os.sysconf("SC_CLK_TCK")
        return total

    begun_s, before_s = time.monotonic(), cpu_s()
    task()
    return time.monotonic() - begun_s, cpu_s() - before_s


def sync_new_replica(primary, command):
    with Server(primary.name, command) as replica:
        def follow():
            replica.call("REPLICAOF", "127.0.0.1", primary.port)
            wait_until(lambda: is_up(replica), "the replica is connected", SLOW_POLL_S)

        took = timed([primary, replica], follow)
        if replica.call("DBSIZE") != primary.call("DBSIZE"):
            fail(f"the replica of {primary.label} lacks keys")
        return took


def full_sync(a):
    need_tools("redis-cli")
    start, begun_s, rows = commands("valkey-server"), time.monotonic(), []
    theirs, ours = start
    for kind, values in (("random", random_values), ("JSON", json_values)):
        with contextlib.ExitStack() as stack:
            primaries = [stack.enter_context(Server(name, start[name], args=("--repl-diskless-sync-delay", "0"))) for name in start]
            for primary in primaries:
                fill(primary, a.megabytes * 1000, values())
            for case, task in (("full sync", lambda p: sync_new_replica(p, start[p.name])),
                               ("SAVE", lambda p: timed([p], lambda: p.call("SAVE")))):
                say(f"{case}, {kind} values")
                took = {name: [] for name in start}
                for turn in range(a.rounds):
                    for primary in alternate(primaries, turn):
                        took[primary.name].append(task(primary))
                for i, unit in enumerate(("seconds", "CPU seconds")):
                    ratios = [x[i] / y[i] for x, y in zip(took[ours], took[theirs])]
                    rows.append([f"{case}, {kind}: {unit}", *(spread([t[i] for t in took[n]]) for n in start), spread(ratios)])
    body = "\n\n".join([
        f"{a.megabytes:,} MB in values of 1 KB; {a.rounds} interleaved rounds: median (min–max). Each full sync goes to a new replica,"
        " and its CPU time is that of both servers. The settings are the defaults, but without save points, and with"
        " `repl-diskless-sync-delay 0`, which spares Valkey a wait of 5 s.",
        table(["case", *(p.label for p in primaries), "ratio"], rows),
        f"It ran {(time.monotonic() - begun_s) / 60:.1f} minutes."])
    report("A full sync, and SAVE", primaries, body, a.out or True, "full-sync")


def free_node_ports(count):
    """Ports that are free together with their bus ports, below those that the kernel gives to clients."""
    found = set()
    while len(found) < count:
        port = random.randrange(12_000, 22_000)
        with contextlib.suppress(OSError), socket.socket() as one, socket.socket() as other:
            one.bind(("127.0.0.1", port))
            other.bind(("127.0.0.1", port + BUS_PORT_DISTANCE))
            found.add(port)
    return list(found)


def write_until(is_over, port, keys):
    """Overwrites random keys at a steady rate, and reconnects after a failover."""
    value, batch = random_values(), 100
    while not is_over.is_set():
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 30) as s, s.makefile("rb") as replies:
            while not is_over.is_set():
                due_s = time.monotonic() + batch / WRITES_PER_S
                s.sendall(sets((random.randrange(keys) for _ in range(batch)), value))
                if not all(replies.readline().startswith(b"+OK") for _ in range(batch)):
                    break
                time.sleep(max(0, due_s - time.monotonic()))
        time.sleep(0.1)


def ask(port, *command):
    """The reply of a node as text, or nothing. Each question has its own connection, since a change of role closes them."""
    with contextlib.suppress(OSError, RuntimeError), contextlib.closing(Connection("127.0.0.1", 30, port)) as connection:
        return connection.call(*command).decode()
    return ""


def full_syncs(port):
    return int(re.search(r"sync_full:(\d+)", ask(port, "INFO", "stats"))[1])


def await_loaded(port):
    """Returns the time at which a starting server has loaded its files."""
    wait_until(lambda: "\nloading:0" in ask(port, "INFO", "persistence"), "the node has loaded its files", SLOW_POLL_S)
    return time.monotonic()


def crash(a):
    need_tools("redis-cli")
    command, begun_s, keys, rows = hydrion_command(), time.monotonic(), a.megabytes * 1000, []
    ports, nodes, is_over = free_node_ports(6), {}, threading.Event()
    proxy_ports = dict(zip(ports[:3], ports[3:]))
    with contextlib.ExitStack() as stack:
        homes = {port: stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-group-")) for port in proxy_ports}
        stack.callback(lambda: [node.stop() for node in nodes.values()])
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(3))
        stack.callback(is_over.set)

        def start(port):
            args = ("--bind", "127.0.0.1", "--appendonly", "yes", "--cluster-shards", "1", "--cluster-proxy-port", str(proxy_ports[port]),
                    "--cluster-seeds", " ".join(f"127.0.0.1:{p}" for p in proxy_ports))
            nodes[port] = Server("hydrion", command, args=args, directory=homes[port], is_cold=True, port=port)

        def with_role(role):
            return [node for node in nodes.values() if f"role:{role}" in ask(node.port, "INFO", "replication")]

        def await_tolerance(count):
            line = "cluster_shard_tolerance:%d" % count
            wait_until(lambda: any(line in ask(node.port, "CLUSTER", "INFO") for node in with_role("master")),
                       f"{count} replicas are in sync", SLOW_POLL_S)

        list(threads.map(start, proxy_ports))
        await_tolerance(2)
        fill(with_role("master")[0], keys, random_values())
        for role, name in (("slave", "replica"), ("master", "primary")):
            say(f"killing the {name}")
            loading, joining, copies = [], [], 0
            for _ in range(a.rounds):
                await_tolerance(2)
                victim = with_role(role)[0]
                is_over.clear()
                writer = threads.submit(write_until, is_over, next(q for p, q in proxy_ports.items() if p != victim.port), keys)
                time.sleep(2)
                os.kill(victim.pid, signal.SIGKILL)
                nodes.pop(victim.port).stop()
                await_tolerance(1)
                primary = with_role("master")[0]
                before, started_s = full_syncs(primary.port), time.monotonic()
                loaded = threads.submit(await_loaded, victim.port)
                start(victim.port)
                await_tolerance(2)
                joining.append(time.monotonic() - loaded.result())
                loading.append(loaded.result() - started_s)
                copies += full_syncs(primary.port) - before
                is_over.set()
                writer.result()
            rows.append([f"the {name}" if role == "master" else f"a {name}", spread(loading), spread(joining), copies])
        servers = list(nodes.values())
    body = "\n\n".join([
        f"A replication group of three nodes with `appendonly yes` and {a.megabytes:,} MB in random values of 1 KB. A client"
        f" overwrites up to {WRITES_PER_S:,} keys a second. One node is killed, and started again once the group has noticed."
        f" {a.rounds} rounds: median (min–max).",
        table(["killed", "seconds to start and load its files", "seconds from then until it is in sync", "full syncs"], rows),
        f"It ran {(time.monotonic() - begun_s) / 60:.1f} minutes."])
    report("A killed node returns", servers, body, a.out or True, "crash")
