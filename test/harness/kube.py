"""A kube-apiserver as a process on loopback, and a small client of its HTTPS API."""
import atexit
import base64
import contextlib
import functools
import glob
import http.client
import json
import os
import pathlib
import select
import shutil
import ssl
import subprocess
import tempfile
import threading

from harness.daemon import Daemon
from harness.processes import STEP_S, free_ports, output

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


def certificate_user(pair):
    """The user of a kubeconfig who has the files `pair`.crt and `pair`.key."""
    return {"client-certificate": f"{pair}.crt", "client-key": f"{pair}.key"}


def kubeconfig_for(url, authority, user):
    return {"apiVersion": "v1", "kind": "Config", "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": {"server": url, "certificate-authority": authority}}],
            "users": [{"name": "u", "user": user}]}


def unverified():
    """A TLS context that accepts any server. Unlike the default one, it does not spend time on the machine's CAs."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


@functools.cache
def _token_key():
    """The folder with an RSA key for tokens. Processes share it if KEELSON_TEST_CACHE names a folder, as it does under ctest."""
    cache = os.environ.get("KEELSON_TEST_CACHE")
    if cache and os.access(f"{cache}/token-key", os.R_OK):
        return f"{cache}/token-key"
    folder = tempfile.mkdtemp(prefix="keelson-test-", dir=cache)
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    output("openssl", "genrsa", "-out", f"{folder}/sa.key", "2048")
    output("openssl", "rsa", "-in", f"{folder}/sa.key", "-pubout", "-out", f"{folder}/sa.pub")
    if cache:
        with contextlib.suppress(OSError):  # another process was faster
            os.rename(folder, f"{cache}/token-key")
            return f"{cache}/token-key"
    return folder


def _exchange(connection, *request):
    connection.request(*request)
    response = connection.getresponse()
    return response, response.read()


class Session:
    """Requests on one connection for each thread, since a TLS handshake costs many times more than a request."""

    def __init__(self, connect, headers=None):
        self._connect = connect
        self._headers = headers or {}
        self._local = threading.local()

    def exchange(self, method, path, text, kind, headers=None):
        """The response and its body."""
        connection = vars(self._local).pop("connection", None)
        if connection is None or self._is_closed(connection):
            connection = self._connect()
        answer = _exchange(connection, method, path, text, {"Content-Type": kind, **self._headers, **(headers or {})})
        self._local.connection = connection
        return answer

    def __call__(self, method, path, body=None, kind="application/json"):
        """(status code, text)"""
        response, data = self.exchange(method, path, None if body is None else json.dumps(body), kind)
        return response.status, data.decode(errors="replace")

    def must(self, method, path, body=None, kind="application/json"):
        status, text = self(method, path, body, kind)
        if status >= 300:
            raise AssertionError(f"{method} {path}: {status} {text}")
        return text

    def close(self):
        """Closes the connections of all threads."""
        self._local = threading.local()

    @staticmethod
    def _is_closed(connection):
        if connection.sock is None:
            return True
        events = select.poll()
        events.register(connection.sock, select.POLLIN)
        return bool(events.poll(0))


class ApiServer(Daemon):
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
        self.keeps_connections = True  # for the administrator's calls
        self._session = Session(self.connect)
        self._contexts = {}
        super().__init__(f"{self.folder}/log")

    def share_token_key(self):
        """Saves the server from making that key, which takes most of its first start."""
        shutil.copytree(_token_key(), self.pki, dirs_exist_ok=True)
        return self

    def launch(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.kubeconfig)
        self.argv = [self.binary, "--store", self.store, "--cert-dir", self.pki, "--bind-address", "127.0.0.1",
                     "--secure-port", str(self.port), "--write-kubeconfig", self.kubeconfig,
                     *([f"--emulated-version={self.version}"] if self.version else []), *self.flags]
        super().launch()

    def is_ready(self):
        return os.path.exists(self.kubeconfig)

    def stop(self):
        self._session.close()  # the server would wait seconds for this side of a connection to end
        super().stop()

    def restart(self, *flags):
        """With these flags after the present ones."""
        self.stop()
        self.flags += flags
        self.start()

    def remove(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def write_kubeconfig(self, user, group=None, address="127.0.0.1"):
        """Returns its path. The user's certificate is made on the first call."""
        if not os.path.exists(f"{self.pki}/{user}.crt"):
            make_client(self.pki, user, group)
        config = kubeconfig_for(f"https://{address}:{self.port}", f"{self.pki}/ca.crt", certificate_user(f"{self.pki}/{user}"))
        with open(f"{self.folder}/{user}.conf", "w", encoding="utf-8") as file:
            json.dump(config, file)
        return file.name

    def connect(self, identity="admin", timeout_s=STEP_S):
        """A connection of its own; `identity` None: without a certificate."""
        pair = [f"{self.pki}/{identity}.crt", f"{self.pki}/{identity}.key"] if identity else []
        contents = tuple(pathlib.Path(file).read_bytes() for file in (f"{self.pki}/ca.crt", *pair))  # cases replace them
        if contents not in self._contexts:
            context = ssl.create_default_context(cafile=f"{self.pki}/ca.crt")
            if pair:
                context.load_cert_chain(*pair)
            self._contexts[contents] = context
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=self._contexts[contents], timeout=timeout_s)

    def must(self, method, path, body=None, kind=None):
        """The answer to a request that has to succeed. It always keeps its connection."""
        kind = kind or ("application/merge-patch+json" if method == "PATCH" else "application/json")
        return json.loads(self._session.must(method, path, body, kind))

    def create(self, path, body):
        code, answer = self.call("POST", path, body)
        if code != 201:
            raise AssertionError(f"POST {path}: {code} {answer}")
        return answer

    def call(self, method, path, body=None, content_type="application/json", identity="admin", headers=None):
        """(status code, decoded body)"""
        if body is not None and not isinstance(body, (str, bytes)):
            body = json.dumps(body)
        if self.keeps_connections and identity == "admin" and set(headers or ()) <= {"Accept", "User-Agent"}:
            response, data = self._session.exchange(method, path, body, content_type, headers)
        else:
            with contextlib.closing(self.connect(identity)) as connection:
                response, data = _exchange(connection, method, path, body, {"Content-Type": content_type, **(headers or {})})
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
