"""One client does not stop the others: bodies, budgets, input that is multiplied, and objects that cannot be read."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import socket
import threading
import urllib.request

from cases_api import CONFIGMAPS, create, expect, make, refused
from cases_custom import VERSION, WIDGETS, define, definition
from cases_hostile import connect, sockets, stays_useful
from cases_way import POD, node, upgraded
from cases_webhook import VALIDATING, configure
from harness.kube import STEP_S, make_client
from harness.processes import free_ports
from harness.webhook import webhooks

MERGE = "application/merge-patch+json"


def admit(server, *users):
    """They may do anything, but are no administrators, who have no budget."""
    for user in users:
        make_client(server.pki, user)
    server.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
        "metadata": {"name": "users"}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "User", "name": user} for user in users]})
    expect(server.call("GET", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/users")[0] == 200, "in the cache")


def post_head(length, query=""):
    return f"POST {CONFIGMAPS}{query} HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n\r\n".encode()


def status_of(raw):
    answer = http.client.HTTPResponse(raw)
    answer.begin()
    answer.read()
    return answer.status


def case_upstream_refusal_comes_before_the_body(server):
    make_client(server.pki, "nobody")
    for identity in (None, "nobody"):
        with contextlib.closing(connect(server, identity=identity)) as raw:
            raw.sendall(post_head(1000000) + b"{")
            expect(status_of(raw) == 403, identity)


def case_budgets_of_clients(server):
    admit(server, "alice", "bob")
    with sockets(server, 1, identity="alice") as (raw,):
        raw.sendall(post_head(100, "?timeout=50ms") + b"{")
        expect(status_of(raw) == 504, "the time of a request includes its body")
    body = json.dumps(make("a", x="y")).encode().ljust(3000000)
    with sockets(server, 12, identity="alice") as raws:  # 36 MB, and she may hold 32 MiB
        for raw in raws:
            raw.sendall(post_head(len(body)) + body[:-1])
        with concurrent.futures.ThreadPoolExecutor(len(raws)) as pool:
            answers = [pool.submit(status_of, raw) for raw in raws]
            first = next(concurrent.futures.as_completed(answers))
            expect(first.result() == 429, first.result())
            expect(server.call("POST", CONFIGMAPS, make("b", x="y" * 500000), identity="bob")[0] == 201, "another user")
            expect(server.call("GET", "/livez", identity=None)[0] == 200, "health")
            for raw, answer in zip(raws, answers):
                if not answer.done():
                    raw.shutdown(2)
    # Large requests of one client take turns, and none is lost.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        codes = list(pool.map(lambda i: server.call("PATCH", f"{CONFIGMAPS}/b", {"data": {f"k{i}": "v" * 50000}}, MERGE,
                                                    identity="bob")[0], range(8)))
    expect(codes == [200] * 8 and len(server.call("GET", f"{CONFIGMAPS}/b")[1]["data"]) == 9, codes)


def case_requests_that_do_not_get_their_turn(server):
    """A webhook holds a large request. Of the client's next ones, one is abandoned and one waits too long."""
    gate = threading.Event()

    def post(raw, name, size=200000, query=""):
        raw.sendall(post_head(size, query) + json.dumps(make(name)).encode().ljust(size))

    admit(server, "alice")
    with webhooks(server.folder, {"/hold": lambda _: {"allowed": gate.wait(STEP_S)}}) as hooks:
        configure(server, VALIDATING, "hold", hooks.hook("hold.example.com", "/hold", timeoutSeconds=30))
        server.must("GET", VALIDATING)  # it is in the cache
        with connect(server, identity="alice") as first:
            post(first, "first", 2 << 20)
            server.until(lambda: hooks.seen, "the first request at the webhook")
            with connect(server, identity="alice") as abandoned:
                post(abandoned, "abandoned")
                with connect(server, identity="alice") as late:
                    post(late, "late", query="?timeout=8s")  # it may wait for a quarter of that
                    expect(status_of(late) == 429, "no turn")
                abandoned.shutdown(socket.SHUT_WR)
                with contextlib.suppress(ConnectionError):
                    while abandoned.recv(4096):  # until the server has noticed
                        pass
            gate.set()
            expect(status_of(first) == 201, "the first request")
            post(first, "last")
            expect(status_of(first) == 201, "the queue moves again")
        expect([request["name"] for _, request in hooks.seen] == ["first", "last"], hooks.seen)


