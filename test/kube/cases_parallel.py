"""Requests that are computed in the same batch, and what the cache keeps of similar pods."""
import json
import os
import re
import signal
import struct

from cases_answers import PROTO, fields, raw, unwrap
from cases_api import CONFIGMAPS, expect, make
from cases_custom import define, definition
from cases_mutation import Policies, append, apply, json_patch, rules
from cases_policy import GROUP, bind, policy
from harness.kube import STEP_S
from harness.processes import wait_until

SPACES = "/api/v1/namespaces"
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
DEFINITION = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
JSON, APPLY, MERGE = "application/json", "application/apply-patch+yaml", "application/merge-patch+json"
CLIENTS = 16


def pod_spec(mark):
    env = [{"name": f"V{i}", "value": "x" * 20} for i in range(40)]
    return {"containers": [{"name": "web", "image": f"web:{mark}", "env": env, "resources": {"limits": {"cpu": "0.5"}}}]}


def deployment(name):
    template = {"metadata": {"labels": {"a": name}}, "spec": pod_spec(name)}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"selector": {"matchLabels": {"a": name}}, "template": template}}


def versions(default):
    spec = {"type": "object", "x-kubernetes-validations": [{"rule": "self.n % 2 == 0 && self.s.matches('^a+$')"}],
            "properties": {"n": {"type": "integer"}, "d": {"type": "integer", "default": default},
                           "s": {"type": "string", "maxLength": 4000, "pattern": "^a"}}}
    return [{"name": "v1", "served": True, "storage": True,
             "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}]


def together(server, connections, requests):
    """The server is stopped while the requests arrive, so that it reads all of them in one turn."""
    server.process.send_signal(signal.SIGSTOP)
    try:
        for connection, (method, path, media, body) in zip(connections, requests):
            connection.request(method, path, json.dumps(body), {"Content-Type": media})
    finally:
        server.process.send_signal(signal.SIGCONT)
    return [(response.status, json.load(response)) for response in (c.getresponse() for c in connections)]


def connect_all(server):
    connections = [server.connect() for _ in range(CLIENTS)]
    for connection in connections:  # without a first request, the server closes it after ten seconds
        connection.request("GET", "/livez")
        connection.getresponse().read()
    return connections


def start_workers(server, connections):
    def started():
        for _ in range(20):
            together(server, connections, [("POST", f"{DEPLOYMENTS}?dryRun=All", JSON, deployment("d"))] * CLIENTS)
        page = server.call("GET", "/metrics")[1]
        workers, seconds = (float(re.search(rf"^keelson_{name} (.*)", page, re.M)[1])
                            for name in ("workers", "parallel_cpu_seconds_total"))
        expect(workers < len(os.sched_getaffinity(0)), workers)
        return workers > 0 or seconds == 0  # on one core, nothing is offered to workers

    expect("\nkeelson_workers 0\n" in server.call("GET", "/metrics")[1], "an idle server has no workers")
    wait_until(started, 6 * STEP_S, "workers have started")


def case_parallel_requests(server):
    define(server, definition(versions=versions(0)))
    connections = connect_all(server)
    start_workers(server, connections)
    watch = server.watch(f"{PODS}?watch=true")
    uids = set()
    for turn in range(4):
        names = [f"p{turn}-{i}" for i in range(CLIENTS)]
        made = together(server, connections, [("POST", PODS, JSON, {"metadata": {"name": n}, "spec": pod_spec(n)}) for n in names])
        expect([(code, pod["spec"]["containers"][0]["image"]) for code, pod in made] == [(201, f"web:{n}") for n in names], made)
        uids |= {pod["metadata"]["uid"] for _, pod in made}
        # All change the same pod: none of the labels may be lost.
        patched = together(server, connections,
                           [("PATCH", f"{PODS}/{names[0]}", MERGE, {"metadata": {"labels": {n: "x"}}}) for n in names])
        written = sorted((pod for _, pod in made + patched), key=lambda pod: int(pod["metadata"]["resourceVersion"]))
        expect(set(written[-1]["metadata"]["labels"]) == set(names), written[-1])
        expect([watch.next()["object"] for _ in written] == written, "the watch shows the responses, in order")

        # Two clients apply each Deployment: one creates it, and the other changes nothing.
        applies = [("PATCH", f"{DEPLOYMENTS}/{n}?fieldManager=m", APPLY, deployment(n)) for n in names[:CLIENTS // 2] * 2]
        first = together(server, connections, applies)
        expect(sorted(code for code, _ in first) == [200] * (CLIENTS // 2) + [201] * (CLIENTS // 2), first)
        expect(together(server, connections, applies) == [(200, body) for _, body in first], "unchanged")

        widgets = [("POST", WIDGETS, JSON, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": n},
                                            "spec": {"n": i, "s": "a" * 3000}}) for i, n in enumerate(names)]
        if turn % 2:
            widgets[0] = "PATCH", DEFINITION, MERGE, {"spec": {"versions": versions(turn)}}
        codes = [code for code, _ in together(server, connections, widgets)]
        expect(codes[1:] == [422 if i % 2 else 201 for i in range(1, CLIENTS)] and codes[0] < 300, codes)
    expect(len(uids) == 4 * CLIENTS, uids)


def case_parallel_admission(server):
    """Plugins that read caches, with requests that have to stay on the loop in the same turns."""
    def must(method, path, body, media=JSON):
        answer = server.call(method, path, body, media)
        expect(answer[0] < 300, answer)

    def pod(space, name, **spec):
        return "POST", f"{SPACES}/{space}/pods", JSON, {"metadata": {"name": name}, "spec": {**pod_spec(name), **spec}}

    server.stop()
    server.flags = []  # with the ServiceAccount plugin
    server.start()
    enforce = "pod-security.kubernetes.io/enforce"
    for space in "free", "counted":
        must("POST", SPACES, {"metadata": {"name": space, "labels": {enforce: "baseline"}}})
        must("POST", f"{SPACES}/{space}/serviceaccounts", {"metadata": {"name": "default"}})
    must("POST", f"{SPACES}/free/limitranges",
         {"metadata": {"name": "l"}, "spec": {"limits": [{"type": "Container", "default": {"memory": "7Mi"}}]}})
    must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "c"}, "value": 7, "globalDefault": True})
    must("POST", f"{SPACES}/counted/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": {"pods": "9"}}})
    must("PATCH", f"{SPACES}/counted/resourcequotas/q/status", {"status": {"hard": {"pods": "9"}, "used": {"pods": "0"}}}, MERGE)
    connections = connect_all(server)
    start_workers(server, connections)
    counted, volumes, addresses = [], set(), set()
    for turn in range(20):
        half = [pod("free", f"same-{turn}"), pod("free", "host", hostPID=True), pod("free", "lost", serviceAccountName="none"),
                pod("missing", "p"),
                ("PATCH", f"{SPACES}/free?dryRun=All", MERGE, {"metadata": {"labels": {enforce: "restricted"}}}),
                ("POST", f"{SPACES}/free/services", JSON, {"metadata": {"generateName": "s"}, "spec": {"ports": [{"port": 1}]}})]
        answers = together(server, connections,
                           [one for n in "ab" for one in (*half, pod("free", f"{n}-{turn}"), pod("counted", f"{n}-{turn}"))])
        won, lost = sorted(answers[::8], key=lambda answer: answer[0])
        expect((won[0], lost[1].get("message")) == (201, f'pods "same-{turn}" already exists'), lost)
        for part in answers[:8], answers[8:]:
            expect([code for code, _ in part[1:7]] == [403, 403, 404, 200, 201, 201], part)
            spec = part[6][1]["spec"]
            expect((spec["priority"], spec["containers"][0]["resources"]["limits"]["memory"]) == (7, "7Mi"), spec)
            volumes.add(spec["volumes"][0]["name"])
            addresses.add(part[5][1]["spec"]["clusterIP"])
            counted.append(part[7][0])
    expect(sorted(counted) == [201] * 9 + [403] * 31, counted)
    expect(len(addresses) == 40 and len(volumes) > 35, (addresses, volumes))


