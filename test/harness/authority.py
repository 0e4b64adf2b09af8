"""Certificates for tests of TLS."""
import os
import subprocess


class Authority:
    """A certificate authority in a folder, made with the openssl command."""

    def __init__(self, folder, name):
        os.makedirs(folder, exist_ok=True)
        self.folder = folder
        self.name = name
        self._openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                      "-subj", f"/CN={name}", "-keyout", self.path("ca.key"), "-out", self.ca,
                      "-addext", "basicConstraints=critical,CA:TRUE",
                      "-addext", "keyUsage=critical,keyCertSign,cRLSign")

    @property
    def ca(self):
        return self.path("ca.crt")

    def path(self, name):
        return os.path.join(self.folder, f"{self.name}-{name}")

    def _openssl(self, *args):
        subprocess.run(["openssl", *args], check=True, capture_output=True)

    def revoke(self, crt):
        """A list that names one certificate. Returns its file."""
        config, index, crl = (self.path(name) for name in ("ca.cnf", "index", "crl.pem"))
        with open(config, "w") as f:
            f.write(f"[ca]\ndefault_ca=d\n[d]\ndatabase={index}\ndefault_md=sha256\ndefault_crl_days=1\n"
                    f"certificate={self.ca}\nprivate_key={self.path('ca.key')}\n")
        open(index, "a").close()
        self._openssl("ca", "-config", config, "-revoke", crt)
        self._openssl("ca", "-config", config, "-gencrl", "-out", crl)
        return crl

    def issue(self, name, names="IP:127.0.0.1,DNS:localhost"):
        """A certificate for loopback, good for servers and clients. Returns (certificate, key)."""
        crt, key, csr, ext = (self.path(f"{name}.{s}") for s in ("crt", "key", "csr", "ext"))
        with open(ext, "w") as f:
            f.write(f"subjectAltName={names}\nextendedKeyUsage=serverAuth,clientAuth\n"
                    "keyUsage=digitalSignature\nbasicConstraints=CA:FALSE\n")
        self._openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                      "-subj", f"/CN={name}", "-keyout", key, "-out", csr)
        self._openssl("x509", "-req", "-in", csr, "-CA", self.ca, "-CAkey", self.path("ca.key"), "-CAcreateserial",
                      "-days", "2", "-extfile", ext, "-out", crt)
        return crt, key
