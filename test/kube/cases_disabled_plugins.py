"""--disable-admission-plugins for the plugins that the API server runs outside the chain: webhooks, policies and certificates."""
import base64

from access import Client
from cases_api import CONFIGMAPS, expect, make
from cases_mutation import apply, rules
from cases_nodes import signing_request
from cases_policy import GROUP
from cases_webhook import MUTATING, VALIDATING, configure, label
from harness.files import read_file
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.webhook import webhooks

REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
DRY = "?dryRun=All"
PLUGINS = ("MutatingAdmissionWebhook", "ValidatingAdmissionWebhook", "MutatingAdmissionPolicy", "ValidatingAdmissionPolicy",
           "CertificateApproval", "CertificateSigning", "CertificateSubjectRestriction")


def certificate_request(name, subject):
    return {"metadata": {"name": name}, "spec": {"request": signing_request(subject), "usages": ["client auth"],
                                                 "signerName": "kubernetes.io/kube-apiserver-client"}}


def add_policy(api, kind, spec, binding):
    api.must("POST", f"{GROUP}/{kind}admissionpolicies",
             {"metadata": {"name": "p"}, "spec": {"matchConstraints": rules("configmaps", operation="CREATE"), **spec}})
    api.must("POST", f"{GROUP}/{kind}admissionpolicybindings", {"metadata": {"name": "p"}, "spec": {"policyName": "p", **binding}})


def acting(server):
    """The plugins whose effect shows."""
    api = Client(server)
    labels = api.must("POST", CONFIGMAPS + DRY, make("a", {"x": "y"}))["metadata"]["labels"]
    warnings = " ".join(api.warnings)
    approval = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    issued = {"status": {"certificate": base64.b64encode(read_file(f"{server.pki}/ca.crt").encode()).decode()}}
    answers = (api.call("PATCH", f"{REQUESTS}/r/approval{DRY}", approval, "clerk"),
               api.call("PATCH", f"{REQUESTS}/r/status{DRY}", issued, "clerk"),
               api.call("POST", REQUESTS + DRY, certificate_request("master", "/O=system:masters/CN=a")))
    expect(all(code in (200, 201, 403) for code, _ in answers), answers)
    effects = ("hook" in labels, "the webhook" in warnings, "policy" in labels, "the policy" in warnings,
               *(code == 403 for code, _ in answers))
    return {name for name, has_effect in zip(PLUGINS, effects) if has_effect}


def case_upstream136_disabled_plugins_have_no_effect(server):
    api = Client(server)
    api.grant("clerk", ("certificates.k8s.io", "certificatesigningrequests/approval certificatesigningrequests/status", "patch"))
    api.must("POST", REQUESTS, certificate_request("r", "/CN=a"))
    add_policy(api, "mutating", {"reinvocationPolicy": "Never", "mutations": [
        apply("Object{metadata: Object.metadata{labels: {'policy': 'seen'}}}")]}, {})
    add_policy(api, "validating", {"validations": [{"expression": "false", "message": "the policy"}]},
               {"validationActions": ["Warn"]})
    answers = {"/mutate": lambda _: label("hook"), "/judge": lambda _: {"allowed": True, "warnings": ["the webhook"]}}
    with webhooks(server.folder, answers) as hooks:
        only = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}}
        configure(server, MUTATING, "m", {**hooks.hook("m.example.com", "/mutate"), **only})
        configure(server, VALIDATING, "v", {**hooks.hook("v.example.com", "/judge"), **only})
        wait_until(lambda: acting(server) == set(PLUGINS), STEP_S, "all plugins")
        for bit in 1, 2, 4:  # no two plugins are off in the same rounds
            off = {name for number, name in enumerate(PLUGINS, 1) if number & bit}
            server.flags = [f"--disable-admission-plugins={','.join(off)}"]
            server.restart()
            wait_until(lambda: acting(server) == set(PLUGINS) - off, STEP_S, f"all plugins but {off}")
