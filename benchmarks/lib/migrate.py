"""For how long do writes pause when `hydrion import --switch` moves a busy deployment, and is any lost?"""
import argparse
import contextlib
import pathlib
import re
import socket
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import common
from common import Server, encode, fail, say

CASES = {"redis-cluster": "Redis into a cluster", "redis-group": "Redis into a group", "group-cluster": "a group with events into a cluster"}
PAUSE_MAX_MS = 1000
HEADER = ["move", "copy", "comparison", "writes before the switch", "longest wait before it", "pause at the switch", "writes", "events", "lost"]
PROGRESS_S = 10
ROUND = 100 # writes
STRIDE = 2_147_483_647 # a prime, so that the writes visit all keys before they repeat one
STREAMS = 100
APPEND = 10 # events
REPLY = re.compile(rb"\*2\r\n:\d+\r\n:\d+\r\n|(?<!\*2\r\n)[-+:].*\r\n") # that of an append, or one line
SET = b"$3\r\nSET\r\n$16\r\nkey:%012d\r\n$64\r\n%064d\r\n"


class Deployment:
    """Three nodes on this machine: a group with a witness, or a cluster of three primaries. `port` is a proxy port."""

    def __init__(self, stack, is_group, first_port):
        ports = range(first_port, first_port + 3)
        mode = ["--cluster-shards", "1"] if is_group else ["--cluster-enabled", "yes", "--cluster-replicas", "0"]

        def start(port):
            witness = ["--cluster-witness", "yes"] if is_group and port == ports[-1] else []
            return stack.enter_context(Server("hydrion", common.hydrion_command(), port=port, is_cold=True, args=[
                *mode, *witness, "--bind", "127.0.0.1", "--cluster-secret", "benchmark", "--http-port", "0", "--warm-up", "no",
                "--cluster-seeds", " ".join(f"127.0.0.1:{each}" for each in ports), "--cluster-proxy-port", str(port + 3)]))

        with ThreadPoolExecutor() as pool:
            self.nodes = list(pool.map(start, ports))
        self.port = first_port + 3
        wanted = ["cluster_ready:1", "cluster_shard_tolerance:1" if is_group else "cluster_size:3"]
        end_s = time.monotonic() + 120
        while not all(has_info(port, wanted) for port in ports):
            if time.monotonic() > end_s:
                fail(f"the nodes have not found each other:\n{self.nodes[0].last_words()}")
            time.sleep(0.2)


def has_info(port, words):
    """Whether CLUSTER INFO has all words. It connects anew, because a node closes its connections when it gets a role."""
    with contextlib.suppress(OSError, RuntimeError):
        info = str(Reader(port).call("CLUSTER", "INFO"))
        return all(word in info for word in words)
    return False


class Reader:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 120)
        self.file = self.socket.makefile("rb")

    def call(self, *args):
        self.socket.sendall(encode(*args))
        return common.read_reply(self.file)


class Writer(threading.Thread):
    """An application's connection. It pipelines the rounds of commands that are due. When the connection is closed, it looks its
    server up again, and repeats the commands that have had no reply."""

    def __init__(self, find_port, rounds_per_s, round_of):
        super().__init__(daemon=True)
        self.find_port, self.rounds_per_s, self.round_of = find_port, rounds_per_s, round_of
        self.rounds, self.longest_ms, self.is_ending, self.error = 0, 0, False, None
        self.connection = self.port = None
        self.began_s = self.answered_s = time.monotonic()
        self.start()

    def run(self):
        try:
            while not self.is_ending:
                due = min(int((time.monotonic() - self.began_s) * self.rounds_per_s) - self.rounds, 20)
                if due:
                    left = [command for n in range(self.rounds, self.rounds + due) for command in self.round_of(n)]
                    while left:
                        left = self.send(left)
                    self.rounds += due
                else:
                    time.sleep(1 / self.rounds_per_s / 2)
        except Exception as e:
            self.error = e

    def send(self, commands):
        """Returns the commands that have not run."""
        if not self.connection:
            self.port = self.find_port()
            self.connection = socket.create_connection(("127.0.0.1", self.port), 120)
        replies, rest = [], b""
        try:
            self.connection.sendall(b"".join(commands))
            while len(replies) < len(commands):
                data = self.connection.recv(1 << 16)
                if not data:
                    raise ConnectionError
                rest += data
                found = REPLY.findall(rest)
                replies += found
                rest = rest[sum(map(len, found)):]
                now_s = time.monotonic()
                self.longest_ms, self.answered_s = max(self.longest_ms, (now_s - self.answered_s) * 1000), now_s
        except ConnectionError:
            self.connection.close()
            self.connection = None
        refused = [(command, reply) for command, reply in zip(commands, replies) if reply.startswith(b"-")]
        if any(not reply.startswith(b"-TRYAGAIN") for _, reply in refused):
            raise RuntimeError(refused[0][1].decode())
        return [command for command, _ in refused] + commands[len(replies):]

    def take_longest_ms(self):
        """The longest time between two replies since the last call."""
        longest, self.longest_ms = self.longest_ms, 0
        return longest

    def end(self):
        self.is_ending = True
        self.join()
        self.check()

    def check(self):
        if self.error:
            fail(f"a write has failed: {self.error!r}")


