"""Guards from advisories.txt that no other test covers."""
import base64
import pathlib
import re

from access import Client, expect_none
from cases_api import expect
from cases_extension import FLUNDERS, expose, register
from cases_way import node, upgraded, with_own_address
from harness.extension import extension
from harness.https_server import QuietHandler
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.runner import Skip
from harness.upstream import UpstreamApiServer
from harness.webhook import webhooks

CORE = "/api/v1/namespaces/default"


def case_upstream_node_proxy_stays_off_loopback(server):
    """The kubelet of this test listens there, and gets no request."""
    api = Client(server)
    with node(server) as kubelet:
        for address in ("127.0.0.1", "localhost", "::ffff:127.0.0.1"):
            api.must("PATCH", "/api/v1/nodes/n/status", {"status": {"addresses": [{"type": "Hostname", "address": address}]}})
            expect_none(api.wrong_answers(None, [("GET", f"/api/v1/nodes/{name}/proxy/x", None, 400, "address not allowed")
                                                 for name in ("n", f"n:{kubelet.port}")]))
        expect(not kubelet.asked, kubelet.asked)


@with_own_address
def case_node_proxy_checks_the_address_that_it_connects_to(server, host):
    server.environment = {"LD_PRELOAD": str(pathlib.Path(server.binary).resolve().parents[1] / "test/librebind.so"),
                          "KEELSON_FIRST_ADDRESS": host}
    if not pathlib.Path(server.environment["LD_PRELOAD"]).exists():
        raise Skip("this build has no librebind.so")
    server.restart()
    with node(server) as kubelet:
        server.must("PATCH", "/api/v1/nodes/n/status",
                    {"status": {"addresses": [{"type": "Hostname", "address": "rebinding.invalid"}]}})
        answer = server.call("GET", "/api/v1/nodes/n/proxy/x")
        expect(not kubelet.asked, kubelet.asked)
        expect(answer[0] == 503 and "operation not permitted" in str(answer[1]), answer)


@with_own_address
def case_upgrades_that_a_kubelet_does_not_grant(server, host):
    """A redirect does not reach the client, and without a 101 the client's further bytes do not reach the kubelet."""
    with node(server, host=host) as kubelet:
        connection, head = upgraded(server, "GET", "/api/v1/nodes/n/proxy/moved?to=/x", "SPDY/3.1")
        connection.close()
        expect(head.startswith("HTTP/1.1 5") and "location" not in head.lower(), head)
        connection, head = upgraded(server, "POST", f"{CORE}/pods/p/exec?command=ls", "SPDY/3.1")
        expect(head.startswith("HTTP/1.1 400"), head)
        with connection, connection.makefile("rb") as rest:
            connection.sendall(b"GET /further HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n")
            rest.read()
        expect(not [path for _, path, _, _ in kubelet.asked if "further" in path], kubelet.asked)


@with_own_address
def case_extension_guards(server, host):
    """Its redirects do not reach the client; a client's own identity headers do not reach it."""
    server.restart(f"--requestheader-client-ca-file={server.pki}/front-proxy-ca.crt",
                   "--requestheader-username-headers=X-Login,X-Remote-User", "--requestheader-group-headers=X-Teams",
                   "--requestheader-extra-headers-prefix=X-More-")
    with extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        register(server, caBundle=base64.b64encode(other.certificate).decode())
        expose(server, host, other.port)
        claimed = {"x-login": "other", "X-TEAMS": "system:masters", "X-More-Scope": "all", "X-Remote-Uid": "1"}
        wait_until(lambda: server.call("GET", FLUNDERS, headers={**claimed, "X-Mine": "1"})[0] == 200, STEP_S, "forwarding")
        seen = {name.lower() for _, path, headers, _ in other.seen if path == FLUNDERS for name in headers}
        expect("x-mine" in seen and not seen & {name.lower() for name in claimed}, seen)
        code, answer = server.call("GET", f"{FLUNDERS}/moved")
        expect(code == 502 and "attempted to redirect" in answer["message"], answer)


def case_upstream_requests_of_advisories(server):
    server.stop()
    server.flags = []  # with the ServiceAccount plugin
    api, is_upstream = Client(server.start()), isinstance(server, UpstreamApiServer)
    api.must("POST", f"{CORE}/serviceaccounts",
             {"metadata": {"name": "default", "annotations": {"kubernetes.io/enforce-mountable-secrets": "true"}}})
    box = {"name": "c", "image": "i"}
    wait_until(lambda: api.call("POST", f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": {"containers": [box]}})[0] == 201,
               STEP_S, "the pod")
    uses = ({"env": [{"name": "E", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]},
            {"envFrom": [{"secretRef": {"name": "s"}}]})
    seccomp = {"containers": [box], "securityContext": {"seccompProfile": {"type": "Localhost"}}}
    expect_none(api.wrong_answers(None, [
        *(("PATCH", f"{CORE}/pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [{**box, "name": "e", **use}]}},
           500 if is_upstream else 403, "does not reference that secret") for use in uses),
        *(("POST", f"{CORE}/pods", {"metadata": {"name": "q"}, "spec": {"containers": [box], part: [{**box, "name": "d", **use}]}},
           403, "does not reference that secret") for use in uses for part in ("containers", "initContainers")),
        ("POST", f"{CORE}/pods", {"metadata": {"name": "q"}, "spec": seccomp}, 422, "localhostProfile"),
        *(("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?dryRun=All",
           {"metadata": {"name": "s"}, "addressType": family, "endpoints": [{"addresses": [address]}]}, 422, "may not be")
          for family, address in (("IPv4", "127.0.0.1"), ("IPv4", "169.254.1.1"), ("IPv6", "::1"), ("IPv6", "fe80::1")))]))
    if not is_upstream:
        check_nothing_is_kept(server)


def check_nothing_is_kept(server):
    """Neither the log nor the labels of metrics get what a client chooses."""
    for headers in ({}, {"Authorization": "Bearer chosen-token"}):
        for path in ("/chosen", "/apis/chosen/v1/chosen", f"{CORE}/chosen", f"{CORE}/pods/chosen/chosen?dryRun=chosen"):
            server.call("GET", path, identity=None if headers else "admin",
                        headers={"User-Agent": "chosen", "Content-Type": "chosen/chosen", **headers})
    expect(not re.findall(".*chosen.*", server.call("GET", "/metrics")[1]), "a metric has a client's text")
    expect("chosen-token" not in server.log_text(), server.log_text())


def case_webhook_redirect_is_not_followed(server):
    class Redirect(QuietHandler):
        def do_POST(self):  # noqa: N802
            self.rfile.read(int(self.headers["Content-Length"]))
            asked.append(self.path.partition("?")[0])
            self.send_response(307)
            self.send_header("Location", f"{hooks.url}/private")
            self.end_headers()

    asked = []
    with webhooks(server.folder, {}) as hooks:
        hooks.server.RequestHandlerClass = Redirect
        Client(server).must("POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
                            {"metadata": {"name": "c"}, "webhooks": [hooks.hook("a.example.com", "/hook")]})
        wait_until(lambda: "answered 307" in str(server.call("POST", f"{CORE}/configmaps?dryRun=All", {"metadata": {"name": "a"}})),
                   STEP_S, "the failed call")
    expect(set(asked) == {"/hook"}, asked)