def case_input_that_is_multiplied(server):
    head = "metadata: {name: a}\n"
    for body, why in ((head + "a: &a " + "x" * 100000 + "\nb: [" + "*a," * 90000 + "]", "excessive aliasing"),
                      (head + "a: &a {? " + "x" * 100000 + " : 1}\nb: [" + "{<<: *a}," * 9000 + "]", "excessive aliasing"),
                      (head + "a: [" + "1," * 300000 + "]", "more than 300000 keys and values"),
                      (head + "a: " + "[" * 190 + "1," * 30000 + "]" * 190, "more than 300000 keys and values"),
                      ("".join(f"%TAG !a{i}! x\n" for i in range(100000)) + "---\n" + head, "too many directives"),
                      ("%TAG !a! " + "x" * 100000 + "\n---\n" + head + "a: [" + "!a!b c," * 90000 + "]", "is too long")):
        refused(server.call("POST", CONFIGMAPS, body, "application/yaml"), 400, "BadRequest", why)
    create(server, "long", text="x" * 100000)
    copy = {"op": "copy", "from": "/data", "path": "/metadata/annotations"}
    copied = server.must("PATCH", f"{CONFIGMAPS}/long", [copy], "application/json-patch+json")
    expect(copied["metadata"]["annotations"] == copied["data"], "one copy")
    code, answer = server.call("PATCH", f"{CONFIGMAPS}/long", [copy] * 40, "application/json-patch+json")
    expect(code == 422, answer)
    item = {"type": "object", "properties": {"text": {"type": "string", "default": "x" * 100000}}}
    schema = {"type": "object", "properties": {"items": {"type": "array", "items": item}}}
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]))
    widget = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "items": [{}] * 10000}
    refused(server.call("POST", WIDGETS, widget), 413, "RequestEntityTooLarge", "more than 80 MiB")
    define(server, definition("gadgets", "Gadget"))
    gadgets = WIDGETS.replace("widgets", "gadgets")
    status = {"a": json.loads(nested(150).replace("1", json.dumps([0] * 150000)))}  # 45 MB with its indentation
    gadget = {"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "g"}}
    expect(server.call("POST", gadgets, gadget)[0] == 201, "created")
    expect(server.call("PATCH", f"{gadgets}/g/status", {"status": status}, MERGE)[0] == 200, "stored")
    with contextlib.closing(server.connect()) as connection:
        for query, accept in (("?pretty=true", "application/json"), ("", "application/yaml")):
            connection.request("GET", f"{gadgets}/g{query}", headers={"Accept": accept})
            text = connection.getresponse().read()
            expect(len(text) < 18 << 20 and json.loads(text)["status"] == status, (accept, len(text)))
    stays_useful(server, 1)


def case_pongs_that_nobody_reads(server):
    """The server stops reading pings. Without that it takes all of them, and keeps their answers."""
    pings = (b"\x89\xfd" + bytes(4 + 125)) * 8000
    with node(server) as kubelet:
        kubelet.logs["main"] = b"one\n"
        lines = kubelet.follow("main")
        connection, head = upgraded(server, "GET", f"{POD}/log?follow=true", "websocket", "Sec-WebSocket-Key: x")
        expect(head.startswith("HTTP/1.1 101"), head)
        sent = 0
        with connection:
            connection.settimeout(1)
            with contextlib.suppress(TimeoutError):
                while sent < 100:
                    connection.sendall(pings)
                    sent += 1
            expect(sent < 100, "100 MB of pings were taken")
            connection.settimeout(STEP_S)
            with connection.makefile("rb") as answers:
                expect(len(answers.read(sent * 8000 * 127)) == sent * 8000 * 127, "it goes on when the client reads")
        lines.put(None)


def nested(levels):
    return '{"a":' * levels + "1" + "}" * levels


def widget_text(name, levels, managed=0):
    """With `levels` below its status, and `managed` in its managedFields."""
    fields = ',"managedFields":[{"manager":"m","operation":"Update","apiVersion":"example.com/v1","fieldsType":"FieldsV1",' \
             '"fieldsV1":' + '{"f:a":' * managed + "{}" + "}" * managed + "}]" if managed else ""
    return ('{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"%s","namespace":"default","uid":"u-%s"%s},'
            '"status":%s}' % (name, name, fields, nested(levels)))


def case_objects_that_cannot_be_read(server):
    port = free_ports(1)[0]
    server.restart(f"--store-listen=http://127.0.0.1:{port}")
    define(server, definition(versions=[{**VERSION, "subresources": {}}]))
    create(server, "fine")

    def put(key, value):
        request = {name: base64.b64encode(text.encode()).decode() for name, text in (("key", f"/registry/{key}"), ("value", value))}
        urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kv/put", json.dumps(request).encode(), STEP_S).close()

    def names(path):
        for accept in ("application/yaml", "application/json;as=Table;v=v1;g=meta.k8s.io",
                       "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"):
            expect(server.call("GET", path, headers={"Accept": accept})[0] == 200, accept)
        return [item["metadata"]["name"] for item in server.call("GET", path)[1]["items"]]

    expect(server.call("POST", WIDGETS, widget_text("deepest", 184))[0] == 201, "190 levels with its managedFields")
    for levels in (185, 196):
        refused(server.call("POST", WIDGETS, widget_text("deeper", levels)), 413, "RequestEntityTooLarge", "nested too deeply")
    refused(server.call("PATCH", f"{WIDGETS}/deepest", '{"status":%s}' % nested(190), MERGE), 413, "RequestEntityTooLarge",
            "nested too deeply")

    # As earlier releases, or others who write to the store, may have left them.
    put("example.com/widgets/default/managed", widget_text("managed", 196, 197))
    put("example.com/widgets/default/deep", widget_text("deep", 300))
    put("example.com/widgets/default/junk", "{")
    put("configmaps/default/junk", "junk")
    put("configmaps/default/typed", json.dumps({**make("t"), "metadata": {"name": "typed", "finalizers": ["a.b/c"]}, "data": 1}))
    for _ in range(2):
        expect(names(WIDGETS) == ["deepest", "managed"] and "fine" in names(CONFIGMAPS), "lists go on")
        code, found = server.call("PATCH", f"{WIDGETS}/managed", {"metadata": {"labels": {"a": "b"}}}, MERGE)
        expect(code == 200 and found["status"] == json.loads(nested(196)), code)
        server.restart()
    refused(server.call("POST", CONFIGMAPS, make("junk")), 409, "AlreadyExists")
    refused(server.call("DELETE", f"{CONFIGMAPS}/junk", {"preconditions": {"uid": "other"}}), 409, "Conflict")
    for path in (*(f"{WIDGETS}/{name}" for name in ("deepest", "managed", "deep", "junk")), f"{CONFIGMAPS}/junk",
                 f"{CONFIGMAPS}/typed"):
        codes = [server.call("DELETE", path + query)[0] for query in ("?dryRun=All", "", "")]
        expect(codes == [200, 200, 404], (path, codes))
    create(server, "junk")
