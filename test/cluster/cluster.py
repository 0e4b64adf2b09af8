"""A cluster on test machines, made and inspected as its administrator would."""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shlex
import ssl
import subprocess
import time
from collections.abc import Callable
from typing import Any, TypeVar

import yaml

from cluster import machines
from cluster.install import install
from cluster.machines import STEP_S, Lab, Machine, Result
from cluster.processes import process
from harness.kubectl import Kubectl
from harness.processes import complaint

ADMIN = "/etc/keelson/admin.conf"
DATA = "/var/lib/keelson"
VIRTUAL = f"{machines.SUBNETS[0]}.100"
T = TypeVar("T")


class SanitizerReport(Exception):
    """Not an AssertionError, which `eventually` would retry."""


def eventually(check: Callable[[], T], timeout_s: float = STEP_S, interval_s: float = 0.5) -> T:
    """Repeats `check` until it raises no assertion, connection error or timeout. Returns its result."""
    end = time.monotonic() + timeout_s
    while True:
        used = os.times().children_user
        try:
            return check()
        except (AssertionError, OSError, http.client.HTTPException, subprocess.TimeoutExpired) as error:
            if time.monotonic() > end:
                raise AssertionError(f"still after {timeout_s:g} s: {error}") from error
        time.sleep(max(interval_s, min(8 * (os.times().children_user - used), 2)))  # leaves the processor to the servers


def until(condition: Callable[[], object], what: str, timeout_s: float = STEP_S) -> None:
    def check() -> None:
        assert condition(), f"waiting for {what}"
    eventually(check, timeout_s)


def condition(item: dict[str, Any], kind: str) -> dict[str, str]:
    return next((each for each in item["status"].get("conditions", []) if each["type"] == kind), {"status": "Unknown"})


