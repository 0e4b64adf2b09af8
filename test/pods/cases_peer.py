"""The same pods under our kubelet and under Kubernetes' own: the settings of their cgroups, and their figures."""
import json
import re

from cases_takeover import find, kubernetes_kubelet, use_kubelet
from cases_volumes import EMPTY, SLEEP, at, pod_files
from harness import cgroups
from space import Skip, alone, container, equal

MIB = 1 << 20
SETTINGS = ("cgroup.subtree_control cpu.weight cpu.max cpu.max.burst cpu.idle cpuset.cpus cpuset.mems io.max io.weight memory.min "
            "memory.low memory.high memory.max memory.oom.group memory.swap.max memory.swap.high pids.max hugetlb.2MB.max"
            if cgroups.UNIFIED else
            "cpu.shares cpu.cfs_quota_us cpu.cfs_period_us memory.limit_in_bytes memory.soft_limit_in_bytes "
            "memory.memsw.limit_in_bytes memory.swappiness pids.max hugetlb.2MB.limit_in_bytes").split()

# Patterns of the settings, fields and series that may differ, each with its reason. docs/internals/differences.md tells users.
DIFFERENCES = {
    r"setting .*hugetlb.*": "huge pages are limited only on machines that have some",
    r"setting \w+\.all\.cpuset\.cpus": "Kubernetes writes all CPUs there, which means the same as an empty value",
    r"field node\.systemContainers\.(runtime|misc)\..*": "--runtime-cgroups and --system-cgroups have no effect",
    r"field .*\.network\.name": "it is left out, and not empty, on a machine without eth0",
    r"series container_(blkio_device_usage_total|fs_(inodes_.*|io_.*|limit_bytes|.*_seconds_total|.*_merged_total|sector_.*))":
        "cAdvisor's details of disks",
    r"series container_(file_descriptors|sockets|ulimits_soft|tasks_state|threads_max|cpu_load_.*|health_state)":
        "they need a look at each process",
    r"series container_memory_(failures_total|kernel_usage)": "page faults are in the summary",
    r"series container_fs_usage_bytes": "ours has the writable layer, which cAdvisor does not know with containerd",
}
if not cgroups.UNIFIED:
    DIFFERENCES[r"field .*\.(psi\..*|io\.time)|series container_pressure_.*"] = "cgroup v1 has no pressure; Kubernetes gives zeros"


def resources(cpu, mebibytes, kinds=("requests", "limits")):
    return {kind: {"cpu": f"{cpu}m", "memory": f"{mebibytes}Mi"} for kind in kinds}


def start_pods(s, node):
    """`left` has memory that only the pod's cgroup shows: a file in memory, written by a container that has ended."""
    holds = "dd if=/dev/zero bs=30M count=1 | sleep 1000 & exec sleep 1000"
    where = {"nodeName": s.cluster.nodes[node], "tolerations": [{"operator": "Exists"}]}
    s.pod(f"guaranteed-{node}", container(holds, resources=resources(100, 80)), **where)
    s.pod(f"burstable-{node}", container(SLEEP, resources={**resources(20, 16, ["requests"]), **resources(200, 64, ["limits"])}),
          container(SLEEP, "free"), **where)
    s.pod(f"left-{node}", container(SLEEP), volumes=[{**EMPTY, "emptyDir": {"medium": "Memory"}}], **where,
          initContainers=[container("dd if=/dev/zero of=/e/f bs=1M count=20", "fill", volumeMounts=[at("e")])])


def settings_of(s, pod):
    """Of the pod's cgroup, of those of its containers, and of that of all pods."""
    found, name = s.get(f"pods/{pod}"), pod.rsplit("-", 1)[0]
    ids = {status["containerID"].split("//")[1]: status["name"] for status in found["status"]["containerStatuses"]}
    top = ".." if name == "guaranteed" else "../.."
    patterns = " ".join(f"{folder}/{file}" for folder in (".", "*", top) for file in SETTINGS)
    folders = cgroups.find(found["metadata"]["uid"])
    text = pod_files(s, pod)(f"for d in $({folders}); do cd $d; grep -sH '' {patterns} || true; done")
    values = {}
    for folder, file, value in re.findall(r"^(.*)/([^/:]+):(.*)$", text, re.M):
        part = {".": "pod", top: "all"}.get(folder) or next((ids[key] for key in ids if key in folder), "sandbox")
        values[f"setting {name}.{part}.{file}"] = value
    return values


