"""Imitates the network of a Kubernetes cluster: the pods' addresses, DNS and kube-proxy. It ignores NetworkPolicies."""
import pathlib
import socket
import struct
import threading
import time

from control_plane import GATEWAY, SERVICE_ADDRESSES, in_background, key_of, run

ADDRESSES = 24 # so few that a pod often gets the former address of another
DOMAIN = "svc.cluster.local"


def set_up():
    """Prepares this process's own network namespace as the router between the pods."""
    run("ip", "-batch", "-", text=f"link set lo up\naddress add {GATEWAY}/32 dev lo\nroute add {SERVICE_ADDRESSES} dev lo src {GATEWAY}\n")
    pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")


class Network:
    def __init__(self, plane, random):
        self.plane, self.random, self.lock = plane, random, threading.Lock()
        self.free = [f"10.77.0.{10 + number}" for number in range(ADDRESSES)]
        in_background(self.serve_names)
        in_background(self.route_services)

    def attach(self):
        """Returns an address, which is also the name of a new network namespace that has it."""
        with self.lock:
            address = self.free.pop(self.random.randrange(len(self.free)))
        run("ip", "-batch", "-", text=f"""netns add {address}
            link add {address} type veth peer name eth0 netns {address}
            link set {address} up
            route add {address}/32 dev {address} src {GATEWAY}\n""")
        run("ip", "-netns", address, "-batch", "-", text=f"""link set lo up
            link set eth0 up
            address add {address}/32 dev eth0
            route add default via {GATEWAY} dev eth0 onlink\n""")
        return address

    def unplug(self, address):
        run("ip", "link", "set", address, "down")

    def detach(self, address):
        run("ip", "-batch", "-", text=f"link delete {address}\nnetns delete {address}\n")
        with self.lock:
            self.free.append(address)

    def endpoints(self, namespace, service):
        """Yields the address, the host name and the ports of each endpoint that is ready."""
        for part in self.plane.all("endpointslices"):
            if (key_of(part)[0], part["metadata"]["labels"]["kubernetes.io/service-name"]) == (namespace, service):
                for endpoint in part.get("endpoints") or []:
                    if endpoint["conditions"].get("ready"):
                        yield endpoint["addresses"][0], endpoint.get("hostname"), {port["name"]: port["port"] for port in part["ports"]}

    def resolve(self, name):
        labels = name.removesuffix("." + DOMAIN).split(".")
        if not name.endswith(DOMAIN) or len(labels) not in (2, 3):
            return []
        *host, name, namespace = labels
        service = self.plane.resources["services"].get((namespace, name))
        if service and service["spec"]["clusterIP"] != "None":
            return [] if host else [service["spec"]["clusterIP"]]
        return [address for address, hostname, _ in self.endpoints(namespace, name) if host in ([], [hostname])]

    def serve_names(self):
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        while True:
            query, client = server.recvfrom(512)
            labels, at = [], 12
            while length := query[at]:
                labels.append(query[at + 1:at + 1 + length].decode())
                at += 1 + length
            addresses = self.resolve(".".join(labels))
            flags = 0x8580 if addresses else 0x8583 # an authoritative answer, or "no such name"
            wants_ipv4 = query[at + 1:at + 3] == b"\0\1"
            records = [struct.pack(">HHHIH", 0xc00c, 1, 1, 30, 4) + socket.inet_aton(address) for address in addresses if wants_ipv4]
            try:
                server.sendto(query[:2] + struct.pack(">5H", flags, 1, len(records), 0, 0) + query[12:at + 5] + b"".join(records), client)
            except OSError:
                pass # the pod is gone

    def service_rules(self):
        forward, reject = [], []
        for service in self.plane.all("services"):
            if service["spec"]["clusterIP"] == "None":
                continue
            targets = sorted(self.endpoints(*key_of(service)), key=lambda endpoint: endpoint[0])
            for port in service["spec"]["ports"]:
                match = f"ip daddr {service['spec']['clusterIP']} tcp dport {port['port']}"
                forward += [f"{match} numgen random mod {len(targets) - index} == 0 dnat to {address}:{ports[port['name']]}"
                            for index, (address, _, ports) in enumerate(targets) if port["name"] in ports]
                reject += [] if targets else [f"{match} reject with tcp reset"]
        chains = [("nat", "output", -100, forward), ("nat", "prerouting", -100, forward), ("filter", "output", 0, reject)]
        return "flush ruleset\ntable ip services {\n" + "".join(
            f"chain {kind}_{hook} {{ type {kind} hook {hook} priority {priority}; {''.join(rule + '; ' for rule in rules)}}}\n"
            for kind, hook, priority, rules in chains) + "}\n"

    def route_services(self):
        """Like kube-proxy, this follows the endpoints with a delay of up to a second."""
        applied = None
        while True:
            if (rules := self.service_rules()) != applied:
                run("nft", "-f", "-", text=rules)
                applied = rules
            time.sleep(1)
