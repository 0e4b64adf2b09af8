"""Native histograms of the scheduler, the controller manager and the kubelet."""
import urllib.request

from cases_native_histograms import GATE, PROTOBUF, decode
from harness.kube import STEP_S, unverified
from settings_kubelet_pods import Runtime, node
from settings_serving import serve


def await_native(b, port, name):
    def is_there():
        with opener.open(urllib.request.Request(f"https://127.0.0.1:{port}/metrics", headers={"Accept": PROTOBUF}),
                         timeout=STEP_S) as answer:
            family = decode(answer.read()).get(name)
        return family and any(metric.histogram.spans for metric in family.metrics)

    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=unverified()))
    b.until(is_there, name)


def case_native_histograms(b):
    flags = GATE, "--authorization-always-allow-paths=/metrics"
    await_native(b, serve(b, "kube-scheduler", *flags)[1], "rest_client_request_duration_seconds")
    await_native(b, serve(b, "kube-controller-manager", *flags, "--controllers=serviceaccount")[1],
                 "workqueue_queue_duration_seconds")
    with node(b, Runtime(), ["--emulated-version=1.37"]):
        await_native(b, b.port, "kubelet_runtime_operations_duration_seconds")
