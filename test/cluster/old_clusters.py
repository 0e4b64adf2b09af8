"""Clusters to migrate from, with the programs of `make peers`: a real one of kubeadm, and a stand-in for k3s.

The stand-in has the files, unit and folders of k3s. Its program is a script that runs containerd, etcd and Kubernetes' programs.
"""
import base64
import contextlib
import glob
import json
import os
import pathlib
import shlex
import shutil
import sqlite3

from bundle import RUNTIME, RUNTIME_FOLDER
from cluster.cluster import Cluster, eventually
from cluster.machines import Machine
from cluster.situations_runtime import OWN_CONFIG, add_service, install_containerd
from elf import interpreter
from harness.kube import kubeconfig_for
from harness.network import plugins, run
from harness.runner import Skip
from images import Layer
from oci_archive import Archive, layer_of, libraries

PEERS = os.path.abspath(os.environ.get("PEERS", "build/peers"))
UPSTREAM, ETCD = f"{PEERS}/k134/bin", f"{PEERS}/etcd35/etcd"
CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
PAUSE = "lab.test/pause:1"
K3S = "/var/lib/rancher/k3s"
TLS = f"{K3S}/server/tls"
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
K3S_SERVER = f"""
etcd --data-dir=%(store)s --log-level=warn --advertise-client-urls=https://127.0.0.1:2379 --client-cert-auth \\
    --listen-client-urls=https://127.0.0.1:2379 --cert-file=serving.crt --key-file=serving.key --trusted-ca-file=client-ca.crt &
kube-apiserver --etcd-servers=https://127.0.0.1:2379 --etcd-cafile=server-ca.crt --etcd-certfile=admin.crt \\
    --etcd-keyfile=admin.key --tls-cert-file=serving.crt --tls-private-key-file=serving.key --client-ca-file=client-ca.crt \\
    --service-account-key-file=service.key --service-account-signing-key-file=service.key --authorization-mode=Node,RBAC \\
    --service-account-issuer=https://kubernetes.default.svc.cluster.local --service-cluster-ip-range=10.43.0.0/16 \\
    --api-audiences=https://kubernetes.default.svc.cluster.local,k3s --kubelet-preferred-address-types=InternalIP \\
    --encryption-provider-config={K3S}/server/cred/encryption-config.json &
again kube-controller-manager $config --leader-elect=false --root-ca-file=server-ca.crt --allocate-node-cidrs \\
    --cluster-cidr=10.42.0.0/16 &
kube-scheduler $config --leader-elect=false &
"""
K3S_PROGRAM = f"""#!/bin/sh
PATH={K3S}/data/current/bin:$PATH config=--kubeconfig={K3S}/agent/kubelet.kubeconfig
again() {{ until "$@"; do sleep 1; done; }}
trap 'kill -9 0' TERM
cd {TLS}
%s
containerd --config={K3S}/agent/etc/containerd/config.toml --root={K3S}/agent/containerd --state=/run/k3s/containerd \\
    --address=/run/k3s/containerd/containerd.sock --log-level=warn &
again kubelet $config --container-runtime-endpoint=unix:///run/k3s/containerd/containerd.sock &
kube-proxy $config --proxy-mode=nftables --conntrack-max-per-core=0 &
wait
"""
K3S_FILES = {"config.yaml": "tls-san: api.lab.test\nwrite-kubeconfig-mode: 644\nkubelet-arg: [max-pods=77]\nselinux: true\n",
             "config.yaml.d/a.yaml": "kubelet-arg+: [qos-reserved=memory=50%]\nservice-node-port-range: 80-32767\n",
             "registries.yaml": "mirrors: {docker.io: {endpoint: ['https://mirror.lab.test']}, quay.io: }\n"}
KINE = ("CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER, deleted INTEGER, "
        "create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB)")


def require_peers() -> None:
    if not (os.path.exists(f"{UPSTREAM}/kubeadm") and os.path.exists(ETCD)):
        raise Skip(f"this machine lacks {UPSTREAM} or {ETCD}; see make peers")


