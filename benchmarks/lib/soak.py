"""benchmarks/soak: a full cache with an append log and a replica, under a load that keeps changing.

Each phase has other value sizes, types, TTLs, hot slots and another database; collections grow and shrink; clients
come and go. Every value that is read is verified, and a caching client of each server must keep no stale one.
JSON documents and a Bloom filter change all the time. At the end the replica, and a restart from the log, must have the
primary's data. Databases 2 and 3 are stores with the engines hybrid and disk. It fails for a refused write, a wrong value, or memory, threads or descriptors that leak."""
import argparse
import contextlib
import json
import os
import pathlib
import random
import socket
import tempfile
import time
import zlib

from common import RESULTS, Server, encode, fail, hydrion_command, median, read_reply, report, say, table
from probe import Probe

MIB = 1 << 20
NOISE = random.Random(0).randbytes(3 * MIB)
SIZES = [(20, 200), (400, 600), (1500, 2500), (6000, 10_000), (16_000, 120_000), (200_000, 2 * MIB), (20, 50_000)]
SHORT_TTL_S = 3


def value(name, size):
    """Bytes that tell their name and size, so that they can be verified without a record of them."""
    head = f"{name} {size} ".encode()
    at = zlib.crc32(head) % MIB
    return head + NOISE[at:at + size]


def verify(data, prefix):
    name, size, _ = data.split(b" ", 2)
    if not name.startswith(prefix.encode()) or data != value(name.decode(), int(size)):
        fail(f"wrong value for {prefix}: {data[:80]!r}")


# For each type, commands that add element n, remove elements, and read some; and how to get the values from the reply.
COLLECTIONS = {
    "hash": (lambda k, n, v: ["HSET", k, n, v], lambda k, n: ["HDEL", k, *range(n, n + 8)],
             lambda k, n: ["HMGET", k, n, n + 1], list),
    "set": (lambda k, n, v: ["SADD", k, v], lambda k, n: ["SPOP", k, 3], lambda k, n: ["SRANDMEMBER", k, 2], list),
    "zset": (lambda k, n, v: ["ZADD", k, n, v], lambda k, n: ["ZPOPMIN", k, 3], lambda k, n: ["ZRANDMEMBER", k, 2], list),
    "list": (lambda k, n, v: ["RPUSH", k, v], lambda k, n: ["LTRIM", k, 3, -1], lambda k, n: ["LRANGE", k, 0, 1], list),
    "stream": (lambda k, n, v: ["XADD", k, "*", "f", v], lambda k, n: ["XTRIM", k, "MAXLEN", n],
               lambda k, n: ["XRANGE", k, "-", "+", "COUNT", 2], lambda entries: [e[1][1] for e in entries]),
    "array": (lambda k, n, v: ["ARSET", k, n, v], lambda k, n: ["ARDELRANGE", k, n, n + 8],
              lambda k, n: ["ARMGET", k, n, n + 1], list),
}


