"""Admission policies and webhooks from files."""
import contextlib
import fcntl
import json
import os
import re
import signal
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

from cases_api import CONFIGMAPS, make, refused
from cases_next_release import NEXT
from cases_webhook import MUTATING, VALIDATING, configure, label
from cases_webhook_reach import ADMISSION, rules, warnings_of
from harness.bench import listens
from harness.checks import equal, expect
from harness.files import write_file, write_json
from harness.processes import STEP_S, complaint, wait_until
from harness.webhook import webhooks

GATE = "--feature-gates=ManifestBasedAdmissionControlConfig=true"
GROUP, NAME = "admissionregistration.k8s.io", "a.static.k8s.io"
POLICY, POLICIES = "ValidatingAdmissionPolicy", f"{ADMISSION}/validatingadmissionpolicies"
MARKED = {"matchLabels": {"test": "yes"}}
MATCH = {"resourceRules": rules(["", GROUP], "*"), "objectSelector": MARKED}


def manifest(kind, name=NAME, **members):
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": {"name": name, "labels": MARKED["matchLabels"]}, **members}


def policy(expression, name=NAME, **spec):
    return manifest(POLICY, name, spec={"matchConstraints": MATCH, "validations": [{"expression": expression}], **spec})


BINDING = manifest(f"{POLICY}Binding", spec={"policyName": NAME, "validationActions": ["Deny"]})


def put(folder, *objects):
    os.makedirs(folder, exist_ok=True)
    os.rename(write_file(f"{folder}/new", "\n---\n".join(map(json.dumps, objects))), f"{folder}/a.yaml")


def flag(server, top, **plugins):
    version = {"apiVersion": "apiserver.config.k8s.io/v1"}
    for name, objects in plugins.items():
        put(f"{top}/{name}", *objects)
    return "--admission-control-config-file=" + write_json(f"{server.folder}/admission.json", {
        **version, "kind": "AdmissionConfiguration", "plugins": [{"name": name, "configuration": {
            **version, "kind": f"{name if 'Policy' in name else 'WebhookAdmission'}Configuration",
            "staticManifestsDir": f"{top}/{name}"}} for name in plugins]})


def attempt(server, name):
    return server.call("POST", f"{CONFIGMAPS}?dryRun=All", make(name, MARKED["matchLabels"]))


def case_upstream136_static_policies(server):
    expect("are reserved for static" in warnings_of(server, POLICIES, policy("false")), "a warning while the gate is off")
    mutation = {"patchType": "JSONPatch", "jsonPatch": {"expression": "[JSONPatch{op: 'add', path: '/data', value: {'a': 'b'}}]"}}
    mutating = [manifest("MutatingAdmissionPolicyBinding", spec={"policyName": NAME}), manifest("MutatingAdmissionPolicy", spec={
        "matchConstraints": {**MATCH, "resourceRules": [{**rules([""], "configmaps")[0], "operations": ["CREATE"]}]},
        "reinvocationPolicy": "Never", "mutations": [mutation]})]
    with tempfile.TemporaryDirectory() as top:  # no other flag lets the confined server read here
        server.restart(GATE, flag(server, top, MutatingAdmissionPolicy=[{"apiVersion": "v1", "kind": "List", "items": mutating}],
                                  **{POLICY: [BINDING, policy("request.name != 'bad' && request.operation != 'DELETE'")]}))
        refused(attempt(server, "bad"), 422, "Invalid", f"'{NAME}' denied request")
        equal(attempt(server, "good")[1].get("data"), {"a": "b"})
        refused(server.call("POST", POLICIES, policy("true", "bad")), 422, "Invalid", "denied request")
        refused(server.call("POST", POLICIES, policy("true", f"b{NAME}")), 422, "Invalid", "are reserved for static")
        for path in f"{POLICIES}/{NAME}", POLICIES:
            refused(server.call("DELETE", path), 422, "Invalid", "denied request")
        put(f"{top}/{POLICY}", policy("true"), BINDING, policy("1 +", f"b{NAME}"))
        server.until(lambda: re.search(f'reloads_total.*"{POLICY}",status="failure"}} [1-9]', server.call("GET", "/metrics")[1]),
                     "a look at the invalid file", 90)
        equal(attempt(server, "bad")[0], 422)
        put(f"{top}/{POLICY}", policy("request.name != 'good'"), BINDING)
        server.until(lambda: (attempt(server, "bad")[0], attempt(server, "good")[0]) == (201, 422), "the new policy", 90)


