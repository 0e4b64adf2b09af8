"""What Kubernetes 1.33 to 1.36 added to authentication, authorization and the admission plugins."""
import contextlib
import subprocess

from access import Client, expect_none
from cases_api import CONFIGMAPS, expect, refused
from cases_audit import audited
from cases_custom import DEFINITIONS, WIDGETS, define, definition, widget
from cases_hollow import program
from cases_sub import PODS
from harness.issuer import Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until

DEFAULT = "/api/v1/namespaces/default"
ACCOUNTS = f"{DEFAULT}/serviceaccounts"
WHO = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
NODE = "system:node:n"
ZONE = "topology.kubernetes.io/zone"


def named(name, **fields):
    return {"metadata": {"name": name}, **fields}


def pod(name, container=None, **spec):
    return named(name, spec={"containers": [{"name": "c", "image": "i", **(container or {})}], **spec})


def token_request(bound, *audiences):
    return {"spec": {"audiences": audiences, "boundObjectRef": {
        "apiVersion": "v1", "kind": "Pod", "name": bound["metadata"]["name"], "uid": bound["metadata"]["uid"]}}}


def case_upstream134_restricted_nodes(server):
    def decide(spec):
        return {"allowed": spec.get("resourceAttributes", {}).get("resource") == "by-webhook"}

    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        server.restart("--authorization-mode=Node,RBAC,Webhook", f"--authorization-webhook-config-file={hook.kubeconfig}")
        c = Client(server)
        node = c.must("POST", "/api/v1/nodes", named("n"))["metadata"]
        uid = c.must("POST", ACCOUNTS, named("a"))["metadata"]["uid"]
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
        for name in "inline", "claimed", "p-e", "unused":
            c.must("POST", "/apis/storage.k8s.io/v1/csidrivers", named(name, spec={"tokenRequests": [{"audience": name}]}))
            c.must("POST", "/api/v1/persistentvolumes", named(name, spec={
                "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1"}, "csi": {"driver": name, "volumeHandle": "h"}}))
            c.must("POST", f"{DEFAULT}/persistentvolumeclaims", named(name, spec={**claim, "volumeName": name}))
        inline = {"name": "i", "csi": {"driver": "inline"}}
        bare = c.must("POST", PODS, pod("bare", nodeName="n", serviceAccountName="a"))
        bound = c.must("POST", PODS, pod("p", nodeName="n", serviceAccountName="a", volumes=[
            inline, {"name": "c", "persistentVolumeClaim": {"claimName": "claimed"}},
            {"name": "e", "ephemeral": {"volumeClaimTemplate": {"spec": claim}}},
            {"name": "t", "projected": {"sources": [{"serviceAccountToken": {"path": "a", "audience": "projected"}},
                                                    {"serviceAccountToken": {"path": "b"}}]}}]))
        c.grant(NODE, ("", "https://granted/x", "request-serviceaccounts-token-audience", "a"))
        token = f"{ACCOUNTS}/a/token"
        mirror = pod("m", nodeName="n", volumes=[inline])
        mirror["metadata"] |= {"annotations": {"kubernetes.io/config.mirror": "x"}, "ownerReferences": [
            {"apiVersion": "v1", "kind": "Node", "name": "n", "uid": node["uid"], "controller": True}]}
        expect_none(c.wrong_answers(NODE, [
            *(("POST", token, token_request(bound, *audience.split()), 201, "")
              for audience in ("", "projected", "inline", "claimed", "p-e", "https://granted/x", "by-webhook")),
            ("POST", token, token_request(bound, "unused"), 403,
             f'audience "unused" not found in pod spec volume, {NODE} is not authorized to request tokens for this audience'),
            ("POST", token, token_request(bare), 403, 'audience "" not found'),
            ("POST", token, token_request(bound, "projected", "inline"), 403, "node may only request 0 or 1 audiences"),
            ("GET", f"{ACCOUNTS}/a", None, 200, ""),
            ("GET", f"{ACCOUNTS}/b", None, 403, "no relationship found"),
            ("GET", ACCOUNTS, None, 403, ""),
            ("POST", PODS, mirror, 403, "reference csidrivers (via CSI volumes)"),
        ]))
        for metadata in {}, {"uid": uid}:
            expect(c.must("POST", token, {"metadata": metadata})["metadata"]["uid"] == uid, "the account's uid")
        refused(c.call("POST", token, {"metadata": {"uid": "old"}}), 409, "Conflict",
                'on TokenRequest.authentication.k8s.io "a": the UID in the token request (old) does not match')


def uid_of_certificate(server, *uids):
    """Or the status code of a refusal."""
    with open(f"{server.pki}/uid.cnf", "w", encoding="ascii") as f:
        f.write("oid_section=o\n[o]\nkubeUid=1.3.6.1.4.1.57683.2\n[req]\ndistinguished_name=d\n[d]\n")
    subprocess.run(["openssl", "req", "-config", "uid.cnf", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", "u.key", "-out", "u.crt",
                    "-subj", "/CN=u" + "".join(f"/kubeUid={uid}" for uid in uids)], cwd=server.pki, check=True, capture_output=True)
    code, answer = server.call("POST", WHO, {}, identity="u")
    return answer["status"]["userInfo"].get("uid") if code == 201 else code


