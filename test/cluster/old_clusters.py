"""A real cluster of kubeadm to migrate from, with the programs of `make peers`; also what k3s_stand_in.py shares with it."""
import base64
import glob
import json
import os
import shlex
import shutil

from cluster.cluster import Cluster, eventually
from cluster.machines import Machine
from cluster.situations_runtime import add_service, install_containerd
from elf import interpreter
from harness.network import plugins
from harness.runner import Skip
from images import Layer
from oci_archive import Archive, layer_of, libraries

PEERS = os.path.abspath(os.environ.get("PEERS", "build/peers"))
UPSTREAM, ETCD = f"{PEERS}/k134/bin", f"{PEERS}/etcd35/etcd"
CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
PAUSE = "lab.test/pause:1"
ENCRYPTION = json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [
    {"resources": ["secrets", "configmaps"],
     "providers": [{"aescbc": {"keys": [{"name": "old", "secret": base64.b64encode(bytes(range(32))).decode()}]}}]}]})
KUBEADM = """apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.3
imageRepository: lab.test
controlPlaneEndpoint: %s:6443
encryptionAlgorithm: ECDSA-P256
networking: {podSubnet: 10.244.0.0/16}
etcd: %s
apiServer:
  certSANs: [api.lab.test]
  extraArgs: [{name: encryption-provider-config, value: /mounted/keys.json}, {name: service-node-port-range, value: 80-32767}]
  extraVolumes: [{name: keys, hostPath: /etc/kubernetes/keys, mountPath: /mounted}]
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
maxPods: 77
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0}
"""


def require_peers() -> None:
    if not (os.path.exists(f"{UPSTREAM}/kubeadm") and os.path.exists(ETCD)):
        raise Skip(f"this machine lacks {UPSTREAM} or {ETCD}; see make peers")


def connect_pods(machines: list[Machine]) -> None:
    """Nodes get their ranges in this order."""
    for i, machine in enumerate(machines):
        for name in "bridge", "host-local", "loopback":
            machine.copy_in(f"{plugins()}/{name}", f"/opt/cni/bin/{name}")
        machine.write("/etc/cni/net.d/10-old.conflist", json.dumps({"cniVersion": "0.4.0", "name": "cbr0", "plugins": [
            {"type": "bridge", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": f"10.244.{i}.0/24"}}]}))
        for other in (other for other in machines if other is not machine):
            other.inspect("ip", "route", "replace", f"10.244.{i}.0/24", "via", machine.address)


def import_images(machine: Machine, images: list[str], *ctr: str) -> None:
    layer, pause = Layer(), Archive()
    flags = ["--local", f"--platform=linux/{pause.architecture}"] * (len(ctr) > 1)  # only k3s has containerd 2
    layer.add_busybox(("sh", "sleep"))
    pause.add_image(PAUSE, [layer.finish()], {"Cmd": ["/bin/sh", "-c", "trap exit TERM; /bin/sleep 1d & wait"]})
    pause.write(f"{machine.folder}/pause.tar")
    for image in f"{machine.folder}/pause.tar", *images:
        machine.copy_in(image, "/tmp/image")
        eventually(lambda: machine.run(*ctr, "--namespace=k8s.io", "images", "import", *flags, "/tmp/image"))
    machine.run("rm", "/tmp/image")


def write_programs(path: str, names: tuple[str, ...]) -> str:
    archive = Archive()
    for name in names:
        files = {f"/usr/local/bin/{name}": ETCD if name == "etcd" else f"{UPSTREAM}/{name}"}
        if name == "kube-proxy":
            files |= {f"/bin/iptables{verb}": shutil.which("iptables-nft") for verb in ("", "-save", "-restore")}
            files |= {plugin: plugin for plugin in glob.glob("/usr/lib/*/xtables/lib*t_*.so")}
        files |= {library: library for source in files.values() for library in libraries(source) + interpreter(source)}
        archive.add_image(f"lab.test/{name}:{'3.5.16-0' if name == 'etcd' else 'v1.34.3'}", [layer_of(files.items())],
                          {"Env": ["PATH=/usr/local/bin:/bin"]}, compress=False)
    archive.write(path)
    return path


def make_kubeadm(c: Cluster, images: list[str], etcd: object = None) -> None:
    """On `c.servers` and `c.workers`."""
    images = [*images, write_programs(f"{c.lab.folder}/proxy.tar", ("kube-proxy",))]
    control = write_programs(f"{c.lab.folder}/control.tar", ("etcd", *CONTROL_PLANE))
    connect_pods(c.members)
    for machine in c.members:
        install_containerd(machine, PAUSE)
        import_images(machine, images + [control] * (machine in c.servers), "ctr")
        for name in "kubeadm", "kubelet":
            machine.copy_in(f"{UPSTREAM}/{name}", f"/opt/{name}")
        add_service(machine, "kubelet", "/opt/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf "
                    "--kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS",
                    "EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env")
        machine.write("/etc/kubernetes/keys/keys.json", ENCRYPTION)
    c.server.write("/root/kubeadm.yaml", KUBEADM % (c.server.address, json.dumps(etcd or {"local": {"imageTag": "3.5.16-0"}})))
    said = c.server.run("/opt/kubeadm", "init", "--config=/root/kubeadm.yaml", "--upload-certs",
                        "--skip-phases=preflight,addon/coredns")
    as_server, as_worker = (shlex.split(line)[1:] for line in said.replace("\\\n", "").splitlines() if "kubeadm join " in line)
    for machine in c.members[1:]:
        machine.run("/opt/kubeadm", *(as_server if machine in c.servers else as_worker), "--skip-phases=preflight")
    c.fetch_credentials("/etc/kubernetes/admin.conf")
    c.kubectl("taint", "nodes", "--selector=node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/control-plane-")
