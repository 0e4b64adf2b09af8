"""Pages in Prometheus' text format, and the series that kube-prometheus' rules read from our programs."""
import re

SAMPLE = re.compile(r'([a-zA-Z_:][\w:]*)(?:\{((?:\w+="(?:[^"\\\n]|\\.)*",?)*)\})? (\S+)(?: \d+)?')
REQUEST = "component group resource scope subresource verb version"
CONTAINER = "container image namespace pod"
CLAIM = "namespace persistentvolumeclaim"
DEFAULT_BOUNDS = "0.005 0.01 0.025 0.05 0.1 0.25 0.5 1 2.5 5 10"
SLI_BOUNDS = "0.05 0.1 0.2 0.4 0.6 0.8 1 1.25 1.5 2 3 4 5 6 8 10 15 20 30 45 60"


def doubling(first: float, n: int) -> str:
    return " ".join(f"{first * 2 ** i:g}" for i in range(n))


# By page: the labels of each metric, and the bounds of a histogram. The rules also read kubelet_certificate_manager_* and
# kubelet_server_expiration_renew_errors, which only a kubelet that rotates its certificates has.
NEEDED: dict[str, dict[str, tuple[str, ...]]] = {
    "apiserver": {
        "aggregator_unavailable_apiservice": ("name",),
        "aggregator_unavailable_apiservice_total": ("name reason",),
        "apiserver_client_certificate_expiration_seconds": (
            "", "0 1800 3600 7200 21600 43200 86400 172800 345600 604800 2.592e+06 7.776e+06 1.5552e+07 3.1104e+07"),
        "apiserver_request_sli_duration_seconds": (REQUEST, SLI_BOUNDS),
        "apiserver_request_terminations_total": (f"code {REQUEST}",),
        "apiserver_request_total": (f"code dry_run {REQUEST}",),
        "apiserver_storage_size_bytes": ("storage_cluster_id",),
        "etcd_request_duration_seconds": ("operation type", f"0.005 0.025 {SLI_BOUNDS}"),
        "kubernetes_build_info": ("git_version",),
        "rest_client_requests_total": ("code host method",),
    },
    "scheduler": {
        "kubernetes_build_info": ("git_version",),
        "scheduler_pod_scheduling_sli_duration_seconds": ("attempts", doubling(0.01, 20)),
        "scheduler_scheduling_algorithm_duration_seconds": ("", doubling(0.001, 15)),
        "scheduler_scheduling_attempt_duration_seconds": ("profile result", doubling(0.001, 15)),
    },
    "kubelet": {
        "rest_client_request_duration_seconds": ("host verb", "0.005 0.025 0.1 0.25 0.5 1 2 4 8 15 30 60"),
        "kubelet_cgroup_manager_duration_seconds": ("operation_type", DEFAULT_BOUNDS),
        "kubelet_evictions": ("eviction_signal",),
        "kubelet_node_name": ("node",),
        "kubelet_pleg_relist_duration_seconds": ("", DEFAULT_BOUNDS),
        "kubelet_pod_start_duration_seconds": (
            "", "0.5 1 2 3 4 5 6 8 10 20 30 45 60 120 180 240 300 360 480 600 900 1200 1800 2700 3600"),
        "kubelet_pod_worker_duration_seconds": ("operation_type", DEFAULT_BOUNDS),
        "storage_operation_duration_seconds": ("migrated operation_name status volume_plugin",
                                               "0.1 0.25 0.5 1 2.5 5 10 15 25 50 120 300 600"),
        "volume_manager_total_volumes": ("plugin_name state",),
        "kubelet_running_pods": ("",),
        "kubelet_runtime_operations_total": ("operation_type",),
        **{f"kubelet_volume_stats_{name}": (CLAIM,)
           for name in ("available_bytes", "capacity_bytes", "used_bytes", "inodes", "inodes_free", "inodes_used")},
        "kubernetes_build_info": ("git_version",),
    },
    "cadvisor": {f"container_{name}": (CONTAINER,) for name in (
        "cpu_cfs_periods_total", "cpu_cfs_throttled_periods_total", "cpu_usage_seconds_total", "memory_cache", "memory_rss",
        "memory_swap", "memory_working_set_bytes", "oom_events_total")},
}


class Page:
    """Refuses what Prometheus refuses: a line that is no sample, or a series that appears twice."""

    def __init__(self, text: str) -> None:
        self.samples: dict[str, list[tuple[dict[str, str], float]]] = {}
        seen = set()
        for line in text.splitlines():
            if line.startswith("#"):
                continue
            match = SAMPLE.fullmatch(line)
            assert match, f"no sample: {line}"
            labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', match[2] or ""))
            series = (match[1], frozenset(labels.items()))
            assert series not in seen, f"twice: {line}"
            seen.add(series)
            self.samples.setdefault(match[1], []).append((labels, float(match[3])))

    def sum(self, metric: str, /, **labels: str) -> float | None:
        """Of the series with these labels; None if there is none."""
        values = [value for has, value in self.samples.get(metric, []) if labels.items() <= has.items()]
        return sum(values) if values else None

    def check(self, page: str, without: tuple[str, ...] = ()) -> None:
        """It has everything of NEEDED[page]."""
        for name, (labels, *bounds) in NEEDED[page].items():
            found = [has for has, _ in self.samples.get(f"{name}_bucket" if bounds else name, [])]
            assert name in without or any(set(labels.split()) <= set(has) for has in found), f"no {name} with {labels}: {found[:1]}"
            if bounds:
                has_bounds = list(dict.fromkeys(has["le"] for has in found))
                assert has_bounds == [*bounds[0].split(), "+Inf"], f"{name}: {has_bounds}"
