"""A release of the chart, and clients that write to it."""
import collections
import contextlib
import itertools
import json
import logging
import pathlib
import secrets
import signal
import subprocess
import time

import redis
import redis.sentinel

from control_plane import LIMIT_S, in_background, run, until
from kubelet import files_of
from network import DOMAIN

CHART = pathlib.Path(__file__).resolve().parents[3] / "conf" / "helm" / "hydrion"
CLIENT_ERRORS = (redis.RedisError, redis.exceptions.RedisClusterException, OSError)

logging.getLogger("redis").addHandler(logging.NullHandler()) # it would print each redirection


def expect(holds, what):
    if not holds:
        raise AssertionError(what)


class Release:
    """The release hydrion in a new namespace with the Pod Security level restricted. Values are given as for --set-json."""

    def __init__(self, kubelet, namespace, values):
        self.kubelet, self.plane, self.namespace, self.values = kubelet, kubelet.plane, namespace, dict(values)
        self.architecture = values.get("architecture", "replication")
        self.host = f"hydrion.{namespace}.{DOMAIN}"
        self.tls = {} # options for redis-py
        self.passwords = [] # those that clients try, the newest last
        self.create("Namespace", namespace, labels={"pod-security.kubernetes.io/enforce": "restricted"})

    def kubectl(self, *words, text=None):
        return run("kubectl", "--namespace", self.namespace, *words, text=text)

    def helm(self, *words):
        return run("helm", "--namespace", self.namespace, *words)

    def create(self, kind, name, labels=None, **content):
        """Creates or replaces a resource that is not part of the release."""
        self.kubectl("apply", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "labels": labels}} | content))

    def create_claim(self, name):
        """Returns its folder."""
        self.create("PersistentVolumeClaim", name, spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}})
        until(lambda: (self.namespace, name) in self.plane.resources["persistentvolumeclaims"] and self.volume(name).exists(), "a volume")
        return self.volume(name)

    def volume(self, claim):
        return self.kubelet.volume(self.plane.resources["persistentvolumeclaims"][self.namespace, claim])

    def secret(self, name=None):
        name = name or self.values.get("auth.existingSecret", "hydrion")
        return files_of(self.plane.call("GET", f"/api/v1/namespaces/{self.namespace}/secrets/{name}"))

    def deploy(self, changes, *command):
        options = [f"--set-json={name}={json.dumps(value)}" for name, value in changes.items()]
        self.helm(*command, "hydrion", CHART, "--wait", f"--timeout={LIMIT_S}s", *options)
        self.values |= changes

    def install(self):
        self.deploy(self.values, "install")
        self.passwords = [self.secret()["password"] if self.values.get("auth.enabled", True) else None]

    def upgrade(self, changes):
        self.deploy(changes, "upgrade", "--reuse-values")
        self.settle()

    def refusal(self, changes):
        """Returns what Helm and the hook say about an upgrade that must fail, and leave all pods alone."""
        before = self.uids()
        try:
            self.deploy(changes, "upgrade", "--reuse-values")
        except subprocess.SubprocessError as error:
            expect(self.uids() == before, "a refused upgrade deletes no pod")
            hooks = [pod for pod in self.running() if "before-upgrade" in pod.name]
            return str(error) + "".join(pod.log.read_text() for pod in hooks)
        raise AssertionError(f"the upgrade is not refused: {changes}")

    def remove(self):
        """Ends its pods at once."""
        self.kubectl("delete", "statefulsets,cronjobs,jobs", "--all", "--wait=false")
        until(lambda: all(pod.is_deleted() for pod in self.running()), "the pods are deleted")
        for pod in self.running():
            if pod.pid:
                pod.signal(signal.SIGKILL)
        until(lambda: not self.running(), "the pods are gone")

    def running(self):
        return [pod for pod in list(self.kubelet.pods.values()) if pod.namespace == self.namespace and not pod.is_gone]

    def pods(self):
        """The servers, in the order of their numbers."""
        servers = [pod for pod in self.running() if pod.metadata["labels"]["app.kubernetes.io/component"] == "server"]
        return sorted(servers, key=lambda pod: (len(pod.name), pod.name))

    def uids(self):
        return {pod.uid for pod in self.pods() if not pod.is_deleted()}

    def settle(self):
        """Waits until all pods are up to date and ready."""
        def is_settled():
            wanted = self.plane.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/hydrion")
            pods = self.pods()
            return len(pods) == wanted["spec"]["replicas"] and all(
                pod.is_ready and not pod.is_deleted() and pod.metadata["labels"]["controller-revision-hash"] == wanted["status"]["updateRevision"]
                for pod in pods)
        until(is_settled, "all pods are ready")

    def options(self, password=None):
        return {"password": password or self.passwords[-1], "socket_timeout": 10, "socket_connect_timeout": 2, "decode_responses": True} | self.tls

    def ask(self, pod, *command, password=None):
        """Returns the reply of one node as it is."""
        with redis.Redis(pod.address, **self.options(password)) as client:
            client.response_callbacks.clear()
            return client.execute_command(*command)

    def primaries(self):
        return [pod for pod in self.pods() if self.ask(pod, "ROLE")[0] == "master"]

    def client(self, kind="plain", password=None):
        options = self.options(password) | ({"ssl_check_hostname": True} if self.tls else {})
        match kind:
            case "plain":
                return redis.Redis(self.host, **options)
            case "cluster":
                return redis.RedisCluster(self.host, 6379, cluster_error_retry_attempts=1, **options)
            case "sentinel":
                return redis.sentinel.Sentinel([(self.host, 26379)], sentinel_kwargs=options, **options).master_for("mymaster")


