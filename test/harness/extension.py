"""An extension API server: it serves flunders of wardle.example.com/v1alpha1 and the pages of a test, and keeps who asked
for what."""
import contextlib
import json
import ssl
import subprocess
import threading
from collections.abc import Iterator

from harness.https_server import QuietHandler, ThreadingServer

GROUP = "wardle.example.com"
VERBS = ["create", "delete", "get", "list", "watch"]
RESOURCES = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": f"{GROUP}/v1alpha1", "resources": [
    {"name": "flunders", "singularName": "flunder", "namespaced": True, "kind": "Flunder", "verbs": VERBS, "shortNames": ["fl"]},
    {"name": "flunders/status", "singularName": "", "namespaced": True, "kind": "Flunder", "verbs": ["get"]}]}


def openapi(**spec: dict) -> dict:
    """What /openapi/v2 answers: flunders with these fields, and something that is nobody's business."""
    about = [{"group": GROUP, "version": "v1alpha1", "kind": "Flunder"}]
    flunder, meta = "com.example.wardle.v1alpha1.Flunder", "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"
    body = {"name": "body", "in": "body", "required": True, "schema": {"$ref": f"#/definitions/{flunder}"}}
    validation = {"name": "fieldValidation", "in": "query", "type": "string", "uniqueItems": True, "description": "How strict."}
    operation = {"consumes": ["application/json"], "produces": ["application/json"], "schemes": ["https"],
                 "parameters": [body, validation], "x-kubernetes-action": "post", "x-kubernetes-group-version-kind": about[0],
                 "responses": {"200": {"description": "OK", "schema": {"$ref": f"#/definitions/{flunder}"}}}}
    return {"swagger": "2.0", "info": {"title": "wardle", "version": "v1"},
            "paths": {f"/apis/{GROUP}/v1alpha1/namespaces/{{namespace}}/flunders": {"post": operation}, "/version/": {"get": {}}},
            "definitions": {
                flunder: {"type": "object", "description": "Flunder is what wardle has.", "x-kubernetes-group-version-kind": about,
                          "properties": {"apiVersion": {"type": "string"}, "kind": {"type": "string"},
                                         "metadata": {"$ref": f"#/definitions/{meta}"},
                                         "spec": {"$ref": f"#/definitions/{flunder}Spec"}}},
                f"{flunder}Spec": {"type": "object", "description": "What it shall be.", "properties": spec},
                meta: {"type": "object", "description": "An older one."},
                "com.example.wardle.Unused": {"type": "object"}}}


class Extension:
    """Listens at `address`; asks for certificates that `authorities` has signed."""

    def __init__(self, folder: str, address: str, authorities: str) -> None:
        self.seen: list[tuple[str, str, dict[str, str], str]] = []
        self.pages: dict[str, dict] = {}  # path without query -> answer
        self.events = threading.Event()
        self.answers_checks = threading.Event()
        self.answers_checks.set()
        self.checks_to_fail = 0
        key, certificate = f"{folder}/extension.key", f"{folder}/extension.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days",
                        "2", "-subj", "/CN=extension", "-addext", "subjectAltName=DNS:wardle.default.svc",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        with open(certificate, "rb") as f:
            self.certificate = f.read()
        outer = self

        class Handler(QuietHandler):
            protocol_version = "HTTP/1.1"

            def answer(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode()
                outer.seen.append((self.command, self.path, dict(self.headers), body))
                path = self.path.split("?")[0]
                if path in outer.pages:
                    self.say(outer.pages[path])
                elif path == f"/apis/{GROUP}/v1alpha1" and outer.checks_to_fail:
                    outer.checks_to_fail -= 1
                    self.say({}, 500)
                elif path == f"/apis/{GROUP}/v1alpha1":
                    outer.answers_checks.wait(30)
                    with contextlib.suppress(OSError):  # the API server may have given up meanwhile
                        self.say(RESOURCES)
                elif path.endswith("/moved"):
                    self.send_response(302)
                    self.send_header("Location", f"https://{address}:{outer.port}/")
                    self.send_header("Content-Length", "0")
                    self.end_headers()
                elif "watch=" in self.path:
                    self.follow()
                elif path.endswith("/flunders"):
                    self.say(json.loads(body) if body else {"kind": "FlunderList", "apiVersion": f"{GROUP}/v1alpha1",
                                                            "metadata": {"resourceVersion": "1"}, "items": []})
                else:
                    self.say({"kind": "Status", "status": "Failure", "code": 418, "message": "no such flunder"}, 418)

            do_GET = do_POST = do_DELETE = answer  # noqa: N815  # pylint: disable=invalid-name

            def follow(self) -> None:
                """One event, and a second one when the test says so."""
                self.send_response(200)
                self.send_header("Content-Type", "application/json")
                self.send_header("Connection", "close")
                self.end_headers()
                for name in "one", "two":
                    event = {"type": "ADDED", "object": {"kind": "Flunder", "metadata": {"name": name}}}
                    self.wfile.write(json.dumps(event).encode() + b"\n")
                    self.wfile.flush()
                    outer.events.wait(30)

        self.server = ThreadingServer((address, 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        context.load_verify_locations(authorities)
        context.verify_mode = ssl.CERT_REQUIRED
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.events.set()
        self.answers_checks.set()
        self.server.shutdown()
        self.server.server_close()


@contextlib.contextmanager
def extension(folder: str, address: str, authorities: str) -> Iterator[Extension]:
    server = Extension(folder, address, authorities)
    try:
        yield server
    finally:
        server.close()
