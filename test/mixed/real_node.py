"""A control plane whose one node is real: containerd and Kubernetes' kubelet, with containers that run.

All of it lives in namespaces of its own (`run_apart`): with their first process go containers, mounts and network. What
the programs write to places that cannot be chosen stays in the folder of the run, as do the kernel's settings.
"""
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from typing import NamedTuple

from harness import network, runtimes
from harness.control_plane import ControlPlane
from harness.files import read_file, write_file
from harness.kube import kubeconfig_for, kubectls
from harness.processes import output, wait_until
from harness.runner import absent, clean_up_on_sigterm, skip_if_lacking
from images import missing_busybox, write_images
from steps import STEP_S, Kubectl

CGROUPS = "/sys/fs/cgroup"
ADDRESS = "192.168.79.1"
# The kubelet sets these for the whole machine.
SETTINGS = ("kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxbytes", "kernel/keys/root_maxkeys",
            "vm/overcommit_memory", "vm/panic_on_oom")
# A shell is process 1: it takes the exit statuses of processes whose parents have gone.
APART = ("unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation=private",
         "sh", "-c", '"$@"; exit $?', "sh")

PAUSE = "mixed.test/pause:1"
IMAGES = {PAUSE: ["sleep", "1000000"], "docker.io/library/redis:1": ["sleep", "1000000"],
          "docker.io/library/busybox:1": ["sh"], "docker.io/library/nginx:1": ["httpd", "-f", "-h", "/pages/1"],
          "docker.io/library/nginx:2": ["httpd", "-f", "-h", "/pages/2"]}

# As `kubeadm init` leaves it for nodes that join.
TOKEN = "abcdef.0123456789abcdef"
JOINING = """---
{apiVersion: v1, kind: Secret, metadata: {name: bootstrap-token-abcdef, namespace: kube-system},
 type: bootstrap.kubernetes.io/token, stringData: {token-id: abcdef, token-secret: 0123456789abcdef,
 usage-bootstrap-authentication: "true", auth-extra-groups: "system:bootstrappers:kubeadm:default-node-token"}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: "kubeadm:kubelet-bootstrap"},
 subjects: [{kind: Group, name: "system:bootstrappers:kubeadm:default-node-token"}],
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-bootstrapper"}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: "kubeadm:node-autoapprove-bootstrap"},
 subjects: [{kind: Group, name: "system:bootstrappers:kubeadm:default-node-token"}],
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole,
 name: "system:certificates.k8s.io:certificatesigningrequests:nodeclient"}}
"""

CONTAINERD = """version = 2
root = "{folder}/containerd"
state = "{folder}/state"
[plugins."io.containerd.internal.v1.opt"]
  path = "{folder}/opt"
[plugins."io.containerd.grpc.v1.cri"]
  disable_apparmor = true
  restrict_oom_score_adj = true
  netns_mounts_under_state_dir = true
  sandbox_image = "{pause}"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{plugins}"
    conf_dir = "{folder}/cni"
"""


class Place(NamedTuple):
    """A node's."""

    name: str
    address: str
    pods: str  # the addresses of its pods; with a comma, of two families
    root: str  # its folder
    enter: tuple[str, ...] = ()  # the beginning of a command that runs there


def missing_namespaces() -> str:
    if os.geteuid() != 0:
        return "root"
    tried = subprocess.run([*APART, "true"], capture_output=True, text=True, check=False)
    return f"namespaces of its own ({tried.stderr.strip()})" if tried.returncode != 0 else ""


def missing(upstream: str) -> str:
    """What this machine lacks for containers, or ""."""
    lacks = absent("containerd", "ctr", "runc", "ip", "unshare", f"{upstream}/kubelet")
    return lacks or network.missing_plugins() or missing_busybox() or missing_namespaces()


def is_apart() -> bool:
    return "KEELSON_TEST_APART" in os.environ


def enter_namespaces(*lacks: str) -> None:
    """Starts this program again with `run_apart`, and returns only there. Skips it if the machine lacks something."""
    clean_up_on_sigterm()
    if not is_apart():
        skip_if_lacking(*lacks)
        sys.exit(run_apart(["env", "KEELSON_TEST_APART=1", sys.executable, *sys.argv]))
    _must("ip", "link", "set", "lo", "up")


def run_apart(command: list[str]) -> int:
    """Runs it with namespaces of its own and a folder (TMPDIR) that goes with it. Returns the exit status."""
    folder = tempfile.mkdtemp(prefix="keelson-node-")
    try:
        environment = {**os.environ, "TMPDIR": folder, "PATH": runtimes.search_path(folder)}
        return subprocess.run([*APART, *command], env=environment, check=False).returncode
    finally:
        # Should this process have been interrupted, the last of those inside may still be ending.
        wait_until(lambda: remove_cgroups(os.path.basename(folder)), STEP_S, "the containers' end")
        shutil.rmtree(folder)


