"""What the API server says about itself. With run --real, compares it with Kubernetes 1.34; surface.txt has the differences."""
import itertools
import json
import pathlib
import re

from access import expect_none
from cases_api import expect
from harness.kube import ApiServer
from harness.upstream import UpstreamApiServer

REASONS = pathlib.Path(__file__).with_name("surface.txt")
AGGREGATED = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}
PAGES = ("/", "/version", "/metrics/slis", "/.well-known/openid-configuration", "/openid/v1/jwks", "/flagz", "/statusz",
         "/debug/pprof/", "/debug/api_priority_and_fairness/dump_priority_levels")
OBJECTS = ("flowcontrol.apiserver.k8s.io/v1/flowschemas", "flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations",
           "scheduling.k8s.io/v1/priorityclasses", "apiregistration.k8s.io/v1/apiservices",
           "rbac.authorization.k8s.io/v1/clusterrolebindings", "rbac.authorization.k8s.io/v1/rolebindings")


def get(server, path, headers=None):
    code, body = server.call("GET", path, headers=headers)
    expect(code == 200, (path, code, body))
    return json.loads(body) if isinstance(body, str) and body.startswith("{") else body  # whatever its content type


def without(value, *names):
    if not isinstance(value, dict):
        return value
    return {name: without(member, "description") for name, member in value.items() if name not in names}


def full_name(item):
    return "/".join(filter(None, (item["metadata"].get("namespace"), item["metadata"].get("name"))))


def discovery(server):
    for group in get(server, "/api", AGGREGATED)["items"] + get(server, "/apis", AGGREGATED)["items"]:
        for version in group["versions"]:
            prefix = f"/apis/{full_name(group)}/{version['version']}".replace("/apis//", "/api/")
            for resource in get(server, prefix)["resources"]:
                yield f"discovery {prefix}/{resource['name']}", {**resource, "verbs": sorted(resource["verbs"])}
            for resource in version["resources"]:
                for each in (resource, *resource.get("subresources", [])):
                    each["responseKind"] = each["responseKind"]["kind"]
                yield f"aggregated {prefix}/{resource['resource']}", resource


def openapi(server):
    documents = [("v3", get(server, f"/openapi/v3/{name}")) for name in get(server, "/openapi/v3")["paths"]]
    for version, document in (*documents, ("v2", get(server, "/openapi/v2"))):
        for name, schema in (document.get("definitions") or document["components"].get("schemas", {})).items():
            yield f"{version} type {name}", without(schema, "description", "properties")
            for field, member in schema.get("properties", {}).items():
                yield f"{version} type {name}.{field}", without(member, "description")
        for path, item in document["paths"].items():
            for method, operation in without(item, "parameters").items():
                parameters = [document["parameters"][p["$ref"].split("/")[-1]] if "$ref" in p else p
                              for p in item.get("parameters", []) + operation.get("parameters", [])]
                yield f"{version} {method} {path}", {
                    "id": operation["operationId"], "kind": operation.get("x-kubernetes-group-version-kind"),
                    **{f"?{p['name']}": True for p in parameters}}


def objects(server):
    for path in OBJECTS:
        for item in get(server, f"/apis/{path}")["items"]:
            yield f"{path.split('/')[-1]} {full_name(item)}", without(item, "metadata", "status")
    for resource in ("clusterroles", "roles"):
        for role in get(server, f"/apis/rbac.authorization.k8s.io/v1/{resource}")["items"]:
            facts = {"labels": role["metadata"]["labels"], "aggregation": role.get("aggregationRule")}
            for rule in [] if facts["aggregation"] else role.get("rules") or []:
                targets = rule.get("nonResourceURLs") or [
                    "/".join(filter(None, parts))
                    for parts in itertools.product(rule["apiGroups"], rule["resources"], rule.get("resourceNames", [""]))]
                facts.update({f"{verb} {target}": True for verb in rule["verbs"] for target in targets})
            yield f"{resource} {full_name(role)}", facts


def checks(server, page):
    return re.findall(r"^\[\+\](\S+) ok$", get(server, f"{page}?verbose"), re.MULTILINE)


def pages(server):
    for path in PAGES:
        yield f"page {path}", {"code": server.call("GET", path)[0]}
    for page in ("/healthz", "/livez", "/readyz"):
        yield from ((f"check {page}/{name}", {}) for name in checks(server, page))
    text = get(server, "/metrics")
    for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE):
        series = re.search(rf"^{name}(?:_count)?{{(.*)}} ", text, re.MULTILINE)
        yield f"metric {name}", {"type": kind, "labels": sorted(re.findall(r'(\w+)="', series[1] if series else ""))}


def surface(server):
    return dict(itertools.chain(discovery(server), openapi(server), objects(server), pages(server)))


def differences(ours, theirs):
    yield from (f"added {name}" for name in ours.keys() - theirs.keys())
    yield from (f"missing {name}" for name in theirs.keys() - ours.keys())
    for name in ours.keys() & theirs.keys():
        a, b = ours[name], theirs[name]
        yield from (f"other {name}: {key}" for key in a.keys() | b.keys() if a.get(key) != b.get(key))


def patterns():
    lines = [line for line in REASONS.read_text("ascii").splitlines() if line and not line.startswith("#")]
    return {line: re.compile(".*".join(map(re.escape, line.split("*")))) for line in lines}


def unused(known, found):
    return [f"no longer differs: {line}" for line, pattern in known.items() if not any(map(pattern.fullmatch, found))]


def case_upstream134_surface(server):
    known = patterns()
    if not isinstance(server, UpstreamApiServer):  # only what we add can be checked
        additions = {line: pattern for line, pattern in known.items() if line.startswith("added ")}
        expect_none(unused(additions, list(differences(surface(server), {}))))
    else:
        ours = ApiServer(server.binary)
        ours.version = server.version
        try:
            found = sorted(differences(surface(ours.start()), surface(server)))
        finally:
            ours.remove()
        expect_none([f"no reason: {line}" for line in found if not any(p.fullmatch(line) for p in known.values())]
                    + unused(known, found))


def case_upstream_health_checks(server):
    """Those that Kubernetes' end-to-end test of the health handlers asks for."""
    steps = """start-apiserver-admission-initializer generic-apiserver-start-informers start-apiextensions-informers
        start-apiextensions-controllers crd-informer-synced bootstrap-controller start-system-namespaces-controller
        start-service-ip-repair-controllers scheduling/bootstrap-system-priority-classes start-kube-aggregator-informers
        start-cluster-authentication-info-controller apiservice-registration-controller apiservice-openapi-controller
        apiservice-status-local-available-controller apiservice-status-remote-available-controller
        kube-apiserver-autoregistration""".split()
    for page, more in (("/healthz", "etcd"), ("/livez", "etcd"), ("/readyz", "informer-sync")):
        wanted = {"ping", "log", "autoregister-completion", more, *(f"poststarthook/{step}" for step in steps)}
        expect_none(wanted - set(checks(server, page)))
        expect(get(server, f"{page}/poststarthook/rbac/bootstrap-roles") == "ok", page)
