"""Objects that are encrypted in the store: what its files hold, keys that change, a KMS plugin that comes and goes."""
import base64
import json
import os
import socket
import subprocess
import time
import urllib.request

from cases_api import expect
from harness.files import read_bytes, write_json
from harness.kms import KmsPlugin, field
from harness.processes import free_ports, wait_until

SECRETS = "/api/v1/namespaces/default/secrets"
OTHERS = "/api/v1/namespaces/kube-public/secrets"
MAPS = "/api/v1/namespaces/default/configmaps"
KEYS = [base64.b64encode(bytes((n,)) * 32).decode() for n in range(1, 4)]

# The same secret as kube-apiserver 1.32 stores it, in protobuf, by the name of how it is encrypted: with KEYS[0], or by KmsPlugin.
# Made with Python's cryptography and libsodium.
FOREIGN = {
    "aescbc":
        "azhzOmVuYzphZXNjYmM6djE6a2V5MDoAAQIDBAUGBwgJCgsMDQ4PTFoOThG/hJBmG+cdlPTyfI8HrIFeXUEXA3AbYIfOUNQtU0LS9u4rfDBYV8Ah"
        "w4ZNDthrAxgMgHz+6POQ9EUIeXr7B8Rsn3gY5uVnFyef633Lx+n2ofoDSk81w2B1KJ51c5UeWJM3ojt5qTw3IoDiq6OWm7GSFNohQQ33FZmUdfQ=",
    "aesgcm":
        "azhzOmVuYzphZXNnY206djE6a2V5MDoAAQIDBAUGBwgJCgvQnuYmKvIMe4hb9cJzDKvRy7J5Vv+uTwYQr0vnwuovskjUvsEXomfEfnUEv9U24bEw"
        "w2FGdY4UsPCc9zSgZGiPYm3KrICoXwBFsEoYBj1ZmGhLcdz0tuyoQ++7mQIW4iUk3L7xOjCg3PzR5N4W2cB08LZMc8C4NkWw2M45ukXPqRBROLA=",
    "secretbox":
        "azhzOmVuYzpzZWNyZXRib3g6djE6a2V5MDoAAQIDBAUGBwgJCgsMDQ4PEBESExQVFhcCTLnTJpXPQNEEsOR1oCvT5S/nfB4Pqq4bwmM++5+rsDtU"
        "2TE1xj3q6LAAyqXZaiUC/0t/4wJ8If+jOgnSnKNgp9Au/nWqQsSHW3j8Owk49mDeGBk8voqE0vqp+Wxt2X0DAON7Attxoit1Q2kkqJU+RkVI4fjv"
        "OWlJMaTKkWxKJHvROXhGvDw=",
    "kms":
        "azhzOmVuYzprbXM6djI6bW9jazoKrQEgISIjJCUmJygpKissLS4vMDEyMzQ1Njc4OTo7PD0+PwABAgMEBQYHCAkKC0iTD2KnfmoTNYVdsPLmVoUv"
        "8rIsWvKRw0DEZ55j8XeUciiCneB9Fyhv6kVOP/zzkq/2WVxZ4Hu5NG1cbkYFTq19l4/VRBSPzAQB1FWZy2kuBw3R25dXP+2AfGeYsi6BICcEv8MZ"
        "V5nSvAz2U0wNgwvHUxAJHZJwpc7fAY93bJdAExIFZmlyc3QaIDwyKioqOTUvISc2OCQkIDMjOTs9KCY+PjYlKTM1MyIsIhoKEHNhbHQuZXhhbXBs"
        "ZS5jb20SBnBlcHBlcigB",
    "kms-old":
        "azhzOmVuYzprbXM6djI6bW9jazoKkQEAAQIDBAUGBwgJCgssOqUbz+nIGftwhY3ijBsf5qKVafo7VXtTCpaocgVkoAEKqZjKp3PtGNBd7aKjHlnc"
        "P1S8O+WOuQqjSTQsgseL3QWkT7b8FlAuZ55b2bg20Vno+2JOY0F59/npowqUq4S4jzaUwCehafYGOP04FFAK331iieOiEok5N3Pk5likRA7c+Zfa"
        "EgVvbGRlchogNTc8PCwwMDk3IT89MjImOiYvLTshIygoMCwsJSM1KykiGgoQc2FsdC5leGFtcGxlLmNvbRIGcGVwcGVy",
}


