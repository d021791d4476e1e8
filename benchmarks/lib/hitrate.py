"""benchmarks/hitrate: the misses of a Hydrion store, of Valkey, of Caffeine and of Belady's optimum on traces.

A trace is a file with one key a line, which may be compressed by gzip. Two Zipf traces are always added.
Each request reads its key, and sets it after a miss. REDIS_CMD is valkey-server here, unless it is set."""
import argparse
import collections
import gzip
import heapq
import itertools
import pathlib
import random
import socket
import subprocess

from common import ROOT, Server, commands, encode, fail, report, say, table

BATCH = 100
SCALES = (0.25, 0.5, 1, 2, 4)
HALF_LIFE = 131_072 # of the estimate, in reads, while a store has up to about 8,000 keys
# One command for each request, so that a pipeline keeps the order of the trace and uses each key once.
SCRIPT = "if redis.call('STRLEN', KEYS[1]) > 0 then return 1 end redis.call('SET', KEYS[1], string.rep('x', %d)) return 0"

METHOD = """Each request reads its key, and after a miss sets a value of {value} bytes; a script does both, so the order is that of the
trace. All caches start empty, and all misses count. The tables show misses in % of the requests.

- **Memory.** The store has this `MAXMEMORY` and `allkeys-adaptive`. Valkey's `maxmemory` is that much above what it uses when empty.
  The store's limit covers the policy's sketch, but not the samples of its estimate: about 32 bytes a key here, and 256 KiB at most.
- **Valkey's clocks are too slow for a replay.** Its LRU counts seconds, and a trace passes in a few, so it can hardly tell keys apart.
  *Exact LRU*, with as many keys as Valkey held, stands for what it would reach at a real pace. Its LFU counters decay by the minute,
  so here they hardly do. That helps where popularity lasts, and harms where it moves; nothing here corrects it.
- *Against the best* compares the store's misses with the fewest of these three. Above zero, Hydrion loses.
- `zipf` has the exponent 0.9 and 50,000 keys. In `zipf-moving`, other keys become the popular ones after each fifth. Seed {seed}.
- The policy was tuned on these two, and on `web07`, `web12` and `orm-busy`. It was not tuned on any other trace.
  [The list of benchmarks](../README.md#traces) says where the traces come from."""


def read_trace(path):
    numbers = {}
    with (gzip.open if path.suffix == ".gz" else open)(path, "rb") as lines:
        return [numbers.setdefault(line.strip(), len(numbers)) for line in lines]


