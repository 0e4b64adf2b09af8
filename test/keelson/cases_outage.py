"""Nodes during an outage of the API server."""
import datetime
import json
import os
import pathlib
import signal
import subprocess
import time

from cases_components import pid_of
from cases_delete import expect
from harness.keelson import STEP_S
from harness.processes import wait_until

GRACE_S = 12  # its second half includes one of the node controller's passes, which are 5 s apart


def expect_a_new_grace_period(keelson, fault, seconds):
    """The node never sends a heartbeat."""
    folder = f"{keelson.folder}/cluster"

    def kubectl(*words, body=None):
        done = subprocess.run(["kubectl", f"--kubeconfig={folder}/kubeconfig", *words], input=json.dumps(body), env=keelson.env,
                              text=True, capture_output=True, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def node(part):
        return kubectl("get", "--raw=/api/v1/nodes/n").get(part, {})

    def timed_out_at():
        return [datetime.datetime.fromisoformat(condition["lastTransitionTime"]).timestamp()
                for condition in node("status").get("conditions", ()) if condition["status"] == "Unknown"]

    keelson.start(folder, f"--extra-config=controller-manager.node-monitor-grace-period={GRACE_S}s")
    kubectl("create", "--raw=/api/v1/nodes", "-f-", body={
        "metadata": {"name": "n", "labels": {"kubernetes.io/os": "linux"}},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
    wait_until(lambda: "beta.kubernetes.io/os" in node("metadata").get("labels", ()), STEP_S, "the node controller's label")
    server, manager = pid_of(folder, "kube-apiserver"), pid_of(folder, "kube-controller-manager")
    supervisor = int(pathlib.Path(f"/proc/{server}/stat").read_text(encoding="ascii").split()[3])
    os.kill(supervisor, signal.SIGSTOP)
    try:
        os.kill(server, fault)
        time.sleep(seconds)
    finally:
        ended = int(time.time())
        os.kill(server, signal.SIGCONT)
        os.kill(supervisor, signal.SIGCONT)
    after_s = min(wait_until(timed_out_at, 2 * STEP_S, "the node's timeout", 0.5)) - ended
    expect(after_s >= GRACE_S, f"the node timed out {after_s} s after the outage")
    expect(pid_of(folder, "kube-controller-manager") == manager, "the controller manager was restarted")


def case_outage_by_a_crash(keelson):
    expect_a_new_grace_period(keelson, signal.SIGKILL, 7)


def case_outage_by_a_hang(keelson):
    expect_a_new_grace_period(keelson, signal.SIGSTOP, 16)
