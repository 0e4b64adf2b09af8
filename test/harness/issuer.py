"""Who knows users besides the cluster: an issuer of OpenID Connect, and webhooks that review tokens and access."""
import base64
import json
import subprocess
import time
from collections.abc import Callable

from harness.files import write_json
from harness.https_server import HttpsServer
from harness.kube import kubeconfig_for


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*args: str, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *args], input=data, check=True, capture_output=True).stdout


class Issuer(HttpsServer):
    """Publishes its keys; `sign` makes tokens with the last of them."""

    def __init__(self, folder: str, name: str = "issuer") -> None:
        self.folder, self.name = folder, name
        self.keys: dict[str, str] = {}  # files by their names, as tokens and the key set have them
        self.seen: list[str] = []
        self.keys_status = 200
        self.before: Callable[[], object] = lambda: None  # runs before each answer
        super().__init__(folder, name, self._answer)
        self.add_key("1")

    def add_key(self, key: str) -> None:
        self.keys[key] = f"{self.folder}/{self.name}-{key}.pem"
        openssl("genrsa", "-out", self.keys[key], "2048")

    def _answer(self, _method: str, path: str, _body: bytes) -> tuple[int, dict]:
        self.seen.append(path)
        self.before()
        if path == "/.well-known/openid-configuration":
            return 200, {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}
        return (self.keys_status, self.key_set()) if path == "/keys" else (404, {})

    def key_set(self) -> dict:
        return {"keys": [self._public(name) for name in self.keys]}

    def _public(self, name: str) -> dict:
        modulus = openssl("rsa", "-in", self.keys[name], "-noout", "-modulus").decode().strip().split("=")[1]
        return {"kty": "RSA", "use": "sig", "kid": name, "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}

    def sign(self, header: dict | None = None, **claims: object) -> str:
        """Good for an hour, unless `claims` say something else."""
        name, file = list(self.keys.items())[-1]
        claims = {"iss": self.url, "aud": "kubernetes", "exp": int(time.time()) + 3600, **claims}
        text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": name, **(header or {})}, claims))
        return f"{text}.{encode(openssl('dgst', '-sha256', '-sign', file, data=text.encode()))}"


def webhook_config(path: str, url: str, certificate: str) -> str:
    """Writes the kubeconfig of a webhook."""
    return write_json(path, kubeconfig_for(url, certificate, {}))


class Reviewer(HttpsServer):
    """A webhook that a kubeconfig names: `review` gets a request's spec and gives the answer's status."""

    def __init__(self, folder: str, name: str, review: Callable[[dict], dict]) -> None:
        self.review = review
        self.code = 200
        self.seen: list[dict] = []
        super().__init__(folder, name, self._answer)
        self.kubeconfig = webhook_config(f"{folder}/{name}.kubeconfig", f"{self.url}/review", self.certificate)

    def _answer(self, _method: str, path: str, body: bytes) -> tuple[int, dict]:
        question = json.loads(body)
        self.seen.append({"path": path, **question})
        return self.code, {**question, "status": self.review(question["spec"])}
