"""benchmarks/tiering: stores with ten times as much data as memory, beside Kvrocks; and what COMPRESSION saves.

KVROCKS_CMD starts Kvrocks (default: kvrocks). It gets as much memory for its block cache and memtables as Hydrion
has for the store and its tier together. Neither server keeps a log."""
import argparse
import contextlib
import json
import os
import pathlib
import random
import re
import shlex
import shutil
import subprocess
import time

from common import Server, alternate, cores, encode, fail, hydrion_command, load, median, pipe, rate_text, report, say, spread, table

MIB = 1 << 20
VALUE_BYTES = 1000
TIER_MIB = 48
HOT_KEYS = 1000
WORKLOADS = {"Zipf 0.99, 90 % reads": (90, 0.99), "uniform reads": (100, 0)}  # percent of reads, skew


class Traffic:
    """A running load generator."""

    def __init__(self, server, keys, reads, skew, seconds, rate=0, connections=50):
        home = os.environ.get("JAVA_HOME")
        line = [f"{home}/bin/java" if home else "java", "-XX:+UseSerialGC", "-Xmx128m", f"-Dvalue.bytes={VALUE_BYTES}",
                f"-Dskew={skew}", pathlib.Path(__file__).with_name("MixedLoad.java"), server.port, connections, keys,
                reads, rate, 1, seconds, random.getrandbits(32)]
        self.process = subprocess.Popen(list(map(str, line)), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                        preexec_fn=lambda: os.sched_setaffinity(0, {cores()[1]}))

    def finish(self):
        """Operations a second, and the p99 of reads in ms."""
        out, errors = self.process.communicate()
        if self.process.returncode:
            fail(f"the load failed:\n{errors[-2000:]}")
        gets, sets = ([float(x) for x in line.split()[1:]] for line in out.splitlines())
        return gets[0] + sets[0], gets[2] / 1000


def hydrion(engine, limit, group=None):
    store = ["default", "maxmemory", f"{limit}mb", "engine", engine]
    server = Server(engine, in_cgroup(group, hydrion_command()), cores()[0], ["--http-port", "0", "--store", *store])
    server.label += f" {engine}"
    return server


def kvrocks(limit, group):
    command = shlex.split(os.environ.get("KVROCKS_CMD", "kvrocks"))
    if not shutil.which(command[0]):
        fail(f"cannot run {command[0]}; conda-forge has Kvrocks")
    memtable = TIER_MIB // 3
    settings = {"workers": 1, "rocksdb.block_cache_size": limit + memtable, "rocksdb.write_buffer_size": memtable,
                "rocksdb.max_write_buffer_number": 2, "rocksdb.compression": "no", "rocksdb.write_options.disable_wal": "yes"}
    server = Server("kvrocks", in_cgroup(group, command), cores()[0], [x for k, v in settings.items() for x in (f"--{k}", str(v))], is_redis=False)
    server.label = f"Kvrocks {server.server_info['kvrocks_version']}"
    return server


@contextlib.contextmanager
def memory_cgroup(name):
    """Yields the folder of a new cgroup below this process's own."""
    own = re.search(r":memory:(.*)", pathlib.Path("/proc/self/cgroup").read_text())
    if not own or os.getuid() != 0:
        fail("--total needs root, and the memory controller of cgroup v1")
    group = pathlib.Path(f"/sys/fs/cgroup/memory{own[1]}/bench-{os.getpid()}-{name}")
    group.mkdir()
    try:
        yield group
    finally:
        group.rmdir()


def in_cgroup(group, command):
    return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs"), *command] if group else command


def store_info(server, name="default"):
    reply = server.call("STORE.INFO", name)
    return {field.decode(): value for field, value in zip(reply[::2], reply[1::2])}


def throughput(servers, keys, a):
    rows = []
    for name, (reads, skew) in WORKLOADS.items():
        rates = {server: [] for server in servers}
        for number in range(-1, a.rounds):  # the first warms up
            for server in alternate(servers, number):
                rate, _ = Traffic(server, keys, reads, skew, a.seconds).finish()
                rates[server] += [rate] if number >= 0 else []
        ratios = [[x / y for x, y in zip(rates[server], rates[servers[0]])] for server in servers[1:]]
        rows.append([name, *(rate_text(median(rates[server])) for server in servers), *map(spread, ratios)])
        say(" ".join(rows[-1]))
    return table(["throughput", *(s.name for s in servers), *(f"{s.name} / kvrocks" for s in servers[1:])], rows)


