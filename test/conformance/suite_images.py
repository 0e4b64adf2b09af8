"""The images that Kubernetes' end-to-end tests run, from its test programs and this machine's."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from typing import Any

sys.path.insert(0, f"{os.path.dirname(os.path.dirname(os.path.abspath(__file__)))}/mixed")

from images import Layer  # noqa: E402
from oci_archive import Archive, libraries  # noqa: E402

# Where the suite's names of images begin.
PUBLIC = "registry.k8s.io"
PRIVATE = "gcr.io"
PROGRAMS = ("e2e.test", "ginkgo", "kubectl", "agnhost", "nonewprivs", "pause", "regression-issue-74839", "sample-apiserver")
DRIVER_PROGRAMS = ("hostpathplugin", "csi-attacher", "csi-external-health-monitor-controller", "csi-node-driver-registrar",
                   "csi-provisioner", "csi-resizer", "csi-snapshotter", "livenessprobe", "sample-device-plugin",
                   "snapshot-controller")
SNAPSHOTS = "snapshot-controller.yaml"  # its CRDs, roles and deployment
OPTIONAL_PROGRAMS = (*DRIVER_PROGRAMS, "resource-consumer")
# Debian's busybox has no printenv, and its shell drops variables with a dash in the name.
BASIC_TOOLS = ("bash", "printenv")
NETWORK_TOOLS = ("curl", "dig", "getent", "ip", "nc", "ss")
DRIVER_TOOLS = ("findmnt", "mount", "tar", "umount")
OTHER_TOOLS = ("etcd", "ipcmk", "ipcs")
FOLDERS = ("bin", "dev", "etc", "home", "lib", "lib64", "mnt", "proc", "root", "run", "sys", "usr", "usr/bin", "usr/local",
           "usr/local/bin", "uploads", "var", "var/run")
PATH = "PATH=/usr/local/bin:/usr/bin:/bin:/"
# Its `wget -T SECONDS` crashes.
WGET = b"""#!/bin/bash
limit=()
while [ $# -gt 0 ]; do
    case $1 in -T) limit=(timeout "$2"); shift ;; *) rest+=("$1") ;; esac
    shift
done
"${limit[@]}" busybox wget "${rest[@]}" || exit 1
"""
Image = tuple[list[bytes], dict[str, Any]]  # the layers above the basic one, and its process


def missing(suite: str, needs_drivers: bool) -> str:
    """What is missing of the suite, or of the tools that tests call in containers; or ""."""
    files = (*PROGRAMS, *((*DRIVER_PROGRAMS, SNAPSHOTS) if needs_drivers else ()))
    return ", ".join([*(f"{suite}/{name}" for name in files if not os.path.exists(f"{suite}/{name}")),
                      *(tool for tool in ("busybox", *BASIC_TOOLS, *NETWORK_TOOLS, *OTHER_TOOLS) if shutil.which(tool) is None)])


def _add_tools(layer: Layer, folder: str, tools: tuple[str, ...]) -> Layer:
    """Each with its libraries."""
    loaded = set()
    for tool in tools:
        program = os.path.realpath(shutil.which(tool) or tool)
        layer.add_copy(f"{folder}/{tool}", program)
        loaded |= set(libraries(program))
    for library in sorted(loaded):
        layer.add_copy(library.lstrip("/"), library)
    return layer


def _basic() -> bytes:
    layer = Layer()
    for folder in FOLDERS:
        layer.add_folder(folder)
    layer.add_folder("tmp", 0o1777)
    layer.add_folder("var/tmp", 0o1777)
    applets = subprocess.run(["busybox", "--list"], capture_output=True, text=True, check=True).stdout.split()
    layer.add_busybox(applet for applet in applets if applet not in ("busybox", "sh", "wget", *BASIC_TOOLS))
    layer.add_link("bin/sh", "bash")
    layer.add("bin/wget", WGET, 0o755)
    layer.add("etc/passwd", b"root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n")
    layer.add("etc/group", b"root:x:0:\nnobody:x:65534:\n")
    layer.add("etc/nsswitch.conf", b"hosts: files dns\n")
    return _add_tools(layer, "bin", BASIC_TOOLS).finish()


def _file(path: str, data: bytes, mode: int = 0o644) -> bytes:
    layer = Layer()
    layer.add(path, data, mode)
    return layer.finish()


def _program(suite: str, name: str, path: str = "", mode: int = 0o755) -> bytes:
    with open(f"{suite}/{name}", "rb") as file:
        return _file(path or name, file.read(), mode)


def _registry_files(suite: str) -> bytes:
    """The image pause:testing, where `agnhost fake-registry-server` looks for it."""
    archive, layer = Archive(), Layer()
    archive.add_image("pause:testing", [_program(suite, "pause")], {"Entrypoint": ["/pause"]})
    manifest = str(archive.images[0]["digest"])
    layer.add("var/registry/pause/manifests/testing", manifest.encode())
    for digest, data in archive.blobs.items():
        kind = "manifests" if manifest.endswith(digest) else "blobs"
        layer.add(f"var/registry/pause/{kind}/sha256/{digest[:2]}/{digest}/data", data)
    return layer.finish()


def _agnhost_files() -> bytes:
    layer = Layer()
    layer.add_link("agnhost-2", "agnhost")
    layer.add("etc/passwd", b"root:x:0:0:root:/root:/bin/sh\nuser-defined-in-image:x:1000:1000::/:/bin/sh\n")
    layer.add("etc/group", b"root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n")
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-keyout",
                        "localhost.key", "-out", "localhost.crt"], cwd=folder, check=True, capture_output=True)
        for name in os.listdir(folder):
            layer.add_copy(name, f"{folder}/{name}", 0o644)
    return layer.finish()


def _own_shell() -> bytes:
    """A test compares an error message of /bin/sh with busybox's. Those that need bash call `sh` by the PATH."""
    layer = Layer()
    layer.add_link("bin/sh", "busybox")
    layer.add_link("usr/local/bin/sh", "/bin/bash")
    return layer.finish()