class Keys:
    """Overwrites all keys in turn, some with a TTL. Each round also changes a counter, a large list and a large hash."""

    def __init__(self, options, first):
        self.count, self.vectors, self.first = options.keys, options.vectors, first

    def numbers(self, n):
        return range(self.first + n * ROUND, self.first + (n + 1) * ROUND - 3)

    def round_of(self, n):
        commands = [(b"*3\r\n" + SET if i % 4 else b"*5\r\n" + SET + b"$2\r\nEX\r\n$4\r\n3600\r\n") % (i * STRIDE % self.count, i)
                    for i in self.numbers(n)]
        commands += [encode("INCR", "count"), encode("RPUSH", "list", n), encode("HSET", "hash", f"{self.first}:{n}", n)]
        if self.vectors:
            commands.append(encode("VADD", "vectors", "VALUES", 2, 1, 0, n % self.vectors, "SETATTR", self.first + n))
        return commands

    @staticmethod
    def sizes(reader):
        return [int(reader.call("GET", "count")), reader.call("LLEN", "list"), reader.call("HLEN", "hash"), reader.call("DBSIZE")]

    def lost(self, reader, rounds, before):
        wanted = [size + rounds for size in before[:3]] + before[3:]
        lost = sum(abs(size - found) for size, found in zip(wanted, self.sizes(reader)))
        lost += reader.call("LRANGE", "list", -rounds, -1) != [b"%d" % n for n in range(rounds)]
        for n in range(max(0, rounds - self.count // ROUND), rounds, 10): # the writes that no later one has replaced
            numbers = [i for each in range(n, min(n + 10, rounds)) for i in self.numbers(each)]
            values = reader.call("MGET", *(b"key:%012d" % (i * STRIDE % self.count) for i in numbers))
            lost += sum(value != b"%064d" % i for i, value in zip(numbers, values))
        return lost + sum(reader.call("VGETATTR", "vectors", n % self.vectors) != b"%d" % (self.first + n)
                          for n in range(max(0, rounds - self.vectors), rounds))


def append(n, events=APPEND, prefix="live"):
    parts = [word for i in range(events) for word in ("EVENT", "x" * common.VALUE_BYTES, "ID", f"{n}:{i}")]
    return encode("EVENT.APPEND", f"{prefix}-{n % STREAMS}", *parts[1:])


def lost_events(reader, rounds, old):
    lost = 0
    for stream in range(STREAMS):
        wanted, ids = [b"%d:%d" % (n, i) for n in range(stream, rounds, STREAMS) for i in range(APPEND)], []
        while page := reader.call("EVENT.READ", f"live-{stream}", "FROM", len(ids), "COUNT", 1000):
            ids += [event[event.index(b"id") + 1] for event in page]
        lost += abs(len(wanted) - len(ids)) + sum(a != b for a, b in zip(wanted, ids))
    return lost + abs(old - sum(reader.call("EVENT.INFO", f"old-{stream}")[1] for stream in range(STREAMS)))


def fill(server, options):
    say(f"Loading {options.keys:,} keys")
    common.load(server, 0, options.keys)
    common.pipe(server, [encode("SET", "count", 0)]
                + [encode("RPUSH", "list", i) + encode("HSET", "hash", i, i) for i in range(options.keys // 50)]
                + [encode("VADD", "vectors", "VALUES", 2, i % 97 + 1, i % 89, i) for i in range(options.vectors)])


def move(name, source, target, options):
    """Imports under load, and switches as soon as the tool is ready. Returns a row of the report, and whether the gate holds."""
    say(f"{CASES[name]}")
    old_events = options.events // 1000 * 1000 if name == "group-cluster" else 0
    reader = Reader(source.port)
    for n in range(old_events // 1000):
        reader.socket.sendall(append(n, 1000, "old"))
        common.read_reply(reader.file)
    keys, before = Keys(options, list(CASES).index(name) * 10**12), Keys.sizes(reader)
    with tempfile.TemporaryDirectory() as folder:
        switched = pathlib.Path(folder, "switched")
        find_port = lambda: target.port if switched.exists() else source.port
        writers = [Writer(find_port, options.rate / ROUND, keys.round_of)]
        if name == "group-cluster":
            writers.append(Writer(find_port, options.event_rate / APPEND, lambda n: [append(n)]))
        began_s, ended_s, shown_s = time.monotonic(), {}, 0
        tool = subprocess.Popen([*common.hydrion_command()[:-1], "import", "--from", f"127.0.0.1:{source.port}", "--port", str(target.port),
                                 "--switch", "--", "touch", switched], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        try:
            for line in tool.stdout:
                now_s = time.monotonic() - began_s
                if not re.match("Copying|Comparing|Following", line) or now_s - shown_s >= PROGRESS_S:
                    shown_s = now_s
                    say(f"  {now_s:5.1f} s: {line.rstrip()}")
                for writer in writers:
                    writer.check()
                if line.startswith("Copied"):
                    ended_s["copy"] = now_s
                elif "press Enter" in line:
                    ended_s["comparison"] = now_s
                    rate = writers[0].rounds * ROUND / now_s
                    stall_ms = max(writer.take_longest_ms() for writer in writers)
                    print(file=tool.stdin, flush=True)
                elif "Press Enter to try again" in line:
                    fail("the tool has given up the switch")
            if tool.wait() != 0:
                fail("the import has failed")
        finally:
            tool.terminate()
        time.sleep(2) # the application goes on with the target
        for writer in writers:
            writer.end()
    if any(writer.port != target.port for writer in writers):
        fail("a client has not reached the target")
    pause_ms = max(writer.take_longest_ms() for writer in writers)
    say(f"  The pause was {pause_ms:.0f} ms. Reading the writes back.")
    reader = Reader(target.port)
    lost = keys.lost(reader, writers[0].rounds, before) + sum(lost_events(reader, each.rounds, old_events) for each in writers[1:])
    events = sum(each.rounds * APPEND for each in writers[1:])
    row = [CASES[name], f"{ended_s['copy']:.0f} s", f"{ended_s['comparison'] - ended_s['copy']:.0f} s", f"{rate:,.0f}/s", f"{stall_ms:.0f} ms",
           f"**{pause_ms:.0f} ms**", f"{writers[0].rounds * ROUND:,}", f"{events:,}", f"**{lost}**"]
    say(common.table(HEADER, [row]))
    return row, pause_ms < PAUSE_MAX_MS and not lost


def main():
    parser = argparse.ArgumentParser(description=__doc__, epilog="HYDRION_CMD must end in `server`; the tool is run with `import` in its place.")
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"some of {', '.join(CASES)}; default: all")
    parser.add_argument("--keys", type=int, default=5_000_000)
    parser.add_argument("--rate", type=int, default=10_000, help="writes a second")
    parser.add_argument("--events", type=int, default=500_000, help="events that the group has at the start")
    parser.add_argument("--event-rate", type=int, default=500, help="events a second")
    parser.add_argument("--vectors", type=int, default=0, help="also update a vector set of this size")
    parser.add_argument("--port", type=int, default=7300, help="the first of 13 free ports")
    parser.add_argument("--out", help="where the report goes; default without arguments: results/migrate.md")
    options = parser.parse_args()
    cases = options.cases or list(CASES)
    if not set(cases) <= set(CASES):
        parser.error("unknown case")
    common.need_tools("redis-cli")
    results = []
    with contextlib.ExitStack() as stack:
        servers = []
        if set(cases) != {"group-cluster"}:
            redis = stack.enter_context(Server("redis", common.commands()["redis"], port=options.port + 12, args=["--bind", "127.0.0.1"]))
            servers.append(redis)
            fill(redis, options)
        if "redis-cluster" in cases:
            with contextlib.ExitStack() as nodes:
                cluster = Deployment(nodes, False, options.port)
                results.append(move("redis-cluster", redis, cluster, options))
            servers.append(cluster.nodes[0])
            Reader(redis.port).call("CLIENT", "UNPAUSE")
        if set(cases) != {"redis-cluster"}:
            group = Deployment(stack, True, options.port + 6)
            servers += group.nodes
            if "redis-group" in cases:
                results.append(move("redis-group", redis, group, options))
            else:
                fill(group, options)
        if "group-cluster" in cases:
            with contextlib.ExitStack() as nodes:
                results.append(move("group-cluster", group, Deployment(nodes, False, options.port), options))
        common.report("Moving in with hydrion import", servers, f"""\
{options.keys:,} keys of {common.VALUE_BYTES} bytes, and a list and a hash of {options.keys // 50:,} elements, get {options.rate:,} writes a second.
The group also has {options.events:,} events, and gets {options.event_rate:,} a second. All servers, the tool and the clients share this machine.
The pause is the longest time between two replies to a client, from Enter until two seconds after the tool has ended.
Every acknowledged write and event is then read back from the target.

{common.table(HEADER, [row for row, _ in results])}""", options.out or vars(options) == vars(parser.parse_args([])))
    if not all(holds for _, holds in results):
        fail("a pause has lasted a second or more, or a write is lost")


main()
