"""Controllers at work: a cluster with three store members installs, updates and removes applications on simulated nodes."""
import contextlib
import http.client
import json
import random
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness.keelson import LocalCluster, free_row, port_flags
from harness.kube import Session
from harness.kubectl import Kubectl
from harness.processes import wait_until

NAMESPACES, APPS, VERSIONS, NODES = 2, 30, 3, 30
PATIENCE_S = 300
PROTOBUF = "application/vnd.kubernetes.protobuf"
FORMATS = ("application/json", PROTOBUF, "application/json;as=Table;v=v1;g=meta.k8s.io")
COLLECTIONS = ("/api/v1/pods", "/api/v1/services", "/api/v1/nodes", "/apis/apps/v1/deployments",
               "/apis/discovery.k8s.io/v1/endpointslices")


def container(rng: random.Random, app: str, name: str, port: int, version: int) -> dict[str, Any]:
    probe = {"httpGet": {"path": "/health", "port": name}, "periodSeconds": rng.choice((5, 10))}
    variables: list[Any] = [{"name": f"OPTION_{i}", "value": f"{rng.getrandbits(40):x}"} for i in range(rng.randrange(8))]
    return {"name": name, "image": f"example.com/{app}/{name}:1.{version}", "args": [f"--port={port}"],
            "ports": [{"name": name, "containerPort": port}],
            "env": [*variables, {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
            "resources": {"requests": {"cpu": f"{rng.randrange(1, 20)}m", "memory": "16Mi"}, "limits": {"memory": "128Mi"}},
            "volumeMounts": [{"name": "settings", "mountPath": "/etc/app", "readOnly": True}, {"name": "tmp", "mountPath": "/tmp"}],
            **rng.choice(({}, {"livenessProbe": probe})),
            **rng.choice(({}, {"securityContext": {"runAsNonRoot": True, "capabilities": {"drop": ["ALL"]}}}))}


def application(number: int, version: int) -> list[dict[str, Any]]:
    """Each has its own shape. Every third one is the same in all versions."""
    rng, app = random.Random(number), f"app-{number}"
    version = version if number % 3 else 0
    labels = {"app.kubernetes.io/name": app, "tier": rng.choice(("web", "worker", "cache"))}
    metadata = {"name": app, "labels": labels, "annotations": {"example.com/owner": f"team-{number % 4}"}}
    apart = {"labelSelector": {"matchLabels": labels}, "topologyKey": "kubernetes.io/hostname"}
    placement: dict[str, Any] = rng.choice((
        {}, {}, {"topologySpreadConstraints": [{**apart, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}]},
        {"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 50, "podAffinityTerm": apart}]}}}))
    pod = {"containers": [container(rng, app, name, 8000 + i, version)
                          for i, name in enumerate(("main", "proxy", "logs")[:rng.randint(1, 3)])],
           "volumes": [{"name": "settings", "configMap": {"name": app}}, {"name": "tmp", "emptyDir": {}}],
           "terminationGracePeriodSeconds": 1, **placement}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    kind, more = (("DaemonSet", {"updateStrategy": {"rollingUpdate": {"maxUnavailable": "50%"}}}) if number == 1 else
                  ("StatefulSet", {"replicas": 3, "serviceName": app}) if number % 10 == 2 else
                  ("Deployment", {"replicas": rng.choice((2, 5, 20, 50))}))
    return [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"app.conf": f"version = {version}\n" * 20}},
            {"apiVersion": "v1", "kind": "Service", "metadata": metadata,
             "spec": {"selector": labels, "ports": [{"name": "main", "port": 80, "targetPort": "main"}]}},
            {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": {**spec, **more}}]


def is_rolled_out(workload: Any) -> bool:
    status = workload["status"]
    fields = (("updatedNumberScheduled", "numberAvailable") if workload["kind"] == "DaemonSet" else
              ("replicas", "updatedReplicas", "availableReplicas"))
    return status.get("observedGeneration") == workload["metadata"]["generation"] and all(
        status.get(field) == workload["spec"].get("replicas", status.get("desiredNumberScheduled")) for field in fields)


class Users:
    def __init__(self, cluster: LocalCluster, port: int) -> None:
        self.program = Kubectl(cluster.kubeconfig, timeout_s=PATIENCE_S)
        self.port = port
        self.tls = ssl.create_default_context(cafile=f"{cluster.dir}/pki/ca.crt")
        self.tls.load_cert_chain(f"{cluster.dir}/pki/admin.crt", f"{cluster.dir}/pki/admin.key")

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=PATIENCE_S)

    def kubectl(self, *words: str, data: str = "") -> str:
        done = self.program.run(*words, input=data, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"kubectl {' '.join(words)}: {done.stderr}")
        return str(done.stdout)

    def watch(self, path: str, accept: str) -> None:
        with contextlib.closing(self.connect()) as connection, contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", f"{path}?watch=1", headers={"Accept": accept})
            response = connection.getresponse()
            while response.read1(1 << 16):
                pass

    def operate(self, namespace: str) -> None:
        """As an operator that is written with client-go: it lists, reads and writes back in protobuf."""
        with contextlib.closing(Session(self.connect)) as session:
            for path in COLLECTIONS:
                for accept in FORMATS:
                    session.exchange("GET", path, None, PROTOBUF, {"Accept": accept, "Accept-Encoding": "gzip"})
            for path in f"/api/v1/namespaces/{namespace}/pods", f"/apis/apps/v1/namespaces/{namespace}/deployments":
                for item in json.loads(session.must("GET", path))["items"]:
                    one = f"{path}/{item['metadata']['name']}"
                    session.exchange("PUT", one, session.exchange("GET", one, None, PROTOBUF, {"Accept": PROTOBUF})[1], PROTOBUF,
                                     {"Accept": PROTOBUF})

    def deploy(self, namespace: str) -> None:
        self.kubectl("create", "namespace", namespace)
        for version in range(VERSIONS):
            text = "\n".join(json.dumps(one) for number in range(APPS) for one in application(number, version))
            for _ in range(5):  # as a GitOps controller does
                self.kubectl("apply", "--server-side", "--validate=false", "-n", namespace, "-f", "-", data=text)
            wait_until(lambda: all(map(is_rolled_out, json.loads(self.kubectl(
                "get", "deployments,statefulsets,daemonsets", "-n", namespace, "-o", "json"))["items"])), PATIENCE_S, "rollouts", 1)
            self.operate(namespace)
        self.kubectl("delete", "namespace", namespace)


def run(bindir: str) -> None:
    port = free_row(10)
    with LocalCluster(bindir, ["--machines=0", f"--hollow={NODES}", "--nodes=3", *port_flags(port)]) as cluster:
        users = Users(cluster, port)
        for path in COLLECTIONS:
            for accept in FORMATS[:2]:
                threading.Thread(target=users.watch, args=(path, accept), daemon=True).start()
        with ThreadPoolExecutor() as pool:
            list(pool.map(users.deploy, (f"training-{i}" for i in range(NAMESPACES))))
    print(f"training: {NAMESPACES * APPS} applications were rolled out in {VERSIONS} versions", flush=True)
