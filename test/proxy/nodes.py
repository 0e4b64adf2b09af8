"""Nodes of a cluster in network namespaces, each with its own kube-proxy that makes the pod network.

The caller's namespace is the wire between them, has the API server, and counts as the world outside: it knows no way to pods.
"""
from __future__ import annotations

import argparse
import glob
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

from harness import network
from harness.kube import STEP_S, ApiServer
from harness.processes import complaint, wait_until
from harness.runner import Suite, cases_in, skip_if_lacking

OUTSIDE = "192.0.2.1"
ROUTER = "198.51.100.1"  # of a second subnet
CLUSTER = "10.244.0.0/16"


class Pod(network.Namespace):
    """What the plugins of the node's configuration make of an empty namespace."""

    def __init__(self, node: Node, name: str, ports: tuple[int, ...] = (80,), host_ports: list[dict] | None = None) -> None:
        super().__init__()
        self.name, self.node = name, node
        result = node.run_plugins("ADD", self, host_ports)
        self.ip = result["ips"][0]["address"].split("/")[0]
        for port in ports:
            node.cluster.answers.at(self, port)


class Node:
    def __init__(self, cluster: Cluster, number: int, is_far: bool = False) -> None:
        """`is_far`: in the second subnet."""
        self.cluster, self.number, self.name = cluster, number, f"node-{number}"
        self.ip, self.pods = f"{'198.51.100' if is_far else '192.0.2'}.{10 + number}", f"10.244.{number}.0/24"
        self.host = network.Host(self.name, {f"{self.ip}/24": ROUTER if is_far else OUTSIDE})
        if is_far:
            network.run("ip", "address", "add", f"{ROUTER}/24", "dev", self.host.link)
        else:
            network.run("ip", "link", "set", self.host.link, "master", "wire")
        self.kubeconfig = cluster.kubeconfig
        self.plugins = network.plugins()
        self.prefix: list[str] = []  # of kube-proxy's command line
        self.folder = f"{cluster.server.folder}/{self.name}"
        self.cni = f"{self.folder}/cni/net.d"
        self.proxy: subprocess.Popen[bytes] | None = None
        os.mkdir(self.folder)
        self.join()

    def join(self, ranges: list[str] | None = None) -> None:
        ranges = ranges or [self.pods]
        self.cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": self.name},
                                                    "spec": {"podCIDR": ranges[0], "podCIDRs": ranges}})
        self.move(self.ip)

    def move(self, address: str) -> None:
        self.cluster.call("PATCH", f"/api/v1/nodes/{self.name}/status",
                          {"status": {"addresses": [{"type": "InternalIP", "address": address}]}})

    def start_proxy(self, *flags: str) -> None:
        """Odd nodes have the mode iptables, the others nftables."""
        command = [*self.prefix, self.cluster.program, f"--kubeconfig={self.kubeconfig}", f"--hostname-override={self.name}",
                   f"--cluster-cidr={CLUSTER}", f"--cni-conf-dir={self.cni}",
                   f"--proxy-mode={('nftables', 'iptables')[self.number % 2]}", *self.cluster.flags, *flags]
        with self.host.inside(), open(f"{self.folder}/proxy.log", "ab") as log:
            self.proxy = subprocess.Popen(command, stdout=log, stderr=log)

    def stop_proxy(self) -> None:
        if self.proxy is None:
            return
        self.proxy.terminate()
        status = self.proxy.wait(STEP_S)
        self.proxy = None
        if status != 0 or complaint(self.log()):
            raise AssertionError(f"kube-proxy ended with {status}:\n{self.log()}")

    def log(self) -> str:
        with open(f"{self.folder}/proxy.log", encoding="utf-8", errors="replace") as f:
            return f.read()[-6000:]

    def run(self, *command: str) -> str:
        with self.host.inside():
            return network.run(*command)

    def routes(self) -> list[str]:
        """Those to pods of other nodes: "10.244.2.0/24 via 192.0.2.12"."""
        return sorted(" ".join(line.split()[:3]) for line in self.run("ip", "route", "show", "proto", "75").splitlines())

    def configuration(self) -> dict:
        """What a container runtime finds in the folder."""
        found = glob.glob(f"{self.cni}/*")
        if not found:
            return {}
        with open(found[0], encoding="utf-8") as f:
            return json.load(f)

    def run_plugins(self, command: str, pod: Pod, ports: list[dict] | None = None) -> dict:
        """As a runtime calls them, one after the other."""
        wait_until(self.configuration, STEP_S, "a CNI configuration")
        listed = self.configuration()
        result: dict = {}
        for plugin in listed["plugins"]:
            config = {**plugin, "name": listed["name"], "cniVersion": listed["cniVersion"]}
            if "ipam" in config:
                config["ipam"] = {**config["ipam"], "dataDir": f"{self.folder}/addresses"}
            if plugin["type"] == "keelson-cni":
                config |= {"dataDir": f"{self.folder}/addresses", "runtimeConfig": {"portMappings": ports or []}}
            if result:
                config["prevResult"] = result
            with self.host.inside():
                done = subprocess.run([f"{self.plugins}/{plugin['type']}"], input=json.dumps(config), text=True,
                                      capture_output=True, check=False, timeout=STEP_S,
                                      env={**os.environ, "CNI_COMMAND": command, "CNI_CONTAINERID": pod.name,
                                           "CNI_NETNS": pod.path, "CNI_IFNAME": "eth0", "CNI_PATH": self.plugins or ""})
            if done.returncode != 0:
                raise AssertionError(f"{plugin['type']}: {done.stdout}{done.stderr}")
            result = json.loads(done.stdout) if done.stdout else {}
        return result


