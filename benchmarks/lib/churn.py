"""benchmarks/churn: what a history of writes and deletions leaves behind. Refused writes, live data, resident
memory and the latency of another client, while values change their size, keys are deleted and maxmemory changes."""
import argparse
import random
import socket
import time

from common import Server, commands, encode, report, say, table
from probe import Probe

MIB = 1 << 20
BATCH_BYTES = 256 << 10


class Run:
    """A server under test. Each step of a case ends with a call of `note`."""

    def __init__(self, server, probe, wait_s):
        self.server, self.probe, self.wait_s = server, probe, wait_s
        self.connection = socket.create_connection(("127.0.0.1", server.port), 120)
        self.keys, self.refused, self.rows = 0, 0, []
        self.random = random.Random(1)

    def send(self, encoded):
        """Sends commands whose replies are single lines, in pipelines."""
        batch, size = [], 0
        for command in encoded:
            batch.append(command)
            size += len(command) + 200
            if size >= BATCH_BYTES:
                self.flush(batch)
                batch, size = [], 0
        self.flush(batch)

    def flush(self, batch):
        self.connection.sendall(b"".join(batch))
        left = len(batch)
        while left:
            data = self.connection.recv(1 << 16)
            if not data:
                raise ConnectionError(self.server.last_words())
            left -= data.count(b"\n")
            self.refused += data.count(b"-")

    def write(self, mib, size):
        """Writes new keys; `size` is a number of bytes, or a function that draws one."""
        def sets():
            left = mib * MIB
            while left > 0:
                n = size() if callable(size) else size
                yield b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$%d\r\n%s\r\n" % (self.keys, n, b"x" * n)
                self.keys += 1
                left -= n
        self.send(sets())

    def note(self, step):
        used = int(self.server.info("memory")["used_memory"]) / MIB
        self.rows.append([step, self.server.label, self.refused, f"{self.server.call('DBSIZE'):,}", f"{used:.0f}",
                          f"{self.server.memory_mib():.0f}", f"{self.server.memory_mib('VmHWM'):.0f}",
                          f"{self.probe.p999_ms():.1f}"])
        self.refused = 0
        say("  ".join(map(str, self.rows[-1])))


def sizes(run):
    for size in (500, 2000, 8000, 100 << 10, MIB):
        run.write(1300, size)
        run.note(f"1,300 MiB of {size:,} bytes")
    run.write(4000, lambda: int(2 ** run.random.uniform(6, 21)))
    run.note("4,000 MiB of 64 bytes to 2 MiB")


def delete(run):
    run.note("empty")
    run.write(800, 1000)
    run.note("800 MiB of 1,000 bytes")
    run.send(encode("DEL", "key:%012d" % i) for i in range(run.keys) if run.random.random() < 0.9)
    time.sleep(run.wait_s)
    run.note(f"{run.wait_s} s after deleting 90 %")


def shrink(run):
    fields = 600_000
    run.send(encode("HSET", f"hash:{i % 2 * (i % 1000)}", i, b"x" * 1100) for i in range(fields))
    run.note("a hash of 315 MiB, and 500 smaller ones")
    run.send(encode("HDEL", f"hash:{i % 2 * (i % 1000)}", i) for i in range(fields) if run.random.random() < 0.9)
    time.sleep(run.wait_s)
    run.note(f"{run.wait_s} s after deleting 90 % of the fields")


def resize(run):
    run.server.call("CONFIG", "SET", "maxmemory", "800mb")
    run.write(700, 1000)
    run.note("raised to 800mb, 700 MiB written")
    run.server.call("CONFIG", "SET", "maxmemory", "100mb")
    time.sleep(run.wait_s)
    run.note(f"{run.wait_s} s after lowering it to 100mb")


CASES = {
    "sizes": (sizes, "--maxmemory 1gb --maxmemory-policy allkeys-lru"),
    "random": (sizes, "--maxmemory 1gb --maxmemory-policy allkeys-random"),
    "delete": (delete, ""),
    "shrink": (shrink, ""),
    "resize": (resize, "--maxmemory 100mb --maxmemory-policy allkeys-lru"),
}


def main():
    p = argparse.ArgumentParser(prog="benchmarks/churn", description=__doc__)
    p.add_argument("case", nargs="*", help=f"some of: {', '.join(CASES)} (default: all)")
    p.add_argument("--only", choices=["redis", "hydrion"], help="one server alone")
    p.add_argument("--wait", type=int, default=20, help="seconds to wait for memory to go back (20)")
    p.add_argument("--out", help="write the report there (default: results/churn.md after a run of all cases)")
    a = p.parse_args()
    parts, servers = [], []
    for name in a.case or CASES:
        case, options = CASES[name]
        runs = []
        for make, command in commands().items():
            if a.only in (None, make):
                with Server(make, command, args=options.split()) as server, Probe(server) as probe:
                    time.sleep(3)  # what a server does after its start is not measured
                    probe.p999_ms()
                    runs.append(Run(server, probe, a.wait))
                    case(runs[-1])
                    servers.append(server)
        rows = [row for step in zip(*(run.rows for run in runs)) for row in step]
        head = ["after", "server", "refused", "keys", "used MiB", "RSS MiB", "peak RSS", "p99.9 ms"]
        parts.append(f"## {name}\n\n" + (f"`{options}`\n\n" if options else "") + table(head, rows))
    intro = "One client writes as fast as it can; p99.9 is the latency of another. Nothing is pinned to a core."
    report("Memory use after many writes and deletions", servers, "\n\n".join([intro, *parts]), a.out or not (a.case or a.only))


main()
