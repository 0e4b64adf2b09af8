"""The included container runtime and its settings, and a runtime of the machine's own."""
import json
import shutil

from bundle import RUNTIME
from cluster.cluster import DATA, Cluster, eventually, keelson, refused, until
from cluster.machines import Machine
from cluster.processes import process
from cluster.scene import IMAGE
from cluster.situations_parts import address_of, run_pod

INCLUDED = f"{DATA}/programs/current/libexec/keelson"
DROP_INS = "/etc/keelson/containerd.d"
USUAL = "/run/containerd/containerd.sock"
NOTING_RUNC = f'#!/bin/sh\necho "$@" >>"$0.calls"\nexec {INCLUDED}/runc "$@"\n'
OWN_CONFIG = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "%s"
  restrict_oom_score_adj = true
  disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/opt/cni/bin"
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
                        ("defaultRuntime: kata", "no handler kata"), ("runtimeEndpoint: unix:///absent", "no container runtime")):
        server.write("/root/bad.yaml", text)
        refused(server, cause, "init", "--config=/root/bad.yaml")
    server.write("/etc/keelson/config.yaml", "runtimeHandlers: {mine: /opt/mine}\ndefaultRuntime: mine\n")
    c.found(server, "init", "--disable=ingress", "--disable=dns")
    # A user namespace gets these only if the machine has them without the lab's masks.
    server.sh("for kind in proc sysfs; do mkdir $kind; mount -t $kind $kind $kind; done")
    mapping = output_of(c, "users", "cat /proc/self/uid_map", hostUsers=False).split()
    assert int(mapping[1]) >= 65536 and mapping[2] == "65536", mapping
    server.run("grep", "create", "/opt/mine.calls")
    drop_ins_take_effect(c)
    assert output_of(c, "card", "wc -c </v/pages/large", {"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
                     runtimeClassName="nvidia", volumes=[{"name": "v", "image": {"reference": IMAGE}}]).strip() == "1048576"
    server.run("grep", "create", "/usr/bin/nvidia-container-runtime.calls")
    assert IMAGE in server.run(f"{INCLUDED}/ctr", f"--address={USUAL}", "--namespace=k8s.io", "images", "list")


def case_runtime_of_the_machine(c: Cluster) -> None:
    """The worker has ours, with a runtime that the server lacks."""
    server, worker = c.new_machine("s1"), c.new_machine("w1")
    install_containerd(server, "docker.io/keelson/pause:1")
    c.found(server, "init", "--disable=ingress", f"--runtime-endpoint={USUAL}")
    run_pod(c, "web")
    assert IMAGE in server.run("ctr", "--namespace=k8s.io", "containers", "list")
    assert server.ask("test", "-e", "/run/keelson/containerd.sock").returncode == 1
    refused(server, "keeps its runtime", "init", "--runtime-endpoint=/run/other.sock")
    c.join(worker, c.invitation(server=False))
    add_runtime(worker, "/usr/local/bin/containerd-shim-runsc-v1")
    assert eventually(lambda: c.get("/apis/node.k8s.io/v1/runtimeclasses/gvisor"))["handler"] == "runsc"
    server.reboot()
    eventually(c.check_healthy)
    keelson(server, "reset", "--force")
    server.run("ctr", "version")
