"""Imitates the kubelets, the container engine and a provisioner of volumes.

A container has its own processes, network and root, and the user, variables, volumes and probes of its pod.
Its root has this machine's /usr and an unpacked release archive. Limits on memory and CPU are not enforced."""
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time

from control_plane import GATEWAY, in_background, key_of, run
from network import DOMAIN

IMAGE = "localhost/hydrion:0.1.0"
# A dozen servers must fit on two cores.
IMAGE_VARIABLES = {"PATH": "/usr/local/bin:/usr/bin", "HOME": "/data", "HYDRION_WARM_UP": "no",
                   "HYDRION_JAVA_OPTS": "-XX:TieredStopAtLevel=1 -Xmx384m"}
POLL_S = 0.1


def files_of(resource):
    """The keys and values of a Secret or a ConfigMap."""
    decode = (lambda value: base64.b64decode(value).decode()) if resource["kind"] == "Secret" else str
    return {key: decode(value) for key, value in resource["data"].items()}


def expand(text, variables):
    """Replaces $(NAME) as Kubernetes does in commands and variables."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda match: "$" if match[1] is None else variables.get(match[1], match[0]), text)


def project(folder, files):
    """Replaces all files at once, in the way of the kubelet: they are links through the link ..data."""
    version = folder / f"..{time.time_ns()}"
    version.mkdir(parents=True)
    for name, content in files.items():
        (version / name).write_text(content)
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    (folder / "..next").symlink_to(version.name)
    (folder / "..next").replace(folder / "..data")


class Kubelet:
    """Runs the pods of all machines."""

    def __init__(self, plane, network, image, folder, logs):
        self.plane, self.network, self.image, self.folder, self.logs = plane, network, image, folder, logs
        self.pods = {} # the latest pod of each namespace and name
        self.held = set() # the namespaces and names of pods that cannot start for now
        self.provisioned = set()
        # The start-up caches hold only for the path with which they were made.
        run(*self.sandbox("--bind"), "/opt/hydrion/hydrion", "build", "cluster")
        plane.listeners["pods"].append(self.admit)
        plane.listeners["persistentvolumeclaims"].append(self.provision)

    def sandbox(self, bind_image="--ro-bind"):
        links = [word for name in ("bin", "sbin", "lib", "lib64") for word in ("--symlink", f"usr/{name}", f"/{name}")]
        return ["bwrap", "--unshare-pid", "--as-pid-1", "--unshare-uts", "--die-with-parent", "--ro-bind", "/usr", "/usr", *links,
                "--proc", "/proc", "--dev", "/dev", "--dir", "/tmp", "--dir", "/data", "--dir", "/opt",
                bind_image, str(self.image), "/opt/hydrion",
                "--tmpfs", "/usr/local/bin", "--symlink", "/opt/hydrion/entrypoint", "/usr/local/bin/hydrion"]

    def admit(self, pod):
        known = self.pods.get(key_of(pod))
        if "nodeName" in pod["spec"] and (known is None or known.uid != pod["metadata"]["uid"]):
            self.pods[key_of(pod)] = Pod(self, pod)

    def volume(self, claim):
        """The folder of a claim."""
        return self.folder / "volumes" / claim["metadata"]["uid"]

    def provision(self, claim):
        uid = claim["metadata"]["uid"]
        if uid not in self.provisioned:
            self.provisioned.add(uid)
            (self.volume(claim) / "lost+found").mkdir(0o700, parents=True)
            namespace, name = key_of(claim)
            self.plane.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": uid}, "spec": {
                "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
                "hostPath": {"path": str(self.volume(claim))}, "claimRef": {"namespace": namespace, "name": name, "uid": uid}}})


class Pod:
    """A pod with one container, from the moment when it is scheduled until it is deleted."""

    def __init__(self, kubelet, pod):
        self.kubelet, self.plane, self.key = kubelet, kubelet.plane, key_of(pod)
        self.metadata, self.spec, self.uid = pod["metadata"], pod["spec"], pod["metadata"]["uid"]
        (self.container,) = self.spec["containers"]
        assert self.container["image"] == IMAGE, self.container["image"]
        self.namespace, self.name = self.key
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.folder, self.log = kubelet.folder / "pods" / self.uid, kubelet.logs / f"{self.namespace}.{self.name}.log"
        self.address = self.pid = self.mounts = None
        self.variables, self.projected = {}, {}
        self.is_ready = self.is_unhealthy = self.is_gone = False
        self.restarts = 0
        in_background(self.live)

    def note(self, text):
        with open(self.log, "a") as log:
            log.write(f"--- {time.strftime('%T')} kubelet: {text}\n")

    def is_deleted(self):
        pod = self.plane.resources["pods"].get(self.key)
        return pod is None or pod["metadata"]["uid"] != self.uid or "deletionTimestamp" in pod["metadata"]

    def wait(self, has_ended):
        while not has_ended() and not self.is_deleted():
            time.sleep(POLL_S)

    def live(self):
        self.wait(lambda: self.key not in self.kubelet.held)
        self.address = self.kubelet.network.attach()
        while not self.is_deleted():
            status = self.run_container()
            if self.spec["restartPolicy"] == "Never":
                self.report(False, "Succeeded" if status == 0 else "Failed")
                break
            self.report(False)
            restart = time.monotonic() + min(10 * self.restarts, 60)
            self.wait(lambda: time.monotonic() > restart)
            self.restarts += 1
        self.kubelet.network.detach(self.address)
        self.wait(lambda: False)
        self.is_gone = True
        self.plane.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def report(self, is_ready, phase="Running"):
        if is_ready != self.is_ready:
            self.note("ready" if is_ready else "not ready")
        self.is_ready = is_ready
        condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        self.plane.call("PATCH", self.path + "/status", {"metadata": {"uid": self.uid}, "status": {
            "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [condition]}})

    # ---- what the container sees

    def read(self, kind, name):
        return files_of(self.plane.call("GET", f"/api/v1/namespaces/{self.namespace}/{kind}/{name}"))

    def resolve_variables(self):
        fields = {"spec.nodeName": self.spec["nodeName"], "metadata.name": self.name}
        fields |= {f"metadata.labels['{name}']": value for name, value in self.metadata["labels"].items()}
        variables = {}
        for variable in self.container.get("env", []):
            match variable.get("valueFrom"):
                case {"secretKeyRef": source}:
                    value = self.read("secrets", source["name"])[source["key"]]
                case {"configMapKeyRef": source}:
                    value = self.read("configmaps", source["name"])[source["key"]]
                case {"fieldRef": source}:
                    value = fields.get(source["fieldPath"], "")
                case _:
                    value = expand(variable.get("value", ""), variables)
            variables[variable["name"]] = value
        return variables

    def update_projections(self):
        for volume in self.spec["volumes"]:
            match volume:
                case {"secret": {"secretName": name}}:
                    resource = self.plane.resources["secrets"].get((self.namespace, name))
                case {"configMap": {"name": name}}:
                    resource = self.plane.resources["configmaps"].get((self.namespace, name))
                case _:
                    continue
            if resource and resource is not self.projected.get(volume["name"]):
                self.projected[volume["name"]] = resource
                project(self.folder / volume["name"], files_of(resource))

    def prepare_mounts(self):
        """Returns the options of bwrap."""
        self.update_projections()
        mounts = []
        for mount in self.container["volumeMounts"]:
            (volume,) = [volume for volume in self.spec["volumes"] if volume["name"] == mount["name"]]
            folder = self.folder / volume["name"]
            if claim := volume.get("persistentVolumeClaim"):
                folder = self.kubelet.volume(self.plane.resources["persistentvolumeclaims"][self.namespace, claim["claimName"]])
            folder.mkdir(parents=True, exist_ok=True)
            shutil.chown(folder, group=self.spec["securityContext"]["fsGroup"])
            folder.chmod(0o2775)
            mounts += ["--ro-bind" if mount.get("readOnly") else "--bind", str(folder), mount["mountPath"]]

        qualified = f"{self.name}.{self.spec['subdomain']}.{self.namespace}.{DOMAIN}" if "subdomain" in self.spec else ""
        system = {"passwd": "hydrion:x:999:999::/data:/usr/sbin/nologin\n", "nsswitch.conf": "hosts: files dns\n",
                  "hosts": f"127.0.0.1 localhost\n{self.address} {qualified} {self.name}\n",
                  "resolv.conf": f"nameserver {GATEWAY}\nsearch {self.namespace}.{DOMAIN} {DOMAIN} cluster.local\noptions ndots:5\n"}
        mounts = ["--dir", "/etc", *mounts]
        for name, content in system.items():
            (self.folder / name).write_text(content)
            mounts += ["--ro-bind", str(self.folder / name), f"/etc/{name}"]
        (self.folder / "termination-log").touch()
        (self.folder / "termination-log").chmod(0o666)
        mounts += ["--bind", str(self.folder / "termination-log"), "/dev/termination-log"]
        return mounts + (["--remount-ro", "/"] if self.container["securityContext"]["readOnlyRootFilesystem"] else [])

    def command_line(self, words, *options):
        user = self.spec["securityContext"]
        return ["nsenter", f"--net=/run/netns/{self.address}", *self.kubelet.sandbox(), *self.mounts, *options,
                "--hostname", self.name, "--chdir", "/data",
                "setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}", f"--groups={user['fsGroup']}",
                "--no-new-privs", "--pdeathsig=keep", *words]

    def execute(self, *words, timeout_s=300):
        """Like kubectl exec, but with processes of its own. Returns the exit status and the output."""
        try:
            done = subprocess.run(self.command_line(words), env=IMAGE_VARIABLES | self.variables, text=True, timeout=timeout_s,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            return done.returncode, done.stdout.strip()
        except subprocess.TimeoutExpired:
            return 124, "timeout"

    # ---- the container's life

    def run_container(self):
        self.variables, self.mounts, self.is_unhealthy = self.resolve_variables(), self.prepare_mounts(), False
        words = [expand(word, self.variables) for word in self.container["command"] + self.container.get("args", [])]
        self.report(False)
        self.note(f"starting at {self.address} on {self.spec['nodeName']}")
        reader, writer = os.pipe()
        with open(self.log, "ab") as log, open(reader) as info:
            process = subprocess.Popen(self.command_line(words, "--info-fd", str(writer)), env=IMAGE_VARIABLES | self.variables,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writer])
            os.close(writer)
            self.pid = json.load(info)["child-pid"]
        in_background(self.probe, process)
        while process.poll() is None and not self.is_deleted() and not self.is_unhealthy:
            self.update_projections()
            time.sleep(POLL_S)
        if process.poll() is None:
            self.stop(process)
        self.note(f"exited with {process.returncode}")
        return process.returncode

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, number)

    def stop(self, process):
        self.note("stopping after a failed probe" if self.is_unhealthy else "stopping")
        end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if hook := self.container.get("lifecycle", {}).get("preStop"):
            self.execute(*hook["exec"]["command"])
        self.signal(signal.SIGTERM)
        try:
            process.wait(end - time.monotonic())
        except subprocess.TimeoutExpired:
            self.signal(signal.SIGKILL)
            process.wait()

    def passes(self, probe):
        if "exec" in probe:
            return self.execute(*probe["exec"]["command"], timeout_s=probe["timeoutSeconds"])[0] == 0
        (port,) = [port["containerPort"] for port in self.container["ports"] if port["name"] == probe["tcpSocket"]["port"]]
        with contextlib.suppress(OSError), socket.create_connection((self.address, port), probe["timeoutSeconds"]):
            return True
        return False

    def verdicts(self, process, kind):
        """Yields True after each success, and False after each failure from the threshold on."""
        probe, failures = self.container.get(kind), 0
        while probe and process.poll() is None:
            due = time.monotonic() + probe["periodSeconds"]
            failures = 0 if self.passes(probe) else failures + 1
            if process.poll() is None and not 0 < failures < probe["failureThreshold"]:
                yield failures == 0
            time.sleep(max(0, due - time.monotonic()))

    def probe(self, process):
        def probe_liveness():
            if not all(self.verdicts(process, "livenessProbe")):
                self.is_unhealthy = True

        if not next(self.verdicts(process, "startupProbe"), True):
            self.is_unhealthy = True
            return
        in_background(probe_liveness)
        for is_ready in self.verdicts(process, "readinessProbe"):
            if is_ready != self.is_ready:
                self.report(is_ready)
