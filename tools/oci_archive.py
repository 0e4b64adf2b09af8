"""Container images as a file that `ctr images import` and `docker load` read, without a registry."""
import gzip
import hashlib
import io
import json
import platform
import re
import subprocess
import tarfile
from typing import Iterable, Sequence

MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


class Archive:
    """Under construction: files by the hash of what they hold."""

    def __init__(self, architecture: str = "") -> None:
        """The default architecture is this machine's."""
        self.architecture = architecture or MACHINES.get(platform.machine(), platform.machine())
        self.blobs: dict[str, bytes] = {}
        self.images: list[dict[str, object]] = []
        self.for_docker: list[dict[str, object]] = []

    def add_blob(self, data: bytes, kind: str) -> dict[str, object]:
        digest = hashlib.sha256(data).hexdigest()
        self.blobs[digest] = data
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    def add_image(self, name: str, layers: Sequence[bytes], config: dict[str, object], compress: bool = True) -> None:
        """A layer is a tar archive of files, which hide those below; `config` what the image says of its process."""
        contents = [f"sha256:{hashlib.sha256(layer).hexdigest()}" for layer in layers]
        described = {"architecture": self.architecture, "os": "linux", "config": config,
                     "rootfs": {"type": "layers", "diff_ids": contents}}
        packed = [self.add_blob(gzip.compress(layer, 1, mtime=0), "layer.v1.tar+gzip") if compress else
                  self.add_blob(layer, "layer.v1.tar") for layer in layers]
        settings = self.add_blob(json.dumps(described).encode(), "config.v1+json")
        manifest = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                    "config": settings, "layers": packed}
        self.images.append({**self.add_blob(json.dumps(manifest).encode(), "manifest.v1+json"),
                            "annotations": {"io.containerd.image.name": name}})
        paths = [f"blobs/{blob['digest']}".replace(":", "/") for blob in (settings, *packed)]
        self.for_docker.append({"RepoTags": [name], "Config": paths[0], "Layers": paths[1:]})

    def write(self, path: str) -> None:
        files = {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}',
                 "index.json": json.dumps({"schemaVersion": 2, "manifests": self.images}).encode(),
                 "manifest.json": json.dumps(self.for_docker).encode(),
                 **{f"blobs/sha256/{digest}": data for digest, data in self.blobs.items()}}
        with tarfile.open(path, "w") as tar:
            for name, data in files.items():
                file = tarfile.TarInfo(name)
                file.size = len(data)
                tar.addfile(file, io.BytesIO(data))


def libraries(program: str) -> list[str]:
    """Paths of the shared libraries, the loader among them; none for a static program."""
    listed = subprocess.run(["ldd", program], capture_output=True, text=True, check=False)
    return re.findall(r"(/\S+) \(0x", listed.stdout) if listed.returncode == 0 else []


def layer_of(files: Iterable[tuple[str, str]]) -> bytes:
    """A layer with files of this machine: (path in the image, path here). The same files make the same layer."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for path, source in files:
            with open(source, "rb") as content:
                data = content.read()
            file = tarfile.TarInfo(path.lstrip("/"))
            file.size, file.mode = len(data), 0o755
            tar.addfile(file, io.BytesIO(data))
    return out.getvalue()
