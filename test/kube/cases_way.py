"""The way into a pod: logs, streams and proxies, through the API server to a kubelet of this test."""
import concurrent.futures
import contextlib
import functools
import http.client
import os
import pathlib
import queue
import socket
import ssl
import subprocess
import tempfile
import threading
import urllib.parse

from cases_extension import address as own_address
from cases_hollow import expect
from harness.checks import equal
from harness.duplex import Duplex
from harness.https_server import HttpsServer, QuietHandler, ThreadingServer
from harness.kube import STEP_S, kubectls
from harness.kubectl import Kubectl
from harness.kubelet import Kubelet
from harness.runner import Skip

KUBECTLS = kubectls()
POD = "/api/v1/namespaces/default/pods/p"


@contextlib.contextmanager
def node(server, containers=("main",), host="127.0.0.1"):
    """A kubelet with the pod p. The proxy of a node does not lead to loopback."""
    with tempfile.TemporaryDirectory(prefix="keelson-test-") as folder, Kubelet(server.pki, folder, host) as kubelet:
        status = {"addresses": [{"type": "Hostname", "address": "n.invalid"}, {"type": "InternalIP", "address": host}],
                  "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet.port}}}
        server.create("/api/v1/nodes", {"metadata": {"name": "n"}, "status": status})
        spec = {"nodeName": "n", "containers": [{"name": name, "image": "i"} for name in containers],
                "initContainers": [{"name": "first", "image": "i"}]}
        server.create("/api/v1/namespaces/default/pods", {"metadata": {"name": "p"}, "spec": spec})
        server.call("PATCH", f"{POD}/status", {"status": {"phase": "Running"}}, "application/merge-patch+json")
        yield kubelet


def with_own_address(case):
    """Gives a case an address of this machine that is not on loopback, or skips it."""
    @functools.wraps(case)
    def run(server):
        host = own_address()
        if host is None:
            raise Skip("this machine has only loopback addresses")
        case(server, host)
    return run


def upgraded(server, method, path, protocol, *fields, identity="admin"):
    """A connection after its 101, or the answer if that is another."""
    context = ssl.create_default_context(cafile=f"{server.pki}/ca.crt")
    context.load_cert_chain(f"{server.pki}/{identity}.crt", f"{server.pki}/{identity}.key")
    connection = context.wrap_socket(socket.create_connection(("127.0.0.1", server.port), 30), server_hostname="127.0.0.1")
    lines = [f"{method} {path} HTTP/1.1", "Host: test", "Connection: Upgrade", f"Upgrade: {protocol}", *fields, "", ""]
    connection.sendall("\r\n".join(lines).encode())
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        byte = connection.recv(1)
        expect(byte, f"the connection ended after {head!r}")
        head += byte
    return connection, head.decode()


def refused(answer, code, text, reason=None):
    expect((answer[0], answer[1]["message"], answer[1].get("reason")) == (code, text, reason), answer)


def case_logs(server):
    with node(server, ("main", "side")) as kubelet:
        kubelet.logs["side"] = b"one\ntwo\n"
        options = "tailLines=2&timestamps=true&sinceTime=2026-01-01T00%3A00%3A00Z"
        code, text = server.call("GET", f"{POD}/log?container=side&{options}")
        expect((code, text) == (200, "one\ntwo\n"), text)
        method, path, fields, _ = kubelet.asked[-1]
        expect((method, path) == ("GET", "/containerLogs/default/p/side?timestamps=true&sinceTime=2026-01-01T00%3A00%3A00Z&"
                                  "tailLines=2"), path)
        expect("authorization" not in fields, fields)
        refused(server.call("GET", f"{POD}/log"), 400, "a container name must be specified for pod p, choose one of: "
                "[first main side]", "BadRequest")
        refused(server.call("GET", f"{POD}/log?container=x"), 400, "container x is not valid for pod p", "BadRequest")
        refused(server.call("GET", f"{POD}/log?container=main"), 400,
                'container "main" in pod "p" is waiting to start: ContainerCreating', "BadRequest")
        refused(server.call("GET", f"{POD}/log?container=side&tailLines=-1&limitBytes=0"), 422, 'PodLogOptions "p" is invalid: '
                "[tailLines: Invalid value: -1: must be greater than or equal to 0, limitBytes: Invalid value: 0: must be "
                "greater than 0]", "Invalid")
        refused(server.call("GET", "/api/v1/namespaces/default/pods/q/log"), 404, 'pods "q" not found', "NotFound")
        expect(server.call("POST", f"{POD}/log?container=side", {})[0] == 405, "a log is written to")
        expect(server.call("GET", f"{POD}/log?container=side", identity=None)[0] == 403, "everybody may read logs")


def case_logs_websocket(server):
    """A log as messages: first an empty one, as clients of Kubernetes know it."""
    with node(server) as kubelet:
        kubelet.logs["main"] = b"one\ntwo\n"
        for offered, chosen, expected in (("binary.k8s.io", "binary.k8s.io", b"\x82\0\x82\x08one\ntwo\n"),
                                          ("", "", b"\x82\0\x82\x08one\ntwo\n"),
                                          ("x, base64.binary.k8s.io", "base64.binary.k8s.io", b"\x81\0\x81\x0cb25lCnR3bwo=")):
            fields = [f"Sec-WebSocket-Protocol: {offered}"] if offered else []
            connection, head = upgraded(server, "GET", f"{POD}/log", "websocket", "Sec-WebSocket-Key: x", *fields)
            expect(head.startswith("HTTP/1.1 101") and (f"sec-websocket-protocol: {chosen}\r\n" in head.lower()) == bool(chosen),
                   head)
            with connection, connection.makefile("rb") as answer:
                text = answer.read()
            expect(text == expected + b"\x88\2\3\xe8", text)
        _, head = upgraded(server, "GET", f"{POD}/log?container=x", "websocket", "Sec-WebSocket-Key: x")
        expect(head.startswith("HTTP/1.1 400"), head)


def case_logs_follow(server):
    """Each line arrives when it is written; who does not read holds up nobody else; and the server's end is not the log's."""
    with node(server) as kubelet:
        kubelet.logs["main"] = b"first\n"
        lines = kubelet.follow("main")
        slow = server.connect()
        slow.request("GET", f"{POD}/log?follow=true")
        expect(slow.getresponse().readline() == b"first\n", "the beginning of the log")
        for _ in range(200):
            lines.put(b"x" * 65536)
        kubelet.logs["side"] = kubelet.logs["main"]
        kubelet.more["main"] = queue.Queue()
        reader = server.connect()
        reader.request("GET", f"{POD}/log?follow=true")
        answer = reader.getresponse()
        expect(answer.readline() == b"first\n", "the beginning of the log")
        for i in range(3):
            kubelet.more["main"].put(b"%d\n" % i)
            expect(answer.readline() == b"%d\n" % i, i)
        server.process.terminate()
        try:
            expect(answer.read(1) != b"", "a log that is cut off looks complete")
        except (OSError, http.client.HTTPException):
            pass
        expect(server.process.wait(30) == 0, server.log_text())
        lines.put(None)


@with_own_address
def case_proxy_node(server, host):
    """Requests arrive as they were sent, without who sent them; links lead back through the proxy."""
    path = "/api/v1/nodes/n/proxy"
    with node(server, host=host) as kubelet:
        for method in ("GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"):
            body = "" if method == "GET" else "body"
            code, text = server.call(method, f"{path}/a%2Fb/c/?x=%20y&watch=nonsense", body,
                                     headers={"Authorization": "Bearer secret", "X-Mine": "1"})
            expect((code, text) == (200, f"{method} /a%2Fb/c/?x=%20y&watch=nonsense {body}"), text)
            fields = kubelet.asked[-1][2]
            expect(fields.get("x-mine") == "1" and "authorization" not in fields, fields)
        connection = server.connect()
        connection.request("HEAD", f"{path}/")
        answer = connection.getresponse()
        expect((answer.status, answer.headers["X-Kubelet"], answer.read()) == (200, "yes", b""), answer.headers)
        for to, location in (("/x?y=1", f"{path}/x?y=1"), ("x", "x"), ("https://elsewhere/x", "https://elsewhere/x"),
                             (f"https://{host}:{kubelet.port}/x", f"{path}/x"), (f"{path}/x", f"{path}/x")):
            connection.request("GET", f"{path}/moved?to={urllib.parse.quote(to, safe='')}")
            answer = connection.getresponse()
            expect((answer.status, answer.headers["Location"], answer.read()) == (302, location, b""), answer.headers["Location"])
        connection.request("GET", f"{path}?a=b")
        answer = connection.getresponse()
        expect((answer.status, answer.headers["Location"], answer.read()) == (301, f"{path}/?a=b", b""), answer.headers)
        for method in ("POST", "PUT", "PATCH", "DELETE", "OPTIONS"):
            expect(server.call(method, f"{path}?a=b", "body") == (200, f"{method} /?a=b body"), f"{method} is not redirected")
        code, text = server.call("GET", f"{path}/page", headers={"Accept": "text/html", "Accept-Encoding": "gzip"})
        expect((code, text) == (200, f'<a href="{path}/x">') and "accept-encoding" not in kubelet.asked[-1][2], text)
        code, text = server.call("GET", f"/api/v1/nodes/n:{kubelet.port}/proxy/")
        expect(code == 200, text)
        refused(server.call("GET", "/api/v1/nodes/a:b:c/proxy/"), 400, 'invalid node request "a:b:c"', "BadRequest")


def case_proxy_elsewhere(server):
    """Pods and services lead to pods, and to nothing that only this machine may reach."""
    pods = "/api/v1/namespaces/default"
    with node(server):
        status = {"status": {"podIP": "127.0.0.1", "podIPs": [{"ip": "127.0.0.1"}]}}
        code, body = server.call("PATCH", f"{POD}/status", status, "application/merge-patch+json")
        expect(code == 200, body)
        refused(server.call("GET", f"{POD}:80/proxy/"), 400, "address not allowed", "BadRequest")
        spec = {"ports": [{"port": 80, "name": "web"}]}
        expect(server.call("POST", f"{pods}/services", {"metadata": {"name": "s"}, "spec": spec})[0] == 201, "a service")
        refused(server.call("GET", f"{pods}/services/s:81/proxy/"), 503, 'no service port 81 found for service "s"',
                "ServiceUnavailable")
        subsets = [{"addresses": [{"ip": "10.1.2.3"}], "ports": [{"port": 80, "name": "web"}]}]
        server.create(f"{pods}/endpoints", {"metadata": {"name": "s"}, "subsets": subsets})
        refused(server.call("GET", f"{pods}/services/s:80/proxy/"), 503, 'no endpoints available for service "s"',
                "ServiceUnavailable")


@with_own_address
def case_proxy_by_slices(server, host):
    """The address type FQDN stands in for a second family, which this machine may lack."""
    core, slices = "/api/v1/namespaces/default", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
    pod = {"namespace": "default", "name": "p"}

    def ask(name="s:80"):
        code, answer = server.call("GET", f"{core}/services/https:{name}/proxy/")
        return answer["from"] if code == 200 else code

    def add(backend, service="s", port="web", family="IPv4", **endpoint):
        server.create(slices, {"metadata": {"generateName": "s", "labels": {"kubernetes.io/service-name": service}},
                               "addressType": family, "ports": [{"name": port, "port": backend.port}],
                               "endpoints": [{"addresses": [host], "targetRef": pod, **endpoint}]})

    def backend(name):
        return contextlib.closing(HttpsServer(server.folder, name, lambda *_: (200, {"from": name}), host))

    with backend("a") as a, backend("b") as b:
        for name in "pq":
            server.create(f"{core}/pods", {"metadata": {"name": name}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
        server.must("PATCH", f"{POD}/status", {"status": {"podIP": host, "podIPs": [{"ip": host}]}})
        server.create(f"{core}/services", {"metadata": {"name": "s"}, "spec": {"ports": [{"port": 80, "name": "web"}]}})
        server.create(f"{core}/endpoints", {"metadata": {"name": "s"}, "subsets": [
            {"addresses": [{"ip": host, "targetRef": pod}], "ports": [{"name": "web", "port": a.port}]}]})
        for unfit in ({"service": "t"}, {"port": ""}, {"conditions": {"ready": False}}, {"targetRef": None},
                      {"targetRef": {**pod, "name": "q"}}, {"targetRef": {**pod, "namespace": "other"}}):
            add(b, **unfit)
        server.until(lambda: ask() == "a", "the Endpoints, at 1.36")
        server.restart("--emulated-version=1.37")
        equal([ask(name) for name in ("s:80", "s:", "t:web", "t:80", "u:web")], [503, "b", "b", 404, 503])
        add(a, family="FQDN")
        server.until(lambda: ask() == "a", "the other family")
        add(b)
        server.until(lambda: ask() == "b", "the slice")
        equal({ask() for _ in range(20)}, {"b"})
        add(a)
        for name in "ab":
            server.until(lambda: ask() == name, "each slice's turn")


@with_own_address
def case_streams_refused(server, host):
    with node(server, host=host) as kubelet:
        for sub in ("exec", "attach", "portforward"):
            refused(server.call("POST", f"{POD}/{sub}", ""), 400, "Upgrade request required", "BadRequest")
        connection, head = upgraded(server, "POST", f"{POD}/exec?command=ls", "SPDY/3.1")
        expect(head.startswith("HTTP/1.1 400 "), head)  # the kubelet's answer: no version was offered
        connection.close()
        kubelet.server.shutdown()
        kubelet.server.server_close()
        address = f"{host}:{kubelet.port}"
        refused(server.call("GET", f"{POD}/log"), 500, f'Get "https://{address}/containerLogs/default/p/main": dial tcp '
                f"{address}: connect: connection refused")
        refused(server.call("GET", "/api/v1/nodes/n/proxy/"), 503, "error trying to reach service: dial tcp "
                f"{address}: connect: connection refused", "ServiceUnavailable")
        info = {"status": {"nodeInfo": {"containerRuntimeVersion": "fakeRuntime://0.1.0"}}}
        server.call("PATCH", "/api/v1/nodes/n/status", info, "application/merge-patch+json")
        refused(server.call("GET", f"{POD}/log"), 501, "node n is simulated: its pods have no containers")


def socket_bytes_max():
    """The most that the kernel holds for one direction of a TCP connection."""
    return sum(int(pathlib.Path(f"/proc/sys/net/ipv4/tcp_{side}mem").read_text("ascii").split()[2]) for side in "rw")


@with_own_address
def case_upgrade_copies(server, host):
    """Whatever the protocol is, bytes go both ways as they are, whoever is slow."""
    block = os.urandom(1 << 20)
    held_max = 4 * socket_bytes_max() + 8 * len(block)  # two connections, there and back
    with node(server, host=host):
        connection, head = upgraded(server, "GET", "/api/v1/nodes/n/proxy/echo", "echo")
        expect(head.startswith("HTTP/1.1 101 ") and "\r\nupgrade: echo\r\n" in head.lower(), head)
        duplex = Duplex(connection)
        sent = 0
        with contextlib.suppress(TimeoutError):  # nobody reads, so everything on the way fills up
            while sent < held_max:
                sent += duplex.send(memoryview(block)[sent % len(block):], timeout_s=1)
        expect(sent < held_max, "the API server takes all that is sent")
        rest = block[sent % len(block):] + block * 4
        writer = threading.Thread(target=duplex.sendall, args=(rest,), daemon=True)
        writer.start()
        got = bytearray(sent + len(rest))
        unread = memoryview(got)
        while unread:
            n = duplex.readinto(unread, STEP_S)
            expect(n > 0, f"the connection ended {len(unread)} bytes early")
            unread = unread[n:]
        writer.join()
        expect(got == block * (len(got) // len(block)), "other bytes came back")
        connection.close()


@with_own_address
def case_upgrade_without_fields(server, host):
    """What follows a 101 is data, even if the 101 names no protocol and the data looks like a second response."""
    data = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
    query = urllib.parse.urlencode({"response": f"HTTP/1.1 101 Switching Protocols\r\n\r\n{data}"})
    with node(server, host=host):
        connection, head = upgraded(server, "GET", f"/api/v1/nodes/n/proxy/raw?{query}", "echo")
        with connection, connection.makefile("rb") as stream:
            got = stream.read(len(data))
        expect(head.startswith("HTTP/1.1 101 ") and got == data.encode(), (head, got))


def case_exec_kubectl(server):
    """Every kubectl at hand: exit codes, the end of stdin, much data each way."""
    expect(KUBECTLS, "no kubectl")
    data = os.urandom(1 << 20) * 10
    with node(server), tempfile.NamedTemporaryFile() as file:
        for program in KUBECTLS:
            kubectl = Kubectl(server.kubeconfig, program=program)
            done = kubectl.run("exec", "p", "--", "sh", "-c", "echo out; echo err >&2; exit 7")
            expect((done.returncode, done.stdout) == (7, b"out\n") and b"err\n" in done.stderr, (program, done))
            done = kubectl.run("exec", "-i", "p", "--", "cat", input=b"x")
            expect((done.returncode, done.stdout) == (0, b"x"), (program, done))
            done = kubectl.run("exec", "-i", "p", "--", "dd", "bs=64k", f"of={file.name}", input=data)
            file.seek(0)
            expect(done.returncode == 0 and file.read() == data, (program, done))
            done = kubectl.run("exec", "p", "--", "cat", file.name)
            expect((done.returncode, done.stdout == data) == (0, True), (program, done.stderr))


def exec_that_is_cut(server, kubelet, program):
    """kubectl's exit status and stderr when the kubelet's connection ends while the command runs."""
    command = [program, f"--kubeconfig={server.kubeconfig}", f"--cache-dir={server.folder}/cache", "exec", "-v=6", "-i", "p", "--",
               "sh", "-c", "echo started; exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        expect(process.stdout.readline() == b"started\n", program)
        socket.socket.shutdown(kubelet.streams[-1], socket.SHUT_RDWR)
        return process.wait(STEP_S), process.stderr.read()


def case_exec_is_cut(server):
    """WebSocket clients, which do not POST, get an error."""
    with node(server) as kubelet:
        results = [exec_that_is_cut(server, kubelet, program) for program in KUBECTLS]
    results = [(status, log) for status, log in results if b"POST" not in log]
    if not results:
        print("skipped: case_exec_is_cut, no kubectl uses WebSocket")
    for status, log in results:
        expect(status == 1 and b"ended without an exit status" in log, (status, log))


class Greeter(QuietHandler):
    def do_GET(self):  # noqa: N802
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"hello")


def case_port_forward_kubectl(server):
    """Every kubectl at hand, fifty connections at a time."""
    with node(server), ThreadingServer(("127.0.0.1", 0), Greeter) as web:
        threading.Thread(target=web.serve_forever, daemon=True).start()
        for program in KUBECTLS:
            with subprocess.Popen([program, f"--kubeconfig={server.kubeconfig}", "port-forward", "p", f":{web.server_port}"],
                                  stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as forward:
                try:
                    port = int(forward.stdout.readline().split(" -> ")[0].split(":")[1])
                    threading.Thread(target=forward.stdout.read, daemon=True).start()
                    with concurrent.futures.ThreadPoolExecutor(50) as pool:
                        answers = set(pool.map(lambda _, port=port: answer_of(port), range(100)))
                finally:
                    forward.terminate()
            expect(answers == {b"hello"}, (program, answers))
        web.shutdown()


def answer_of(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    connection.request("GET", "/")
    return connection.getresponse().read()
