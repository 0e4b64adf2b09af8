"""A cluster that runs for longer than its certificates last."""
import glob
import json
import os
import shutil
import subprocess

from cases_delete import expect
from harness.clock import Clock
from harness.keelson import STEP_S
from harness.processes import wait_until


def case_certificates_are_renewed(keelson):
    """The cluster starts 400 days ago, and its clock then jumps to today: every certificate has expired."""
    def kubectl(config, *words):
        done = subprocess.run(["kubectl", f"--kubeconfig={config}", *words], env=keelson.env, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=STEP_S, check=False)
        return done.stdout if done.returncode == 0 else ""

    def pids():
        return subprocess.run(["cat", *sorted(glob.glob(f"{folder}/run/*.pid"))], capture_output=True, check=True).stdout

    def runs():
        pods = json.loads(kubectl(merged, "get", "pods", "-o", "json") or '{"items": []}')["items"]
        return [pod["status"]["phase"] for pod in pods] == ["Running"]

    folder, merged = f"{keelson.folder}/cluster", f"{keelson.env['HOME']}/.kube/config"
    clock = Clock(os.path.dirname(keelson.program), keelson.folder, -400)
    if not clock.is_usable() or not shutil.which("kubectl"):
        print("skipped: needs kubectl, and a build in which the clock can be set")
        return
    keelson.start(folder, "--merge", "--hollow", "1", **clock.environment)
    before = pids()
    expect(not kubectl(merged, "get", "nodes"), "the certificates are still valid")
    clock.set(0)
    wait_until(lambda: kubectl(f"{folder}/kubeconfig", "create", "deployment", "a", "--image=a"), STEP_S, "the kubeconfig", 1)
    wait_until(runs, 2 * STEP_S, "a pod", 1)
    for certificate in glob.glob(f"{folder}/pki/**/*.crt", recursive=True):
        subprocess.run(["openssl", "x509", "-in", certificate, "-checkend", str(300 * 24 * 3600)], capture_output=True, check=True)
    expect(pids() == before, "a program was restarted")
