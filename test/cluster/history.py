"""The phase for `keelson history`."""
from cluster.cluster import DATA, until
from cluster.scene import Scene


def history(scene: Scene) -> None:
    """Every server has recorded a deleted ConfigMap, which can be applied again."""
    scene.kubectl("create", "configmap", "gone", "--from-literal=mode=kept")
    scene.kubectl("delete", "configmap", "gone")
    scene.apply(scene.server.run("keelson", "history", "cm/gone", "--before=last", "--kubeconfig=/etc/keelson/admin.conf"))
    assert scene.get("/api/v1/namespaces/default/configmaps/gone")["data"] == {"mode": "kept"}
    scene.kubectl("delete", "configmap", "gone")
    for server in scene.servers:
        until(lambda: server.ask("grep", "-rqaF", "configmaps/default/gone", f"{DATA}/history").returncode == 0, "the record")