class Phase:
    """One kind of load. Its keys come back in later phases, with other sizes."""

    def __init__(self, number, dice, maxmemory):
        self.dice = dice
        self.type = "string" if number % 2 == 0 else list(COLLECTIONS)[number // 2 % len(COLLECTIONS)]
        self.sizes = SIZES[(number // 2 + 4) % len(SIZES)] if self.type == "string" else dice.choice(SIZES[:4])
        self.database = (number + number // 4) % 4
        self.ttl = dice.choice([None, None, SHORT_TTL_S, 1_000_000])
        self.tag = dice.choice(["", "", "{hot%d}" % dice.randrange(8)])
        self.elements = min(50_000, 4 * maxmemory // sum(self.sizes))
        self.keys = self.elements if self.type == "string" else dice.choice([20, 200, 2000])
        self.batch = max(2, min(200, MIB // sum(self.sizes)))
        self.versions = {}

    def __str__(self):
        return f"{self.type} of {self.sizes[0]}-{self.sizes[1]} bytes, db {self.database}, ttl {self.ttl} {self.tag}"

    def operation(self, progress):
        """A command; for a read also the prefix that values must have, and how to get them from the reply."""
        key = f"{self.tag}{self.type}:{int(self.keys * self.dice.random() ** 2)}"
        reads, size = self.dice.random() < 0.4, self.dice.randint(*self.sizes)
        if self.type == "string":
            if reads:
                return ["GET", key], self.versions.get(key, key + "/"), lambda reply: [reply]
            self.versions[key] = name = f"{key}/{self.dice.getrandbits(40)}"
            expiry = ["EX", self.ttl] if self.ttl and self.dice.random() < 0.3 else []
            return ["SET", key, value(name, size), *expiry], None, None
        add, remove, read, values = COLLECTIONS[self.type]
        n = self.dice.randrange(self.elements // self.keys)
        if reads:
            return read(key, n), key + "/", values
        if self.ttl and self.dice.random() < 0.001:
            return ["EXPIRE", key, self.ttl], None, None
        return add(key, n, value(f"{key}/{n}", size)) if progress < 0.8 else remove(key, n), None, None


class CachingClient:
    """Keeps replies until their keys are invalidated, and asks again to see whether they still hold."""
    KEYS_MAX = 200

    def __init__(self, server):
        self.name, self.cache, self.checked = server.name, {}, 0
        self.socket = socket.create_connection(("127.0.0.1", server.port), 120)
        self.replies = self.socket.makefile("rb")
        self.call("HELLO", 3)
        self.call("CLIENT", "TRACKING", "ON")

    def call(self, *command):
        self.socket.sendall(encode(*command))
        while self.replies.peek(1).startswith(b">"):
            for key in read_reply(self.replies)[1] or list(self.cache):
                self.cache.pop(key, None)
        return read_reply(self.replies)

    def read(self, database, command):
        key = command[1].encode()
        database, command, old = self.cache.get(key, (database, command, None))
        was_cached = key in self.cache
        self.call("SELECT", database)
        new = self.call(*command)
        if not was_cached:
            self.cache[key] = database, command, new
        self.checked += was_cached
        # A replica hides an expired key before its primary deletes it.
        deadline = time.monotonic() + 30
        while was_cached and new != old and key in self.cache:
            if time.monotonic() > deadline:
                fail(f"a client of the {self.name} keeps a stale reply to {command} in database {database}")
            self.call("PING")

    def run(self, database, reads, dice):
        try:
            for command in reads:
                self.read(database, command)
            for entry in dice.sample(list(self.cache.values()), min(3, len(self.cache))):
                self.read(*entry[:2])
            while len(self.cache) > self.KEYS_MAX:
                del self.cache[next(iter(self.cache))]
        except RuntimeError as error:
            if not str(error).startswith("LOADING"):
                raise


class Objects:
    """JSON documents and a Bloom filter in each database. Any of them may be evicted between two transactions."""

    def __init__(self, server, dice):
        self.server, self.dice, self.documents, self.items = server, dice, {}, {}

    def change(self, database):
        """Returns commands that read what has changed."""
        key, field = f"json:{self.dice.randrange(20)}", f"f{self.dice.randrange(50)}"
        item = self.dice.randrange(5000)
        document, items = self.documents.setdefault((database, key), {}), self.items.setdefault(database, [])
        content = [item, "x" * self.dice.randrange(500)]
        for command in (["SELECT", database], ["MULTI"], ["JSON.SET", key, "$", "{}", "NX"],
                        ["JSON.SET", key, f"$.{field}", json.dumps(content)], ["JSON.GET", key],
                        ["EXISTS", "bloom"], ["BF.ADD", "bloom", item], ["BF.MEXISTS", "bloom", item, *items]):
            self.server.call(*command)
        is_new, _, text, had_filter, _, found = self.server.call("EXEC")
        if is_new:
            document.clear()
        document[field] = content
        if json.loads(text) != document:
            fail(f"wrong document {key} in database {database}")
        if had_filter and not all(found):
            fail(f"the Bloom filter of database {database} has lost an item")
        items[:] = [*items[:10], *items[-10:], item] if had_filter else [item]
        return [["JSON.GET", key], ["BF.CARD", "bloom"]]


class Clients:
    """Connections that come and go, some in the middle of a large command."""

    def __init__(self, server, replica, dice):
        self.server, self.dice, self.open = server, dice, []
        self.objects, self.caching = Objects(server, dice), [CachingClient(server), CachingClient(replica)]
        self.reads = self.hits = self.commands = 0

    def run_batch(self, phase, progress):
        """Returns the number of bytes sent."""
        if len(self.open) < 20:
            connection = socket.create_connection(("127.0.0.1", self.server.port), 120)
            self.open.append((connection, connection.makefile("rb")))
        connection, replies = chosen = self.dice.choice(self.open)
        batch = [(["SELECT", phase.database], None, None)] + [phase.operation(progress) for _ in range(phase.batch)]
        request = b"".join(encode(*command) for command, _, _ in batch)
        connection.sendall(request)
        for _, prefix, values in batch:
            reply = read_reply(replies)
            if prefix:
                found = [data for data in values(reply) if data is not None]
                for data in found:
                    verify(data, prefix)
                self.reads += 1
                self.hits += bool(found)
        self.commands += len(batch)
        repeatable = [command for command, prefix, _ in batch if prefix and "RAND" not in command[0]]
        self.dice.choice(self.caching).run(phase.database, repeatable[:3] + self.objects.change(phase.database), self.dice)
        if self.dice.random() < 0.1:
            connection.sendall(encode("SET", "unfinished", NOISE[:200_000])[:self.dice.choice([0, 100_000])])
            replies.close()
            connection.close()
            self.open.remove(chosen)
        return len(request)

    def take_hit_rate(self):
        rate = 100 * self.hits / max(1, self.reads)
        self.reads = self.hits = 0
        return rate


def descriptors(pid):
    """Without the disk tier's data files, which come and go with compactions. One that is deleted but still open counts."""
    count = 0
    for name in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            count += not os.readlink(f"/proc/{pid}/fd/{name}").endswith((".blob", ".sst"))
    return count


def sample(primary, replica, clients, probe):
    stats = primary.call("MEMORY", "STATS")
    return {"RSS (MiB)": primary.memory_mib(), "replica's RSS (MiB)": replica.memory_mib(),
            "live data (MiB)": stats[stats.index(b"budget.keys") + 1] / MIB,
            "hit rate (%)": clients.take_hit_rate(), "p99.9 (ms)": probe.p999_ms(),
            "threads": len(os.listdir(f"/proc/{primary.pid}/task")), "file descriptors": descriptors(primary.pid)}


def plot(samples, seconds):
    """An SVG picture with a chart for each figure."""
    left, width, height, gap = 50, 820, 80, 32
    parts, bottom = [], 0
    for name in samples[0]:
        values, bottom = [s[name] for s in samples], bottom + height + gap
        top = max(values) or 1
        points = " ".join(f"{left + width * (i + 1) / len(values):.0f},{bottom - height * v / top:.0f}" for i, v in enumerate(values))
        parts += [f'<text x="{left}" y="{bottom - height - 7}" font-weight="bold">{name}</text>',
                  f'<text x="{left - 6}" y="{bottom - height + 8}" text-anchor="end">{top:.0f}</text>',
                  f'<text x="{left - 6}" y="{bottom}" text-anchor="end">0</text>',
                  f'<rect x="{left}" y="{bottom - height}" width="{width}" height="{height}" fill="#f3f5f7"/>',
                  f'<polyline points="{points}" fill="none" stroke="#1565c0"/>']
    parts += [f'<text x="{left + width * i // 6}" y="{bottom + 18}" text-anchor="middle">{seconds * i / 360:.3g} min</text>'
              for i in range(7)]
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="900" height="{bottom + 30}" font-family="sans-serif"'
                      ' font-size="12">', '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>\n"])


def soak(primary, replica, a):
    dice, samples = random.Random(a.seed), []
    clients, phase_s = Clients(primary, replica, dice), min(30, a.seconds / 14)
    with Probe(primary) as probe:
        for number in range(round(a.seconds / phase_s)):
            phase, began, sent = Phase(number, dice, a.maxmemory * MIB), time.monotonic(), 0
            for third in (1, 2, 3):
                while (elapsed := time.monotonic() - began) < phase_s * third / 3:
                    sent += max(clients.run_batch(phase, elapsed / phase_s), phase.batch * 2048)
                    time.sleep(max(0, began + sent / (a.rate * MIB) - time.monotonic()))
                samples.append(sample(primary, replica, clients, probe))
            say(f"{phase}: " + ", ".join(f"{name} {figure:.0f}" for name, figure in samples[-1].items()))
    return samples, clients


def check_leaks(samples, maxmemory):
    """The limits are loose: a busy machine must not fail this."""
    early, late = samples[:len(samples) // 3], samples[-len(samples) // 3:]
    limits = {name: max(s[name] for s in early) + 16 for name in ("threads", "file descriptors")}
    limits |= dict.fromkeys(["RSS (MiB)", "replica's RSS (MiB)"], 1.25 * maxmemory + 400)
    for name, limit in limits.items():
        if median([s[name] for s in late]) > limit:
            fail(f"{name} has grown beyond {limit:.0f}")


def settled_digest(primary, replica):
    primary.call("CONFIG", "SET", "maxmemory", 0)
    time.sleep(SHORT_TTL_S + 1)
    for database in range(4):  # removes what has expired
        primary.call("SELECT", database)
        primary.call("EXISTS", "none", *primary.call("KEYS", "*"))
    for _ in range(60):
        digest = primary.call("DEBUG", "DIGEST")
        if replica.info("replication").get("master_link_status") == "up" and replica.call("DEBUG", "DIGEST") == digest:
            return digest
        time.sleep(1)
    fail("the replica has other data than the primary")


def main():
    p = argparse.ArgumentParser(prog="benchmarks/soak", description=__doc__)
    p.add_argument("--seconds", type=int, default=3600, help="how long the load lasts (3600)")
    p.add_argument("--maxmemory", type=int, default=256, help="in MiB (256)")
    p.add_argument("--rate", type=int, default=20, help="MiB of commands a second; one counts as at least 2 KiB (20)")
    p.add_argument("--seed", type=int, default=1, help="of the load (1)")
    p.add_argument("--out", help="write the report there, and the plot beside it (default: results/soak.md after an hour)")
    a = p.parse_args()
    say(f"seed {a.seed}")
    command, debug = hydrion_command(), ["--enable-debug-command", "yes", "--http-port", "0"]
    cache, log = ["--maxmemory", f"{a.maxmemory}mb", "--maxmemory-policy", "allkeys-lru"], ["--appendonly", "yes"]
    limits = ["maxmemory", f"{a.maxmemory // 4}mb", "maxdisk", f"{a.maxmemory}mb"]
    cache += ["--tier-memory", "8mb", "--store", "warm", "number", "2", "engine", "hybrid", "compression", "lz4", *limits,
              "--store", "cold", "number", "3", "engine", "disk", *limits]
    with tempfile.TemporaryDirectory(prefix="bench-soak-") as directory:
        with Server("primary", command, args=debug + cache + log, directory=directory) as primary, \
                Server("replica", command, args=[*debug, *cache, "--replicaof", "127.0.0.1", str(primary.port)]) as replica:
            samples, clients = soak(primary, replica, a)
            digest, info = settled_digest(primary, replica), primary.info("everything")
        with Server("restarted", command, args=debug + log, directory=directory) as restarted:
            if restarted.call("DEBUG", "DIGEST") != digest:
                fail("the log has other data than the primary had")
    rows = [[name, *(f"{of([s[name] for s in samples]):.0f}" for of in (min, median, max))] for name in samples[0]]
    body = (f"maxmemory {a.maxmemory} MiB, seed {a.seed}. {clients.commands:,} commands, {int(info['evicted_keys']):,} evictions,"
            f" {int(info['active_defrag_hits']):,} blocks moved; log rewrites: {info['aof_rewrites']}; full syncs: {info['sync_full']}."
            f" {sum(each.checked for each in clients.caching):,} cached replies were checked."
            " No write was refused, no value was wrong or stale, and replica and log had the primary's data.\n\n"
            + table(["figure", "min", "median", "max"], rows))
    out = pathlib.Path(a.out) if a.out else RESULTS / "soak.md" if a.seconds >= 3600 else None
    if out:
        out.with_suffix(".svg").write_text(plot(samples, a.seconds))
        body += f"\n\n![The figures over time]({out.stem}.svg)"
    report("Soak test", [primary], body, out)
    check_leaks(samples, a.maxmemory)


main()
