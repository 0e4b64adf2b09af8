"""What the emulated version changes in the kubelet, on a simulated runtime."""
import json

from settings_kubelet import condition, seeing, start
from settings_kubelet_logs import fetch
from settings_kubelet_pods import PODS, Runtime, create_pod, node, restart, wait_running

from harness.bench import Bench

NEXT = "--emulated-version=1.37"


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
    wrapper = seeing(b, {"/sys/kernel/mm": None, "/proc/meminfo": "MemTotal: 1024000 kB\nMemFree: 102400 kB\nHugetlb: 819200 kB\n"})
    with node(b, Runtime(), [NEXT], wrapper, evictionHard={"memory.available": "101Mi"}):
        assert json.loads(fetch(b, "/stats/summary")[2])["node"]["memory"]["availableBytes"] == 100 << 20
        b.until(lambda: condition(b, "MemoryPressure")["status"] == "True", "the pressure")
