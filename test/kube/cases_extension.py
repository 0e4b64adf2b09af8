"""Extension API servers behind APIServices: conditions, forwarding, discovery."""
import base64
import json
import subprocess

from cases_api import expect, refused
from cases_custom import DEFINITIONS, define, definition
from cases_kubectl import KUBECTL, says
from cases_openapi import OLD_PROTO, get
from harness.authority import Authority
from harness.extension import GROUP, extension, openapi
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.runner import Skip

SERVICES = "/apis/apiregistration.k8s.io/v1/apiservices"
FLUNDERS = f"/apis/{GROUP}/v1alpha1/namespaces/default/flunders"
METRICS = {"custom.metrics.k8s.io": "v1beta1", "external.metrics.k8s.io": "v1beta1"}


def address():
    """One of this machine's that is no loopback address: endpoints cannot have those. None: there is none."""
    shown = json.loads(subprocess.run(["ip", "-j", "-4", "addr", "show", "scope", "global"], check=True,
                                      capture_output=True).stdout)
    return next((a["local"] for link in shown for a in link.get("addr_info", []) if "local" in a), None)


def available(server, name):
    """Status, reason and message of the condition; None: there is none yet."""
    code, service = server.call("GET", f"{SERVICES}/{name}")
    conditions = service.get("status", {}).get("conditions", []) if code == 200 else []
    return next(((c["status"], c["reason"], c["message"]) for c in conditions), None)


def register(server, **spec):
    body = {"metadata": {"name": f"v1alpha1.{GROUP}"},
            "spec": {"group": GROUP, "version": "v1alpha1", "groupPriorityMinimum": 2000, "versionPriority": 10,
                     "service": {"namespace": "default", "name": "wardle", "port": 7443}, **spec}}
    return server.call("POST", SERVICES, body)


def expose(server, host, port):
    server.create("/api/v1/namespaces/default/services",
                  {"metadata": {"name": "wardle"}, "spec": {"ports": [{"name": "api", "port": 7443}]}})
    wait_until(lambda: (available(server, f"v1alpha1.{GROUP}") or "?")[1] == "EndpointsNotFound", STEP_S, "no endpoints")
    subsets = [{"addresses": [{"ip": host}], "ports": [{"name": "api", "port": port}]}]
    server.create("/api/v1/namespaces/default/endpoints", {"metadata": {"name": "wardle"}, "subsets": subsets})


def serve_metrics(api, other, host):
    """APIServices of both groups, behind one service."""
    api.create("/api/v1/namespaces/default/services", {"metadata": {"name": "wardle"}, "spec": {"ports": [{"port": 7443}]}})
    api.create("/api/v1/namespaces/default/endpoints", {
        "metadata": {"name": "wardle"}, "subsets": [{"addresses": [{"ip": host}], "ports": [{"port": other.port}]}]})
    for group, version in METRICS.items():
        other.pages[f"/apis/{group}/{version}"] = {"kind": "APIResourceList", "apiVersion": "v1",
                                                   "groupVersion": f"{group}/{version}", "resources": []}
        api.create(SERVICES, {"metadata": {"name": f"{version}.{group}"}, "spec": {
            "group": group, "version": version, "groupPriorityMinimum": 100, "versionPriority": 100,
            "insecureSkipTLSVerify": True, "service": {"namespace": "default", "name": "wardle", "port": 7443}}})
    for group, version in METRICS.items():
        wait_until(lambda name=f"{version}.{group}": any(
            c["status"] == "True" for c in api.call("GET", f"{SERVICES}/{name}")[1].get("status", {}).get("conditions", ())),
            STEP_S, f"{group} being available")


def case_extension_local(server):
    """What the server serves itself has APIServices, which come and go with definitions."""
    wait_until(lambda: len(server.call("GET", SERVICES)[1]["items"]) >= 20, STEP_S, "built-in groups")
    expect(available(server, "v1.") == ("True", "Local", "Local APIServices are always available"), "the core")
    define(server, definition())
    wait_until(lambda: available(server, "v1.example.com"), STEP_S, "a custom group")
    expect(server.call("DELETE", f"{DEFINITIONS}/widgets.example.com")[0] == 200, "deleted")
    wait_until(lambda: server.call("GET", f"{SERVICES}/v1.example.com")[0] == 404, STEP_S, "it goes with its definition")
    if KUBECTL:
        says(server, "get apiservices v1.apps", r"NAME +SERVICE +AVAILABLE +AGE\nv1.apps +Local +True +\S+$")


def case_extension_refused(server):
    body = {"metadata": {"name": "x"}, "spec": {"group": "a.example.com", "version": "v1", "groupPriorityMinimum": 0,
                                                "versionPriority": 1, "caBundle": "eA=="}}
    refused(server.call("POST", SERVICES, body), 422, "Invalid",
            'metadata.name: Invalid value: "x": must be `spec.version+"."+spec.group`: "v1.a.example.com"')
    refused(server.call("POST", SERVICES, body), 422, "Invalid", "local APIServices may not have a caBundle")


