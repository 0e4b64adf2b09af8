"""keelson dashboard on clusters of `keelson start`: components, the store, and who may see it."""
import json
import os
import shutil
import signal
from base64 import b64decode
from typing import Any

from cases_components import kvctl, pid_of
from cases_dashboard import config, dashboard
from harness.dashboard import Dashboard, lines
from harness.keelson import STEP_S, Keelson, free_row
from harness.processes import wait_until

DEFAULT = "/k8s/api/v1/namespaces/default"
RBAC = "/k8s/apis/rbac.authorization.k8s.io/v1"
SECRET = "/registry/secrets/default/s"


def refuses_contents(d: Dashboard, status: int) -> None:
    for path in ("keys", "value", "watch"):
        d.get(f"/console/store/{path}", status, key=SECRET, reveal="1")
    d.get("/console/store", status)


def check_contents(d: Dashboard, stored: bytes = b"private") -> None:
    """Holds for Kubernetes with etcd, too."""
    with d.stream("/console/store/watch?prefix=/registry/secrets/") as store, \
            d.stream(f"{DEFAULT}/secrets?watch=1&resourceVersion=0", protocols="keelson.stream, keelson.table") as api:
        changes = map(json.loads, lines(store))
        assert next(changes)["type"] == "READY"
        made = d.post(f"{DEFAULT}/secrets", {"metadata": {"name": "s"}, "stringData": {"a": "private" * 20000}})
        assert json.loads(next(lines(api)))["object"]["rows"][0]["cells"][0] == "s"
        hidden, shown = d.get("/console/store/value", key=SECRET), d.get("/console/store/value", key=SECRET, reveal="1")
        assert hidden["hidden"] and hidden["value"] is None
        assert made["data"]["a"] in shown["value"] if shown["encoding"] == "text" else stored in b64decode(shown["value"])
        assert next(changes) == {"type": "PUT", "key": SECRET, "version": 1, "size": shown["size"],
                                 "revision": int(made["metadata"]["resourceVersion"])}
        assert d.open(f"{DEFAULT}/secrets/s", "DELETE").status == 200 and next(changes)["type"] == "DELETE"
    d.get("/console/store/value", 404, key=SECRET)

    prefix = "/registry/podtemplates/"
    names = [f"t{i:03}" for i in range(230)]
    for name in names:
        d.post(f"{DEFAULT}/podtemplates",
               {"metadata": {"name": name}, "template": {"spec": {"containers": [{"name": "a", "image": "a"}]}}})
    counts = {entry["key"]: entry.get("count") for entry in d.get("/console/store/keys", prefix="/registry/")["entries"]}
    assert (counts[prefix], counts["/registry/namespaces/"], counts["/registry/priorityclasses/"]) == (230, 4, 2), counts
    first = d.get("/console/store/keys", prefix=f"{prefix}default/")
    second = d.get("/console/store/keys", 200, **{"prefix": f"{prefix}default/", "from": first["next"]})
    assert [entry["key"][-4:] for entry in first["entries"] + second["entries"]] == names
    assert (first["count"], second["next"]) == (230, None)


def case_dashboard_store(keelson: Keelson) -> None:
    def measured() -> Any:
        found = d.components()
        return all(part["health"] == "ok" and part["memoryBytes"] for kind, part in found.items() if kind != "dns") and found

    folder = f"{keelson.folder}/c"
    keelson.start(folder)
    with dashboard(keelson, KUBECONFIG=f"{folder}/kubeconfig") as d:
        check_contents(d, b"k8s:enc:secretbox:")
        kvctl(keelson, folder, "put", os.fsdecode(b'odd"\xff'), "a")
        assert d.get("/console/store/keys", prefix="odd")["entries"][0]["key"] == 'odd"\ufffd'
        before = wait_until(measured, STEP_S, "the metrics of the control plane", 0.2)
        for kind in ("apiserver", "scheduler", "controller-manager"):
            with open(f"/proc/{pid_of(folder, f'kube-{kind}')}/statm", encoding="ascii") as file:
                resident = int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
            assert 0.7 < before[kind]["memoryBytes"] / resident < 1.4, before
        assert 230 < before["apiserver"]["requests"] < wait_until(measured, STEP_S, "metrics", 0.2)["apiserver"]["requests"]
        assert d.components("/console/node", name="minikube")["runtime"]["reason"] == "the node is simulated"
        d.get("/console/node", 400, name="../secrets")

        d.post(f"{DEFAULT}/serviceaccounts", {"metadata": {"name": "u"}})
        token = d.post(f"{DEFAULT}/serviceaccounts/u/token", {"spec": {}})["status"]["token"]
        theirs = config(keelson, d.get("/console/info")["server"], {"token": token}, **{"certificate-authority": "c/pki/ca.crt"})
        with dashboard(keelson, f"--dir={folder}", theirs) as user:
            user.stream(f"{DEFAULT}/secrets?watch=1", 403)
            refuses_contents(user, 403)
            assert not any(component["memoryBytes"] for component in user.components().values())
            for role in ("view", "cluster-admin"):
                d.post(f"{RBAC}/clusterrolebindings", {
                    "metadata": {"name": f"u-{role}"}, "roleRef": {"kind": "ClusterRole", "name": role},
                    "subjects": [{"kind": "ServiceAccount", "name": "u", "namespace": "default"}]})
            wait_until(lambda: user.open("/console/store/keys").status == 200, STEP_S, "the new rights")
            d.open(f"{RBAC}/clusterrolebindings/u-cluster-admin", "DELETE")
            wait_until(lambda: user.open(f"{DEFAULT}/secrets").status == 403, STEP_S, "the loss of the rights")
            refuses_contents(user, 403)


