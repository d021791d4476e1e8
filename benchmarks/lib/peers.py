"""benchmarks/peers: Hydrion beside Memcached as a cache, and beside PostgreSQL and MariaDB as a table store.

Needs Debian's memcached, postgresql and mariadb-server. Nothing is pinned, and no server waits for its disk."""
import argparse
import contextlib
import glob
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import tempfile
import time

from common import VALUE_BYTES, Server, alternate, encode, fail, free_port, hydrion_command, median, process_cpu_ns, report, say, spread, table

VALUE = b"x" * VALUE_BYTES
CONNECTIONS, LOOKUPS = 50, 20_000
COLUMNS = "id BIGINT, city VARCHAR(16), quantity INT, cents BIGINT"
AGGREGATION = "SELECT city, COUNT(*), SUM(quantity * cents) FROM sales WHERE quantity > 10 GROUP BY city ORDER BY city"
LOOKUP = "SELECT city, quantity, cents FROM sales WHERE id = %d"
USER = "nobody" if os.getuid() == 0 else None # PostgreSQL and Memcached refuse to run as root


def program(name):
    path = os.pathsep.join([os.environ["PATH"], "/usr/sbin", *sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True)])
    return shutil.which(name, path=path) or fail(f"needs {name} (Debian: apt-get install memcached postgresql mariadb-server)")


def run(line, text=b"", user=None):
    """The words that a program prints for an input."""
    out = subprocess.run(line, input=text, capture_output=True, user=user, cwd="/")
    if out.returncode:
        fail(f"{line[0]} failed:\n{out.stderr.decode()[-2000:]}")
    return out.stdout.decode().split()


class Peer:
    """A server that does not speak RESP. It is ready when `is_ready` says so."""

    server_info = {}

    def __init__(self, name, line, is_ready):
        self.label = name + " " + re.search(r"\d+\.[\d.]+", " ".join(run([line[0], "--version"])[1:]))[0]
        self.process = subprocess.Popen(line, user=USER, cwd="/", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = self.process.pid
        for _ in range(600):
            with contextlib.suppress(OSError):
                if is_ready():
                    return
            time.sleep(0.1)
        self.__exit__()
        fail(f"{name} did not start")

    def cpu_ns(self):
        return process_cpu_ns(self.pid)

    memory_mib = Server.memory_mib

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()


def exchange(server, requests, reply, pipeline):
    """Sends requests in pipelines, on all connections by turns; returns the server's CPU time for one, in ns."""
    batches = [b"".join(requests[at:at + pipeline]) for at in range(0, len(requests), pipeline)]
    size = len(reply) * pipeline
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection(("127.0.0.1", server.port))) for _ in range(CONNECTIONS)]
        before_ns = server.cpu_ns()
        for at in range(0, len(batches), CONNECTIONS):
            for s, batch in zip(sockets, batches[at:at + CONNECTIONS]):
                s.sendall(batch)
            for s, _ in zip(sockets, batches[at:at + CONNECTIONS]):
                if not s.recv(size, socket.MSG_WAITALL).endswith(reply[-7:]):
                    fail(f"{server.label} gave a wrong reply")
        return (server.cpu_ns() - before_ns) / len(requests)


