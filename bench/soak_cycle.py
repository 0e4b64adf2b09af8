"""One cycle of bench/soak: a tenant arrives, works and leaves. No name is used twice, so whatever is kept by name adds up."""
import contextlib
import http.client
import json
from typing import Any

from harness.processes import wait_until
from harness.started import STEP_S, Api
from harness.webhook import Webhooks
from kube_objects import DEFINITIONS, definition

PAUSE = "docker.io/keelson/pause:1"
WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
POLL_S = 0.1
REPLICAS_MAX = 25  # These are behind a Service and are replaced once. The other pods end with their namespace.


class Cycle:
    def __init__(self, api: Api, hooks: Webhooks, number: int, pods: int) -> None:
        self.api, self.hooks = api, hooks
        self.replicas = max(1, min(REPLICAS_MAX, pods // 2))
        self.workers = max(0, pods - 2 * self.replicas)
        self.name = f"soak{number}"
        self.namespace = f"/api/v1/namespaces/{self.name}"
        self.deployments = f"/apis/apps/v1/namespaces/{self.name}/deployments"
        self.custom = f"/apis/example.com/v1/namespaces/{self.name}/{self.name}s"

    def create(self, path: str, **fields: Any) -> None:
        self.api.must("POST", path, {"metadata": {"name": self.name}, **fields})

    def wait_for(self, path: str, status: int) -> None:
        wait_until(lambda: self.api("GET", path)[0] == status, STEP_S, f"the status {status} of {path}", POLL_S)

    def watch(self, path: str) -> http.client.HTTPConnection:
        """Its events are never read, as by a client that hangs."""
        connection = http.client.HTTPSConnection(self.api.address, context=self.api.context, timeout=STEP_S)
        connection.request("GET", f"{path}?watch=1")
        assert connection.getresponse().status == 200, path
        return connection

    def is_webhook_called(self) -> bool:
        self.api.must("POST", f"{self.namespace}/configmaps", {"metadata": {"generateName": "c"}})
        return any(request["namespace"] == self.name for _, request in self.hooks.seen)

    def arrive(self) -> None:
        self.create("/api/v1/namespaces")
        self.api.must("POST", DEFINITIONS, definition(self.name.title(), {
            "properties": {"size": {"type": "integer"}}, "x-kubernetes-validations": [{"rule": "self.size > 0"}]}))
        self.create(WEBHOOKS, webhooks=[self.hooks.hook(f"{self.name}.example.com", "/", namespaceSelector={
            "matchLabels": {"kubernetes.io/metadata.name": self.name}})])
        wait_until(self.is_webhook_called, STEP_S, "a call of the webhook", POLL_S)
        self.wait_for(self.custom, 200)

    def is_rolled_out(self) -> bool:
        found: Any = json.loads(self.api.must("GET", f"{self.deployments}/{self.name}"))
        return found["status"].get("observedGeneration") == found["metadata"]["generation"] and all(
            found["status"].get(count) == self.replicas for count in ("replicas", "updatedReplicas", "readyReplicas"))

    def work(self) -> None:
        labels = {self.name: "web"}
        self.create(self.custom, apiVersion="example.com/v1", kind=self.name.title(), spec={"size": 1})
        self.create(f"{self.namespace}/secrets", stringData={"password": self.name})
        self.create(f"{self.namespace}/services", spec={"selector": labels, "ports": [{"port": 80}]})
        self.create(self.deployments, spec={"replicas": self.replicas, "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels}, "spec": {
                "volumes": [{"name": "secret", "secret": {"secretName": self.name}}],
                "containers": [{"name": "c", "image": PAUSE, "volumeMounts": [{"name": "secret", "mountPath": "/secret"}]}]}}})
        wait_until(self.is_rolled_out, STEP_S, f"the pods of {self.name}", POLL_S)
        self.api.must("PATCH", f"{self.deployments}/{self.name}", {"spec": {"template": {"metadata": {"labels": {"v": "2"}}}}},
                      "application/merge-patch+json")
        wait_until(self.is_rolled_out, STEP_S, f"the rollout of {self.name}", POLL_S)

    def add_workers(self) -> None:
        labels, sets = {self.name: "worker"}, f"/apis/apps/v1/namespaces/{self.name}/replicasets"
        self.create(sets, spec={"replicas": self.workers, "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": PAUSE}]}}})
        wait_until(lambda: json.loads(self.api.must("GET", f"{sets}/{self.name}"))["status"].get("readyReplicas", 0)
                   == self.workers, STEP_S, f"the workers of {self.name}", POLL_S)

    def leave(self) -> None:
        for path in self.namespace, f"{WEBHOOKS}/{self.name}", f"{DEFINITIONS}/{self.name}s.example.com":
            self.api.must("DELETE", path)
            self.wait_for(path, 404)

    def run(self) -> int:
        """Returns the number of pods that have lived."""
        self.arrive()
        with contextlib.closing(self.watch(self.custom)):  # the server ends this watch, and the client the other
            with contextlib.closing(self.watch(f"{self.namespace}/pods")):
                self.work()
                self.add_workers()
            self.leave()
        return 2 * self.replicas + self.workers
