"""The file system of Keelson's image: the tree in /usr/local, and what nodes expect of a Linux system around it."""
import glob
import io
import os
import tarfile

import elf
from bundle import Bundle, copy

# Programs of Debian, and the names under which nodes call them.
TOOLS = {
    "ip": ["ip"],
    "xtables-nft-multi": [f"{family}{end}" for family in ("iptables", "ip6tables") for end in ("", "-save", "-restore")],
    "busybox": "bzip2 cat cp df du env find grep gzip head kill ln ls mkdir mount mv ps rm sed sh sleep tail tar test umount "
               "wget xz".split(),
}
DATA = "/keelson"
ENTRY = "/usr/local/libexec/keelson-entry"
CONFIG: dict[str, object] = {
    "Env": ["PATH=/usr/local/bin:/bin", f"KEELSON_HOME={DATA}/cluster"],
    "Entrypoint": [ENTRY],
    "ExposedPorts": {"6443/tcp": {}},
    # containerd's overlay file systems cannot lie on the container's own.
    "Volumes": {DATA: {}},
}
SHARED_FOLDERS = (DATA, "/tmp")
FILES = {
    "keelson-image": "",  # for capable_is_in_image()
    "passwd": "root:x:0:0::/:/bin/sh\n",
    "group": "root:x:0:\n",
    "nsswitch.conf": "hosts: files dns\n",
}


def add_tools(bundle: Bundle, top: str) -> None:
    """Call it before the bundle's add_libraries(). `top` is the image's root."""
    root = bundle.root
    os.makedirs(f"{top}/bin")
    for tool, names in TOOLS.items():
        program = bundle.take(root.program(tool), f"libexec/keelson/{tool}")
        for name in names:
            os.symlink(program.removeprefix(top), f"{top}/bin/{name}")
    # iptables loads these by a fixed path. The few that need further libraries are not used by nodes.
    extensions = f"/usr/lib/{elf.triplet(program)}/xtables"
    for path in glob.glob(f"{glob.escape(root.path)}{extensions}/lib[xi]*.so"):
        if all(name.startswith(("libxtables.", "libc.", "libm.", "ld-")) for name in elf.needed(path)):
            copy(path, top + path.removeprefix(root.path))
    # libnftables looks up the names of protocols.
    copy(f"{root.path}/etc/protocols", f"{top}/etc/protocols")
    bundle.record_package("netbase")
    # For registries. Not from /etc/ssl, which also has the authorities that this machine's owner trusts.
    authorities = sorted(glob.glob(f"{glob.escape(root.path)}/usr/share/ca-certificates/mozilla/*.crt"))
    if not authorities:
        raise SystemExit(f"ca-certificates is not in {root.path or '/'}; run tools/deps packages")
    os.makedirs(f"{top}/etc/ssl/certs")
    with open(f"{top}/etc/ssl/certs/ca-certificates.crt", "wb") as out:
        for path in authorities:
            with open(path, "rb") as file:
                out.write(file.read().rstrip() + b"\n")
    bundle.record_package("ca-certificates")


def add_system(top: str, source: str) -> None:
    copy(f"{source}/packaging/image/entry", top + ENTRY)
    for folder in *SHARED_FOLDERS, "/opt", "/run", "/var/lib", "/var/log":
        os.makedirs(top + folder)
    for folder in SHARED_FOLDERS:
        os.chmod(top + folder, 0o1777)
    os.symlink("../run", f"{top}/var/run")
    for name, text in FILES.items():
        with open(f"{top}/etc/{name}", "w", encoding="utf-8") as file:
            file.write(text)


def layer(top: str) -> bytes:
    """The same files make the same layer."""
    def of_root(file: tarfile.TarInfo) -> tarfile.TarInfo:
        file.uid = file.gid = file.mtime = 0
        file.uname = file.gname = ""
        return file

    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name in sorted(os.listdir(top)):
            tar.add(f"{top}/{name}", name, filter=of_root)
    return out.getvalue()
