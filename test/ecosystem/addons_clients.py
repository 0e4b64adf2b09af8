"""Programs that manage a cluster from outside."""
import json

from cluster.caller import PAGE
from cluster.scene import IMAGE
from trial import CORE, Trial

OFFICIAL = """
from kubernetes import client, config, dynamic, stream, watch
config.load_kube_config()
api = client.CoreV1Api()
pods = dynamic.DynamicClient(client.ApiClient()).resources.get(api_version="v1", kind="Pod")
pods.server_side_apply(body=pod, namespace="default", field_manager="test")
next(event for event in watch.Watch().stream(api.list_namespaced_pod, "default") if event["object"].status.phase == "Running")
assert next(watch.Watch().stream(api.read_namespaced_pod_log, name, "default")) == "started"
print(stream.stream(api.connect_get_namespaced_pod_exec, name, "default", command=["cat", "/pages/index.html"], stdout=True))
api.delete_namespaced_pod(name, "default")
"""
KR8S = """
import urllib.request, kr8s.objects
pod = kr8s.objects.Pod(pod)
pod.create()
pod.wait("condition=Ready")
pod.exec(["sh", "-c", "until wget -qO- http://127.0.0.1; do sleep 1; done"])
assert list(pod.logs()) == ["started"]
with pod.portforward(80, local_port="auto") as port:
    print(urllib.request.urlopen(f"http://127.0.0.1:{port}").read().decode())
pod.delete()
"""


def run_script(t: Trial, script: str) -> None:
    """It creates a pod, prints its page, and deletes it."""
    def job(name: str) -> None:
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
               "spec": {"containers": [{"name": "c", "image": IMAGE}]}}
        assert t.on_client(python, "-c", f"name, pod = {name!r}, {pod!r}{script}") == f"{PAGE.decode()}\n"
        t.await_absence(f"{CORE}/pods/{name}")

    python = t.file("bin/python")
    t.start()
    t.exercise(job)
    t.remove()


def case_python_client(t: Trial) -> None:
    run_script(t, OFFICIAL)


def case_kr8s(t: Trial) -> None:
    run_script(t, KR8S)


def case_opentofu(t: Trial) -> None:
    """After each apply, a plan must find nothing to do."""
    def job(name: str) -> None:
        labels = {"app": "web"}
        resources = {
            "kubernetes_deployment_v1": {"web": {"metadata": {"name": "web"}, "spec": {
                "selector": {"match_labels": labels},
                "template": {"metadata": {"labels": labels}, "spec": {"container": {"name": name, "image": IMAGE}}}}}},
            "kubernetes_manifest": {"web": {"manifest": {
                "apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "default"},
                "spec": {"selector": labels, "ports": [{"name": name, "port": 80}]}}}}}
        t.on_client("tee", "main.tf.json", stdin=json.dumps({
            "provider": {"kubernetes": {"config_path": t.cluster.kubeconfig}}, "resource": resources}))
        for words in ("init", f"-plugin-dir={plugins}"), ("apply", "-auto-approve"), ("plan", "-detailed-exitcode"):
            t.on_client(tofu, *words, "-no-color")
        t.await_text(f"{CORE}/services/web:{name}/proxy/", PAGE.decode())

    tofu, plugins = t.file("bin/tofu"), t.file("plugins")
    t.start()
    t.exercise(job)
    t.on_client(tofu, "destroy", "-auto-approve")
    t.remove()
