"""The audit log. What is expected of an event is what a kube-apiserver wrote of the same request."""
import json
import os
import subprocess

from cases_api import expect
from cases_auth import ALICE, TOKENS
from harness.files import write_file
from harness.processes import wait_until

MAPS = "/api/v1/namespaces/default/configmaps"
POLICY = """\
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- level: None
  nonResourceURLs: ["/healthz*", "/readyz*", "/livez*"]
- level: None
  users: ["admin"]
  resources: [{group: "", resources: ["events"]}]
- level: Metadata
  resources: [{group: "", resources: ["secrets"]}]
- level: RequestResponse
  omitManagedFields: true
"""


def audited(server, policy=POLICY, encoding="utf-8", log="audit.log"):
    """The server again, with a policy; returns a function that waits for the events of a request."""
    path = os.path.join(server.folder, "policy.yaml")
    with open(path, "w", encoding=encoding, newline="") as f:
        f.write(policy)
    write_file(os.path.join(server.folder, "tokens.csv"), TOKENS)
    log = os.path.join(server.folder, log)
    server.restart("--audit-policy-file", path, "--audit-log-path", log, "--token-auth-file",
                   os.path.join(server.folder, "tokens.csv"))

    def events(name, n):
        def found():
            with open(log, encoding="utf-8") as f:
                lines = [json.loads(line) for line in f if line.endswith("\n")]
            return [e for e in lines if e["auditID"] == name]
        wait_until(lambda: len(found()) >= n, 20, f"{n} events of {name}")
        expect(len(found()) == n, found())
        return found()
    return events


def ask(server, name, method, path, body=None, headers=None, identity="admin"):
    """The status of an answer that is read to its end, in whatever form it comes."""
    connection = server.connect(identity)
    connection.request(method, path, body if body is None else json.dumps(body),
                       {"Audit-ID": name, "User-Agent": "test", "Content-Type": "application/json", **(headers or {})})
    response = connection.getresponse()
    response.read()
    connection.close()
    expect(response.headers["Audit-Id"] == name, "the answer names the request")
    return response.status


def case_audit_events(server):
    events = audited(server)
    ask(server, "create", "POST", f"{MAPS}?fieldManager=a&b=%3Cc", {"metadata": {"name": "m"}, "data": {"a": "b"}})
    received, complete = events("create", 2)
    expect(list(received) == ["kind", "apiVersion", "level", "auditID", "stage", "requestURI", "verb", "user", "sourceIPs",
                              "userAgent", "objectRef", "requestReceivedTimestamp", "stageTimestamp"], received)
    expect(received["stage"] == "RequestReceived" and received["stageTimestamp"] == received["requestReceivedTimestamp"],
           received)
    expect(received["objectRef"] == {"resource": "configmaps", "namespace": "default", "apiVersion": "v1"}, received)
    expect(received["requestURI"] == f"{MAPS}?fieldManager=a&b=%3Cc" and received["sourceIPs"] == ["127.0.0.1"], received)
    expect(list(complete) == [*list(received)[:11], "responseStatus", "requestObject", "responseObject",
                              "requestReceivedTimestamp", "stageTimestamp", "annotations"], complete)
    expect(complete["objectRef"]["name"] == "m" and complete["responseStatus"] == {"metadata": {}, "code": 201}, complete)
    sent = complete["requestObject"]
    expect((sent["kind"], sent["apiVersion"], sent["data"]) == ("ConfigMap", "v1", {"a": "b"}), sent)
    expect("uid" not in sent["metadata"], "before the server has changed anything")
    got = complete["responseObject"]["metadata"]
    expect(got["uid"] and "managedFields" not in got, got)
    expect(complete["annotations"] == {"authorization.k8s.io/decision": "allow", "authorization.k8s.io/reason": ""}, complete)


def case_audit_changes(server):
    """Patches as they came, options of deletions, lists in JSON whatever the client takes."""
    events = audited(server)
    ask(server, "create", "POST", MAPS, {"metadata": {"name": "m"}})
    ask(server, "patch", "PATCH", f"{MAPS}/m", {"data": {"x": "y"}}, {"Content-Type": "application/merge-patch+json"})
    expect(events("patch", 2)[1]["requestObject"] == {"data": {"x": "y"}}, "a patch")
    ask(server, "proto", "GET", MAPS, headers={"Accept": "application/vnd.kubernetes.protobuf"})
    ask(server, "json", "GET", MAPS)
    ask(server, "yaml", "GET", MAPS, headers={"Accept": "application/yaml"})
    lists = [events(name, 2)[1]["responseObject"] for name in ("json", "proto", "yaml")]
    expect(lists[0]["kind"] == "ConfigMapList" and lists[0] == lists[1] == lists[2], lists)
    expect([i["metadata"]["name"] for i in lists[0]["items"]] == ["m"], lists[0])
    ask(server, "table", "GET", MAPS, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})
    table = events("table", 2)[1]["responseObject"]
    expect(table["kind"] == "Table" and all("managedFields" not in r["object"]["metadata"] for r in table["rows"]), table)
    ask(server, "delete", "DELETE", f"{MAPS}/m", {"propagationPolicy": "Background"})
    gone = events("delete", 2)[1]
    expect(gone["requestObject"] == {"kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": "Background"}, gone)
    expect(gone["responseStatus"]["status"] == "Success" and gone["responseStatus"]["code"] == 200, gone)


