"""Three nodes as `keelson init` sets them up: two in one subnet, and one behind a router that has no routes to pods.

Each node has its own identity, strict reverse path filtering, and only keelson-cni. kube-proxy finds only iptables-nft on the
first, no program at all on the second, and only iptables-legacy on the third.
"""
from __future__ import annotations

import argparse
import os
import shutil
import socket
import threading
from collections.abc import Callable

import nodes
from harness import network
from harness.kube import STEP_S
from harness.processes import wait_until

SERVICES = "/api/v1/namespaces/default/services"
IP_MTU_DISCOVER, IP_PMTUDISC_DO, ETH_P_ALL = 10, 2, 3
SECOND = "198.51.100.250"
MTU = 1400  # of the nodes' interfaces


def set_kernel(place: network.Namespace, name: str, value: int) -> None:
    with place.inside(), open(f"/proc/sys/net/{name}", "w", encoding="ascii") as f:
        f.write(str(value))


def expect(place: network.Namespace | None, address: str, port: int, *answer: str) -> None:
    """`answer`: who answers, and optionally the client address that it sees."""
    wait_until(lambda: network.ask(place, address, port)[:len(answer)] == list(answer), STEP_S,
               f"{address}:{port} answering {answer}")


def carries(source: network.Namespace, target: network.Namespace, address: str, size: int, text: bytes = b"x") -> bool:
    """True if an IPv4 packet of this size with the DF bit arrives."""
    with target.inside():
        receiver = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with source.inside():
        sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with receiver, sender:
        receiver.bind(("", 0))
        receiver.settimeout(STEP_S)
        sender.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO)
        payload = (text * size)[:size - 28]
        try:
            sender.sendto(payload, (address, receiver.getsockname()[1]))
        except OSError:
            return False
        return receiver.recv(65536) == payload


def frames(place: network.Namespace, action: Callable[[], object]) -> list[bytes]:
    """What passes its interface during the action."""
    with place.inside():
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, 0)
    with tap:
        tap.bind(("eth0", ETH_P_ALL))
        action()
        seen = []
        try:
            while True:
                seen.append(tap.recv(65536))
        except BlockingIOError:
            return seen


def state(node: nodes.Node) -> list[str]:
    """The node's network configuration. Legacy iptables cannot unload its built-in chains."""
    commands = ("ip -o link", "ip -o -4 address", "ip -4 route show table all", "ip -6 route show proto 75", "ip rule",
                "nft --stateless list ruleset", "iptables-nft-save", "ip6tables-nft-save", "iptables-legacy-save")
    lines = [line for command in commands for line in node.run(*command.split()).splitlines()
             if "legacy" not in command or "KUBE" in line or line.startswith("-A")]
    return sorted(line.split(" [")[0] for line in lines if not line.startswith("#"))


class World:
    def __init__(self, arguments: argparse.Namespace, mode: str) -> None:
        self.arguments = arguments
        self.cluster = c = nodes.Cluster(arguments.apiserver, arguments.proxy)
        c.nodes.append(nodes.Node(c, 3, is_far=True))
        self.one, self.two, self.far = c.nodes
        with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as setting:
            setting.write("1")
        self.outside = network.Host("outside", {"203.0.113.9/24": "203.0.113.1"})
        network.run("ip", "address", "add", "203.0.113.1/24", "dev", self.outside.link)
        c.answers.at(self.outside, 80)
        c.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
               {"metadata": {"name": "proxies"}, "roleRef": {"kind": "ClusterRole", "name": "system:node-proxier"},
                "subjects": [{"kind": "Group", "name": "system:nodes"}]})
        plugins = f"{c.server.folder}/plugins"
        os.mkdir(plugins)
        for name in ("keelson-cni", "loopback"):
            os.symlink(os.path.abspath(arguments.plugin), f"{plugins}/{name}")
        c.flags = (f"--pod-network={mode}", f"--cni-bin-dir={plugins}")
        for node, backend in zip(c.nodes, ("nft", None, "legacy")):
            self._prepare(node, plugins, backend)
        # A second address, which keeps the connection to the API server when the first changes.
        self.far.run("ip", "address", "add", f"{SECOND}/32", "dev", "eth0")
        self.far.run("ip", "route", "add", nodes.OUTSIDE, "via", nodes.ROUTER, "src", SECOND)
        self.before = {node.name: state(node) for node in c.nodes}
        for node in c.nodes:
            self.start(node)
        self.a, self.b, self.c = (c.pod(node, name, {"app": name}) for node, name in zip(c.nodes, "abc"))

    def _prepare(self, node: nodes.Node, plugins: str, backend: str | None) -> None:
        node.plugins = plugins
        node.kubeconfig = self.cluster.server.write_kubeconfig(f"system:node:{node.name}", "system:nodes", nodes.OUTSIDE)
        node.prefix = ["env", f"PATH={node.folder}/bin"]
        os.mkdir(f"{node.folder}/bin")
        for name in [f"ip{six}tables{verb}" for six in ("", "6") for verb in ("", "-save", "-restore")] if backend else []:
            os.symlink(shutil.which(f"xtables-{backend}-multi") or "", f"{node.folder}/bin/{name}")
        node.run("ip", "link", "set", "eth0", "mtu", str(MTU))
        set_kernel(node.host, "ipv4/conf/all/rp_filter", 1)
        self.cluster.answers.at(node.host, 90)

    def start(self, node: nodes.Node, *flags: str) -> None:
        node.start_proxy(f"--wireguard-key-dir={node.folder}/keys", *flags)

    def restart(self, node: nodes.Node, *flags: str) -> None:
        """Returns when the new process has applied its plan: it writes the CNI configuration last."""
        node.stop_proxy()
        os.unlink(f"{node.cni}/10-pods.conflist")
        self.start(node, *flags)
        wait_until(node.configuration, STEP_S, "the CNI configuration")

    def clean(self, node: nodes.Node) -> None:
        node.stop_proxy()
        node.run(*node.prefix, self.cluster.program, "--cleanup")

    def service(self, name: str, pod: nodes.Pod, port: int = 80, **spec: object) -> str:
        """Returns its cluster IP."""
        made = self.cluster.call("POST", SERVICES, {"metadata": {"name": name}, "spec": {"ports": [{"port": port}], **spec}})
        owner = {"apiVersion": "v1", "kind": "Service", "name": name, "uid": made["metadata"]["uid"], "controller": True}
        self.cluster.call("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
                          {"metadata": {"name": name, "labels": {"kubernetes.io/service-name": name}, "ownerReferences": [owner]},
                           "addressType": "IPv4", "ports": [{"port": 80}],
                           "endpoints": [{"addresses": [pod.ip], "nodeName": pod.node.name}]})
        return made["spec"]["clusterIP"]

    def expect_connected(self) -> None:
        for source in (self.a, self.b, self.c):
            for target in (self.a, self.b, self.c):
                expect(source, target.ip, 80, target.name, source.ip)

    def move_far_node(self, address: str) -> None:
        self.far.run("ip", "address", "del", f"{self.far.ip}/24", "dev", "eth0")
        self.far.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
        self.far.ip = address
        self.far.move(address)

    def loses_nothing(self, action: Callable[[], object]) -> bool:
        """True if every packet between two subnets is answered during the action."""
        done, lost = threading.Event(), []

        def send() -> None:
            while not done.wait(0.002):
                if network.ask(self.a, self.c.ip, 80, udp=True, timeout_s=STEP_S) != ["c", self.a.ip]:
                    lost.append(True)

        thread = threading.Thread(target=send)
        thread.start()
        try:
            action()
        finally:
            done.set()
            thread.join()
        return not lost