def keys(method, *numbers):
    return {method: {"keys": [{"name": f"key{n}", "secret": KEYS[n]} for n in numbers]}}


def configure(server, *providers, resources=("secrets",), later=()):
    """Writes the configuration, at once and all of it."""
    path = f"{server.folder}/encryption.json"
    write_json(f"{path}.new", {"kind": "EncryptionConfiguration", "apiVersion": "apiserver.config.k8s.io/v1",
                               "resources": [{"resources": resources, "providers": providers}, *later]})
    os.rename(f"{path}.new", path)
    return path


def restart(server, *providers, **more):
    flag = "--encryption-provider-config"
    server.stop()
    path = configure(server, *providers, **more)
    if flag not in server.flags:
        server.flags += [flag, path]
    server.start()


def put(server, name, word, path=SECRETS):
    data = {"word": base64.b64encode(word.encode()).decode()} if path == SECRETS else {"word": word}
    server.create(path, {"metadata": {"name": name}, "data": data})


def word_of(server, name):
    status, secret = server.call("GET", f"{SECRETS}/{name}")
    expect(status == 200, secret)
    return base64.b64decode(secret["data"]["word"]).decode()


def names_in(server, path):
    status, answer = server.call("GET", path)
    return [item["metadata"]["name"] for item in answer["items"]] if status == 200 else status


def written_again(server, name):
    """An update that changes nothing: true if the object was written."""
    _, secret = server.call("GET", f"{SECRETS}/{name}")
    status, answer = server.call("PUT", f"{SECRETS}/{name}", secret)
    expect(status == 200, answer)
    return answer["metadata"]["resourceVersion"] != secret["metadata"]["resourceVersion"]


def files_hold(server, text):
    """Is it anywhere in the store's files? The log and the database have all that was written."""
    found = False
    for folder, _, names in os.walk(f"{server.folder}/store"):
        for name in names:
            found = text in read_bytes(os.path.join(folder, name)) or found
    return found


def case_seal_files(server):
    """Of what is encrypted no word is on the disk, neither as it is nor in base64; of the rest it is."""
    restart(server, keys("secretbox", 0), {"identity": {}})
    put(server, "hidden", "swordfish-one")
    put(server, "open", "swordfish-two", MAPS)
    expect(word_of(server, "hidden") == "swordfish-one", "it is read")
    items = server.call("GET", SECRETS)[1]["items"]
    expect([i["metadata"]["name"] for i in items] == ["hidden"], items)
    server.stop()
    expect(files_hold(server, b"swordfish-two") and files_hold(server, b"k8s:enc:secretbox:v1:key0:"), "what is looked for")
    expect(not files_hold(server, b"swordfish-one") and
           not files_hold(server, base64.b64encode(b"swordfish-one")), "plain text in the store")
    server.start()
    expect(word_of(server, "hidden") == "swordfish-one", "it is read after a start")