def in_url(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def try_keelson(machine: Machine, *words: str) -> Result:
    done = machine.ask("keelson", *words)
    if report := complaint(done.stderr):
        raise SanitizerReport(f"keelson {' '.join(words)} on {machine}:\n{report}")
    return done


def keelson(machine: Machine, *words: str) -> str:
    done = try_keelson(machine, *words)
    assert done.returncode == 0, f"keelson {' '.join(words)} on {machine}: status {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def refused(machine: Machine, cause: str, *words: str) -> None:
    """The command must fail with a message that matches `cause`."""
    done = try_keelson(machine, *words)
    assert done.returncode in (1, 2) and re.search(cause, done.stderr, re.I), (
        f"keelson {' '.join(words)} on {machine}: expected an error about {cause!r}, got exit status {done.returncode}\n"
        f"{done.stdout}{done.stderr}")


def join_line(output: str, server: bool) -> list[str]:
    """The arguments of the printed `keelson join` command for this role."""
    lines = [shlex.split(line)[1:] for line in output.splitlines() if line.strip().startswith("keelson join ")]
    found = [words for words in lines if ("--control-plane" in words) == server]
    assert len(found) == 1, output
    return found[0]


class Cluster:
    """`source` is what `install` takes, and `images` are archives that every machine gets."""

    def __init__(self, lab: Lab, source: str, images: list[str], **hardware: Any) -> None:
        self.lab, self.source, self.images, self.hardware = lab, source, images, hardware
        self.servers: list[Machine] = []
        self.workers: list[Machine] = []
        self.kubeconfig = f"{lab.folder}/admin.conf"
        self.endpoint = ""  # the address for kubectl; by default that of the first running server
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._used_addresses = [10, 10]

    @property
    def members(self) -> list[Machine]:
        return self.servers + self.workers

    def new_address(self, subnet: int) -> str:
        self._used_addresses[subnet] += 1
        return f"{machines.SUBNETS[subnet]}.{self._used_addresses[subnet]}"

    def new_machine(self, name: str, subnet: int = 0, **hardware: Any) -> Machine:
        machine = self.lab.add(name, self.new_address(subnet), **{**self.hardware, **hardware})
        install(machine, self.source)
        for image in self.images:
            machine.copy_in(image, f"{DATA}/images/{pathlib.Path(image).name}")
        return machine

    def found(self, machine: Machine, *words: str) -> str:
        """Runs `keelson init` or `restore`, and returns the output."""
        output = keelson(machine, *words)
        self.servers, self.workers = [machine], []
        self.fetch_credentials()
        self._expect_ready(machine)
        return output

    def join(self, machine: Machine, words: list[str]) -> None:
        keelson(machine, *words)
        (self.servers if "--control-plane" in words else self.workers).append(machine)
        self._expect_ready(machine)

    def build(self, first: Machine, others: list[Machine], *words: str) -> None:
        """One command per machine, as printed by the first; the last of `others` becomes a worker."""
        printed = self.found(first, *words)
        for machine in others:
            self.join(machine, join_line(printed, server=machine is not others[-1]))

    def _expect_ready(self, machine: Machine) -> None:
        node = self.get(f"/api/v1/nodes/{machine}", machine.address if machine in self.servers else self.servers[0].address)
        assert condition(node, "Ready")["status"] == "True", f"the command has returned, but {machine} is not Ready"

    def invitation(self, server: bool, *flags: str) -> list[str]:
        return join_line(keelson(self.server, "token", "create", *(["--control-plane"] if server else []), *flags), server)

    def forget(self, machine: Machine) -> None:
        (self.servers if machine in self.servers else self.workers).remove(machine)

    def destroy(self, machine: Machine) -> None:
        machine.power_off()
        self.check_log(machine)
        machine.destroy()

    @property
    def server(self) -> Machine:
        return next(machine for machine in self.servers if machine.init)

    def fetch_credentials(self, path: str = ADMIN) -> None:
        text = self.server.run("cat", path)
        pathlib.Path(self.kubeconfig).write_text(text, encoding="utf-8")
        config = yaml.safe_load(text)
        user, identity = config["users"][0]["user"], pathlib.Path(self.lab.folder, "admin.pem")
        identity.write_bytes(base64.b64decode(user["client-certificate-data"]) + base64.b64decode(user["client-key-data"]))
        self.authority = base64.b64decode(config["clusters"][0]["cluster"]["certificate-authority-data"]).decode()
        self._tls = ssl.create_default_context(cadata=self.authority)
        self._tls.load_cert_chain(identity)

    @property
    def kubectl(self) -> Kubectl:
        """On the client, with a copy of admin.conf."""
        kubectl = Kubectl(self.kubeconfig, f"--server=https://{in_url(self.endpoint or self.server.address)}:6443",
                          f"--cache-dir={self.lab.folder}/kubectl", timeout_s=STEP_S)
        kubectl.command[:0] = self.lab.on_client()
        return kubectl

    def apply(self, manifests: str) -> None:
        eventually(lambda: self.kubectl("apply", "--validate=false", "--filename=-", stdin=manifests))

    def request(self, path: str, address: str = "", tls: ssl.SSLContext | None = None, token: str = "") -> tuple[int, bytes]:
        """A GET from the client; cheaper than kubectl."""
        connection = http.client.HTTPSConnection(address or self.endpoint or self.server.address, 6443, timeout=10,
                                                 context=tls or self._tls)
        try:
            with self.lab.as_client():
                connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    @property
    def identity(self) -> ssl.SSLContext:
        return self._tls

    def get(self, path: str, address: str = "") -> Any:
        status, body = self.request(path, address)
        assert status == 200, f"GET {path}: {status} {body[:300]!r}"
        return json.loads(body)

    def nodes(self) -> dict[str, Any]:
        return {node["metadata"]["name"]: node for node in self.get("/api/v1/nodes")["items"]}

    def kvctl(self, server: Machine, *words: str) -> str:
        """With the credentials of that machine's API server, on its own store member."""
        flag = process(server, "kube-apiserver").flag
        return server.run(f"{DATA}/programs/current/bin/kvctl", f"--endpoints=https://{in_url(server.address)}:2379",
                          f"--cacert={flag('etcd-cafile')}", f"--cert={flag('etcd-certfile')}", f"--key={flag('etcd-keyfile')}",
                          *words)

    def store_status(self, server: Machine) -> Any:
        return json.loads(self.kvctl(server, "endpoint", "status", "--write-out=json"))[0]["Status"]

    def check_healthy(self) -> None:
        """Nodes, store members, API endpoints and workloads match the machines, and all are ready."""
        self.fetch_credentials()
        nodes = self.nodes()
        assert sorted(nodes) == sorted(machine.name for machine in self.members), f"nodes: {sorted(nodes)}"
        for machine in self.members:
            node = nodes[machine.name]
            assert condition(node, "Ready")["status"] == "True", f"{machine}: {condition(node, 'Ready')}"
            assert not node["spec"].get("taints"), f"{machine}: {node['spec']['taints']}"
            assert ({"type": "InternalIP", "address": machine.address} in node["status"]["addresses"] or
                    node["metadata"]["annotations"].get("keelson.io/private-address") == machine.address), f"{machine}: old address"
            boot = pathlib.Path(f"/proc/{machine.init}/root/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()
            assert node["status"]["nodeInfo"]["bootID"] == boot, f"{machine} has not reported since its boot"
        for kind, counts in (("deployments", ("replicas", "updatedReplicas", "availableReplicas")),
                             ("daemonsets", ("updatedNumberScheduled", "numberAvailable"))):
            for item in self.get(f"/apis/apps/v1/{kind}")["items"]:
                on_servers = "node-role.kubernetes.io/control-plane" in item["spec"]["template"]["spec"].get("nodeSelector", {})
                status, n = item["status"], item["spec"].get("replicas", len(self.servers if on_servers else nodes))
                assert status.get("observedGeneration") == item["metadata"]["generation"] and all(
                    status.get(count, 0) == n for count in counts), f"{kind}/{item['metadata']['name']} is not ready: {status}"
        addresses = sorted(machine.address for machine in self.servers)
        endpoints = self.get("/api/v1/namespaces/default/endpoints/kubernetes").get("subsets", [])
        assert sorted(each["ip"] for subset in endpoints for each in subset["addresses"]) == addresses, f"endpoints: {endpoints}"
        if "externalStore" not in json.loads(self.server.run("cat", f"{DATA}/cluster.json")):
            members = json.loads(self.kvctl(self.server, "member", "list", "--write-out=json"))["members"]
            assert sorted(url for member in members if not member.get("isLearner") for url in member["peerURLs"]) == [
                f"https://{in_url(address)}:2380" for address in addresses] and len(members) == len(addresses), f"store: {members}"
        for machine in self.members:
            keelson(machine, "status")

    @staticmethod
    def log(machine: Machine) -> str:
        """Its journal and the output of its containers, also while it is off."""
        journal = machines.execute(["journalctl", "--no-pager", f"--directory={machine.disk}/var/log/journal"], check=False).stdout
        for path in sorted(pathlib.Path(machine.disk, "var/log/keelson/components").glob("*.log")):
            journal += f"\n-- {path.name}\n{path.read_text(errors='replace')}"
        for path in pathlib.Path(machine.disk, "var/log/pods").glob("*/*/*.log"):
            file = pathlib.Path(machine.disk + os.readlink(path)) if path.is_symlink() else path  # Docker's are links
            with contextlib.suppress(FileNotFoundError):
                journal += f"\n== {path.parent}\n{file.read_text(errors='replace')}"
        return journal

    def save_logs(self, folder: str) -> None:
        os.makedirs(folder, exist_ok=True)
        for machine in self.lab.machines():
            log = self.log(machine)
            with open(f"{folder}/{machine}.log", "w", encoding="utf-8") as file:
                file.write(log)
            journal = log.split("\n== ")[0].splitlines()
            print(f"== {file.name}", *(line[:200] for line in journal[-8:]), sep="\n")

    def check_log(self, machine: Machine) -> None:
        log = self.log(machine)
        crash = re.search(r"^.*(code=(dumped|killed), status=\d+/(SEGV|ABRT|BUS|ILL|FPE)|ended by signal (4|6|7|8|11)\b).*$",
                          log, re.M)
        if report := complaint(log) or (crash and crash[0]):
            raise SanitizerReport(f"on {machine}:\n{report}")
