"""--service-account-signing-endpoint, with a signer made of grpcio and the openssl command."""
import base64
import contextlib
import json
import types
from concurrent import futures

import grpc

from access import Client
from cases_api import expect
from cases_restrictions import ACCOUNTS, PODS, WHO, named, pod, token_request
from harness.issuer import openssl
from harness.kube import STEP_S
from harness.messages import build_messages
from harness.processes import wait_until

M = types.SimpleNamespace(**build_messages("signertest", {
    "Request": "claims 1 string",
    "Signed": "header 1 string; signature 2 string",
    "Key": "key_id 1 string; key 2 bytes; exclude_from_oidc_discovery 3 bool",
    "Time": "seconds 1 int64",
    "Keys": "keys 1 .signertest.Key *; data_timestamp 2 .signertest.Time; refresh_hint_seconds 3 int64",
    "Metadata": "max_token_expiration_seconds 1 int64",
}))
TOKEN = f"{ACCOUNTS}/a/token"


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Signer:
    def __init__(self, folder, refresh_s):
        self.folder, self.keys, self.header = folder, [], {}
        self.rotate("first")
        methods = {"Sign": self.sign, "Metadata": lambda *_: M.Metadata(max_token_expiration_seconds=7200),
                   "FetchKeys": lambda *_: M.Keys(keys=self.keys, data_timestamp={"seconds": 1}, refresh_hint_seconds=refresh_s)}
        self.server = grpc.server(futures.ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("v1.ExternalJWTSigner", {
            name: grpc.unary_unary_rpc_method_handler(method, M.Request.FromString, lambda m: m.SerializeToString())
            for name, method in methods.items()})])
        self.server.add_insecure_port(f"unix:{folder}/signer")
        self.server.start()

    def rotate(self, name):
        """Earlier keys only verify from now on."""
        openssl("genrsa", "-out", f"{self.folder}/signer.key", "2048")
        public = openssl("pkey", "-in", f"{self.folder}/signer.key", "-pubout", "-outform", "DER")
        self.keys = [*({**key, "exclude_from_oidc_discovery": True} for key in self.keys), {"key_id": name, "key": public}]

    def sign(self, request, _context):
        header = encode(json.dumps({"alg": "RS256", "typ": "JWT", "kid": self.keys[-1]["key_id"], **self.header}).encode())
        signature = openssl("dgst", "-sha256", "-sign", f"{self.folder}/signer.key", data=f"{header}.{request.claims}".encode())
        return M.Signed(header=header, signature=encode(signature))

    def close(self):
        self.server.stop(None).wait()


def is_valid(server, token):
    return server.call("POST", WHO, {}, identity=None, headers={"Authorization": f"Bearer {token}"})[0] == 201


def await_ready(server):
    wait_until(lambda: server.call("GET", "/readyz")[0] == 200, 2 * STEP_S, "the signer's keys")


def case_upstream134_signer(server):
    with contextlib.closing(Signer(server.folder, 3600)) as signer:
        server.restart(f"--service-account-signing-endpoint={server.folder}/signer", "--service-account-extend-token-expiration")
        await_ready(server)
        c = Client(server)
        c.must("POST", ACCOUNTS, named("a"))
        spec = token_request(c.must("POST", PODS, pod("p", serviceAccountName="a")))["spec"]
        for seconds in 3607, 99999:
            first = c.must("POST", TOKEN, {"spec": {**spec, "expirationSeconds": seconds}})["status"]["token"]
            claims = json.loads(base64.urlsafe_b64decode(first.split(".")[1] + "=="))
            expect(claims["exp"] - claims["iat"] == 7200, claims)
        signer.rotate('the "second"')
        second = c.must("POST", TOKEN, {})["status"]["token"]
        expect(is_valid(server, second) and is_valid(server, first), "a new key is fetched when it is needed")
        expect(not is_valid(server, f"{first.rsplit('.', 1)[0]}.{second.split('.')[2]}"), "another token's signature")

        def published():
            found = server.call("GET", "/openid/v1/jwks")[1]
            return [key["kid"] for key in (json.loads(found) if isinstance(found, str) else found)["keys"]]

        wait_until(lambda: published() == ['the "second"'], STEP_S, "only the new key being published")
        for signer.header in {"alg": "none"}, {"typ": "x"}, {"kid": ""}, {"kid": "first"}, {"more": 1}:
            expect(c.call("POST", TOKEN, {})[0] == 500, signer.header)


def case_signer_comes_and_goes(server):
    server.call("POST", ACCOUNTS, named("a"))
    of_file = server.call("POST", TOKEN, {})[1]["status"]["token"]
    server.restart(f"--service-account-signing-endpoint={server.folder}/signer")
    expect(server.call("GET", "/readyz")[0] == server.call("POST", TOKEN, {})[0] == 500, "there is no signer yet")
    with contextlib.closing(Signer(server.folder, 1)) as signer:
        await_ready(server)
        first = server.call("POST", TOKEN, {})[1]["status"]["token"]
        server.restart()
        expect(is_valid(server, first) and not is_valid(server, of_file), "only the signer's keys count")
        signer.rotate("second")
        signer.keys = signer.keys[1:]
        wait_until(lambda: not is_valid(server, first), STEP_S, "the first key being withdrawn")
        second = server.call("POST", TOKEN, {})[1]["status"]["token"]
    expect(server.call("POST", TOKEN, {})[0] == 500 and is_valid(server, second), "issued tokens outlive the signer")