def case_extension(server):
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")
    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        code, made = register(server, caBundle=base64.b64encode(other.certificate).decode())
        expect(code == 201, made)
        name = made["metadata"]["name"]
        wait_until(lambda: available(server, name), STEP_S, "it was looked for")
        expect(available(server, name) == ("False", "ServiceNotFound", 'service/wardle in "default" is not present'), "no service")
        refused(server.call("GET", FLUNDERS), 503, "ServiceUnavailable", "service unavailable")
        expose(server, host, other.port)
        wait_until(lambda: available(server, name) == ("True", "Passed", "all checks passed"), STEP_S, "available")
        forwarded(server, other)
        discovered(server)
        expect(server.call("DELETE", f"{SERVICES}/{name}")[0] == 200, "deleted")
        wait_until(lambda: server.call("GET", FLUNDERS)[0] == 404, STEP_S, "nobody serves it")


def case_upstream136_extension_behind_a_slice(server):
    """The Service has no Endpoints. Webhooks are found in the same way."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")
    server.restart("--enable-aggregator-routing", f"--proxy-client-cert-file={server.pki}/front-proxy-client.crt",
                   f"--proxy-client-key-file={server.pki}/front-proxy-client.key")
    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        server.create("/api/v1/namespaces/default/services",
                      {"metadata": {"name": "wardle"}, "spec": {"ports": [{"name": "api", "port": 7443}]}})
        server.create("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
            "metadata": {"name": "s", "labels": {"kubernetes.io/service-name": "wardle"}}, "addressType": "IPv4",
            "ports": [{"name": "api", "port": other.port}], "endpoints": [{"addresses": [host]}]})
        register(server, caBundle=base64.b64encode(other.certificate).decode())
        server.until(lambda: server.call("GET", FLUNDERS)[0] == 200, "an answer of the extension")


def case_extension_sees_the_given_certificate(server):
    """It trusts a CA that has not signed the server's own certificate."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")
    authority = Authority(f"{server.folder}/other", "ca")
    cert, key = authority.issue("proxy")
    with extension(server.folder, host, authority.ca) as other:
        name = register(server, caBundle=base64.b64encode(other.certificate).decode())[1]["metadata"]["name"]
        expose(server, host, other.port)
        wait_until(lambda: available(server, name)[1] == "FailedDiscoveryCheck", STEP_S, "the refused certificate")
        server.restart(f"--proxy-client-cert-file={cert}", f"--proxy-client-key-file={key}")
        wait_until(lambda: server.call("GET", FLUNDERS)[0] == 200, STEP_S, "a forwarded request")


def case_extension_stays_available_until_checked(server):
    """After a change of its spec, and after a restart. Only unusable certificates end that at once."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")

    def change(**spec):
        expect(server.call("PATCH", f"{SERVICES}/{name}", {"spec": spec}, "application/merge-patch+json")[0] == 200, spec)

    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        other.pages["/openapi/v2"] = openapi()
        name = register(server, caBundle=base64.b64encode(other.certificate).decode())[1]["metadata"]["name"]
        expose(server, host, other.port)
        wait_until(lambda: GROUP.encode() in get(server, "/openapi/v3")[2] and available(server, name)[0] == "True", STEP_S,
                   "its document")
        other.answers_checks.clear()
        other.seen.clear()
        change(versionPriority=400)
        wait_until(lambda: other.seen, STEP_S, "the next check")
        expect(server.call("GET", FLUNDERS)[0] == 200, "a request after the change")
        expect(GROUP.encode() in get(server, "/openapi/v3")[2], "its document stays")
        discovered(server)
        server.restart()
        expect(server.call("GET", FLUNDERS)[0] == 200, "a request after the restart")
        change(caBundle=base64.b64encode(b"no certificate").decode())
        wait_until(lambda: server.call("GET", FLUNDERS)[0] == 503, STEP_S, "the refusal")


def case_extension_gets_five_attempts(server):
    """As in Kubernetes, so that one broken replica does not make it unavailable."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")

    def check(failures):
        other.seen.clear()
        other.checks_to_fail = failures
        return server.must("PATCH", f"{SERVICES}/{name}", {"spec": {"versionPriority": failures}})

    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        name = register(server, caBundle=base64.b64encode(other.certificate).decode())[1]["metadata"]["name"]
        expose(server, host, other.port)
        server.until(lambda: available(server, name)[0] == "True", "its availability")
        changed = check(4)
        server.until(lambda: sum(seen[1].endswith("v1alpha1") for seen in other.seen) >= 5, "five attempts")
        expect(server.must("GET", f"{SERVICES}/{name}") == changed, "the status stays")
        check(999)
        server.until(lambda: available(server, name)[1] == "FailedDiscoveryCheck", "the failure")


