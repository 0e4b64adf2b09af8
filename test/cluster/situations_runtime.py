"""The included container runtime and its settings, and a runtime of the machine's own."""
import contextlib
import functools
import json
import os
import shutil
from collections.abc import Iterator

from bundle import RUNTIME, RUNTIME_FOLDER
from cluster.caller import PAGE
from cluster.cluster import DATA, Cluster, eventually, keelson, refused, until
from cluster.install import SHIM
from cluster.machines import Machine
from cluster.processes import process, processes
from cluster.scene import IMAGE, SERVE
from cluster.situations_parts import NETWORKS, address_of, run_pod
from harness.runner import Skip
from images import Layer
from oci_archive import Archive

INCLUDED = f"{DATA}/programs/current/libexec/keelson"
DROP_INS = "/etc/keelson/containerd.d"
USUAL = "/run/containerd/containerd.sock"
PAUSE = "docker.io/keelson/pause:1"
NOTING_RUNC = f'#!/bin/sh\necho "$@" >>"$0.calls"\nexec {INCLUDED}/runc "$@"\n'
OWN_CONFIG = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "%s"
  restrict_oom_score_adj = true
  disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/opt/cni/bin"
"""
# Only containerd has a setting for machines that may not lower an OOM score.
MODEST_RUNC = """#!/bin/sh
for word; do
    if [ "$last" = --bundle ]; then sed -Ei 's/("oomScoreAdj": ?)-[0-9]+/\\10/' "$word/config.json"; fi
    last=$word
