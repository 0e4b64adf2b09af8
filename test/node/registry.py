"""A registry that lets anybody, or only one user, read its images: as much of the distribution API as a runtime needs to pull."""
import base64
import http.server
import json
import tarfile
import threading

ACCEPTED = "application/vnd.oci.image.manifest.v1+json"


class Registry(http.server.ThreadingHTTPServer):
    """Serves an archive of images.write_images whose names begin with HOST:PORT/."""

    daemon_threads = True

    def __init__(self, archive: str, port: int, user: str = "", password: str | None = "", address: str = "127.0.0.1") -> None:
        """`password` None: any."""
        super().__init__((address, port), _Handler)
        self.user, self.password = user, password
        self.blobs: dict[str, bytes] = {}
        self.tags: dict[str, str] = {}
        self.pulls: list[str] = []  # the manifests that were asked for
        self.logins: set[str] = set()  # the Authorization of each request; "" for none
        with tarfile.open(archive) as tar:
            for member in tar.getmembers():
                file = tar.extractfile(member)
                if file is not None:
                    self.blobs["sha256:" + member.name.rsplit("/", 1)[-1]] = file.read()
        for manifest in json.loads(self.blobs["sha256:index.json"])["manifests"]:
            path, tag = manifest["annotations"]["io.containerd.image.name"].split("/", 1)[1].rsplit(":", 1)
            self.tags[f"{path}/manifests/{tag}"] = manifest["digest"]

    def __enter__(self) -> "Registry":
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Registry

    def log_message(self, format: str, *args: object) -> None:  # pylint: disable=redefined-builtin
        pass

    def _answer(self, code: int, body: bytes = b"", **fields: str) -> None:
        self.send_response(code)
        for name, value in fields.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def _is_allowed(self) -> bool:
        user, _, password = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode().partition(":")
        return not self.server.user or (user == self.server.user and self.server.password in (None, password))

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        path = self.path.split("?")[0].removeprefix("/v2/")
        digest = self.server.tags.get(path, path.rsplit("/", 1)[-1])
        self.server.logins.add(self.headers.get("Authorization", ""))
        if not self._is_allowed():
            self._answer(401, WWW_Authenticate='Basic realm="images"')
        elif path == "" or digest not in self.server.blobs:
            self._answer(200 if path == "" else 404)
        else:
            is_manifest = "/manifests/" in path
            if path in self.server.tags:
                self.server.pulls.append(path)
            blob = self.server.blobs[digest]
            self._answer(200, blob, Docker_Content_Digest=digest,
                         Content_Type=json.loads(blob).get("mediaType", ACCEPTED) if is_manifest else "application/octet-stream")

    do_HEAD = do_GET
