"""`keelson save`, and copies of what it has saved."""
import base64
import json
import os
import pathlib
import shutil
import signal
import subprocess

from harness.checks import equal, expect
from harness.keelson import free_row
from harness.kubectl import Kubectl, needs_kubectl
from harness.processes import STEP_S, wait_until

DEFINITION = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "widgets.a.test"},
              "spec": {"group": "a.test", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}, "versions": [
                  {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}


def kubectl_of(folder):
    return Kubectl(f"{folder}/kubeconfig", f"--cache-dir={folder}.cache")


@needs_kubectl
def case_copies_are_whole_and_independent(keelson):
    original, first, second = (f"{keelson.folder}/{name}" for name in ("original", "first", "second"))
    keelson.start(original, "--hollow=1", "--extra-config=apiserver.service-node-port-range=20000-20000")
    kubectl = kubectl_of(original)
    kubectl("create", "-f-", stdin=json.dumps(DEFINITION))
    kubectl("wait", "--for=condition=Established", "crd/widgets.a.test")
    kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "a.test/v1", "kind": "Widget", "metadata": {"name": "w"}}))
    kubectl("create", "secret", "generic", "s", "--from-literal=a=secret")
    kubectl("create", "deployment", "d", "--image=i")
    keelson.run("save", "--dir", original, "cache/saved")
    kubectl("create", "configmap", "later")  # it runs again

    shutil.move(f"{keelson.folder}/cache/saved", f"{keelson.folder}/moved")
    keelson.started += [first, second]
    starts = [subprocess.Popen([keelson.program, "start", "--dir", folder, "--from=moved"], cwd=keelson.folder, env=keelson.env,
                               stdout=subprocess.DEVNULL) for folder in (first, second)]
    equal([process.wait() for process in starts], [0, 0])
    kubectl_of(first)("delete", "widget/w", "secret/s")
    keelson.run("delete", "--dir", original)
    kubectl = kubectl_of(second)
    equal(kubectl.names("widgets,configmaps", "--field-selector=metadata.name!=kube-root-ca.crt"), {"widget.a.test/w"})
    equal(base64.b64decode(kubectl("get", "secret/s", "-o=jsonpath={.data.a}")), b"secret")
    equal(kubectl("create", "service", "nodeport", "n", "--tcp=80", "-o=jsonpath={..nodePort}"), "20000")
    kubectl("scale", "deployment/d", "--replicas=3")
    kubectl("rollout", "status", "deployment/d", f"--timeout={4 * STEP_S:.0f}s")

    keelson.run("stop", "--dir", first)
    expect("keelson delete first" in keelson.run("start", "--dir", first, "--from=moved", status=1), "it has data of its own")
    keelson.run("save", "--dir", first, "moved")  # a stopped cluster, over an earlier one
    equal(keelson.run("run", "--from=moved", "--", "kubectl", "get", "widgets", "-o=name"), "")
    keelson.run("delete", "--dir", first)
    expect(not os.path.exists(first), "a copy is deleted whole")


@needs_kubectl
def case_a_copy_is_not_mistaken_for_the_original(keelson):
    original, copy = f"{keelson.folder}/original", f"{keelson.folder}/copy"
    port = f"--port={free_row(2)}"
    keelson.start(original, port, "--hollow=3")
    keelson.run("stop", "--dir", original)
    keelson.run("save", "--dir", original, "saved")
    keelson.started.append(copy)
    for flag, had in ("--hollow=1", "--hollow 3"), ("--name=other", "--name minikube"):
        expect(f"which has {had}" in keelson.run("start", "--dir", copy, "--from=saved", flag, status=1), flag)
    keelson.run("start", "--dir", copy, "--from=saved", port)
    expect("certificate" in keelson.run("history", f"--kubeconfig={original}/kubeconfig", status=1), "the original's kubeconfig")
    ca = pathlib.Path(copy, "pki/ca.crt").read_text().strip()
    wait_until(lambda: kubectl_of(copy)("get", "configmap/kube-root-ca.crt", r"-o=jsonpath={.data.ca\.crt}").strip() == ca,
               STEP_S, "the copy's CA")
    expect("--from is not used" in keelson.run("start", "--dir", copy, "--from=saved", "--unless-running"), "it runs")
    keelson.run("stop", "--dir", copy)
    expect("the last start had --hollow 3" in keelson.run("start", "--dir", copy, "--hollow=1"), "an ordinary start warns")


def case_what_cannot_be_saved_or_copied(keelson):
    folder, copy, saved = f"{keelson.folder}/cluster", f"{keelson.folder}/copy", pathlib.Path(keelson.folder, "saved")

    def refused(reason):
        said = keelson.run("start", "--dir", copy, "--from", str(saved), status=1)
        expect(reason in said and not os.path.exists(copy), said)

    keelson.start(folder)
    refused("is not a folder of keelson save")
    expect("overlaps" in keelson.run("save", "--dir", folder, keelson.folder, status=1), "the folder above it")
    keelson.run("save", "--dir", folder, str(saved))
    (saved / "notes").write_text("mine")
    expect("other files" in keelson.run("save", "--dir", folder, str(saved), status=1) and (saved / "notes").exists(), "notes")

    keelson.started.append(copy)
    keelson.run("start", "--dir", copy, "--from", str(saved), "--extra-config=apiserver.no-such-flag=1", status=1)
    expect("was not finished" in keelson.run("start", "--dir", copy, status=1), "a copy that has never started")
    keelson.run("start", "--dir", copy, "--from", str(saved))
    keelson.run("delete", "--dir", copy)

    index = json.loads((saved / "keelson-saved.json").read_text())
    for changes, reason in ({"format": 2}, "later release"), ({"files": {**index["files"], "../x": 0}}, "not a file of a cluster"):
        (saved / "keelson-saved.json").write_text(json.dumps({**index, **changes}))
        refused(reason)
    (saved / "keelson-saved.json").write_text(json.dumps(index))
    next(saved.glob("store/wal/*.wal")).unlink()
    refused("is incomplete")

    keelson.start(f"{folder}3", "--nodes=3", f"--store-port={free_row(6)}")
    expect("--nodes 3 cannot be saved" in keelson.run("save", "--dir", f"{folder}3", "other", status=1), "a store cluster")


def case_the_cluster_resumes_if_save_is_killed(keelson):
    folder = f"{keelson.folder}/cluster"
    keelson.start(folder)
    scheduler = int(pathlib.Path(folder, "run/kube-scheduler.pid").read_text().split()[0])
    os.kill(scheduler, signal.SIGSTOP)  # so that the pause does not begin
    with subprocess.Popen([keelson.program, "save", "--dir", folder, f"{keelson.folder}/saved"], env=keelson.env) as save:
        wait_until(lambda: not os.path.exists(f"{folder}/run/kube-apiserver.pid"), 4 * STEP_S, "the API server's end")
        save.kill()
    os.kill(scheduler, signal.SIGCONT)
    expect("already running" in keelson.run("start", "--dir", folder, "--unless-running"), "it is ready again")
    keelson.run("status", "--dir", folder)
