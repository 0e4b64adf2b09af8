"""Another container runtime for the nodes of a test, given as a folder of its programs in KEELSON_RUNTIME.

    containerd   containerd, containerd-shim-runc-v2, ctr
    CRI-O        crio, pinns, conmon, skopeo
    Docker       cri-dockerd, dockerd, docker, socat (for port-forward), and those of containerd

Nodes start `containerd` and load images with `ctr`. For the other runtimes this file stands in for both: it starts the runtime on
containerd's socket, with the folders and the pause image of containerd's configuration.

With KEELSON_SHIM, the path of our shim, nodes get the containerd of our packages and that shim instead.
"""
import json
import os
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import tomllib
from typing import Any, NoReturn

SOCKET = "/run/containerd/containerd.sock"
INCLUDED = "/usr/local/share/keelson/runtime/programs"  # from tools/deps
DOCKER = "unix:///run/docker.sock"
STORAGE = "/run/crio-storage"  # a file with the folder of CRI-O's images
ANY_IMAGE = {"default": [{"type": "insecureAcceptAnything"}]}


def name_of(folder: str) -> str:
    """As in a node's containerRuntimeVersion."""
    for program, name in (("crio", "cri-o"), ("cri-dockerd", "docker"), ("containerd", "containerd")):
        if os.path.exists(f"{folder}/{program}"):
            return name
    raise SystemExit(f"{folder} has none of crio, cri-dockerd and containerd")


def with_shim(folder: str, shim: str) -> str:
    """Makes a folder in which the included containerd finds `shim` under the name of its own."""
    os.makedirs(folder)
    for program in ("containerd", "ctr", "runc"):
        os.symlink(f"{INCLUDED}/{program}", f"{folder}/{program}")
    os.symlink(f"{INCLUDED}/runc", f"{folder}/crun")  # a node would prefer the machine's, which may be too old for this containerd
    os.symlink(os.path.abspath(shim), f"{folder}/containerd-shim-runc-v2")
    return folder


def search_path(scratch: str) -> str:
    """The PATH on which nodes find the runtime in the folder KEELSON_RUNTIME, if that is set. `scratch` is the test's folder."""
    if shim := os.environ.get("KEELSON_SHIM"):
        return f"{with_shim(f'{scratch}/runtime', shim)}:{os.environ['PATH']}"
    if not os.environ.get("KEELSON_RUNTIME"):
        return os.environ["PATH"]
    folder = os.path.abspath(os.environ["KEELSON_RUNTIME"])
    if name_of(folder) == "containerd":
        return f"{folder}:{os.environ['PATH']}"
    os.mkdir(f"{scratch}/runtime")
    for program in ("containerd", "ctr"):
        script = f'#!/bin/sh\nexec {sys.executable} -I {os.path.abspath(__file__)} {folder} {program} "$@"\n'
        os.chmod(_write(f"{scratch}/runtime/{program}", script), 0o755)
    return f"{scratch}/runtime:{os.environ['PATH']}"


