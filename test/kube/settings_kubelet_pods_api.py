"""The kubelet's pods API, with grpcio and the field numbers of the published interface."""
import contextlib
import os
from collections.abc import Callable, Iterator
from typing import Any

import grpc
from settings_kubelet_pods import EXITED, PODS, Runtime, create_pod, node, restart, wait_running
from settings_kubelet_versions import NEXT

from harness.bench import Bench
from harness.kube import STEP_S
from harness.messages import build_messages

ADDED, MODIFIED, DELETED, SYNCED = 1, 2, 3, 4
M = build_messages("podsapi", {
    "Name": "name 1 string",
    "Meta": "name 1 string; uid 5 string; labels 11 .podsapi.Name *",
    "Spec": "containers 2 .podsapi.Name *",
    "Status": "phase 1 string; ip 6 string; qos 9 string",
    "Pod": "metadata 1 .podsapi.Meta; spec 2 .podsapi.Spec; status 3 .podsapi.Status",
    "Pods": "pods 1 .podsapi.Pod *",
    "Event": "type 1 int32; pod 2 .podsapi.Pod",
})


def connect(b: Bench, socket: str = "pods-api/pods-api.sock") -> grpc.Channel:
    return grpc.insecure_channel(f"unix://{b.folder}/root/{socket}", [("grpc.http2.bdp_probe", 0)])


def call(channel: grpc.Channel, method: str, uid: str = "") -> Any:
    """The pods, or the name of the error."""
    try:
        return channel.unary_unary(f"/v1alpha1.Pods/{method}", None, M["Pods"].FromString)(
            M["Name"](name=uid).SerializeToString(), STEP_S, wait_for_ready=True).pods
    except grpc.RpcError as error:
        return error.code().name


def watch(channel: grpc.Channel) -> Any:
    return channel.unary_stream("/v1alpha1.Pods/WatchPods", None, M["Event"].FromString)(b"", STEP_S)


def first(events: Iterator, condition: Callable) -> int:
    return next(event.type for event in events if condition(event.pod))


def case_pods_api(b: Bench) -> None:
    runtime = Runtime()
    b.write("static/a", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {
        "resources": {}, "containers": [{"name": "c", "image": "own.test/i", "resources": {"requests": {"cpu": "1m"}}}]}})
    with node(b, runtime), connect(b) as channel, connect(b, "pod-resources/kubelet.sock") as other:
        uid = create_pod(b, "p", restartPolicy="Never")
        wait_running(b, "p")
        assert not os.path.exists(f"{b.folder}/root/pods-api")
        restart(b, NEXT, f"--pod-manifest-path={b.folder}/static")
        b.until(lambda: b.get(f"{PODS}/a-{b.node}"), "the mirror pod")
        listed = call(channel, "ListPods")
        assert {p.metadata.name: p.status.qos for p in listed} == {"p": "BestEffort", f"a-{b.node}": "Burstable"}, listed
        pod, = call(channel, "GetPod", uid)
        assert (pod.spec.containers[0].name, pod.status.phase, pod.status.ip) == ("c", "Running", "127.0.0.9"), pod
        assert (call(channel, "GetPod", "none"), call(other, "ListPods")) == ("NOT_FOUND", "UNIMPLEMENTED")
        events = watch(channel)
        assert [(e.type, e.pod.metadata.uid) for _, e in zip(range(3), events)] == [
            *sorted((ADDED, p.metadata.uid) for p in listed), (SYNCED, "")]
        b.server.call("PATCH", f"{PODS}/p", {"metadata": {"labels": {"a": "b"}}}, "application/merge-patch+json")
        assert first(events, lambda p: p.metadata.labels) == MODIFIED
        create_pod(b, "q")
        assert first(events, lambda p: p.metadata.name == "q") == ADDED
        b.server.call("DELETE", f"{PODS}/q?gracePeriodSeconds=0")
        assert first(events, lambda p: p.metadata.name == "q" and not p.spec.containers) == DELETED
        b.server.kill()
        runtime.containers[0]["state"] = EXITED
        assert first(events, lambda p: p.metadata.uid == uid and p.status.phase == "Succeeded") == MODIFIED
        restart(b)
        b.until(lambda: call(channel, "ListPods") == "FAILED_PRECONDITION", "the refusal of an incomplete list")
        b.server.start()


def case_pods_api_drops_slow_watchers(b: Bench) -> None:
    with node(b, Runtime(), [NEXT]), connect(b) as channel:
        create_pod(b, "p", containers=[{"name": "c", "image": "own.test/i", "args": ["a" * 1000000]}])
        wait_running(b, "p")
        events = watch(channel)
        next(events)
        for n in range(12):
            b.server.call("PATCH", f"{PODS}/p", {"metadata": {"labels": {"a": str(n)}}}, "application/merge-patch+json")
        create_pod(b, "after")
        wait_running(b, "after")
        with contextlib.suppress(grpc.RpcError):
            first(events, lambda p: p.metadata.name == "after")
        assert events.code().name == "RESOURCE_EXHAUSTED"