def case_audit_users(server):
    """Who is refused, who is somebody else, who is nobody; secrets are recorded without what is in them."""
    events = audited(server)
    expect(ask(server, "forbidden", "GET", MAPS, identity=None, headers=ALICE) == 403, "alice")
    refused = events("forbidden", 2)[1]
    expect(refused["user"] == {"username": "alice", "uid": "u-1", "groups": ["developers", "system:authenticated"]}, refused)
    expect(refused["annotations"]["authorization.k8s.io/decision"] == "forbid", refused)
    expect(refused["responseStatus"] == {
        "metadata": {}, "status": "Failure", "message": 'configmaps is forbidden: User "alice" cannot list resource '
        '"configmaps" in API group "" in the namespace "default"', "reason": "Forbidden",
        "details": {"kind": "configmaps"}, "code": 403}, refused)
    ask(server, "as", "GET", MAPS, headers={"Impersonate-User": "alice", "Impersonate-Group": "devs"})
    acted = events("as", 2)[1]
    expect(acted["impersonatedUser"] == {"username": "alice", "groups": ["devs", "system:authenticated"]}, acted)
    expect(acted["user"]["groups"][0] == "system:masters" and "impersonatedUser" not in events("as", 2)[0], acted)
    expect(ask(server, "nobody", "GET", MAPS, identity=None, headers={"Authorization": "Bearer no"}) == 401, "nobody")
    nobody = events("nobody", 1)[0]
    expect(nobody["user"] == {} and nobody["stage"] == "ResponseStarted" and nobody["responseStatus"]["code"] == 401, nobody)
    ask(server, "secret", "POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "s"}, "stringData": {"a": "b"}})
    secret = events("secret", 2)[1]
    expect(secret["level"] == "Metadata" and "requestObject" not in secret and "responseObject" not in secret, secret)
    ask(server, "from", "GET", "/version", headers={"X-Forwarded-For": "9.9.9.9, no, 8.8.8.8", "User-Agent": "\xe4"})
    expect(events("from", 2)[1]["sourceIPs"] == ["9.9.9.9", "8.8.8.8", "127.0.0.1"], "sources")


def case_audit_watches(server):
    """A watch is told when it begins and when it has ended."""
    events = audited(server)
    ask(server, "watch", "GET", f"{MAPS}?watch=1&timeoutSeconds=1")
    stages = [(e["stage"], e.get("responseStatus", {}).get("code")) for e in events("watch", 3)]
    expect(stages == [("RequestReceived", None), ("ResponseStarted", 200), ("ResponseComplete", 200)], stages)


def case_audit_policy_files(server):
    """As people save them: with a byte-order mark and line ends of Windows. One that is wrong stops the start."""
    events = audited(server, POLICY.replace("\n", "\r\n"), "utf-8-sig")
    ask(server, "one", "GET", MAPS)
    events("one", 2)
    server.stop()
    path = os.path.join(server.folder, "policy.yaml")
    for text, says in (("a: [", "policy.yaml: "), ("kind: Policy\napiVersion: audit.k8s.io/v1beta1\n", "audit.k8s.io/v1, not"),
                       (POLICY.replace("Metadata", "Some"), 'rules[2].level: Unsupported value: "Some": supported values: ')):
        write_file(path, text)
        done = subprocess.run([server.binary, "--store", server.store, "--cert-dir", server.pki, *server.flags],
                              capture_output=True, text=True, timeout=60, check=False)
        expect(done.returncode == 1 and says in done.stderr, done)
    write_file(path, POLICY)
    server.start()


def case_audit_rotation(server):
    """A full file gets a name of its own; no more are kept than is said."""
    server.flags += ["--audit-log-maxsize", "1", "--audit-log-maxbackup", "2"]
    audited(server)
    body = {"metadata": {"name": "m"}, "data": {"a": "b" * 400000}}
    for i in range(8):
        ask(server, f"big-{i}", "POST" if i == 0 else "PUT", MAPS if i == 0 else f"{MAPS}/m", body)
    server.stop()
    files = sorted(f for f in os.listdir(server.folder) if f.startswith("audit"))
    expect(len(files) == 3 and files[-1] == "audit.log", files)
    with open(os.path.join(server.folder, "audit.log"), encoding="utf-8") as f:
        expect(any(json.loads(line)["auditID"] == "big-7" for line in f), "what was left is written at the end")
    server.start()


def case_audit_update_of_a_missing_object(server):
    events = audited(server)
    expect(ask(server, "put", "PUT", f"{MAPS}/none", {"metadata": {"name": "none"}, "data": {"a": "b"}}) == 404, "missing")
    expect(events("put", 2)[1]["requestObject"]["data"] == {"a": "b"}, "the body is recorded")