def _web_server(folder: str) -> Image:
    """As process 1, busybox's would not end when it is told to."""
    page = _file(f"{folder}/index.html", b"<html><body><h1>It works!</h1></body></html>\n")
    return [page], {"Cmd": ["sh", "-c", f"trap exit TERM QUIT; httpd -f -h /{folder} & wait"]}


def _images(suite: str) -> dict[str, Image]:
    """By the last part of the name, without the version."""
    tools = _add_tools(Layer(), "usr/bin", NETWORK_TOOLS).finish()
    agnhost = _program(suite, "agnhost")
    dns = [_program(suite, "coredns")] if os.path.exists(f"{suite}/coredns") else []
    optional = [name for name in OPTIONAL_PROGRAMS if os.path.exists(f"{suite}/{name}")]
    images: dict[str, Image] = {
        "busybox": ([_own_shell()], {"Cmd": ["sh"]}),
        "alpine": ([], {"Cmd": ["sh"]}),
        "nonroot": ([], {"Cmd": ["sh"], "User": "1234"}),
        "agnhost": ([tools, agnhost, *dns, _agnhost_files(), _registry_files(suite)],
                    {"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}),
        "pause": ([_program(suite, "pause")], {"Entrypoint": ["/pause"], "User": "65535:65535"}),
        "etcd": ([_add_tools(Layer(), "usr/local/bin", ("etcd",)).finish()], {"Cmd": ["etcd"]}),
        "ipc-utils": ([_add_tools(Layer(), "usr/bin", ("ipcmk", "ipcs")).finish()], {"Cmd": ["sh"]}),
        **{name: ([tools], {"Cmd": ["bash"]}) for name in ("jessie-dnsutils", "glibc-dns-testing")},
        "nonewprivs": ([_program(suite, "nonewprivs", "usr/local/bin/nnp", 0o6755)], {"Cmd": ["nnp"]}),
        "httpd": _web_server("usr/local/apache2/htdocs"),
        "nginx": _web_server("usr/share/nginx/html"),
        **{name: ([_program(suite, name)], {"Entrypoint": [f"/{name}"]})
           for name in ("sample-apiserver", "regression-issue-74839", *optional)},
        # The test of image volumes reads the name of the original image's distribution.
        **{pet: ([agnhost, _file("data.json", f'{{"image": "{pet}.jpg"}}\n'.encode()),
                  _file("etc/os-release", b'NAME="Alpine Linux"\n')],
                 {"Entrypoint": ["/agnhost"], "Cmd": ["test-webserver"]}) for pet in ("nautilus", "kitten")}}
    if "hostpathplugin" in images:
        images["hostpathplugin"][0].append(_add_tools(Layer(), "usr/bin", DRIVER_TOOLS).finish())
    if "resource-consumer" in images:
        images["resource-consumer"][0].append(_program(suite, "consume-cpu", "consume-cpu/consume-cpu"))
    return images


def write(folder: str, suite: str) -> tuple[str, str]:
    """Archives with the public images and with the private ones, under the names that this version of the suite has."""
    names = subprocess.run([f"{suite}/e2e.test", "--list-images"], capture_output=True, text=True, check=True).stdout.split()
    names.append(f"{PUBLIC}/e2e-test-images/sample-device-plugin:1.7")  # named only in a manifest
    if os.path.exists(f"{suite}/{SNAPSHOTS}"):
        with open(f"{suite}/{SNAPSHOTS}", encoding="utf-8") as file:
            names += re.findall(r"image: (\S+)", file.read())
    basic, images = _basic(), _images(suite)
    for host in (PUBLIC, PRIVATE):
        archive = Archive()
        for name in sorted(names):
            kind = name.rsplit("/", 1)[-1].split(":")[0]
            if name.startswith(f"{host}/") and kind in images:
                layers, process = images[kind]
                archive.add_image(name, [basic, *layers], {"Env": [PATH], "Labels": {"name": name}, **process}, compress=False)
        archive.write(f"{folder}/{host}.tar")
    return f"{folder}/{PUBLIC}.tar", f"{folder}/{PRIVATE}.tar"
