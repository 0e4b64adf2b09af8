"""The most expensive requests known that the administrator of one namespace may send: the rows of bench/neighbour."""
import base64
import collections
import random
from collections.abc import Callable
from typing import Any

CORE = "/api/v1/namespaces/default"
MAPS, PODS = f"{CORE}/configmaps", f"{CORE}/pods"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
REVIEW = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
JSON, YAML, PROTO = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
MERGE, STRATEGIC = "application/merge-patch+json", "application/strategic-merge-patch+json"
JSON_PATCH, APPLY = "application/json-patch+json", "application/apply-patch+yaml"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
DRY = "?dryRun=All&fieldManager=m"

# "SERIAL" in a body becomes a new number each time.
Request = collections.namedtuple("Request", "method path body media accept coding", defaults=(None, JSON, JSON, "identity"))
# stored: (path, object) to create first. watches: requests that stay open. held: the state of connections that are only kept open.
Load = collections.namedtuple("Load", "request stored connections watches reads_watches held",
                              defaults=(None, (), None, (), True, None))
Stored = tuple[str, dict[str, Any]]


def keys(n: int, first: str = "k") -> dict[str, str]:
    """Not sorted, so that sorting them has its full cost."""
    return {f"{first}{i:x}": "" for i in random.Random(1).sample(range(n), n)}


def named(name: str, **members: Any) -> dict[str, Any]:
    return {"metadata": {"name": name}, **members}


def pod(name: str = "p", container: dict[str, Any] | None = None, **spec: Any) -> dict[str, Any]:
    return named(name, spec={"containers": [{"name": "c", "image": "i", **(container or {})}], **spec})


def env(n: int) -> dict[str, Any]:
    return {"env": [{"name": k} for k in keys(n)]}


def deployment(container: dict[str, Any]) -> dict[str, Any]:
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod(container=container)["spec"]}
    return named("d", apiVersion="apps/v1", kind="Deployment", spec={"selector": {"matchLabels": {"a": "b"}}, "template": template})


def labelled(name: str = "labels", first: str = "k") -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": keys(50000, first)}}


def large_maps(n: int = 1) -> list[Stored]:
    return [(MAPS, labelled(f"labels{i or ''}")) for i in range(n)]


def noisy_maps(n: int) -> list[Stored]:
    return [(MAPS, named(f"m{i}", data={"a": base64.b64encode(random.Random(i).randbytes(750000)).decode()})) for i in range(n)]


def small_maps(n: int) -> list[Stored]:
    return [(MAPS, {"metadata": {"name": f"m{i}", "labels": keys(10)}}) for i in range(n)]


def definition(items: dict[str, Any]) -> Stored:
    version = {"name": "v1", "served": True, "storage": True,
               "schema": {"openAPIV3Schema": {"type": "object", "properties": {"items": {"type": "array", **items}}}}}
    return DEFINITIONS, named("widgets.example.com", spec={"group": "example.com", "scope": "Namespaced", "versions": [version],
                                                           "names": {"plural": "widgets", "kind": "Widget"}})


def widget(items: list[Any]) -> dict[str, Any]:
    return named("w", apiVersion="example.com/v1", kind="Widget", items=items)


KEYED = definition({"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"], "items": {
    "type": "object", "required": ["name"],
    "properties": {"name": {"type": "string", "pattern": "^[a-z][a-z0-9]*$"}, "n": {"type": "integer", "default": 1}}}})
# A request may use ten rules that each cost nearly a million.
RULED = definition({"maxItems": 400, "items": {"type": "integer"},
                    "x-kubernetes-validations": [{"rule": f"self.all(a, self.all(b, a + b != -{i}))"} for i in range(1, 11)]})


def field(number: int, data: bytes) -> bytes:
    """A length-delimited field of protobuf."""
    head, n = bytearray([number << 3 | 2]), len(data)
    while n > 127:
        head.append(n & 127 | 128)
        n >>= 7
    return bytes([*head, n]) + data


def proto(kind: bytes, metadata: bytes, rest: bytes = b"") -> bytes:
    return b"k8s\0" + field(1, field(1, b"v1") + field(2, kind)) + field(2, field(1, field(1, b"p") + metadata) + rest)