def case_seal_foreign(server):
    """A store that another kube-apiserver has written, with each provider; what is stored anew is in this one's form."""
    plugin = KmsPlugin(server.folder).start()
    port = free_ports(1)[0]
    kms = {"kms": {"apiVersion": "v2", "name": "mock", "endpoint": plugin.endpoint}}
    server.flags += [f"--store-listen=http://127.0.0.1:{port}"]
    restart(server, kms, keys("aescbc", 0), keys("aesgcm", 0), keys("secretbox", 0))

    def store(call, **request):
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kv/{call}", json.dumps(request).encode(), 30) as answer:
            return json.load(answer)

    def key(name):
        return base64.b64encode(f"/registry/secrets/default/{name}".encode()).decode()
    for name, value in FOREIGN.items():
        store("put", key=key(name), value=value)
    for name in FOREIGN:
        expect(word_of(server, name) == "swordfish", name)
        expect(written_again(server, name) == (name != "kms"), f"{name}: the first provider, and the plugin's key of today")
        value = base64.b64decode(store("range", key=key(name))["kvs"][0]["value"])
        expect(value.startswith(b"k8s:enc:kms:v2:mock:"), value)
    store("put", key=key("moved"), value=FOREIGN["aesgcm"])
    status, answer = server.call("GET", f"{SECRETS}/moved")
    expect(status == 500 and "unable to transform key" in answer["message"], "a value belongs to its key")
    wait_until(lambda: server.call("GET", SECRETS)[0] == 500, 30, "no list without it")
    store("deleterange", key=key("moved"))
    wait_until(lambda: server.call("GET", SECRETS)[0] == 200, 30, "the list without it")
    plugin.stop()


def case_seal_rotation(server):
    """Old keys read, the first one writes, and an update without a change moves an object to it."""
    put(server, "a", "one")
    for providers in ([keys("aescbc", 0), {"identity": {}}], [keys("aescbc", 1, 0)], [keys("aesgcm", 2), keys("aescbc", 1)],
                      [keys("secretbox", 0), keys("aesgcm", 2)], [{"identity": {}}, keys("secretbox", 0)]):
        restart(server, *providers)
        expect(word_of(server, "a") == "one", providers)
        expect(written_again(server, "a"), f"{providers}: it was stored otherwise")
        expect(not written_again(server, "a"), f"{providers}: once is enough")
        server.call("PATCH", f"{SECRETS}/a", {}, "application/merge-patch+json")
    restart(server, {"identity": {}})
    expect(word_of(server, "a") == "one", "it is plain text again")


def case_seal_resource_in_two_entries(server):
    """The first entry writes, and both read."""
    restart(server, keys("aesgcm", 0))
    put(server, "a", "one")
    configure(server, keys("secretbox", 1), later=[{"resources": ["secrets"], "providers": [keys("aesgcm", 0)]}])
    server.restart()
    expect(word_of(server, "a") == "one" and written_again(server, "a"), "the key of the second entry")
    server.stop()
    expect(files_hold(server, b"k8s:enc:secretbox:v1:key1:"), "the key of the first entry")


def case_seal_lost_key(server):
    """Without the key of one secret its namespace is not listed, since one would be missing; everything else goes on."""
    restart(server, keys("aesgcm", 0))
    put(server, "a", "one")
    restart(server, keys("aesgcm", 1))
    status, answer = server.call("GET", f"{SECRETS}/a")
    expect(status == 500 and 'unable to transform key "/registry/secrets/default/a"' in answer["message"], answer)
    for path in SECRETS, f"{SECRETS}?resourceVersion=0", "/api/v1/secrets":
        status, answer = server.call("GET", path)
        expect(status == 500 and 'unable to transform key "/registry/secrets/default/a"' in answer["message"], answer)
    put(server, "b", "two")
    expect(server.call("DELETE", SECRETS)[0] == 500, "a collection that cannot be emptied")
    server.create(OTHERS, {"metadata": {"name": "c", "labels": {"owner": "helm"}}})
    for query in "", "?resourceVersion=0", "?limit=500", "?labelSelector=owner=helm":
        expect(names_in(server, OTHERS + query) == ["c"], query)
    expect(server.call("DELETE", OTHERS)[0] == 200 and server.call("GET", f"{OTHERS}/c")[0] == 404, "another collection")
    put(server, "m", "three", MAPS)
    expect(server.call("GET", MAPS)[0] == 200, "other resources")
    restart(server, keys("aesgcm", 1, 0))
    expect([i["metadata"]["name"] for i in server.call("GET", SECRETS)[1]["items"]] == ["a", "b"], "with both keys")