def case_many_clients_patch_one_object(server):
    """One wins each round, so the last needs as many tries as there are clients."""
    connections = [connection for _ in range(9) for connection in connect_all(server)]
    expect(server.call("POST", CONFIGMAPS, make("c"))[0] == 201, "created")
    keys = {f"k{i}" for i in range(len(connections))}
    answers = together(server, connections, [("PATCH", f"{CONFIGMAPS}/c", MERGE, {"data": {key: ""}}) for key in keys])
    expect({code for code, _ in answers} == {200}, [code for code, _ in answers])
    expect(set(server.call("GET", f"{CONFIGMAPS}/c")[1]["data"]) == keys, "all keys")


def case_drafts_are_finished_in_parallel(server):
    """With this many writes in a turn, the workers make the responses and pack the cache's pods."""
    connections = [connection for _ in range(9) for connection in connect_all(server)]
    start_workers(server, connections[:CLIENTS])
    shown = {}
    for turn in range(3):
        names = [f"p{turn}-{i:03}" for i in range(len(connections))]
        made = [("POST", PODS, JSON, {"metadata": {"name": name, "labels": {"app": str(i % 7)}}, "spec": pod_spec(i % 7)})
                for i, name in enumerate(names)]
        # Two writes of the same length compete for each pod, so the event can meet the loser's draft.
        patched = [("PATCH", f"{PODS}/{name}/status", MERGE, {"status": {"message": mark}})
                   for name in names[:len(names) // 2] for mark in "ab"]
        answers = together(server, connections, made) + together(server, connections, patched)
        expect([(code, pod["metadata"]["name"], pod["status"].get("message")) for code, pod in answers] ==
               [(201, name, None) for name in names] + [(200, name, mark) for name in names[:len(names) // 2] for mark in "ab"],
               answers)
        for _, pod in sorted(answers, key=lambda answer: int(answer[1]["metadata"]["resourceVersion"])):
            shown[pod["metadata"]["name"]] = {key: pod[key] for key in ("metadata", "spec", "status")}
    expect(server.call("GET", PODS)[1]["items"] == [shown[name] for name in sorted(shown)], "the cache has what was answered")
    server.stop()
    server.start()
    expect(server.call("GET", PODS)[1]["items"] == [shown[name] for name in sorted(shown)], "and so has the store")


def case_parallel_policies(server):
    """Their parameters are packed pods, and a policy changes during some turns."""
    mutating = Policies(server)
    for i in range(12):
        mutating.must("POST", PODS, {"metadata": {"name": f"p-{i}"}, "spec": pod_spec(f"p-{i}")})
    kind, reference = {"apiVersion": "v1", "kind": "Pod"}, {"parameterNotFoundAction": "Deny"}
    for i in 10, 11:
        mutating.add(f"m{i}", append("params.spec.containers[0].image"), paramKind=kind,
                     binding={"matchResources": {}, "paramRef": {"name": f"p-{i}", **reference}})
    mutating.add("asks", append("(authorizer.serviceAccount('a', 'b').path('/x').check('get').allowed() ? 'wrong' : '')"),
                 binding={"matchResources": {"objectSelector": {"matchLabels": {"asks": "yes"}}}})
    made = policy(server, "v", {"expression": "params.spec.containers[0].image == 'web:' + params.metadata.name"},
                  {"expression": "object.data.trace.matches('^[0-9]*[02468]web')",
                   "messageExpression": "string(object.data.trace)"},
                  paramKind=kind, matchConstraints=rules("configmaps"))
    expect(made[0] == 201, made)
    bind(server, "v", paramRef={"selector": {}, **reference})
    connections = connect_all(server)
    start_workers(server, connections)
    for turn in range(12):
        requests = [("POST", CONFIGMAPS, JSON, make(f"c{turn}-{i}", trace=str(i))) for i in range(CLIENTS)]
        for *_, body in requests[::3]:
            body["metadata"]["labels"] = {"asks": "yes"}
        if turn % 3:
            path = f"{mutating.policies}/m10" if turn % 3 == 1 else f"{GROUP}/validatingadmissionpolicies/v"
            requests[0] = "PATCH", path, MERGE, {"metadata": {"labels": {"turn": str(turn)}}}
        answers = together(server, connections, requests)
        seen = [(code, body["data"]["trace"] if code == 201 else body["message"].split()[-1]) for code, body in answers[1:]]
        expect(answers[0][0] < 300, answers[0])
        expect(seen == [(422 if i % 2 else 201, f"{i}web:p-10web:p-11") for i in range(1, CLIENTS)], answers)


def case_parallel_policies_of_custom_objects(server):
    """The parameters are custom objects too, and their definition changes during some turns."""
    def widget(name, n):
        return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": {"n": n, "s": "a"}}

    mutating = Policies(server)
    define(server, definition(versions=versions(0)))
    mutating.must("POST", WIDGETS, widget("step", 10))
    spec = {"paramKind": {"apiVersion": "example.com/v1", "kind": "Widget"}, "matchConstraints": rules("widgets")}
    reference = {"name": "step", "parameterNotFoundAction": "Deny"}
    mutating.add("m", apply("Object{spec: Object.spec{n: object.spec.n + params.spec.n}}"),
                 json_patch("op: 'replace', path: '/spec/s', value: 'aa'"),
                 binding={"matchResources": {}, "paramRef": reference}, **spec)
    expect(policy(server, "v", {"expression": "object.spec.n < 3 * params.spec.n"}, **spec)[0] == 201, "created")
    bind(server, "v", paramRef=reference)
    connections = connect_all(server)
    start_workers(server, connections)
    for turn in range(12):
        requests = [("POST", WIDGETS, JSON, widget(f"w{turn}-{i}", 2 * i)) for i in range(CLIENTS)]
        if turn % 3 == 2:
            requests[0] = "PATCH", DEFINITION, MERGE, {"spec": {"versions": versions(turn)}}
        answers = together(server, connections, requests)[1:]
        expect([(body["spec"]["n"], body["spec"]["s"]) if code == 201 else code for code, body in answers]
               == [(2 * i + 10, "aa") if i < 10 else 422 for i in range(1, CLIENTS)], answers)


def case_lists_of_small_and_large_objects(server):
    """Small items are gathered in blocks, and large ones are sent between those."""
    sizes = [10, 40000, 40000, 40000, 200000, 10, 48800, 49100, 49300, 10]
    made = [server.call("POST", CONFIGMAPS, {"metadata": {"name": f"c{i}", "labels": {"a": "b"},
                                                          "annotations": {"a": str(i) * n}}})[1]
            for i, n in enumerate(sizes)]
    path, wanted = f"{CONFIGMAPS}?labelSelector=a", [one["metadata"] for one in made]
    for query in "", "&pretty=true":
        expect([one["metadata"] for one in server.call("GET", path + query)[1]["items"]] == wanted, "JSON")
        rows = server.call("GET", path + query, headers={"Accept": TABLE})[1]["rows"]
        expect([row["object"]["metadata"] for row in rows] == wanted, "table")
    expect([item for number, item in fields(unwrap(raw(server, path, Accept=PROTO)[1])[2]) if number == 2]
           == [unwrap(raw(server, f"{CONFIGMAPS}/{one['name']}", Accept=PROTO)[1])[2] for one in wanted], "protobuf")


def case_packed_pods_are_served_whole(server):
    names = [f"web-{i:02}" for i in range(30)]
    pods = [server.call("POST", PODS, {"metadata": {"name": n}, "spec": pod_spec("x" * (i % 7))})[1] for i, n in enumerate(names)]
    for _ in range(2):
        messages = [unwrap(raw(server, f"{PODS}/{n}", Accept=PROTO)[1])[2] for n in names]
        for _ in range(2):
            expect([{"kind": "Pod", "apiVersion": "v1", **pod} for pod in server.call("GET", PODS)[1]["items"]] == pods, "JSON")
            expect([item for number, item in fields(unwrap(raw(server, PODS, Accept=PROTO)[1])[2]) if number == 2] == messages,
                   "protobuf")
            rows = server.call("GET", PODS, headers={"Accept": TABLE})[1]["rows"]
            expect([(row["cells"][0], row["object"]["metadata"]) for row in rows]
                   == [(n, p["metadata"]) for n, p in zip(names, pods)], rows)
        rows = server.call("GET", f"{PODS}?includeObject=Object", headers={"Accept": TABLE})[1]["rows"]
        expect([row["object"] for row in rows] == pods, "rows with objects")
        watch = server.watch(f"{PODS}?watch=true", accept=PROTO)
        events = [dict(fields(watch.response.read(struct.unpack(">I", watch.response.read(4))[0]))) for _ in names]
        expect([unwrap(dict(fields(event[2]))[1]) for event in events] == [("v1", "Pod", m) for m in messages], "events")
        watch.close()
        server.restart()


def case_cached_rows_have_current_ages(server):
    def cells():
        return server.call("GET", PODS, headers={"Accept": TABLE})[1]["rows"][0]["cells"]

    pod = server.call("POST", PODS, {"metadata": {"name": "p"}, "spec": pod_spec("1")})[1]
    expect(cells()[3] == "0", "no restarts yet")
    ended = {"terminated": {"exitCode": 1, "finishedAt": pod["metadata"]["creationTimestamp"]}}
    status = {"containerStatuses": [{"name": "web", "restartCount": 3, "lastState": ended}]}
    expect(server.call("PATCH", f"{PODS}/p/status", {"status": status}, MERGE)[0] == 200, "status")
    first = cells()
    wait_until(lambda: cells()[4] != first[4], STEP_S, "the age has advanced")
    later = cells()
    expect(later[3] == f"3 ({later[4]} ago)" and later[:3] + later[5:] == first[:3] + first[5:], later)
