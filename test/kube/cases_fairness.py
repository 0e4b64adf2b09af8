"""Priority and fairness: where requests belong, who waits for a place, what takes too long."""
import concurrent.futures
import json
import socket

from cases_api import CONFIGMAPS, expect, make, refused
from cases_auth import ALICE, RBAC, with_tokens
from harness.metrics import Page
from harness.processes import wait_until
from harness.webhook import slow, webhooks

FLOW = "/apis/flowcontrol.apiserver.k8s.io/v1"
SCHEMAS = f"{FLOW}/flowschemas"
LEVELS = f"{FLOW}/prioritylevelconfigurations"
DUMP = "/debug/api_priority_and_fairness/dump_"
AUTOUPDATE = "apf.kubernetes.io/autoupdate-spec"
MERGE = "application/merge-patch+json"
QUEUES = {"type": "Queue", "queuing": {"queues": 4, "handSize": 2, "queueLengthLimit": 1}}


def schema(name, level, user, precedence=50):
    return {"metadata": {"name": name}, "spec": {
        "matchingPrecedence": precedence, "priorityLevelConfiguration": {"name": level}, "distinguisherMethod": {"type": "ByUser"},
        "rules": [{"subjects": [{"kind": "User", "user": {"name": user}}],
                   "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}]}]}}


def level(name, shares, response):
    return {"metadata": {"name": name}, "spec": {"type": "Limited", "limited": {
        "nominalConcurrencyShares": shares, "borrowingLimitPercent": 0, "limitResponse": response}}}


def with_alice(server):
    """She may do anything, and her requests have a level of their own, which has no places yet."""
    with_tokens(server)
    binding = {"metadata": {"name": "alice"}, "subjects": [{"kind": "User", "name": "alice"}],
               "roleRef": {"kind": "ClusterRole", "name": "cluster-admin", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(server.call("POST", f"{RBAC}/clusterrolebindings", binding)[0] == 201, "binding")
    expect(server.call("POST", LEVELS, level("hers", 0, QUEUES))[0] == 201, "level")
    made = server.create(SCHEMAS, schema("hers", "hers", "alice"))
    wait_until(lambda: place(server, ALICE, None)[0] == made["metadata"]["uid"], 20, "her level being used")


def ask(server, path, headers, identity):
    connection = server.connect(identity)
    connection.request("GET", path, headers=headers)
    response = connection.getresponse()
    response.read()
    connection.close()
    return response


def place(server, headers, identity):
    """The UIDs that a request is told, whatever becomes of it."""
    told = ask(server, CONFIGMAPS + "?timeout=10ms", headers, identity).headers
    return told["X-Kubernetes-PF-FlowSchema-UID"], told["X-Kubernetes-PF-PriorityLevel-UID"]


def uid(server, path):
    return server.call("GET", path)[1]["metadata"]["uid"]


def waiting(server):
    lines = server.call("GET", f"{DUMP}requests?includeRequestDetails=1")[1].splitlines()
    return [line for line in lines if line.startswith("hers")]


def case_fairness_places(server):
    """Answers say where they belong, refusals too; conditions say whether there is such a place."""
    expect(place(server, {}, "admin") == (uid(server, f"{SCHEMAS}/exempt"), uid(server, f"{LEVELS}/exempt")), "an administrator")
    default = (uid(server, f"{SCHEMAS}/global-default"), uid(server, f"{LEVELS}/global-default"))
    expect(place(server, {}, None) == default, "a stranger")

    def dangling(name):
        conditions = server.call("GET", f"{SCHEMAS}/{name}")[1].get("status", {}).get("conditions", [{}])
        return conditions[0].get("status"), conditions[0].get("reason")

    expect(server.call("POST", SCHEMAS, schema("mine", "none", "*"))[0] == 201, "a schema without a level")
    wait_until(lambda: dangling("mine") == ("True", "NotFound"), 20, "the missing level being noticed")
    expect(server.call("POST", LEVELS, level("none", 1, {"type": "Reject"}))[0] == 201, "its level")
    wait_until(lambda: dangling("mine") == ("False", "Found"), 20, "the level being noticed")


def case_fairness_standard_objects(server):
    """They come back, and the mandatory ones cannot be changed."""
    before = uid(server, f"{SCHEMAS}/probes")
    expect(server.call("DELETE", f"{SCHEMAS}/probes")[0] == 200, "deleted")
    wait_until(lambda: server.call("GET", f"{SCHEMAS}/probes")[0] == 200, 20, "probes being made again")
    expect(uid(server, f"{SCHEMAS}/probes") != before, "another one")
    code, mine = server.call("PATCH", f"{LEVELS}/system", {"metadata": {"annotations": {AUTOUPDATE: "false"}},
                                                           "spec": {"limited": {"nominalConcurrencyShares": 31}}}, MERGE)
    expect(code == 200, mine)
    server.restart()
    now = server.call("GET", f"{LEVELS}/system")[1]
    expect(now["spec"] == mine["spec"] and now["metadata"]["annotations"] == {AUTOUPDATE: "false"}, now)
    refused(server.call("PATCH", f"{SCHEMAS}/catch-all", {"spec": {"matchingPrecedence": 9999}}, MERGE), 422, "Invalid",
            "spec of 'catch-all' must equal the fixed value")
    seats = {"spec": {"exempt": {"nominalConcurrencyShares": 5}}}
    expect(server.call("PATCH", f"{LEVELS}/exempt", seats, MERGE)[0] == 200, "its seats")


def case_fairness_refusals(server):
    """What could not work is refused, in Kubernetes' words."""
    bad = schema("bad", "l", "*", 10001)
    bad["spec"]["rules"][0]["resourceRules"][0]["verbs"] = ["*", "get"]
    bad["spec"]["rules"][0]["subjects"].append({"kind": "Group", "user": {"name": "a"}})
    refused(server.call("POST", SCHEMAS, bad), 422, "Invalid",
            'FlowSchema.flowcontrol.apiserver.k8s.io "bad" is invalid: [spec.matchingPrecedence: Invalid value: 10001: must not be '
            "greater than 10000, spec.rules[0].subjects[1].group: Required value: group is required when subject kind is 'Group', "
            "spec.rules[0].subjects[1].user: Forbidden: user is forbidden when subject kind is not 'User', "
            "spec.rules[0].resourceRules[0].verbs: Invalid value: [\"*\",\"get\"]: if '*' is present, must not specify "
            "other verbs]")
    queuing = {"queues": 1000000, "handSize": 8, "queueLengthLimit": 1}
    refused(server.call("POST", LEVELS, level("bad", -1, {"type": "Queue", "queuing": queuing})), 422, "Invalid",
            'PriorityLevelConfiguration.flowcontrol.apiserver.k8s.io "bad" is invalid: [spec.limited.nominalConcurrencyShares: '
            "Invalid value: -1: must be a non-negative integer, spec.limited.limitResponse.queuing.handSize: Invalid value: 8: "
            "required entropy bits of deckSize 1000000 and handSize 8 should not be greater than 60]")


def case_fairness_queue(server):
    """Without places requests wait; they run when there are some, or are refused when they have waited for long."""
    with_alice(server)
    late = ask(server, CONFIGMAPS + "?timeout=200ms", ALICE, None)
    expect(late.status == 429 and late.headers["Retry-After"] == "1", (late.status, late.headers))
    expect(ask(server, "/apis/chosen/v1/namespaces/a/chosen?timeout=200ms", ALICE, None).status == 429, "a made-up path")
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        gone = server.connect(None)
        gone.request("GET", CONFIGMAPS, headers=ALICE)
        wait_until(lambda: len(waiting(server)) == 1, 20, "a request waiting")
        gone.sock.shutdown(socket.SHUT_RDWR)
        gone.close()
        wait_until(lambda: not waiting(server), 20, "its client's end being noticed")
        asked = pool.submit(ask, server, CONFIGMAPS, ALICE, None)
        wait_until(lambda: len(waiting(server)) == 1, 20, "another one waiting")
        expect("alice" in waiting(server)[0] and "configmaps" in waiting(server)[0], waiting(server))
        expect(server.call("GET", CONFIGMAPS)[0] == 200, "others do not wait")
        places = {"spec": {"limited": {"nominalConcurrencyShares": 5}}}
        expect(server.call("PATCH", f"{LEVELS}/hers", places, MERGE)[0] == 200, "places")
        expect(asked.result(20).status == 200, "its turn")
    metrics = server.call("GET", "/metrics")[1]
    for reason in ("time-out", "cancelled"):
        expect(f'rejected_requests_total{{flow_schema="hers",priority_level="hers",reason="{reason}"}}' in metrics, reason)
    expect("chosen" not in metrics, "a label has a client's text")
    page = Page(metrics)
    expect(page.sum("apiserver_request_terminations_total", code="429", resource="configmaps", verb="LIST"), "the refusal")
    whole, own = (page.sum(f"apiserver_request_{name}_seconds_sum", resource="configmaps", verb="LIST")
                  for name in ("duration", "sli_duration"))
    expect(whole - own > 0.001, f"the SLI leaves out the queue, where it waited for several other requests: {whole}, {own}")


def case_fairness_watch(server):
    """A watch gives its place back when it has begun: one place is enough for many."""
    with_alice(server)
    one = {"spec": {"limited": {"nominalConcurrencyShares": 1, "limitResponse": {"type": "Reject", "queuing": None}}}}
    expect(server.call("PATCH", f"{LEVELS}/hers", one, MERGE)[0] == 200, "a place")
    wait_until(lambda: ask(server, CONFIGMAPS, ALICE, None).status == 200, 20, "the place being there")
    connections = []
    for _ in range(8):
        connection = server.connect(None)
        connection.request("GET", f"{CONFIGMAPS}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
                           "&allowWatchBookmarks=true", headers=ALICE)
        response = connection.getresponse()
        expect(response.status == 200, response.status)
        while json.loads(response.readline())["type"] != "BOOKMARK":
            pass
        connections.append(connection)
    expect(ask(server, CONFIGMAPS, ALICE, None).status == 200, "and for a request")
    for connection in connections:
        connection.close()


def case_request_timeout(server):
    """A request that takes too long is answered; what it has begun goes on."""
    with webhooks(server.folder, {"/slow": slow(2)}) as hooks:
        hook = hooks.hook("slow.example.com", "/slow")
        configuration = {"metadata": {"name": "slow"}, "webhooks": [hook]}
        path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
        expect(server.call("POST", path, configuration)[0] == 201, "hook")
        refused(server.call("POST", CONFIGMAPS + "?timeout=300ms", make("a")), 504, "Timeout",
                "Timeout: request did not complete within the allotted timeout")
        wait_until(lambda: server.call("GET", f"{CONFIGMAPS}/a")[0] == 200, 20, "the object being written")
        server.restart("--request-timeout", "300ms")
        refused(server.call("POST", CONFIGMAPS, make("b")), 504, "Timeout")
        wait_until(lambda: server.call("GET", f"{CONFIGMAPS}/b")[0] == 200, 20, "the object being written")