def remove_cgroups(name: str) -> bool:
    for top in [*glob.glob(f"{CGROUPS}/{name}"), *glob.glob(f"{CGROUPS}/*/{name}")]:
        for path, _, _ in os.walk(top, topdown=False):
            try:
                os.rmdir(path)
            except OSError:
                return False
    return True


def make_cgroups(name: str) -> None:
    """The kubelet wants the one that it shall stay in to be there, with all that it controls."""
    if os.path.exists(f"{CGROUPS}/cgroup.controllers"):  # version 2
        controlled = {"cpu", "cpuset", "hugetlb", "memory", "pids"} & set(read_file(f"{CGROUPS}/cgroup.controllers").split())
        write_file(f"{CGROUPS}/cgroup.subtree_control", " ".join(f"+{what}" for what in controlled))
        os.mkdir(f"{CGROUPS}/{name}")
        return
    for hierarchy in {os.path.realpath(path) for path in glob.glob(f"{CGROUPS}/*") if os.path.exists(f"{path}/tasks")}:
        os.mkdir(f"{hierarchy}/{name}")
        for setting in ("cpuset.cpus", "cpuset.mems"):
            if os.path.exists(f"{hierarchy}/{setting}"):
                shutil.copyfile(f"{hierarchy}/{setting}", f"{hierarchy}/{name}/{setting}")


def _must(*command: str) -> str:
    return output(*command, timeout=STEP_S)


def shield_place(folder: str, place: str) -> None:
    """What is written there from here on is seen inside only."""
    layers = f"{folder}/written{place.replace('/', '-')}"
    os.makedirs(f"{layers}/work")
    os.makedirs(f"{layers}/files")
    _must("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={place},upperdir={layers}/files,workdir={layers}/work", place)


def shield_machine(folder: str) -> None:
    """The same for the places and settings of the machine that containers need."""
    _must("mount", "--make-rshared", "/")
    for place in ("/run", "/var/lib", "/var/log"):
        shield_place(folder, place)
    for setting in SETTINGS:
        copy = f"{folder}/{setting.replace('/', '.')}"
        shutil.copyfile(f"/proc/sys/{setting}", copy)
        _must("mount", "--bind", copy, f"/proc/sys/{setting}")


class RealNodePlane(ControlPlane):
    """To be used within `run_apart`."""

    n_nodes = 1

    def __init__(self, binaries: str, upstream: str, theirs: tuple[str, ...]) -> None:
        super().__init__(binaries, api_flags=("--enable-bootstrap-token-auth",), upstream=upstream,
                         theirs=(*theirs, "containerd", "kubelet"))
        self.root = tempfile.gettempdir()
        self.place = Place("real", ADDRESS, "10.245.1.0/24", self.root)

    def start(self) -> None:
        shield_machine(self.root)
        make_cgroups(os.path.basename(self.root))
        _must("ip", "link", "set", "lo", "up")
        _must("ip", "link", "add", "node", "type", "bridge")
        _must("ip", "address", "add", f"{ADDRESS}/24", "dev", "node")
        _must("ip", "link", "set", "node", "up")
        _must("ip", "route", "add", "default", "dev", "node")  # leads nowhere; without one, no service has a route
        super().start()

    def log_of(self, name: str) -> str:
        """Its end, but for the stacks that follow a fatal error of Kubernetes' programs."""
        with open(f"{self.folder}/{name}.log", errors="replace", encoding="utf-8") as f:
            return f.read().split("\ngoroutine ")[0][-4000:]

    def start_nodes(self) -> None:
        self.start_containerd("containerd", self.place)
        Kubectl(self.server.kubeconfig)("apply", "--namespace=kube-system", "-f", "-", stdin=JOINING)
        self.start_part("kubelet", self._kubelet_flags())

    def _write(self, name: str, content: object) -> str:
        path = f"{self.root}/{name}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        return write_file(path, content if isinstance(content, str) else json.dumps(content))

    def start_containerd(self, part: str, place: Place) -> None:
        """With the images of the tests."""
        settings = self._write(f"{os.path.relpath(place.root, self.root)}/containerd.toml", self.containerd_settings(place))
        self.run_part(part, [*place.enter, "containerd", "--config", settings])
        wait_until(lambda: self._has_containerd(part, place), STEP_S, "containerd answering")
        self.import_images(self.images(place), place)

    def containerd_settings(self, place: Place) -> str:
        folder = os.path.relpath(place.root, self.root)
        self._write(f"{folder}/cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [
            {"type": "bridge", "bridge": "pods", "isGateway": True, "hairpinMode": True,
             "ipam": {"type": "host-local", "dataDir": f"{place.root}/addresses",
                      "ranges": [[{"subnet": pods}] for pods in place.pods.split(",")],
                      "routes": [{"dst": "::/0" if ":" in pods else "0.0.0.0/0"}
                                 for pods in place.pods.split(",")]}},
            {"type": "portmap", "capabilities": {"portMappings": True}}]})
        return CONTAINERD.format(folder=place.root, pause=PAUSE, plugins=network.plugins())

    @staticmethod
    def images(place: Place) -> str:
        archive = f"{place.root}/images.tar"
        write_images(archive, IMAGES, {"pages/1/index.html": "1", "pages/2/index.html": "2"})
        return archive

    def import_images(self, archive: str, place: Place | None = None) -> None:
        _must(*(place or self.place).enter, "ctr", "--namespace=k8s.io", "images", "import", archive)

    def _has_containerd(self, part: str, place: Place) -> bool:
        if self.parts[part].poll() is not None:
            raise RuntimeError(f"containerd ended:\n{self.log_of(part)}")
        return subprocess.run([*place.enter, "ctr", "--connect-timeout=1s", "version"], capture_output=True,
                              check=False).returncode == 0

    def joining(self) -> str:
        """A kubeconfig with the token."""
        return self._write("joining.json",
                           kubeconfig_for(f"https://127.0.0.1:{self.server.port}", f"{self.server.pki}/ca.crt", {"token": TOKEN}))

    def _kubelet_flags(self) -> list[str]:
        authority = f"{self.server.pki}/ca.crt"
        config = self._write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "authentication": {"x509": {"clientCAFile": authority}}, "cgroupDriver": "cgroupfs", "failCgroupV1": False,
            "cgroupRoot": f"/{os.path.basename(self.root)}", "enforceNodeAllocatable": [], "failSwapOn": False,
            "makeIPTablesUtilChains": False, "resolvConf": self._write("resolv.conf", "nameserver 127.0.0.1\n"),
            "evictionHard": {"memory.available": "50Mi", "nodefs.available": "1%", "imagefs.available": "1%"}})
        return [f"--config={config}", f"--bootstrap-kubeconfig={self.joining()}", f"--kubeconfig={self.root}/kubelet.conf",
                f"--root-dir={self.root}/kubelet", f"--cert-dir={self.root}/kubelet-pki",
                "--container-runtime-endpoint=unix:///run/containerd/containerd.sock", "--hostname-override=real",
                f"--node-ip={ADDRESS}", f"--volume-plugin-dir={self.root}/volume-plugins"]


