"""A registry on loopback that serves the images of archives."""
import base64
import contextlib
import http.server
import json
import ssl
import tarfile
import threading
from typing import Iterator


@contextlib.contextmanager
def serve(port: int, archive: str, login: str = "", pair: tuple[str, str] | None = None,
          address: str = "127.0.0.1") -> Iterator[None]:
    """Every name and tag leads to the first image of `archive`. `login` is USER:PASSWORD, and `pair` the files for HTTPS."""
    with tarfile.open(archive) as tar:
        files = {member.name: file.read() for member in tar if (file := tar.extractfile(member))}
    image = json.loads(files["index.json"])["manifests"][0]

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            wanted = self.path.split("?")[0].rsplit("/", 1)[1]
            digest = wanted if wanted.startswith("sha256:") else image["digest"]
            is_allowed = not login or self.headers["Authorization"] == f"Basic {base64.b64encode(login.encode()).decode()}"
            body = files[f"blobs/{digest.replace(':', '/')}"] if is_allowed else b""
            self.send_response(200 if is_allowed else 401)
            self.send_header("WWW-Authenticate", 'Basic realm="test"')
            self.send_header("Content-Type", image["mediaType"])
            self.send_header("Docker-Content-Digest", digest)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body)

        do_HEAD = do_GET

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer((address, port), Handler) as server:
        if pair:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*pair)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