def zipf_traces(seed, keys=50_000, length=200_000):
    weights = list(itertools.accumulate(rank ** -0.9 for rank in range(1, keys + 1)))
    trace = random.Random(seed).choices(range(keys), cum_weights=weights, k=length)
    return {"zipf": trace, "zipf-moving": [(k + 5 * i // length * keys // 5) % keys for i, k in enumerate(trace)]}


def exact_lru(trace, room):
    misses, cache = 0, collections.OrderedDict()
    for k in trace:
        if k in cache:
            cache.move_to_end(k)
        else:
            misses += 1
            cache[k] = None
            if len(cache) > room:
                cache.popitem(last=False)
    return misses / len(trace)


def belady(trace, room):
    """Evicts the key whose next use is farthest away, which may be the new one."""
    next_use, seen = [0] * len(trace), {}
    for i in reversed(range(len(trace))):
        next_use[i] = seen.get(trace[i], len(trace) + i)
        seen[trace[i]] = i
    misses, cache, farthest = 0, set(), [] # a key is known by the time of its next use
    for i, at in enumerate(next_use):
        misses += i not in cache
        cache.discard(i)
        cache.add(at)
        heapq.heappush(farthest, -at)
        if len(cache) > room:
            cache.remove(-heapq.heappop(farthest))
    return misses / len(trace)


def caffeine(trace, rooms):
    home = subprocess.run([f"{ROOT}/hydrion", "java-home"], capture_output=True, text=True).stdout.strip()
    line = [f"{home}/bin/java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOT}/target/lib/*",
            pathlib.Path(__file__).with_name("CaffeineMisses.java"), *map(str, rooms)]
    out = subprocess.run(line, input="\n".join(map(str, trace)), capture_output=True, text=True)
    if out.returncode != 0:
        fail(f"Caffeine's run failed:\n{out.stderr[-2000:]}")
    return [int(misses) / len(trace) for misses in out.stdout.split()]


class Replay:
    """A trace as commands. A run gives the misses, those weighted as by the estimate, and the keys at the end."""
    Run = collections.namedtuple("Run", "misses recent_misses keys estimates")

    def __init__(self, trace, sha):
        form = encode("EVALSHA", sha, 1, "key:" + "#" * 12).replace(b"#" * 12, b"%012d")
        parts = (trace[at:at + BATCH] for at in range(0, len(trace), BATCH))
        self.batches = [(len(part), b"".join([form % k for k in part])) for part in parts]

    def run(self, server, database):
        misses = reads = recent_misses = recent_reads = 0
        with socket.create_connection(("127.0.0.1", server.port), 60) as s, s.makefile("rb") as replies:
            s.sendall(encode("SELECT", database))
            replies.readline()
            for count, batch in self.batches:
                s.sendall(batch)
                got = replies.read(count * len(b":0\r\n"))
                missed = got.count(b":0\r\n")
                if missed + got.count(b":1\r\n") != count:
                    fail(f"unexpected replies of {server.label}: {got!r}")
                kept = 0.5 ** (count / HALF_LIFE)
                misses, reads = misses + missed, reads + count
                recent_misses, recent_reads = kept * recent_misses + missed, kept * recent_reads + count
        return misses / reads, recent_misses / recent_reads

    def on_valkey(self, server, policy, memory):
        server.call("FLUSHALL", "SYNC")
        empty = int(server.info("memory")["used_memory"])
        server.call("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", empty + memory)
        return self.Run(*self.run(server, 0), server.call("DBSIZE"), None)

    def on_store(self, server, memory):
        rates = self.run(server, server.call("STORE.CREATE", "cache", "MAXMEMORY", int(memory)))
        fields = server.call("STORE.INFO", "cache")
        info = dict(zip(fields[::2], fields[1::2]))
        server.call("STORE.DROP", "cache")
        return self.Run(*rates, info[b"keys"], [float(info[b"estimated_hit_ratio_%gx" % scale]) for scale in SCALES])


def percent(share):
    return f"{100 * share:.1f}"


def against(misses, best):
    return f"{100 * (misses / best - 1):+.1f} %"


def main():
    p = argparse.ArgumentParser(prog="benchmarks/hitrate", description=__doc__)
    p.add_argument("traces", nargs="*", type=pathlib.Path)
    p.add_argument("--kib", type=int, nargs="+", default=[512, 2048], help="the limits (512 2048)")
    p.add_argument("--value-bytes", type=int, default=500, help="the size of values (500)")
    p.add_argument("--seed", type=int, default=20240229)
    p.add_argument("--out", help="write the report there (default: results/hitrate.md)")
    a = p.parse_args()
    start = commands(redis="valkey-server")
    traces = {path.name.split(".")[0]: read_trace(path) for path in a.traces} | zipf_traces(a.seed)
    by_memory, by_keys, estimates = [], [], []
    # Valkey allocates a histogram at the first use of each command, which would displace keys.
    with (Server("valkey", start["redis"], args=["--latency-tracking", "no"]) as valkey,
          Server("hydrion", start["hydrion"]) as hydrion):
        sha, _ = (s.call("SCRIPT", "LOAD", SCRIPT % a.value_bytes) for s in (valkey, hydrion))
        for name, trace in traces.items():
            replay = Replay(trace, sha)
            sizes = sorted({kib * scale for kib in a.kib for scale in SCALES})
            ours = {kib: replay.on_store(hydrion, kib * 1024) for kib in sizes}
            theirs = [[replay.on_valkey(valkey, f"allkeys-{policy}", kib * 1024) for policy in ("lru", "lfu")] for kib in a.kib]
            rooms = [max(run.keys for run in runs) for runs in theirs]
            for kib, (lru, lfu), room, of_caffeine in zip(a.kib, theirs, rooms, caffeine(trace, rooms)):
                store = ours[kib]
                three = lru.misses, lfu.misses, exact_lru(trace, room)
                by_memory.append([name, kib, f"{room:,}", *map(percent, three), f"{store.keys:,}", percent(store.misses),
                                  against(store.misses, min(three))])
                alike = replay.on_store(hydrion, kib * 1024 * room / store.keys)
                by_keys.append([name, f"{room:,}", percent(min(three)), percent(of_caffeine), percent(belady(trace, room)),
                                f"{alike.keys:,}", percent(alike.misses), against(alike.misses, min(three)),
                                against(alike.misses, of_caffeine)])
                pairs = [(1 - hits, ours[kib * scale].recent_misses) for hits, scale in zip(store.estimates, SCALES)]
                estimates.append([name, kib, *(f"{percent(told)} / {percent(real)}" for told, real in pairs),
                                  percent(max(abs(told - real) for told, real in pairs))])
                say(" ".join(map(str, by_memory[-1])))
        body = "\n\n".join([
            METHOD.format(value=a.value_bytes, seed=a.seed),
            table(["trace", "requests", "keys"], [[name, f"{len(t):,}", f"{len(set(t)):,}"] for name, t in traces.items()]),
            "## The same memory\nBytes per key and the policy together.",
            table(["trace", "KiB", "Valkey's keys", "its LRU", "its LFU", "exact LRU", "Hydrion's keys", "Hydrion", "against the best"],
                  by_memory),
            "## The same number of keys\nThe policy alone: the store's limit is set so that it holds about as many keys as Valkey.",
            table(["trace", "keys", "the best of the three", "Caffeine", "Belady", "Hydrion's keys", "Hydrion", "against the best",
                   "against Caffeine"], by_keys),
            "## What would more memory buy?\nThe misses that STORE.INFO estimates at the end of the trace / those of a real store of that"
            f" size. In both, a request has half its weight after {HALF_LIFE:,} more.",
            table(["trace", "KiB", *(f"{scale:g} ×" for scale in SCALES), "largest error, points"], estimates)])
        report("Misses under a memory limit", [valkey, hydrion], body, a.out or True)


main()
