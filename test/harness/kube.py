"""A kube-apiserver as a process on loopback, and a small client of its HTTPS API."""
import base64
import contextlib
import glob
import http.client
import json
import os
import shutil
import signal
import ssl
import subprocess
import tempfile

from harness.processes import free_ports, wait_until

STEP_S = float(os.environ.get("KEELSON_STEP_S", "30"))
# Schedulers and controller managers of tests run several at a time: those have no port but where a flag says so.
os.environ["KEELSON_SCHEDULER_SECURE_PORT"] = os.environ["KEELSON_CONTROLLER_MANAGER_SECURE_PORT"] = "0"
os.environ["KEELSON_APISERVER_SCHEDULER_HEALTH_PORT"] = os.environ["KEELSON_APISERVER_CONTROLLER_MANAGER_HEALTH_PORT"] = "0"
JSON_TYPES = ("application/json", "application/jwk-set+json")


def kubectls():
    """The kubectl of the PATH, its other versions where they stand beside it, and the one that KEELSON_OLD_KUBECTL names."""
    first = shutil.which("kubectl")
    others = sorted(glob.glob(f"{os.path.dirname(os.path.realpath(first))}/kubectl.[0-9]*")) if first else []
    return [program for program in (first, *others, os.environ.get("KEELSON_OLD_KUBECTL")) if program]


def signing_request(subject, key=os.devnull):
    """A request for a certificate (PEM) as a CertificateSigningRequest has it; its new key goes to the file `key`."""
    text = subprocess.run(["openssl", "req", "-new", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                           "-keyout", key, "-subj", subject], check=True, capture_output=True).stdout
    return base64.b64encode(text).decode()


def make_client(pki, name, group=None):
    """The identity `name` in the folder `pki`, as ApiServer.connect takes it: a user in one group or none."""
    subject = f"/O={group}/CN={name}" if group else f"/CN={name}"
    request = base64.b64decode(signing_request(subject, f"{pki}/{name}.key"))
    subprocess.run(["openssl", "x509", "-req", "-days", "2", "-CA", f"{pki}/ca.crt", "-CAkey", f"{pki}/ca.key",
                    "-set_serial", "0x" + os.urandom(8).hex(), "-out", f"{pki}/{name}.crt"],
                   input=request, check=True, capture_output=True)


class ApiServer:
    """The same object is started again after a kill, on the same data.

    Nobody makes service accounts for it, so pods do without, unless `flags` are others."""

    def __init__(self, binary, store=None, flags=("--disable-admission-plugins", "ServiceAccount")):
        self.binary = binary
        self.flags = list(flags)  # further ones, from the next start on
        self.version = None  # the emulated one
        self.folder = tempfile.mkdtemp(prefix="keelson-test-")
        self.store = store or f"embedded:{self.folder}/store"
        self.pki = f"{self.folder}/pki"
        self.kubeconfig = f"{self.folder}/kubeconfig"
        self.port = free_ports(1)[0]
        self.log = f"{self.folder}/log"
        self.process = None

    def launch(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.kubeconfig)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [self.binary, "--store", self.store, "--cert-dir", self.pki, "--bind-address", "127.0.0.1",
                 "--secure-port", str(self.port), "--write-kubeconfig", self.kubeconfig,
                 *([f"--emulated-version={self.version}"] if self.version else []), *self.flags],
                stdout=log, stderr=log)

    def start(self):
        self.launch()
        wait_until(self._serves, 2 * STEP_S, "the API server serving")
        return self

    def _serves(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the API server ended with {self.process.returncode}:\n{self.log_text()}")
        return os.path.exists(self.kubeconfig)

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait(STEP_S)

    def stop(self):
        """SIGTERM; a sanitizer's report makes the exit status, and so the test, fail."""
        self.process.send_signal(signal.SIGTERM)
        status = self.process.wait(STEP_S * 2)
        if status != 0:
            raise AssertionError(f"the API server ended with {status}:\n{self.log_text()}")

    def remove(self):
        if self.process is not None and self.process.poll() is None:
            self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def log_text(self):
        with open(self.log, errors="replace") as f:
            return f.read()[-4000:]

    def connect(self, identity="admin", timeout_s=STEP_S):
        """A connection of its own; `identity` None: without a certificate."""
        context = ssl.create_default_context(cafile=f"{self.pki}/ca.crt")
        if identity:
            context.load_cert_chain(f"{self.pki}/{identity}.crt", f"{self.pki}/{identity}.key")
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=timeout_s)

    def call(self, method, path, body=None, content_type="application/json", identity="admin", headers=None):
        """(status code, decoded body)"""
        connection = self.connect(identity)
        if body is not None and not isinstance(body, (str, bytes)):
            body = json.dumps(body)
        connection.request(method, path, body, {"Content-Type": content_type, **(headers or {})})
        response = connection.getresponse()
        data = response.read()
        connection.close()
        kind = response.headers.get("Content-Type", "")
        return response.status, json.loads(data) if kind.startswith(JSON_TYPES) else data.decode()

    def watch(self, path, accept="application/json", timeout_s=STEP_S):
        return Watch(self, path, accept, timeout_s)


class Watch:
    """Events of a watch, one by one."""

    def __init__(self, server, path, accept="application/json", timeout_s=STEP_S):
        self.connection = server.connect(timeout_s=timeout_s)
        self.connection.request("GET", path, headers={"Accept": accept})
        self.response = self.connection.getresponse()
        if self.response.status != 200:
            raise AssertionError(f"{path}: {self.response.status} {self.response.read()}")

    def next(self):
        """The next event, or None when the server has ended the watch."""
        line = self.response.readline()
        return json.loads(line) if line else None

    def close(self):
        self.connection.close()
