"""S3-compatible stores on a lab's client: a small one of our own, and SeaweedFS."""
import base64
import calendar
import contextlib
import hashlib
import hmac
import html
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Iterator

from cluster.cluster import eventually
from cluster.machines import CLIENT, Lab
from harness.authority import Authority
from harness.https_server import QuietHandler, ThreadingServer
from harness.runner import Skip

ACCESS_KEY, SECRET_KEY, REGION = "tester", "very/secret+key", "lab-1"
CREDENTIALS = f"AWS_ACCESS_KEY_ID={ACCESS_KEY}\nAWS_SECRET_ACCESS_KEY={SECRET_KEY}\n"
ENDPOINT, PLAIN_ENDPOINT = f"https://{CLIENT}:8443", f"http://{CLIENT}:8333"
PROXY = f"http://user:p%40ss@{CLIENT}:8443"
Answer = tuple[int, bytes, dict[str, str]]


def peer(package: str, program: str) -> str:
    if path := shutil.which(program, path=f"{os.environ.get('PEERS', '')}/{package}/bin:{os.environ['PATH']}"):
        return path
    raise Skip(f"{program} is neither in $PEERS/{package}/bin nor in the PATH")


def xml(root: str, *elements: tuple[str, str], code: int = 200) -> Answer:
    return code, f"<{root}>{''.join(f'<{name}>{html.escape(text)}</{name}>' for name, text in elements)}</{root}>".encode(), {}


class Mock(ThreadingServer):
    """It can only be reached through PROXY, which it plays too."""

    def __init__(self, lab: Lab, authority: Authority) -> None:
        with lab.as_client():
            super().__init__((CLIENT, 8443), Handler)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(*authority.issue("store", f"IP:{CLIENT}"))
        self.objects: dict[str, bytes] = {}
        self.uploads: dict[str, dict[str, bytes]] = {}
        self.part_errors: list[tuple[int, str]] = []  # the statuses and codes for the next parts
        self.clock_ahead_s = 0
        self.hangs_on = ""  # a part of a request line
        self.is_hanging, self.released = threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def answer(self, method: str, key: str, query: dict[str, str], body: bytes, byte_range: str) -> Answer:
        if "list-type" in query:
            keys = sorted(each for each in list(self.objects) if each > query.get("continuation-token", "") and
                          re.fullmatch(re.escape(query["prefix"]) + "[^/]*", each))
            more = [("IsTruncated", "true"), ("NextContinuationToken", keys[1])] if keys[2:] else []
            return xml("ListBucketResult", *more, *(("Key", each) for each in keys[:2]))
        if "uploads" in query:
            self.uploads[key] = {}
            return xml("InitiateMultipartUploadResult", ("UploadId", key))
        if "partNumber" in query:
            if self.part_errors:
                status, code = self.part_errors.pop(0)
                return xml("Error", ("Code", code), code=status)
            tag = f'"{hashlib.sha256(body).hexdigest()}"'
            self.uploads[query["uploadId"]][tag] = body
            return 200, b"", {"ETag": tag}
        if "uploadId" in query:
            parts = self.uploads.pop(query["uploadId"])
            if method == "POST":
                self.objects[key] = b"".join(parts[tag] for tag in re.findall("<ETag>(.*?)</ETag>", body.decode()))
            return xml("CompleteMultipartUploadResult")
        if method == "PUT":
            self.objects[key] = body
        elif key not in self.objects:
            return xml("Error", ("Code", "NoSuchKey"), code=404)
        elif method == "DELETE":
            del self.objects[key]
        else:
            first, last = map(int, re.findall(r"\d+", byte_range))
            data = self.objects[key][first:last + 1]
            return 206, data, {"Content-Range": f"bytes {first}-{first + len(data) - 1}/{len(self.objects[key])}"}
        return 200, b"", {}


