"""What the emulated version changes in the kubelet, on a simulated runtime."""
import json
import os
from concurrent import futures

import grpc
from settings_kubelet import condition, node_of, seeing, start
from settings_kubelet_logs import fetch
from settings_kubelet_pods import PODS, M, Runtime, create_pod, node, restart, wait_running

from harness.bench import Bench
from harness.csi import Driver
from harness.messages import build_messages
from harness.runner import Skip

NEXT = "--emulated-version=1.37"
INFO = build_messages("drainfo", {"Info": "type 1 string; name 2 string; versions 4 string *"})["Info"]


def case_kubelet_version_restarts_nothing(b: Bench) -> None:
    runtime, sized = Runtime(), [{"name": "c", "image": "own.test/i", "resources": {"limits": {"cpu": "10m", "memory": "9Mi"}}}]
    specs = {"empty": {"resources": {}, "containers": sized},
             "part": {"resources": {"requests": {"cpu": "10m"}}, "containers": sized}}
    for name, spec in specs.items():
        b.write(f"static/{name}", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    with node(b, runtime, staticPodPath=f"{b.folder}/static"):
        for name, spec in specs.items():
            create_pod(b, name, **spec)
            wait_running(b, name)
        b.until(lambda: len(runtime.actions) == 4, "the static pods")
        b.server.restart(NEXT)
        restart(b, NEXT)
        for name in specs:
            b.server.call("PATCH", f"{PODS}/{name}", {"spec": {"activeDeadlineSeconds": 9999}}, "application/merge-patch+json")
        b.until(lambda: all(b.get(f"{PODS}/{name}")["status"]["observedGeneration"] == 2 for name in specs), "the adoption")
        create_pod(b, "later")
        wait_running(b, "later")
        assert "1.37" in fetch(b, "/statusz")[2]
        assert sorted(runtime.actions) == [f"start {n}" for n in range(5)] and len(runtime.sandboxes) == 5, runtime.actions
    assert b.ended(start(b, flags=["--emulated-version=1.35"])) == 2 and "use 1.36 to 1.37" in b.logs()


def case_huge_pages_are_not_available(b: Bench) -> None:
    """Of 1000 MiB, 800 are unused huge pages and 100 are in use."""
    b.write("seen/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages", "400\n")
    meminfo = "MemTotal: 1024000 kB\nMemFree: 102400 kB\nAnonPages: 102400 kB\nHugetlb: 819200 kB\n"
    wrapper = seeing(b, {"/sys/kernel/mm": None, "/proc/meminfo": meminfo})
    with node(b, Runtime(), [NEXT], wrapper, evictionHard={"memory.available": "101Mi"}):
        assert json.loads(fetch(b, "/stats/summary")[2])["node"]["memory"]["availableBytes"] == 100 << 20
        b.until(lambda: condition(b, "MemoryPressure")["status"] == "True", "the pressure")


def events(b: Bench, name: str) -> str:
    return str([(e["reason"], e["message"]) for e in b.get("/api/v1/events")["items"] if e["involvedObject"]["name"] == name])


def with_selinux(b: Bench) -> list[str]:
    if not os.path.isdir("/etc/selinux") or not os.path.exists("/proc/self/attr/current"):
        raise Skip("needs /etc/selinux, and a kernel with security modules")
    for path, text in (("sys/fs/selinux/enforce", "1"), ("etc/selinux/config", "SELINUXTYPE=own\n"),
                       ("etc/selinux/own/contexts/lxc_contexts", 'file = "u:r:t:s0"\n')):
        b.write(f"seen/{path}", text)
    return [*seeing(b, {"/sys/fs": None, "/etc/selinux": None}),
            "sh", "-c", 'mount --bind "$0" /proc/$$/attr/current && exec "$@"', b.write("label", "u:r:t:s0")]


def bind_claim(b: Bench, name: str) -> None:
    spec, claims = {"accessModes": ["ReadWriteMany"]}, "/api/v1/namespaces/default/persistentvolumeclaims"
    claim = b.server.create(claims, {"metadata": {"name": name}, "spec": {
        **spec, "volumeName": name, "resources": {"requests": {"storage": "1"}}}})
    b.server.create("/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
        **spec, "capacity": {"storage": "1"}, "csi": {"driver": "own.test", "volumeHandle": name},
        "claimRef": {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}}})
    b.server.call("PUT", f"{claims}/{name}/status", {**claim, "status": {"phase": "Bound"}})


