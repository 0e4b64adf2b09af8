"""--egress-selector-config-file: nodes and services are reached through a proxy that alone knows where they are."""
import base64
import contextlib
import select
import socket
import socketserver
import ssl
import subprocess
import threading

from cases_api import expect
from cases_extension import FLUNDERS, register
from cases_flags import CORE, start_with
from cases_installers import make_pair, write
from cases_login import CONFIG, entry, who
from cases_way import KUBECTLS, POD, node, with_own_address
from harness.extension import extension
from harness.issuer import Issuer
from harness.kube import STEP_S
from harness.processes import free_ports, wait_until
from harness.webhook import webhooks

FLAG = "--egress-selector-config-file"
NOT_NOW = BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError


def pump(one, two):
    """Copies both ways until one side ends. Never blocks on a write: an echo stops reading until its output is read."""
    other, unsent, ended = {one: two, two: one}, {one: b"", two: b""}, None
    for end in other:
        end.setblocking(False)
    while ended is None or unsent[other[ended]]:
        readable, writable, _ = select.select([end for end in other if ended is None and not unsent[other[end]]],
                                              [end for end in other if unsent[end]], [])
        for end in writable:
            with contextlib.suppress(*NOT_NOW):
                unsent[end] = unsent[end][end.send(unsent[end]):]
        for end in readable:
            with contextlib.suppress(*NOT_NOW):
                unsent[other[end]] = end.recv(1 << 16)
                ended = ended if unsent[other[end]] else end


