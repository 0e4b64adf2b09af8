"""The values in /metrics, which are those of etcd 3.6."""
import urllib.request

from harness.api import Client
from harness.metrics import Page, doubling
from harness.processes import Cluster, Node, wait_until

from .gateway import post
from .scenario import scenario


def page_of(node: Node) -> Page:
    with urllib.request.urlopen(node.client_url + "/metrics", timeout=60) as answer:
        return Page(answer.read().decode())


@scenario
def metrics_count_json_calls_and_maintenance(server: str) -> None:
    with Cluster(server, 1, flags=("--feature-gates=InitialCorruptCheck=true",)) as c, Client(c.nodes[0].endpoint) as client:
        node = c.nodes[0]
        assert post(node.client_url + "/v3/kv/put", {"key": "YQ=="})[0] == 200
        assert post(node.client_url + "/v3/kv/put", {"key": "YQ==", "lease": 9})[0] == 404
        assert post(node.client_url + "/v3/kv/range", {"key": "YQ=="})[0] == 200
        assert post(node.client_url + "/v3/kv/range", {"key": "YQ==", "revision": 99})[0] == 400
        client.call("Defragment", timeout_s=120)
        client.call("Alarm", action=1, memberID=0xab, alarm=2)
        page = page_of(node)
        for name, labels, value in (
                ("grpc_server_started_total", {"grpc_method": "Put"}, 2),
                ("grpc_server_handled_total", {"grpc_method": "Put", "grpc_code": "OK"}, 1),
                ("grpc_server_handled_total", {"grpc_method": "Put", "grpc_code": "NotFound"}, 1),
                ("grpc_server_msg_received_total", {"grpc_method": "Put"}, 2),
                ("grpc_server_msg_sent_total", {"grpc_method": "Defragment"}, 1),
                ("etcd_server_range_duration_seconds_count", {"success": "false"}, 1),
                ("etcd_disk_backend_defrag_duration_seconds_count", {}, 1),
                ("etcd_disk_defrag_inflight", {}, 0),
                ("etcd_server_snapshot_apply_in_progress_total", {}, 0),
                ("etcd_debugging_server_alarms", {"server_id": "ab", "alarm_type": "CORRUPT"}, 1),
                ("etcd_server_feature_enabled", {"name": "InitialCorruptCheck", "stage": "ALPHA"}, 1)):
            assert page.sum(name, **labels) == value, (name, labels, page.sum(name, **labels))
        for name, bounds in (("etcd_server_range", doubling(0.0001, 20)), ("etcd_disk_backend_defrag", doubling(0.1, 13))):
            assert {has["le"] for has, _ in page.samples[f"{name}_duration_seconds_bucket"]} == {*bounds.split(), "+Inf"}
            assert page.sum(f"{name}_duration_seconds_sum")
        client.call("Alarm", action=2, memberID=0xab, alarm=2)
        assert not page_of(node).sum("etcd_debugging_server_alarms")
        with urllib.request.urlopen(node.client_url + "/v3/watch", b'{"create_request":{"key":"YQ=="}}', 60):
            assert page_of(node).sum("grpc_server_started_total", grpc_method="Watch") == 1
            assert page_of(node).sum("grpc_server_handled_total", grpc_method="Watch") == 0
        wait_until(lambda: page_of(node).sum("grpc_server_handled_total", grpc_method="Watch", grpc_code="Canceled"), 60,
                   "the end of the watch")
