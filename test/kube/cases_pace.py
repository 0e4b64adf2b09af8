"""Expensive requests leave the event loop to the others: workers, pauses, bans, and the limits that go with them."""
import concurrent.futures
import contextlib
import json
import os
import resource
import select
import socket

from cases_api import CONFIGMAPS, create, expect, make, refused
from cases_custom import DEFINITIONS, WIDGETS, define, definition
from cases_hostile import sockets
from cases_share import MERGE, admit
from harness.kube import STEP_S, make_client

APPLY = "application/apply-patch+yaml"
STRATEGIC = "application/strategic-merge-patch+json"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
REVIEWS = "/apis/authorization.k8s.io/v1"


def keys(n):
    return {f"k{i:x}": "" for i in range(n)}


def widgets(rule):
    items = {"type": "array", "maxItems": 300, "items": {"type": "integer"}, "x-kubernetes-validations": [{"rule": rule}]}
    schema = {"type": "object", "properties": {"items": items, "size": {"type": "string", "default": "small"}}}
    return definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}])


def widget(name, items):
    return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "items": items}


def without_identity(value):
    if isinstance(value, dict):
        return {k: without_identity(v) for k, v in value.items()
                if k not in ("uid", "resourceVersion", "creationTimestamp", "time")}
    return [without_identity(v) for v in value] if isinstance(value, list) else value


def cpu_ns(server):
    """Of the loop, and of all other threads."""
    pid, used = server.process.pid, {}
    for thread in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{thread}/schedstat") as f:
            used[int(thread)] = int(f.read().split()[0])
    return used.pop(pid), sum(used.values())


def case_workers_give_the_same_answers(server):
    """Spaces make a request large and change nothing else."""
    define(server, widgets("self.all(a, self.all(b, a + b >= 0))"))
    steps = [("POST", CONFIGMAPS, make("a", x="1"), "application/json", 201),
             ("POST", CONFIGMAPS, make("-"), "application/json", 422),
             ("PUT", f"{CONFIGMAPS}/a", make("a", x="2"), "application/json", 200),
             ("PUT", f"{CONFIGMAPS}/a", make("a", x="2"), "application/json", 200),
             ("PATCH", f"{CONFIGMAPS}/a", {"data": {"y": 1}}, STRATEGIC, 422),
             ("PATCH", f"{CONFIGMAPS}/a?fieldManager=m", make("a", x="3"), APPLY, 409),
             ("PATCH", f"{CONFIGMAPS}/a?fieldManager=m&force=true", make("a", x="3"), APPLY, 200),
             ("DELETE", f"{CONFIGMAPS}/a", {}, "application/json", 200),
             ("PATCH", f"{WIDGETS}/w?fieldManager=m", widget("w", [1]), APPLY, 201),
             ("PATCH", f"{WIDGETS}/w", {"items": [-1]}, MERGE, 422),
             ("PATCH", f"{WIDGETS}/w", {"items": [1] * 200, "unknown": 1}, MERGE, 200),  # too expensive for the loop
             ("PATCH", f"{WIDGETS}/w", {"items": [1] * 200}, MERGE, 200),
             ("PATCH", f"{WIDGETS}/w", {"items": [1] * 199 + [-1]}, MERGE, 422),
             ("DELETE", f"{WIDGETS}/w", {}, "application/json", 200)]
    small, large = ([without_identity(list(server.call(method, path, json.dumps(body).ljust(size), media)))
                     for method, path, body, media, _ in steps] for size in (0, 70000))
    for step, a, b in zip(steps, small, large):
        expect(a[0] == step[-1] and a == b, (step, a, b))
    body = json.dumps({"metadata": {"generateName": "g-"}}).ljust(70000)
    made = [server.call("POST", CONFIGMAPS, body)[1]["metadata"] for _ in range(2)]
    expect(made[0]["uid"] != made[1]["uid"] and made[0]["name"] != made[1]["name"], made)

    # The definition changes while workers use its schema and rules.
    body = json.dumps(widget("w", [1] * 200)).ljust(70000)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        answers = [pool.submit(server.call, "POST", f"{WIDGETS}?dryRun=All", body) for _ in range(6)]
        n = 0
        while not answers[-1].done():
            n += 1
            patch = {"metadata": {"labels": {"n": str(n)}}}
            expect(server.call("PATCH", f"{DEFINITIONS}/widgets.example.com", patch, MERGE)[0] == 200, n)
    expect(all(a.result()[0] == 201 and a.result()[1]["size"] == "small" for a in answers), "created")


