"""/metrics has what alerts and recording rules read, and its values follow what happens."""
import ssl
import subprocess
import threading
import time

from cases_api import CONFIGMAPS, expect, make
from cases_custom import DEFINITIONS, WIDGETS, define, definition, widget
from cases_extension import FLUNDERS, SERVICES, available, register
from cases_webhook import ALLOWED, MUTATING, configure
from harness.extension import GROUP
from harness.kube import STEP_S, make_client
from harness.metrics import Page
from harness.processes import wait_until
from harness.webhook import slow, webhooks

MERGE = "application/merge-patch+json"
SLI = "apiserver_request_sli_duration_seconds"
TERMINATIONS = "apiserver_request_terminations_total"


def scrape(server):
    code, text = server.call("GET", "/metrics")
    expect(code == 200, text)
    return Page(text)


def labels_of_requests(server):
    applied = '{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}}'
    secrets = "/api/v1/namespaces/default/secrets"
    rows = [(("POST", secrets, {"metadata": {"name": "a"}}), "201", "POST", "resource", 2),
            (("POST", secrets + "?dryRun=All", {"metadata": {"name": "b"}}), "201", "POST", "resource", 2),
            (("GET", secrets + "/none"), "404", "GET", "resource", 2),
            (("GET", secrets + "/a"), "200", "GET", "resource", 2),
            (("GET", secrets), "200", "LIST", "namespace", 1),
            (("PATCH", secrets + "/a?fieldManager=m", applied, "application/apply-patch+yaml"), "200", "APPLY", "resource", 1),
            (("PATCH", secrets + "/a", {"data": {"a": "eA=="}}, MERGE), "200", "PATCH", "resource", 1),
            (("DELETE", secrets), "200", "DELETE", "namespace", 1)]
    for request, *_ in rows:
        server.call(*request)
    server.call("GET", "/api/v1/namespaces/default/pods/none/log")
    page = scrape(server)
    for request, code, verb, scope, n_timed in rows:
        labels = {"resource": "secrets", "verb": verb, "scope": scope}
        dry_run = "All" if "dryRun" in request[1] else ""
        expect(page.sum("apiserver_request_total", code=code, dry_run=dry_run, **labels) == 1, request)
        expect(page.sum(f"{SLI}_count", **labels) == n_timed, request)
    expect(page.sum("apiserver_request_total", subresource="log", verb="CONNECT") == 1, "logs")
    for operation in "create", "delete":
        expect(page.sum("etcd_request_duration_seconds_count", operation=operation, type="secrets") == 1, operation)


def time_in_webhooks(server):
    with webhooks(server.folder, {"/slow": slow(0.3)}) as hooks:
        rules = [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["podtemplates"], "operations": ["CREATE"]}]
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/slow", rules=rules))
        template = {"metadata": {"generateName": "t"}, "template": {"spec": {"containers": [{"name": "c", "image": "i"}]}}}
        wait_until(lambda: server.call("POST", "/api/v1/namespaces/default/podtemplates", template) and hooks.seen,
                   STEP_S, "a call")
        page = scrape(server)
        whole, own = (page.sum(f"{name}_sum", resource="podtemplates", verb="POST")
                      for name in ("apiserver_request_duration_seconds", SLI))
        expect(own > 0 and whole - own >= 0.3, (whole, own))
        expect(page.sum("rest_client_requests_total", code="200", host=f"127.0.0.1:{hooks.port}", method="POST") == 1, "the call")


def outage(server):
    name = f"v1alpha1.{GROUP}"
    expect(register(server, service=None)[0] == 201, "a local APIService")
    wait_until(lambda: scrape(server).sum("aggregator_unavailable_apiservice", name=name) == 0, STEP_S, "its availability")
    service = {"namespace": "default", "name": "none", "port": 443}
    expect(server.call("PATCH", f"{SERVICES}/{name}", {"spec": {"service": service}}, MERGE)[0] == 200, "a missing service")
    wait_until(lambda: available(server, name)[0] == "False", STEP_S, "the condition")
    wait_until(lambda: scrape(server).sum("aggregator_unavailable_apiservice_total", name=name, reason="ServiceNotFound"), STEP_S,
               "the outage")
    wait_until(lambda: server.call("GET", FLUNDERS)[0] == 503, STEP_S, "a refusal")
    page = scrape(server)
    expect(page.sum("aggregator_unavailable_apiservice", name=name) == page.sum("aggregator_unavailable_apiservice") == 1, name)
    expect(page.sum(TERMINATIONS, code="503", component="aggregator", group=GROUP, version="v1alpha1", verb="LIST") == 1, "503")
    expect(page.sum("apiserver_request_total", code="503") is None, "it does not burn the server's own error budget")
    expect(server.call("DELETE", f"{SERVICES}/{name}")[0] == 200, "deleted")
    wait_until(lambda: scrape(server).sum("aggregator_unavailable_apiservice", name=name) is None, STEP_S, "the end of its series")


def case_upstream_metrics(server):
    labels_of_requests(server)
    time_in_webhooks(server)
    outage(server)
    page = scrape(server)
    page.check("apiserver")
    expect(page.sum("apiserver_storage_size_bytes", storage_cluster_id="etcd-0") > 0, "the store's size")
    expiry = "apiserver_client_certificate_expiration_seconds"
    left_s = page.sum(f"{expiry}_sum") / page.sum(f"{expiry}_count")
    expect(abs(left_s - seconds_left(f"{server.pki}/admin.crt")) < 3600, left_s)


def seconds_left(certificate):
    text = subprocess.run(["openssl", "x509", "-noout", "-enddate", "-in", certificate], check=True, capture_output=True, text=True)
    return ssl.cert_time_to_seconds(text.stdout.strip().removeprefix("notAfter=")) - time.time()


def has_accepted_names(server):
    """A write is sent again if its definition changes meanwhile, even in its status. A list also waits for the cache."""
    item, = server.must("GET", DEFINITIONS)["items"]
    return item["status"]["acceptedNames"] == item["spec"]["names"]


def case_metrics_of_refusals_and_definitions(server):
    server.restart("--enable-priority-and-fairness=false", "--max-mutating-requests-inflight=1",
                   "--authorization-mode=AlwaysAllow")
    define(server, definition())
    for name in "a", "b":  # a changed definition continues its series
        wait_until(lambda: has_accepted_names(server), STEP_S, "the definition's status")
        expect(server.call("POST", WIDGETS, widget(name))[0] == 201, name)
        change = {"spec": {"names": {"shortNames": [f"w{name}"]}}}
        expect(server.call("PATCH", f"{DEFINITIONS}/widgets.example.com", change, MERGE)[0] == 200, "changed")
    page = scrape(server)
    expect(page.sum(f"{SLI}_count", resource="widgets", verb="POST") == 2, "requests")
    writes = page.sum("etcd_request_duration_seconds_count", operation="create", type="widgets.example.com")
    expect(writes == 2, f"{writes} writes")

    make_client(server.pki, "user")
    released = threading.Event()
    with webhooks(server.folder, {"/hold": lambda _: released.wait(STEP_S) and ALLOWED}) as hooks:
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/hold", timeoutSeconds=30))
        expect(server.call("POST", CONFIGMAPS + "?timeout=200ms", make("a"))[0] == 504, "it holds the only place")
        expect(server.call("POST", CONFIGMAPS, make("b"), identity="user")[0] == 429, "no place")
        released.set()
    page = scrape(server)
    for code in "429", "504":
        expect(page.sum(TERMINATIONS, code=code, component="apiserver", resource="configmaps", verb="POST") == 1, code)
