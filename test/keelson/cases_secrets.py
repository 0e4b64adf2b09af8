"""Secrets in the store of a local cluster."""
import base64
import json
import os
import pathlib
import shutil

from cases_components import arguments, kvctl
from harness.keelson import STEP_S, Keelson
from harness.kubectl import Kubectl
from harness.processes import wait_until

FLAG = "--extra-config=apiserver.encryption-provider-config"
TOKEN = """{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
 metadata: {name: token, annotations: {kubernetes.io/service-account.name: robot}}}"""


def is_encrypted(keelson: Keelson, folder: str, name: str) -> bool:
    stored = json.loads(kvctl(keelson, folder, "get", "-w=json", f"/registry/secrets/default/{name}"))["kvs"][0]["value"]
    return base64.b64decode(stored).startswith(b"k8s:enc:secretbox:")


def case_secrets_are_encrypted_by_default(keelson: Keelson) -> None:
    """Plain ones stay readable, controllers see encrypted ones, and the key moves with the directory."""
    if not shutil.which("kubectl"):
        print("skipped: case_secrets_are_encrypted_by_default needs kubectl")
        return
    folder, manifest = f"{keelson.folder}/cluster", pathlib.Path(keelson.folder, "secret.yaml")

    def kubectl(*words: str) -> str:
        return Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")(*words)

    keelson.start(folder, f"{FLAG}=")
    kubectl("create", "secret", "generic", "old", "--from-literal=a=b")
    keelson.run("stop", "--dir", folder)
    keelson.start(folder, f"{FLAG}-")
    assert os.stat(f"{folder}/pki/keelson-encryption.yaml").st_mode & 0o777 == 0o600
    kubectl("create", "serviceaccount", "robot")
    manifest.write_text(f"---\n{TOKEN}", encoding="ascii")
    kubectl("create", "-f", str(manifest))
    wait_until(lambda: kubectl("get", "secret/token", "-o=jsonpath={.data.token}"), STEP_S, "the token")
    assert is_encrypted(keelson, folder, "token") and not is_encrypted(keelson, folder, "old")
    manifest.write_text(kubectl("get", "secret/old", "-o=json"), encoding="ascii")
    kubectl("replace", "-f", str(manifest))
    assert is_encrypted(keelson, folder, "old")

    keelson.run("stop", "--dir", folder)
    folder = shutil.move(folder, f"{keelson.folder}/moved")
    assert "warning" not in keelson.start(folder)
    assert kubectl("get", "secret/old", "-o=jsonpath={.data.a}") == "Yg=="
    kubectl("delete", "serviceaccount", "robot")
    wait_until(lambda: kubectl("get", "secrets", "-o=name") == "secret/old\n", STEP_S, "the deletion of the token")

    keelson.run("stop", "--dir", folder)
    own = shutil.move(f"{folder}/pki/keelson-encryption.yaml", keelson.folder)
    for _ in range(2):
        assert "keelson-encryption.yaml is missing" in keelson.start(folder, status=1)
    shutil.copy(own, f"{folder}/pki")
    assert "unless yours has its key" in keelson.start(folder, f"{FLAG}={own}")
    assert f"--encryption-provider-config={own}" in arguments(folder, "kube-apiserver")