def case_workers_do_most_of_the_work(server):
    define(server, widgets("self.all(a, self.all(b, a + b >= 0))"))
    yaml = {"Accept": "application/yaml"}
    create(server, "b", keys(20000))
    for method, path, body, headers in (("POST", f"{CONFIGMAPS}?dryRun=All", make("a", keys(20000)), None),
                                        ("POST", f"{WIDGETS}?dryRun=All", widget("w", [1] * 300), None),
                                        ("GET", f"{CONFIGMAPS}/b", None, yaml),
                                        ("GET", CONFIGMAPS, None, yaml)):
        used = []
        for _ in range(3):  # with sanitizers, the loop's occasional other work can outweigh a request
            with contextlib.closing(server.connect()) as connection:
                connection.request("GET", WIDGETS)
                connection.getresponse().read()
                before = cpu_ns(server)
                connection.request(method, path, body and json.dumps(body), headers or {})
                answer = connection.getresponse()
                text = answer.read()
            used.append([b - a for a, b in zip(before, cpu_ns(server))])
        loop, others = map(min, zip(*used))
        expect(answer.status in (200, 201) and loop < others, (path, answer.status, loop, others))
        expect(not headers or text.count(b"k4e1f: ") == 2, "the last label and its managed field")
    with sockets(server, 1) as (raw,):  # the client leaves while a worker has an item of its list
        raw.sendall(f"GET {CONFIGMAPS} HTTP/1.1\r\nHost: x\r\nAccept: application/yaml\r\n\r\n".encode())
        raw.recv(1)


def case_paused_clients_lose_nothing(server):
    """Fifty watches want more than the client's budget, and each event in protobuf is work for the loop."""
    admit(server, "alice")
    since = create(server, "a", x="y" * 900000)["metadata"]["resourceVersion"]
    with contextlib.ExitStack() as stack:
        answers = []
        for i in range(50):
            connection = stack.enter_context(contextlib.closing(server.connect("alice")))
            connection.request("GET", f"{CONFIGMAPS}?watch=true&resourceVersion={since}",
                               headers={"Accept": "application/vnd.kubernetes.protobuf" if i % 10 == 0 else "application/json"})
            answers.append(connection.getresponse())
        for text in ("first", "second"):
            expect(server.call("PATCH", f"{CONFIGMAPS}/a", {"data": {"z": text}}, MERGE)[0] == 200, text)

        def events(i):
            read = answers[i].read
            return [answers[i].readline() if i % 10 else read(int.from_bytes(read(4), "big")) for _ in range(2)]

        with concurrent.futures.ThreadPoolExecutor(50) as pool:
            expect(all(b"first" in a and b"second" in b for a, b in pool.map(events, range(50))), "both events, in order")
    for i in range(20):
        create(server, f"m{i}", x="y" * 100000)
    code, deleted = server.call("DELETE", CONFIGMAPS, identity="alice")
    expect(code == 200 and len(deleted["items"]) == 21 and server.call("GET", CONFIGMAPS)[1]["items"] == [], code)


