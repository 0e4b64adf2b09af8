"""A small kubelet for tests: HTTPS on loopback, logs, and streams whose commands are processes of this machine."""
import http.server
import os
import queue
import socketserver
import ssl
import subprocess
import threading
import urllib.parse

from harness.https_server import QuietHandler
from harness.spdy import Session


class Kubelet:
    """A context manager. `pki` has the cluster's CA, which signs the kubelet's certificate and its client's.

    `logs` are texts by container, `more` queues of what follows them (None: the end), `asked` the requests that came,
    `pages` functions that answer a path with a text, `streams` the sockets of SPDY sessions."""

    def __init__(self, pki, folder, address="127.0.0.1"):
        name = f"{folder}/kubelet"
        with open(f"{name}.ext", "w", encoding="ascii") as f:
            f.write(f"extendedKeyUsage=serverAuth\nsubjectAltName=IP:{address}\n")
        self._run("req", "-new", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-keyout", f"{name}.key",
                  "-subj", "/O=system:nodes/CN=system:node:n", "-out", f"{name}.csr")
        self._run("x509", "-req", "-days", "2", "-in", f"{name}.csr", "-out", f"{name}.crt", "-CA", f"{pki}/ca.crt", "-CAkey",
                  f"{pki}/ca.key", "-CAserial", f"{name}.srl", "-CAcreateserial", "-extfile", f"{name}.ext")
        self.logs = {}
        self.more = {}
        self.asked = []
        self.pages = {}
        self.streams = []
        self.server = _Server((address, 0), _Handler)
        self.server.kubelet = self
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{pki}/ca.crt")
        context.load_cert_chain(f"{name}.crt", f"{name}.key")
        context.verify_mode = ssl.CERT_REQUIRED
        self.server.tls = context
        self.port = self.server.server_address[1]
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)

    @staticmethod
    def _run(*command):
        subprocess.run(["openssl", *command], check=True, capture_output=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, kind, value, trace):
        for lines in self.more.values():
            lines.put(None)
        self.server.shutdown()
        self.server.server_close()

    def follow(self, container):
        """What is put into the queue is written to who follows the container's log."""
        return self.more.setdefault(container, queue.Queue())


class _Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
    daemon_threads = True
    request_queue_size = 100

    def finish_request(self, request, client_address):
        with self.tls.wrap_socket(request, server_side=True) as connection:
            super().finish_request(connection, client_address)

    def handle_error(self, request, client_address):
        """Clients that go are part of the tests."""


class _Handler(QuietHandler):
    protocol_version = "HTTP/1.1"

    def _answer(self, code, text, fields=()):
        data = text.encode()
        self.send_response(code)
        for name, value in (("Content-Length", str(len(data))), *fields):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data if self.command != "HEAD" else b"")

    def _handle(self):
        url = urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        kubelet = self.server.kubelet
        kubelet.asked.append((self.command, self.path, {k.lower(): v for k, v in self.headers.items()}, body))
        what = url.path.split("/")[1]
        options = urllib.parse.parse_qs(url.query)
        if url.path in kubelet.pages:
            self._answer(200, kubelet.pages[url.path]())
        elif what == "containerLogs":
            self._log(url.path.split("/")[-1], options)
        elif what in ("exec", "attach", "portForward"):
            self._stream(what, options)
        elif what == "echo" and "Upgrade" in self.headers:
            self._echo()
        elif what == "raw":
            self.connection.sendall(options["response"][0].encode())
            self.close_connection = True
        elif what == "moved":
            self._answer(302, "", [("Location", options["to"][0])])
        elif what == "page":
            self._answer(200, '<a href="/x">', [("Content-Type", "text/html; charset=utf-8")])
        else:
            self._answer(200, f"{self.command} {self.path} {body.decode()}", [("X-Kubelet", "yes")])

    do_GET = do_POST = do_PUT = do_HEAD = do_DELETE = do_PATCH = do_OPTIONS = _handle  # noqa: N815

    def _log(self, container, options):
        kubelet = self.server.kubelet
        if container not in kubelet.logs:
            self._answer(400, f'container "{container}" in pod "p" is waiting to start: ContainerCreating')
            return
        lines = kubelet.follow(container)
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self._chunk(kubelet.logs[container])
        while "follow" in options:
            line = lines.get()
            if line is None:
                break
            self._chunk(line)
        self._chunk(b"")

    def _chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))

    def _upgrade(self, protocol, *fields):
        self.send_response(101)
        for name, value in (("Connection", "Upgrade"), ("Upgrade", protocol), *fields):
            self.send_header(name, value)
        self.end_headers()
        self.close_connection = True

    def _echo(self):
        self._upgrade("echo")
        while data := self.connection.recv(65536):
            self.connection.sendall(data)

    def _stream(self, what, options):
        offered = self.headers.get_all("X-Stream-Protocol-Version") or []
        offered = [version.strip() for line in offered for version in line.split(",")]
        wanted = "portforward.k8s.io" if what == "portForward" else "v4.channel.k8s.io"
        if "spdy/3.1" not in self.headers.get("Upgrade", "").lower() or wanted not in offered:
            self._answer(400, "unable to upgrade: missing upgrade headers in request")
            return
        self._upgrade("SPDY/3.1", ("X-Stream-Protocol-Version", wanted))
        self.server.kubelet.streams.append(self.connection)
        session = Session(self.connection)
        if what == "portForward":
            session.forward()
        else:
            session.run(options.get("command", ["cat"]), set(options) & {"input", "output", "error", "tty"}, os.environ)