def case_upstream136_deletes_what_it_cannot_decrypt(server):
    server.ready_path = "/version"  # Kubernetes' server is not ready while it has such an object
    path, template = "/api/v1/namespaces/default/podtemplates", {"spec": {"containers": [{"name": "c", "image": "i"}]}}
    option, verb = "ignoreStoreReadErrorWithClusterBreakingPotential", "unsafe-delete-ignore-read-errors"
    unsafe, jane = {option: True}, {"Impersonate-User": "jane"}
    restart(server, keys("aesgcm", 0), resources=["podtemplates"])
    for name in "ab":
        server.create(path, {"metadata": {"name": name, "finalizers": ["example.com/keep"]}, "template": template})
    restart(server, keys("aesgcm", 1), resources=["podtemplates"])
    expect(server.call("DELETE", f"{path}/a", unsafe)[0] == 500, "the gate is off")
    policy = write_json(f"{server.folder}/audit.json", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [
        {"level": "Metadata", "verbs": ["delete"]}]})
    server.restart("--feature-gates=AllowUnsafeMalformedObjectDeletion=true", f"--audit-policy-file={policy}",
                   f"--audit-log-path={server.folder}/audit.log")
    server.create(path, {"metadata": {"name": "readable"}, "template": template})
    expect(server.call("DELETE", f"{path}/a")[0] == 500, "without the option")
    for target, more, says in ((f"{path}/readable", {}, "is exclusively used to delete corrupt object(s)"),
                               (path, {}, "is not allowed with DELETECOLLECTION"),
                               (f"{path}/a", {"dryRun": ["All"]}, "cannot be set together with .dryRun"),
                               (f"{path}/a", {"gracePeriodSeconds": 0}, "cannot be set together with .gracePeriodSeconds"),
                               (f"{path}/a", {"preconditions": {"uid": "a"}}, "cannot be set together with .preconditions")):
        status, answer = server.call("DELETE", target, {**unsafe, **more})
        expect(status == 422 and says in answer["message"], answer)

    def grant(name):
        roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
        server.create(f"{roles}/roles", {"metadata": {"name": name}, "rules": [
            {"apiGroups": [""], "resources": ["podtemplates"], "verbs": [name]}]})
        server.create(f"{roles}/rolebindings", {"metadata": {"name": name}, "roleRef": {"kind": "Role", "name": name},
                                                "subjects": [{"kind": "User", "name": "jane"}]})
    grant("delete")
    wait_until(lambda: f'not permitted to do "{verb}"' in server.call("DELETE", f"{path}/a", unsafe, headers=jane)[1]["message"],
               30, "a refusal for lack of the second verb")
    grant(verb)
    wait_until(lambda: server.call("DELETE", f"{path}/a", unsafe, headers=jane)[0] == 200, 30, "the deletion")
    # That deletion makes the server load its caches again. A client repeats a call that gets 429 meanwhile.
    answer = wait_until(lambda: (found := server.call("DELETE", f"{path}/b?{option}=true"))[0] != 429 and found, 30, "an answer")
    expect(answer[0] == 200, ("the option in the query", answer))
    wait_until(lambda: names_in(server, f"{path}?resourceVersion=0") == ["readable"], 60, "the list")
    wait_until(lambda: b'"apiserver.k8s.io/unsafe-delete-ignore-read-error":""' in read_bytes(f"{server.folder}/audit.log"), 30,
               "the annotation in the audit log")


