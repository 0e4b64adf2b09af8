"""What every control plane has to do: roll out, heal and delete."""
import harness.kubectl
from harness.processes import wait_until

STEP_S = 180.0
WORKLOADS = """---
{apiVersion: v1, kind: Namespace, metadata: {name: mixed}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: mixed}, spec: {replicas: 4,
 selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {terminationGracePeriodSeconds: 1,
 containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}], resources: {requests: {cpu: 10m, memory: 16Mi}}}]}}}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: mixed}, spec: {replicas: 2, serviceName: db,
 selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 1,
 containers: [{name: c, image: "redis:1"}]}}}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: mixed}, spec: {selector: {matchLabels: {app: agent}},
 template: {metadata: {labels: {app: agent}}, spec: {terminationGracePeriodSeconds: 1,
 containers: [{name: c, image: "nginx:1"}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: once, namespace: mixed}, spec: {completions: 2, template: {spec: {
 restartPolicy: Never, containers: [{name: c, image: "busybox:1", command: ["true"]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: mixed}, spec: {selector: {app: web}, ports: [{port: 80}]}}
"""


class Kubectl(harness.kubectl.Kubectl):
    """In the namespace of WORKLOADS."""

    def __init__(self, kubeconfig: str) -> None:
        super().__init__(kubeconfig, "--namespace=mixed", timeout_s=STEP_S * 2)

    def addresses(self) -> list[str]:
        """Where the service `web` is answered."""
        return self("get", "endpoints", "web", "-o", "jsonpath={.subsets[*].addresses[*].ip}").split()


def roll_out(kubectl: Kubectl) -> None:
    kubectl("apply", "-f", "-", stdin=WORKLOADS)
    for workload in ("deployment/web", "statefulset/db", "daemonset/agent"):
        kubectl("rollout", "status", workload, f"--timeout={STEP_S:.0f}s")
    kubectl("wait", "--for=condition=complete", "job/once", f"--timeout={STEP_S:.0f}s")
    kubectl("set", "image", "deployment/web", "c=nginx:2")
    kubectl("rollout", "status", "deployment/web", f"--timeout={STEP_S:.0f}s")
    images = kubectl("get", "pods", "-l", "app=web", "--field-selector=status.phase=Running", "-o",
                     "jsonpath={.items[*].spec.containers[*].image}").split()
    if "nginx:2" not in images:
        raise AssertionError(f"the pods run {images}")
    wait_until(lambda: len(kubectl.addresses()) == 4, STEP_S, "four endpoints")
    # kubectl port-forward may choose a pod that is terminating.
    wait_until(lambda: len(kubectl.names("pods", "-l", "app=web")) == 4, STEP_S, "the old pods' deletion")


def heal(kubectl: Kubectl) -> None:
    before = kubectl.names("pods", "-l", "app=web")
    kubectl("delete", "pods", "-l", "app in (web, db)", "--wait=false")
    for workload in ("deployment/web", "statefulset/db"):
        kubectl("rollout", "status", workload, f"--timeout={STEP_S:.0f}s")
    wait_until(lambda: len(kubectl.names("pods", "-l", "app in (web, db)", "--field-selector=status.phase=Running")) == 6,
               STEP_S, "six pods again")
    wait_until(lambda: not before & kubectl.names("pods", "-l", "app=web"), STEP_S, "the deleted pods going")


def delete(kubectl: Kubectl) -> None:
    kubectl("delete", "deployment", "web", f"--timeout={STEP_S:.0f}s")
    wait_until(lambda: not kubectl.names("pods,replicasets", "-l", "app=web"), STEP_S, "what the deployment had made going")
    kubectl("delete", "namespace", "mixed", f"--timeout={STEP_S:.0f}s")