def case_upstream136_static_webhooks(server):
    paths = {"/file": lambda _: label("last", "file"), "/stored": lambda _: label("last", "stored"),
             "/judge": lambda request: {"allowed": request["name"] != "bad"}}
    with webhooks(server.folder, paths) as hooks:
        file, stored, judge = (hooks.hook("a.example.com", path, rules=MATCH["resourceRules"], objectSelector=MARKED)
                               for path in paths)
        configure(server, MUTATING, "0", stored)
        listed = {"apiVersion": f"{GROUP}/v1", "kind": "MutatingWebhookConfigurationList",
                  "items": [{"metadata": {"name": NAME}, "webhooks": [file]}]}
        server.restart(GATE, flag(server, server.folder, MutatingAdmissionWebhook=[listed],
                                  ValidatingAdmissionWebhook=[manifest("ValidatingWebhookConfiguration", webhooks=[judge])]))
        refused(attempt(server, "bad"), 400, None, "denied the request")
        equal([path.split("?")[0] for path, _ in hooks.seen], list(paths))
        equal(server.create(POLICIES, policy("true", "good"))["metadata"]["labels"]["last"], "file")
        refused(server.call("POST", VALIDATING, manifest("ValidatingWebhookConfiguration", "bad")), 400, None, "denied the request")
        equal(server.must("GET", VALIDATING)["items"], [])
        os.unlink(f"{server.folder}/ValidatingAdmissionWebhook/a.yaml")
        server.until(lambda: attempt(server, "bad")[0] == 201, "the removal", 90)


def case_static_admission_on_a_slow_disk(server):
    @contextlib.contextmanager
    def stalled():
        """A lease keeps the server waiting in open()."""
        with open(write_json(f"{server.folder}/new", BINDING), "rb") as file:
            fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # SIGIO would end the test
            server.until(lambda: leased(file), "the lease")
            os.rename(file.name, f"{server.folder}/{POLICY}/b.json")
            server.until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) == fcntl.F_RDLCK, "a reader")
            yield

    def leased(file):
        with contextlib.suppress(BlockingIOError):  # a child of another case may have the file open until its exec
            return fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0

    server.restart(GATE, flag(server, server.folder, **{POLICY: [policy("false")]}))
    with stalled():
        equal(attempt(server, "a")[0], 201)
    server.until(lambda: attempt(server, "a")[0] == 422, "the binding")
    with ThreadPoolExecutor() as pool, stalled():
        stopped = pool.submit(server.stop)
        wait_until(lambda: not listens("127.0.0.1", server.port), STEP_S, "the shutdown")
    stopped.result()


def case_static_admission_fails_closed(server):
    def refuses(says, *objects, plugin=POLICY, flags=(NEXT,)):
        done = subprocess.run([*server.argv, *flags, flag(server, server.folder, **{plugin: objects})], capture_output=True,
                              text=True, check=False, timeout=STEP_S)
        expect(done.returncode == 1 and says in done.stderr and not complaint(done.stderr), done)

    server.stop()
    good = policy("true")
    by_service = manifest("MutatingWebhookConfiguration", webhooks=[{
        "name": "a.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": "a", "name": "a"}}}])
    refuses("needs the feature gate", good, flags=())
    refuses("the plugin is disabled", good, flags=(NEXT, f"--disable-admission-plugins={POLICY}"))
    refuses('"a" must be unique and end with', policy("true", "a"))
    refuses("must be unique", good, good)
    refuses("is not in staticManifestsDir", BINDING)
    refuses('unknown field "spec.failurPolicy"', policy("true", failurPolicy="Fail"))
    refuses("spec.failurePolicy: Unsupported value", policy("true", failurePolicy="Maybe"))
    refuses("spec.paramKind: Forbidden", policy("true", paramKind={"apiVersion": "v1", "kind": "ConfigMap"}))
    refuses("this plugin does not take", by_service)
    refuses("clientConfig.service: Forbidden", by_service, plugin="MutatingAdmissionWebhook")
    os.symlink("missing", f"{server.folder}/{POLICY}/b.yaml")
    refuses("b.yaml", good)