def roles(n: int) -> list[Stored]:
    role = named("r", rules=[{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"], "resourceNames": [k]}
                             for k in keys(15000, "r")])
    binding = {"roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "loud"}]}
    return [(f"{RBAC}/roles", role), *((f"{RBAC}/rolebindings", named(f"b{i}", **binding)) for i in range(n))]


def watched(accept: str, query: str = "", reads: bool = True) -> Load:
    return Load(Request("PATCH", f"{MAPS}/labels", {"data": {"a": "SERIAL"}}, MERGE), large_maps(), 1,
                [Request("GET", f"{MAPS}?watch=true{query}", accept=accept)] * 300, reads)


def long_selector() -> str:
    return "labelSelector=" + ",".join(keys(10000, "!z"))


WORST: dict[str, Callable[[], Load]] = {
    "nothing": Load,
    "create, 3 MiB of labels": lambda: Load(Request("POST", MAPS, {"metadata": {"name": "c", "labels": keys(230000)}})),
    "create, 3 MiB of empty items": lambda: Load(Request("POST", PODS, pod(containers=[{}] * 1000000))),
    "create, 100,000 empty items": lambda: Load(Request("POST", PODS, pod(containers=[{}] * 100000))),
    "create, stringData": lambda: Load(Request("POST", f"{CORE}/secrets", named("s", data=keys(100000),
                                                                                stringData=keys(100000, "b")))),
    "create, 100,000 variables": lambda: Load(Request("POST", DEPLOYMENTS + DRY, deployment(env(100000)))),
    "create, 200 connections": lambda: Load(Request("POST", PODS + DRY, pod(container=env(3000))), connections=200),
    "protobuf, labels": lambda: Load(Request("POST", MAPS, proto(b"ConfigMap", b"".join(
        field(11, field(1, k.encode())) for k in keys(300000))), PROTO)),
    "protobuf, empty items": lambda: Load(Request("POST", PODS, proto(b"Pod", b"", field(2, field(2, b"") * 1500000)), PROTO)),
    "YAML, numbers": lambda: Load(Request("POST", MAPS, "a: [" + "1," * 299000 + "]", YAML)),
    "YAML, nested": lambda: Load(Request("POST", MAPS, "[" * 190 + "1," * 299000 + "]" * 190, YAML)),
    "YAML, aliases": lambda: Load(Request("POST", REVIEW, "a: &a " + "x" * 30000 + "\nb: [" + "*a," * 11000 + "]", YAML)),
    "review, YAML": lambda: Load(Request("POST", REVIEW, "a: [" + "1," * 32000 + "]", YAML)),
    "review, labels": lambda: Load(Request("POST", REVIEW, {"metadata": {"labels": keys(29000)}})),
    "apply, 50,000 labels": lambda: Load(Request("PATCH", f"{MAPS}/labels{DRY}", labelled(first="b"), APPLY), large_maps()),
    "apply, 90,000 variables": lambda: Load(Request("PATCH", f"{DEPLOYMENTS}/d{DRY}", deployment(env(90000)), APPLY),
                                            [(DEPLOYMENTS, deployment(env(20000)))]),
    "patch, 70,000 tolerations": lambda: Load(
        Request("PATCH", f"{PODS}/p{DRY}", {"spec": {"tolerations": [{"key": k} for k in keys(70000)][::-1]}}, MERGE),
        [(PODS, pod(tolerations=[{"key": k} for k in keys(70000)]))]),
    "strategic patch, variables": lambda: Load(Request("PATCH", f"{DEPLOYMENTS}/d{DRY}", deployment(env(100000)), STRATEGIC),
                                               [(DEPLOYMENTS, deployment(env(20000)))]),
    "JSON patch, 10,000 operations": lambda: Load(Request("PATCH", f"{MAPS}/labels{DRY}", [
        {"op": "move", "from": f"/metadata/labels/{k}", "path": f"/metadata/labels/b{k}"} for k in keys(10000)], JSON_PATCH),
        large_maps()),
    "small patch, large object": lambda: Load(Request("PATCH", f"{MAPS}/labels{DRY}", {"data": {"a": "b"}}, MERGE), large_maps()),
    "writes of 1 MB": lambda: Load(Request("PATCH", f"{MAPS}/m0", {"data": {"b": "SERIAL"}}, MERGE), noisy_maps(1)),
    "custom, 100,000 items": lambda: Load(Request("POST", WIDGETS + DRY, widget([{"name": k} for k in keys(100000)])), [KEYED]),
    "custom, apply": lambda: Load(Request("PATCH", f"{WIDGETS}/w{DRY}", widget([{"name": k} for k in keys(60000)]), APPLY),
                                  [KEYED, (WIDGETS, widget([{"name": k} for k in keys(15000)]))]),
    "custom, CEL to the cost limit": lambda: Load(Request("POST", WIDGETS + DRY, widget(list(range(370)))), [RULED]),
    "get as YAML": lambda: Load(Request("GET", f"{MAPS}/labels", accept=YAML, coding="gzip"), large_maps()),
    "list as YAML": lambda: Load(Request("GET", MAPS, accept=YAML), large_maps(10)),
    "list as Table": lambda: Load(Request("GET", MAPS, accept=TABLE), large_maps(10)),
    "list as protobuf": lambda: Load(Request("GET", MAPS, accept=PROTO), large_maps(10)),
    "list with gzip": lambda: Load(Request("GET", MAPS, coding="gzip"), noisy_maps(20)),
    "list, long selector": lambda: Load(Request("GET", f"{MAPS}?{long_selector()}"), large_maps() + small_maps(2000)),
    "list, selector on one key": lambda: Load(Request("GET", f"{MAPS}?labelSelector={','.join(keys(10000, 'k1!%3Dv'))}"
                                                      f"&fieldSelector={','.join(keys(1000, 'metadata.name!%3Dv'))}"),
                                              small_maps(2000)),
    "list, 1 MiB of selector values": lambda: Load(
        Request("GET", f"{MAPS}?labelSelector=k1+in+({','.join(keys(50000, 'v' * 15))})"), small_maps(2000)),
    "1 MiB of query, 16 connections": lambda: Load(Request("GET", f"{MAPS}?{('a=' + '%62' * 33 + '&') * 10000}"), connections=16),
    "300 lists, unread": lambda: Load(None, [(MAPS, named(f"m{i}", data={"a": "x" * 10000})) for i in range(1000)],
                                      watches=[Request("GET", MAPS)] * 300, reads_watches=False),
    "delete collection, large objects": lambda: Load(Request("DELETE", f"{MAPS}?dryRun=All"), large_maps(16)),
    "delete collection, long selector": lambda: Load(Request("DELETE", f"{MAPS}?dryRun=All&{long_selector()}"), small_maps(2000)),
    "delete collection, large options": lambda: Load(Request("DELETE", MAPS, {"dryRun": ["All"], **keys(29000)}), small_maps(20)),
    "300 watches": lambda: watched(JSON),
    "300 watches, protobuf": lambda: watched(PROTO),
    "300 watches, Table, unread": lambda: watched(TABLE, reads=False),
    "300 watches, long selector": lambda: watched(JSON, "&" + long_selector()),
    "access review, 1,000 bindings": lambda: Load(Request("POST", REVIEW, {"spec": {"resourceAttributes": {
        "namespace": "default", "verb": "get", "resource": "pods", "name": "x"}}}), roles(1000)),
    "rules review, 1,000 bindings": lambda: Load(
        Request("POST", REVIEW.replace("access", "rules"), {"spec": {"namespace": "default"}}), roles(1000)),
    "role, escalation check": lambda: Load(Request("POST", f"{RBAC}/roles{DRY}", named("r2", rules=[
        {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"], "resourceNames": list(keys(99000))}])), roles(1)),
    "connections, idle": lambda: Load(held="idle"),
    "connections, half a handshake": lambda: Load(held="hello"),
    "connections, half a ClientHello": lambda: Load(held="long hello"),
}