def case_dashboard_store_of_another_cluster(keelson: Keelson) -> None:
    """Even if it is a copy, with the same certificates and objects."""
    folder, copy = f"{keelson.folder}/c", f"{keelson.folder}/copy"

    def with_store_of(cluster: str) -> Dashboard:
        url = kvctl(keelson, cluster, "endpoint", "status").split(",")[0]
        pki = f"{cluster}/pki/store"
        return dashboard(keelson, f"--dir={folder}", f"--etcd-servers={url}", f"--etcd-cafile={pki}/ca.crt",
                         f"--etcd-certfile={pki}/client.crt", f"--etcd-keyfile={pki}/client.key")

    keelson.start(folder)
    with dashboard(keelson, f"--dir={folder}") as d:
        keelson.run("stop", "--dir", folder)
        d.get("/console/store/keys", 502)
        shutil.copytree(folder, copy, ignore=shutil.ignore_patterns("run"))
        keelson.run("start", "--dir", folder)
        keelson.start(copy)
        for i in range(100):
            d.post(f"{DEFAULT}/configmaps", {"metadata": {"name": f"c{i}"}})
        assert d.get("/console/store")["members"][0]["embedded"]
    with with_store_of(folder) as own, with_store_of(copy) as other:
        assert own.get("/console/store/keys", prefix="/registry/configmaps/default/c")["count"] == 100
        refuses_contents(other, 404)


def case_dashboard_members(keelson: Keelson) -> None:
    folder, quota = f"{keelson.folder}/c", 8 << 20

    def settled(failing: set[str]) -> Any:
        """The leader, once just these members are failing."""
        members = d.get("/console/store")["members"]
        return ({m["name"] for m in members if m["health"] == "failing"} == failing and len(members) == 3
                and all(m["lag"] == (None if m["name"] in failing else 0) for m in members)
                and next(m for m in members if m["leader"]))

    def fill() -> Any:
        d.open(f"{DEFAULT}/configmaps", "POST", {"metadata": {"generateName": "c"}, "data": {"a": os.urandom(500000).hex()}}).read()
        return d.get("/console/store")["alarms"]

    keelson.start(folder, "--nodes=3", f"--store-port={free_row(6)}", f"--extra-config=store.quota-backend-bytes={quota}")
    with dashboard(keelson, KEELSON_HOME=folder) as d:
        old = wait_until(lambda: settled(set()), STEP_S, "a leader", 0.2)
        assert 0 < old["usedBytes"] <= old["sizeBytes"] < old["quotaBytes"] == quota and old["requests"] > 0, old
        assert not d.get("/console/store")["alarms"]
        pid = pid_of(folder, old["name"])
        os.kill(pid, signal.SIGSTOP)
        try:
            assert wait_until(lambda: settled({old["name"]}), 3 * STEP_S, "another leader", 0.2)["term"] > old["term"]
        finally:
            os.kill(pid, signal.SIGCONT)
        alarm = wait_until(fill, STEP_S, "an alarm", 0.1)[0]
        assert alarm["alarm"] == "NOSPACE" and alarm["member"].startswith("etcd-"), alarm
