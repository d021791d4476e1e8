"""benchmarks/gateway: what a command over HTTP costs the server.

SET and GET by POST /, one command a request, and by /pipeline, 100 commands a request, over 50 keep-alive
connections. The load generator is slow; the figure that counts is the server's CPU time per request or command.
Beside it stands a redis-server behind a proxy in Node, which is what others have for HTTP; without node and its
libraries (src/test/compat/libraries/run upstash-redis installs them) that is left out."""
import argparse
import contextlib
import json
import os
import pathlib
import random
import selectors
import shutil
import socket
import subprocess

from common import (ROOT, VALUE_BYTES, Server, commands, cores, fail, free_port, load, median, process_cpu_ns,
                    report, say, spread, table)

CONNECTIONS, PIPELINE = 50, 100
VARIANTS = 2000 # prepared requests, so that the generator only sends
LIBRARIES = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "hydrion" / "libraries"
PROXY = """require('./upstash-server.cjs').open('127.0.0.1', process.argv[1]).then(({url}) => console.log(url))"""


def command(name, keys):
    key = "key:%012d" % random.randrange(keys)
    return [name, key, "x" * VALUE_BYTES] if name == "SET" else [name, key]


def request(path, body):
    text = json.dumps(body, separators=(",", ":"))
    return (f"POST {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n"
            f"content-length: {len(text)}\r\n\r\n{text}").encode()


def requests(name, keys, pipelined):
    if pipelined:
        return [request("/pipeline", [command(name, keys) for _ in range(PIPELINE)]) for _ in range(VARIANTS // 10)]
    return [request("/", command(name, keys)) for _ in range(VARIANTS)]


class Connection:
    """A keep-alive connection with one request under way."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received = b""

    def takes_response(self):
        """Receives; returns whether the response is complete."""
        more = self.socket.recv(1 << 16)
        if not more:
            raise RuntimeError("the server has closed a connection")
        self.received += more
        head, found, body = self.received.partition(b"\r\n\r\n")
        if not found:
            return False
        if not head.startswith(b"HTTP/1.1 200"):
            raise RuntimeError(self.received[:500])
        length = head.lower().partition(b"content-length: ")[2].split(b"\r\n")[0]
        if len(body) < int(length) if length else not body.endswith(b"0\r\n\r\n"): # chunked without a length
            return False
        self.received = b""
        return True


def run(port, prepared, count):
    """Sends this many requests, each connection its next one when it has the response."""
    with contextlib.ExitStack() as stack:
        poll = stack.enter_context(selectors.DefaultSelector())
        sent = done = 0
        for _ in range(CONNECTIONS):
            connection = Connection(port)
            stack.callback(connection.socket.close)
            poll.register(connection.socket, selectors.EVENT_READ, connection)
            connection.socket.sendall(prepared[sent % len(prepared)])
            sent += 1
        while done < sent:
            for key, _ in poll.select(60):
                if key.data.takes_response():
                    done += 1
                    if sent < count:
                        key.data.socket.sendall(prepared[sent % len(prepared)])
                        sent += 1


class Proxied:
    """A redis-server behind a proxy in Node, both on one core; their CPU time counts together."""

    def __init__(self, core):
        self.redis = Server("redis", commands()["redis"], core=core)
        shutil.copy(ROOT / "src/test/compat/libraries/upstash-server.cjs", LIBRARIES)
        self.node = subprocess.Popen(["node", "-e", PROXY, str(self.redis.port)], cwd=LIBRARIES, stdout=subprocess.PIPE,
                                     text=True, preexec_fn=lambda: os.sched_setaffinity(0, {core}))
        url = self.node.stdout.readline()
        if not url:
            self.stop()
            fail("the proxy did not start")
        self.port = int(url.rpartition(":")[2])

    def cpu_ns(self):
        return self.redis.cpu_ns() + process_cpu_ns(self.node.pid)

    def stop(self):
        self.node.kill()
        self.node.wait()
        self.redis.stop()


def measure(server, port, prepared, count, rounds, warm_ups=2):
    """CPU time of a request in µs, a figure a round."""
    for _ in range(warm_ups): # until the JIT compiler is done
        run(port, prepared, count)
    samples = []
    for _ in range(rounds):
        cpu_ns = server.cpu_ns()
        run(port, prepared, count)
        samples.append((server.cpu_ns() - cpu_ns) / 1000 / count)
    return samples


def main():
    p = argparse.ArgumentParser(prog="benchmarks/gateway", description=__doc__)
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--requests", type=int, default=30_000, help="requests of one command in a round (30000)")
    p.add_argument("--keys", type=int, default=1_000_000, help="how many there are (1000000)")
    p.add_argument("--out", help="write the report there (default: results/gateway.md)")
    a = p.parse_args()
    server_core, load_core = cores()[:2]
    os.sched_setaffinity(0, {load_core})
    http = free_port()
    rows, servers = [], []
    has_proxy = shutil.which("node") and (LIBRARIES / "node_modules" / "ioredis").exists()

    def add(case, samples):
        rows.append([case, spread(samples)])
        say(" ".join(map(str, rows[-1])))

    with contextlib.ExitStack() as stack:
        server = stack.enter_context(
            Server("hydrion", commands()["hydrion"], core=server_core, args=("--http-port", str(http), "--bind", "127.0.0.1")))
        load(server, 0, a.keys)
        servers.append(server)
        if has_proxy:
            proxied = Proxied(server_core)
            stack.callback(proxied.stop)
            load(proxied.redis, 0, a.keys)
            servers.append(proxied.redis)
        else:
            say("no node or no libraries: Redis behind a proxy is left out")
        for name in ("SET", "GET"):
            prepared = requests(name, a.keys, False)
            ours = measure(server, http, prepared, a.requests, a.rounds, warm_ups=10)
            add(f"{name} by POST /, µs", ours)
            if has_proxy:
                theirs = measure(proxied, proxied.port, prepared, a.requests // 2, a.rounds)
                say(f"{name} by POST / to Redis behind a proxy: {spread(theirs)} µs")
                add(f"the same relative to Redis behind a proxy, which takes {median(theirs):.0f} µs",
                    [x / median(theirs) for x in ours])
            piped = measure(server, http, requests(name, a.keys, True), max(a.requests // 4, 1), a.rounds, warm_ups=5)
            add(f"{name} by /pipeline of {PIPELINE}, µs a command", [x / PIPELINE for x in piped])
        body = "\n\n".join([
            f"Servers on one core, load on another; {CONNECTIONS} keep-alive connections, values of {VALUE_BYTES} bytes, random keys"
            f" of {a.keys:,}. CPU time of the server for a request, user and system: median (min–max) of {a.rounds} rounds."
            + (" The proxy's CPU time and that of its redis-server count together." if has_proxy else ""),
            table(["case", "figure"], rows)])
        report("Commands over HTTP", servers, body, a.out or True)


main()
