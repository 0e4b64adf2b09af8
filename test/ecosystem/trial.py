"""One add-on on a cluster of its own."""
import contextlib
import json
import os
import pathlib
from collections.abc import Callable
from typing import Any

from audit_log import POLICY, REST_S, AuditLog
from cluster.cluster import Cluster, condition, eventually, join_line, until
from cluster.machines import CLIENT, execute
from cluster.scene import IMAGE
from harness.runner import Skip
from registry import Registry

CORE = "/api/v1/namespaces/default"
INVENTORY = "namespaces,customresourcedefinitions,apiservices,persistentvolumes,deployments,daemonsets,statefulsets,pods"
# While an add-on's pods are down, requests that depend on them fail. An API server that is starting answers 429.
WHILE_STARTING = (r"^500 .*(failed calling|conversion) webhook", r"^503 ", r"^429 ")
# A manifest may have a workload before its account.
WHILE_INSTALLING = (*WHILE_STARTING, r"^403 .*error looking up service account")
# kubectl deletes an add-on's account and roles while its pods still run.
WHILE_REMOVING = (*WHILE_INSTALLING, r"^401 ", r"^403 system:serviceaccount:.* cannot ")


class Trial(contextlib.ExitStack):
    def __init__(self, cluster: Cluster, folder: str) -> None:
        super().__init__()
        self.cluster, self.folder = cluster, folder
        self.expected: list[str] = []  # regular expressions for the refusals that the case provokes
        self.version = ""
        self._findings: list[str] = []
        self._applied: list[str] = []
        self._manifests: list[str] = []
        self._inventory: set[str] = set()

    def file(self, name: str) -> str:
        if not os.path.exists(path := f"{self.folder}/{name}"):
            raise Skip(f"there is no {path}")
        return path

    def start(self, *flags: str, has_worker: bool = False) -> None:
        """`flags` are for `keelson init`."""
        c = self.cluster
        self.version = self.version or pathlib.Path(self.file("VERSION")).read_text(encoding="utf-8").strip()
        server = c.new_machine("s1")
        server.write("/etc/keelson/everything.yaml", POLICY)
        server.write("/etc/keelson/config.yaml", "registries: {mirrors: {'*': {endpoint: ['http://%s:5000']}}}" % CLIENT)
        printed = c.found(server, "init", "--disable=ingress",
                          "--extra-config=apiserver.audit-policy-file=/etc/keelson/everything.yaml", *flags)
        if has_worker:
            c.join(c.new_machine("w1"), join_line(printed, server=False))
        self.await_workloads()
        self._inventory = c.kubectl.names(INVENTORY, "--all-namespaces")
        self.audit = AuditLog(server)
        self.audit.refusals(())

    def install(self, *flags: str, has_worker: bool = False, prepare: Callable[[], object] = str,
                adjust: Callable[[], object] = str) -> None:
        """Starts a cluster, calls `prepare`, applies the add-on's manifests, and calls `adjust`."""
        self._manifests = [f"--filename={self.file('manifests.yaml')}"]
        with self.cluster.lab.as_client():
            self.enter_context(Registry(self.file("images.tar"), 5000, address=CLIENT))
        self.start(*flags, has_worker=has_worker)
        prepare()
        eventually(lambda: self.cluster.kubectl("apply", "--server-side", *self._manifests))  # a CRD takes a moment
        adjust()
        self.await_workloads()

    def await_workloads(self) -> None:
        def check() -> None:
            self.cluster.check_healthy()
            for pod in self.cluster.get("/api/v1/pods")["items"]:
                assert pod["status"]["phase"] == "Succeeded" or condition(pod, "Ready")["status"] == "True", (
                    pod["metadata"]["name"], [each["state"] for each in pod["status"].get("containerStatuses", [])])
        eventually(check, interval_s=2)

    def create(self, version: str, kind: str, name: str, meta: Any = None, **content: Any) -> None:
        """Applies an object, which `remove` deletes."""
        text = json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name, **(meta or {})}, **content})
        self.cluster.apply(text)
        self._applied.append(text)

    def run_pod(self, name: str, meta: Any = None, claim: str = "", **spec: Any) -> Any:
        """A web server with the label `app: NAME`, and the claim at /data. Returns it when it is ready."""
        mounts = [{"name": "data", "mountPath": "/data"}] if claim else []
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}] if claim else []
        self.create("v1", "Pod", name, {"labels": {"app": name}, **(meta or {})},
                    spec={"containers": [{"name": "c", "image": IMAGE, "volumeMounts": mounts}], "volumes": volumes, **spec})
        return self.await_condition(f"{CORE}/pods/{name}")

    def serve(self, name: str, kind: str = "ClusterIP") -> None:
        self.run_pod(name)
        self.create("v1", "Service", name, spec={"type": kind, "selector": {"app": name}, "ports": [{"port": 80}]})

    def await_condition(self, path: str, kind: str = "Ready") -> Any:
        def check() -> Any:
            item = {"status": {}} | self.cluster.get(path)
            assert condition(item, kind)["status"] == "True", f"{path} is not {kind}: {item['status']}"
            return item
        return eventually(check)

    def await_text(self, path: str, text: str) -> None:
        def check() -> None:
            status, body = self.cluster.request(path)
            assert status == 200 and text.encode() in body, f"{path} lacks {text!r}: {status} {body[-500:]!r}"
        eventually(check)

    def await_absence(self, path: str) -> None:
        until(lambda: self.cluster.request(path)[0] == 404, f"the end of {path}")

    def in_pod(self, name: str, script: str) -> str:
        return eventually(lambda: self.cluster.kubectl("exec", name, "--", "timeout", "10", "sh", "-ec", script))

    def on_client(self, *command: str, stdin: str = "") -> str:
        lab = self.cluster.lab
        return execute([*lab.on_client(), "env", "-i", f"--chdir={lab.folder}", f"HOME={lab.folder}", f"PATH={os.environ['PATH']}",
                        f"KUBECONFIG={self.cluster.kubeconfig}", *command], stdin).stdout

    def _judge(self, phase: str, transient: tuple[str, ...]) -> None:
        """The `transient` refusals must have stopped by now, or soon."""
        def check() -> None:
            found = self.audit.loops() + self.audit.refusals(self.expected)
            assert not found, "\n".join([f"at rest after {phase}:", *found, *self._findings])
        self._findings += (f"during {phase}: {line}" for line in self.audit.refusals([*self.expected, *transient]))
        eventually(check, 3 * REST_S)

    def exercise(self, job: Callable[[str], None]) -> None:
        """Calls `job("first")`, reboots all machines, and calls `job("second")`."""
        job("first")
        self._judge("the first job", WHILE_INSTALLING)
        for machine in reversed(self.cluster.members):
            machine.shut_down()
        for machine in self.cluster.members:
            machine.boot()
        self.await_workloads()
        job("second")
        self._judge("the reboot", WHILE_STARTING)

    def remove(self, clean_up: Callable[[], object] = str) -> None:
        """Deletes the case's objects and the add-on, and calls `clean_up`. Then the cluster must work as it did before."""
        def check_inventory() -> None:
            left = c.kubectl.names(INVENTORY, "--all-namespaces") - self._inventory
            assert not left, f"these are left: {sorted(left)}"

        c = self.cluster
        for text in reversed(self._applied):
            c.kubectl("delete", "--ignore-not-found", "--filename=-", stdin=text)
        until(lambda: not c.get("/api/v1/persistentvolumes")["items"], "the end of the volumes")
        if self._manifests:
            c.kubectl("delete", "--ignore-not-found", *self._manifests)
        eventually(check_inventory)
        clean_up()
        self.await_workloads()
        self.serve("afterwards")
        self.in_pod("afterwards", "wget -qO- http://afterwards.default.svc.cluster.local")
        self._judge("the removal", WHILE_REMOVING)
        assert not self._findings, "\n".join(self._findings)