def serves_new_image(kubectl: Kubectl) -> None:
    """Each pod of the service is asked over the network."""
    for address in kubectl.addresses():
        with urllib.request.urlopen(f"http://{address}/", timeout=STEP_S) as answer:
            text = answer.read().decode()
        if text != "2":
            raise AssertionError(f"{address} answers {text!r}")


def reaches_pods(kubectl: Kubectl) -> None:
    """Every kubectl at hand runs commands, reads logs and forwards a port."""
    for program in kubectls():
        client = [program, *kubectl.command[1:]]
        failing = subprocess.run([*client, "exec", "db-0", "--", "sh", "-c", "echo out; exit 7"], capture_output=True,
                                 check=False, timeout=STEP_S)
        if (failing.returncode, failing.stdout) != (7, b"out\n"):
            raise AssertionError(f"{program}: {failing}")
        echoed = subprocess.run([*client, "exec", "-i", "db-0", "--", "busybox", "cat"], input=b"x" * 100000, capture_output=True,
                                check=False, timeout=STEP_S)
        if (echoed.returncode, len(echoed.stdout)) != (0, 100000):
            raise AssertionError(f"{program}: {echoed.returncode}, {len(echoed.stdout)} bytes, {echoed.stderr!r}")
        _must(*client, "logs", "db-0")
        with subprocess.Popen([*client, "port-forward", "deployment/web", ":80"], stdout=subprocess.PIPE, text=True) as forward:
            try:
                port = forward.stdout.readline().split(" -> ")[0].split(":")[1]  # type: ignore[union-attr]
                with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=STEP_S) as answer:
                    if answer.read() != b"2":
                        raise AssertionError(f"{program}: another page")
            finally:
                forward.terminate()
    through = kubectl("get", "--raw", "/api/v1/namespaces/mixed/services/web:80/proxy/")
    if through != "2":
        raise AssertionError(f"the proxy of the service answers {through!r}")


def kill_container(container: str) -> None:
    for line in _must("ctr", "--namespace=k8s.io", "tasks", "list").splitlines():
        name, pid = line.split()[:2]
        if container.endswith(name):
            os.kill(int(pid), signal.SIGKILL)


def restart_container(kubectl: Kubectl) -> None:
    """A container's process dies: the kubelet starts it anew in the same pod."""
    pod = "db-0"
    container = json.loads(kubectl("get", "pod", pod, "-o", "json"))["status"]["containerStatuses"][0]["containerID"]
    kill_container(container)
    kubectl("wait", f"pod/{pod}", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1", f"--timeout={STEP_S:.0f}s")
    kubectl("wait", f"pod/{pod}", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")


def tasks() -> list[str]:
    """The containers that run, sandboxes among them."""
    return _must("ctr", "--namespace=k8s.io", "tasks", "list", "--quiet").split()


def leaves_no_container(_: Kubectl) -> None:
    wait_until(lambda: not tasks(), STEP_S, "the last container's end")
