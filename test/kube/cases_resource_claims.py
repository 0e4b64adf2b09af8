"""The kinds of resource.k8s.io in the API server: validation, permissions and quotas."""
from access import APPLY, RBAC, expect_none
from resource_claims import (ADMIN, CLAIMS, CLASSES, DRIVER, PODS, SLICES, TEMPLATES, cel, cluster, exactly, first, named, on_node,
                             plain, same, slice_of)

DEVICE = {"driver": DRIVER, "pool": "p", "device": "d0"}
USER = {"resource": "pods", "name": "p", "uid": "u"}
STATUS = f"{CLAIMS}/c/status"


def allocation(**more):
    return {"devices": {"results": [{"request": "r", **DEVICE, **more}]}, "nodeSelector": on_node("n1")}


def status(code, message, **members):
    return "PATCH", STATUS, {"status": members}, code, message


def claim(code, message, *requests, **more):
    return "POST", f"{CLAIMS}?dryRun=All", named("new", devices={"requests": requests, **more}), code, message


def case_upstream134_devices_are_validated(server):
    def selector(text, message):
        return claim(422 if message else 201, message, exactly(selectors=cel(text)))

    def device(message, **members):
        return "POST", SLICES, slice_of("s", [{"name": "d", **members}]), 422, message

    def cells(path):
        table = server.call("GET", path, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
        return [row["cells"][:-1] for row in table["rows"]]

    with cluster(server) as c:
        same(c.claim("c")["spec"]["devices"]["requests"], [exactly(allocationMode="ExactCount", count=1)])
        c.slice("p", plain(1))
        c.slice("q", plain(1), allNodes=True)
        # The gate of taints is off: they are dropped after the generation is counted, and tolerations are kept.
        changed = c.must("PATCH", f"{SLICES}/q", {"spec": {"devices": [{**plain(1)[0], "taints": [{"key": "k"}]}]}})
        same((changed["metadata"]["generation"], changed["spec"]["devices"]), (2, plain(1)))
        expect_none(c.wrong_answers(None, [claim(422, "tolerations[0].key", exactly(tolerations=[{"key": "a b"}]))]))
        label = "requires the `resource.kubernetes.io/admin-access: true` label"
        expect_none(c.wrong_answers(None, [
            claim(422, "requests[0]: Required value: exactly one of", {"name": "r"}),
            claim(422, "requests[1].name: Duplicate value", exactly(), exactly()),
            claim(422, "Too many: 33: must have at most 32", *(exactly(f"r{i}") for i in range(33))),
            claim(422, "must not be specified when allocationMode is 'All'", first(a={"allocationMode": "All", "count": 1})),
            claim(422, "must be the name of a request", first(a={}), constraints=[{"requests": ["r/b"], "matchAttribute": "a/b"}]),
            claim(422, "must include a domain", exactly(), constraints=[{"matchAttribute": "b"}]),
            claim(422, "must be a valid JSON object", config=[{"opaque": {"driver": "d", "parameters": []}}]),
            claim(422, label, exactly(adminAccess=True)),
            selector("device.drive", "compilation failed: ERROR: <input>:1:7: undefined field 'drive'"),
            selector("device.driver", "must evaluate to bool or the unknown type, not string"),
            selector("device.attributes.all(a, " * 4 + "true" + ")" * 4, "too complex, exceeds cost limit"),
            selector("A.model.lowerAscii().matches('^a100') && A.model.contains(device.driver) && A.a == A.b", ""),
            selector("device.attributes.exists(d, device.attributes[d].exists(n, n.contains(d)))", ""),
            selector("C.memory == quantity('1') && A.v == semver('1.0.0') && A.v.major() in [1, 2]", ""),
            ("POST", CLASSES, named("bad", selectors=cel("(")), 422, "spec.selectors[0].cel.expression"),
            ("POST", TEMPLATES, named("t", metadata={"name": "n"}), 422, "spec.metadata.name: Forbidden"),
            ("POST", TEMPLATES, named("t", spec={"devices": {"requests": [exactly(adminAccess=True)]}}), 422, label),
            *(device("semver.org", attributes={"v": {"version": text}}) for text in ("1.2", "01.2.3", "1.2.3-01", "1.2.3+", "")),
            device("exactly one value must be specified", attributes={"v": {}}),
            ("PATCH", f"{SLICES}/p", {"spec": {"nodeName": "n2"}}, 422, "field is immutable"),
            ("PATCH", f"{SLICES}/p", {"spec": {"allNodes": True}}, 422, "but multiple fields are set"),
            ("PATCH", f"{CLAIMS}/c", {"spec": {"devices": None}}, 422, "field is immutable"),
            status(422, "may not be specified when `allocated` is not set", reservedFor=[USER]),
            status(422, "must be an allocated device in the claim", devices=[DEVICE]),
            status(422, label, allocation=allocation(adminAccess=True)),
            status(200, "", allocation=allocation(), reservedFor=[USER], devices=[DEVICE]),
            status(422, "field is immutable", allocation=allocation(device="d1")),
            status(422, "must be in canonical form", devices=[{**DEVICE, "networkData": {"ips": ["2001:DB8::1/64"]}}]),
            ("PATCH", f"{CLAIMS}/c", {"metadata": {"finalizers": ["a.b/c"]}}, 200, ""),
            ("DELETE", f"{CLAIMS}/c", None, 200, ""),
            status(422, "new entries may not be added", reservedFor=[{**USER, "uid": "v"}]),
            ("PATCH", "/api/v1/namespaces/default", ADMIN, 200, ""),
            claim(201, "", exactly(adminAccess=True))]))
        applied = c.call("PATCH", f"{STATUS}?fieldManager=driver", {  # without the key shareID
            "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "status": {"devices": [{**DEVICE, "data": {"a": 1}}]}},
            content_type=APPLY)[1]
        same([entry["data"] for entry in applied["status"]["devices"]], [{"a": 1}])
        same(cells(CLAIMS), [["c", "deleted,allocated,reserved"]])
        same(cells(f"{SLICES}?fieldSelector=spec.nodeName=n1,spec.driver={DRIVER}"), [["p", "n1", DRIVER, "p"]])
        same(c.must("PATCH", STATUS, {"status": {"allocation": None, "reservedFor": None}})["status"], {})


def case_upstream134_devices_of_a_node(server):
    node, unrelated = "system:node:n1", "no relationship found"
    with cluster(server) as c:
        c.slice("theirs", plain(1), nodeName="n2")
        c.must("POST", SLICES, slice_of("mine", plain(1)), node)
        c.pod("theirs", "theirs", nodeName="n2")
        c.pod("mine", "mine", template="t", nodeName="n1")
        c.must("PATCH", f"{PODS}/mine/status", {"status": {"resourceClaimStatuses": [{"name": "own", "resourceClaimName": "own"}]}})
        c.until(lambda: [c.call("GET", path, user=node)[0] for path in (f"{CLAIMS}/own", f"{SLICES}/mine")] == [404, 200], "access")
        expect_none(c.wrong_answers(node, [
            ("GET", f"{CLAIMS}/mine", None, 404, ""), ("GET", f"{CLAIMS}/theirs", None, 403, unrelated),
            ("GET", f"{CLAIMS}/t", None, 403, unrelated), ("GET", CLAIMS, None, 403, "can only get individual"),
            ("PATCH", f"{CLAIMS}/mine/status", {}, 403, ""), ("DELETE", f"{SLICES}/theirs", None, 403, unrelated),
            ("POST", SLICES, slice_of("all", [], allNodes=True), 403, "can only create ResourceSlice with the same NodeName"),
            ("DELETE", SLICES, None, 403, "nodeName field selector"),
            ("GET", f"{SLICES}?fieldSelector=spec.nodeName=n2", None, 403, "nodeName field selector"),
            ("DELETE", f"{SLICES}?fieldSelector=spec.nodeName=n1", None, 200, "")]))
        same([item["metadata"]["name"] for item in c.must("GET", SLICES)["items"]], ["theirs"])


def case_upstream134_devices_have_quotas(server):
    quotas, name = "/api/v1/namespaces/default/resourcequotas", "gpu.deviceclass.resource.k8s.io/devices"

    def await_use(amount):
        c.until(lambda: c.must("GET", f"{quotas}/q")["status"].get("used") == {name: amount}, f"a use of {amount}")

    with cluster(server) as c:
        c.claim("c", exactly("e"), first(a={"count": 2}, b={"count": 3}, c={"deviceClassName": "other", "count": 9}))
        c.must("POST", quotas, named("q", hard={name: "5"}))
        c.manage("resourcequota")
        await_use("4")
        rows = [claim(403, f"requested: {name}=32", exactly(allocationMode="All")), claim(403, "exceeded quota", exactly(count=2)),
                claim(201, "", exactly())]
        c.until(lambda: not c.wrong_answers(None, rows), "the quota's effect")
        c.must("DELETE", f"{CLAIMS}/c")
        await_use("0")


def case_devices_have_granular_permissions(server):
    def by_token_for(node):
        token = c.must("POST", f"{accounts}/d/token", {"spec": {"boundObjectRef": {
            "apiVersion": "v1", "kind": "Node", "name": node}}})["status"]["token"]
        return server.call("PATCH", STATUS, {"status": {"devices": [{**DEVICE, "data": {"by": node}}]}},
                           "application/merge-patch+json", None, {"Authorization": f"Bearer {token}"})[0]

    group, accounts = "resource.k8s.io", "/api/v1/namespaces/default/serviceaccounts"
    base = (group, "resourceclaims/status", "patch")
    with cluster(server) as c:
        c.claim("c")
        c.must("POST", accounts, {"metadata": {"name": "d"}})
        c.grant("binder", base, (group, "resourceclaims/binding", "patch"))
        c.must("POST", f"{RBAC}/namespaces/default/rolebindings", {  # a namespace's role is not enough
            "metadata": {"name": "b"}, "subjects": [{"kind": "User", "name": "driver"}],
            "roleRef": {"kind": "ClusterRole", "name": "binder"}})
        c.grant("driver", base, (group, "resourceclaims/driver", "arbitrary-node:patch", DRIVER))
        c.grant("other", base, (group, "resourceclaims/driver", "arbitrary-node:patch", "other.example.com"))
        c.grant("system:serviceaccount:default:d", base, (group, "resourceclaims/driver", "associated-node:patch", DRIVER))
        binding, driver = '"resourceclaims/binding", verb="patch"', '"resourceclaims/driver", verb="[arbitrary-node:patch]"'
        for user, row in (("driver", status(422, binding, allocation=allocation())),
                          ("binder", status(200, "", allocation=allocation())),
                          ("driver", status(422, binding, reservedFor=[USER])), ("other", status(422, driver, devices=[DEVICE])),
                          ("driver", status(200, "", devices=[DEVICE])), ("binder", status(422, driver, devices=None))):
            expect_none(c.wrong_answers(user, [row]))
        same((by_token_for("n2"), by_token_for("n1")), (422, 200))
        expect_none(c.wrong_answers("binder", [status(200, "", allocation=None)]))