done
exec /usr/libexec/runc "$@"
"""
CRIO_CONFIG = f"""[crio.image]
pause_image = "{PAUSE}"
[crio.runtime]
default_runtime = "runc"
[crio.runtime.runtimes.runc]
"""


def add_service(machine: Machine, name: str, command: str, *settings: str) -> None:
    lines = ("[Unit]", "StartLimitIntervalSec=0", "[Service]", *settings, f"ExecStart={command}", "KillMode=process",
             "Delegate=yes", "Restart=always", "RestartSec=1", "[Install]", "WantedBy=multi-user.target", "")
    machine.write(f"/etc/systemd/system/{name}.service", "\n".join(lines))
    machine.run("systemctl", "enable", name)


def install_containerd(machine: Machine, pause: str) -> None:
    """That of the real machine."""
    for name in RUNTIME:
        machine.copy_in(shutil.which(name) or name, f"/usr/bin/{name}")
    machine.write("/etc/containerd/config.toml", OWN_CONFIG % pause)
    add_service(machine, "containerd", "/usr/bin/containerd", "Type=notify")
    machine.run("systemctl", "start", "containerd")


def output_of(c: Cluster, name: str, script: str, container: dict | None = None, **spec: object) -> str:
    c.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
                        "spec": {"containers": [{"name": "c", "image": IMAGE, **(container or {})}], **spec}}))
    address_of(c, name)
    return eventually(lambda: c.kubectl("exec", name, "--", "sh", "-c", script))


def add_runtime(machine: Machine, path: str) -> None:
    machine.write(path, NOTING_RUNC)
    machine.run("chmod", "+x", path)


def handlers(c: Cluster) -> set[str]:
    return {each["name"] for each in c.nodes()["s1"]["status"].get("runtimeHandlers", [])} - {""}


def drop_ins_take_effect(c: Cluster) -> None:
    for version, plugin in (2, "grpc.v1.cri"), (3, "cri.v1.runtime"):
        table = f'plugins."io.containerd.{plugin}".containerd.runtimes.v{version}'
        c.server.write(f"{DROP_INS}/{version}.toml", f'version = {version}\n[{table}]\nruntime_type = "io.containerd.runc.v2"\n')
    add_runtime(c.server, "/usr/bin/nvidia-container-runtime")
    until(lambda: handlers(c) == {"runc", "mine", "nvidia", "v2", "v3"}, "the new handlers")
    before = process(c.server, "containerd")
    for text, cause in (("a = 1", "must begin with"), ("version = 3\n[", "refuses"),
                        ('version = 3\n[plugins."io.containerd.cri.v1.runtime"]\nenable_cdj = true', "unknown key=enable_cdj")):
        c.server.write(f"{DROP_INS}/bad.toml", text)
        refused(c.server, cause, "sync")
    assert process(c.server, "containerd") == before


def case_short_runtime(c: Cluster) -> None:
    server = c.new_machine("s1")
    add_runtime(server, "/opt/mine")
    for text, cause in (("runtimeHandlers: {a: /absent}", "not the absolute path"), ("runtimeHandlers: {A: /opt/mine}", "lower"),
                        ("defaultRuntime: kata", "no handler kata"), ("runtimeEndpoint: unix:///absent", "no container runtime"),
                        ("shim: conmon", "neither containerd nor keelson")):
        server.write("/root/bad.yaml", text)
        refused(server, cause, "init", "--config=/root/bad.yaml")
    server.write("/etc/keelson/config.yaml", "runtimeHandlers: {mine: /opt/mine}\ndefaultRuntime: mine\n")
    c.found(server, "init", "--disable=ingress", "--disable=dns")
    mapping = output_of(c, "users", "cat /proc/self/uid_map", hostUsers=False).split()
    assert int(mapping[1]) >= 65536 and mapping[2] == "65536", mapping
    server.run("grep", "create", "/opt/mine.calls")
    drop_ins_take_effect(c)
    assert output_of(c, "card", "wc -c </v/pages/large", {"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
                     runtimeClassName="nvidia", volumes=[{"name": "v", "image": {"reference": IMAGE}}]).strip() == "1048576"
    server.run("grep", "create", "/usr/bin/nvidia-container-runtime.calls")
    assert IMAGE in server.run(f"{INCLUDED}/ctr", f"--address={USUAL}", "--namespace=k8s.io", "images", "list")


def shims_of(machine: Machine) -> dict[str, int]:
    """The parent of each container of `add_pods`, by the name of its pod."""
    found = [(each.arguments[-1], int(machine.run("cat", f"/proc/{each.pid}/stat").split()[3]))
             for each in processes(machine) if each.is_container and SERVE in each.arguments]
    assert len(dict(found)) == len(found), f"a container runs twice: {found}"
    return dict(found)


def add_pods(c: Cluster, *names: str, metadata: dict | None = None, container: dict | None = None, **spec: object) -> set[int]:
    """Returns their shims."""
    c.apply("".join(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, **(metadata or {})}, "spec": {
        "containers": [{"name": "c", "image": IMAGE, "command": ["sh", "-c", SERVE, name], **(container or {})}], **spec}})
        for name in names))
    until(lambda: shims_of(c.server).keys() >= set(names), "the containers")
    return {shim for name, shim in shims_of(c.server).items() if name in names}


def case_shared_shims(c: Cluster) -> None:
    server = c.new_machine("s1")
    c.found(server, "init", "--disable=ingress", "--disable=dns")
    assert len(add_pods(c, "one", "other")) == 2
    c.kubectl("delete", "pods", "one", "other")
    until(lambda: not [each for each in processes(server) if "containerd-shim" in each.name], "the end of their shims")
    keelson(server, "init", "--extra-config=kubelet.pods-per-shim=32")
    assert "--pods-per-shim=32" in process(server, "kubelet").arguments
    shared = add_pods(c, "first")
    arguments = process(server, SHIM).arguments
    wish = {"annotations": {"io.containerd.runc.v2.group": arguments[arguments.index("-id") + 1]}}
    assert add_pods(c, "a") == shared
    assert len(shared | add_pods(c, "x", "y", metadata={"namespace": "kube-public", **wish})) == 2
    assert add_pods(c, "probed", metadata=wish, container={"livenessProbe": {"exec": {"command": ["sh"]}}}) != shared
    assert add_pods(c, "mounts", volumes=[{"name": "v", "hostPath": {"path": "/tmp"}}]) != shared

    # The shim's working directory and log go with its first pod.
    c.kubectl("delete", "pods", "first", "probed", "mounts")
    before = shims_of(server)
    server.run("systemctl", "restart", "keelson-containerd")
    assert add_pods(c, "b") == shared and shims_of(server).items() > before.items()
    assert eventually(lambda: c.kubectl("exec", "a", "--", "cat", "/pages/index.html")) == PAGE.decode()

    def has_recovered() -> None:
        now = shims_of(server)
        assert now.get("a", 1) == now.get("b", 1) not in (1, before["a"]) and now["x"] == before["x"], now
    server.sh(f"kill -9 {before['a']}")
    eventually(has_recovered)

    for most, names in (2, "cde"), (1, "fg"):
        before = shims_of(server)
        keelson(server, "init", f"--extra-config=kubelet.pods-per-shim={most}")
        assert len(add_pods(c, *names, metadata=wish) - set(before.values())) == 2 and shims_of(server).items() > before.items()
    keelson(server, "reset", "--force")
    assert not [each for each in processes(server) if each.in_pod or "containerd" in each.name]


def case_changing_the_shim(c: Cluster) -> None:
    """Running pods keep the shim that they have, also after a return to programs that lack ours."""
    def shim_of_new(pod: str) -> str:
        pids = add_pods(c, pod)
        return next(each.name for each in processes(server) if each.pid in pids)

    def choose(shim: str, pod: str) -> str:
        server.write("/etc/keelson/config.yaml", f"shim: {shim}\n")
        keelson(server, "init")
        return shim_of_new(pod)

    def beside_drop_in(pod: str, text: str) -> str:
        server.write(f"{DROP_INS}/mine.toml", f"version = 3\n{text}\n")
        keelson(server, "sync")
        return shim_of_new(pod)

    server = c.new_machine("s1")
    c.found(server, "init", "--disable=ingress", "--disable=dns")
    assert shim_of_new("default") == SHIM
    runc, images = '[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]', '[plugins."io.containerd.cri.v1.images"]'
    assert beside_drop_in("type", f'{runc}\nruntime_type = "io.containerd.runc.v2"') == "containerd-shim-runc-v2"
    assert beside_drop_in("layers", f'{images}\nsnapshotter = "overlayfs"') == "containerd-shim-runc-v2"
    assert beside_drop_in("comment", f'{images}\n  # snapshotter = "overlayfs"') == SHIM
    c.kubectl("delete", "pods", "default", "type", "layers", "comment")
    assert choose("containerd", "theirs") == "containerd-shim-runc-v2"
    assert choose("keelson", "ours") == SHIM
    assert choose("containerd", "again") == "containerd-shim-runc-v2"
    before = shims_of(server)
    server.sh(f"cp -RL {DATA}/programs/current /root/older && rm /root/older/libexec/keelson/{SHIM}")
    keelson(server, "upgrade", "/root/older")
    server.run("systemctl", "restart", "keelson-containerd")
    for pod in before:
        assert eventually(functools.partial(c.kubectl, "exec", pod, "--", "cat", "/pages/index.html")) == PAGE.decode()
    assert shims_of(server) == before

    keelson(server, "upgrade")
    assert choose("keelson", "last") == SHIM
    server.power_off()
    server.boot()
    until(lambda: len(shims_of(server)) == 4, "the containers")
    assert {each.name for each in processes(server) if each.pid in shims_of(server).values()} == {SHIM}
    keelson(server, "reset", "--force")
    assert not [each for each in processes(server) if each.in_pod or "containerd" in each.name]


def case_runtime_of_the_machine(c: Cluster) -> None:
    """The worker has ours, with a runtime that the server lacks."""
    server, worker = c.new_machine("s1"), c.new_machine("w1")
    install_containerd(server, PAUSE)
    c.found(server, "init", "--disable=ingress", f"--runtime-endpoint={USUAL}")
    run_pod(c, "web")
    assert IMAGE in server.run("ctr", "--namespace=k8s.io", "containers", "list")
    assert server.ask("test", "-e", "/run/keelson/containerd.sock").returncode == 1
    refused(server, "keeps its runtime", "init", "--runtime-endpoint=/run/other.sock")
    server.write("/root/bad.yaml", "shim: keelson")
    refused(server, "that runtime's own configuration", "init", "--config=/root/bad.yaml")
    c.join(worker, c.invitation(server=False))
    add_runtime(worker, "/usr/local/bin/containerd-shim-runsc-v1")
    assert eventually(lambda: c.get("/apis/node.k8s.io/v1/runtimeclasses/gvisor"))["handler"] == "runsc"
    server.reboot()
    eventually(c.check_healthy)
    keelson(server, "reset", "--force")
    assert server.run("ctr", "--namespace=k8s.io", "containers", "list", "--quiet") == ""


def machine_with(c: Cluster, peer: str, *programs: str) -> Machine:
    folder = f"{os.environ.get('PEERS', '')}/{peer}"
    if lacks := [name for name in programs if not os.path.exists(f"{folder}/{name}")]:
        raise Skip(f"$PEERS/{peer} lacks {', '.join(lacks)}")
    machine = c.new_machine("s1", packages="podman,netavark,iptables,iproute2")
    machine.run("systemctl", "disable", "--now", "podman", "podman-restart", "podman-auto-update")
    for name in programs:
        machine.copy_in(f"{folder}/{name}", f"/usr/bin/{name}")
    machine.copy_in(f"{RUNTIME_FOLDER}/programs/runc", "/usr/bin/runc")
    if machine.ask("choom", "--adjust=-999", "true").returncode != 0:
        machine.run("mv", "/usr/bin/runc", "/usr/libexec")
        machine.write("/usr/bin/runc", MODEST_RUNC)
        machine.run("chmod", "+x", "/usr/bin/runc")
    return machine


@contextlib.contextmanager
def without(machine: Machine, program: str) -> Iterator[None]:
    machine.run("chmod", "a-x", f"/usr/bin/{program}")
    yield
    machine.run("chmod", "a+x", f"/usr/bin/{program}")


def pods_work(c: Cluster) -> None:
    eventually(c.check_healthy)
    assert eventually(lambda: c.kubectl("exec", "client", "--", "timeout", "10", "wget", "-qO-", "http://web")) == PAGE.decode()
    assert c.kubectl("logs", "web") == "started\n"
    eventually(lambda: keelson(c.server, "doctor"))


def archives_are_imported(c: Cluster, loader: str) -> None:
    layer, archive, path = Layer(), Archive(), f"{DATA}/images/two: $images.tar"
    images = ("unshare", "--mount", loader, "image")
    layer.add("file", b"text")
    names, layers = ("docker.io/library/one:1", "lab.test/two:2"), [layer.finish()]
    for name in names:
        archive.add_image(name, layers, {"Cmd": [name]})
    archive.write(f"{c.lab.folder}/two.tar")
    c.server.copy_in(f"{c.lab.folder}/two.tar", path)
    keelson(c.server, "sync")
    c.server.run(*images, "rm", *names)
    keelson(c.server, "sync")
    c.server.run(*images, "rm", *names)
    c.server.run("gzip", path)
    keelson(c.server, "sync")
    c.server.run(*images, "inspect", *names)
    assert "/merged " in c.server.run("cat", "/proc/mounts"), "the import has unmounted the containers"
    c.server.write(path, "no archive")
    refused(c.server, "is it a complete image archive", "sync")
    c.server.run("rm", path)
    with without(c.server, loader):
        keelson(c.server, "sync")  # imports nothing twice


def serves_a_cluster(c: Cluster, server: Machine, socket: str, loader: str, listing: str) -> None:
    """The script `listing` prints the runtime's containers."""
    init = ("init", "--disable=ingress", f"--runtime-endpoint={socket}")
    refused(server, "87-podman-bridge.conflist is another network", *init)
    server.run("rm", f"{NETWORKS}/87-podman-bridge.conflist")
    with without(server, loader):
        refused(server, f"install the program {loader}", *init)
    for is_first in True, False:
        c.found(server, *init)
        for name in "web", "client":
            run_pod(c, name)
        c.kubectl("expose", "pod", "web", "--port=80")
        pods_work(c)
        if is_first:
            archives_are_imported(c, loader)
            server.reboot()
            pods_work(c)
        assert "k8s_web" in server.sh(listing)
        keelson(server, "reset", "--force")
        left = server.sh(listing) + server.run("cat", "/proc/mounts")
        assert "k8s_" not in left and "/run/netns/" not in left, left