def forwarded(server, other):
    other.seen.clear()
    code, answer = server.call("POST", FLUNDERS + "?dryRun=All", {"kind": "Flunder"})
    method, path, headers, body = next(seen for seen in other.seen if seen[0] == "POST")  # it may be asked for its document
    expect(code == 200 and answer == {"kind": "Flunder"} and (method, path) == ("POST", FLUNDERS + "?dryRun=All")
           and json.loads(body) == {"kind": "Flunder"}, other.seen)
    expect(headers["X-Remote-User"] == "kubernetes-admin" and headers["X-Remote-Group"] and "Authorization" not in headers, headers)
    server.call("POST", FLUNDERS, {}, headers={"Impersonate-User": "u", "Impersonate-Group": "system:masters",
                                               "Impersonate-Uid": "7"})
    expect([seen[2]["X-Remote-Uid"] for seen in other.seen if seen[2].get("X-Remote-User") == "u"] == ["7"], other.seen)
    code, answer = server.call("GET", FLUNDERS + "/x")
    expect(code == 418 and answer["message"] == "no such flunder", "its errors are its own")
    connection = server.connect()
    connection.request("GET", FLUNDERS + "?watch=1")
    response = connection.getresponse()
    expect(json.loads(response.readline())["object"]["metadata"]["name"] == "one", "an event comes when it happens")
    other.events.set()
    expect(json.loads(response.readline())["object"]["metadata"]["name"] == "two", "and the next one")
    connection.close()


def discovered(server):
    groups = server.call("GET", "/apis")[1]["groups"]
    expect(next(g for g in groups if g["name"] == GROUP)["preferredVersion"]["version"] == "v1alpha1", groups)
    code, group = server.call("GET", f"/apis/{GROUP}")
    expect(code == 200 and group["kind"] == "APIGroup" and group["name"] == GROUP, group)
    connection = server.connect()
    connection.request("GET", "/apis", headers={"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"})
    items = json.loads(connection.getresponse().read())["items"]
    connection.close()
    resource = next(i for i in items if i["metadata"]["name"] == GROUP)["versions"][0]["resources"][0]
    expect(resource["resource"] == "flunders" and resource["scope"] == "Namespaced"
           and resource["subresources"][0]["subresource"] == "status", resource)
    if KUBECTL:
        says(server, "get fl", "No resources found in default namespace.")


def case_extension_described(server):
    """Our OpenAPI documents tell of its kinds as well."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")
    flunder, name = "com.example.wardle.v1alpha1.Flunder", f"apis/{GROUP}/v1alpha1"

    def index():
        return json.loads(get(server, "/openapi/v3")[2])["paths"]

    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        other.pages["/openapi/v2"] = openapi(size={"type": "integer", "description": "How large it is."})
        code, made = register(server, caBundle=base64.b64encode(other.certificate).decode())
        expect(code == 201 and name not in index(), made)
        expose(server, host, other.port)
        wait_until(lambda: name in index(), STEP_S, "its document")
        status, headers, body = get(server, index()[name]["serverRelativeURL"])
        document = json.loads(body)
        expect(status == 200 and headers["ETag"].strip('"') in index()[name]["serverRelativeURL"], headers)
        schemas = document["components"]["schemas"]
        expect(sorted(schemas) == [flunder, f"{flunder}Spec", "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"], list(schemas))
        expect(schemas[flunder]["properties"]["spec"] == {"$ref": f"#/components/schemas/{flunder}Spec"}, schemas)
        (path, item), = document["paths"].items()
        content = {"application/json": {"schema": {"$ref": f"#/components/schemas/{flunder}"}}}
        expect(path.endswith("/flunders") and item["post"]["requestBody"] == {"required": True, "content": content}
               and item["post"]["responses"]["200"] == {"description": "OK", "content": content}, item)
        expect(item["post"]["parameters"] == [{"name": "fieldValidation", "in": "query", "description": "How strict.",
                                               "schema": {"type": "string", "uniqueItems": True}}], item)

        whole = json.loads(get(server, "/openapi/v2")[2])
        expect(whole["definitions"][flunder]["description"] == "Flunder is what wardle has." and path in whole["paths"]
               and "/version/" in whole["paths"] and "com.example.wardle.Unused" not in whole["definitions"], "merged")
        expect("older" not in whole["definitions"]["io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"]["description"], "ours")
        expect(flunder.encode() in get(server, "/openapi/v2", Accept=OLD_PROTO)[2], "as protobuf")
        if KUBECTL:
            says(server, "explain flunders.spec.size", r"(?s).*How large it is\.")
        expect(server.call("DELETE", f"{SERVICES}/{made['metadata']['name']}")[0] == 200, "deleted")
        wait_until(lambda: name not in index(), STEP_S, "it is not ours to tell any more")
        expect(flunder.encode() not in get(server, "/openapi/v2")[2], "nor in v2")