def connect_pods(machines: list[Machine], prefix: str, folder: str, place: str) -> None:
    """Nodes get their ranges in this order."""
    for i, machine in enumerate(machines):
        for name in "bridge", "host-local", "loopback":
            machine.copy_in(f"{plugins()}/{name}", f"{place}/{name}")
        machine.write(f"{folder}/10-old.conflist", json.dumps({"cniVersion": "0.4.0", "name": "cbr0", "plugins": [
            {"type": "bridge", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": f"{prefix}.{i}.0/24"}}]}))
        for other in (other for other in machines if other is not machine):
            other.inspect("ip", "route", "replace", f"{prefix}.{i}.0/24", "via", machine.address)


def import_images(machine: Machine, images: list[str], *ctr: str) -> None:
    layer, pause = Layer(), Archive()
    layer.add_busybox(("sh", "sleep"))
    pause.add_image(PAUSE, [layer.finish()], {"Cmd": ["/bin/sh", "-c", "trap exit TERM; /bin/sleep 1d & wait"]})
    pause.write(f"{machine.folder}/pause.tar")
    for image in f"{machine.folder}/pause.tar", *images:
        machine.copy_in(image, "/tmp/image")
        eventually(lambda: machine.run(*ctr, "--namespace=k8s.io", "images", "import", "/tmp/image"))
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
    connect_pods(c.members, "10.244", "/etc/cni/net.d", "/opt/cni/bin")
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


def write_k3s_keys(server: Machine) -> str:
    """Returns the administrator's kubeconfig."""
    def make(name: str, subject: str, issuer: str = "", *more: str) -> None:
        signed = ["-CA", f"{tls}/{issuer}.crt", "-CAkey", f"{tls}/{issuer}.key", "-addext", "basicConstraints=CA:FALSE"]
        run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", f"{tls}/{name}.key")
        run("openssl", "req", "-x509", "-days", "3650", "-key", f"{tls}/{name}.key", "-subj", subject, "-out", f"{tls}/{name}.crt",
            *(signed if issuer else []), *more)

    def data(name: str) -> str:
        return base64.b64encode((tls / name).read_bytes()).decode()

    tls = pathlib.Path(server.disk + TLS)
    (tls / "etcd").mkdir(parents=True)
    for name in "server-ca", "client-ca", "request-header-ca":
        make(name, f"/CN=k3s-{name}@1")
    make("admin", "/O=system:masters/CN=system:admin", "client-ca")
    make("serving", "/CN=k3s", "server-ca", "-addext", f"subjectAltName=IP:127.0.0.1,IP:{server.address}")
    run("openssl", "genrsa", "-traditional", "-out", f"{tls}/service.key", "2048")
    for source, target in ("server-ca.crt", "server-ca.crt"), ("admin.crt", "client.crt"), ("admin.key", "client.key"):
        shutil.copy(tls / source, tls / "etcd" / target)
    user = {"client-certificate-data": data("admin.crt"), "client-key-data": data("admin.key")}
    config = kubeconfig_for(f"https://{server.address}:6443", data("server-ca.crt"), user)
    return json.dumps(config).replace("certificate-authority", "certificate-authority-data")


def install_k3s(machine: Machine, is_server: bool, store: str) -> None:
    iptables = os.path.realpath(shutil.which("iptables-nft"))
    programs = [f"{UPSTREAM}/{name}" for name in ("kubelet", "kube-proxy", *CONTROL_PLANE * is_server)]
    for path in *programs, ETCD, shutil.which("ip"), *(f"{RUNTIME_FOLDER}/programs/{name}" for name in RUNTIME):
        machine.copy_in(path, f"{K3S}/data/current/bin/{os.path.basename(path)}")
    for name in "iptables", "iptables-save", "iptables-restore":
        machine.copy_in(iptables, f"{K3S}/data/current/bin/aux/{name}")
    for path in *libraries(iptables), *libraries(shutil.which("ip")), *glob.glob("/usr/lib/*/xtables/libxt_standard.so"):
        if not os.path.lexists(machine.disk + path):
            machine.copy_in(path, path)
    machine.sh(f"cd {K3S}/data/current/bin/aux; for c in KUBE-OLD MINE; do ./iptables -N $c; ./iptables -A OUTPUT -j $c; done")
    machine.write(f"{K3S}/agent/etc/containerd/config.toml", OWN_CONFIG.replace("/opt/cni/bin", f"{K3S}/data/cni") % PAUSE +
                  f'  conf_dir = "{K3S}/agent/etc/cni"\n')
    machine.write("/usr/local/bin/k3s", K3S_PROGRAM % (K3S_SERVER % {"store": store} if is_server else ""))
    unit, words = ("k3s", "server \\\n\t'--flannel-backend' \\\n\t'host-gw'") if is_server else ("k3s-agent", "agent")
    machine.write(f"/etc/systemd/system/{unit}.service.env", f"K3S_TOKEN='a b'\nK3S_NODE_NAME='{machine}'\n")
    add_service(machine, unit, f"/usr/local/bin/k3s \\\n    {words} \\\n", "EnvironmentFile=-/etc/default/%N",
                f"EnvironmentFile=-/etc/systemd/system/{unit}.service.env")
    machine.sh(f"chmod +x /usr/local/bin/k3s; systemctl start {unit}")


def connect_k3s_pods(c: Cluster) -> None:
    connect_pods(c.members, "10.42", f"{K3S}/agent/etc/cni", f"{K3S}/data/cni")


def make_k3s(c: Cluster, images: list[str], has_etcd: bool) -> None:
    admin = write_k3s_keys(c.server)
    c.server.write(f"{K3S}/server/cred/admin.kubeconfig", admin)
    c.server.write(f"{K3S}/server/cred/encryption-config.json", ENCRYPTION)
    for name, text in K3S_FILES.items():
        c.server.write(f"/etc/rancher/k3s/{name}", text)
    c.fetch_credentials(f"{K3S}/server/cred/admin.kubeconfig")
    connect_k3s_pods(c)
    for machine in c.members:
        machine.write(f"{K3S}/agent/kubelet.kubeconfig", admin)
        machine.write(f"{K3S}/agent/server-ca.crt", c.authority)
        install_k3s(machine, machine in c.servers, f"{K3S}/server/db/etcd" if has_etcd else "/var/lib/stand-in")
        import_images(machine, images, f"{K3S}/data/current/bin/ctr", "--address=/run/k3s/containerd/containerd.sock")
        eventually(lambda: c.kubectl("wait", f"node/{machine}", "--for=jsonpath={.spec.podCIDR}"))


def k3s_etcd(server: Machine, *words: str) -> str:
    return server.run("kvctl", "--endpoints=https://127.0.0.1:2379", f"--cacert={TLS}/server-ca.crt", f"--cert={TLS}/admin.crt",
                      f"--key={TLS}/admin.key", *words)


def write_kine(c: Cluster) -> None:
    """The stand-in's objects as k3s would leave them: with earlier versions and a deleted one, and with rows in the log."""
    keys = json.loads(k3s_etcd(c.server, "get", "/registry/", "--prefix", "--write-out=json"))["kvs"]
    insert = "INSERT INTO kine VALUES (?, ?, ?, ?, ?, 0, ?, ?, NULL)"
    with contextlib.closing(sqlite3.connect(f"{c.lab.folder}/state.db")) as db:
        db.execute(KINE)
        db.execute("PRAGMA journal_mode=WAL")
        for key in keys:
            name, first, last = base64.b64decode(key["key"]).decode(), key["create_revision"], key["mod_revision"]
            if first != last:
                db.execute(insert, (first, name, 1, 0, 0, 0, b"outdated"))
            db.execute(insert, (last, name, first == last, 0, first * (first != last), 15 * ("lease" in key),
                                base64.b64decode(key.get("value", ""))))
        for name, deleted in ("/registry/secrets/default/gone", 0), ("/registry/secrets/default/gone", 1), ("/bootstrap/a", 0):
            db.execute(insert, (None, name, 1 - deleted, deleted, 0, 0, b"unreadable"))
        db.commit()
        for name in "state.db", "state.db-wal":
            c.server.copy_in(f"{c.lab.folder}/{name}", f"{K3S}/server/db/{name}")