class Handler(QuietHandler):
    server: Mock

    def do_CONNECT(self) -> None:
        if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(b"user:p@ss").decode():
            self.say(b"", 407)
            return
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        with contextlib.suppress(OSError), self.server.tls.wrap_socket(self.connection, server_side=True) as inner:
            Handler(inner, self.client_address, self.server)

    def date_time_string(self, timestamp: float | None = None) -> str:
        return super().date_time_string(time.time() + self.server.clock_ahead_s)

    def is_signed(self, path: str, query: dict[str, str], body: bytes) -> bool:
        given, now = dict(re.findall(r"(\w+)=([^,]+)", self.headers["Authorization"])), self.headers["x-amz-date"]
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        request = "\n".join([self.command, urllib.parse.quote(path),
                             urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote),
                             *(f"{name}:{self.headers[name]}" for name in sorted(given["SignedHeaders"].split(";"))), "",
                             given["SignedHeaders"], hashlib.sha256(body).hexdigest()])
        key = f"AWS4{SECRET_KEY}".encode()
        for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"):
            key = hmac.digest(key, text.encode(), "sha256")
        return (given["Credential"], given["Signature"]) == (f"{ACCESS_KEY}/{scope}", key.hex())

    def do_GET(self) -> None:
        url, body = urllib.parse.urlsplit(self.path), self.rfile.read(int(self.headers["Content-Length"]))
        path, query = urllib.parse.unquote(url.path), dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        if self.server.hangs_on and self.server.hangs_on in self.requestline:
            self.server.is_hanging.set()
            self.server.released.wait()
            return
        code, data, fields = xml("Error", ("Code", "SignatureDoesNotMatch"), code=403)
        signed_at = calendar.timegm(time.strptime(self.headers["x-amz-date"], "%Y%m%dT%H%M%SZ"))
        if abs(time.time() + self.server.clock_ahead_s - signed_at) > 15 * 60:
            code, data, fields = xml("Error", ("Code", "RequestTimeTooSkewed"), code=403)
        elif self.is_signed(path, query, body):
            code, data, fields = self.server.answer(self.command, path.removeprefix("/bucket/"), query, body, self.headers["Range"])
        self.send_response(code)
        for name, value in {**fields, "Content-Length": str(len(data))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_PUT = do_POST = do_DELETE = do_GET


@contextlib.contextmanager
def mock(lab: Lab, authority: Authority) -> Iterator[Mock]:
    with Mock(lab, authority) as store:
        try:
            yield store
        finally:
            store.released.set()
            store.shutdown()


@contextlib.contextmanager
def seaweedfs(lab: Lab, authority: Authority) -> Iterator[None]:
    """With the bucket "bucket"."""
    weed, folder = [*lab.on_client(), peer("seaweedfs", "weed")], pathlib.Path(lab.folder, "seaweedfs")
    certificate, key = authority.issue("store", f"IP:{CLIENT}")
    folder.mkdir()
    (folder / "users.json").write_text(json.dumps({"identities": [{
        "name": "tester", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
        "actions": ["Read", "Write", "List"]}]}))
    with open(folder / "log", "wb") as log, subprocess.Popen(
            [*weed, "-logtostderr", "server", "-master.telemetry=false", f"-ip={CLIENT}", "-dir=.", "-master.volumeSizeLimitMB=200",
             "-volume.max=20", "-s3", "-s3.config=users.json", "-s3.port.https=8443", f"-s3.cert.file={certificate}",
             f"-s3.key.file={key}", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"],
            cwd=folder, stdout=log, stderr=log) as server:
        try:
            eventually(lambda: lab.connect(CLIENT, 8443, 1).close(), 180)
            subprocess.run([*weed, "-logtostderr", "shell", f"-master={CLIENT}:9333", f"-filer={CLIENT}:8888"], check=True,
                           input=b"s3.bucket.create -name bucket\n", stdout=log, stderr=log, timeout=180)
            yield
        finally:
            server.kill()