def case_upstream134_restricted_certificate_uids(server):
    found = [uid_of_certificate(server, *uids) for uids in ([], ["one"], ["one", "two"])]
    expect(found == [None, "one", 401], found)


def case_upstream_restricted_not_yet(server):
    c = Client(server)
    c.must("POST", "/api/v1/nodes", {"metadata": {"name": "n", "labels": {ZONE: "z"}}})
    c.must("POST", ACCOUNTS, named("a"))
    bound = c.must("POST", PODS, pod("p", nodeName="n", serviceAccountName="a"))
    expect("labels" not in bound["metadata"], bound)
    c.grant("reader", ("", "pods/exec", "get"))
    expect(c.call("GET", f"{PODS}/none/exec?command=a&stdout=1", user="reader")[0] in (400, 404), "get is enough")
    c.must("POST", f"{ACCOUNTS}/a/token", {**token_request(bound, "x", "y"), "metadata": {"uid": "old"}}, NODE)
    refused(c.call("GET", f"{ACCOUNTS}/a", user=NODE), 403, "Forbidden")
    expect(uid_of_certificate(server, "one") is None, "no uid")
    expect(violations(c, "baseline", "latest", CALLING) == "", "latest is 1.32")


def case_restricted_streams(server):
    c = Client(server)
    c.grant("reader", ("", "*", "get"))
    c.grant("writer", ("", "*", "get create"))
    for user, code, text in ("reader", 403, "cannot create resource"), ("writer", 400, "Upgrade request required"):
        expect_none(c.wrong_answers(user, [("GET", f"{PODS}/none/{sub}?command=a&stdout=1", None, code, text)
                                           for sub in ("exec", "attach", "portforward", "exec/", "%65xec")]))


def case_restricted_impersonation(server):
    events = audited(server, "{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], "
                             "rules: [{level: Metadata}]}")
    c = Client(server)
    c.must("POST", "/api/v1/nodes", named("n"))
    c.must("POST", ACCOUNTS, named("a"))
    bound = c.must("POST", PODS, pod("p", nodeName="n", serviceAccountName="a"))
    token = c.must("POST", f"{ACCOUNTS}/a/token", token_request(bound))["status"]["token"]
    group, account = "authentication.k8s.io", "system:serviceaccount:default:"
    for user in "jane", "old", f"{account}b":
        c.grant(user, ("", "configmaps pods", "*"))
    c.grant(f"{account}a", (group, "users", "impersonate:user-info", "jane", "poor", "system:node:x", f"{account}x"),
            (group, "groups userextras/a.io/k userextras/k", "impersonate:user-info"), ("", "users", "impersonate", "old"),
            (group, "serviceaccounts", "impersonate:serviceaccount", "b"), (group, "nodes", "impersonate:associated-node"),
            (group, "nodes", "impersonate:arbitrary-node", "far"),
            ("", "configmaps", "impersonate-on:user-info:list impersonate-on:serviceaccount:list"),
            ("", "services", "impersonate-on:associated-node:list impersonate-on:arbitrary-node:list"))

    def get(path, user, more, audit=""):
        code, answer = server.call("GET", path, identity=None, headers={
            "Authorization": f"Bearer {token}", "Audit-ID": audit, "Impersonate-User": user,
            **{f"Impersonate-{name}": value for name, value in more.items()}})
        return "allowed." if code == 200 else answer["message"]

    services = f"{DEFAULT}/services"
    rows = [
        (CONFIGMAPS, "jane", {"Group": "g", "Extra-a.io%2fk": "v"}, "allowed."),
        (PODS, "jane", {}, 'cannot impersonate-on:user-info:list resource "pods"'),
        (f"{CONFIGMAPS}/a", "jane", {}, "cannot impersonate-on:user-info:get"),
        (CONFIGMAPS, "poor", {}, 'User "poor" cannot list'),
        (CONFIGMAPS, "joe", {}, 'cannot impersonate resource "users"'),
        (CONFIGMAPS, "jane", {"Group": "system:masters"}, "this group is not allowed"),
        (CONFIGMAPS, "jane", {"Uid": "1"}, 'resource "uids"'),
        (CONFIGMAPS, "jane", {"Extra-k": "v"}, "lowercase key"),
        (CONFIGMAPS, f"{account}b", {}, "allowed."),
        (CONFIGMAPS, f"{account}b", {"Group": "g"}, "cannot impersonate "),
        (CONFIGMAPS, f"{account}x", {}, "cannot impersonate "),
        (services, NODE, {}, "allowed."),
        (services, "system:node:far", {}, "allowed."),
        (services, "system:node:x", {}, "cannot impersonate "),
        (services, NODE, {"Group": "g"}, "cannot impersonate "),
        (f"{PODS}/p", NODE, {}, "cannot impersonate-on:associated-node:get"),
        (PODS, "old", {}, "allowed."),
    ]
    expect_none([(row, got) for row in rows if row[3] not in (got := get(*row[:3]))])
    get(services, NODE, {}, "node")
    event = events("node", 1)[0]
    expect(event["authenticationMetadata"] == {"impersonationConstraint": "impersonate:associated-node"}, event)
    server.restart("--feature-gates=ConstrainedImpersonation=false")
    expect("cannot impersonate " in get(CONFIGMAPS, "jane", {}), "the gate is off")


