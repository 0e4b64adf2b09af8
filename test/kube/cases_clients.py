"""What browsers and clients in other languages than Go use: WebSockets, CORS, and their spellings of requests."""
import base64
import http.client
import json
import ssl
import uuid

from cases_api import expect
from cases_extension import FLUNDERS, available, expose, register
from cases_way import POD, node, upgraded, with_own_address
from harness.extension import extension
from harness.kube import STEP_S, ApiServer
from harness.processes import wait_until
from harness.websocket import WebSocket

MAPS = "/api/v1/namespaces/default/configmaps"
WATCH = f"{MAPS}?watch=true"
TOKEN = "a?b>c~~~~?"  # its base64 needs padding and both special characters
PAGE = "https://console.test"
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10


def offer(token: str) -> str:
    return "base64url.bearer.authorization.k8s.io." + base64.urlsafe_b64encode(token.encode()).decode().rstrip("=")


def restart(server: ApiServer, *flags: str) -> None:
    """With TOKEN, and with the flags that Kubernetes needs to reach kubelets and extension servers."""
    pki = server.pki
    with open(f"{server.folder}/tokens", "w", encoding="ascii") as file:
        file.write(f"{TOKEN},page,1,system:masters\n")
    server.restart(f"--token-auth-file={file.name}", "--kubelet-preferred-address-types=InternalIP",
                   f"--kubelet-client-certificate={pki}/admin.crt", f"--kubelet-client-key={pki}/admin.key",
                   f"--proxy-client-cert-file={pki}/admin.crt", f"--proxy-client-key-file={pki}/admin.key",
                   "--enable-aggregator-routing=true", *flags)


def socket_to(server: ApiServer, path: str, protocol: str = "", is_admin: bool = True, **headers: str) -> WebSocket:
    tls = ssl.create_default_context(cafile=f"{server.pki}/ca.crt")
    if is_admin:
        tls.load_cert_chain(f"{server.pki}/admin.crt", f"{server.pki}/admin.key")
    return WebSocket(server.port, path, protocol, PAGE, tls, headers)


def payload(link: WebSocket, opcode: int) -> bytes:
    frame = link.frame()
    assert frame and frame[0] == opcode, frame
    return frame[1]


def ask(server: ApiServer, method: str, path: str, *fields: tuple[str, str], identity: str | None = "admin",
        body: bytes = b"") -> tuple[int, http.client.HTTPMessage, bytes]:
    connection = server.connect(identity)
    connection.putrequest(method, path)
    for field in (*fields, ("Content-Length", str(len(body)))):
        connection.putheader(*field)
    connection.endheaders(body)
    response = connection.getresponse()
    answer = response.status, response.headers, response.read()
    connection.close()
    return answer


def make_map(server: ApiServer, name: str, size: int = 1) -> None:
    expect(server.call("POST", MAPS, {"metadata": {"name": name}, "data": {"k": "v" * size}})[0] == 201, name)


def case_upstream134_websocket_watch(server: ApiServer) -> None:
    with socket_to(server, WATCH) as link:
        expect(link.status == 101 and "sec-websocket-protocol" not in link.headers, (link.status, link.headers))
        for name, size in (("a", 1), ("b", 900_000), ("c", 1)):
            make_map(server, name, size)
            text = payload(link, TEXT)
            expect(text.endswith(b"}\n") and len(json.loads(text)["object"]["data"]["k"]) == size, text[:200])
            link.send("this is ignored")
            link.send(name, PING)
            expect(payload(link, PONG) == name.encode(), "the pong")
        link.send("", CLOSE)
        expect(link.frame() is None and link.close_code == 1000, link.close_code)
    one = "/api/v1/watch/namespaces/default/configmaps/a"
    for kind in ("Table", "PartialObjectMetadata"):
        with socket_to(server, one, "any", Accept=f"application/json;as={kind};v=v1;g=meta.k8s.io") as link:
            expect(link.headers["sec-websocket-protocol"] == "any", link.headers)
            expect(json.loads(payload(link, TEXT))["object"]["kind"] == kind, kind)
    with socket_to(server, one, Accept="application/vnd.kubernetes.protobuf") as link:
        expect(payload(link, BINARY).startswith(b"\n\x05ADDED"), "protobuf has no length prefix")
    with socket_to(server, f"{WATCH}&labelSelector=none&timeoutSeconds=1") as link:
        expect(link.frame() is None and link.close_code == 1000, link.close_code)
    for path, code in ((MAPS, 200), (f"{WATCH}&labelSelector=a%20b", 400)):
        with socket_to(server, path) as link:
            expect(link.status == code, (path, link.status))
    connection, head = upgraded(server, "GET", WATCH, "websocket", f"Origin: {PAGE}", "Sec-WebSocket-Version: 13")
    connection.close()
    expect(" 400 " in head, head)


