"""What each of many nodes costs an API server: its lists, and its watches after a restart."""
import contextlib
import json
import os
import urllib.request
from typing import Any

from cases_api import CONFIGMAPS, create, expect
from cases_hollow import PODS, create as create_pod, wait_phase
from cases_watch import MERGE, revision
from harness.frames import Relay
from harness.hollow import STEP_S, HollowNodes
from harness.metrics import Page
from harness.processes import Cluster, wait_until


def metric(server: Any, name: str, **labels: str) -> float:
    return Page(server.call("GET", "/metrics")[1]).sum(name, **labels) or 0


def events(server: Any, after: int, count: int, selector: str = "") -> list[Any]:
    with contextlib.closing(server.watch(f"{CONFIGMAPS}?watch=1&resourceVersion={after}{selector}")) as watch:
        return [watch.next() for _ in range(count)]


def case_lists_by_node_or_name_read_only_their_objects(server: Any) -> None:
    for i in range(12):
        create_pod(server, f"p{i:02}", f"n{i % 4}")
    for selector, names in {"spec.nodeName=n1": ["p01", "p05", "p09"], "metadata.name=p05": ["p05"],
                            "spec.nodeName=n9": [], "metadata.name=p0": [], "metadata.name=p05,spec.nodeName=n2": []}.items():
        before = metric(server, "apiserver_cache_list_fetched_objects_total")
        listed = server.call("GET", f"{PODS}?fieldSelector={selector}")[1]["items"]
        expect([pod["metadata"]["name"] for pod in listed] == names, (selector, listed))
        expect(metric(server, "apiserver_cache_list_fetched_objects_total") - before <= 2 * len(names), selector)
    paged = "/api/v1/pods?fieldSelector=spec.nodeName=n1&limit=2"
    rest = server.call("GET", f"{paged}&continue={server.call('GET', paged)[1]['metadata']['continue']}")[1]
    expect([pod["metadata"]["name"] for pod in rest["items"]] == ["p09"], rest)


def case_watches_resume_after_a_restart(server: Any) -> None:
    """With the same events as before it."""
    begin = revision(create(server, "old", {"a": "1"}))
    create(server, "brief", {"a": "1"})
    server.call("PATCH", f"{CONFIGMAPS}/old", {"metadata": {"labels": {"a": "2"}}}, MERGE)
    server.call("DELETE", f"{CONFIGMAPS}/brief")
    counts = {"": 3, "&labelSelector=a=1": 3, "&fieldSelector=metadata.name=brief": 2}
    before = {selector: events(server, begin, count, selector) for selector, count in counts.items()}
    server.kill()
    server.start()
    expect(events(server, revision(before[""][1]["object"]), 1) == before[""][2:], "the last event alone")
    new = create(server, "new")
    for selector, count in counts.items():
        expect(events(server, begin, count, selector) == before[selector], selector)
    expect(events(server, begin, 4)[3] == {"type": "ADDED", "object": new}, "old events, then new ones")


def case_watches_do_not_resume_beyond_the_window(server: Any) -> None:
    begin = revision(create(server, "a"))
    with contextlib.closing(server.connect()) as connection:
        for i in range(1030):
            connection.request("PATCH", f"{CONFIGMAPS}/a", b'{"data":{"i":"%d"}}' % i, {"Content-Type": MERGE})
            connection.getresponse().read()
    server.restart()
    expect(events(server, begin, 1)[0]["object"].get("code") == 410, "too many events")


def case_watches_do_not_resume_across_a_compaction(server: Any) -> None:
    with Cluster(os.path.join(os.path.dirname(server.binary), "kvstored"), 1) as store:
        server.stop()
        server.store = store.nodes[0].client_url
        server.start()
        first, _, third, last = (revision(create(server, name)) for name in "abcd")
        server.stop()
        urllib.request.urlopen(f"{server.store}/v3/kv/compaction", json.dumps({"revision": third}).encode(), STEP_S).close()
        server.start()
        expect(events(server, first, 1)[0]["object"].get("code") == 410, "compacted")
        expect(revision(events(server, third, 1)[0]["object"]) == last, "what is left")
        server.stop()
    server.store = f"embedded:{server.folder}/store"
    server.start()


def case_start_survives_a_lost_store_connection(server: Any) -> None:
    with Cluster(os.path.join(os.path.dirname(server.binary), "kvstored"), 1) as store:
        with Relay(int(store.nodes[0].client_url.rpartition(":")[2])) as relay:
            relay.cuts_at = [b'"kind":"Namespace"', b'"kind":"ClusterRole"']
            server.stop()
            server.store = f"http://{relay.address}"
            server.start()
            expect(not relay.cuts_at and "during startup; retrying" in server.log_text(), relay.cuts_at)
            expect(len(server.call("GET", "/api/v1/namespaces")[1]["items"]) == 4, "the initial namespaces")
            server.stop()
    server.store = f"embedded:{server.folder}/store"
    server.start()


def case_events_are_complete_right_after_a_restart(server: Any) -> None:
    """More than one page of them, which the server loads after it is ready."""
    path = "/api/v1/namespaces/default/events"
    with contextlib.closing(server.connect()) as connection:
        for i in range(300):
            event = {"metadata": {"name": f"e{i}"}, "involvedObject": {"namespace": "default"}}
            connection.request("POST", path, json.dumps(event).encode(), {"Content-Type": "application/json"})
            connection.getresponse().read()
    for query in ("", "?resourceVersion=0"):
        server.restart()
        expect(server.call("PATCH", f"{path}/e99", {"message": query}, MERGE)[0] == 200, "a write")
        expect(len(server.call("GET", path + query)[1]["items"]) == 300, query)
    converted = server.call("GET", "/apis/events.k8s.io/v1/events")[1]["items"]
    expect({event["metadata"]["name"] for event in converted} == {f"e{i}" for i in range(300)}, "packed events in the other group")
    server.restart()
    expect(server.call("DELETE", path)[0] == 200 and not server.call("GET", path)[1]["items"], "all are deleted")


def case_hollow_nodes_with_their_own_connections(server: Any) -> None:
    for node in ("node01", "node02"):
        os.rename(server.write_kubeconfig(f"system:node:{node}", "system:nodes"), f"{server.folder}/{node}.conf")
    server.call("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "a"}})
    with HollowNodes(server, 2, ["--node-kubeconfigs", server.folder]) as nodes:
        create_pod(server, "p", "node02", serviceAccountName="a",
                   volumes=[{"name": "t", "projected": {"sources": [{"serviceAccountToken": {"path": "t"}}]}}])
        wait_phase(server, "p", "Running")
        expect(metric(server, "apiserver_request_total", subresource="token", code="201") == 1, "a token")
        wait_until(lambda: metric(server, "apiserver_longrunning_requests") == 6, STEP_S, "three watches of each node")
        server.kill()
        server.start()
        server.call("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": "s"}, "spec": {"ports": [{"port": 1}]}})
        wait_until(lambda: nodes.status()["services"] >= 2, STEP_S, "the new service")
        expect(metric(server, "apiserver_request_total", verb="LIST") == 0, "no node has listed anything again")
