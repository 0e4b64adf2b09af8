"""Answers in the form that the client asks for, and what the server says of itself."""
import gzip
import json
import os
import struct
import time

from cases_api import CONFIGMAPS, create, expect
from harness.kube import STEP_S, ApiServer
from harness.processes import Cluster, wait_until

PROTO = "application/vnd.kubernetes.protobuf"


def raw(server, path, **headers):
    connection = server.connect()
    connection.request("GET", path, headers={k.replace("_", "-"): v for k, v in headers.items()})
    response = connection.getresponse()
    return response, response.read()


def case_large_answers_are_compressed(server):
    for i in range(4):
        create(server, f"c{i}", x="y" * 100000)
    plain, body = raw(server, CONFIGMAPS)
    coded, packed = raw(server, CONFIGMAPS, Accept_Encoding="gzip")
    expect(coded.headers["Content-Encoding"] == "gzip" and len(packed) < len(body) / 50
           and gzip.decompress(packed) == body and plain.headers["Content-Encoding"] is None, len(packed))
    small, _ = raw(server, f"{CONFIGMAPS}/c0", Accept_Encoding="gzip")
    expect(small.headers["Content-Encoding"] is None, "100 kB are not worth it")
    document, packed = raw(server, "/openapi/v3/api/v1", Accept_Encoding="gzip")
    expect(document.headers["Content-Encoding"] == "gzip" and json.loads(gzip.decompress(packed))["paths"], "document")


def varint(data, at):
    value = shift = 0
    while True:
        value |= (data[at] & 127) << shift
        shift += 7
        at += 1
        if data[at - 1] < 128:
            return value, at


def fields(data):
    """(number, bytes or value) of a message."""
    at = 0
    while at < len(data):
        tag, at = varint(data, at)
        value, at = varint(data, at)
        if tag & 7 == 2:
            yield tag >> 3, data[at:at + value]
            at += value
        else:
            yield tag >> 3, value


def unwrap(data):
    """apiVersion, kind and message."""
    expect(data[:4] == b"k8s\0", data[:20])
    unknown = dict(fields(data[4:]))
    meta = dict(fields(unknown[1]))
    return meta[1].decode(), meta[2].decode(), unknown[2]


def case_protobuf(server):
    for i in range(3):
        create(server, f"c{i}", x="y")
    answer, body = raw(server, f"{CONFIGMAPS}/c1", Accept=f"{PROTO},application/json")
    version, kind, message = unwrap(body)
    expect(answer.headers["Content-Type"] == PROTO and (version, kind) == ("v1", "ConfigMap")
           and dict(fields(dict(fields(message))[1]))[1] == b"c1", body)
    answer, body = raw(server, f"{CONFIGMAPS}?limit=2", Accept=PROTO)
    version, kind, message = unwrap(body)
    parts = list(fields(message))
    names = [dict(fields(dict(fields(item))[1]))[1] for number, item in parts if number == 2]
    meta = dict(fields(parts[0][1]))
    token = server.call("GET", f"{CONFIGMAPS}?limit=2")[1]["metadata"]["continue"]
    expect((version, kind, names) == ("v1", "ConfigMapList", [b"c0", b"c1"]) and meta[3].decode() == token
           and meta[4] == 1, body)
    made = create(server, "c3")
    connection = server.connect()
    connection.request("GET", f"{CONFIGMAPS}?watch=true&resourceVersion={int(made['metadata']['resourceVersion']) - 1}",
                       headers={"Accept": PROTO})
    response = connection.getresponse()
    expect(response.headers["Content-Type"] == f"{PROTO};stream=watch", response.headers)
    event = dict(fields(response.read(struct.unpack(">I", response.read(4))[0])))
    expect(event[1] == b"ADDED" and unwrap(dict(fields(event[2]))[1])[:2] == ("v1", "ConfigMap"), event)
    connection.close()


def case_metrics(server):
    create(server, "a")
    watch = server.watch(f"{CONFIGMAPS}?watch=true")
    expect(watch.next()["type"] == "ADDED", "watch")
    server.call("GET", f"{CONFIGMAPS}/none")
    code, page = server.call("GET", "/metrics")
    expect(code == 200, page)
    watch.close()
    for line in ('apiserver_request_total{code="201",component="apiserver",dry_run="",group="",resource="configmaps",'
                 'scope="resource",subresource="",verb="POST",version="v1"} 1',
                 'apiserver_request_total{code="404",component="apiserver",dry_run="",group="",resource="configmaps",'
                 'scope="resource",subresource="",verb="GET",version="v1"} 1',
                 'apiserver_longrunning_requests{component="apiserver",verb="WATCH"} 1',
                 'apiserver_storage_objects{resource="namespaces"} 4',
                 'apiserver_current_inflight_requests{request_kind="mutating"} 0'):
        expect(line + "\n" in page, line)
    expect('verb="POST",version="v1",le="60"} 1\n' in page and "process_resident_memory_bytes" in page, page)


def case_health(server):
    for path in ("/livez", "/readyz", "/healthz"):
        connection = server.connect(identity=None)
        connection.request("GET", path)
        response = connection.getresponse()
        expect((response.status, response.read()) == (200, b"ok"), path)
    code, text = server.call("GET", "/readyz?verbose")
    expect(code == 200 and text.startswith("[+]ping ok\n[+]log ok\n[+]etcd ok\n")
           and text.endswith("[+]shutdown ok\nreadyz check passed\n"), text)
    expect(server.call("GET", "/livez/etcd") == (200, "ok") and server.call("GET", "/livez/none")[0] == 404, "each")
    expect("[+]etcd excluded: ok" in server.call("GET", "/healthz?verbose=true&exclude=etcd")[1], "excluded")


