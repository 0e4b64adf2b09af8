"""Rare requests on which we once differed from kube-apiserver 1.32.3. The cases upstream_* also pass on it (run --real)."""
import json

from access import APPLY, Client, expect_none, minor_version
from cases_api import expect
from cases_custom import DEFINITIONS, WIDGETS, define
from cases_expressions import POLICIES, policy, ruled, validation, verdict, with_schema
from harness.checks import equal
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

CORE = "/api/v1/namespaces/default"
APPS = "/apis/apps/v1/namespaces/default"
REVISIONS = f"{APPS}/controllerrevisions"
OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "a", "uid": "u", "controller": True}
WORKLOAD = {"selector": {"matchLabels": {"a": "b"}},
            "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}}
ROLLBACK = "deprecated.deployment.rollback.to"


def named(name, metadata=None, **members):
    return {"metadata": {"name": name, **(metadata or {})}, **members}


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def causes(answer):
    return sorted(cause.get("field", "") for cause in answer[1]["details"]["causes"])


def check_verdicts(api):
    def deployment(value):
        return named("a", {"annotations": {ROLLBACK: value}}, spec=WORKLOAD)

    volume = {"capacity": {"storage": "1"}, "accessModes": ["ReadWriteOnce"], "flexVolume": {"driver": "a/b"}}
    expect_none(api.wrong_answers(None, [
        *(("PUT", f"{CORE}/{path}", named("none", {"uid": "u"}), 409, "UID in precondition: u, UID in object meta: ")
          for path in ("configmaps/none", "services/none/status", "endpoints/none") if minor_version(api) == 32),  # 1.34: 404
        ("PUT", f"{CORE}/configmaps/none", named("none"), 404, "not found"),
        ("PUT", f"{CORE}/configmaps/none", named("other"), 400, "does not match"),
        ("PUT", f"{CORE}/configmaps/none", named("none", data=1), 400, "cannot be handled"),
        *(("POST", f"{APPS}/deployments?dryRun=All", deployment(value), code, text) for value, code, text in (
            ("1", 201, ""), ("-1", 422, "rollback"), ("x", 400, "as int64"), (" 1", 400, "as int64"), ("9" * 20, 400, "as int64"))),
        ("POST", "/api/v1/persistentvolumes?dryRun=All", named("a", spec={**volume, "hostPath": {"path": "/a"}}), 201, ""),
        ("POST", "/api/v1/persistentvolumes?dryRun=All", named("a", spec={**volume, "csi": {"driver": "a", "volumeHandle": "a"}}),
         422, "more than 1 volume type"),
        ("POST", f"{CORE}/configmaps", named("a", {"ownerReferences": [OWNER, {**OWNER, "name": "b"}]}), 422, "Only one"),
    ]))
    spec = {**validation("variables.v"), "variables": [{"name": "v"}]}
    found = causes(api.call("POST", POLICIES, policy(spec)))
    expect(found == ["spec.validations[0].expression", "spec.variables[0].expression"], found)


def check_results(api, server):
    made = api.must("POST", f"{CORE}/configmaps", named("a", {"ownerReferences": [OWNER, OWNER]}))
    expect(made["metadata"]["ownerReferences"] == [OWNER] and "duplicate entries" in api.warnings[0], (made, api.warnings))

    slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
    piece = named("a", addressType="IPv4", endpoints=[{"addresses": ["10.0.0.1"], "deprecatedTopology": {"a": "b"}}])
    api.must("POST", slices, piece)
    expect(api.must("PUT", f"{slices}/a", piece)["metadata"]["generation"] == 2, "what is dropped counts as a change")

    api.must("POST", f"{APPS}/daemonsets", named("a", spec=WORKLOAD))
    table = server.call("GET", f"{APPS}/daemonsets", headers={"Accept": "application/json;as=Table;g=meta.k8s.io;v=v1"})[1]
    expect("annotations" not in table["rows"][0]["object"]["metadata"], table)

    api.must("POST", f"{APPS}/deployments", named("a", spec=WORKLOAD))
    changed = api.must("PATCH", f"{APPS}/deployments/a/status", {"metadata": {"labels": {"a": "b"}}, "status": {"replicas": 1}})
    owned = [entry["fieldsV1"] for entry in changed["metadata"]["managedFields"] if "subresource" in entry]
    expect(owned == [{"f:status": {"f:replicas": {}}}], owned)


def check_applies(api):
    def apply(version, manager, force="false", **spec):
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}
        path = f"/apis/autoscaling/{version}/namespaces/default/horizontalpodautoscalers/a"
        return api.call(
            "PATCH", f"{path}?fieldManager={manager}&force={force}",
            named("a", apiVersion=f"autoscaling/{version}", kind="HorizontalPodAutoscaler",
                  spec={"maxReplicas": 2, "scaleTargetRef": target, **spec}), content_type=APPLY)

    def cpu(percent):
        return [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": percent}}}]

    expect(apply("v1", "first", targetCPUUtilizationPercentage=50)[0] == 201, "created")
    expect(apply("v2", "second", metrics=cpu(50))[0] == 200, "the same value")
    expect(causes(apply("v2", "second", metrics=cpu(60))) == [".spec.targetCPUUtilizationPercentage"], "v2 against v1")
    forced = apply("v2", "second", "true", metrics=cpu(60))[1]
    expect("targetCPU" not in json.dumps(forced["metadata"]["managedFields"]), forced)
    expect(causes(apply("v1", "first", targetCPUUtilizationPercentage=50)) == [".spec.metrics"], "v1 against v2")

    if minor_version(api) == 32:
        deleted = named("b", {"deletionTimestamp": "2020-01-01T00:00:00Z", "finalizers": ["a.b/c"]},
                        apiVersion="v1", kind="ConfigMap")
        codes = [api.call("PATCH", f"{CORE}/configmaps/b?fieldManager=m", deleted, content_type=APPLY)[0] for _ in range(2)]
        expect(codes == [201, 200], codes)


def revision(name, **members):
    return named(name, data={"a": "b c"}, **members)


def check_revisions(api):
    expect_none(api.wrong_answers(None, [
        ("POST", REVISIONS, compact(revision("compact")), 201, ""),
        ("PATCH", f"{REVISIONS}/compact", {"revision": 2}, 200, ""),
        ("PUT", f"{REVISIONS}/compact", compact(revision("compact", revision=3)), 200, ""),
        ("PUT", f"{REVISIONS}/compact", revision("compact", revision=4), 422, "immutable"),
        ("POST", REVISIONS, revision("spaced"), 201, ""),
        ("PUT", f"{REVISIONS}/spaced", revision("spaced", revision=2), 200, ""),
        ("PATCH", f"{REVISIONS}/spaced", {"revision": 3}, 422, "immutable"),
        ("PUT", f"{REVISIONS}/spaced", compact(revision("spaced", revision=3)), 422, "immutable"),
        ("DELETE", f"{REVISIONS}/spaced", None, 200, ""),
    ]))


def case_upstream_corners_of_built_in_kinds(server):
    api = Client(server)
    check_verdicts(api)
    check_results(api, server)
    check_applies(api)
    check_revisions(api)


def case_controllers_change_any_revision(server):
    Client(server).must("POST", REVISIONS, revision("a"))
    server.restart()
    api = Client(server)
    api.must("PATCH", f"{REVISIONS}/a", {"revision": 2}, user="system:serviceaccount:kube-system:generic-garbage-collector")
    expect(api.call("PATCH", f"{REVISIONS}/a", {"revision": 3})[0] == 422, "the white space is still known")
    expect(api.must("GET", REVISIONS)["items"][0]["data"] == revision("a")["data"], "the data")


def case_upstream_corners_of_custom_objects(server):
    def schema(limit):
        number = {"type": "integer", "maximum": limit}
        return with_schema({"spec": ruled({"type": "object", "properties": {"n": number, "m": {"type": "integer"}}},
                                          f"!has(self.m) || self.m <= {limit}"),
                            "status": {"type": "object", "properties": {"n": number, "s": {"type": "string"}}}},
                           subresources={"status": {}, "scale": {"specReplicasPath": ".spec.n", "statusReplicasPath": ".status.n"}})

    def create(spec, query="?dryRun=All", name="b"):
        return api.call("POST", WIDGETS + query, named(name, apiVersion="example.com/v1", kind="Widget", spec=spec))

    api = Client(server)
    for factor, default, field in ((0.5, 4, "default"), (2.5, 5, "default"), (2, 4, None), (0.5, 1.5, None)):
        number = {"type": "number", "multipleOf": factor, "default": default}
        verdict(api.call("POST", f"{DEFINITIONS}?dryRun=All", with_schema({"a": number})), field, number)
    define(server, schema(9))
    verdict(create({"m": 5}, "", "a"), None, "a valid object")
    verdict(create({"n": 2.0}), ".spec.n", "replicas")
    verdict(api.call("PATCH", f"{WIDGETS}/a", {"spec": {"n": 2.0}}), ".spec.n", "patched replicas")
    verdict(api.call("PATCH", f"{WIDGETS}/a/status", {"status": {"n": 2.0}}), ".status.n", "replicas of the status")
    for spec, fields in (({"n": 10, "m": 10}, ["spec", "spec.n"]), ({"m": "a"}, ["<nil>", "spec.m"])):
        expect(causes(create(spec)) == fields, spec)

    api.must("PATCH", f"{WIDGETS}/a/status", {"status": {"n": 5}})
    api.must("PATCH", f"{DEFINITIONS}/widgets.example.com", {"spec": {"versions": schema(1)["spec"]["versions"]}})
    wait_until(lambda: create({"n": 5})[0] == 422, STEP_S, "the stricter schema")
    api.must("PATCH", f"{WIDGETS}/a", {"metadata": {"labels": {"a": "b"}}})
    expect(len(api.warnings) == 1 and "failed rule" in api.warnings[0], api.warnings)
    # Later patch releases let unchanged values pass here, too.
    if not isinstance(server, UpstreamApiServer) or api.must("GET", "/version")["gitVersion"] == "v1.32.3":
        expect(causes(api.call("PATCH", f"{WIDGETS}/a/status", {"status": {"s": "a"}})) == ["spec", "status.n"], "the status")


def case_upstream_warnings_of_tables_and_last_updates(server):
    def warning(method, path, body, headers):
        connection = server.connect()
        connection.request(method, path, json.dumps(body), headers)
        response = connection.getresponse()
        expect(response.status < 300, response.read())
        connection.close()
        return response.headers.get("Warning", "")

    server.call("POST", "/api/v1/namespaces", named("warned", {"labels": {"pod-security.kubernetes.io/warn": "restricted"}}))
    path = "/apis/apps/v1/namespaces/warned/deployments"
    table = {"Content-Type": "application/json", "Accept": "application/json;as=Table;g=meta.k8s.io;v=v1"}
    expect("PodSecurity" in warning("POST", path, named("a", {"finalizers": ["a.io/b"]}, spec=WORKLOAD), table), "table")
    server.call("DELETE", f"{path}/a")
    merge = {"Content-Type": "application/merge-patch+json"}
    expect("PodSecurity" in warning("PATCH", f"{path}/a", {"metadata": {"finalizers": None}}, merge), "last finalizer")
    expect(server.call("GET", f"{path}/a")[0] == 404, "deleted")


case_upstream134_warnings_of_tables_and_last_updates = case_upstream_warnings_of_tables_and_last_updates


def case_upstream134_only_the_first_deletion_is_a_generation(server):
    server.call("POST", f"{CORE}/serviceaccounts", named("default"))
    server.call("POST", f"{CORE}/pods", named("ending", spec={**WORKLOAD["template"]["spec"], "nodeName": "n"}))
    found = [server.call("DELETE", f"{CORE}/pods/ending?gracePeriodSeconds={s}")[1]["metadata"]["generation"] for s in (30, 9, 0)]
    expect(found == [2, 2, 2], found)


def case_upstream134_a_deletion_answers_with_its_own_version(server):
    """Not so the update that removes the last finalizer, or a dry run."""
    accounts = f"{CORE}/serviceaccounts"

    def version(answer):
        return answer["metadata"]["resourceVersion"]

    created = server.create(accounts, named("default"))
    equal(version(server.must("DELETE", f"{accounts}/default?dryRun=All")), version(created))
    for path, body in (f"{CORE}/pods", named("p", spec=WORKLOAD["template"]["spec"])), (accounts, named("a")):
        watch = server.watch(f"{path}?watch=1&resourceVersion={version(server.create(path, body))}")
        deleted = server.must("DELETE", f"{path}/{body['metadata']['name']}")
        while (event := watch.next())["type"] != "DELETED":
            pass
        watch.close()
        equal(version(deleted), version(event["object"]))
    server.create(accounts, {"metadata": {"name": "held", "finalizers": ["example.com/f"]}})
    marked = server.must("DELETE", f"{accounts}/held")
    equal(version(server.must("PATCH", f"{accounts}/held", {"metadata": {"finalizers": None}})), version(marked))


def case_upstream_later_limits_do_not_block_finalizers(server):
    def must(method, path, body=None):
        answer = server.call(method, path, body, "application/merge-patch+json" if method == "PATCH" else "application/json")
        expect(answer[0] < 300, answer)

    space = "/api/v1/namespaces/tightened"
    specs = {"pods": WORKLOAD["template"]["spec"],
             "persistentvolumeclaims": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "9Gi"}}}}
    must("POST", "/api/v1/namespaces", named("tightened"))
    must("POST", f"{space}/serviceaccounts", named("default"))
    for resource, spec in specs.items():
        must("POST", f"{space}/{resource}", named("a", {"finalizers": ["a.io/b"]}, spec=spec))
    limits = [{"type": "PersistentVolumeClaim", "max": {"storage": "1Gi"}}, {"type": "Pod", "min": {"cpu": "1"}}]
    must("POST", f"{space}/limitranges", named("l", spec={"limits": limits}))
    must("PATCH", space, {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    for resource, spec in specs.items():
        wait_until(lambda: server.call("POST", f"{space}/{resource}?dryRun=All", named("b", spec=spec))[0] == 403, STEP_S, "limits")
        must("DELETE", f"{space}/{resource}/a")
        must("PATCH", f"{space}/{resource}/a", {"metadata": {"finalizers": None}})
        expect(server.call("GET", f"{space}/{resource}/a")[0] == 404, resource)


case_upstream134_later_limits_do_not_block_finalizers = case_upstream_later_limits_do_not_block_finalizers


def case_upstream_later_plugins_judge_the_last_finalizer(server):
    term = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}}
    specs = {"plain": {}, "affinity": {"affinity": term},
             "privileged": {"containers": [{"name": "a", "image": "a", "securityContext": {"privileged": True}}]}}
    server.restart("--allow-privileged=true")
    server.call("POST", f"{CORE}/serviceaccounts", named("default"))
    for name, spec in specs.items():
        server.call("POST", f"{CORE}/pods", named(name, {"finalizers": ["a.io/b"]}, spec={**WORKLOAD["template"]["spec"], **spec}))
        expect(server.call("DELETE", f"{CORE}/pods/{name}")[0] == 200, name)
    server.restart("--allow-privileged=false", "--enable-admission-plugins=LimitPodHardAntiAffinityTopology,AlwaysPullImages")
    found = [server.call("PATCH", f"{CORE}/pods/{name}", {"metadata": {"finalizers": None}}, "application/merge-patch+json")[0]
             for name in specs]
    # Keelson accepts a container that was already privileged.
    expect(found == [200, 403, 422 if isinstance(server, UpstreamApiServer) else 200], found)


case_upstream134_later_plugins_judge_the_last_finalizer = case_upstream_later_plugins_judge_the_last_finalizer