def case_runtime_crio(c: Cluster) -> None:
    server = machine_with(c, "crio", "crio", "pinns", "conmon")
    server.write("/etc/crio/crio.conf", CRIO_CONFIG)
    add_service(server, "crio", "/usr/bin/crio", "Type=notify")
    server.run("systemctl", "start", "crio")
    serves_a_cluster(c, server, "/run/crio/crio.sock", "podman", "cat /var/lib/containers/storage/overlay-containers/*.json")


def case_runtime_docker(c: Cluster) -> None:
    """A container of the user's runs beside the pods."""
    server = machine_with(c, "docker", "cri-dockerd", "dockerd", "docker", "docker-proxy", "containerd", "containerd-shim-runc-v2")
    # Docker drops forwarded packets if it finds forwarding off. A lab's machine inherits the real one's setting.
    server.write("/etc/sysctl.d/00-default.conf", "net.ipv4.ip_forward = 0\n")
    server.run("systemctl", "restart", "systemd-sysctl")
    add_service(server, "docker", "/usr/bin/dockerd", "Type=notify")
    add_service(server, "cri-docker", f"/usr/bin/cri-dockerd --pod-infra-container-image={PAUSE}", "Type=notify",
                "[Unit]", "After=docker.service", "[Service]")
    server.run("systemctl", "start", "docker", "cri-docker")
    server.run("docker", "load", f"--input={DATA}/images/app.tar")
    server.run("docker", "tag", IMAGE, "mine")
    server.run("docker", "rmi", IMAGE)
    server.run("docker", "run", "--detach", "--restart=always", "--name=mine", "mine")
    assert "-P FORWARD DROP" in server.run("iptables", "--list-rules")
    with without(server, "ip"):
        refused(server, "install iproute2", "init", "--runtime-endpoint=/run/cri-dockerd.sock")
    serves_a_cluster(c, server, "/run/cri-dockerd.sock", "docker", "docker ps --all")
    assert server.run("docker", "run", "--link=mine", "mine", "wget", "-qO-", "http://mine") == PAGE.decode()