def case_selinux_mount(b: Bench) -> None:
    """The node only seems to have SELinux, so this ends at what the driver is asked to do."""
    def use(name: str, claim: str, level: str = "s1", **context: str) -> None:
        create_pod(b, name, securityContext={"seLinuxOptions": {"level": level}, **context},
                   containers=[{"name": "c", "image": "own.test/i", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}],
                   volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": claim}}])

    def options(name: str, **context: str) -> list[str]:
        bind_claim(b, name)
        use(name, name, **context)
        return list(b.until(lambda: [request for method, request in driver.calls if request.volume_id == name and
                                     method == "NodePublishVolume"], "the mount")[0].volume_capability.mount.mount_flags)

    b.server.restart(NEXT)
    b.server.create("/apis/storage.k8s.io/v1/csidrivers", {"metadata": {"name": "own.test"}, "spec": {
        "attachRequired": False, "seLinuxMount": True}})
    driver = Driver("own.test", f"{b.folder}/root", f"{b.folder}/data")
    driver.capabilities, driver.mounts = (), False
    driver.start()
    try:
        with node(b, Runtime(), [], with_selinux(b)):
            assert options("old") == []
            restart(b, NEXT)
            assert options("new") == options("asked", seLinuxChangePolicy="MountOption") == ['context="u:r:t:s1"']
            assert options("declined", seLinuxChangePolicy="Recursive") == []
            use("rival", "new", "s2")
            b.until(lambda: "conflicting SELinux labels" in events(b, "rival"), "the conflict")
            assert b.get(f"{PODS}/rival")["status"]["phase"] == "Pending" and "conflicting" not in events(b, "old")
    finally:
        driver.stop()


def case_last_user_id_is_not_given(b: Bench) -> None:
    if not os.path.exists("/etc/subuid") or not os.path.exists("/etc/subgid"):
        raise Skip("needs /etc/subuid and /etc/subgid")
    runtime = Runtime()
    runtime.answers["Status"].handlers.add(name="", features={"user_namespaces": True})
    with node(b, runtime, [], seeing(b, dict.fromkeys(("/etc/subuid", "/etc/subgid"), "kubelet:4294836224:131072\n"))):
        uid = create_pod(b, "first", hostUsers=False)
        b.until(lambda: os.path.exists(f"{b.folder}/root/pods/{uid}/userns"), "a range")
        create_pod(b, "second", hostUsers=False)
        b.until(lambda: "all ranges of IDs are in use" in events(b, "second"), "the refusal")


def case_changes_without_a_gate(b: Bench) -> None:
    sysctls = [{"name": f"net.ipv4.tcp_{name}", "value": "1"} for name in ("notsent_lowat", "slow_start_after_idle")]
    for is_next in False, True:
        runtime, tuned, pulled, failed, waits = Runtime(), *(f"{name}{is_next:d}" for name in "abcd")
        runtime.answers["PullImage"] = lambda request: None if b"own.test/absent" in request else M["Text"]()
        with node(b, runtime, [NEXT] * is_next):
            create_pod(b, tuned, securityContext={"sysctls": sysctls})
            b.until(lambda: ("Started" if is_next else "SysctlForbidden") in events(b, tuned), "the verdict")
            create_pod(b, pulled, imagePullSecrets=[{"name": "absent"}])
            wait_running(b, pulled)
            create_pod(b, failed, imagePullSecrets=[{"name": "absent"}], containers=[{"name": "c", "image": "own.test/absent"}])
            b.until(lambda: "FailedToRetrieveImagePullSecret" in events(b, failed), "the warning")
            assert ("FailedToRetrieveImagePullSecret" in events(b, pulled)) != is_next
            runtime.answers["RunPodSandbox"] = None
            create_pod(b, waits)
            sandbox = b.until(lambda: b.get(f"{PODS}/{waits}")["status"].get("conditions"), "the status")[0]
            assert sandbox.get("message") == ("no pod sandbox exists" if is_next else None), sandbox
            assert fetch(b, "/pods", method="POST")[0] == (405 if is_next else 200) and fetch(b, "/pods")[0] == 200
            assert node_of(b)["status"]["capacity"]["ephemeral-storage"].endswith("i") != is_next


def case_user_namespace_is_reported(b: Bench) -> None:
    def reported(flag: str, wrapper: list[str]) -> bool | None:
        start(b, flags=[flag], wrapper=wrapper)
        return node_of(b)["status"]["nodeInfo"].get("runningInUserNamespace")

    inside = seeing(b, {})
    assert reported(NEXT, inside) is None
    b.server.restart(NEXT)
    assert reported(NEXT, inside) is True and reported("--feature-gates=KubeletInUserNamespace=true", inside) is None
    with open("/proc/self/uid_map", encoding="ascii") as own:
        assert reported(NEXT, []) is (own.read().split() != ["0", "0", "4294967295"])


def case_node_events_have_its_uid(b: Bench) -> None:
    runtime = Runtime()
    with node(b, runtime, [NEXT], nodeStatusUpdateFrequency="100ms"):
        b.until(lambda: b.get(f"/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/{b.node}"), "the lease")
        b.until(lambda: condition(b, "Ready")["status"] == "True", "a ready node")
        runtime.answers["Status"].status.conditions[1].status = False
        b.until(lambda: b.get(f"/api/v1/events?fieldSelector=involvedObject.uid={node_of(b)['metadata']['uid']}")["items"], "one")


def case_version_of_the_health_service(b: Bench) -> None:
    """Each driver announces the versions in its name."""
    class Plugin(grpc.GenericRpcHandler):
        def __init__(self, name: str) -> None:
            versions = ["v1.DRAPlugin", *(f"{version}.DRAResourceHealth" for version in name.split("."))]
            self.info = INFO(type="DRAPlugin", name=name, versions=versions)

        def service(self, handler_call_details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
            if handler_call_details.method.endswith(".DRAResourceHealth/NodeWatchResources"):
                watched[self.info.name] = handler_call_details.method.split(".")[0]
                return None
            return grpc.unary_unary_rpc_method_handler(lambda *_: self.info.SerializeToString())

    watched: dict[str, str] = {}
    names = "none", "v1alpha1", "v1alpha1.v1"
    servers = [grpc.server(futures.ThreadPoolExecutor(1), handlers=[Plugin(name)]) for name in names]
    os.makedirs(f"{b.folder}/root/plugins_registry")
    for name, server in zip(names, servers):
        server.add_insecure_port(f"unix://{b.folder}/root/plugins_registry/{name}")
        server.start()
    try:
        with node(b, Runtime(), [NEXT]):
            b.until(lambda: len(watched) >= 2, "the watches")
    finally:
        for server in servers:
            server.stop(None).wait()
    assert watched == {"v1alpha1": "/v1alpha1", "v1alpha1.v1": "/v1"}, watched
