"""Settings and gates that Kubernetes' kubelet got from 1.33 to 1.36."""
import json
import tempfile

from cases_flags import kubelet_with
from cases_images import private_registry
from cases_pulls import secret
from space import IMAGE, Skip, alone, container, equal, slow


def with_fields(s, *flags, **fields):
    folder = tempfile.mkdtemp()
    with open(f"{folder}/a.conf", "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", **fields}, file)
    return kubelet_with(s, f"--config-dir={folder}", *flags)


@alone
def case_back_off_and_gates(s):
    """A static pod that refers to a secret keeps running once that is forbidden; a new one does not start."""
    def static(name):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": s.name}, "spec": {
            "imagePullSecrets": [{"name": "s"}], "terminationGracePeriodSeconds": 1, "containers": [container("exec sleep 1000")]}}
        with open(f"{folder}/{name}.json", "w", encoding="utf-8") as file:
            json.dump(pod, file)

    def running():
        pods = json.loads(s.api.must("GET", f"/api/v1/nodes/{node}/proxy/runningpods/"))["items"]
        return {pod["metadata"]["name"] for pod in pods if pod["spec"]["containers"]} & {f"old-{node}", f"new-{node}"}

    if s.is_upstream:
        raise Skip("Kubernetes stops such a static pod, and ignores the fields of gates that are off")
    node, folder = s.cluster.nodes[0], tempfile.mkdtemp()
    static("old")
    with with_fields(s, f"--pod-manifest-path={folder}", crashLoopBackOff={"maxContainerRestartPeriod": "2s"}):
        try:
            s.cluster.configure_kubelet(featureGates={"PreventStaticPodAPIReferences": False, "HostnameOverride": False})
            s.pod("named", container("true"), hostnameOverride="a", nodeName=node)
            s.pod("p", container("false"), nodeName=node)
            equal(s.wait_phase("named", "Failed")["reason"], "PodFeatureUnsupported")
            s.wait(running, "the static pod")
        finally:
            s.cluster.configure_kubelet(featureGates=None)
        static("new")
        s.wait_event(f"new-{node}", "InvalidStaticPod", "imagePullSecrets")
        s.wait(lambda: (one := s.container_status("p"))["restartCount"] >= 2 and "back-off 2s" in str(one), "the short back-off")
        equal((running(), "Killing" in str(s.events(f"old-{node}"))), ({f"old-{node}"}, False))


@alone
def case_cgroup_driver_of_runtime(s):
    if not s.node_status.get("runtimeHandlers"):
        raise Skip("the runtime does not report its cgroup driver")
    with kubelet_with(s, "--cgroup-driver=systemd"):
        seen = s.output("p", container("cat /proc/self/cgroup", securityContext={"privileged": True}), nodeName=s.cluster.nodes[0])
        assert "/kubepods/besteffort/pod" in seen, seen


@slow
@alone
def case_maximum_image_age(s):
    def images():
        return s.cluster.on_node("ctr -n k8s.io images ls -q").split()

    if s.is_upstream or s.runtime != "containerd":
        raise Skip("needs --pinned-images-file and ctr")
    with tempfile.NamedTemporaryFile("w") as pinned:
        print(*images(), sep="\n", file=pinned, flush=True)
        for tag in "used", "unused":
            with private_registry(s, tag) as (image, _):
                s.pod(tag, {"name": "c", "image": image}, restartPolicy="Never", nodeName=s.cluster.nodes[0],
                      **secret(s, tag, "secret"))
                s.wait_phase(tag, "Succeeded")
        s.delete("pods/unused")
        with with_fields(s, f"--pinned-images-file={pinned.name}", imageMinimumGCAge="1s", imageMaximumGCAge="2s"):
            s.wait(lambda: image not in images(), "the removal")
            assert {IMAGE, image.replace("unused", "used")} <= set(images())
