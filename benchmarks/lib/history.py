"""Random clients of a cluster under faults, and a check of what they saw."""
import contextlib
import glob
import pathlib
import random
import resource
import signal
import threading
import time

from common import fail, say
from nodes import Cluster, slot_of

WRITERS, KEYS = 4, 8
NODES_MAX = 8
FAULTS = ["kill", "pause", "isolate", "halves", "bridge", "one way", "restart", "move", "join", "clock"]
CLOCK_OFFSETS_S = [-86_400, -3600, -20, 20, 3600, 86_400]

# A history is checked and then forgotten in rounds, so that its memory does not grow with its length.
ROUND_S = 60

# A write that has timed out may run after later ones. This keeps the values of a register ascending all the same.
RAISE = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[1]) end"

# With cluster-acks async, a fault may cost the writes of the second before it, and those of the time
# for which a primary that is cut off still serves.
BEFORE_S, AFTER_S = 1.0, 2.5


def key_of(kind, writer, index, round_number):
    return f"{kind}:{writer}:{index}:{round_number}"


def with_false_clock(command):
    """A command whose wall clock is off by the seconds in the file `clock` of its directory."""
    libraries = glob.glob("/usr/lib*/faketime/libfaketimeMT.so.1") + glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not libraries:
        fail("needs libfaketime")
    return ["env", f"LD_PRELOAD={libraries[0]}", "FAKETIME_TIMESTAMP_FILE=clock", "FAKETIME_CACHE_DURATION=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0", "NO_FAKE_STAT=1", *command]


class Writer(threading.Thread):
    """Writes ascending numbers to registers, lists and counters that nobody else writes, and reads all registers."""

    def __init__(self, cluster, number, seed, latest, round_number):
        super().__init__(daemon=True)
        self.cluster, self.number, self.random = cluster, number, random.Random(seed)
        self.round_number, self.is_over = round_number, False
        self.latest = latest # of all writers; key: (when, number) of a value that was acknowledged or read
        self.sent = {} # key: how many writes may have run
        self.acknowledged = {} # key: [(when, number)]
        self.reads = [] # (key, when it began, what had been acknowledged then, what was read)
        self.failures = 0

    def run(self):
        client = self.cluster.client()
        while not self.is_over:
            kind = self.random.choice(("register", "list", "counter"))
            key = key_of(kind, self.number, self.random.randrange(KEYS), self.round_number)
            try:
                if kind == "register" and self.random.random() < 0.3:
                    self.read(client, key_of(kind, self.random.randrange(WRITERS), self.random.randrange(KEYS), self.round_number))
                else:
                    self.write(client, kind, key)
            except (OSError, RuntimeError):
                self.failures += 1
                client.learn()
                time.sleep(0.01)
            time.sleep(0.0005)
        client.close()

    def write(self, client, kind, key):
        n = self.sent.get(key, 0) + 1
        self.sent[key] = n
        command = {"register": ("EVAL", RAISE, 1, key, n), "list": ("RPUSH", key, n), "counter": ("INCR", key)}[kind]
        client.call(key, *command)
        self.acknowledged.setdefault(key, []).append((time.monotonic(), n))
        self.latest[key] = (time.monotonic(), n)

    def read(self, client, key):
        began_s, latest = time.monotonic(), self.latest.get(key)
        value = int(client.call(key, "GET", key) or 0)
        if latest:
            self.reads.append((key, began_s, latest, value))
        if not latest or value > latest[1]:
            self.latest[key] = (time.monotonic(), value)


