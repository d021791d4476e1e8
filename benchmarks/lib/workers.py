"""benchmarks/workers: a consumer group of events beside Redis's XREADGROUP and XACK.

Three workers read and acknowledge stored events. The two servers are measured in turn."""
import argparse
import pathlib
import subprocess
import tempfile

from common import ROOT, Server, alternate, commands, encode, fail, hydrion_command, median, pipe, report, spread, table

EVENTS = 200_000
STREAMS = 1000
PER_APPEND = 5
DATA = "x" * 64
# durability, COUNT, events in a round
CASES = {"everysec": [(100, EVENTS), (1, 4000)], "always": [(100, 60_000)]}


def fill(redis, hydrion):
    pipe(redis, (encode("XADD", "orders", "*", "stream", f"order-{i // PER_APPEND % STREAMS}", "type", "placed", "data", DATA) for i in range(EVENTS)))
    events = (["EVENT", DATA, "TYPE", "placed"] * PER_APPEND)[1:]
    pipe(hydrion, (encode("EVENT.APPEND", f"order-{i % STREAMS}", *events) for i in range(EVENTS // PER_APPEND)))


def measure(load, server, count, events):
    """Lets a new group handle events. Returns their rate in K/s, and the server's CPU time for each in µs."""
    is_redis = server.name == "redis"
    server.call(*("XGROUP CREATE orders g 0" if is_redis else "EVENT.GROUP CREATE g PREFIX order-").split())
    before_ns = server.cpu_ns()
    print(server.name, server.port, count, events, file=load.stdin, flush=True)
    handled, ns = map(int, load.stdout.readline().split() or fail("the load has failed"))
    cpu_ns = server.cpu_ns() - before_ns
    server.call(*("XGROUP DESTROY orders g" if is_redis else "EVENT.GROUP DESTROY g").split())
    return handled / ns * 1e6, cpu_ns / handled / 1e3


def compare(load, servers, count, events, a):
    results = {server: [] for server in servers}
    for number in range(a.warm_up + a.rounds):
        for server in alternate(servers, number):
            results[server].append(measure(load, server, count, events))
    (redis, redis_cpu), (hydrion, hydrion_cpu) = (zip(*results[server][a.warm_up:]) for server in servers)
    return [spread(redis, "%.0f"), spread(hydrion, "%.0f"), spread([h / r for h, r in zip(hydrion, redis)]),
            f"{median(redis_cpu):.2f}", f"{median(hydrion_cpu):.2f}"]


def main():
    p = argparse.ArgumentParser(prog="benchmarks/workers", description=__doc__)
    p.add_argument("--rounds", type=int, default=5, help="measured rounds of each case (5)")
    p.add_argument("--warm-up", type=int, default=8, help="rounds before those (8)")
    p.add_argument("--out", help="write the report there (default: results/workers.md)")
    a = p.parse_args()
    home = subprocess.check_output([f"{ROOT}/hydrion", "java-home"], text=True).strip()
    java = [f"{home}/bin/java", "-XX:+UseSerialGC", pathlib.Path(__file__).with_name("WorkerLoad.java")]
    rows = []
    with (subprocess.Popen(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load,
          tempfile.TemporaryDirectory() as directory,
          Server("redis", commands()["redis"], args=("--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")) as redis):
        for durability, cases in CASES.items():
            redis.call("CONFIG", "SET", "appendfsync", durability)
            options = ("--http-port", "0", "--warm-up", "no", "--events-durability", durability)
            with Server("hydrion", hydrion_command(), args=options, directory=directory) as hydrion:
                if not rows:
                    fill(redis, hydrion)
                rows += [[durability, count, *compare(load, [redis, hydrion], count, events, a)] for count, events in cases]
    body = (f"Three workers each read COUNT events and acknowledge them with one command, without pipelining. Events have {len(DATA)} bytes of data."
            f" Hydrion has them in {STREAMS:,} event streams, appended {PER_APPEND} at a time, and reads them from the page cache. Redis has them in one"
            " stream in memory, and keeps no order among workers. The durability is Redis's `appendfsync` and Hydrion's `events-durability`."
            f" Nothing is pinned to a core. Figures are the median and the range of {a.rounds} rounds.\n\n")
    header = ["durability", "COUNT", "Redis, K events/s", "Hydrion, K events/s", "Hydrion ÷ Redis", "Redis, CPU µs an event", "Hydrion, CPU µs an event"]
    report("Consumer groups", [redis, hydrion], body + table(header, rows), a.out or True)


main()