def fields_of(prefix, value):
    """The leaves. An item of a list is known by its name, except for those whose names are random or the machine's."""
    if isinstance(value, dict):
        return {path: leaf for key in value for path, leaf in fields_of(f"{prefix}.{key}", value[key]).items()}
    if isinstance(value, list):
        names = ["*" if prefix.endswith("interfaces") else re.sub(r"kube-api-access-.*", "token", item["name"]) for item in value]
        return {path: leaf for name, item in zip(names, value) for path, leaf in fields_of(f"{prefix}.{name}", item).items()}
    return {prefix: value}


def figures_of(s, node):
    proxy = f"/api/v1/nodes/{s.cluster.nodes[node]}/proxy"
    status, text = s.api("GET", f"{proxy}/stats/summary")
    if status != 200:
        return {}
    summary = json.loads(text)
    figures = fields_of("field node", summary["node"])
    for pod in summary["pods"]:
        if pod["podRef"]["namespace"] == s.name:
            figures |= fields_of(f"field {pod['podRef']['name'].rsplit('-', 1)[0]}", pod)
    for page in "cadvisor", "resource":
        for name, labels in re.findall(r"^(\w+)\{(.*)\}", s.api.must("GET", f"{proxy}/metrics/{page}"), re.M):
            if f'pod="guaranteed-{node}"' in labels and (page == "resource" or 'container="c"' in labels):
                figures[f"series {name}"] = None
    return figures


def is_near(path, ours, theirs):
    """Memory is compared. Other figures depend on the moment, and only have to exist."""
    if path.startswith("setting "):
        return ours == theirs
    if not re.fullmatch(r"field (?!node\.system).*\.memory\.(usage|workingSet|rss|available)Bytes|.*process_count", path):
        return True
    # Both nodes are on one machine, whose memory changes between the two measurements.
    margin = 0 if path.endswith("count") else 256 * MIB + ours // 10 if path.startswith("field node.") else 4 * MIB
    return abs(ours - theirs) <= margin


def unlisted(ours, theirs):
    """In the virtual machine, Kubernetes' kubelet has lacked the figures of a network for good. Ours may have them then."""
    ours = {path: value for path, value in ours.items() if path in theirs or ".network." not in path}
    differing = {path: (ours.get(path, "none"), theirs.get(path, "none")) for path in ours | theirs
                 if path not in ours or path not in theirs or not is_near(path, ours[path], theirs[path])}
    return {path: pair for path, pair in sorted(differing.items()) if not any(re.fullmatch(known, path) for known in DIFFERENCES)}


@alone
def case_cgroups_and_figures(s):
    program = find(s, "KEELSON_UPSTREAM")
    if len(s.cluster.nodes) < 2:
        raise Skip("needs two nodes")
    pods = [[f"{name}-{node}" for name in ("guaranteed", "burstable", "left")] for node in (0, 1)]
    last = {}

    def agree():
        ours, theirs = figures_of(s, 0), figures_of(s, 1)
        last["figures"] = unlisted(ours, theirs)
        return not last["figures"] and ours

    try:
        use_kubelet(s, 1, kubernetes_kubelet(program))
        for node in 0, 1:
            start_pods(s, node)
        for pod in pods[0] + pods[1]:
            s.wait_ready(pod)
        settings = [{path: value for pod in names for path, value in settings_of(s, pod).items()} for names in pods]
        assert settings[0]["setting guaranteed.c." + cgroups.FILES["memory"]] == str(80 * MIB), settings[0]
        equal(unlisted(*settings), {})
        try:
            ours = s.wait(agree, "the same figures")  # Kubernetes' kubelet measures every few seconds, and volumes each minute
        except TimeoutError:
            raise AssertionError("\n".join(f"{path}: {pair}" for path, pair in last["figures"].items())) from None
        assert ours["field guaranteed.containers.c.memory.workingSetBytes"] >= 30 * MIB
        assert ours["field left.memory.workingSetBytes"] >= 20 * MIB > ours["field left.containers.c.memory.workingSetBytes"]
    finally:
        use_kubelet(s, 1, None)