def case_websocket_watch_with_backlog(server: ApiServer) -> None:
    """Pings are answered between the events of a full queue, and a server that stops says so."""
    for i in range(12):
        make_map(server, f"m{i}", 900_000)
    with socket_to(server, WATCH, "one, two") as link, socket_to(server, WATCH) as unread:
        expect(link.headers["sec-websocket-protocol"] == "one", link.headers)
        for i in range(50):
            link.send(str(i), PING)
            unread.send(str(i), PING)
        frames = [link.frame() or (CLOSE, b"") for _ in range(62)]
        expect([int(data) for opcode, data in frames if opcode == PONG] == list(range(50)), "all pongs")
        expect([json.loads(data)["type"] for opcode, data in frames if opcode == TEXT] == ["ADDED"] * 12, "all events")
    with socket_to(server, f"{WATCH}&labelSelector=none") as link:
        link.send("", 3)  # a reserved opcode
        expect(link.frame() is None and link.close_code == 1002, link.close_code)
    with socket_to(server, f"{WATCH}&labelSelector=none") as link:
        server.process.terminate()
        expect(link.frame() is None and link.close_code == 1000, link.close_code)
    expect(server.process.wait(2 * STEP_S) == 0, "the exit status")


def case_upstream134_websocket_token(server: ApiServer) -> None:
    restart(server)
    good = offer(TOKEN)
    for protocols, code in ((f"{good}, p", 101), (f"p,{good}", 101), (f"{good}\r\nSec-WebSocket-Protocol: p", 101),
                            (good, 401), (f"{good}==, p", 401), (f"{good}, {good}, p", 401), (f"{offer('no')}, p", 401),
                            (f"{offer('')}, p", 403), ("p", 403)):
        with socket_to(server, WATCH, protocols, False) as link:
            expect((link.status, link.headers.get("sec-websocket-protocol")) == (code, "p" if code == 101 else None),
                   (protocols, link.status, link.headers))
    with socket_to(server, WATCH, f"{good}, p", False, Authorization="Bearer no") as link:
        expect(link.status == 101, link.status)
    expect(ask(server, "GET", MAPS, ("Sec-WebSocket-Protocol", f"{good}, p"), identity=None)[0] == 403, "without an upgrade")
    with node(server) as kubelet:
        kubelet.logs["main"] = b"one\n"
        with socket_to(server, f"{POD}/log?container=main&follow=True", f"{good}, base64.binary.k8s.io", False) as link:
            expect([link.receive(), link.receive()] == ["", "b25lCg=="], "the log")
            link.send("x", PING)
            expect(payload(link, PONG) == b"x", "the pong")
        offered = f"v4.base64.channel.k8s.io, {good}, base64.channel.k8s.io"
        with socket_to(server, f"{POD}/exec?container=main&command=true&stdout=True", offered, False):
            expect(kubelet.asked[-1][2]["sec-websocket-protocol"] == "v4.base64.channel.k8s.io,base64.channel.k8s.io",
                   kubelet.asked)


@with_own_address
def case_upstream134_websocket_forwarded(server: ApiServer, host: str) -> None:
    """Servers behind the API server get the upgrade, but not the token, and have no say in CORS."""
    restart(server)
    with node(server, host=host) as kubelet:
        with socket_to(server, "/api/v1/nodes/n/proxy/echo", f"{offer(TOKEN)}, p", False) as link:
            expect(link.status == 101 and kubelet.asked[-1][2]["sec-websocket-protocol"] == "p", (link.status, kubelet.asked))
        response = "HTTP/1.1+200+OK%0D%0AAccess-Control-Allow-Origin:*%0D%0AContent-Length:0%0D%0A%0D%0A"
        code, headers, _ = ask(server, "GET", f"/api/v1/nodes/n/proxy/raw?response={response}")
        expect(code == 200 and "Access-Control-Allow-Origin" not in headers, (code, headers.items()))
    with extension(server.folder, host, f"{server.pki}/ca.crt") as other:
        name = register(server, caBundle=base64.b64encode(other.certificate).decode())[1]["metadata"]["name"]
        expose(server, host, other.port)
        server.call("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
            "metadata": {"name": "wardle", "labels": {"kubernetes.io/service-name": "wardle"}}, "addressType": "IPv4",
            "endpoints": [{"addresses": [host]}], "ports": [{"name": "api", "port": other.port}]})
        wait_until(lambda: available(server, name)[0] == "True" and ask(server, "GET", FLUNDERS)[0] == 200, STEP_S, name)
        audit_id = ask(server, "GET", f"{FLUNDERS}/plain")[1]["Audit-Id"]
        with socket_to(server, f"{FLUNDERS}/socket", f"{offer(TOKEN)}, p", False):
            seen = {path: {key.lower(): value for key, value in fields.items()} for _, path, fields, _ in other.seen}
        expect(seen[f"{FLUNDERS}/plain"]["audit-id"] == audit_id, seen)
        expect([seen[f"{FLUNDERS}/socket"][key] for key in ("upgrade", "sec-websocket-protocol", "x-remote-user")]
               == ["websocket", "p", "page"], seen)


