"""What one side of a row of benchmarks/all does: requests over RESP, HTTP or PostgreSQL's protocol, or a program's run.

A task sends requests that were encoded beforehand, and parses the replies only when they are checked, to keep the client fast."""
import contextlib
import dataclasses
import io
import json
import socket
import ssl
import struct
import subprocess
import typing

from common import read_reply

TIMEOUT_S = 60
PING, PONG = b"*1\r\n$4\r\nPING\r\n", b"+PONG\r\n"
READY = b"Z\0\0\0\5I"  # PostgreSQL's ReadyForQuery, outside of a transaction


@dataclasses.dataclass
class Task:
    """
    :param label: who does it
    :param run: does one pass, and returns its raw answer
    :param pids: the processes whose CPU time counts
    :param operations: how many a pass has
    :param read: turns a raw answer into a list, which must equal the other side's
    :param fresh: for a pass that needs an untimed preparation, in place of `run`: a context manager that yields it
    """
    label: str
    run: typing.Callable = None
    pids: typing.Sequence[int] = ()
    operations: int = 1
    read: typing.Callable = lambda answer: answer
    fresh: typing.Callable = None

    def view(self, of_each):
        """The same task, of whose answers only a part is compared."""
        return dataclasses.replace(self, read=lambda answer: [of_each(each) for each in self.read(answer)])

    def total(self, of_each):
        """The same task, with a sum as its only answer."""
        return dataclasses.replace(self, read=lambda answer: [sum(map(of_each, self.read(answer)))])

    def then(self, step):
        """The same task, with a further step whose result is the answer."""
        return dataclasses.replace(self, run=lambda: (self.run(), step())[1], read=lambda answer: answer)

    def floor(self, what):
        """Marks a task as only the nearest equivalent of the other side's."""
        return dataclasses.replace(self, label=f"floor: {self.label}, {what}")


class Connection:
    _TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    _TLS.check_hostname, _TLS.verify_mode = False, ssl.CERT_NONE  # the certificate is the benchmark's own

    def __init__(self, port, tls=False):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = self._TLS.wrap_socket(self.socket)
        self.file = self.socket.makefile("rb")

    def ask(self, request, receive):
        self.socket.sendall(request)
        return receive(self.file)

    def close(self):
        self.file.close()
        self.socket.close()


def exchange(connections, requests, receive):
    """Sends one request on each connection and awaits the replies, until all requests are done."""
    replies = []
    for at in range(0, len(requests), len(connections)):
        wave = list(zip(connections, requests[at:at + len(connections)]))
        for connection, request in wave:
            connection.socket.sendall(request)
        replies += [receive(connection.file) for connection, _ in wave]
    return replies


def until(end):
    def receive(file):
        data = bytearray()
        while not data.endswith(end):
            if not (more := file.read1(1 << 16)):
                raise RuntimeError(f"the connection was closed after {bytes(data[-200:])}")
            data += more
        return data
    return receive


