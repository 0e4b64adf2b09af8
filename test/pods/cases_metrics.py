"""The kubelet's metrics: what alerts and recording rules read is there, and follows what pods do."""
import json
import os
import re
import time

from cases_volumes import EMPTY, SLEEP, at, claim
from harness import cgroups
from harness.metrics import Page
from space import Skip, container, equal


def scrape(s, page=""):
    return Page(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/metrics{page}"))


def case_containers(s):
    began = time.time()
    busy = container(f"head -c 2000000 /dev/zero >/tmp/f; timeout 3 sh -c 'while :; do :; done'; {SLEEP}", "busy",
                     resources={"limits": {"cpu": "50m"}})
    probe = {"exec": {"command": ["test", "-e", "/tmp/ready"]}, "periodSeconds": 1, "timeoutSeconds": 20}
    s.pod("p", busy, container(SLEEP, readinessProbe=probe, resources={"limits": {"memory": "32Mi"}}),
          nodeName=s.cluster.nodes[0])
    pod = {"namespace": s.name, "pod": "p"}

    def probes(result):
        return scrape(s, "/probes").sum("prober_probe_total", probe_type="Readiness", result=result, container="c", **pod)

    def of_busy(name):
        return scrape(s, "/cadvisor").sum(f"container_{name}", container="busy", **pod) or 0

    s.wait(lambda: probes("failed"), "a failed probe")
    assert not probes("successful")
    s.exec("p", "touch /tmp/ready")
    s.wait(lambda: probes("successful"), "a successful probe")
    s.wait(lambda: of_busy("cpu_cfs_throttled_periods_total"), "throttling")
    s.wait(lambda: of_busy("memory_cache") >= 1000000, "the written file in the cache")
    page = scrape(s, "/cadvisor")
    page.check("cadvisor", without=("container_memory_swap",))  # not every kernel accounts it
    periods, throttled, seconds = (page.sum(f"container_cpu_cfs_{name}_total", **pod)
                                   for name in ("periods", "throttled_periods", "throttled_seconds"))
    assert periods >= throttled and seconds > 0, (periods, throttled, seconds)
    equal(page.sum("container_cpu_cfs_periods_total", container="c", **pod), None)
    equal(page.sum("container_oom_events_total", **pod), 0)
    for name, limits in ("busy", [5000, 100000, 0]), ("c", [None, 100000, 32 << 20]):
        equal([page.sum(f"container_spec_{what}", container=name, **pod)
               for what in ("cpu_quota", "cpu_period", "memory_limit_bytes")], limits)
    assert began - 1 <= page.sum("container_last_seen", container="c", **pod) <= time.time()
    # With version 2 the whole container is killed. Kubernetes' kubelet does not show the kill at once.
    if not cgroups.UNIFIED and not s.is_upstream:
        s.exec("p", "exec dd if=/dev/zero of=/dev/null bs=200M count=1", check=False)
        assert scrape(s, "/cadvisor").sum("container_oom_events_total", container="c", **pod) >= 1
    s.delete("pods/p")
    s.wait(lambda: probes("failed") is None, "the end of the pod's series")


def case_node(s):
    folder = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir {folder}; mount -t tmpfs -o size=4m,nr_inodes=100 none {folder}")
    try:
        data = claim(s, "data", local={"path": folder})
        before = scrape(s)
        for name in "one", "two":
            s.pod(name, container(f"head -c 1048576 /dev/zero >/data/{name}; {SLEEP}", volumeMounts=[at("data")]), volumes=[data])
        s.pod("full", container(f"head -c 3000000 /dev/zero >/e/f; {SLEEP}", volumeMounts=[at("e")]),
              volumes=[{**EMPTY, "emptyDir": {"sizeLimit": "1Mi"}}], nodeName=s.cluster.nodes[0])

        def stats():
            page = scrape(s)
            return [page.sum(f"kubelet_volume_stats_{name}", namespace=s.name, persistentvolumeclaim="data")
                    for name in ("capacity_bytes", "used_bytes", "available_bytes", "inodes", "inodes_used", "inodes_free")]

        s.wait(lambda: stats() == [4 << 20, 2 << 20, 2 << 20, 100, 3, 97], "the half full volume")
        equal(s.wait_phase("full", "Failed")["reason"], "Evicted")
        page = scrape(s)
        page.check("kubelet")
        local = "kubernetes.io/local-volume"
        for state in "desired", "actual":
            assert page.sum("volume_manager_total_volumes", plugin_name=local, state=f"{state}_state_of_world") >= 2
        for name, labels, least in (("kubelet_evictions", {"eviction_signal": "emptydirfs.limit"}, 1),
                                    ("kubelet_pod_start_duration_seconds_count", {}, 3),
                                    ("kubelet_pod_worker_duration_seconds_count", {"operation_type": "create"}, 3),
                                    ("kubelet_cgroup_manager_duration_seconds_count", {"operation_type": "create"}, 3),
                                    ("rest_client_request_duration_seconds_count", {"verb": "POST"}, 1),
                                    ("storage_operation_duration_seconds_count", {"volume_plugin": local, "status": "success"}, 2),
                                    ("kubelet_pleg_relist_duration_seconds_count", {}, 1),
                                    ("kubelet_runtime_operations_total", {"operation_type": "run_podsandbox"}, 3)):
            assert page.sum(name, **labels) - (before.sum(name, **labels) or 0) >= least, name
        s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/healthz")  # Kubernetes' kubelet shows the last result
        equal(scrape(s, "/slis").sum("kubernetes_healthcheck", name="ping", type="healthz"), 1)
    finally:
        s.cluster.on_node(f"umount -l {folder}")


def case_user_namespace_starts(s):
    """The sandbox fails on a runtime without user namespaces, and the container on others."""
    def counts():
        return [scrape(s).sum(f"kubelet_started_user_namespaced_pods_{name}") for name in ("total", "errors_total")]

    before = counts()
    s.pod("p", {**container(""), "command": ["missing"]}, hostUsers=False, nodeName=s.cluster.nodes[0])
    s.wait(lambda: all(now > then for now, then in zip(counts(), before)), "a failed start")


def case_pressure(s):
    def stalled():
        summary = json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/stats/summary"))
        pod = next((pod for pod in summary["pods"] if pod["podRef"]["namespace"] == s.name), {})
        found = {item["name"]: item for item in pod.get("containers") or [] if "psi" in item["cpu"]}
        if len(found) < 2 or found["busy"]["cpu"]["psi"]["some"]["avg10"] < found["c"]["cpu"]["psi"]["some"]["avg10"] + 50:
            return None
        return found["busy"], pod, summary["node"]

    if not os.path.exists("/sys/fs/cgroup/cpu.pressure"):
        raise Skip("needs cgroup v2 with pressure stall information")
    s.pod("p", container("while :; do :; done", "busy", resources={"limits": {"cpu": "100m"}}), container(SLEEP),
          nodeName=s.cluster.nodes[0])
    s.wait_ready("p")
    levels = s.wait(stalled, "the pressure of the throttled container")
    page = scrape(s, "/cadvisor")
    busy = {"namespace": s.name, "container": "busy"}
    for resource in "cpu", "memory", "io":
        kernel = dict(re.findall(r"(\w+) .*total=(\d+)", s.exec("p", f"cat /sys/fs/cgroup/{resource}.pressure", "busy")))
        for kind, word in ("some", "waiting"), ("full", "stalled"):
            name = f"container_pressure_{resource}_{word}_seconds_total"
            totals = [levels[0][resource]["psi"][kind]["total"], round(page.sum(name, **busy) * 1e6), int(kernel[kind])]
            equal(totals, sorted(totals))
            assert page.sum(name, id="/") is not None, name
            equal([sorted(level[resource]["psi"][kind]) for level in levels], [["avg10", "avg300", "avg60", "total"]] * 3)
    assert all(level["cpu"]["psi"]["some"]["total"] > 0 for level in levels), levels


def case_exits(s):
    """No other case uses these codes."""
    def exits(kind, code):
        return scrape(s).sum("kubelet_terminated_containers_total", container_type=kind, exit_code=code, reason="Error")

    here = {"nodeName": s.cluster.nodes[0], "restartPolicy": "Never"}
    s.pod("main", container("exit 71"), container("exit 71", "d"), **here)
    s.pod("init", container("true"), initContainers=[container("exit 72", "i")], **here)
    for pod in "main", "init":
        s.wait_phase(pod, "Failed")
    equal((exits("container", "71"), exits("init_container", "72")), (2, 1))
