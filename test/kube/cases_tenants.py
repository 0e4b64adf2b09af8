"""Rules that a team must not get around by another spelling, and flags in another spelling."""
import json
import subprocess

from access import Client, expect_none
from cases_api import expect
from cases_flags import CORE
from cases_installers import write
from harness.files import read_file
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

POLICIES = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic"
BY_CLASS = "gold.storageclass.storage.k8s.io/requests.storage"


def case_upstream_class_quota_and_foreign_namespaces(server):
    def claim(name, annotations=None, **spec):
        return {"metadata": {"name": name, "annotations": annotations},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}, **spec}}

    api, claims, named = Client(server), f"{CORE}/persistentvolumeclaims", "volume.beta.kubernetes.io/storage-class"
    api.must("POST", f"{CORE}/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": {BY_CLASS: "1Gi"}}})
    api.must("PATCH", f"{CORE}/resourcequotas/q/status", {"status": {"hard": {BY_CLASS: "1Gi"}, "used": {BY_CLASS: "0"}}})
    wait_until(lambda: "exceeded quota" in server.call("POST", f"{claims}?dryRun=All", claim("a", storageClassName="gold"))[1].get(
        "message", ""), STEP_S, "the quota")
    api.must("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
    api.must("POST", f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
    elsewhere, mismatch = {"namespace": "kube-system"}, "does not match the namespace"
    expect_none(api.wrong_answers(None, [
        ("POST", claims, claim("b", {named: "gold"}), 403, "exceeded quota"),
        ("POST", claims, claim("c", {named: "other"}), 201, ""),
        ("POST", f"{CORE}/serviceaccounts/a/token", {"metadata": elsewhere}, 400, mismatch),
        ("POST", f"{CORE}/pods/p/eviction", {"metadata": {"name": "p", **elsewhere}}, 400, mismatch),
        ("POST", f"{CORE}/pods/p/binding", {"metadata": {"name": "p", **elsewhere}, "target": {"name": "n"}}, 400, mismatch)]))


def case_upstream_token_of_a_secret_is_admitted_and_audited(server):
    def events():
        return [json.loads(line) for line in read_file(log).splitlines(True) if line.endswith("\n")]

    def updates(name):
        return {(e["user"]["username"], e["responseStatus"]["code"]) for e in events()
                if e["verb"] == "update" and e["objectRef"]["name"] == name}

    def secret(name, **more):
        return {"metadata": {"name": name, "annotations": {"kubernetes.io/service-account.name": "a"}},
                "type": "kubernetes.io/service-account-token", **more}

    api, log = Client(server), f"{server.folder}/audit.log"
    server.restart(f"--audit-log-path={log}", "--audit-policy-file=" + write(f"{server.folder}/policy.json", {
        "apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
        "rules": [{"level": "Metadata", "resources": [{"resources": ["secrets", "serviceaccounts/token"]}]}]}))
    writer = "system:kube-controller-manager"
    if isinstance(server, UpstreamApiServer):
        server.run_controller("serviceaccount-token", f"--kubeconfig={server.pki}/controller-manager.conf",
                              f"--service-account-private-key-file={server.pki}/sa.key")
    api.must("POST", f"{POLICIES}ies", {"metadata": {"name": "p"}, "spec": {
        "matchConstraints": {"resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"],
                                                "operations": ["CREATE", "UPDATE"], "resourceNames": ["denied"]}]},
        "validations": [{"expression": "!has(object.data) || !('token' in object.data)"}]}})
    api.must("POST", f"{POLICIES}ybindings", {"metadata": {"name": "p"},
                                              "spec": {"policyName": "p", "validationActions": ["Deny"]}})
    api.must("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
    wait_until(lambda: server.call("POST", f"{CORE}/secrets?dryRun=All", secret("denied", data={"token": "YQ=="}))[0] == 422,
               STEP_S, "the policy")
    for name, code in ("denied", 422), ("allowed", 200):
        api.must("POST", f"{CORE}/secrets", secret(name))
        wait_until(lambda name=name, code=code: (writer, code) in updates(name), STEP_S, f"the update of {name}")
        expect(("token" in server.call("GET", f"{CORE}/secrets/{name}")[1].get("data", {})) == (code == 200), name)
    api.must("POST", f"{CORE}/serviceaccounts/a/token", {})
    wait_until(lambda: any(e["annotations"].get("authentication.kubernetes.io/issued-credential-id", "").startswith("JTI=")
                           for e in events()), STEP_S, "the id of the token")


def case_defaults_in_other_spellings(server):
    """kubespray writes True."""
    def says(*flags):
        done = subprocess.run([server.binary, *flags, "--version"], capture_output=True, text=True, timeout=STEP_S, check=False)
        return done.returncode, done.stderr

    expect(says("--service-account-lookup=True", "--enable-logs-handler=0", "--goaway-chance=0.0", "--profiling=False",
                "--livez-grace-period=0m") == (0, ""), "what the server does anyway")
    for flag in "--service-account-lookup=False", "--goaway-chance=0.001":
        expect("is not supported" in says(flag)[1], flag)