def cache(hydrion, keys, rounds):
    port = free_port()
    line = [program("memcached"), "-l", "127.0.0.1", "-p", str(port), "-m", "4096", "-t", str(os.cpu_count())]
    with Peer("Memcached", line, lambda: socket.create_connection(("127.0.0.1", port)).close() or True) as memcached:
        memcached.port = port
        names = [b"key:%012d" % i for i in range(keys)]
        random.Random(1).shuffle(names)
        protocols = {
            memcached: {"SET": (lambda key: b"set %s 0 0 %d\r\n%s\r\n" % (key, VALUE_BYTES, VALUE), b"STORED\r\n"),
                        "GET": (lambda key: b"get %s\r\n" % key, b"VALUE %s 0 %d\r\n%s\r\nEND\r\n" % (names[0], VALUE_BYTES, VALUE))},
            hydrion: {"SET": (lambda key: encode("SET", key, VALUE), b"+OK\r\n"),
                      "GET": (lambda key: encode("GET", key), b"$%d\r\n%s\r\n" % (VALUE_BYTES, VALUE))}}
        empty_mib = {s: s.memory_mib() for s in protocols}
        for s, protocol in protocols.items():
            exchange(s, list(map(protocol["SET"][0], names)), protocol["SET"][1], 100)
        sizes = {"MiB when empty": empty_mib, f"MiB with {keys:,} keys": {s: s.memory_mib() for s in protocols}}
        rows = [[title, *(f"{mib:.0f}" for mib in of.values()), f"{of[hydrion] / of[memcached]:.2f}"] for title, of in sizes.items()]
        for name in ("GET", "SET"):
            for pipeline, count in ((1, 100_000), (16, 320_000)):
                requests = {s: [protocol[name][0](names[i % keys]) for i in range(count)] for s, protocol in protocols.items()}
                cost = {s: [] for s in protocols}
                for r in range(rounds + 1): # the first warms up
                    for s in alternate(protocols, r):
                        cost[s].append(exchange(s, requests[s], protocols[s][name][1], pipeline))
                rows.append([f"{name}, pipelines of {pipeline}: CPU ns", *(f"{median(of[1:]):.0f}" for of in cost.values()),
                             spread([ours / theirs for theirs, ours in zip(*cost.values())][1:])])
                say(" ".join(rows[-1]))
        hydrion.call("FLUSHALL")
        return memcached, table(["", memcached.label, hydrion.label, "ratio"], rows)


def postgres(directory, csv):
    data, port = f"{directory}/postgres", str(free_port())
    run([program("initdb"), "-D", data, "-U", "bench", "-A", "trust", "--no-sync", "--locale=C"], user=USER)
    client = [program("psql"), "-h", "127.0.0.1", "-p", port, "-U", "bench", "-qAtX", "-F", " ", "-v", "ON_ERROR_STOP=1", "postgres"]
    server = Peer("PostgreSQL", [program("postgres"), "-D", data, "-p", port, "-k", directory, "-F", "-B", "1GB"],
                  lambda: subprocess.run(client, input=b"", capture_output=True).returncode == 0)
    server.query = lambda statements: run(client, ";\n".join(statements).encode())
    server.load = lambda: server.query(["DROP TABLE IF EXISTS sales", f"CREATE UNLOGGED TABLE sales ({COLUMNS})",
                                        f"COPY sales FROM '{csv}' CSV HEADER", "CREATE INDEX ON sales (id)", "ANALYZE sales"])
    return server


def mariadb(directory, csv):
    data, port = f"--datadir={directory}/mariadb", f"--port={free_port()}"
    run([program("mariadb-install-db"), "--no-defaults", data], user=USER)
    client = [program("mariadb"), "--no-defaults", "-h", "127.0.0.1", port, "-NB", "test"]
    server = Peer("MariaDB", [program("mariadbd"), "--no-defaults", data, port, "--bind-address=127.0.0.1", f"--socket={directory}/socket",
                              "--skip-grant-tables", "--innodb-buffer-pool-size=1G", "--innodb-flush-log-at-trx-commit=0"],
                  lambda: subprocess.run(client, input=b"", capture_output=True).returncode == 0)
    server.query = lambda statements: run(client, ";\n".join(statements).encode())
    server.load = lambda: server.query([f"CREATE OR REPLACE TABLE sales ({COLUMNS}, PRIMARY KEY (id))",
                                        f"LOAD DATA INFILE '{csv}' INTO TABLE sales FIELDS TERMINATED BY ',' IGNORE 1 LINES"])
    return server