def pipelined(server, operations, depth=100, before=(), tls=False):
    """Operations in pipelines on one connection. An operation is a tuple of encoded commands, and its answer is its last reply.

    A PING marks the end of each pipeline. The commands `before` begin each pass."""
    connections = [Connection(server.tls_port if tls else server.port, tls)]
    batches = [b"".join(map(b"".join, operations[at:at + depth])) + PING for at in range(0, len(operations), depth)]
    batches[0] = b"".join(before) + batches[0]

    def read(raw):
        files = [io.BytesIO(batch) for batch in raw]
        for _ in before:
            read_reply(files[0])
        return [[read_reply(files[at // depth]) for _ in operation][-1] for at, operation in enumerate(operations)]

    return Task(server.label, lambda: exchange(connections, batches, until(PONG)), server.pids, len(operations), read)


def single(server, operations, clients=50, tls=False):
    """Operations of one command, from connections that each await a reply before they send the next."""
    connections = [Connection(server.tls_port if tls else server.port, tls) for _ in range(clients)]
    requests = [command for command, in operations]
    return Task(server.label, lambda: exchange(connections, requests, read_reply), server.pids, len(requests))


def reconnecting(server, operations, tls=False, clients=10):
    """Operations of one command, each on a new connection."""
    def run():
        replies = []
        for at in range(0, len(operations), clients):
            with contextlib.ExitStack() as stack:
                requests = [command for command, in operations[at:at + clients]]
                port = server.tls_port if tls else server.port
                replies += exchange([stack.enter_context(contextlib.closing(Connection(port, tls))) for _ in requests], requests, read_reply)
        return replies
    return Task(server.label, run, server.pids, len(operations))


def http_body(file):
    status = file.readline()
    headers = dict(line.lower().split(b":", 1) for line in iter(file.readline, b"\r\n"))
    if b"transfer-encoding" in headers:
        body = b"".join(iter(lambda: file.read(int(file.readline(), 16) + 2)[:-2], b""))
    else:
        body = file.read(int(headers.get(b"content-length", 0)))
    if not status.startswith(b"HTTP/1.1 2"):
        raise RuntimeError(f"{status} {body[:200]}")
    return body


def http(server, lines, clients=20):
    """Requests such as "POST /path body" on kept connections. An answer is the list of the JSON lines of a body."""
    connections = [Connection(server.http_port) for _ in range(clients)]
    parts = ((line + " ").split(" ", 2) for line in lines)
    requests = [f"{verb} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\nContent-Length: {len(body) and len(body) - 1}\r\n\r\n{body[:-1]}".encode()
                for verb, path, body in parts]
    return Task(server.label, lambda: exchange(connections, requests, http_body), server.pids, len(requests),
                lambda bodies: [list(map(json.loads, body.splitlines())) for body in bodies])


def message(kind, body):
    return kind + struct.pack("!i", len(body) + 4) + body


def postgres_rows(raw):
    """The rows and the tags in a reply, sorted."""
    found, at, raw = [], 0, bytes(raw)
    while at < len(raw):
        kind, end = raw[at:at + 1], at + 1 + int.from_bytes(raw[at + 1:at + 5], "big")
        if kind == b"E":
            raise RuntimeError(raw[at + 5:end].decode())
        if kind in b"DdC":
            found.append(raw[at + 5:end])
        at = end
    return sorted(found)


class Session(Connection):
    """A client of PostgreSQL's protocol."""

    def __init__(self, server):
        super().__init__(server.postgres_port)
        self.label = server.label
        postgres_rows(self.ask(message(b"", b"\0\3\0\0user\0postgres\0database\0postgres\0\0"), until(READY)))
        self.pids = server.pids or [int(self.query("SELECT pg_backend_pid()")[0][6:])]

    def query(self, text):
        return postgres_rows(self.ask(message(b"Q", text.encode() + b"\0"), until(READY)))

    def _task(self, requests):
        return Task(self.label, lambda: exchange([self], requests, until(READY)), self.pids, len(requests)).view(postgres_rows)

    def statements(self, texts):
        return self._task([message(b"Q", text.encode() + b"\0") for text in texts])

    def prepared(self, text, values):
        """A statement with one parameter, for each of the values."""
        name, end = b"s%d\0" % abs(hash(text)), message(b"S", b"")
        postgres_rows(self.ask(message(b"P", name + text.encode() + b"\0\0\0") + end, until(READY)))
        return self._task([message(b"B", b"\0" + name + struct.pack("!hhi", 0, 1, len(value)) + value.encode() + b"\0\0")
                           + message(b"E", b"\0\0\0\0\0") + end for value in values])


def output(*line, stdin=b""):
    done = subprocess.run(list(map(str, line)), input=stdin, capture_output=True, timeout=TIMEOUT_S)
    if done.returncode:
        raise RuntimeError(f"{line}: {(done.stdout + done.stderr)[-500:]}")
    return done.stdout


def program(label, *line, stdin=b""):
    """A program's run. Its answer is what it prints."""
    return Task(label, lambda: [output(*line, stdin=stdin)])
