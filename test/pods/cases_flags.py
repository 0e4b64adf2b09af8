"""Flags of the kubelet whose effect needs a node: drop-in files, credential providers, narrow rights."""
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import ssl
import tempfile

from cases_images import PORT, private_registry
from cases_takeover import script, use_kubelet
from space import alone, container, equal, slow

HEAD = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
PROVIDER = """#!/bin/sh
request=$(cat)
echo "$request" >>{folder}/$1.log
case $1 in
fails) echo "no credentials today" >&2; exit 1 ;;
hangs) echo $$ >{folder}/pid; exec sleep 100000 ;;
garbage) echo hunter2 ;;
large) head -c 5000000 /dev/zero ;;
noisy) head -c 5000000 /dev/zero >&2; exec sleep 600 ;;
*) echo '{{"apiVersion": "credentialprovider.kubelet.k8s.io/v1", "kind": "CredentialProviderResponse",
           "cacheKeyType": "Registry", "auth": {{"localhost:{port}": {{"username": "reader", "password": "'$PASSWORD'"}}}}}}' ;;
esac
"""


@contextlib.contextmanager
def kubelet_with(s, *flags):
    """On the first node."""
    program = shutil.copy(os.path.realpath(f"{s.cluster.bindir}/kubelet"), tempfile.mkdtemp())
    try:
        use_kubelet(s, 0, script(f'#!/bin/sh\nexec {program} "$@" {" ".join(flags)}\n'))
        s.wait(lambda: s.api("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/healthz")[0] == 200, "the kubelet")
        yield
    finally:
        use_kubelet(s, 0, None)
        os.remove(program)


@alone
def case_drop_in_files(s):
    folder = pathlib.Path(tempfile.mkdtemp())
    (folder / "20").mkdir()
    files = {"10-first.conf": {"maxPods": 50, "podPidsLimit": 500, "evictionHard": {"pid.available": "3"}, "syncFrequency": "9s",
                               "clusterDNS": ["10.96.0.11", "10.96.0.12"], "nodeStatusMaxImages": 7},
             "20/second.conf": {"maxPods": 60, "clusterDNS": ["10.96.0.13"], "syncFrequency": None},
             "30-ignored.yaml": {"maxPods": 70}}
    for name, fields in files.items():
        (folder / name).write_text(json.dumps({**HEAD, **fields}))
    with kubelet_with(s, f"--config-dir={folder}", "--node-status-max-images=8"):
        shown = json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/configz"))["kubeletconfig"]
        equal([shown[name] for name in ("maxPods", "podPidsLimit", "evictionHard", "syncFrequency", "nodeStatusMaxImages")],
              [60, 500, {"memory.available": "100Mi", "pid.available": "3"}, "1m0s", 8])
        equal(s.output("p", container("grep nameserver /etc/resolv.conf"), nodeName=s.cluster.nodes[0]),
              "nameserver 10.96.0.13\n")


def provider(name, pattern, password="", keep="0s"):
    return {"name": name, "apiVersion": "credentialprovider.kubelet.k8s.io/v1", "matchImages": [pattern], "args": [name],
            "defaultCacheDuration": keep, "env": [{"name": "PASSWORD", "value": password}]}


def kubelet_with_providers(s, folder, providers):
    for one in providers:
        (folder / one["name"]).write_text(PROVIDER.format(folder=folder, port=PORT))
        (folder / one["name"]).chmod(0o755)
    (folder / "config.json").write_text(json.dumps({
        "apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": providers}))
    return kubelet_with(s, f"--image-credential-provider-config={folder}/config.json",
                        f"--image-credential-provider-bin-dir={folder}")


@slow
@alone
def case_hanging_credential_provider(s):
    """It is killed after a minute, and the pull uses the other provider's password."""
    folder, host = pathlib.Path(tempfile.mkdtemp()), f"localhost:{PORT}"
    providers = [provider("hangs", host), provider("right", host, "secret")]
    with kubelet_with_providers(s, folder, providers), private_registry(s) as (image, _):
        s.output("p", {"name": "c", "image": image, "imagePullPolicy": "Always"}, nodeName=s.cluster.nodes[0])
        equal(s.cluster.on_node(f"test -e /proc/{int((folder / 'pid').read_text())} || echo gone"), "gone\n")


@alone
def case_credential_providers(s):
    folder = pathlib.Path(tempfile.mkdtemp())

    def requests(name):
        log = folder / f"{name}.log"
        return [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []

    host = f"localhost:{PORT}"
    providers = [
        provider("fails", host), provider("garbage", host), provider("wrong", f"local*:{PORT}", "wrong"),
        *([] if s.is_upstream else [provider("large", host), provider("noisy", host)]),
        provider("right", f"{host}/private", "secret", "1h"), provider("port", "local*"), provider("path", f"{host}/other")]
    with kubelet_with_providers(s, folder, providers), private_registry(s) as (image, _):
        for name in "first", "second":
            s.output(name, {"name": "c", "image": image, "imagePullPolicy": "Always"}, nodeName=s.cluster.nodes[0])
        equal(requests("right"), [{"apiVersion": "credentialprovider.kubelet.k8s.io/v1", "kind": "CredentialProviderRequest",
                                   "image": f"{host}/private/app"}])
        equal([len(requests(name)) for name in ("fails", "garbage", "wrong", "port", "path")], [2, 2, 2, 0, 0])
        logs = s.cluster.on_node("cat /var/log/kubelet.log")
        assert "no credentials today" in logs and "hunter2" not in logs
        if not s.is_upstream:
            equal([logs.count(f"/{name}: wrote more than 4 MiB") for name in ("large", "noisy")], [2, 2])


@alone
def case_narrow_rights(s):
    node = json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}"))
    address = next(item["address"] for item in node["status"]["addresses"] if item["type"] == "InternalIP")
    rbac = "/apis/rbac.authorization.k8s.io/v1"
    tokens = {}
    for right in "pods", "healthz", "configz", "proxy":
        name = {"name": f"{s.name}-{right}"}
        s.create("serviceaccounts", {"metadata": name})
        s.api.must("POST", f"{rbac}/clusterroles",
                   {"metadata": name, "rules": [{"apiGroups": [""], "resources": [f"nodes/{right}"], "verbs": ["get"]}]})
        s.api.must("POST", f"{rbac}/clusterrolebindings", {"metadata": name, "roleRef": {"kind": "ClusterRole", **name},
                                                           "subjects": [{"kind": "ServiceAccount", "namespace": s.name, **name}]})
        tokens[right] = s.create(f"serviceaccounts/{name['name']}/token", {"spec": {}})["status"]["token"]

    def allowed(right):
        def code(path):
            with contextlib.closing(http.client.HTTPSConnection(address, 10250, context=ssl._create_unverified_context())) as to:
                to.request("GET", path, headers={"Authorization": f"Bearer {tokens[right]}"})
                return to.getresponse().status

        return " ".join(path for path in ("/pods", "/runningpods/", "/healthz", "/configz", "/exec/a/b/c") if code(path) != 403)

    equal({right: allowed(right) for right in tokens}, {
        "pods": "/pods /runningpods/", "healthz": "/healthz", "configz": "/configz",
        "proxy": "/pods /runningpods/ /healthz /configz /exec/a/b/c"})
    with kubelet_with(s, "--feature-gates=KubeletFineGrainedAuthz=false"):
        equal(allowed("pods"), "")