class Tunnel(socketserver.StreamRequestHandler):
    rbufsize = 0

    def handle(self):
        method, target, _ = self.rfile.readline().decode().split()
        while self.rfile.readline().strip():
            pass
        if method != "CONNECT" or target not in self.server.routes:
            self.wfile.write(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
            return
        with socket.create_connection(("127.0.0.1", self.server.routes[target])) as far:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            pump(self.request, far)


@contextlib.contextmanager
def proxy(server, over_tls):
    """Gives its routes, {"host:port": port on loopback}, and the transport for the configuration."""
    if over_tls:
        own, client = make_pair(f"{server.folder}/proxy", "proxy"), make_pair(f"{server.folder}/egress", "egress")
        listener = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{own}.crt", f"{own}.key")
        context.load_verify_locations(f"{client}.crt")
        context.verify_mode = ssl.CERT_REQUIRED
        listener.socket = context.wrap_socket(listener.socket, server_side=True)
        transport = {"tcp": {"url": f"https://127.0.0.1:{listener.server_address[1]}", "tlsConfig": {
            "caBundle": f"{own}.crt", "clientCert": f"{client}.crt", "clientKey": f"{client}.key"}}}
    else:
        listener = socketserver.ThreadingUnixStreamServer(f"{server.folder}/proxy.sock", Tunnel)
        transport = {"uds": {"udsName": listener.server_address}}
    listener.daemon_threads, listener.routes, listener.handle_error = True, {}, lambda *_: None
    threading.Thread(target=listener.serve_forever, daemon=True).start()
    try:
        yield listener.routes, transport
    finally:
        listener.shutdown()
        listener.server_close()


def selector(server, *selections):
    return f"{FLAG}=" + write(f"{server.folder}/egress.json", {
        "apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration",
        "egressSelections": [{"name": name, "connection": connection} for name, connection in selections]})


def through(server, transport):
    start_with(server, "--enable-aggregator-routing=true", "--kubelet-preferred-address-types=InternalIP",
               f"--kubelet-client-certificate={server.pki}/admin.crt", f"--kubelet-client-key={server.pki}/admin.key",
               f"--proxy-client-cert-file={server.pki}/front-proxy-client.crt",
               f"--proxy-client-key-file={server.pki}/front-proxy-client.key",
               selector(server, ("cluster", {"proxyProtocol": "HTTPConnect", "transport": transport}),
                        ("controlplane", {"proxyProtocol": "Direct"})))


def case_upstream_egress_to_kubelets(server):
    with node(server) as kubelet:
        kubelet.logs["main"] = b"0123456789abcde\n" * 200000
        for over_tls in True, False:
            with proxy(server, over_tls) as (routes, transport):
                through(server, transport)
                code, answer = server.call("GET", f"{POD}/log")
                expect(code == 500 and "502" in answer["message"] and not kubelet.asked, "it does not go around the proxy")
                routes[f"127.0.0.1:{kubelet.port}"] = kubelet.port
                expect(server.call("GET", f"{POD}/log") == (200, kubelet.logs["main"].decode()), "3 MB of logs")
                for kubectl in KUBECTLS[:1]:
                    done = subprocess.run([kubectl, f"--kubeconfig={server.kubeconfig}", "exec", "-i", "p", "-cmain", "--", "cat"],
                                          input=kubelet.logs["main"], capture_output=True, timeout=STEP_S, check=False)
                    expect(done.stdout == kubelet.logs["main"], done.stderr)
            kubelet.asked.clear()
        through(server, transport)
        expect(server.call("GET", f"{POD}/log")[0] == 500 and not kubelet.asked, "nor when the proxy is gone")


def case_egress_takes_no_text_from_nodes(server):
    with node(server) as kubelet, proxy(server, False) as (routes, transport):
        through(server, transport)
        routes[f"127.0.0.1:{kubelet.port}"] = kubelet.port
        for address in f"127.0.0.1:{kubelet.port} HTTP/1.1\r\nA: b", "/run/a.sock", "a HTTP/1.1\r\nA":
            server.call("PATCH", "/api/v1/nodes/n/status", {"status": {"addresses": [{"type": "InternalIP", "address": address}]}},
                        "application/merge-patch+json")
            code, answer = server.call("GET", f"{POD}/log")
            expect(code == 500 and "no preferred addresses found" in answer["message"], answer)


def behind_service(server, routes, name, host, port):
    """The endpoint names a port on which nothing listens."""
    closed = free_ports(1)[0]
    routes[f"{host}:{closed}"] = port
    for plural, body in (("services", {"spec": {"ports": [{"port": 7443}]}}),
                         ("endpoints", {"subsets": [{"addresses": [{"ip": host}], "ports": [{"port": closed}]}]})):
        expect(server.call("POST", f"{CORE}/{plural}", {"metadata": {"name": name}, **body})[0] == 201, plural)


@with_own_address
def case_upstream_egress_to_services(server, host):
    def warning(text):
        return lambda _: {"allowed": False, "status": {"message": text}}

    def denial(plural):
        return server.call("POST", f"{CORE}/{plural}?dryRun=All", {"metadata": {"name": "a"}})[1].get("message", "")

    with proxy(server, True) as (routes, transport), \
            webhooks(server.folder, {"/service": warning("by service"), "/url": warning("by URL")}) as hooks, \
            extension(server.folder, "127.0.0.1", f"{server.pki}/front-proxy-ca.crt") as other:
        through(server, transport)
        behind_service(server, routes, "hook", host, hooks.port)
        behind_service(server, routes, "wardle", host, other.port)
        service = {"service": {"namespace": "default", "name": "hook", "port": 7443, "path": "/service"}, "caBundle": hooks.bundle}
        secrets = [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"], "operations": ["CREATE"]}]
        server.create("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
            "metadata": {"name": "c"}, "webhooks": [hooks.hook("a.example.com", "", clientConfig=service),
                                                    hooks.hook("b.example.com", "/url", rules=secrets)]})
        wait_until(lambda: "by service" in denial("configmaps"), STEP_S, "the webhook behind a service")
        wait_until(lambda: "by URL" in denial("secrets"), STEP_S, "the webhook with a URL, reached directly")
        register(server, caBundle=base64.b64encode(other.certificate).decode())
        wait_until(lambda: server.call("GET", FLUNDERS)[0] == 200, STEP_S, "the extension server")


def issuers_in(server, *pairs):
    entries = [entry(issuer) for issuer, _ in pairs]
    for one, (_, network) in zip(entries, pairs):
        one["issuer"]["egressSelectorType"] = network
    return "--authentication-config=" + write(f"{server.folder}/authentication.json", {**CONFIG, "jwt": entries})


def case_upstream136_egress_to_issuers(server):
    with (contextlib.closing(Issuer(server.folder, "a")) as behind, contextlib.closing(Issuer(server.folder, "b")) as cut_off,
          contextlib.closing(Issuer(server.folder, "c")) as direct, proxy(server, False) as (routes, transport)):
        routes[f"127.0.0.1:{behind.port}"] = behind.port
        server.restart(selector(server, ("cluster", {"proxyProtocol": "HTTPConnect", "transport": transport}),
                                ("controlplane", {"proxyProtocol": "Direct"})),
                       issuers_in(server, (behind, "cluster"), (cut_off, "cluster"), (direct, "controlplane")))
        for issuer in behind, direct:
            wait_until(lambda issuer=issuer: who(server, issuer.sign(sub="jane")), STEP_S, f"a user of {issuer.name}")
        expect(who(server, cut_off.sign(sub="jane")) is None and not cut_off.seen, "it does not go around the proxy")


def case_egress_of_issuers_is_checked(server):
    with contextlib.closing(Issuer(server.folder)) as issuer:
        for network, flags, says in (("etcd", [], "egress selector must be either controlplane or cluster"),
                                     ("controlplane", [], "does not name this network"),
                                     ("cluster", ["--emulated-version=1.33"], "ConfigurationEgressSelector is off")):
            done = subprocess.run([server.binary, f"--store=embedded:{server.folder}/other", f"--cert-dir={server.pki}",
                                   f"--secure-port={free_ports(1)[0]}", selector(server, ("cluster", {"proxyProtocol": "Direct"})),
                                   issuers_in(server, (issuer, network)), *flags],
                                  capture_output=True, text=True, timeout=STEP_S, check=False)
            expect(done.returncode != 0 and says in done.stderr, done)


def case_egress_refusals(server):
    uds = {"proxyProtocol": "HTTPConnect", "transport": {"uds": {"udsName": "/run/proxy"}}}
    for selections, says in (
            ([("cluster", {**uds, "proxyProtocol": "GRPC"})], "egressSelections[0]: proxyProtocol must be Direct or HTTPConnect"),
            ([("cluster", uds), ("etcd", uds)], 'egressSelections[1]: only the network "cluster"'),
            ([("cluster", uds), ("Cluster", uds)], "each at most once"),
            ([("cluster", {**uds, "proxyProtocol": "Direct"})], "Direct takes no transport"),
            ([("cluster", {**uds, "transport": {"tcp": {"url": "https://127.0.0.1:1"}}})], "needs tlsConfig"),
            ([("cluster", {**uds, "transport": {"tcp": {"url": "http://127.0.0.1"}}})], "a host and a port"),
            ([("cluster", {**uds, "transprt": {}})], 'did you mean "transport"')):
        done = subprocess.run([server.binary, f"--store=embedded:{server.folder}/other", f"--cert-dir={server.pki}",
                               f"--secure-port={free_ports(1)[0]}", selector(server, *selections)],
                              capture_output=True, text=True, timeout=STEP_S, check=False)
        expect(done.returncode != 0 and says in done.stderr, done)
