"""Options of `keelson start`."""
import base64
import json
import os
import pathlib
import shutil
import signal
import subprocess

from cases_delete import expect
from harness.bench import listens
from harness.keelson import STEP_S, free_row
from harness.kubectl import Kubectl
from harness.processes import wait_until


def case_chosen_ports(keelson):
    """The API server and the store answer there, also after a start without the options."""
    folder, port, store_port = f"{keelson.folder}/cluster", free_row(4), free_row(2)
    pki = f"{folder}/pki/store"
    keelson.started.append(folder)
    for options in (["--port", str(port), "--store-port", str(store_port), "--machines", "0"], []):
        keelson.run("start", "--dir", folder, "--hollow", "0", *options)
        expect(not os.path.exists(f"{folder}/logs/node-1.log"), "--machines 0 is kept")
        expect(f"https://127.0.0.1:{port}" in keelson.run("kubeconfig", "--dir", folder) and listens("127.0.0.1", port), "port")
        keys = subprocess.run([f"{os.path.dirname(keelson.program)}/kvctl", f"--endpoints=https://127.0.0.1:{store_port}",
                               f"--cacert={pki}/ca.crt", f"--cert={pki}/client.crt", f"--key={pki}/client.key",
                               f"--dial-timeout={STEP_S:g}s", f"--command-timeout={STEP_S:g}s", "get", "--prefix", "--keys-only",
                               "/registry/namespaces/"], capture_output=True, text=True, check=False)
        expect("/registry/namespaces/default" in keys.stdout, keys)
        keelson.run("stop", "--dir", folder)
        expect(not listens("127.0.0.1", port) and not listens("127.0.0.1", store_port), "the ports are another program's")


def case_foreground(keelson):
    """The command stays while the cluster runs, and Ctrl-C stops both."""
    folder, port = f"{keelson.folder}/cluster", free_row(6)
    keelson.started.append(folder)
    with subprocess.Popen([keelson.program, "start", "--foreground", "--dir", folder, "--port", str(port), "--store-port",
                           str(port + 4), "--machines", "0", "--hollow", "0"], env=keelson.env, stdout=subprocess.PIPE, text=True,
                          start_new_session=True) as process:
        try:
            expect("Ctrl-C stops it.\n" in process.stdout, "it has ended")
            expect("apiserver: Running" in keelson.run("status", "--dir", folder) and process.poll() is None, "status")
        finally:
            os.killpg(process.pid, signal.SIGINT)  # as a terminal does
        expect(process.wait(4 * STEP_S) == 0, process.returncode)
    expect("host: Stopped" in keelson.run("status", "--dir", folder, status=7) and not listens("127.0.0.1", port), "it still runs")


def case_restart(keelson):
    """Every server is a new process afterwards. Programs from another directory would not be used, so they refuse."""
    folder = f"{keelson.folder}/cluster"

    def pids():
        return {path.stem: path.read_text() for path in pathlib.Path(folder, "run").glob("*.pid")}

    keelson.start(folder, "--nodes=3", f"--store-port={free_row(6)}", "--hollow=1")
    before = pids()
    other = subprocess.run([shutil.copy(keelson.program, keelson.folder), "restart", "--dir", folder], capture_output=True,
                           text=True, check=False)
    expect(other.returncode == 1 and f"not those in {keelson.folder}" in other.stderr and pids() == before, other)
    keelson.run("restart", "--dir", folder)
    after = pids()
    expect(len(before) == 8 and all(old != after[name] and "ready" in after[name] for name, old in before.items()), (before, after))
    keelson.run("stop", "--dir", folder)
    expect("is not running" in keelson.run("restart", "--dir", folder, status=1), "a stopped cluster")


def case_envtest_names_an_unusable_directory(keelson):
    expect("/dev/null/assets: Not a directory" in keelson.run("envtest", "--dir=/dev/null/assets", status=1), "the reason")


def case_leader_election(keelson):
    """Off, since its renewals would be most of what an idle cluster writes; a kept variable turns it on."""
    folder, port = f"{keelson.folder}/cluster", free_row(2)
    pki = f"{folder}/pki/store"

    def leases():
        return subprocess.run([f"{os.path.dirname(keelson.program)}/kvctl", f"--endpoints=https://127.0.0.1:{port}",
                               f"--cacert={pki}/ca.crt", f"--cert={pki}/client.crt", f"--key={pki}/client.key",
                               f"--dial-timeout={STEP_S:g}s", f"--command-timeout={STEP_S:g}s", "get", "--prefix", "-w=json",
                               "/registry/leases/kube-system/kube-"], capture_output=True, text=True, check=True).stdout

    for variables in {"KEELSON_SCHEDULER_LEADER_ELECT": "true"}, {}:
        keelson.start(folder, "--store-port", str(port), **variables)
        first = json.loads(wait_until(lambda: '"kvs"' in leases() and leases(), STEP_S, "a lease"))["kvs"]
        wait_until(lambda first=first: json.loads(leases())["kvs"] != first, STEP_S, "its renewal")
        keys = [base64.b64decode(kv["key"]) for kv in json.loads(leases())["kvs"]]
        expect(keys == [b"/registry/leases/kube-system/kube-scheduler"], keys)
        keelson.run("stop", "--dir", folder)


def case_encrypted_secrets(keelson):
    """Controllers go on after the first encrypted object, and start when there is one."""
    if not shutil.which("kubectl"):
        print("skipped: case_encrypted_secrets needs kubectl")
        return
    folder, config = f"{keelson.folder}/cluster", f"{keelson.folder}/encryption.json"
    with open(config, "w", encoding="ascii") as f:
        json.dump({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [
            {"resources": ["secrets"], "providers": [{"secretbox": {"keys": [{"name": "a", "secret": "A" * 43 + "="}]}}]}]}, f)

    kubectl = Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")
    for name, variables in ("first", {"KEELSON_APISERVER_ENCRYPTION_PROVIDER_CONFIG": config}), ("second", {}):
        keelson.start(folder, **variables)
        expect(kubectl("get", "secrets", "-o=name") == ("" if variables else "secret/first\n"), "the kept variable")
        kubectl("create", "secret", "generic", name, "--from-literal=a=b")
        kubectl("create", "deployment", name, "--image=image")
        wait_until(lambda name=name: kubectl("get", "pods", "-o=name", f"-l=app={name}"), STEP_S, "a pod of the deployment")
        keelson.run("stop", "--dir", folder)