class History:
    def __init__(self, command, seconds, seed, acks):
        self.seconds, self.seed, self.random = seconds, seed, random.Random(seed)
        self.faults = [] # (begin, end)
        self.problems, self.lost = [], 0
        say(f"seed {seed}")
        self.acks, self.round_number, self.next_faults = acks, 0, []
        self.cluster = Cluster("hydrion", with_false_clock(command), args=["--cluster-acks", acks])

    def run(self):
        """Returns 0 when all that the clients saw was as promised."""
        with contextlib.closing(self.cluster) as c:
            c.await_replicas()
            end_s = time.monotonic() + self.seconds
            while time.monotonic() < end_s and not self.problems:
                self.run_round(min(end_s, time.monotonic() + ROUND_S))
        for problem in self.problems[:20]:
            say(f"not ok: {problem}")
        say(f"{len(self.problems)} problems; seed {self.seed}")
        return 1 if self.problems else 0

    def run_round(self, end_s):
        c, latest = self.cluster, {}
        self.round_number += 1
        self.faults, self.lost = [], 0
        writers = [Writer(c, i, self.seed + i, latest, self.round_number) for i in range(WRITERS)]
        for writer in writers:
            writer.start()
        while time.monotonic() < end_s:
            time.sleep(self.random.uniform(0.5, 2))
            self.disturb()
        for writer in writers:
            writer.is_over = True
        for writer in writers:
            writer.join()
        with contextlib.closing(c.client(10)) as client:
            for writer in writers:
                self.check(writer, client)
                for key in writer.sent:
                    self.insist(client, "DEL", key)
        writes = sum(len(a) for w in writers for a in w.acknowledged.values())
        if not writes:
            self.problems.append("no write was acknowledged")
        say(f"round {self.round_number}: {len(self.faults)} faults, {writes} writes, {sum(len(w.reads) for w in writers)} reads, "
            f"{sum(w.failures for w in writers)} errors; {self.lost} writes lost within the promise; "
            f"the checker has {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024} MB")

    def insist(self, client, command, key, *args):
        """Repeats a command until it is answered."""
        return self.cluster.until(lambda: [client.call(key, command, key, *args)], f"{command} {key} is answered")[0]

    # ---- faults, one after the other: two at once may take all copies of a key

    def disturb(self):
        c, node = self.cluster, self.random.choice(self.cluster.nodes)
        others = [n for n in c.nodes if n is not node]
        self.next_faults = self.next_faults or self.random.sample(FAULTS, len(FAULTS))
        fault = self.next_faults.pop()
        length_s = self.random.uniform(0.3, 4)
        say(f"{fault} {node.number} for {length_s:.1f} s")
        begin_s = time.monotonic()
        if fault == "kill":
            node.kill()
            time.sleep(length_s)
            node.start()
        elif fault == "restart":
            node.stop()
            node.start()
        elif fault == "move":
            self.move()
        elif fault == "clock":
            self.set_clocks()
        elif fault == "join":
            if len(c.nodes) < NODES_MAX:
                c.add()
        elif fault == "pause":
            node.signal(signal.SIGSTOP)
            time.sleep(length_s)
            node.signal(signal.SIGCONT)
        else:
            half = {node} if fault not in ("halves", "bridge") else {node, self.random.choice(others)}
            pairs = [(a, b) for a in half for b in c.nodes if b not in half]
            if fault == "bridge": # one node still reaches both sides
                pairs = [(a, b) for a, b in pairs if b is not pairs[0][1]]
            if fault in ("halves", "bridge"):
                pairs += [(b, a) for a, b in pairs]
            elif fault == "one way":
                pairs = pairs[: self.random.randint(1, len(pairs))]
            for a, b in pairs:
                c.net.cut(a.address, b.address)
            time.sleep(length_s)
            for a, b in pairs:
                c.net.cut(a.address, b.address, False)
        self.faults.append((begin_s, time.monotonic()))
        c.await_ok()
        c.await_replicas()

    def set_clocks(self):
        """Makes all wall clocks jump, each by its own amount. They stay wrong during later faults."""
        offsets = {node: self.random.choice(CLOCK_OFFSETS_S) for node in self.cluster.nodes}
        for node, offset_s in offsets.items():
            draft = pathlib.Path(node.dir, "clock.new")
            draft.write_text(f"{offset_s:+d}\n")
            draft.replace(draft.with_name("clock"))
        self.cluster.until(lambda: all(abs(int(node.call("TIME")[0]) - time.time() - offset_s) < 5
                                       for node, offset_s in offsets.items()), "the clocks have jumped")

    def move(self):
        """Starts to move slots that are in use; the next fault may hit the moves."""
        primaries = [line[0] for line in self.cluster.lines() if len(line) > 8]
        for i in range(KEYS):
            key = key_of("list", i % WRITERS, i, self.round_number)
            with contextlib.suppress(OSError, RuntimeError): # the slot may be there already
                self.cluster.owner(key).call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of(key), slot_of(key), "NODE",
                                             primaries[i % len(primaries)])

    # ---- the check

    def may_lose(self, when):
        return self.acks == "async" and any(begin - BEFORE_S <= when <= end + AFTER_S for begin, end in self.faults)

    def check(self, writer, client):
        for key, acknowledged in writer.acknowledged.items():
            kind, sent = key.split(":")[0], writer.sent[key]
            if kind == "list":
                self.check_list(key, acknowledged, sent, [int(v) for v in self.insist(client, "LRANGE", key, 0, -1)])
                continue
            value = int(self.insist(client, "GET", key) or 0)
            if value > sent:
                self.problems.append(f"{key} is {value} after {sent} writes")
            if kind == "register":
                self.check_lost(key, [(when, n) for when, n in acknowledged if n > value])
            elif value < len(acknowledged) and not any(self.may_lose(when) for when, _ in acknowledged):
                self.problems.append(f"{key} is {value} after {len(acknowledged)} acknowledged writes")
        for key, began_s, (when, n), value in writer.reads:
            if value < n and not self.may_lose(when) and not self.may_lose(began_s):
                self.problems.append(f"{key} was {value} when {n} had been acknowledged")

    def check_list(self, key, acknowledged, sent, values):
        if len(set(values)) < len(values):
            self.problems.append(f"{key} has values twice")
        numbers = {n for _, n in acknowledged} # the others have no end, and may run at any later time
        ordered = [v for v in values if v in numbers]
        if ordered != sorted(ordered):
            self.problems.append(f"{key} is out of order")
        if any(v > sent for v in values):
            self.problems.append(f"{key} has values that nobody wrote")
        there = set(values)
        self.check_lost(key, [(when, n) for when, n in acknowledged if n not in there])

    def check_lost(self, key, missing):
        for when, n in missing:
            if self.may_lose(when):
                self.lost += 1
            else:
                self.problems.append(f"{key} lacks {n}, {min(abs(when - b) for b, _ in self.faults or [(when, 0)]):.1f} s from a fault")
