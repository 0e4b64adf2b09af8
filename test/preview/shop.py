"""A small cluster that stands still, and an ordinary user who previews changes to it."""
import base64
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from harness.checks import equal, expect
from harness.control_plane import ControlPlane
from harness.files import read_file, write_file, write_json
from harness.kube import ApiServer
from harness.processes import STEP_S, complaint, wait_until

CORE = "/api/v1/namespaces/shop"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
PASSWORD = base64.b64encode(b"open sesame!").decode()
NOBODY = 65534


def thing(api_version: str, kind: str, name: str, **fields: Any) -> Any:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def deployment(name: str = "web", image: str = "web:1", replicas: int = 2, **pod: Any) -> Any:
    container = {"name": "c", "image": image, "envFrom": [{"secretRef": {"name": "login"}}]}
    return thing("apps/v1", "Deployment", name, spec={
        "replicas": replicas, "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], **pod}}})


def names(entries: Any, kind: str) -> list[str]:
    return sorted(entry["name"] for entry in entries if entry["kind"] == kind)


def notes(report: Any) -> str:
    return "\n".join(note["message"] for note in report["notes"])


class Shop:
    def __init__(self, bindir: str, server: ApiServer, folder: str) -> None:
        self.bindir, self.server, self.folder = bindir, server, folder
        self.home = f"{folder}/home"  # the only place of the test's in which the user can write
        os.mkdir(self.home)
        os.chmod(self.home, 0o777)
        shutil.copy(f"{bindir}/keelson", folder)  # the user may be unable to reach the build
        self.env = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS") or name == "PATH"}
        self.env |= {"HOME": self.home, "TMPDIR": self.home, "KUBECONFIG": self.kubeconfig("admin")}

    def write(self, name: str, content: Any) -> str:
        os.makedirs(os.path.dirname(f"{self.folder}/{name}"), exist_ok=True)
        write_file(f"{self.folder}/{name}", content if isinstance(content, (str, bytes)) else json.dumps(content))
        return name

    def kubeconfig(self, token: str, url: str = "", authority: str = "") -> str:
        ca = base64.b64encode(read_file(authority or f"{self.server.pki}/ca.crt").encode()).decode()
        cluster = {"server": url or f"https://127.0.0.1:{self.server.port}", "certificate-authority-data": ca}
        return self.write("other.conf" if url else f"{token}.conf", {
            "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u", "namespace": "shop"}}],
            "clusters": [{"name": "c", "cluster": cluster}], "users": [{"name": "u", "user": {"token": token}}]})

    def run(self, *args: str, status: int = 0, stdin: str = "", **env: str) -> str:
        """Returns the report, or the errors if there is none. No file may be left behind."""
        user: Any = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        done = subprocess.run([f"{self.folder}/keelson", "preview", *args], cwd=self.folder, env=self.env | env, input=stdin,
                              encoding="utf-8", capture_output=True, timeout=8 * STEP_S, check=False, **user)
        expect(done.returncode == status and not complaint(done.stderr), f"{args}: {done.returncode}\n{done.stdout}{done.stderr}")
        if "--keep" not in args:
            equal(os.listdir(self.home), [])
        equal(done.stdout == "", status in (1, 2))
        return str(done.stdout or done.stderr)

    def report(self, *args: str, **more: Any) -> Any:
        return json.loads(self.run(*args, "--output=json", **more))

    def fails(self, cause: str, *args: str, status: int = 1, **more: Any) -> None:
        said = self.run(*args, status=status, **more)
        expect(cause in said, f"{args}: {cause!r} is not in {said!r}")

    @contextlib.contextmanager
    def having(self, *objects: tuple[str, Any]) -> Iterator[None]:
        for path, value in objects:
            self.server.create(path, value)
        yield
        for path, value in objects:
            self.server.must("DELETE", f"{path}/{value['metadata']['name']}")


def fill(server: ApiServer) -> None:
    secret = thing("v1", "Secret", "login", data={"password": PASSWORD})
    secret["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(secret)}
    size = {"storage": "1Gi"}
    server.create("/api/v1/namespaces", thing("v1", "Namespace", "shop"))
    server.create(f"{CORE}/secrets", secret)
    server.create(f"{CORE}/services", thing("v1", "Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}))
    server.create("/api/v1/persistentvolumes", thing("v1", "PersistentVolume", "disk", spec={
        "capacity": size, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}))
    server.create(f"{CORE}/persistentvolumeclaims", thing("v1", "PersistentVolumeClaim", "data", spec={
        "resources": {"requests": size}, "accessModes": ["ReadWriteOnce"]}))
    server.create(f"{RBAC}/namespaces/shop/rolebindings", {
        "metadata": {"name": "clerk"}, "roleRef": {"kind": "ClusterRole", "name": "clerk"},
        "subjects": [{"kind": "User", "name": "clerk"}]})
    server.create(f"{RBAC}/clusterroles", {"metadata": {"name": "clerk"}, "rules": [
        {"apiGroups": ["", "apps"], "verbs": ["list"], "resources": ["pods", "services", "deployments", "replicasets"]}]})
    for name in "abcde":
        server.create(f"{CORE}/configmaps", thing("v1", "ConfigMap", name))
    for node in server.must("GET", "/api/v1/nodes")["items"]:
        server.must("PATCH", f"/api/v1/nodes/{node['metadata']['name']}",
                    {"metadata": {"labels": {"topology.kubernetes.io/zone": "east"}}})
    web = "/apis/apps/v1/namespaces/shop/deployments"
    server.create(web, deployment())
    wait_until(lambda: server.must("GET", f"{web}/web")["status"].get("availableReplicas") == 2 and
               server.must("GET", f"{CORE}/persistentvolumeclaims/data")["status"]["phase"] == "Bound" and
               server.call("GET", f"{CORE}/configmaps/kube-root-ca.crt")[0] == 200, 4 * STEP_S, "the shop")


@contextlib.contextmanager
def open_shop(bindir: str) -> Iterator[Shop]:
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="keelson-test-", dir="/var/tmp") as folder:
        os.chmod(folder, 0o755)
        tokens = write_file(f"{folder}/tokens", "admin,boss,1,system:masters\naudited,audited,2,system:masters\nclerk,clerk,3\n")
        policy = write_json(f"{folder}/policy", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy",
                                                 "rules": [{"level": "Metadata", "users": ["audited"]}]})
        flags = f"--token-auth-file={tokens}", f"--audit-policy-file={policy}", f"--audit-log-path={folder}/audit"
        with ControlPlane(bindir, api_flags=flags) as plane:
            fill(plane.server)
            while plane.parts:
                process = plane.parts.popitem()[1]
                process.kill()
                process.wait()
            yield Shop(bindir, plane.server, folder)