def case_upstream134_browser_headers(server: ApiServer) -> None:
    def cors(method: str, origin: str, identity: str | None) -> tuple[int, dict[str, str]]:
        code, headers, _ = ask(server, method, MAPS, ("Origin", origin), identity=identity)
        return code, {key.lower().removeprefix("access-control-"): value for key, value in headers.items()
                      if key.lower().startswith(("access-control-", "strict-"))}

    expect(cors("GET", PAGE, "admin") == (200, {}), "no headers by default")
    restart(server, r"--cors-allowed-origins=^http://other$,//console\.test(:|$)",
            "--strict-transport-security-directives=max-age=60,preload")
    always = {"strict-transport-security": "max-age=60; preload"}
    allowed = {**always, "allow-origin": PAGE, "allow-methods": "POST, GET, OPTIONS, PUT, DELETE, PATCH",
               "allow-credentials": "true", "expose-headers": "Date",
               "allow-headers": "Content-Type, Content-Length, Accept-Encoding, X-CSRF-Token, Authorization, "
                                "X-Requested-With, If-Modified-Since"}
    for method, identity, code, other in (("OPTIONS", None, 204, 403), ("GET", None, 403, 403), ("GET", "admin", 200, 200)):
        answers = cors(method, PAGE, identity), cors(method, f"{PAGE}.evil.test", identity)
        expect(answers == ((code, allowed), (other, always)), answers)


def case_browser_flags_refused(server: ApiServer) -> None:
    server.stop()
    for flag, why in (("--cors-allowed-origins=^a$,console.test", "anchor"), ("--cors-allowed-origins=^($", "missing closing"),
                      ("--strict-transport-security-directives=max-age=1y", "max-age=SECONDS")):
        server.flags = [flag]
        server.launch()
        expect(server.process.wait(2 * STEP_S) == 1 and why in server.log_text(), flag)


def case_upstream134_audit_id(server: ApiServer) -> None:
    ids = {uuid.UUID(ask(server, "GET", path, identity=identity)[1]["Audit-Id"])
           for path in (MAPS, "/healthz", "/none") for identity in ("admin", None)}
    expect(len(ids) == 6, ids)
    expect(ask(server, "GET", MAPS, ("Audit-ID", "mine"))[1].get_all("Audit-Id") == ["mine"], "the client's own")


def case_upstream134_client_spellings(server: ApiServer) -> None:
    restart(server)
    for kind in ("application/json; charset=UTF-8", "Application/JSON"):
        expect(server.call("POST", f"{MAPS}?dryRun=All", {"metadata": {"name": "a"}}, kind)[0] == 201, kind)
    code, _, body = ask(server, "GET", f"{MAPS}?watch=False&watch=True&pretty=True", ("Authorization", f"bearer {TOKEN} "),
                        ("Accept", "text/html, image/gif, *; q=.2, */*; q=.2"), identity=None)
    expect(code == 200 and b'\n  "kind": "ConfigMapList"' in body, body)
    keys = "application/jwk-set+json"
    wait_until(lambda: ask(server, "GET", "/openid/v1/jwks", ("Accept", keys))[1]["Content-Type"] == keys, STEP_S, keys)


def case_upstream134_log_options(server: ApiServer) -> None:
    restart(server, f"--kubelet-certificate-authority={server.pki}/front-proxy-ca.crt")  # not the kubelet's
    with node(server) as kubelet:
        kubelet.logs["main"] = b"one"
        for query, wanted in (("", 500), ("insecureSkipTLSVerifyBackend=True", 200), ("insecureSkipTLSVerifyBackend=False", 500),
                              ("stream=Stderr", 422)):
            code, headers, body = ask(server, "GET", f"{POD}/log?container=main&{query}")
            expect((code, headers["Cache-Control"]) == (wanted, "no-cache, private"), (query, code, body))
        with socket_to(server, f"{POD}/exec?container=main&command=true&stdout=1&insecureSkipTLSVerifyBackend=1") as link:
            expect(link.status == 500 and len(kubelet.asked) == 1, (link.status, kubelet.asked))