def as_table_store(hydrion, csv):
    def load():
        hydrion.call("DEL", "sales")
        hydrion.call(*"TABLE.CREATE sales SCHEMA 4 id I64 city TEXT quantity I32 cents I64".split())
        hydrion.call("TABLE.LOAD", "sales", "FORMAT", "CSV", csv.read_bytes())
        hydrion.call("TABLE.INDEX", "sales", "id")
        return []

    def query(statements):
        words = run(["redis-cli", *hydrion.load_args], "".join(f'TABLE.SQL_RO 1 sales "{s}"\n' for s in statements).encode())
        # Each reply begins with three names and three types.
        return [word for at, word in enumerate(words) if at % (len(words) // len(statements)) >= 6]

    hydrion.load, hydrion.query = load, query
    return hydrion


def tables(hydrion, count, rounds):
    pick = random.Random(1).randrange
    with tempfile.TemporaryDirectory(prefix="bench-peers-") as directory:
        if USER:
            shutil.chown(directory, USER)
        csv = pathlib.Path(directory) / "sales.csv"
        csv.write_text("id,city,quantity,cents\n" + "".join(f"{i},city{pick(100):02d},{pick(50)},{pick(10_000)}\n" for i in range(count)))
        lookups = [LOOKUP % pick(count) for _ in range(LOOKUPS)]
        with postgres(directory, csv) as first, mariadb(directory, csv) as second:
            servers, rows = (first, second, as_table_store(hydrion, csv)), []
            for title, times, task in ((f"load {count:,} rows of CSV and index them", 1, lambda s: s.load()),
                                       ("a row by its key", LOOKUPS, lambda s: s.query(lookups)),
                                       ("filter, and sum in 100 groups", 3, lambda s: s.query([AGGREGATION] * 3))):
                ms = {s: [] for s in servers}
                for r in range(rounds + 1): # the first warms up
                    answers = []
                    for s in alternate(servers, r):
                        began_s = time.monotonic()
                        answers.append(task(s))
                        ms[s].append((time.monotonic() - began_s) * 1000 / times)
                    if any(answer != answers[0] for answer in answers):
                        fail(f"{title}: the answers differ: {[answer[:9] for answer in answers]}")
                rows.append([title, *(f"{median(of[1:]):.{0 if times < LOOKUPS else 3}f}" for of in ms.values()),
                             *(spread([ours / theirs for ours, theirs in zip(ms[hydrion], ms[s])][1:]) for s in (first, second))])
                say(" ".join(rows[-1]))
            return first, second, table(["ms", *(s.label for s in servers), "over PostgreSQL", "over MariaDB"], rows)


def main():
    p = argparse.ArgumentParser(prog="benchmarks/peers", description=__doc__)
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--millions", type=int, default=1, help="of keys, and of rows (1)")
    p.add_argument("--out", help="write the report there (default: results/peers.md)")
    a = p.parse_args()
    with Server("hydrion", hydrion_command()) as hydrion:
        memcached, cache_table = cache(hydrion, a.millions * 1_000_000, a.rounds)
        *databases, tables_table = tables(hydrion, a.millions * 1_000_000, a.rounds)
        body = "\n\n".join([
            f"No process is pinned to a core. Figures are medians (min–max) of {a.rounds} interleaved rounds; less is better.",
            f"## Cache\nKeys of 16 bytes and values of {VALUE_BYTES}, over {CONNECTIONS} connections. Memory is the resident size. A pipeline has single GETs; the multi-get that Memcached offers for this is not measured.", cache_table,
            "## Tables\nOne client: the command-line program of each server, whose own time counts. No server waits for its disk, and"
            " Hydrion writes nothing to it; the other two keep rows, have transactions, and hold more than fits in memory. All give the same answers.",
            tables_table])
        report("Hydrion compared with Memcached, PostgreSQL and MariaDB", [memcached, *databases, hydrion], body, a.out or True)


main()
