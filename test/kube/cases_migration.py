"""StorageVersionMigrations, judged by what the store holds afterwards."""
import base64
import json
import threading
import urllib.request

from cases_seal import SECRETS, configure, keys, put, restart, word_of
from cases_store_writers import ADMISSION, open_store
from harness.processes import STEP_S
from harness.webhook import webhooks
from next_release import await_condition, condition, refusal, table, upgraded
from resource_claims import named, same

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
DEFINITION, WIDGETS = f"{DEFINITIONS}/widgets.example.com", "/apis/example.com/v1/widgets"


def migrations(c):
    return f"/apis/storagemigration.k8s.io/v1{'beta1' if c.real else ''}/storageversionmigrations"


def migrate(c, name, resource="widgets", group="example.com"):
    c.must("POST", migrations(c), named(name, resource={"group": group, "resource": resource}))
    return f"{migrations(c)}/{name}"


def stored(store, folder):
    begin, end = (base64.b64encode(f"/registry/{folder}{last}".encode()).decode() for last in "/0")
    with urllib.request.urlopen(f"{store}/v3/kv/range", json.dumps({"key": begin, "range_end": end}).encode(), 30) as answer:
        return [base64.b64decode(pair["value"]) for pair in json.load(answer)["kvs"]]


def old_widgets(c):
    """Three that are stored as v1, of a definition that now stores v2."""
    def versions(storage):
        return [{"name": name, "served": True, "storage": name == storage, "schema": {"openAPIV3Schema": {"type": "object"}}}
                for name in ("v1", "v2")]

    c.must("POST", DEFINITIONS, named("widgets.example.com", group="example.com", scope="Cluster", versions=versions("v1"),
                                      names={"plural": "widgets", "kind": "Widget"}))
    c.until(lambda: c.call("GET", WIDGETS)[0] == 200, "widgets")
    for name in "abc":
        c.must("POST", WIDGETS, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}})
    c.must("PATCH", DEFINITION, {"spec": {"versions": versions("v2")}})


def definition_says(c, message, versions):
    same(await_condition(c, DEFINITION, "StorageMigrating", status="False")["message"], message)
    same(c.must("GET", DEFINITION)["status"]["storedVersions"], versions)


def case_upstream136_migration_of_versions(server):
    def stored_versions():
        return [json.loads(value)["apiVersion"] for value in stored(store, "example.com/widgets")]

    store = server.url if hasattr(server, "upstream") else open_store(server)
    with upgraded(server) as c:
        same(refusal(c, "POST", migrations(c), named("m", resource={"group": "A"})),
             ["spec.resource.resource", "spec.resource.group"])
        old_widgets(c)
        same(stored_versions(), ["example.com/v1"] * 3)
        path = migrate(c, "m")
        same(refusal(c, "PATCH", path, {"spec": {"resource": {"resource": "pods"}}}), ["spec"])
        c.manage("storage-version-migrator")
        await_condition(c, path, "Running", status="False", reason="MigrationCompleted")
        same(condition(c, path, "Succeeded")["reason"], "StorageVersionMigrationSucceeded")
        same(stored_versions(), ["example.com/v2"] * 3)
        definition_says(c, "The migration has succeeded and the stored versions have been updated", ["v2"])
        same(table(c, path), [("Name", "m"), ("Resource", "widgets.example.com"), ("Status", "Succeeded")])
        same(refusal(c, "PATCH", f"{path}/status", {"status": {"resourceVersion": "01", "conditions": None}}),
             ["status.resourceVersion", "status.resourceVersion", "status.conditions"])
        await_condition(c, migrate(c, "unstored", "bindings", ""), "Failed",
                        message='resource "/v1, Resource=bindings" does not support discovery operations: [update patch list]')


