"""The copy that --keep leaves running."""
import json
import os
import select
import signal
import socket
import subprocess

from harness.checks import equal, expect
from harness.processes import STEP_S, wait_until
from harness.runner import Skip, absent
from shop import Shop, deployment, thing


def case_kept_copy_works_and_calls_nobody(shop: Shop) -> None:
    if absent("kubectl"):
        raise Skip("kubectl is not installed")
    kept = shop.report("apply", "-f", "-", "--keep", stdin=json.dumps(deployment(replicas=3)))["kept"]

    def kubectl(*args: str, stdin: object = None, status: int = 0) -> str:
        command = ["kubectl", "--kubeconfig", kept["kubeconfig"], f"--cache-dir={shop.folder}/cache", "-n", "shop", *args]
        done = subprocess.run(command, input=json.dumps(stdin), text=True, capture_output=True, timeout=8 * STEP_S, check=False)
        expect(done.returncode == status, f"{args}: {done.stderr}")
        return done.stdout + done.stderr

    try:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            hook = thing("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "all", webhooks=[{
                "name": "all.hooks.test", "clientConfig": {"url": f"https://127.0.0.1:{port}"}, "sideEffects": "None",
                "admissionReviewVersions": ["v1"],
                "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*/*"]}]}])
            node = thing("v1", "Node", "near", status={"addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                                                       "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}})
            pod = thing("v1", "Pod", "near", spec={"nodeName": "near", "containers": [{"name": "c", "image": "i"}]})
            kubectl("create", "--validate=false", "-f", "-", stdin=thing("v1", "List", "", items=[hook, node, pod]))
            expect("connects to no node" in kubectl("logs", "near", status=1), "logs are refused")
            kubectl("scale", "deployment/web", "--current-replicas=3", "--replicas=4")
            kubectl("rollout", "status", "deployment/web")
            table = kubectl("get", "pods", "--chunk-size=2")
            expect(table.count("Running") == 4 and "invalid" not in table, table)
            equal(select.select([listener], [], [], 0)[0], [])
    finally:
        os.kill(kept["pid"], signal.SIGKILL)
    wait_until(lambda: not os.listdir(shop.home), 2 * STEP_S, "the removal of the copy's files")