class Writers:
    """Clients that append numbers to lists in all shards through the Service. After an error, they connect again."""
    LISTS = 16

    def __init__(self, release):
        self.release, self.is_stopping, self.prefix = release, False, secrets.token_hex(4)
        kinds = ["plain"] + ["cluster"] * (release.architecture == "cluster") + ["sentinel"] * release.values.get("sentinel.enabled", False)
        self.keys = {kind: [f"{self.prefix}:{kind}:{{{number}}}" for number in range(self.LISTS)] for kind in kinds}
        self.acknowledged = {key: [] for keys in self.keys.values() for key in keys}
        self.last_write = dict.fromkeys(self.acknowledged, time.monotonic())
        self.longest_gap_s, self.errors = 0, collections.Counter()
        self.threads = [in_background(self.write, kind) for kind in kinds]

    def write(self, kind):
        client = None
        for number in itertools.takewhile(lambda _: not self.is_stopping, itertools.count()):
            key = self.keys[kind][number % self.LISTS]
            try:
                client = client or self.release.client(kind, secrets.choice(self.release.passwords))
                client.rpush(key, number)
            except Exception as error: # during a failover, redis-py raises more than its own errors
                client = None
                self.errors[f"{kind}: {type(error).__name__}"] += 1
                time.sleep(0.1)
                continue
            now = time.monotonic()
            self.acknowledged[key].append(str(number))
            self.longest_gap_s, self.last_write[key] = max(self.longest_gap_s, now - self.last_write[key]), now
            time.sleep(0.03)

    def await_progress(self):
        began = time.monotonic()
        until(lambda: min(self.last_write.values()) > began, "each client writes to each list")

    def stop(self):
        self.is_stopping = True
        for thread in self.threads:
            thread.join()

    def snapshot(self):
        return {key: list(numbers) for key, numbers in self.acknowledged.items()}

    def summary(self):
        return f"{sum(map(len, self.acknowledged.values()))} writes, the longest gap {self.longest_gap_s:.1f} s, errors {dict(self.errors)}"


def expect_intact(release, acknowledged):
    """The release must have these numbers in these lists."""
    def read():
        with contextlib.closing(release.client()) as client:
            return {key: set(client.lrange(key, 0, -1)) for key in acknowledged}

    found = until(read, "the lists can be read", CLIENT_ERRORS)
    lost = {key: missing for key, numbers in acknowledged.items() if (missing := [each for each in numbers if each not in found[key]])}
    expect(not lost, f"acknowledged writes are lost: {lost}")
