"""What the kubelet passes on from the container runtime; runtimes differ in all of it."""
import base64
import contextlib
import http.client
import json
import re
import socket
import struct
import subprocess
import urllib.request
import zlib

from harness import spdy
from harness.websocket import WebSocket
from space import IMAGE, STEP_S, Skip, container, equal, slow

WEB = "echo reached >/tmp/index.html; exec httpd -f -p 80 -h /tmp"


def case_exec_and_attach(s):
    s.pod("p", container("read -r line; echo got $line", stdin=True), restartPolicy="Never")
    s.wait_ready("p")
    equal(s.kubectl("exec", "-i", "p", "--", "cat", stdin="in\n"), "in\n")
    equal("exit code 3" in s.exec("p", "exit 3", check=False), True)
    s.kubectl("attach", "-i", "p", stdin="this\n")
    s.wait_phase("p", "Succeeded")
    equal(s.logs("p"), "got this\n")


@slow  # the runtime waits only 30 s for the streams, which a busy machine may exceed
def case_overtaken_exec(s):
    """Another command starts first and leaves input unread. The kubelet takes it for this call's, and pauses this call's input."""
    s.pod("p", container("exec sleep 1000"))
    s.wait_ready("p")
    with contextlib.closing(http.client.HTTPSConnection(s.api.address, context=s.api.context, timeout=STEP_S)) as link:
        link.request("POST", f"{s.path}/pods/p/exec?command=cat&stdin=true&stdout=true", headers={
            "Connection": "Upgrade", "Upgrade": "SPDY/3.1", "X-Stream-Protocol-Version": "v4.channel.k8s.io"})
        equal(link.getresponse().status, 101)
        s.kubectl("exec", "-i", "p", "--", "head", "-c", "1000000", stdin="x" * 8000000, check=False)
        deflate = zlib.compressobj(zdict=spdy.DICTIONARY)
        for number, kind in (1, b"error"), (3, b"stdin"), (5, b"stdout"):  # the command starts once it has its streams
            block = deflate.compress(struct.pack(">II10sI", 1, 10, b"streamtype", len(kind)) + kind)
            block = struct.pack(">I6x", number) + block + deflate.flush(zlib.Z_SYNC_FLUSH)
            link.sock.sendall(struct.pack(">HHI", 0x8003, spdy.SYN_STREAM, len(block)) + block)
        with link.sock.makefile("rb") as frames:
            def receive():
                first, second = struct.unpack(">II", frames.read(8))
                return first, frames.read(second & 0xffffff)

            equal([receive()[0] & 0xffff for _ in range(3)], [spdy.SYN_REPLY] * 3)
            link.sock.sendall(struct.pack(">II", 3, 1) + b"!")
            equal(next(data for number, data in iter(receive, None) if number == 5), b"!")