def case_health_without_the_store(server):
    """Whoever balances between servers learns that this one cannot answer, and when it can again."""
    with Cluster(os.path.join(os.path.dirname(server.binary), "kvstored"), 1) as cluster:
        other = ApiServer(server.binary, cluster.nodes[0].client_url).share_token_key()
        try:
            other.start()
            expect(other.call("GET", "/readyz") == (200, "ok"), "ready")
            expect("\napiserver_storage_size_bytes" in other.call("GET", "/metrics")[1], "the store's size")
            cluster.nodes[0].kill()
            wait_until(lambda: other.call("GET", "/readyz")[0] == 500, STEP_S, "a server that is not ready")
            expect("[-]etcd failed" in other.call("GET", "/readyz")[1], "the reason")
            code, page = other.call("GET", "/metrics")
            expect(code == 200 and "apiserver_storage_size_bytes" not in page, "metrics without the size")
            cluster.nodes[0].start()
            wait_until(lambda: other.call("GET", "/readyz")[0] == 200, STEP_S, "a server that is ready again")
        finally:
            other.remove()


def case_versions_of_one_resource(server):
    """kubectl 1.20 makes autoscalers of v1; controllers change those of v2."""
    one, two = (f"/apis/autoscaling/{v}/namespaces/default/horizontalpodautoscalers" for v in ("v1", "v2"))
    code, made = server.call("POST", one, {"metadata": {"name": "a"}, "spec": {
        "maxReplicas": 4, "targetCPUUtilizationPercentage": 70, "scaleTargetRef": {
            "apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}}})
    expect(code == 201 and made["apiVersion"] == "autoscaling/v1", made)
    code, body = server.call("GET", f"{two}/a")
    cpu = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 70}}}
    expect(code == 200 and body["apiVersion"] == "autoscaling/v2" and body["spec"]["metrics"] == [cpu], body)
    memory = {"type": "Resource", "resource": {"name": "memory", "target": {"type": "Utilization", "averageUtilization": 5}}}
    body["spec"]["metrics"].append(memory)
    code, body = server.call("PUT", f"{two}/a", body)
    expect(code == 200, body)
    code, body = server.call("PATCH", f"{one}/a", {"spec": {"targetCPUUtilizationPercentage": 60}},
                             "application/merge-patch+json")
    expect(code == 200 and body["spec"]["targetCPUUtilizationPercentage"] == 60, body)
    item = server.call("GET", two)[1]["items"][0]
    expect([m["resource"]["target"]["averageUtilization"] for m in item["spec"]["metrics"]] == [60, 5], item)
    expect(server.call("GET", one)[1]["items"][0]["spec"]["targetCPUUtilizationPercentage"] == 60, "a list of v1")
    new = "/apis/events.k8s.io/v1/namespaces/default/events"
    code, body = server.call("POST", new, {"metadata": {"name": "e"}, "eventTime": "2026-01-02T03:04:05.000006Z",
                                           "reportingController": "x.y/c", "reportingInstance": "i", "action": "Act",
                                           "reason": "R", "type": "Normal", "note": "hello",
                                           "regarding": {"kind": "Pod", "name": "p", "namespace": "default"}})
    expect(code == 201 and body["note"] == "hello", body)
    code, body = server.call("GET", "/api/v1/namespaces/default/events?fieldSelector=involvedObject.name%3Dp")
    expect(code == 200 and [e["message"] for e in body["items"]] == ["hello"], body)


def case_metadata_alone(server):
    create(server, "a", {"l": "1"}, x="y")
    accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
    _, body = raw(server, CONFIGMAPS, Accept=accept)
    body = json.loads(body)
    item = body["items"][0]
    expect((body["kind"], body["apiVersion"]) == ("PartialObjectMetadataList", "meta.k8s.io/v1")
           and item["kind"] == "PartialObjectMetadata" and item["metadata"]["labels"] == {"l": "1"}
           and "data" not in item, body)
    _, body = raw(server, f"{CONFIGMAPS}/a", Accept=accept.replace("List", ""))
    expect(json.loads(body) == item, body)
    _, body = raw(server, CONFIGMAPS, Accept=accept.replace("application/json", PROTO))
    expect(unwrap(body)[:2] == ("meta.k8s.io/v1", "PartialObjectMetadataList"), body)


def case_component_statuses(server):
    """Whoever leads renews a lease."""
    path = "/api/v1/componentstatuses"
    lease = {"metadata": {"name": "kube-scheduler"}, "spec": {
        "holderIdentity": "x", "leaseDurationSeconds": 15, "renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}}
    expect(server.call("POST", "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases", lease)[0] == 201, "lease")
    code, body = server.call("GET", path)
    status = {item["metadata"]["name"]: item["conditions"][0]["status"] for item in body["items"]}
    expect(code == 200 and status == {"controller-manager": "False", "scheduler": "True", "etcd-0": "True"}, body)
    answer, table = raw(server, path, Accept="application/json;as=Table;v=v1;g=meta.k8s.io")
    rows = json.loads(table)["rows"]
    expect(rows[2]["cells"] == ["etcd-0", "Healthy", "ok", ""] and "deprecated" in answer.headers["Warning"], rows)
    expect(server.call("GET", f"{path}/scheduler")[1]["conditions"][0]["message"] == "ok", "one")
    expect(server.call("GET", f"{path}/none")[0] == 404 and server.call("DELETE", f"{path}/scheduler")[0] == 405, "others")