def case_seal_reload(server):
    """A changed file is used without a restart, a bad one is not; a key that was missing brings back what it opens."""
    server.flags += ["--encryption-provider-config-automatic-reload"]
    restart(server, keys("aescbc", 0))
    put(server, "a", "one")
    restart(server, keys("aescbc", 1))
    expect(server.call("GET", SECRETS)[0] == 500, "the key is missing")

    def reloads(status):
        line = f'apiserver_encryption_config_controller_automatic_reloads_total{{status="{status}"}} 1\n'
        return lambda: line in server.call("GET", "/metrics")[1]
    configure(server, {"rot13": {}})
    wait_until(reloads("failure"), 60, "a look at the bad file")
    configure(server, keys("aescbc", 1, 0))
    wait_until(reloads("success"), 60, "the new file")
    wait_until(lambda: server.call("GET", SECRETS)[0] == 200, 60, "the secrets")
    expect(written_again(server, "a"), "it has the old key")
    expect(server.call("GET", "/readyz/kms-providers")[0] == 200, "the check is there before there is a provider")


def case_seal_everything(server):
    """All resources, from the first start on; a program that has no keys does not take the store for empty."""
    restart(server, keys("secretbox", 0), {"identity": {}}, resources=["*.*"])
    for path, kind in ((MAPS, "ConfigMap"), ("/api/v1/namespaces", "Namespace"), ("/api/v1/namespaces/default/events", "Event")):
        body = {"metadata": {"name": "sealed", "namespace": None if kind == "Namespace" else "default"}}
        if kind == "Event":
            body["involvedObject"] = {"namespace": "default"}
        expect(server.call("POST", path, body)[0] == 201, kind)
        expect(server.call("GET", f"{path}/sealed")[0] == 200, kind)
    crd = {"metadata": {"name": "widgets.example.com"},
           "spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "widgets", "kind": "Widget"},
                    "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                        "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}
    expect(server.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd)[0] == 201, "definition")
    widgets = "/apis/example.com/v1/widgets"
    wait_until(lambda: server.call("GET", widgets)[0] == 200, 30, "the custom resource")
    body = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "word": "swordfish"}
    expect(server.call("POST", widgets, body)[0] == 201, "custom object")
    expect(server.call("GET", widgets)[1]["items"][0]["word"] == "swordfish", "custom object")
    server.stop()
    expect(not files_hold(server, b"swordfish"), "plain text in the store")


def case_seal_kms(server):
    """A seed for each start, a new one with each key of the plugin's; what is stored is read again after a restart."""
    plugin = KmsPlugin(server.folder).start()
    kms = {"kms": {"apiVersion": "v2", "name": "mock", "endpoint": plugin.endpoint, "timeout": "2s"}}
    restart(server, kms, {"identity": {}})
    put(server, "a", "swordfish")
    put(server, "b", "two")
    expect(plugin.calls["Encrypt"] == 1 and plugin.calls["Decrypt"] == 0, plugin.calls)
    expect(server.call("GET", "/readyz/kms-providers")[0] == 200, "health")
    restart(server, kms)
    expect((word_of(server, "a"), word_of(server, "b")) == ("swordfish", "two"), "read again")
    expect(plugin.calls["Decrypt"] == 1, plugin.calls)
    expect(not written_again(server, "a"), "the plugin's key is the same")
    plugin.key_id = "second"
    wait_until(lambda: written_again(server, "a"), 60, "the plugin's new key")
    metrics = server.call("GET", "/metrics")[1]
    expect('kms_operations_latency_seconds_count{grpc_status_code="OK",method_name="Encrypt",provider_name="mock"} 2\n' in
           metrics, metrics)
    server.stop()
    expect(files_hold(server, b"k8s:enc:kms:v2:mock:") and not files_hold(server, b"swordfish"), "the files")
    plugin.stop()


class NotingPlugin(KmsPlugin):
    """Adds a second annotation, out of order."""

    EARLIER = field(1, b"a.example.com") + field(2, b"b")

    def _answer(self, request):
        return super()._answer(request) + (field(3, self.EARLIER) if request and 3 not in request else b"")


