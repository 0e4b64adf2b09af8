"""HelmChart objects, with the helm in $PEERS/helm/bin or in the PATH."""
import base64
import http.server
import io
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import threading
import time

from cluster.cluster import Cluster, condition, eventually, keelson, until
from cluster.machines import CLIENT
from cluster.processes import process
from harness.runner import Skip
from images import Layer
from oci_archive import Archive, libraries

IMAGE = "lab.test/helm:1"
FILE = "/etc/keelson/manifests/chart.yaml"
CHARTS = "/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts"
FILES = {"Chart.yaml": "{apiVersion: v2, name: demo, version: 1.0.0}", "values.yaml": "{a: chart, b: chart}",
         "templates/hook.yaml": "{{ if .Values.hangs }}\napiVersion: v1\nkind: Pod\n"
                                "metadata: {name: hook, annotations: {helm.sh/hook: {{ .Values.at | default `post-install` }} }}\n"
                                "spec: {nodeSelector: {a: b}, containers: [{name: c, image: lab.test/none}]}\n{{ end }}\n",
         "templates/claim.yaml": "{{ if .Values.claims }}\n{apiVersion: v1, 'kind': PersistentVolumeClaim,\n"
                                 " metadata: {name: data},\n"
                                 " spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n{{ end }}\n",
         "templates/early.yaml": "{{ if .Values.early }}\napiVersion: v1\nkind: PersistentVolumeClaim\n"
                                 "metadata: {name: early, annotations: {helm.sh/hook: pre-install}}\n"
                                 "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}\n{{ end }}\n",
         "templates/bad.yaml": "{{ if .Values.fails }}\n{apiVersion: v1, kind: ConfigMap, metadata: {name: Bad}}\n{{ end }}\n",
         "templates/map.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}\ndata:\n"
                               "  values: {{ toJson .Values | quote }}\n  revision: {{ quote .Release.Revision }}\n"}
INDEX = b"{apiVersion: v1, entries: {demo: [{apiVersion: v2, name: demo, version: 1.0.0, urls: [demo.tgz]}]}}"
HOSTILE = "x,y '$(id)' `id`"


def packed() -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz") as tar:
        for name, text in FILES.items():
            file = tarfile.TarInfo(f"demo/{name}")
            file.size = len(text)
            tar.addfile(file, io.BytesIO(text.encode()))
    return out.getvalue()