def hot_keys(servers, keys, a):
    """The first server keeps all in memory."""
    costs = {server: [] for server in servers}
    for number in range(-1, a.rounds):
        for server in alternate(servers, number):
            before, commands_before = server.cpu_ns(), int(server.info("stats")["total_commands_processed"])
            Traffic(server, HOT_KEYS, 100, 0, a.seconds / 2).finish()
            done = int(server.info("stats")["total_commands_processed"]) - commands_before
            costs[server] += [(server.cpu_ns() - before) / done] if number >= 0 else []
    rows = []
    for server in servers[1:]:
        cold = Traffic(server, keys, 100, 0, a.seconds + 1, connections=4)
        _, p99 = Traffic(server, HOT_KEYS, 100, 0, a.seconds, connections=4).finish()
        rows.append([server.name, spread([x / y for x, y in zip(costs[server], costs[servers[0]])]), f"{p99:.2f}",
                     rate_text(cold.finish()[0])])
    return table(["hot keys", "CPU of a GET / the memory engine's", "p99 beside cold reads, ms",
                  "those cold reads"], rows)


def footprint(servers):
    rows = []
    for server in servers:
        info = {} if server.name == "kvrocks" else store_info(server)
        files = sum(file.stat().st_size for file in pathlib.Path(server.dir).rglob("*") if file.is_file())
        per_key = f"{info['filter_bytes'] / info['filter_keys']:.1f}" if info.get("filter_keys") else ""
        rows.append([server.name, f"{server.memory_mib():.0f}", f"{files / MIB:.0f}", per_key])
    return table(["", "resident, MiB", "files, MiB", "bytes for a cold key"], rows)