def case_seal_kms_reload(server):
    """A provider that stays the same keeps its seed. One that never answers is not used, and the server stops in order."""
    plugin = NotingPlugin(server.folder).start()
    kms = {"kms": {"apiVersion": "v2", "name": "mock", "endpoint": plugin.endpoint, "timeout": "10m"}}
    server.flags += ["--encryption-provider-config-automatic-reload"]
    restart(server, kms)
    with socket.create_server(f"{server.folder}/silent.sock", family=socket.AF_UNIX) as silent:
        silent.settimeout(60)
        configure(server, {"kms": {**kms["kms"], "name": "silent", "endpoint": f"unix://{silent.getsockname()}"}}, kms)
        with silent.accept()[0]:
            put(server, "a", "one")
            expect(word_of(server, "a") == "one", "it is read")
            server.stop()
    expect(len(plugin.connections) == 1 and plugin.calls["Encrypt"] == 1, plugin.calls)
    expect(files_hold(server, field(4, plugin.EARLIER) + field(4, plugin.NOTE)), "annotations are stored in order")
    plugin.stop()


class SlowPlugin(KmsPlugin):
    """Takes longer to encrypt than the default timeout of 3 s."""

    def _answer(self, request):
        if request:
            time.sleep(3.5)
        return super()._answer(request)


def case_seal_kms_timeout(server):
    plugin = SlowPlugin(server.folder).start()
    restart(server, {"kms": {"apiVersion": "v2", "name": "mock", "endpoint": plugin.endpoint, "timeout": "10m"}})
    wait_until(lambda: server.call("POST", SECRETS, {"metadata": {"name": "a"}})[0] == 201, 60, "the slow answer being used")
    expect(plugin.calls["Encrypt"] == 1, plugin.calls)
    plugin.stop()


def case_seal_kms_away(server):
    """The plugin is a pod that this server has to start: it serves without, and has the secrets when the plugin comes."""
    plugin = KmsPlugin(server.folder).start()
    kms = {"kms": {"apiVersion": "v2", "name": "mock", "endpoint": plugin.endpoint}}
    restart(server, kms)
    put(server, "a", "one")
    plugin.stop()
    restart(server, kms)
    expect(server.call("GET", MAPS)[0] == 200, "what is not encrypted")
    expect(server.call("GET", f"{SECRETS}/a")[0] == 500, "the key is not there")
    status, answer = server.call("POST", SECRETS, {"metadata": {"name": "b"}})
    expect(status == 500 and "KMS provider is unavailable" in answer["message"], answer)
    expect(server.call("GET", "/livez/kms-providers")[0] == 500, "health")
    plugin.start()
    wait_until(lambda: server.call("GET", SECRETS)[0] == 200, 60, "the secrets")
    expect(word_of(server, "a") == "one", "it is read")
    wait_until(lambda: server.call("GET", "/livez/kms-providers")[0] == 200, 60, "health")
    plugin.stop()


def case_seal_bad_file(server):
    """A wrong configuration stops the start with its name, the member, and no key."""
    path = f"{server.folder}/bad.yaml"
    text = ("kind: EncryptionConfiguration\napiVersion: apiserver.config.k8s.io/v1\nresources:\n- resources: [secrets]\n"
            "  providers:\n  - {}\n")
    key = base64.b64encode(b"too short").decode()
    for provider, says in ((f"aescbc: {{keys: [{{name: a, secret: {key}}}]}}", "secret is not of the expected length, got 9"),
                           ("rot13: {}", 'resources[0].providers[0]: Unsupported value: "rot13"')):
        with open(path, "w", encoding="utf-16") as f:
            f.write(text.replace("{}", provider))
        done = subprocess.run([server.binary, "--store", f"embedded:{server.folder}/other", "--cert-dir", server.pki,
                               "--encryption-provider-config", path], capture_output=True, text=True, timeout=60, check=False)
        expect(done.returncode == 1 and says in done.stderr and path in done.stderr and key not in done.stderr, done)
    done = subprocess.run([server.binary, "--encryption-provider-config-automatic-reload", "--cert-dir", server.pki],
                          capture_output=True, text=True, timeout=60, check=False)
    expect(done.returncode == 1 and "requires --encryption-provider-config" in done.stderr, done)
