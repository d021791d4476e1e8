"""The servers of benchmarks/all. Each starts when a scenario first needs it, and then serves all later ones."""
import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time
import types

from common import ROOT, Server, commands, free_port, hydrion_command
from tasks import Task, output

WAIT_S = 60


def await_true(condition, pause_s=0.002):
    end_s = time.monotonic() + WAIT_S
    while not condition():
        if time.monotonic() > end_s:
            raise RuntimeError(f"waited for {WAIT_S} s in vain")
        time.sleep(pause_s)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def duckdb_jar():
    version = re.search(r"duckdb_jdbc</artifactId>\s*<version>(.*?)<", (ROOT / "pom.xml").read_text())[1]
    jar = ROOT / "target" / "benchmarks" / f"duckdb_jdbc-{version}.jar"
    if not jar.exists():
        output("mvn", "-q", "-f", ROOT, "dependency:copy", f"-Dartifact=org.duckdb:duckdb_jdbc:{version}", f"-DoutputDirectory={jar.parent}")
    return jar


class Rig(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder = pathlib.Path(folder)
        self.launcher = hydrion_command()[:-1]
        self.versions = []  # for the report's head

    def start(self, make, *args, **options):
        """A new server, which the caller stops. `make` is hydrion, valkey or redis."""
        if make == "hydrion":
            http_port = free_port()
            server = Server(make, hydrion_command(), args=("--bind", "127.0.0.1", "--http-port", str(http_port), *map(str, args)), **options)
            server.http_port = http_port
        else:
            command = commands("valkey-server")["redis"] if make == "valkey" else ["redis-server"]
            server = Server(make, command, args=("--bind", "127.0.0.1", "--repl-diskless-sync-delay", "0", *map(str, args)), **options)
        server.pids, server.tls_port = [server.pid], int(server.load_args[1])
        self.versions.append(server)
        return server

    def _keep(self, make, *args, **options):
        return self.enter_context(self.start(make, *args, **options))

    def _spawn(self, *line, **options):
        process = self.enter_context(subprocess.Popen(list(map(str, line)), cwd=self.folder, **options))
        self.callback(process.terminate)
        return process

    @functools.cached_property
    def hydrion(self):
        return self._keep("hydrion", tls=True)

    @functools.cached_property
    def valkey(self):
        return self._keep("valkey", tls=True)

    @functools.cached_property
    def redis(self):
        return self._keep("redis")

    @functools.cached_property
    def second(self):
        """A Hydrion for SQL, HTTP and events. Its own warm-up would cover none of them, and a TLS port would force TLS on their clients."""
        port = free_port()
        server = self._keep("hydrion", "--warm-up", "no", "--postgres-port", port, "--events-durability", "everysec")
        server.postgres_port = port
        return server

    @functools.cached_property
    def targets(self):
        """A Hydrion and a Valkey to copy data into."""
        return self._keep("hydrion", "--warm-up", "no"), self._keep("valkey")

    @functools.cached_property
    def webdis(self):
        """Redis's usual HTTP gateway, in front of Valkey."""
        port, file = free_port(), self.folder / "webdis.json"
        file.write_text(json.dumps({"redis_host": "127.0.0.1", "redis_port": self.valkey.port, "http_host": "127.0.0.1", "http_port": port,
                                    "threads": 1, "daemonize": False, "verbosity": 0, "logfile": "/dev/null"}))
        process = self._spawn("webdis", file)
        await_true(lambda: is_listening(port))
        return types.SimpleNamespace(label="Webdis and Valkey", http_port=port, pids=[process.pid, self.valkey.pid])

    def cluster(self, owner):
        """The proxy port of one of two primaries, which stop when their owner closes."""
        ports = [(free_port(), free_port(), free_port()) for _ in range(2)]
        seeds = " ".join(f"127.0.0.1:{port}@{bus}" for port, bus, _ in ports)
        options = "--warm-up", "no", "--cluster-enabled", "yes", "--cluster-replicas", 0, "--cluster-seeds", seeds
        nodes = [owner.enter_context(self.start("hydrion", *options, "--cluster-port", bus, "--cluster-proxy-port", proxy, port=port))
                 for port, bus, proxy in ports]
        await_true(lambda: all({b"cluster_size:2", b"cluster_ready:1"} <= set(node.call("CLUSTER", "INFO").split()) for node in nodes), 0.2)
        return types.SimpleNamespace(label="Hydrion", port=ports[0][2], pids=[node.pid for node in nodes])

    @functools.cached_property
    def twemproxy(self):
        """A sharding proxy in front of two Valkeys."""
        port, file, nodes = free_port(), self.folder / "twemproxy.yml", [self._keep("valkey") for _ in range(2)]
        file.write_text(f"pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n" + "".join(f"   - 127.0.0.1:{n.port}:1\n" for n in nodes))
        process = self._spawn("nutcracker", "-c", file, "-a", "127.0.0.1", "-s", free_port(), "-o", "/dev/null")
        await_true(lambda: is_listening(port))
        return types.SimpleNamespace(label="twemproxy and Valkey", port=port, pids=[process.pid, *(node.pid for node in nodes)])

    @functools.cached_property
    def postgres(self):
        """A PostgreSQL whose buffers hold the tables. Like Hydrion without an AOF, it never waits for the disk."""
        programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))
        port, data = free_port(), self.folder / "postgres"
        user = "postgres" if os.geteuid() == 0 else None  # it refuses to run as root
        data.mkdir()
        if user:
            self.folder.chmod(0o755)
            shutil.chown(data, user)
        run = lambda name, *args: subprocess.run([programs / name, "-D", data, *args], user=user, cwd=data, check=True, stdout=subprocess.DEVNULL)
        run("initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--no-locale")
        run("pg_ctl", "start", "-l", "log", "-o", f"-p {port} -k {data} -c shared_buffers=512MB -c fsync=off -c timezone=UTC"
            " -c max_parallel_workers_per_gather=0")  # only a session's own process is measured
        self.callback(run, "pg_ctl", "stop", "-m", "immediate")
        return types.SimpleNamespace(label=f"PostgreSQL {programs.parent.name}", postgres_port=port, pids=None)

    @functools.cached_property
    def _jvm(self):
        java = output(*self.launcher, "java-home").decode().strip() + "/bin/java"
        return self._spawn(java, "-XX:+UseG1GC", "-XX:+UseCompactObjectHeaders", "-Xms512m", "-XX:-UseDynamicNumberOfCompilerThreads",
                           "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
                           "-cp", f"{ROOT}/target/hydrion.jar:{ROOT}/target/lib/*:{duckdb_jar()}",
                           pathlib.Path(__file__).with_name("InProcess.java"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def java(self, *words):
        """Runs a case of InProcess.java, and returns its answers."""
        print(*words, sep="\t", file=self._jvm.stdin, flush=True)
        for line in self._jvm.stdout:
            if line.startswith("failed\t"):
                raise RuntimeError(line)
            if line.startswith("done\t"):
                return line[:-1].split("\t")[1:]
        raise RuntimeError("InProcess.java has ended")

    def in_java(self, label, operations, *words, server=None):
        """A case of InProcess.java as a task. The CPU time is that of its JVM, unless it is the client of a server."""
        self.java("start")
        return Task(label, lambda: self.java(*words), server.pids if server else [self._jvm.pid], operations)
