"""Kubernetes' real control plane: etcd, the API server, the scheduler and the controllers."""
import collections
import http.client
import json
import os
import secrets
import ssl
import subprocess
import threading
import time
import traceback

GATEWAY = "10.77.0.1"
SERVICE_ADDRESSES = "10.96.0.0/16"
ZONE = "topology.kubernetes.io/zone"
MACHINES, ZONES = 6, 3
LIMIT_S = 420 # for anything that must happen; the machine may be busy
CONTROLLERS = ("statefulset,endpointslice,disruption,job,cronjob,garbagecollector,serviceaccount,"
               "persistentvolume-binder,pvc-protection")
WATCHED = {"pods": "/api/v1", "services": "/api/v1", "secrets": "/api/v1", "configmaps": "/api/v1",
           "persistentvolumeclaims": "/api/v1", "endpointslices": "/apis/discovery.k8s.io/v1"}


def run(*words, text=None):
    """Returns the output of a program that must succeed."""
    done = subprocess.run([str(word) for word in words], input=text or "", capture_output=True, text=True)
    if done.returncode != 0:
        raise subprocess.SubprocessError(f"{' '.join(map(str, words))}:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def until(holds, what, errors=(OSError,)):
    """Returns the first true result of a function, which may raise these errors before."""
    end, error = time.monotonic() + LIMIT_S, None
    while time.monotonic() < end:
        try:
            if result := holds():
                return result
        except errors as e:
            error = e
        time.sleep(0.3)
    raise TimeoutError(what) from error


def in_background(function, *arguments):
    """Starts a thread. If it fails, the imitation is broken, so the whole run ends."""
    def guarded():
        try:
            function(*arguments)
        except BaseException:
            traceback.print_exc()
            os._exit(1)
    thread = threading.Thread(target=guarded, daemon=True)
    thread.start()
    return thread


def key_of(resource):
    return resource["metadata"]["namespace"], resource["metadata"]["name"]


class ControlPlane:
    """Starts the programs, and points KUBECONFIG to them. They end with this process's PID namespace."""

    def __init__(self, folder, logs):
        self.logs, self.token = logs, secrets.token_hex()
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        # A copy of the watched resources: by their kind, and then by their namespace and name.
        self.resources = {kind: {} for kind in WATCHED}
        self.listeners = collections.defaultdict(list)

        config = folder / "kubeconfig"
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "admin", "user": {"token": self.token}}]}))
        os.environ.update(KUBECONFIG=str(config), KUBECACHEDIR=str(folder / "cache"))
        (folder / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        run("openssl", "genrsa", "-out", folder / "accounts.key", 2048)

        self.start("etcd", f"--data-dir={folder}/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", f"--advertise-address={GATEWAY}",
                   f"--cert-dir={folder}/certificates", f"--token-auth-file={folder}/tokens", "--authorization-mode=RBAC",
                   f"--service-cluster-ip-range={SERVICE_ADDRESSES}", "--service-account-issuer=https://localhost",
                   f"--service-account-key-file={folder}/accounts.key", f"--service-account-signing-key-file={folder}/accounts.key",
                   "--feature-gates=PodTopologyLabelsAdmission=true", # the default from Kubernetes 1.35 on
                   "--feature-gates=WatchList=false", # it needs a newer etcd
                   "--disable-admission-plugins=TaintNodesByCondition")
        until(lambda: self.request("GET", "/readyz").status == 200, "the API server is ready")
        shared = f"--kubeconfig={config}", "--leader-elect=false", "--secure-port=0"
        self.start("kube-controller-manager", *shared, f"--controllers={CONTROLLERS}")
        self.start("kube-scheduler", *shared)
        for number in range(MACHINES):
            name = f"machine-{number}"
            self.call("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, ZONE: f"zone-{number % ZONES}"}},
                "status": {"capacity": {"cpu": "64", "memory": "256Gi", "pods": "110"}}})
        for kind in WATCHED:
            in_background(self.watch, kind)

    def start(self, program, *options):
        with open(self.logs / f"{program}.log", "wb") as log:
            subprocess.Popen([program, *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def request(self, method, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", 6443, context=self.tls)
        content_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": f"Bearer {self.token}", "Content-Type": content_type, "Connection": "close"})
        return connection.getresponse()

    def call(self, method, path, body=None):
        """Returns the reply, which describes the error if there is one."""
        with self.request(method, path, body) as response:
            return json.load(response)

    def watch(self, kind):
        version = "0"
        while True: # the API server ends a watch from time to time
            for line in self.request("GET", f"{WATCHED[kind]}/{kind}?watch=1&allowWatchBookmarks=1&resourceVersion={version}"):
                event = json.loads(line)
                resource = event["object"]
                assert event["type"] != "ERROR", resource
                version = resource["metadata"]["resourceVersion"]
                if event["type"] == "DELETED":
                    self.resources[kind].pop(key_of(resource), None)
                elif event["type"] != "BOOKMARK":
                    self.resources[kind][key_of(resource)] = resource
                    for listener in self.listeners[kind]:
                        listener(resource)

    def all(self, kind):
        return list(self.resources[kind].values())