def case_upstream134_restricted_topology_labels(server):
    server.restart("--feature-gates=PodTopologyLabelsAdmission=true")
    c = Client(server)
    topology = {ZONE: "z", "topology.kubernetes.io/region": "r"}
    c.must("POST", "/api/v1/nodes", {"metadata": {"name": "n", "labels": {**topology, "other": "x"}}})
    wait_until(lambda: c.must("POST", f"{PODS}?dryRun=All", pod("placed", nodeName="n"))["metadata"].get("labels") == topology,
               STEP_S, "labels on a pod that names its node")
    c.must("POST", PODS, {**pod("p"), "metadata": {"name": "p", "labels": {ZONE: "claimed", "own": "1"}}})
    c.must("POST", f"{PODS}/p/binding", {"metadata": {"name": "p", "labels": {"b": "2"}}, "target": {"kind": "Node", "name": "n"}})
    labels = c.must("GET", f"{PODS}/p")["metadata"]["labels"]
    expect(labels == {**topology, "own": "1", "b": "2"}, labels)


def case_restricted_topology_by_the_scheduler(server):
    c = Client(server)
    c.must("POST", "/api/v1/nodes", {"metadata": {"name": "n", "labels": {ZONE: "z"}}, "status": {"allocatable": {"pods": "9"}}})
    c.must("POST", PODS, pod("p", tolerations=[{"operator": "Exists"}]))
    with program(server, "kube-scheduler"):
        wait_until(lambda: c.must("GET", f"{PODS}/p")["metadata"].get("labels") == {ZONE: "z"}, STEP_S, "the label")
    bad = {"metadata": {"name": "q", "labels": {"a b": ""}}, "target": {"name": "n"}}
    c.must("POST", PODS, pod("q"))
    refused(c.call("POST", f"{PODS}/q/binding", bad), 400, "BadRequest", 'invalid label "a b"')


CALLING = pod("p", {"startupProbe": {"tcpSocket": {"host": "b", "port": 1}},
                    "lifecycle": {"preStop": {"httpGet": {"host": "a", "port": 1}}}})
ROOT = pod("p", {"securityContext": {"runAsUser": 0, "procMount": "Unmasked"}}, hostUsers=False,
           volumes=[{"name": "v", "image": {"reference": "i"}}])


def violations(c, level, version, body):
    name = f"{level}-{version.replace('.', '-')}"
    c.call("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": {
        "pod-security.kubernetes.io/enforce": level, "pod-security.kubernetes.io/enforce-version": version}}})
    return c.call("POST", f"/api/v1/namespaces/{name}/pods?dryRun=All", body)[1].get("message", "")


def case_upstream134_restricted_pods(server):
    server.restart("--feature-gates=ImageVolume=true")
    c = Client(server)
    found = violations(c, "baseline", "latest", CALLING)
    expect(found.endswith(': probe or lifecycle host (container "c" uses probe or lifecycle hosts "a", "b")'), found)
    expect(violations(c, "baseline", "v1.33", CALLING) == "", "the check is from 1.34")
    for version in "v1.30", "v1.36":
        found = violations(c, "restricted", version, ROOT)
        expect("procMount" in found and "runAsUser=0" in found and "volume" not in found, found)


def case_restricted_pods_in_user_namespaces(server):
    c = Client(server)
    expect(violations(c, "baseline", "latest", ROOT) == "" and "procMount" in violations(c, "baseline", "v1.34", ROOT), "baseline")
    found = violations(c, "restricted", "latest", ROOT)
    expect(found.count("procMount (") == 1 and "runAs" not in found, found)


def with_formats(*formats):
    spec = {"type": "object", "properties": {name: {"type": "string", "format": name} for name in formats}}
    return definition(versions=[{"name": "v1", "served": True, "storage": True,
                                 "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}])


def case_upstream134_restricted_formats(server):
    c = Client(server)
    c.must("POST", DEFINITIONS, with_formats("date-time", "colour"))
    expect(c.warnings == ['unrecognized format "colour"'], c.warnings)
    c.must("PATCH", f"{DEFINITIONS}/widgets.example.com", with_formats("colour", "shape"))
    expect(c.warnings == ['unrecognized format "shape"'], c.warnings)


def case_restricted_name_formats(server):
    define(server, with_formats("k8s-short-name", "k8s-long-name"))
    expect_none(Client(server).wrong_answers(None, [
        ("POST", f"{WIDGETS}?dryRun=All", widget(**{f"k8s-{size}-name": value}), code, "")
        for size, value, code in (("short", "a-1", 201), ("short", "a.b", 422), ("long", "a.b", 201), ("long", "A", 422))]))
