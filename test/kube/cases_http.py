"""HTTP as kube-apiserver speaks it: forms of answers, headers, limits, old paths, options that are not."""
import email.utils
import json
import os
import re
import subprocess
import time

from cases_answers import PROTO, raw
from cases_api import CONFIGMAPS, create, expect, make, refused
from cases_auth import TOKENS, with_tokens
from cases_kubectl import KUBECTL
from cases_sub import BUDGETS, PODS, make_pod
from harness.processes import wait_until

DEFAULT = "/api/v1/namespaces/default"
META = "g=meta.k8s.io"
OFFERED = "only the following media types are accepted: application/json, application/yaml, " + PROTO


def answer(server, path, accept, code=200):
    """(content type, text) of an answer with this code."""
    response, body = raw(server, path, Accept=accept)
    expect(response.status == code, f"{path} as {accept}: {response.status} {body}")
    return response.headers["Content-Type"], body.decode(errors="replace")


def curl(server, *arguments, identity="admin"):
    files = ["--cert", f"{server.pki}/{identity}.crt", "--key", f"{server.pki}/{identity}.key"] if identity else []
    return subprocess.run(["curl", "-sS", "--max-time", "20", "--cacert", f"{server.pki}/ca.crt", *files, *arguments],
                          capture_output=True, text=True, check=False)


def case_accept_yaml(server):
    create(server, "a", {"l": "yes"}, x="1", y="two\nlines\n")
    kind, text = answer(server, f"{CONFIGMAPS}/a", "application/yaml")
    expect(kind == "application/yaml" and text.startswith(
        'apiVersion: v1\ndata:\n  x: "1"\n  "y": |\n    two\n    lines\nkind: ConfigMap\nmetadata:\n')
        and '\n  labels:\n    l: "yes"\n' in text, text)
    create(server, "b")
    _, text = answer(server, CONFIGMAPS, "application/yaml")
    expect(re.match(r'apiVersion: v1\nitems:\n- data:\n    x: "1"\n', text)
           and re.search(r'\n- metadata:\n(    .*\n)+kind: ConfigMapList\nmetadata:\n  resourceVersion: "\d+"\n$', text), text)
    _, text = answer(server, "/api/v1/pods", "application/yaml")
    expect(text.startswith("apiVersion: v1\nitems: []\nkind: PodList\n"), text)
    _, text = answer(server, CONFIGMAPS, f"application/yaml;as=Table;v=v1;{META}")
    expect(text.startswith("apiVersion: meta.k8s.io/v1\ncolumnDefinitions:\n- description: ")
           and "\nrows:\n- cells:\n  - a\n  - 2\n  - " in text, text)
    kind, text = answer(server, f"{CONFIGMAPS}/none", "application/yaml", 404)
    expect(kind == "application/yaml" and "\nmessage: configmaps \"none\" not found\n" in text, text)
    kind, text = answer(server, "/apis", "application/yaml")
    expect(kind == "application/yaml" and text.startswith("apiVersion: v1\ngroups:\n"), text)


def case_accept_by_weight(server):
    create(server, "a")
    for accept, wanted in [
            ("application/json;q=0, application/yaml", "application/yaml"),
            ("application/yaml;q=0.5, application/json;q=0.8", "application/json"),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", "application/json"),
            ("text/html, application/vnd.kubernetes.protobuf;q=0.1", PROTO),
            ("*/*, application/yaml", "application/yaml"),
            ("application/*", "application/json"),
            ("*", "application/json"),
            (f"application/json;as=Nothing;v=v1;{META}, application/yaml", "application/yaml"),
            ("", "application/json")]:
        expect(answer(server, f"{CONFIGMAPS}/a", accept)[0] == wanted, accept)


def case_accept_nothing_that_there_is(server):
    """406, before anything is done."""
    create(server, "a")
    for accept in ["text/html", "application/xml, image/*", "application/json;as=Table;v=v2;" + META,
                   "application/json;as=Table;v=v1", f"{PROTO};as=Table;v=v1;{META}", "application/json;stream=tail", "json"]:
        _, body = answer(server, f"{CONFIGMAPS}/a", accept, 406)
        expect((json.loads(body)["reason"], json.loads(body)["message"]) == ("NotAcceptable", OFFERED), body)
        code, _ = server.call("POST", CONFIGMAPS, make("b"), headers={"Accept": accept})
        expect(code == 406 and server.call("GET", f"{CONFIGMAPS}/b")[0] == 404, "nothing was made")
    _, body = answer(server, f"{CONFIGMAPS}?watch=1", "application/yaml", 406)
    expect("accepted: application/json;stream=watch, " in " ".join(body.split()), body)
    _, body = answer(server, CONFIGMAPS, f"application/json;as=PartialObjectMetadata;v=v1;{META}", 406)
    expect("but the requested object is a list (*core.ConfigMapList)" in body, body)
    _, body = answer(server, f"{CONFIGMAPS}/a", f"application/json;as=PartialObjectMetadataList;v=v1;{META}", 406)
    expect("but the requested object is not a list (*core.ConfigMap)" in body, body)
    # A refusal of another kind is told all the same.
    refused(server.call("GET", f"{CONFIGMAPS}/a", identity=None, headers={"Accept": "text/html"}), 403, "Forbidden")