def case_migration_keeps_stored_versions_in_doubt(server):
    """Once a webhook is down while the definition changes, and once a policy refuses an object."""
    def await_code(code):
        c.until(lambda: c.call("PATCH", f"{WIDGETS}/b?dryRun=All", {})[0] == code, "admission")

    rules = [{"apiGroups": ["example.com"], "apiVersions": ["*"], "operations": ["UPDATE"], "resources": ["widgets"]}]
    with upgraded(server) as c:
        old_widgets(c)
        c.must("POST", f"{ADMISSION}/validatingwebhookconfigurations", {"metadata": {"name": "down"}, "webhooks": [{
            "name": "down.example.com", "rules": rules, "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "clientConfig": {"url": f"https://127.0.0.1:{server.port}/untrusted"}}]})
        await_code(500)
        c.manage("storage-version-migrator")
        path = migrate(c, "slow")
        c.until(lambda: "3/3 objects not yet migrated; transient error" in condition(c, path, "Running").get("message", ""),
                "the webhook's error")
        same(condition(c, DEFINITION, "StorageMigrating")["message"], "Migration slow is running")
        c.must("PATCH", DEFINITION, {"spec": {"names": {"shortNames": ["w"]}}})
        c.must("DELETE", f"{ADMISSION}/validatingwebhookconfigurations/down")
        await_condition(c, path, "Succeeded", status="True")
        definition_says(c, "The migration has succeeded but the stored versions have not been updated due to a generation mismatch",
                        ["v1", "v2"])
        c.must("POST", f"{ADMISSION}/validatingadmissionpolicies", named(
            "p", matchConstraints={"resourceRules": rules}, validations=[{"expression": "object.metadata.name != 'b'"}]))
        c.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings", named("p", policyName="p", validationActions=["Deny"]))
        await_code(422)
        assert await_condition(c, migrate(c, "refused"), "Failed", status="True")["message"].startswith("1/3 not yet migrated.")
        definition_says(c, "The migration has failed", ["v1", "v2"])


def case_migration_to_a_new_key(server):
    """More than one page, by a controller manager that reads the store itself."""
    store = open_store(server, "--encryption-provider-config", configure(server, keys("aesgcm", 0)))
    for i in range(60):
        put(server, f"s{i}", "word")
    configure(server, keys("aesgcm", 1, 0))
    with upgraded(server) as c:
        same([value.split(b":")[4] for value in stored(store, "secrets")], [b"key0"] * 60)
        c.flags += [f"--store={store}"]
        c.manage("storage-version-migrator")
        await_condition(c, migrate(c, "m", "secrets", ""), "Succeeded", status="True")
        same([value.split(b":")[4] for value in stored(store, "secrets")], [b"key1"] * 60)
        before = c.must("GET", SECRETS)["items"]
        await_condition(c, migrate(c, "again", "secrets", ""), "Succeeded", status="True")
        same(c.must("GET", SECRETS)["items"], before)
    restart(server, keys("aesgcm", 1))
    same(word_of(server, "s9"), "word")


def case_migration_survives_a_kill(server):
    """A webhook holds the only write of the second page until its sender is dead, and then refuses it."""
    def hold(request):
        if request["dryRun"] or killed.is_set():
            return {"allowed": True}
        held.set()
        killed.wait(STEP_S)
        return {"allowed": False}

    def keys_in_use():
        return [value.split(b":")[4] for value in stored(store, "secrets")]

    held, killed = threading.Event(), threading.Event()
    store = open_store(server, "--encryption-provider-config", configure(server, keys("aesgcm", 0)))
    for i in range(51):
        put(server, f"s{i:02}", "word")
    configure(server, keys("aesgcm", 1, 0))
    with upgraded(server) as c, webhooks(server.folder, {"/": hold}) as hooks:
        c.must("POST", f"{ADMISSION}/validatingwebhookconfigurations", {"metadata": {"name": "hold"}, "webhooks": [hooks.hook(
            "hold.example.com", "/", timeoutSeconds=30, matchConditions=[{"name": "last", "expression": "request.name == 's50'"}],
            rules=[{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["secrets"]}])]})
        c.until(lambda: c.must("PATCH", f"{SECRETS}/s50?dryRun=All", {}) and hooks.seen, "the webhook")
        manager, path = c.manage("storage-version-migrator"), migrate(c, "m", "secrets", "")
        c.until(held.is_set, "the last write")
        c.bench.kill(manager)
        killed.set()
        same((keys_in_use(), condition(c, path, "Running")["status"]), ([b"key1"] * 50 + [b"key0"], "True"))
        done = c.must("GET", SECRETS)["items"][:50]
        c.manage("storage-version-migrator")
        await_condition(c, path, "Succeeded", status="True")
        same((keys_in_use(), c.must("GET", SECRETS)["items"][:50]), ([b"key1"] * 51, done))