@contextlib.contextmanager
def forwarding(s, script):
    """Yields kubectl and its local port, for port 80 of a new pod."""
    s.pod("p", container(script, readinessProbe={"tcpSocket": {"port": 80}, "periodSeconds": 1}))
    s.wait_ready("p")
    command = [*s.cluster.kubectl.command, f"--namespace={s.name}", "port-forward", "--address=127.0.0.1", "p", ":80"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as forward:
        try:
            yield forward, int(re.search(r"127\.0\.0\.1:(\d+)", forward.stdout.readline())[1])
        finally:
            forward.kill()


def case_port_forward(s):
    with forwarding(s, WEB) as (_, port):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/", timeout=60) as answer:
            equal(answer.read(), b"reached\n")


def case_port_forward_after_reset(s):
    """The server closes each connection with unread data, which resets it. Once the pod is gone, kubectl still has to end."""
    def ask(port):
        with socket.create_connection(("127.0.0.1", port), STEP_S) as link:
            link.sendall(b"ab")
            return b"".join(iter(lambda: link.recv(9), b""))

    if s.is_upstream:
        raise Skip("with Kubernetes' kubelet, one reset ends the session")
    with forwarding(s, "exec nc -ll -p 80 -e dd bs=1 count=1 status=none") as (forward, port):
        equal([ask(port) for _ in range(3)], [b"a"] * 3)
        s.delete("pods/p")
        s.wait_gone("pods/p")
        with contextlib.suppress(OSError):
            ask(port)
        equal(forward.wait(STEP_S), 1)


def case_tail_of_busy_log(s):
    s.pod("p", container("while :; do echo a line; done", resources={"limits": {"cpu": "100m"}}))
    s.wait_ready("p")
    s.wait(lambda: s.api.must("GET", f"{s.path}/pods/p/log?limitBytes=70").count("\n") == 10, "ten lines")
    for lines in [0, 1, 3] * 10:
        assert len(s.api.must("GET", f"{s.path}/pods/p/log?tailLines={lines}").splitlines()) <= lines
    s.delete("pods/p")


def case_binary_value_of_variable(s):
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet does not name the variable")
    s.create("secrets", {"metadata": {"name": "s"}, "data": {name: base64.b64encode(value).decode() for name, value in (
        ("TEXT", "gr\u00fc\u00df \ufffd\t\x7f".encode()), ("BINARY", b"a\xff\xfeb"))}})
    shown = s.output("p", container('printf %s "$TEXT" | base64', envFrom=[{"secretRef": {"name": "s"}}]))
    equal(shown.strip(), s.get("secrets/s")["data"]["TEXT"])
    s.wait_event("p", "InvalidEnvironmentVariableValue", "variable BINARY is not valid UTF-8")
    assert not any("TEXT" in event["message"] for event in s.events("p"))


@contextlib.contextmanager
def websockets(s):
    """Yields a function that opens a WebSocket to a subresource of the pod p."""
    command = [*s.cluster.kubectl.command, "proxy", "--port=0", "--reject-paths=^$"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as proxy:
        try:
            port = int(proxy.stdout.readline().rsplit(":", 1)[1])
            yield lambda path, protocol: WebSocket(port, f"/api/v1/namespaces/{s.name}/pods/p/{path}", protocol)
        finally:
            proxy.kill()


def read_channels(link, wanted):
    """Reads a base64 protocol until each channel has delivered what is wanted of it."""
    equal(link.status, 101)
    seen = dict.fromkeys("01234", b"")
    while not all(text in seen[channel] for channel, text in wanted.items()):
        message = link.receive()
        assert message is not None, seen
        seen[message[0]] += base64.b64decode(message[1:])


def case_websocket_clients(s):
    script = "echo other >/tmp/other; httpd -p 81 -h /tmp; " + WEB
    s.pod("p", container(script, readinessProbe={"tcpSocket": {"port": 80}, "periodSeconds": 1}))
    s.wait_ready("p")
    protocol = "v4.base64.channel.k8s.io"
    with websockets(s) as connect:
        with connect("exec?command=sh&stdin=True&stdout=True&stderr=True&tty=True", protocol) as link:
            link.send("0" + base64.b64encode(b"echo $((6 * 7))\n").decode())
            read_channels(link, {"1": b"42"})
        for ports in ("80,81", "80&ports=81"):
            with connect(f"portforward?ports={ports}", protocol) as link:
                for channel, page in (("0", b"/"), ("2", b"/other")):
                    link.send(channel + base64.b64encode(b"GET %s HTTP/1.0\r\n\r\n" % page).decode())
                read_channels(link, {"0": b"reached", "2": b"other", "3": bytes([81, 0])})
        for path in ("portforward", "portforward?ports=80,0", "portforward?ports=65536", "exec?command=sh"):
            with connect(path, protocol) as link:
                equal((path, link.status), (path, 400))


def case_usage_and_images(s):
    node = s.cluster.nodes[0]

    def usage():
        summary = json.loads(s.api.must("GET", f"/api/v1/nodes/{node}/proxy/stats/summary"))
        found = [one for pod in summary["pods"] if pod["podRef"]["namespace"] == s.name for one in pod["containers"]]
        return found and found[0].get("memory", {}).get("workingSetBytes") and (found[0], summary["node"])

    s.pod("p", container("sleep 1000"), nodeName=node)
    s.wait_ready("p")
    one, whole = s.wait(usage, "the container's usage")
    equal((one["cpu"]["usageCoreNanoSeconds"] > 0, whole["runtime"]["imageFs"]["capacityBytes"] > 0), (True, True))
    status = s.container_status("p")
    equal((status["image"], status["containerID"].split("://")[0]), (IMAGE, s.runtime))
    s.wait(lambda: IMAGE in str(json.loads(s.api.must("GET", f"/api/v1/nodes/{node}"))["status"]["images"]), "the node's images")


def case_node_logs(s):
    """Through the API server, as `kubectl get --raw` asks. Kubernetes' kubelet passes this case too."""
    node, top = s.cluster.nodes[0], f"/var/log/{s.name}"
    s.cluster.on_node(f"mkdir -p {top}/dir; echo line >'{top}/a <b>'; ln -s '{top}/a <b>' {top}/link")
    for logs in (f"/api/v1/nodes/{node}/proxy/logs", f"/api/v1/nodes/{node}:10250/proxy/logs"):
        assert f'<a href="{s.name}/">{s.name}/</a>' in s.api.must("GET", f"{logs}/")
        equal(s.api.must("GET", f"{logs}/{s.name}/").split("<pre>")[1],
              '\n<a href="a%20%3Cb%3E">a &lt;b&gt;</a>\n<a href="dir/">dir/</a>\n<a href="link">link</a>\n</pre>\n')
        equal([s.api("GET", f"{logs}/{s.name}/{name}") for name in ("a%20%3Cb%3E", "link", "missing")],
              [(200, "line\n"), (200, "line\n"), (404, "404 page not found\n")])
        equal(s.api("GET", f"{logs}/{s.name}/dir")[0], 301)
    s.cluster.on_node(f"rm -r {top}")


def case_exec_with_many_arguments(s):
    s.pod("p", container("exec sleep 1000"))
    s.wait_ready("p")
    words = [str(number) for number in range(500)]
    equal(s.kubectl("exec", "p", "--", "echo", *words).split(), words)
