"""What a case works with: a namespace of its own in the cluster."""
import json
import subprocess
from typing import Any, Callable

import yaml

from harness.checks import equal  # noqa: F401 (cases take it from here)
from harness.processes import wait_until
from harness.runner import Skip
from harness.started import STEP_S, Api, Started

IMAGE = "pods.test/busybox:1"
IMAGE_OF_USER = "pods.test/user:1"  # the same, with USER 1234
IMAGE_OF_NAME = "pods.test/name:1"  # with USER nobody
Object = dict[str, Any]


def alone(case: Callable[["Space"], None]) -> Callable[["Space"], None]:
    """Marks a case that disturbs others: these run one by one, after the rest."""
    setattr(case, "alone", True)
    return case


def slow(case: Callable[["Space"], None]) -> Callable[["Space"], None]:
    """Marks a case that only runs with --all or by name."""
    setattr(case, "slow", True)
    return case


def container(script: str, name: str = "c", **fields: Any) -> Object:
    return {"name": name, "image": IMAGE, "command": ["sh", "-c", script], **fields}


class Space:
    def __init__(self, cluster: Started, api: Api, name: str, is_upstream: bool) -> None:
        self.cluster = cluster
        self.api = api
        self.name = name
        self.is_upstream = is_upstream  # the kubelet is not ours
        self.path = f"/api/v1/namespaces/{name}"
        api.must("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        self.wait(lambda: self.get("serviceaccounts/default") and self.get("configmaps/kube-root-ca.crt"), "the namespace")

    @property
    def node_status(self) -> Object:
        """Of the first node."""
        return dict(json.loads(self.api.must("GET", f"/api/v1/nodes/{self.cluster.nodes[0]}"))["status"])

    @property
    def runtime(self) -> str:
        """containerd, cri-o or docker."""
        return str(self.node_status["nodeInfo"]["containerRuntimeVersion"]).split(":", maxsplit=1)[0]

    @property
    def handler(self) -> str:
        """A runtime handler that the nodes have."""
        return "docker" if self.runtime == "docker" else "runc"

    def need_privileged(self) -> None:
        """Skips the case if privileged containers cannot run."""
        held = int(self.cluster.on_node("grep CapBnd /proc/self/status").split()[1], 16)
        if self.runtime == "cri-o" and held & (held + 1):
            raise Skip("CRI-O gives privileged containers all capabilities, and this machine lacks some")

    def kubectl(self, *arguments: str, stdin: str | None = None, check: bool = True) -> str:
        return self.cluster.kubectl(f"--namespace={self.name}", *arguments, stdin=stdin, check=check)

    def apply(self, *objects: Object | str) -> None:
        """Objects of any kind, or YAML."""
        texts = (item if isinstance(item, str) else yaml.safe_dump(item) for item in objects)
        self.kubectl("apply", "--validate=false", "-f", "-", stdin="".join(f"---\n{text}\n" for text in texts))

    def create(self, resource: str, body: Object) -> Object:
        """An object of the core group: create("configmaps", {...})."""
        return json.loads(self.api.must("POST", f"{self.path}/{resource}", body))

    def get(self, path: str) -> Object:
        """get("pods/web"); empty if there is none."""
        status, text = self.api("GET", f"{self.path}/{path}")
        if status not in (200, 404):
            raise AssertionError(f"GET {path}: {status} {text}")
        return json.loads(text) if status == 200 else {}

    def patch(self, path: str, body: Object) -> None:
        self.api.must("PATCH", f"{self.path}/{path}", body, "application/strategic-merge-patch+json")

    def delete(self, path: str, **options: Any) -> None:
        self.api.must("DELETE", f"{self.path}/{path}", options)

    def pod(self, name: str, *containers: Object, metadata: Object | None = None, **spec: Any) -> Object:
        return self.create("pods", {"metadata": {"name": name, **(metadata or {})},
                                    "spec": {"terminationGracePeriodSeconds": 1, "containers": list(containers), **spec}})

    def status(self, pod: str) -> Object:
        return self.get(f"pods/{pod}").get("status", {})

    def container_status(self, pod: str, name: str = "c") -> Object:
        status = self.status(pod)
        lists = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
        return next((item for key in lists for item in status.get(key, []) if item["name"] == name), {})

    def condition(self, pod: str, kind: str) -> Object:
        return next((item for item in self.status(pod).get("conditions", []) if item["type"] == kind), {})

    def events(self, name: str) -> list[Object]:
        return self.get(f"events?fieldSelector=involvedObject.name%3D{name}")["items"]

    def logs(self, pod: str, name: str = "c") -> str:
        return self.api.must("GET", f"{self.path}/pods/{pod}/log?container={name}")

    def exec(self, pod: str, script: str, name: str = "c", check: bool = True) -> str:
        return self.kubectl("exec", pod, "-c", name, "--", "sh", "-c", script, check=check)

    @staticmethod
    def wait(condition: Callable[[], Any], what: str) -> Any:
        return wait_until(condition, STEP_S, what, STEP_S / 480)

    def wait_ready(self, pod: str) -> None:
        self.wait(lambda: self.condition(pod, "Ready").get("status") == "True", f"the readiness of {pod}")

    def wait_phase(self, pod: str, *phases: str) -> Object:
        """Returns the status."""
        return self.wait(lambda: (status := self.status(pod)).get("phase") in phases and status, f"{pod} in {phases}")

    def wait_event(self, name: str, reason: str, text: str = "") -> Object:
        def found() -> Object | None:
            return next((event for event in self.events(name) if event["reason"] == reason and text in event["message"]), None)

        return self.wait(found, f"the event {reason} {text!r} of {name}")

    def wait_gone(self, path: str) -> None:
        self.wait(lambda: not self.get(path), f"the deletion of {path}")

    def output(self, name: str, one: Object, **spec: Any) -> str:
        """Runs a pod with one container to its successful end; returns what it printed."""
        self.pod(name, one, restartPolicy="Never", **spec)
        phase = self.wait_phase(name, "Succeeded", "Failed")["phase"]
        text = self.logs(name, one["name"])
        if phase != "Succeeded":
            raise AssertionError(f"{name} failed: {text}")
        return text

    def describe(self) -> str:
        """For the report of a failure."""
        try:
            return self.kubectl("get", "pods,events", "-o", "wide", check=False)[-5000:]
        except subprocess.TimeoutExpired:
            return ""
