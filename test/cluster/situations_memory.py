"""Pods that want more memory than a small machine has."""
import contextlib
import json
import os
import pathlib
import threading
from collections.abc import Iterator
from typing import Any

from cluster.cluster import Cluster, eventually, until
from cluster.machines import Machine
from cluster.scene import IMAGE
from real_node import CGROUPS

# Each round keeps another MiB in a variable of the shell.
HOG = "a=x; while [ ${#a} -lt 1000000 ]; do a=$a$a; done; n=0; while [ $n -lt 400 ]; do n=$((n+1)); eval v$n=\\$a; %s; done"


@contextlib.contextmanager
def limited(machine: Machine, size: int) -> Iterator[None]:
    """Limits the machine's cgroup, and shows that cgroup's figures in its /proc/meminfo."""
    is_v2 = os.path.exists(f"{CGROUPS}/cgroup.controllers")
    group = pathlib.Path(CGROUPS, "" if is_v2 else "memory", machine.cgroup)
    limit, usage, total = ("max", "current", "") if is_v2 else ("limit_in_bytes", "usage_in_bytes", "total_")
    ended = threading.Event()

    def text() -> str:
        stat = dict(line.split() for line in (group / "memory.stat").read_text().splitlines())
        sizes = {"MemTotal": size, "MemFree": size - int((group / f"memory.{usage}").read_text()),
                 "Active(file)": int(stat[f"{total}active_file"]), "Inactive(file)": int(stat[f"{total}inactive_file"])}
        sizes["MemAvailable"] = sizes["MemFree"] + sizes["Active(file)"] + sizes["Inactive(file)"]
        return "".join(f"{name}: {value >> 10:9} kB\n" for name, value in sizes.items())

    def refresh() -> None:
        with open(f"/proc/{machine.init}/root/run/meminfo", "r+b") as file:
            while not ended.wait(0.1):
                os.pwrite(file.fileno(), text().encode(), 0)

    # The programs' cached pages would otherwise count for the process that installed them.
    machine.sh("find /usr -type f -size +1M -exec dd of={} oflag=nocache conv=notrunc,fdatasync count=0 status=none ';'")
    (group / f"memory.{limit}").write_text(str(size))
    machine.write("/run/meminfo", text())
    machine.run("mount", "--bind", "/run/meminfo", "/proc/meminfo")
    thread = threading.Thread(target=refresh)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def end_of_hog(c: Cluster, name: str, pause: str) -> str:
    def check() -> str:
        status = c.get(f"/api/v1/namespaces/default/pods/{name}")["status"]
        assert status["phase"] == "Failed", status
        return str(status.get("reason") or status["containerStatuses"][0]["state"]["terminated"]["exitCode"])

    c.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "restartPolicy": "Never", "tolerations": [{"operator": "Exists"}],
        "containers": [{"name": "c", "image": IMAGE, "command": ["sh", "-c", HOG % pause]}]}}))
    return eventually(check)


def running_containers(c: Cluster) -> list[Any]:
    return [status["containerID"] for pod in c.get("/api/v1/pods")["items"]
            for status in pod["status"].get("containerStatuses", []) if "running" in status["state"]]


def case_memory_hogs_on_a_small_machine(c: Cluster) -> None:
    server = c.new_machine("s1", disk_mib=0)
    with limited(server, 210 << 20):  # what a kernel leaves of 256 MiB
        server.run("systemd-run", "--wait", "keelson", "init", "--disable=ingress")  # inside the machine's cgroup
        c.found(server, "init", "--disable=ingress")
        c.kubectl("create", "deployment", "web", f"--image={IMAGE}", "--replicas=20")
        until(lambda: len(running_containers(c)) == 21, "20 pods and DNS")
        before = server.processes_of_units(), running_containers(c)
        assert end_of_hog(c, "slow", "sleep 0.4") == "Evicted"
        assert end_of_hog(c, "fast", ":") in ("137", "Evicted")
        assert server.processes_of_units() == before[0], "a service has restarted"
        assert running_containers(c) == before[1], c.kubectl("get", "pods", "--all-namespaces") + c.kubectl(
            "get", "events", "--all-namespaces", "--field-selector=type=Warning")
