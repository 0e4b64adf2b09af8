"""A CA for ClusterTrustBundles, which also answers PodCertificateRequests."""
import base64
import datetime
import time
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

SIGNER = "example.com/signer"
Object = dict[str, Any]


def stamp(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def outcome(kind: str, status: str = "True") -> Object:
    return {"type": kind, "status": status, "reason": "Policy", "message": "as decided", "lastTransitionTime": stamp(1e9)}


def bundle(name: str, text: str, signer: str = "", **labels: str) -> Object:
    return {"metadata": {"name": name, "labels": labels}, "spec": {"signerName": signer, "trustBundle": text}}


class Signer:
    def __init__(self) -> None:
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.pem = self.certificate(self.key.public_key(), 10**9, 10**9, x509.BasicConstraints(True, None))

    def certificate(self, key: Any, from_s: int, life_s: int, extension: Any) -> str:
        name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "test")])
        start = datetime.datetime.fromtimestamp(from_s, datetime.timezone.utc)
        builder = (x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key)
                   .serial_number(x509.random_serial_number()).add_extension(extension, False)
                   .not_valid_before(start).not_valid_after(start + datetime.timedelta(seconds=life_s)))
        return str(builder.sign(self.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode())

    def issue(self, request: Object, life_s: int = 3600, refresh_s: int = 600, age_s: int = 0, names: Any = ()) -> Object:
        """The status for the request."""
        key = x509.load_der_x509_csr(base64.b64decode(request["spec"]["stubPKCS10Request"])).public_key()
        from_s = int(time.time()) - age_s
        leaf = self.certificate(key, from_s, life_s, x509.SubjectAlternativeName(names or [x509.DNSName("pod.test")]))
        return {"conditions": [outcome("Issued")], "certificateChain": leaf + self.pem, "notBefore": stamp(from_s),
                "notAfter": stamp(from_s + life_s), "beginRefreshAt": stamp(from_s + refresh_s)}
