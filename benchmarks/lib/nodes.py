"""Clusters of server processes, each in a network namespace of its own, and clients that know them. Needs root."""
import contextlib
import ctypes
import itertools
import os
import pathlib
import random
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from common import encode, fail, read_reply

PORT = 6379
PROXY_PORT = 6380
SENTINEL_PORT = 26379
PRIMARY_NAME = "mymaster"
SLOTS = 16384
OWN_FILES = ("log", "clock") # in a node's directory, but not its server's
CLONE_NEWNET = 0x40000000
NETS = itertools.count()
CRC = []
for byte in range(256):
    crc = byte << 8
    for _ in range(8):
        crc = (crc << 1 ^ 0x1021 if crc & 0x8000 else crc << 1) & 0xFFFF
    CRC.append(crc)


def slot_of(key):
    open_at = key.find("{")
    close_at = key.find("}", open_at + 1)
    if open_at >= 0 and close_at > open_at + 1:
        key = key[open_at + 1:close_at]
    crc = 0
    for b in key.encode():
        crc = (crc << 8 ^ CRC[crc >> 8 ^ b]) & 0xFFFF
    return crc % SLOTS


def run(*words, check=True):
    done = subprocess.run(words, capture_output=True, text=True)
    if check and done.returncode != 0:
        fail(f"{' '.join(words)}: {done.stderr or done.stdout}")
    return done.stdout


class Net:
    """A bridge, and for each node a namespace with a cable to it. Close it to remove everything."""

    def __init__(self):
        self.tag = f"hy{os.getpid() % 10000}x{next(NETS)}" # the kernel removes old cables in the background
        self.reservation = socket.socket(socket.AF_UNIX)
        self.subnet = self._reserve_subnet()
        self.names = {}
        run("ip", "link", "add", self.tag, "type", "bridge")
        run("ip", "addr", "add", f"{self.subnet}.1/24", "dev", self.tag)
        run("ip", "link", "set", self.tag, "up")

    def _reserve_subnet(self):
        """Finds a subnet that no other run uses. The name of an abstract socket reserves it, and ends with this process."""
        for attempt in range(100):
            subnet = f"10.{77 + (os.getpid() + attempt) % 100}.0"
            with contextlib.suppress(OSError):
                self.reservation.bind(f"\0hydrion-{subnet}")
                return subnet
        fail("other runs use all subnets")

    def add(self, number):
        """Makes a namespace, and returns its address."""
        name, address = f"{self.tag}n{number}", f"{self.subnet}.{number + 10}"
        run("ip", "netns", "add", name)
        self.names[address] = name
        run("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", name, "master", self.tag, "up")
        run("ip", "-n", name, "addr", "add", f"{address}/24", "dev", "eth0")
        run("ip", "-n", name, "link", "set", "eth0", "up")
        run("ip", "-n", name, "link", "set", "lo", "up")
        self.nft(address, "table ip faults { set cut { type ipv4_addr; }; "
                          "chain input { type filter hook input priority 0; ip saddr @cut drop; }; }")
        return address

    def nft(self, address, rules):
        run("ip", "netns", "exec", self.names[address], "nft", rules)

    def cut(self, one, other, is_cut=True):
        """Silently drops what one node sends to another."""
        self.nft(other, f"{'add' if is_cut else 'delete'} element ip faults cut {{ {one} }}")

    def enter(self, address):
        """Lets the sockets that this thread opens from now on belong to a node's machine."""
        with open(f"/run/netns/{self.names[address]}", "rb") as space:
            if ctypes.CDLL(None, use_errno=True).setns(space.fileno(), CLONE_NEWNET) != 0:
                fail(f"setns: {os.strerror(ctypes.get_errno())}")

    def close(self):
        for name in self.names.values():
            run("ip", "netns", "del", name, check=False)
        run("ip", "link", "del", self.tag, check=False)
        self.reservation.close()


