"""An HTTPS server for what a test makes up: webhooks, issuers. Its certificate signs itself."""
import contextlib
import http.server
import json
import ssl
import subprocess
import threading
from collections.abc import Callable

Answer = Callable[[str, str, bytes], tuple[int, dict | bytes]]


class ThreadingServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128  # Python's 5 would hold up further connections for a second, which is some webhooks' time limit


class QuietHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:  # pylint: disable=redefined-builtin
        pass

    def say(self, value: object, code: int = 200) -> None:
        """Answers with JSON. Bytes are sent as they are."""
        body = value if isinstance(value, bytes) else json.dumps(value).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class HttpsServer:
    """`answer` gets method, path and body, and gives a status and an object, or bytes that are sent as they are; each request
    in a thread of its own."""

    def __init__(self, folder: str, name: str, answer: Answer, host: str = "127.0.0.1") -> None:
        key, self.certificate = f"{folder}/{name}.key", f"{folder}/{name}.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days",
                        "2", "-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:127.0.0.1,DNS:{name}.default.svc",
                        "-keyout", key, "-out", self.certificate], check=True, capture_output=True)

        class Handler(QuietHandler):
            protocol_version = "HTTP/1.1"

            def answer(self) -> None:
                request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                code, value = answer(self.command, self.path, request)
                with contextlib.suppress(OSError):  # it may have been waited for long enough
                    self.say(value, code)

            do_GET = do_POST = answer

        self.server = ThreadingServer((host, 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.port = self.server.server_address[1]
        self.url = f"https://{host}:{self.port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
