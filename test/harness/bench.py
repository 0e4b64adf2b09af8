"""Single programs beside an API server, with files of their own."""
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile

from harness.files import write_file
from harness.kube import STEP_S, unverified
from harness.processes import complaint, wait_until


class Bench:
    """What one case starts and writes. `name` is this one's alone."""

    def __init__(self, binaries, server):
        self.binaries, self.server = binaries, server
        self.folder = tempfile.mkdtemp(prefix="keelson-test-")
        self.name = "n" + os.urandom(4).hex()
        self.running = []

    def write(self, name, content):
        """Returns the path. What is no text becomes JSON."""
        path = f"{self.folder}/{name}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        return write_file(path, content if isinstance(content, str) else json.dumps(content))

    def start(self, program, *flags, wrapper=()):
        with open(f"{self.folder}/log", "ab") as log:
            self.running.append(subprocess.Popen([*wrapper, f"{self.binaries}/{program}", *flags], stdout=log, stderr=log))
        return self.running[-1]

    def until(self, condition, what):
        """Gives up at once if a program has ended."""
        def is_so():
            assert all(process.poll() is None for process in self.running), f"a program has ended before {what}"
            return condition()

        return wait_until(is_so, STEP_S, what)

    def get(self, path):
        """The object, or {}."""
        code, answer = self.server.call("GET", path)
        return answer if code == 200 else {}

    def ended(self, process):
        """Waits for a program that ends by itself; returns its status."""
        status = process.wait(STEP_S)
        self.running.remove(process)
        return status

    def kill(self, process):
        process.kill()
        self.ended(process)

    def stop_all(self):
        for process in list(self.running):
            process.terminate()
            assert self.ended(process) == 0, f"{process.args} ended with {process.returncode}"
        assert not complaint(self.logs())

    def logs(self):
        if not os.path.exists(f"{self.folder}/log"):
            return ""
        with open(f"{self.folder}/log", encoding="utf-8", errors="replace") as f:
            return f.read()[-8000:]

    def remove(self):
        for process in self.running:
            process.kill()
            process.wait(STEP_S)
        shutil.rmtree(self.folder, ignore_errors=True)

    def certificate(self):
        """(certificate, key) of a server on 127.0.0.0/8 that has signed it itself."""
        pair = f"{self.folder}/serving.crt", f"{self.folder}/serving.key"
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-days", "2",
                        "-subj", "/CN=serving", "-out", pair[0], "-keyout", pair[1]], check=True, capture_output=True)
        return pair

    def ask(self, address, port, path, identity=None, token=None, trusted=None):
        """The status code of a GET over HTTPS. `trusted`: the certificate that the server must show."""
        context = ssl.create_default_context(cafile=trusted) if trusted else unverified()
        context.check_hostname = False
        if identity:
            context.load_cert_chain(f"{self.server.pki}/{identity}.crt", f"{self.server.pki}/{identity}.key")
        connection = http.client.HTTPSConnection(address, port, context=context, timeout=STEP_S)
        try:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
            return connection.getresponse().status
        finally:
            connection.close()


def listens(address, port):
    with socket.socket() as s:
        return s.connect_ex((address, port)) == 0
