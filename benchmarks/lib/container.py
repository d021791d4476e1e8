"""Does a full cache with a log and a replica stay within its container, and right?

Each server sees a machine of the given size, through a file that is mounted over /proc/meminfo in a mount namespace of
its own. Nothing enforces that size: the run fails if a server's peak resident memory exceeds it.

  sizes   100 clients write and read values of 100 bytes to 8 MB, beside readers that are slow or have stopped
  types   strings are replaced by JSON documents, those by tables, and those by strings, over and over

The run also fails if a write is refused, which happens when it has waited 15 s for memory. The writers of "sizes" keep
about 300 MB waiting, and a slow server cannot take that in soon enough. Do not run it on a busy machine.
"""

import argparse
import collections
import contextlib
import json
import math
import pathlib
import random
import socket
import tempfile
import threading
import time

from common import Server, encode, fail, hydrion_command, read_reply, report, say, table

MIB = 1 << 20
LARGEST = 8 * MIB
NOISE = random.Random(0).randbytes(2 * LARGEST)
KEYS_PER_CLIENT = 50


def in_container(mib, directory):
    """The command that starts Hydrion on a machine of this size."""
    meminfo = pathlib.Path(directory) / "meminfo"
    meminfo.write_text(f"MemTotal: {mib << 10} kB\n")
    return ["unshare", "--map-root-user", "--mount", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"',
            str(meminfo), *hydrion_command()]


class Client:
    def __init__(self, load, receive_buffer=None):
        self.load, self.socket = load, socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(120)
        self.socket.connect(("127.0.0.1", load.server.port))
        self.replies = self.socket.makefile("rb")

    def call(self, *args):
        began = time.monotonic()
        try:
            self.socket.sendall(encode(*args))
            return read_reply(self.replies)
        finally:
            with self.load.lock:
                self.load.longest_call = max(self.load.longest_call, time.monotonic() - began)

    def close(self):
        self.replies.close()
        self.socket.close()