def compression():
    """Documents of about 2 KB of JSON and 6 KB of HTML, with random numbers and words."""
    dice = random.Random(1)
    words = ["".join(dice.choices("etaoinshrdlucmfw", k=dice.randint(2, 9))) for _ in range(3000)]
    text = lambda n: " ".join(dice.choices(words, [1 / rank for rank in range(1, 3001)], k=n))
    item = lambda: {"id": dice.getrandbits(32), "title": text(5), "price": dice.randint(100, 9999) / 100, "tags": text(3).split()}
    row = lambda i: (f'<li class="product-card"><a class="product-link" href="/products/{i["id"]}">{i["title"]}</a>'
                     f'<span class="price">{i["price"]}</span><p class="description">{text(20)}</p></li>\n')
    documents = {"JSON": [json.dumps([item() for _ in range(18)]) for _ in range(100)],
                 "HTML": ["".join(row(item()) for _ in range(20)) for _ in range(100)]}
    rows, count = [], 20_000
    with Server("compression", hydrion_command(), cores()[0], ["--http-port", "0"]) as server:
        def cpu_us(command):
            before = server.cpu_ns()
            pipe(server, (encode(*command(i)) for i in range(count)))
            return (server.cpu_ns() - before) / count / 1000

        for kind, values in documents.items():
            for codec in ("none", "lz4", "zstd", "brotli"):
                server.call("STORE.ALTER", "default", "COMPRESSION", codec)
                costs = [min(cpu_us(command) for _ in range(2))
                         for command in (lambda i: ["SET", i, values[i % 100]], lambda i: ["GET", i])]
                rows.append([kind, codec, store_info(server)["used_memory"] // count, *(f"{cost:.1f}" for cost in costs)])
                server.call("FLUSHALL")
    return table(["values", "COMPRESSION", "bytes a key", "SET, µs", "GET, µs"], rows)


def disk_space(limit, out):
    """What a store with ENGINE disk and the append log takes while all of its keys are overwritten, again and again."""
    keys, parts = 10 * limit * MIB // VALUE_BYTES, {"tier": "tier/**/*", "log": "appendonlydir/*", "snapshots": "*.rdb"}
    args = ["--http-port", "0", "--appendonly", "yes", "--store", "default", "maxmemory", f"{limit}mb", "engine", "disk"]
    dice, samples = random.Random(1), []
    with Server("disk", hydrion_command(), None, args, is_redis=False) as server:
        def size(pattern):
            with contextlib.suppress(FileNotFoundError):
                return sum(file.stat().st_size for file in pathlib.Path(server.dir).glob(pattern)) / keys / VALUE_BYTES
            return size(pattern)

        def sample():
            samples.append({name: size(pattern) for name, pattern in parts.items()})

        for batch in range(8 * keys // 2000):
            numbers = range(batch * 2000, (batch + 1) * 2000)
            pipe(server, (encode("SET", i if i < keys else dice.randrange(keys), dice.randbytes(VALUE_BYTES)) for i in numbers))
            sample()
        for _ in range(65): # past the default save point of a minute
            time.sleep(1)
            sample()
    rows = [[name, *(f"{each[part]:.1f}" for part in parts), f"{sum(each.values()):.1f}"]
            for name, each in (("at the peak", max(samples, key=lambda each: sum(each.values()))), ("at rest", samples[-1]))]
    intro = f"{keys:,} values of {VALUE_BYTES} random bytes, written eight times. Sizes are multiples of the data."
    report("Disk space of a store", [server], "\n\n".join([intro, table(["", *parts, "all"], rows)]), out)


def main():
    p = argparse.ArgumentParser(prog="benchmarks/tiering", description=__doc__)
    p.add_argument("--limit", type=int, default=100, help="the store's MAXMEMORY in MiB (100)")
    p.add_argument("--total", type=int, metavar="MIB",
                   help="also measure with this limit on each process and its page cache together; needs root and cgroup v1")
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--seconds", type=float, default=3, help="of each round (3)")
    p.add_argument("--out", default=True, help="write the report there (default: results/tiering.md)")
    p.add_argument("--space", action="store_true", help="instead: the size of all files, with the log on")
    a = p.parse_args()
    if a.space:
        return disk_space(a.limit, a.out is not True and a.out)
    keys = 10 * a.limit * MIB // VALUE_BYTES
    with contextlib.ExitStack() as stack:
        groups = {name: stack.enter_context(memory_cgroup(name)) for name in ("kvrocks", "hybrid", "disk") if a.total}
        peer = stack.enter_context(kvrocks(a.limit, groups.get("kvrocks")))
        hybrid, disk = (stack.enter_context(hydrion(engine, a.limit, groups.get(engine))) for engine in ("hybrid", "disk"))
        servers, loads = [peer, hybrid, disk], []
        for server in servers:
            began = time.monotonic()
            load(server, 0, keys, value=b"x" * VALUE_BYTES)
            loads.append(f"{server.name} {time.monotonic() - began:.0f} s")
            say(f"loaded: {loads[-1]}")
        parts = ["## With all files in the page cache\nThe page cache is not limited, so this measures CPU, not a disk.",
                 throughput(servers, keys, a), footprint(servers)]
        with hydrion("memory", a.limit) as memory:
            load(memory, 0, HOT_KEYS, value=b"x" * VALUE_BYTES)
            parts.append(hot_keys([memory, hybrid, disk], keys, a))
        if a.total:
            os.sync() # the kernel can drop only clean pages at once
            for group in groups.values():
                (group / "memory.limit_in_bytes").write_text(str(a.total * MIB))
            parts += [f"## With {a.total} MiB for each server\nA cgroup limits the process and its page cache together, so the smaller"
                      " process has the larger page cache. The host of a virtual machine may still cache its disk.",
                      throughput(servers, keys, a), footprint(servers)]
    intro = (f"{keys:,} values of {VALUE_BYTES} bytes, {a.limit} MiB of memory and {TIER_MIB} MiB for the engine; 50 connections"
             f" without pipelines. Each server has one core, also for its compactions, and the load another. Loading took:"
             f" {', '.join(loads)}. Neither server keeps a log or compresses its files. `hybrid` and `disk` are Hydrion's engines.")
    report("Data beyond memory", servers, "\n\n".join([intro, *parts, f"## Compression\n{compression.__doc__}", compression()]), a.out)


main()
