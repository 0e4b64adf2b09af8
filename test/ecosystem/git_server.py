"""A Git repository that the lab's client serves over HTTP."""
import http.server
import pathlib
import subprocess
import threading

from cluster.machines import CLIENT
from trial import Trial

URL = f"http://{CLIENT}:8080/repository"


def serve(t: Trial) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self, kind: str, prefix: bytes, *flags: str) -> None:
            done = subprocess.run(["git", "upload-pack", "--stateless-rpc", *flags, f"{t.cluster.lab.folder}/repository"],
                                  input=self.rfile.read(int(self.headers["Content-Length"] or 0)), capture_output=True, check=False)
            self.send_response(200)
            self.send_header("Content-Type", f"application/x-git-upload-pack-{kind}")
            self.end_headers()
            self.wfile.write(prefix + done.stdout)

        def do_GET(self) -> None:
            self.answer("advertisement", b"001e# service=git-upload-pack\n0000", "--advertise-refs")

        def do_POST(self) -> None:
            self.answer("result", b"")

        def log_message(self, *_: object) -> None:
            pass

    t.on_client("git", "init", "--initial-branch=master", "repository")
    with t.cluster.lab.as_client():
        server = t.enter_context(http.server.ThreadingHTTPServer((CLIENT, 8080), Handler))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.callback(server.shutdown)


def commit(t: Trial, manifest: str) -> None:
    pathlib.Path(t.cluster.lab.folder, "repository/app.yaml").write_text(manifest, encoding="utf-8")
    t.on_client("sh", "-ec", "cd repository; git add .; git -c user.name=a -c user.email=a@lab.test commit --message=change")