class Cluster:
    def __init__(self, apiserver: str, program: str, n_nodes: int = 2, flags: tuple[str, ...] = ()) -> None:
        self.program, self.flags = program, flags
        network.run("ip", "link", "add", "wire", "type", "bridge")
        network.run("ip", "address", "add", f"{OUTSIDE}/24", "dev", "wire")
        network.run("ip", "link", "set", "wire", "up")
        self.answers = network.Answers()
        self.server = ApiServer(apiserver, flags=("--disable-admission-plugins", "ServiceAccount",
                                                  "--bind-address", "0.0.0.0", "--advertise-address", OUTSIDE))
        self.server.share_token_key().start()
        self.call = self.server.must
        self.kubeconfig = self.server.write_kubeconfig("system:kube-proxy", address=OUTSIDE)
        self.nodes = [Node(self, number) for number in range(1, n_nodes + 1)]

    def pod(self, node: Node, name: str, labels: dict[str, str], namespace: str = "default",
            ports: dict[str, int] | None = None) -> Pod:
        """With its object, as a kubelet reports it."""
        path = f"/api/v1/namespaces/{namespace}/pods"
        container = {"name": "c", "image": "none", "ports": [{"name": n, "containerPort": p} for n, p in (ports or {}).items()]}
        self.call("POST", path, {"metadata": {"name": name, "labels": labels},
                                 "spec": {"nodeName": node.name, "containers": [container]}})
        pod = Pod(node, name, (80, 81))
        self.call("PATCH", f"{path}/{name}/status",
                  {"status": {"phase": "Running", "podIP": pod.ip, "podIPs": [{"ip": pod.ip}]}})
        return pod

    def close(self) -> None:
        for node in self.nodes:
            node.stop_proxy()
        self.server.stop()


def run_cases(make: Callable[[argparse.Namespace], Any], script: dict[str, Any]) -> None:
    """Runs the cases among a script's globals on this world, in network namespaces of their own."""
    suite = Suite(script["__doc__"], "--apiserver", "--proxy")
    suite.add_argument("--plugin")
    suite.add_argument("--manager")
    options = suite.parse(cases_in(script))
    skip_if_lacking(network.missing("nft", "conntrack"), network.missing_plugins())
    network.run_apart()
    world = make(options)
    try:
        suite.run(lambda case: case(world), lambda: "".join(f"--- {node.name}\n{node.log()}" for node in world.cluster.nodes))
        world.cluster.close()
    finally:
        world.cluster.server.remove()