def case_accept_beta_forms(server):
    create(server, "a")
    for version in ("v1", "v1beta1"):
        for form, path in [("Table", CONFIGMAPS), ("Table", f"{CONFIGMAPS}/a"), ("PartialObjectMetadata", f"{CONFIGMAPS}/a"),
                           ("PartialObjectMetadataList", CONFIGMAPS)]:
            body = json.loads(answer(server, path, f"application/json;as={form};v={version};{META}")[1])
            expect((body["kind"], body["apiVersion"]) == (form, f"meta.k8s.io/{version}"), body)
            for item in [row["object"] for row in body.get("rows", [])] + body.get("items", []):
                expect((item["kind"], item["apiVersion"]) == ("PartialObjectMetadata", f"meta.k8s.io/{version}"), item)


def case_reviews_have_no_table(server):
    path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
    review = {"spec": {"resourceAttributes": {"namespace": "default", "verb": "get", "resource": "pods"}}}
    table = f"application/json;as=Table;v=v1;{META}"
    refused(server.call("POST", path, review, headers={"Accept": table}), 406, "NotAcceptable", OFFERED)
    code, body = server.call("POST", path, review, headers={"Accept": f"{table}, application/json"})
    expect(code == 201 and body["status"]["allowed"], body)


def case_people_get_lines(server):
    """curl and browsers by themselves, others by pretty=true: the same JSON, indented."""
    create(server, "a", x='{"a": [1, "\\\\"]}', y="")
    for path in (f"{CONFIGMAPS}/a", CONFIGMAPS, "/api/v1/pods", "/api/v1"):
        _, plain = raw(server, path)
        _, asked = raw(server, f"{path}?pretty=true")
        _, browser = raw(server, path, User_Agent="Mozilla/5.0 (X11)")
        _, refused_it = raw(server, f"{path}?pretty=0", User_Agent="curl/8")
        expect(asked == browser and refused_it == plain and plain.count(b"\n") == 1, path)
        expect(asked.decode() == json.dumps(json.loads(plain), indent=2, ensure_ascii=False), asked.decode())


def case_lists_say_the_kind_once(server):
    create(server, "a", x="1")
    code, body = server.call("GET", CONFIGMAPS)
    one = server.call("GET", f"{CONFIGMAPS}/a")[1]
    expect(code == 200 and body["kind"] == "ConfigMapList" and one.pop("kind") == "ConfigMap" and one.pop("apiVersion") == "v1"
           and one in body["items"], body)
    for path in ("/apis/events.k8s.io/v1/events", "/apis/autoscaling/v2/horizontalpodautoscalers", "/api/v1/componentstatuses",
                 "/api/v1/namespaces"):
        expect(not any("kind" in item or "apiVersion" in item for item in server.call("GET", path)[1]["items"]), path)


