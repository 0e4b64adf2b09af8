"""Previews of backups and snapshots."""
import base64
import gzip
import hashlib
import hmac
import io
import json
import os
import tarfile

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from harness.checks import equal, expect
from harness.files import read_bytes
from harness.kube import Session
from harness.processes import output
from shop import CORE, Shop, names, notes, thing

KEY = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"  # 32 times "B"


def archive(store: bytes) -> bytes:
    """As docs/internals/format.md describes it; keelson backup itself needs an installed cluster."""
    members = {"cluster.json": json.dumps({"format": 1, "created": "2026-01-02T03:04:05Z"}).encode(), "store.db": store}
    members["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in members.items()).encode()
    file = io.BytesIO()
    with tarfile.open(fileobj=file, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, data in members.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return file.getvalue()


def encrypt(plain: bytes) -> bytes:
    """In the format of age, from KEY to itself."""
    def derive(secret: bytes, salt: bytes, purpose: bytes) -> bytes:
        return HKDF(hashes.SHA256(), 32, salt, purpose).derive(secret)

    def text(data: bytes) -> bytes:
        return base64.b64encode(data).rstrip(b"=")

    own, file_key, nonce = X25519PrivateKey.from_private_bytes(b"B" * 32), os.urandom(16), os.urandom(16)
    public = own.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
    wrap = ChaCha20Poly1305(derive(own.exchange(own.public_key()), public * 2, b"age-encryption.org/v1/X25519"))
    head = b"age-encryption.org/v1\n-> X25519 %s\n%s\n---" % (text(public), text(wrap.encrypt(bytes(12), file_key, None)))
    cipher = ChaCha20Poly1305(derive(file_key, nonce, b"payload"))
    chunks = [plain[at:at + 65536] for at in range(0, len(plain), 65536)]
    return b"%s %s\n%s" % (head, text(hmac.digest(derive(file_key, b"", b"header"), head, "sha256")), nonce) + b"".join(
        cipher.encrypt(i.to_bytes(11, "big") + bytes([i == len(chunks) - 1]), chunk, None) for i, chunk in enumerate(chunks))


def case_backups(shop: Shop) -> None:
    """The store also has a deleted object, and values as Kubernetes stores them: in protobuf, or encrypted."""
    pki = f"{shop.server.pki}/store"
    url = next(flag for flag in shop.server.flags if flag.startswith("--store-listen=")).partition("=")[2]
    kvctl = (f"{shop.bindir}/kvctl", f"--endpoints={url}", f"--cacert={pki}/ca.crt", f"--cert={pki}/client.crt",
             f"--key={pki}/client.key", "--dial-timeout=60s", "--command-timeout=120s")
    with shop.having((f"{CORE}/configmaps", thing("v1", "ConfigMap", "gone"))):
        pass
    packed = Session(shop.server.connect).exchange("GET", f"{CORE}/configmaps/a", None, "",
                                                   {"Accept": "application/vnd.kubernetes.protobuf"})[1]
    with open(f"{shop.folder}/" + shop.write("packed", packed), "rb") as value:
        output(*kvctl, "put", "/registry/configmaps/shop/a", stdin=value)
    output(*kvctl, "put", "/registry/safe.test/safes/shop/a", "k8s:enc:aescbc:v1:k:x")
    for kind in "kvstored", "etcd":
        output(*kvctl, "snapshot", "save", f"--format={kind}", f"{shop.folder}/{kind}.db")
        os.chmod(f"{shop.folder}/{kind}.db", 0o444)
    store = read_bytes(f"{shop.folder}/kvstored.db")
    shop.write("backup.age", encrypt(gzip.compress(archive(store), 1)))
    delete = "delete", "ns", "shop", "--backup"
    for args in ["etcd.db"], ["kvstored.db"], ["backup.age", "--key", shop.write("key", KEY)]:
        report = shop.report(*delete, *args, status=3, KUBECONFIG="absent")
        deleted = report["objects"]["deleted"]
        equal((names(deleted, "ConfigMap"), names(deleted, "Secret")), ([*"abcde", "kube-root-ca.crt"], ["login"]))
        equal((report["source"]["nodes"], len(names(deleted, "Pod")), names(deleted, "Service")), (3, 2, ["web"]))
        expect("safes" in notes(report) and "encrypted in the store" in notes(report), notes(report))
    expect("2026-01-02T03:04:05Z" in notes(report), notes(report))
    shop.fails("name its secret key with --key", *delete, "backup.age")
    changed = read_bytes(f"{shop.folder}/etcd.db").replace(b"web:1", b"web:7")
    for content, cause in ((archive(store)[:9000], "truncated"), (archive(b""), "only the volumes of a worker"),
                           (store[:len(store) // 2], "cannot read the snapshot"), (changed, "checksum does not match")):
        shop.fails(cause, *delete, shop.write("bad.db", content))