class Node:
    """A server process in a namespace."""

    def __init__(self, net, number, command, args, copy_of=None, starts=True):
        self.net, self.number, self.command, self.args = net, number, command, args
        self.dir = tempfile.mkdtemp(prefix=f"node{number}-")
        self.address = net.add(number)
        self.process = None
        if copy_of:
            copy_of.copy_files(self.dir)
        if starts:
            self.start()

    def copy_files(self, to):
        """Copies the server's files while it stands still, as a snapshot of its disk would."""
        self.signal(signal.SIGSTOP)
        try:
            time.sleep(0.1) # a signal takes effect a little later
            shutil.copytree(self.dir, to, ignore=shutil.ignore_patterns(*OWN_FILES), dirs_exist_ok=True)
        finally:
            self.signal(signal.SIGCONT)

    def replace_files(self, copy):
        """Removes the files of a server that has ended, and puts those of a copy there, if any."""
        for path in pathlib.Path(self.dir).iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            elif path.name not in OWN_FILES:
                path.unlink()
        if copy:
            shutil.copytree(copy, self.dir, dirs_exist_ok=True)

    def start(self):
        line = ["ip", "netns", "exec", self.net.names[self.address], *self.command, "--port", str(PORT),
                "--bind", self.address, "127.0.0.1", "--protected-mode", "no", "--save", "", "--dir", self.dir, *self.args]
        log = open(pathlib.Path(self.dir) / "log", "ab")
        self.process = subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.dir,
                                        start_new_session=True)
        log.close()

    def restart_elsewhere(self, others):
        """Stops the server, and starts it with its files at a new address."""
        self.stop()
        run("ip", "link", "set", self.net.names[self.address], "down")
        self.address = self.net.add(len(self.net.names))
        if "--cluster-seeds" in self.args: # as a DNS name would follow the nodes
            self.args[self.args.index("--cluster-seeds") + 1] = " ".join(f"{n.address}:{PORT}" for n in others)
        self.start()

    def call(self, *args, port=PORT, timeout_s=30):
        with contextlib.closing(Connection(self.address, timeout_s, port)) as connection:
            return connection.call(*args)

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.process.wait()

    def stop(self):
        self.signal(signal.SIGCONT)
        self.signal(signal.SIGTERM)
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.kill()

    def log(self):
        return (pathlib.Path(self.dir) / "log").read_text(errors="replace")