class Repository(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        is_known = self.headers["Authorization"] == "Basic " + base64.b64encode(b"me:p w").decode()
        self.send_response(200 if is_known or self.path.startswith("/open/") else 401)
        self.end_headers()
        self.wfile.write(INDEX if self.path.endswith("index.yaml") else packed())

    def log_message(self, *_: object) -> None:
        pass


def write_image(target: str) -> str:
    if not (helm := shutil.which("helm", path=f"{os.environ.get('PEERS', '')}/helm/bin:{os.environ['PATH']}")):
        raise Skip("this machine lacks helm in $PEERS/helm/bin or in the PATH")
    layer, archive = Layer(), Archive()
    layer.add_busybox(("cat", "sed", "sh"))
    for path, source in ("/bin/helm", helm), *((each, each) for each in libraries(helm)):
        layer.add_copy(path[1:], source)
    archive.add_image(IMAGE, [layer.finish()], {"Env": ["PATH=/bin"]}, compress=False)
    archive.write(target)
    return target


def start(c: Cluster) -> None:
    c.images = [write_image(f"{c.lab.folder}/helm.tar")]
    with c.lab.as_client():
        server = http.server.ThreadingHTTPServer((CLIENT, 8080), Repository)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    c.found(c.new_machine("s1"), "init", "--disable=ingress", "--disable=dns")


def chart(name: str, kind: str = "HelmChart", space: str = "kube-system", /, **spec: object) -> str:
    return json.dumps({"apiVersion": "helm.cattle.io/v1", "kind": kind, "metadata": {"name": name, "namespace": space},
                       "spec": {**({"jobImage": IMAGE} if kind == "HelmChart" else {}), **spec}})


def await_state(c: Cluster, name: str, state: str) -> None:
    def check() -> None:
        ready = condition({"status": {}} | c.get(f"{CHARTS}/{name}"), "Ready")
        assert ready.get("reason") == state, ready
    eventually(check)


def await_release(c: Cluster, space: str, name: str, revision: int, /, **values: object) -> None:
    def check() -> None:
        data = c.get(f"/api/v1/namespaces/{space}/configmaps/{name}")["data"]
        assert (json.loads(data["values"]), data["revision"]) == (values, str(revision)), data
    eventually(check)
    await_state(c, name, "Installed")


def case_short_charts(c: Cluster) -> None:
    start(c)
    single = {"n": 1, "text": HOSTILE, "digits": "1"}
    c.server.write(FILE, chart("one", repo=f"http://{CLIENT}:8080", chart="demo", version="1.0.0", authSecret={"name": "login"},
                               targetNamespace="new", createNamespace=True, valuesContent="{b: content, c: content}",
                               values={"c": "values", "n": 0}, set={**single, "on": "true"}))
    await_state(c, "one", "Refused")
    assert 'cannot read the secret "login"' in keelson(c.server, "addons", "list")
    c.kubectl("create", "secret", "generic", "login", "--namespace=kube-system", "--from-literal=username=me",
              "--from-literal=password=p w", "--from-literal=more=a: secret")
    c.apply(chart("two", chartContent=base64.encodebytes(packed()).decode(), bootstrap=True))
    await_release(c, "new", "one", 1, a="chart", b="content", c="values", on=True, **single)
    await_release(c, "kube-system", "two", 1, a="chart", b="chart")
    assert "keelson:helm" not in c.kubectl("get", "clusterrolebindings", "--output=name")
    c.apply(chart("two", "HelmChartConfig", valuesContent="{a: x, b: config}", valuesSecrets=[{"name": "login", "keys": ["more"]}]))
    c.server.run("rm", FILE)
    await_release(c, "kube-system", "two", 2, a="secret", b="config")
    until(lambda: c.request(f"{CHARTS}/one")[0] == 404, "the end of the chart")
    assert c.request("/api/v1/namespaces/new/configmaps/one")[0] == 404


def uid_of(c: Cluster, name: str) -> str:
    return c.kubectl("get", name, "--namespace=kube-system", "--output=jsonpath={.metadata.uid}")


def case_charts_keep_their_data(c: Cluster) -> None:
    start(c)
    keelson(c.server, "addons", "enable", "helm")
    source = {"chartContent": base64.b64encode(packed()).decode(), "failurePolicy": "reinstall"}
    c.apply(chart("db", **source, serverSide="false", values={"claims": True}) + chart("web", **source, values={"a": "mine"}))
    await_release(c, "kube-system", "db", 1, a="chart", b="chart", claims=True)
    await_release(c, "kube-system", "web", 1, a="mine", b="chart")
    claim = uid_of(c, "pvc/data")
    c.apply(chart("db", **source, forceConflicts=True, values={"claims": True, "a": "new"}) + chart("web", **source))
    await_release(c, "kube-system", "db", 2, a="new", b="chart", claims=True)
    await_release(c, "kube-system", "web", 2, a="chart", b="chart")

    # After a failed upgrade, only the release without a claim is reinstalled.
    stateless = uid_of(c, "configmap/web")
    c.apply(chart("db", **source, values={"claims": True, "fails": True}) + chart("web", **source, values={"fails": True}))
    until(lambda: "may hold data" in keelson(c.server, "addons", "list"), "the second attempt")
    c.apply(chart("db", **source, values={"claims": True}) + chart("web", **source))
    for name in "db", "web":
        await_state(c, name, "Installed")
    assert uid_of(c, "pvc/data") == claim and uid_of(c, "configmap/web") != stateless

    c.apply(chart("db", "HelmChart", "default", **source, targetNamespace="kube-system", values={"claims": True}))
    c.kubectl("wait", "helmchart/db", "--for=condition=Ready", "--timeout=2m")
    c.kubectl("delete", "helmchart/db", "--namespace=kube-system")
    assert uid_of(c, "pvc/data") == claim and "helm-delete" not in c.kubectl("get", "events", "--namespace=kube-system")
    c.kubectl("delete", "secrets", "--namespace=kube-system", "--selector=owner=helm,name=web")
    c.kubectl("label", "helmchart/web", "--namespace=kube-system", "a=b")  # or it takes a minute
    await_state(c, "web", "Missing")


def case_charts_leave_what_they_do_not_own(c: Cluster) -> None:
    def helm(*words: str) -> int:
        program = f"{os.environ['PEERS']}/helm/bin/helm"
        return subprocess.run([*c.lab.on_client(), program, *words, f"{c.lab.folder}/demo.tgz", "--namespace=kube-system",
                               f"--kubeconfig={c.kubeconfig}", f"--kube-apiserver=https://{c.server.address}:6443"],
                              check=False, capture_output=True, env={"HOME": c.lab.folder, "PATH": os.environ["PATH"]}).returncode

    start(c)
    keelson(c.server, "addons", "enable", "helm")
    source = {"chartContent": base64.b64encode(packed()).decode()}
    pathlib.Path(c.lab.folder, "demo.tgz").write_bytes(packed())

    # An upgrade adds a claim, and is killed.
    c.apply(chart("grown", **source) + chart("hooked", **source, failurePolicy="reinstall", values={"early": True}))
    await_state(c, "grown", "Installed")
    await_state(c, "hooked", "Installed")
    c.apply(chart("grown", **source, values={"claims": True, "hangs": True, "at": "post-upgrade"}))
    eventually(lambda: c.get("/api/v1/namespaces/kube-system/pods/hook"))
    claims = uid_of(c, "pvc/data"), uid_of(c, "pvc/early")
    c.server.sh(f"kill -9 {process(c.server, 'helm').pid}")
    c.apply(chart("grown", **source, values={"claims": True}))
    c.apply(chart("hooked", **source, failurePolicy="reinstall", values={"early": True, "fails": True}))
    until(lambda: "may hold data" in keelson(c.server, "addons", "list"), "the second attempt")
    await_state(c, "grown", "Installed")
    assert (uid_of(c, "pvc/data"), uid_of(c, "pvc/early")) == claims

    for values in "fails=true", "a=other":
        assert bool(helm("upgrade", "grown", f"--set=claims=true,{values}")) == (values == "fails=true")
        c.kubectl("annotate", "--overwrite", "helmchart/grown", "--namespace=kube-system", f"at={values}")
        state = "which is failed" if values == "fails=true" else "which is deployed"
        until(lambda state=state: state in condition(c.get(f"{CHARTS}/grown"), "Ready")["message"], "the state Diverged")

    assert helm("install", "manual") == 0
    c.apply(chart("manual", repo="http://127.0.0.1:9", chart="other", backOffLimit=0))
    await_state(c, "manual", "Failed")
    assert "127.0.0.1:9" in condition(c.get(f"{CHARTS}/manual"), "Ready")["message"]
    c.kubectl("delete", "helmchart/manual", "--namespace=kube-system")
    c.get("/api/v1/namespaces/kube-system/configmaps/manual")


def case_stuck_charts_say_why(c: Cluster) -> None:
    def await_reason(space: str, name: str, cause: str) -> None:
        def check() -> None:
            c.kubectl("annotate", "--overwrite", f"--namespace={space}", f"helmchart/{name}", f"at={time.time()}")
            said = c.kubectl("get", f"--namespace={space}", f"helmchart/{name}", "--output=jsonpath={..message}")
            assert cause in said, said
        eventually(check)

    start(c)
    keelson(c.server, "addons", "enable", "helm")
    source = {"chartContent": base64.b64encode(packed()).decode()}
    c.kubectl("create", "quota", "memory", "--hard=limits.memory=1Gi")
    c.apply(chart("refused", "HelmChart", "default", **source) + chart("unpulled", **source, jobImage="lab.test/none:1"))
    await_reason("default", "refused", "quota")
    await_reason("kube-system", "unpulled", "lab.test/none:1")
    c.kubectl("taint", "node", "s1", "CriticalAddonsOnly=true:NoExecute")
    c.apply(chart("unscheduled", **source) + chart("network", **source, bootstrap=True))
    await_reason("kube-system", "unscheduled", "taint")
    await_state(c, "network", "Installed")
    c.kubectl("delete", "helmchart/refused")


def case_charts_that_fail(c: Cluster) -> None:
    """Helm is killed. Another chart is corrected, and then survives a reboot and the loss of its Job without another run."""
    start(c)
    keelson(c.server, "addons", "enable", "helm")
    source = {"repo": f"http://{CLIENT}:8080/open", "chart": "demo"}
    c.apply(chart("cut", **source, values={"hangs": True}))
    eventually(lambda: c.get("/api/v1/namespaces/kube-system/pods/hook"))
    before = c.get("/api/v1/namespaces/kube-system/configmaps/cut")["metadata"]["uid"]
    c.server.sh(f"kill -9 {process(c.server, 'helm').pid}")
    await_release(c, "kube-system", "cut", 3, a="chart", b="chart", hangs=True)
    assert c.get("/api/v1/namespaces/kube-system/configmaps/cut")["metadata"]["uid"] == before
    c.apply(chart("one", **source, version="2.0.0"))
    await_state(c, "one", "Retrying")
    assert '"2.0.0" not found' in keelson(c.server, "addons", "list")
    c.apply(chart("one", **source, version="2.0.0", backOffLimit=1))
    await_state(c, "one", "Failed")
    c.apply(chart("one", **source, driver="secret", serverSide="true", forceConflicts=True, takeOwnership=True, timeout="1m"))
    await_release(c, "kube-system", "one", 1, a="chart", b="chart")
    c.kubectl("delete", "job/helm-install-one", "--namespace=kube-system")
    c.server.reboot()
    c.apply(chart("two", **source))
    await_release(c, "kube-system", "two", 1, a="chart", b="chart")
    await_release(c, "kube-system", "one", 1, a="chart", b="chart")
    c.kubectl("annotate", "helmchart/one", "--namespace=kube-system", "helmcharts.helm.cattle.io/unmanaged=true")
    c.kubectl("delete", "helmchart/one", "--namespace=kube-system")
    c.get("/api/v1/namespaces/kube-system/configmaps/one")
