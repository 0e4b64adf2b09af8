"""The history of a local cluster."""
import os

from harness.keelson import Keelson
from harness.kubectl import Kubectl, needs_kubectl


@needs_kubectl
def case_history_restores_a_config_map(keelson: Keelson) -> None:
    """It was edited and deleted, and then the cluster was restarted."""
    folder = f"{keelson.folder}/cluster"
    kubectl = Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")

    def history(*words: str) -> str:
        return str(keelson.run("history", *words, KUBECONFIG=f"{folder}/kubeconfig"))

    keelson.start(folder)
    kubectl("create", "configmap", "app", "--from-literal=mode=good")
    edit = kubectl("patch", "configmap/app", '-p={"data":{"mode":"bad"}}', "-o=jsonpath={.metadata.resourceVersion}")
    kubectl("delete", "configmap/app")
    keelson.run("stop", "--dir", folder)
    keelson.start(folder)
    text = history("-n", "default")
    assert f'update configmaps/app in default by kubectl-patch  (revision {edit})\n    data.mode: "good" -> "bad"\n' in text, text
    assert "delete configmaps/app in default  (" in text and "Changes from" not in text, text
    for revision, mode in ("last", "bad"), (edit, "good"):
        manifest = history("cm/app", "--before", revision)
        assert kubectl("apply", "-f-", "-o=jsonpath={.data.mode}", stdin=manifest) == mode
    keelson.run("delete", "--dir", folder)
    assert not os.path.exists(folder)