def _write(path: str, text: str) -> str:
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def _answers(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        return probe.connect_ex(path) == 0


def _serve_crio(root: str, cri: dict[str, Any]) -> NoReturn:
    _write(STORAGE, f"{root}/crio")
    registries = _write("/run/crio-registries.conf", 'unqualified-search-registries = ["docker.io"]\n'
                        '[[registry]]\nlocation = "localhost:5000"\ninsecure = true\n')
    handlers = "".join(f"""
        [crio.runtime.runtimes.{name}]
        runtime_path = "{shutil.which(name)}"
        runtime_root = "/run/{name}"
        monitor_path = "{shutil.which('conmon')}"
        monitor_cgroup = "pod"
        """ for name in ("crun", "runc") if shutil.which(name))
    config = _write("/run/crio.conf", f"""
        [crio]
        root = "{root}/crio"
        runroot = "/run/containers/storage"
        storage_driver = "overlay"
        log_dir = "{root}/logs"
        clean_shutdown_file = "{root}/clean.shutdown"
        [crio.api]
        listen = "{SOCKET}"
        [crio.nri]
        enable_nri = false
        [crio.image]
        pause_image = "{cri['sandbox_image']}"
        pause_command = ""
        signature_policy = "{_write('/run/crio-policy.json', json.dumps(ANY_IMAGE))}"
        [crio.network]
        network_dir = "{cri['cni']['conf_dir']}"
        plugin_dirs = ["{cri['cni']['bin_dir']}"]
        [crio.runtime]
        cgroup_manager = "cgroupfs"
        default_runtime = "{'crun' if shutil.which('crun') else 'runc'}"
        drop_infra_ctr = true
        irqbalance_config_restore_file = "disable"
        pinns_path = "{shutil.which('pinns')}"
        {handlers}""")
    os.execvp("crio", ["crio", f"--config={config}", "--config-dir=", f"--registries-conf={registries}", "--log-level=warn"])


def _serve_docker(root: str, cri: dict[str, Any]) -> NoReturn:
    """dockerd stays when cri-dockerd is restarted."""
    path = DOCKER.removeprefix("unix://")
    if not _answers(path):
        daemon = subprocess.Popen(  # pylint: disable=consider-using-with
            ["dockerd", f"--host={DOCKER}", f"--data-root={root}/docker", f"--config-file={_write('/run/docker.json', '{}')}",
             "--bridge=none", "--iptables=false", "--exec-opt=native.cgroupdriver=cgroupfs", "--log-level=warn"],
            env={"PATH": os.environ["PATH"]}, start_new_session=True)
        while not _answers(path):
            if daemon.poll() is not None:
                sys.exit("dockerd has ended")
            time.sleep(0.2)
    subprocess.run(["docker", f"--host={DOCKER}", "version"], stdout=subprocess.DEVNULL, check=True)  # waits for the start
    os.execvp("cri-dockerd", [
        "cri-dockerd", f"--container-runtime-endpoint=unix://{SOCKET}", f"--docker-endpoint={DOCKER}",
        f"--cri-dockerd-root-directory={root}/cri-dockerd", f"--pod-infra-container-image={cri['sandbox_image']}",
        f"--cni-conf-dir={cri['cni']['conf_dir']}", f"--cni-bin-dir={cri['cni']['bin_dir']}", f"--cni-cache-dir={root}/cni",
        "--streaming-bind-addr=127.0.0.1", "--log-level=warn"])


def _import(runtime: str, source: str) -> None:
    with open("/dev/stdin" if source == "-" else source, "rb") as file, tempfile.NamedTemporaryFile() as archive:
        shutil.copyfileobj(file, archive)
        archive.flush()
        if runtime == "docker":
            subprocess.run(["docker", f"--host={DOCKER}", "load", f"--input={archive.name}"], check=True)
            return
        with open(STORAGE, encoding="utf-8") as storage:
            store = f"containers-storage:[overlay@{storage.read()}+/run/containers/storage]"
        with tarfile.open(archive.name) as tar:
            manifest = tar.extractfile("manifest.json")
            assert manifest is not None
            names = [name for image in json.load(manifest) for name in image["RepoTags"]]
        for name in names:
            subprocess.run(["skopeo", "--insecure-policy", "copy", f"docker-archive:{archive.name}:{name}", store + name],
                           check=True)


def _stand_in(folder: str, program: str, *arguments: str) -> None:
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    if program == "containerd":
        words = [part for word in arguments for part in word.split("=", 1)]
        with open(words[words.index("--config") + 1], "rb") as file:
            config = tomllib.load(file)
        root = config.get("root", "/var/lib/containerd")
        for path in (root, os.path.dirname(SOCKET)):
            os.makedirs(path, exist_ok=True)
        (_serve_crio if name_of(folder) == "cri-o" else _serve_docker)(root, config["plugins"]["io.containerd.grpc.v1.cri"])
    elif "import" in arguments:
        _import(name_of(folder), arguments[-1])
    elif arguments[-1] == "version":
        sys.exit(0 if _answers(SOCKET) else 1)
    else:
        sys.exit(f"ctr {' '.join(arguments)}: the runtime is not containerd")


if __name__ == "__main__":
    _stand_in(*sys.argv[1:])