def case_headers_of_answers(server):
    response, _ = raw(server, "/version")
    age = time.time() - email.utils.parsedate_to_datetime(response.headers["Date"]).timestamp()
    expect(-2 < age < 30 and response.headers["Date"].endswith(" GMT"), response.headers["Date"])
    response, body = raw(server, f"{CONFIGMAPS}?resourceVersion=999999999")
    expect(response.status == 504 and json.loads(body)["details"]["retryAfterSeconds"] == 1
           and response.headers["Retry-After"] == "1", response.headers)
    budget = {"metadata": {"name": "b"}, "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}}
    make_pod(server, "p", "Running")
    expect(server.call("POST", BUDGETS, budget)[0] == 201, "nobody has looked at it yet")
    connection = server.connect()
    connection.request("POST", f"{PODS}/p/eviction", json.dumps({"metadata": {"name": "p"}}), {"Content-Type": "application/json"})
    response = connection.getresponse()
    expect(response.status == 429 and response.headers["Retry-After"] == "10", response.headers)


def case_long_selectors(server):
    """Thousands of values in a selector, over either version of HTTP; what is too much is told so."""
    create(server, "a", {"app": "value-1234"})
    values = "%2C".join(f"value-{i}" for i in range(2500))
    path = f"{CONFIGMAPS}?labelSelector=app+in+%28{values}%29"
    code, body = server.call("GET", path)
    expect(code == 200 and [i["metadata"]["name"] for i in body["items"]] == ["a"], body)
    for version in ("--http1.1", "--http2"):
        found = curl(server, version, f"https://127.0.0.1:{server.port}{path}")
        expect(found.returncode == 0 and len(json.loads(found.stdout)["items"]) == 1, found)
    if KUBECTL:  # curl sends no more than 64 KiB over HTTP/2; this is what a command line takes
        said = subprocess.run([KUBECTL, "--kubeconfig", server.kubeconfig, "get", "configmaps", "-o", "name", "-l",
                               f"app in ({'value-1234,' * 11000}x)"], capture_output=True, text=True, check=False)
        expect(said.stdout == "configmap/a\n", said.stderr[:1000])
    response, body = raw(server, f"{CONFIGMAPS}?labelSelector={'x' * (1 << 20)}")
    expect(response.status == 431 and b"may have 1048576 bytes" in body, (response.status, body))


def case_uploads_over_http2(server):
    """curl waits a second for "100 Continue" by itself; a client that waits for good has to hear it, too."""
    path = os.path.join(server.folder, "large.json")
    with open(path, "w", encoding="ascii") as f:
        json.dump(make("large", x="y" * 900000), f)
    said = curl(server, "--http2", "-v", "--expect100-timeout", "15", "-H", "Content-Type: application/json",
                "-H", "Expect: 100-continue", "-d", f"@{path}", "-o", "/dev/null",
                f"https://127.0.0.1:{server.port}{CONFIGMAPS}")
    expect("< HTTP/2 100" in said.stderr and "< HTTP/2 201" in said.stderr, said.stderr[-2000:])


def case_index(server):
    response, body = raw(server, "/")
    paths = json.loads(body)["paths"]
    expect(response.status == 200 and paths == sorted(paths)
           and {"/api/v1", "/apis/apps/v1", "/healthz/etcd", "/metrics", "/version"} <= set(paths), paths)
    for path in paths:  # the key for tokens may still be in the making
        wait_until(lambda p=path: raw(server, p)[0].status == 200, 20, path)
    refused(server.call("GET", "/", identity=None), 403, "Forbidden", 'cannot get path "/"')


def case_watch_by_its_old_path(server):
    create(server, "a")
    create(server, "b")
    version = server.call("GET", CONFIGMAPS)[1]["metadata"]["resourceVersion"]
    old = "/api/v1/watch/namespaces/default/configmaps"
    everything = server.watch(f"{old}?resourceVersion={version}")
    one = server.watch(f"{old}/b?resourceVersion={version}")
    for name in ("a", "b"):
        expect(server.call("DELETE", f"{CONFIGMAPS}/{name}")[0] == 200, name)
    seen = [(e["type"], e["object"]["metadata"]["name"]) for e in (everything.next(), everything.next(), one.next())]
    expect(seen == [("DELETED", "a"), ("DELETED", "b"), ("DELETED", "b")], seen)
    everything.close()
    one.close()


def case_options_that_are_not(server):
    refused(server.call("POST", f"{CONFIGMAPS}?dryRun=x", make("a")), 422, "Invalid",
            'CreateOptions.meta.k8s.io "" is invalid: dryRun: Unsupported value: ["x"]: supported values: "All"')
    expect(server.call("GET", f"{CONFIGMAPS}/a")[0] == 404, "nothing was made")
    refused(server.call("DELETE", f"{CONFIGMAPS}?propagationPolicy=x"), 422, "Invalid", 'DeleteOptions.meta.k8s.io "" is invalid')
    expect(server.call("GET", f"{CONFIGMAPS}?dryRun=x")[0] == 200, "who reads may say so")


def case_nothing_is_deleted_by_mistake(server):
    """A deletion of everything in every namespace, or with options that cannot be meant."""
    create(server, "a")
    for path in ("/api/v1/configmaps", "/api/v1/namespaces//configmaps"):
        refused(server.call("DELETE", path), 405, "MethodNotAllowed", "does not allow this method")
    for options, code in [({"dryRun": ["x"]}, 422), ({"dryRun": "All"}, 400), ({"gracePeriodSeconds": "x"}, 400), ([], 400),
                          ({"kind": "ConfigMap", "apiVersion": "v1"}, 400), ({"kind": 1}, 400),
                          ({"orphanDependents": True, "propagationPolicy": "Orphan"}, 422)]:
        for path in (CONFIGMAPS, f"{CONFIGMAPS}/a"):
            refused(server.call("DELETE", path, options), code, "Invalid" if code == 422 else "BadRequest")
    refused(server.call("DELETE", f"{CONFIGMAPS}?resourceVersion=x"), 400, "BadRequest", "invalid resource version")
    expect(server.call("GET", f"{CONFIGMAPS}/a")[0] == 200, "it is still there")


def case_deletion_up_to_a_limit(server):
    for name in "abcde":
        create(server, name)
    code, body = server.call("DELETE", f"{CONFIGMAPS}?limit=2")
    more = body["metadata"]["continue"]
    expect(code == 200 and [i["metadata"]["name"] for i in body["items"]] == ["a", "b"]
           and body["metadata"]["remainingItemCount"] == 3, body)
    expect([i["metadata"]["name"] for i in server.call("GET", f"{CONFIGMAPS}?continue={more}")[1]["items"]] == ["c", "d", "e"],
           "the token leads to the rest")
    code, body = server.call("DELETE", f"{CONFIGMAPS}?limit=3&continue={more}")
    expect(code == 200 and len(body["items"]) == 3 and "continue" not in body["metadata"], body)


def case_get_at_a_revision(server):
    """At least as new as the client has seen it elsewhere."""
    version = int(create(server, "a")["metadata"]["resourceVersion"])
    expect(server.call("GET", f"{CONFIGMAPS}/a?resourceVersion={version}")[0] == 200, "that it has")
    begin = time.monotonic()
    refused(server.call("GET", f"{CONFIGMAPS}/a?resourceVersion={version + 100000}"), 504, "Timeout", "Too large resource version")
    expect(time.monotonic() - begin > 2, "it may have been on its way")


def case_what_it_was_built_from(server):
    code, body = server.call("GET", "/version")
    expect(code == 200 and re.fullmatch("[0-9a-f]{40}", body["gitCommit"]), body)
    resources = {r["name"]: r.get("storageVersionHash") for r in server.call("GET", "/api/v1")[1]["resources"]}
    expect(resources["configmaps"] == "qFsyl6wFWjQ=" and resources["pods"] == "xPOwRZ+Yhw8="
           and resources["pods/status"] is None and resources["bindings"] is None, resources)


def case_token_beside_a_foreign_certificate(server):
    """A certificate of another cluster, as a proxy or a browser may have one, is nobody's; a token counts all the same."""
    with_tokens(server)
    expect("alice-secret" in TOKENS, "the token below")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=admin/O=system:masters", "-days", "2",
                    "-keyout", f"{server.pki}/foreign.key", "-out", f"{server.pki}/foreign.crt"], check=True, capture_output=True)
    path = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
    code, body = server.call("POST", path, {}, identity="foreign", headers={"Authorization": "Bearer alice-secret"})
    expect(code == 201 and body["status"]["userInfo"]["username"] == "alice", body)
    refused(server.call("POST", path, {}, identity="foreign"), 401, "Unauthorized")
    refused(server.call("GET", "/api/v1/secrets", identity="foreign"), 401, "Unauthorized")


def case_impersonated_extra_keys(server):
    code, body = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, headers={
        "Impersonate-User": "jane", "Impersonate-Extra-Example.org%2fScopes": "view", "Impersonate-Extra-100%": "x"})
    expect(code == 201 and body["status"]["userInfo"]["extra"] == {"example.org/scopes": ["view"], "100%": ["x"]}, body)


def case_patches_are_told_what_is_too_much(server):
    create(server, "a")
    patch = [{"op": "test", "path": "/kind", "value": "ConfigMap"}] * 10001
    refused(server.call("POST", CONFIGMAPS, b" " * 5000000, "application/json"), 413, "RequestEntityTooLarge",
            "Request entity too large: limit is 3145728")  # one that is not read to its end
    refused(server.call("PATCH", f"{CONFIGMAPS}/a", patch, "application/json-patch+json"), 413, "RequestEntityTooLarge",
            "The allowed maximum operations in a JSON patch is 10000, got 10001")
    deep = '{"data":' * 300 + "1" + "}" * 300
    refused(server.call("PATCH", f"{CONFIGMAPS}/a", deep, "application/merge-patch+json"), 413, "RequestEntityTooLarge",
            "exceeded max depth")
