"""The objects of bench/full, in the proportions of Kubernetes' load test (clusterloader2/testing/load in kubernetes/perf-tests)."""
from typing import Any, NamedTuple

NODES_PER_NAMESPACE = 100
PODS_PER_NODE = 30
SERVICES_PER_NODE = 2


class App(NamedTuple):
    namespace: str
    name: str
    replicas: int
    has_service: bool = False
    has_volumes: bool = False

    def collection(self, resource: str) -> str:
        return f"/{'apis/apps' if resource == 'deployments' else 'api'}/v1/namespaces/{self.namespace}/{resource}"

    def path(self, resource: str) -> str:
        return f"{self.collection(resource)}/{self.name}"

    def objects(self) -> dict[str, Any]:
        """By resource, in the order of creation."""
        labels = {"group": "load", "name": self.name}
        container: dict[str, Any] = {"name": "app", "image": "nginx:1.27",
                                     "resources": {"requests": {"cpu": "5m", "memory": "20M"}}}
        pod = {"containers": [container], "terminationGracePeriodSeconds": 1, "nodeSelector": {"group": "load"}}
        objects: dict[str, Any] = {}
        if self.has_volumes:
            objects["configmaps"] = {"data": {"settings": "level: info\n" * 10}}
            objects["secrets"] = {"stringData": {"password": self.name * 4}}
            pod["volumes"] = [{"name": "config", "configMap": {"name": self.name}},
                              {"name": "secret", "secret": {"secretName": self.name}}]
            container["volumeMounts"] = [{"name": name, "mountPath": f"/etc/{name}"} for name in ("config", "secret")]
        if self.has_service:
            objects["services"] = {"spec": {"selector": {"name": self.name}, "ports": [{"port": 80}]}}
        objects["deployments"] = {"spec": {"replicas": self.replicas, "selector": {"matchLabels": {"name": self.name}},
                                           "template": {"metadata": {"labels": labels}, "spec": pod}}}
        return {resource: {"metadata": {"name": self.name, "labels": labels}, **rest} for resource, rest in objects.items()}


def apps_for(nodes: int) -> list[App]:
    """A quarter of a namespace's pods are in Deployments of 250, a quarter in those of 30, and the rest in those of 5."""
    apps = []
    for first in range(0, nodes, NODES_PER_NAMESPACE):
        share = min(NODES_PER_NAMESPACE, nodes - first)
        pods, services = share * PODS_PER_NODE, share * SERVICES_PER_NODE
        sizes = [250] * (pods // 4 // 250) + [30] * (pods // 4 // 30)
        sizes += [5] * ((pods - sum(sizes)) // 5)
        apps += [App(f"load-{first // NODES_PER_NAMESPACE}", f"app-{i}", size, i * services % len(sizes) < services, i % 10 == 9)
                 for i, size in enumerate(sizes)]
    return apps