def case_limits_on_work(server):
    refused(server.call("POST", f"{REVIEWS}/selfsubjectaccessreviews", "{}".ljust(400000)), 413, "RequestEntityTooLarge", "327680")
    for path in (CONFIGMAPS, f"{CONFIGMAPS}/a"):
        refused(server.call("DELETE", path, "{}".ljust(400000)), 413, "RequestEntityTooLarge", "327680")
    refused(server.call("GET", f"{CONFIGMAPS}?labelSelector=" + ",".join(keys(60000))), 400, "BadRequest", "10000 requirements")
    refused(server.call("GET", f"{CONFIGMAPS}?fieldSelector=" + "metadata.name!%3Da," * 1000), 400, "BadRequest", "1000 terms")
    refused(server.call("GET", f"{CONFIGMAPS}?labelSelector=a+in+({'b,' * 50000}c)"), 400, "BadRequest", "50000 values")
    refused(server.call("GET", f"{CONFIGMAPS}?{'a=b&' * 10001}"), 400, "BadRequest", "10000 options")

    make_client(server.pki, "alice")
    rules = [{"apiGroups": ["*"], "resources": ["roles", "rolebindings", "pods"], "verbs": ["create", "get"]},
             {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"], "resourceNames": list(keys(40000))}]
    expect(server.call("POST", f"{RBAC}/roles", {"metadata": {"name": "r"}, "rules": rules})[0] == 201, "role")
    for i in range(5):
        binding = {"metadata": {"name": f"b{i}"}, "roleRef": {"kind": "Role", "name": "r"},
                   "subjects": [{"kind": "User", "name": "alice"}]}
        expect(server.call("POST", f"{RBAC}/rolebindings", binding)[0] == 201, "binding")
    expect(server.call("GET", f"{RBAC}/rolebindings")[0] == 200, "in the cache")

    def grant(n):
        rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"], "resourceNames": list(keys(n))}
        return server.call("POST", f"{RBAC}/roles?dryRun=All", {"metadata": {"name": "s"}, "rules": [rule]}, identity="alice")

    expect(grant(250)[0] == 201, "a role counts once, whatever the number of its bindings")
    refused(grant(3000), 403, "Forbidden", "more that are not listed")
    expect(server.call("POST", f"{RBAC}/rolebindings?dryRun=All", {**binding, "metadata": {"name": "c"}},
                       identity="alice")[0] == 201, "a role that she has")
    review = {"spec": {"namespace": "default"}}
    status = server.call("POST", f"{REVIEWS}/selfsubjectrulesreviews", review, identity="alice")[1]["status"]
    expect(status["incomplete"] and "cut off" in status["evaluationError"], status["incomplete"])


def case_client_that_holds_the_loop_is_banned(server):
    """The answer to the deletion of a collection is encoded in one piece: here 1.2 million keys and values."""
    admit(server, "alice", "bob")
    for i in range(8):
        create(server, f"m{i}", keys(40000))
    with contextlib.closing(server.connect("alice")) as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
        connection.request("DELETE", f"{CONFIGMAPS}?dryRun=All",
                           headers={"Accept": "application/vnd.kubernetes.protobuf", "Accept-Encoding": "gzip"})
        deleted = pool.submit(lambda: connection.getresponse().read())
        while not deleted.done():
            expect(server.call("GET", "/version", identity="bob")[0] == 200, "the other client")
        connection.request("GET", "/version")
        answer = connection.getresponse()
        expect(answer.status == 429 and 1 <= int(answer.headers["Retry-After"]) <= 60, answer.status)
    expect(server.call("GET", "/livez", identity="alice")[0] == 200, "health")


def case_unfinished_handshakes(server):
    def is_closed(raw):
        with contextlib.suppress(ConnectionResetError):
            return raw.recv(1) == b""
        return True

    with socket.create_connection(("127.0.0.1", server.port), STEP_S) as raw:
        raw.sendall(b"\x16\x03\x01\x40\x00\x01\x02\x00\x00")
        expect(is_closed(raw), "a ClientHello of 128 KiB")
    expect(server.call("GET", "/livez")[0] == 200 and "the ClientHello is too long" in server.log_text(), "the reason")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.ExitStack() as stack:
        raws = [stack.enter_context(socket.create_connection(("127.0.0.1", server.port), STEP_S)) for _ in range(1030)]
        expect(server.call("GET", "/livez")[0] == 200, "a new client gets in")
        poll = select.poll()
        poll.register(raws[0], select.POLLIN)
        expect(poll.poll(0) and is_closed(raws[0]), "the oldest is closed")


def case_unread_lists_give_up_their_seats(server):
    admit(server, "alice", "bob")
    server.restart("--max-requests-inflight=1", "--max-mutating-requests-inflight=1")
    for i in range(16):
        create(server, f"m{i}", x="y" * 900000)
    with sockets(server, 4, identity="alice") as raws:
        for raw, query in zip(raws, ("", "?watch=true") * 2):
            raw.sendall(f"GET {CONFIGMAPS}{query} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            expect(raw.recv(12) == b"HTTP/1.1 200", query)
        expect(server.call("GET", f"{CONFIGMAPS}/m0", identity="bob")[0] == 200, "another user of the same priority level")