class Connection:
    def __init__(self, address, timeout_s, port=PORT):
        self.socket = socket.create_connection((address, port), timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def call(self, *args):
        self.socket.sendall(encode(*args))
        if not self.file.peek(1):
            raise ConnectionError("closed by the server")
        return read_reply(self.file)

    def close(self):
        with contextlib.suppress(OSError):
            self.file.close()
            self.socket.close()


class Client:
    """A client of a cluster: asks the node that has the slot, and follows MOVED and ASK. For one thread."""

    def __init__(self, addresses, timeout_s=1.0):
        self.addresses, self.timeout_s = list(addresses), timeout_s
        self.connections, self.owners = {}, {}

    def at(self, address):
        if address not in self.connections:
            self.connections[address] = Connection(address, self.timeout_s)
        return self.connections[address]

    def drop(self, address):
        connection = self.connections.pop(address, None)
        if connection:
            connection.close()

    def learn(self):
        """Asks for the owners of all slots."""
        for address in random.sample(self.addresses, len(self.addresses)):
            try:
                for first, last, owner, *_ in self.at(address).call("CLUSTER", "SLOTS"):
                    self.owners.update(dict.fromkeys(range(first, last + 1), owner[0].decode()))
                return
            except (OSError, RuntimeError, ValueError):
                self.drop(address)

    def call(self, key, *args):
        """Sends a command once; raises OSError when it may have run, RuntimeError when it has not."""
        slot, asks, address = slot_of(key), False, None
        if slot not in self.owners:
            self.learn()
        for _ in range(16):
            address = address or self.owners.get(slot, self.addresses[0])
            try:
                connection = self.at(address)
                if asks:
                    connection.call("ASKING")
                return connection.call(*args)
            except (OSError, ValueError) as e:
                self.drop(address)
                self.owners.pop(slot, None)
                raise OSError(str(e)) from e
            except RuntimeError as e:
                code, *rest = str(e).split(" ")
                if code not in ("MOVED", "ASK"):
                    raise
                asks, address = code == "ASK", rest[1].rsplit(":", 1)[0]
                if not asks:
                    self.owners[slot] = address
        raise RuntimeError("too many redirections")

    def transact(self, key, *commands):
        """Sends commands in MULTI and EXEC to the last known owner; raises OSError when they may have run."""
        address = self.owners.get(slot_of(key), self.addresses[0])
        try:
            return [self.at(address).call(*command) for command in (("MULTI",), *commands, ("EXEC",))][-1]
        except (OSError, RuntimeError, ValueError) as e:
            self.drop(address)
            raise OSError(str(e)) from e

    def close(self):
        for address in list(self.connections):
            self.drop(address)


class GroupClient:
    """As Client, for a replication group: uses any node's proxy port, or asks any Sentinel port for the primary. Like most
    libraries, it keeps its connection after an error reply."""

    def __init__(self, nodes, timeout_s, port):
        self.nodes, self.timeout_s, self.port = nodes, timeout_s, port
        self.connection = None

    def connect(self):
        node = random.choice(self.nodes)
        if self.port == PROXY_PORT:
            return Connection(node.address, self.timeout_s, PROXY_PORT)
        host, port = node.call("SENTINEL", "get-master-addr-by-name", PRIMARY_NAME, port=SENTINEL_PORT, timeout_s=self.timeout_s)
        connection = Connection(host.decode(), self.timeout_s, int(port))
        if connection.call("ROLE")[0] != b"master":
            connection.close()
            raise RuntimeError("not the primary")
        return connection

    def learn(self):
        """Only a closed connection makes it look for the primary."""

    def call(self, _, *args):
        try:
            self.connection = self.connection or self.connect()
            return self.connection.call(*args)
        except (OSError, ValueError) as e:
            self.close()
            raise OSError(str(e)) from e

    def transact(self, key, *commands):
        try:
            return [self.call(key, *command) for command in (("MULTI",), *commands, ("EXEC",))][-1]
        except RuntimeError:
            self.close()
            raise

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


class Cluster:
    """Processes that form a cluster; `formed_s` is how long it took until all slots were served."""

    MODE = ["--cluster-enabled", "yes"]
    LIST_NODES = "NODES"
    shard_tolerance = 1 # when all is well: how many nodes of the weakest shard may fail

    def __init__(self, name, command, size=6, args=(), timeout_ms=None):
        self.name, self.command = name, command
        self.is_redis = name == "redis"
        self.net, self.nodes = Net(), []
        began_s = time.monotonic()
        try:
            options = [*self.MODE, "--repl-diskless-sync-delay", "0", *args]
            if timeout_ms:
                options += ["--cluster-node-timeout", str(timeout_ms)]
            if not self.is_redis:
                seeds = " ".join(f"{self.net.subnet}.{i + 10}:{PORT}" for i in range(size))
                options += ["--cluster-seeds", seeds, "--cluster-secret", self.net.tag, "--http-port", "0",
                            "--cluster-proxy-port", str(PROXY_PORT)]
            self.options = options
            for i in range(size):
                self.nodes.append(self.start_node(i))
            if self.is_redis:
                self.create()
            self.await_ok()
            self.formed_s = time.monotonic() - began_s
            if not self.is_redis: # voters are added one by one, while clients are served already
                voters = f"The cluster has {size - 1 | 1} voters"
                self.until(lambda: any(voters in node.log() for node in self.nodes), "all voters have started")
        except BaseException:
            self.close()
            raise

    def start_node(self, number):
        return Node(self.net, number, self.command, self.options)

    def create(self):
        for node in self.nodes:
            self.until(lambda: Connection(node.address, 1).call("PING") == "PONG", f"node {node.number} answers")
        run("redis-cli", "--cluster", "create", *[f"{n.address}:{PORT}" for n in self.nodes], "--cluster-replicas", "1",
            "--cluster-yes")

    def add(self):
        """Starts one more node."""
        node = Node(self.net, len(self.net.names), self.command, self.options)
        self.nodes.append(node)
        return node

    def until(self, holds, what, limit_s=90):
        end = time.monotonic() + limit_s
        while True:
            with contextlib.suppress(OSError, RuntimeError, ValueError):
                if result := holds():
                    return result
            if time.monotonic() > end:
                words = "\n".join(f"--- {n.address}\n{n.log()[-2000:]}" for n in self.nodes)
                raise TimeoutError(f"{self.name}: not in {limit_s} s: {what}\n{words}")
            time.sleep(0.05)

    def info(self, node):
        connection = Connection(node.address, 1)
        try:
            return connection.call("CLUSTER", "INFO").decode()
        finally:
            connection.close()

    def await_ok(self, nodes=None):
        for node in nodes or self.nodes:
            self.until(lambda: "cluster_state:ok" in self.info(node), f"node {node.number} serves")

    def lines(self):
        """CLUSTER NODES, as lists of words."""
        for node in self.nodes:
            with contextlib.suppress(OSError, RuntimeError):
                connection = Connection(node.address, 1)
                text = connection.call("CLUSTER", self.LIST_NODES).decode()
                connection.close()
                return [line.split(" ") for line in text.splitlines()]
        return []

    def by_id(self, lines):
        nodes = {node.address: node for node in self.nodes}
        return {line[0]: nodes.get(line[1].split(":")[0]) for line in lines if "fail" not in line[2]}

    def leader(self):
        """The node that has led last. Its log tells, so that this also works with builds that report no leader."""
        return max(self.nodes, key=lambda node: max(map(int, re.findall(r"leads the cluster in term (\d+)", node.log())), default=0))

    def shards(self):
        """Pairs of a primary that has slots and one of its replicas."""
        lines = self.lines()
        nodes, owners = self.by_id(lines), {line[0] for line in lines if len(line) > 8}
        pairs = [(nodes.get(line[3]), nodes.get(line[0])) for line in lines if line[3] in owners]
        return [pair for pair in pairs if all(pair)]

    def await_replicas(self):
        """Waits until each primary has a replica that follows it, and that may take over."""
        def in_sync(node):
            return int(re.search(r"cluster_shard_tolerance:(-?\d+)", self.info(node))[1]) >= self.shard_tolerance

        def have():
            for node in self.nodes:
                connection = Connection(node.address, 1)
                text = connection.call("INFO", "replication").decode()
                connection.close()
                if "role:master" in text and "state=online" not in text and self.slots(node):
                    return False
                if "role:slave" in text and "master_link_status:up" not in text:
                    return False
            return True

        self.until(have, "all have replicas")
        # After a partition, a link that both ends call up may stay silent until TCP retransmits.
        if not self.is_redis:
            self.until(lambda: all(map(in_sync, self.nodes)), "the replicas are in sync")
        time.sleep(1) # replicas tell every second how far they are

    def slots(self, node):
        return any(line[1].startswith(node.address + ":") and len(line) > 8 for line in self.lines())

    def owner(self, key):
        client = Client([n.address for n in self.nodes])
        client.learn()
        client.close()
        address = client.owners[slot_of(key)]
        return next(n for n in self.nodes if n.address == address)

    def client(self, timeout_s=1.0):
        return Client([n.address for n in self.nodes], timeout_s)

    def copy_logs(self, folder):
        os.makedirs(folder, exist_ok=True)
        for node in self.nodes:
            pathlib.Path(folder, f"node{node.number}.log").write_text(node.log())

    def close(self):
        for node in self.nodes:
            node.signal(signal.SIGCONT)
            node.kill()
            shutil.rmtree(node.dir, ignore_errors=True)
        self.net.close()


class Group(Cluster):
    """A replication group of three nodes, of which the last may be a witness."""

    MODE = ["--cluster-shards", "1", "--sentinel-port", str(SENTINEL_PORT)]
    LIST_NODES = "MEMBERS"

    def __init__(self, name, command, args=(), has_witness=False):
        self.has_witness = has_witness
        self.shard_tolerance = 1 if has_witness else 2
        super().__init__(name, command, 3, args)

    def start_node(self, number):
        witness = ["--cluster-witness", "yes"] if self.has_witness and number == 2 else []
        return Node(self.net, number, self.command, self.options + witness)

    def owner(self, key=None):
        """The primary, once all Sentinel ports name the same."""
        def agreed():
            hosts = {n.call("SENTINEL", "get-master-addr-by-name", PRIMARY_NAME, port=SENTINEL_PORT)[0].decode() for n in self.nodes}
            return next((n for n in self.nodes if hosts == {n.address}), None)

        return self.until(agreed, "the Sentinel ports agree")

    def await_ok(self):
        super().await_ok()
        self.owner()
        for node in self.nodes:
            self.until(lambda: node.call("SET", "probe", 1, port=PROXY_PORT), f"the proxy port of node {node.number} serves")

    def client(self, timeout_s=1.0, port=SENTINEL_PORT):
        return GroupClient(self.nodes, timeout_s, port)


class RedisGroup(Group):
    """Three machines, each with a Redis and a Sentinel that are started and killed together."""

    MODE = []

    def start_node(self, number):
        both = f'{shlex.join(self.command)} sentinel.conf --sentinel & exec "$@"'
        node = Node(self.net, number, ["sh", "-c", both, "sh", *self.command], self.options, starts=False)
        pathlib.Path(node.dir, "sentinel.conf").write_text(
            f"sentinel monitor {PRIMARY_NAME} {self.net.subnet}.10 {PORT} 2\n"
            f"sentinel down-after-milliseconds {PRIMARY_NAME} 3000\n" # our default cluster-node-timeout
            f"sentinel failover-timeout {PRIMARY_NAME} 10000\n") # by default, a split vote costs six minutes
        node.start()
        return node

    def create(self):
        for node in self.nodes[1:]:
            self.until(lambda: node.call("REPLICAOF", self.nodes[0].address, PORT), f"node {node.number} answers")

    def await_ok(self):
        def flags(node, kind):
            return [each[each.index(b"flags") + 1] for each in node.call("SENTINEL", kind, PRIMARY_NAME, port=SENTINEL_PORT)]

        self.until(lambda: all(flags(n, "replicas") == [b"slave"] * 2 and flags(n, "sentinels") == [b"sentinel"] * 2 for n in self.nodes),
                   "the Sentinels see all nodes")

    def await_replicas(self):
        self.until(lambda: self.owner().call("INFO", "replication").count(b"state=online") == 2, "two replicas follow")
        self.await_ok()
        time.sleep(1)