class Load:
    """Threads that run a step until the time is up, and count what happens."""

    def __init__(self, server, seconds, seed):
        self.server, self.seed, self.end = server, seed, time.monotonic() + seconds
        self.counts, self.failures, self.lock = collections.Counter(), [], threading.Lock()
        self.longest_call = 0

    def goes_on(self):
        return time.monotonic() < self.end and not self.failures

    def count(self, name, amount=1):
        with self.lock:
            self.counts[name] += amount

    def run(self, *tasks):
        def guarded(task, number):
            try:
                task(self, random.Random(self.seed * 1000 + number), number)
            except (OSError, RuntimeError, AssertionError, ValueError) as e:
                self.failures.append(f"{task.__name__} {number}: {type(e).__name__} {e}")

        threads = [threading.Thread(target=guarded, args=(task, number)) for number, task in enumerate(tasks)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()


def value(start, length):
    return NOISE[start:start + length]


def writer(load, chance, number):
    """Has keys of its own, and so knows their values. Lengths are uniform in their logarithm."""
    written, key = {}, None
    with contextlib.closing(Client(load)) as client:
        while load.goes_on():
            key = key if key and chance.random() < 0.3 else f"{number}:{chance.randrange(KEYS_PER_CLIENT)}"
            if key in written and chance.random() < 0.5:
                got = client.call("GET", key)
                assert got is None or got == value(*written[key]), f"{key} has a wrong value"
                load.count("values checked", got is not None)
            else:
                written[key] = chance.randrange(LARGEST), int(100 * math.exp(chance.random() * math.log(LARGEST / 100)))
                client.call("SET", key, value(*written[key]))
                load.count("MiB written", written[key][1] / MIB)


def slow_reader(load, chance, number):
    """Reads a value that is overwritten meanwhile, slowly or not at all. The server may close it."""
    key = f"slow:{number}"
    while load.goes_on():
        with contextlib.closing(Client(load, 64 << 10)) as client, contextlib.closing(Client(load)) as other:
            wanted = value(chance.randrange(LARGEST), chance.randrange(MIB, LARGEST))
            other.call("SET", key, wanted)
            try:
                client.socket.sendall(encode("GET", key))
                head = client.replies.readline()
                other.call("SET", key, "gone")
                time.sleep(chance.choice([0, 0, 10]))
                got = b""
                while head != b"$-1\r\n" and len(got) < len(wanted) and load.goes_on() and (piece := client.replies.read1(MIB)):
                    got += piece
                    time.sleep(len(piece) / MIB)
                assert wanted.startswith(got[:len(wanted)]), f"{key} has changed while it was sent"
                load.count("slow reads that ended", len(got) >= len(wanted))
            except ConnectionError:
                pass


def document(tag):
    return json.dumps({"tag": tag, "items": [{"id": i, "name": f"item {tag} {i}"} for i in range(150)]}, separators=(",", ":"))


def write_string(client, key, tag):
    client.call("SET", key, value(tag, 20_000))


def check_string(client, key, tag):
    return client.call("GET", key) in (None, value(tag, 20_000))


def write_document(client, key, tag):
    client.call("JSON.SET", key, "$", document(tag))


def check_document(client, key, tag):
    return client.call("JSON.GET", key) in (None, document(tag).encode())


def write_table(client, key, tag):
    rows = "".join(f"{i},{value(tag + 16 * i, 16).hex()}\n" for i in range(2000))
    client.call("TABLE.LOAD", key, "FORMAT", "CSV", "id,text\n" + rows)


def check_table(client, key, tag):
    try:
        return value(tag + 16 * 7, 16).hex() in str(client.call("TABLE.QUERY", 1, key, "FILTER", "id = 7"))
    except RuntimeError:
        if client.call("EXISTS", key):
            raise
        return True


def changer(load, chance, number):
    """Writes new keys of one type until the cache has turned over, and then goes on to the next."""
    kinds = [(write_string, check_string), (write_document, check_document), (write_table, check_table)]
    with contextlib.closing(Client(load)) as client:
        serial, turn_began = 0, 0
        while load.goes_on():
            write, check = kinds[load.counts["changes of type"] % len(kinds)]
            tags = {f"{number}:{(serial := serial + 1)}": chance.randrange(LARGEST) for _ in range(50)}
            for key, tag in tags.items():
                write(client, key, tag)
            key = chance.choice(list(tags))
            assert check(client, key, tags[key]), f"{key} has a wrong value"
            load.count("values checked")
            if number == 0 and not client.call("EXISTS", *(f"0:{turn_began + i}" for i in range(1, 21))):
                turn_began = serial
                load.count("changes of type")


LOADS = {"sizes": [writer] * 100 + [slow_reader] * 4, "types": [changer] * 4}


def await_same_data(primary, replica):
    for _ in range(240):
        with contextlib.suppress(RuntimeError):
            if primary.call("WAIT", 1, 1000) == 1 and replica.call("DEBUG", "DIGEST") == primary.call("DEBUG", "DIGEST"):
                return
        time.sleep(0.5)
    fail("the replica does not have the primary's data\n" + replica.last_words())


def full_collections(server):
    return (pathlib.Path(server.dir) / "gc.log").read_text().count("Pause Full")


def measure(mib, name, a):
    cache = ["--maxmemory", "100%", "--maxmemory-policy", "allkeys-lru", "--enable-debug-command", "yes", "--http-port", "0"]
    with tempfile.TemporaryDirectory(prefix="bench-container-") as directory:
        command = ["env", "HYDRION_JAVA_OPTS=-Xlog:gc:file=gc.log", *in_container(mib, directory)]
        with Server("primary", command, args=[*cache, "--appendonly", "yes"]) as primary, \
                Server("replica", command, args=[*cache, "--replicaof", "127.0.0.1", str(primary.port)]) as replica:
            await_same_data(primary, replica)
            load = Load(primary, a.seconds, a.seed)
            load.run(*LOADS[name])
            if load.failures:
                fail("\n".join([*load.failures[:5], f"the longest call took {load.longest_call:.1f} s", primary.last_words()]))
            await_same_data(primary, replica)
            info = primary.info("everything")
            peaks = [server.memory_mib("VmHWM") for server in (primary, replica)]
            collections_ = full_collections(primary) + full_collections(replica)
            row = [mib, name, f"{int(info['maxmemory_effective']) / MIB / mib:.0%}", *(f"{peak:.0f}" for peak in peaks), collections_,
                   info["sync_full"], info["evicted_clients"], f"{load.longest_call:.1f}",
                   ", ".join(f"{count:.0f} {what}" for what, count in sorted(load.counts.items()))]
            say(" ".join(map(str, row)))
            return primary, row, max(peaks) < mib and (name != "sizes" or collections_ == 0)


def main():
    p = argparse.ArgumentParser(prog="benchmarks/container", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    p.add_argument("--seconds", type=int, default=600, help="of each load (600)")
    p.add_argument("--mib", type=int, nargs="+", default=[512, 2048], help="the sizes of the container (512 2048)")
    p.add_argument("--loads", nargs="+", choices=list(LOADS), default=list(LOADS), help="(both)")
    p.add_argument("--seed", type=int, default=1, help="of the loads (1)")
    p.add_argument("--out", help="write the report there (default: results/container.md after the full length)")
    a = p.parse_args()
    runs = [measure(mib, name, a) for mib in a.mib for name in a.loads]
    header = ["container, MiB", "load", "share for data", "peak RSS", "of the replica", "full collections", "full syncs",
              "clients closed", "longest call, s", "the clients"]
    body = f"{a.seconds} s of each load, seed {a.seed}. No write was refused, and no value was wrong.\n\n" + table(header, [run[1] for run in runs])
    report("A full cache in a container", [runs[0][0]], body, a.out or a.seconds >= 600)
    if not all(run[2] for run in runs):
        fail("a server has exceeded its container, or has stopped for a full collection")


if __name__ == "__main__":
    main()
