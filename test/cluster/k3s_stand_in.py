"""A stand-in for k3s, which follows lib/cluster/migrate/ledgers/k3s.ledger.

It has the unit, folders, keys, flags and marks of k3s. Its program is a script that runs containerd, etcd and Kubernetes'
programs. If the folder $K3S_PARTS has `flanneld`, that connects the pods; otherwise routes do.
"""
import base64
import contextlib
import glob
import json
import os
import pathlib
import shutil
import sqlite3

from bundle import RUNTIME, RUNTIME_FOLDER
from cluster.cluster import Cluster, eventually
from cluster.machines import Machine
from cluster.old_clusters import CONTROL_PLANE, ENCRYPTION, ETCD, PAUSE, UPSTREAM, import_images
from cluster.situations_runtime import OWN_CONFIG, add_service
from harness.kube import kubeconfig_for
from harness.network import plugins, run
from oci_archive import libraries

K3S = "/var/lib/rancher/k3s"
TLS, BIN = f"{K3S}/server/tls", f"{K3S}/data/current/bin"
CTR = (f"{BIN}/ctr", "--address=/run/k3s/containerd/containerd.sock", "--namespace=k8s.io")
SERVER = f"""
etcd --data-dir=%(store)s --log-level=warn --advertise-client-urls=https://127.0.0.1:2379 --client-cert-auth \\
    --name=%(name)s --initial-cluster=%(members)s --listen-peer-urls=%(peer)s --initial-advertise-peer-urls=%(peer)s \\
    --listen-client-urls=https://127.0.0.1:2379 --cert-file=serving.crt --key-file=serving.key --trusted-ca-file=client-ca.crt &
etcd=$!
again kube-apiserver --etcd-servers=https://127.0.0.1:2379 --etcd-cafile=server-ca.crt --etcd-certfile=admin.crt \\
    --etcd-keyfile=admin.key --tls-cert-file=serving.crt --tls-private-key-file=serving.key --client-ca-file=client-ca.crt \\
    --service-account-key-file=service.key --service-account-signing-key-file=service.key --authorization-mode=Node,RBAC \\
    --service-account-issuer=https://kubernetes.default.svc.cluster.local --service-cluster-ip-range=10.43.0.0/16 \\
    --api-audiences=https://kubernetes.default.svc.cluster.local,k3s --kubelet-preferred-address-types=InternalIP \\
    --allow-privileged --anonymous-auth=false --enable-admission-plugins=NodeRestriction --enable-bootstrap-token-auth \\
    --encryption-provider-config={K3S}/server/cred/encryption-config.json &
admin=--kubeconfig={K3S}/server/cred/admin.kubeconfig
again kube-controller-manager $admin --leader-elect=%(elects)s --root-ca-file=server-ca.crt --allocate-node-cidrs \\
    --cluster-cidr=10.42.0.0/16 &
again kube-scheduler $admin --leader-elect=%(elects)s &
"""
FLANNEL = f"""
NODE_NAME=%s again flanneld --kube-subnet-mgr --ip-masq --kubeconfig-file={K3S}/agent/k3scontroller.kubeconfig \\
    --net-config-path={K3S}/agent/etc/flannel/net-conf.json &
"""
PROGRAM = f"""#!/bin/sh
PATH={BIN}:$PATH:{BIN}/aux
again() {{ until "$@"; do sleep 1; done; }}
trap '[ -z "$etcd" ] || {{ kill -9 $etcd; wait $etcd; }}; kill -9 0' TERM
cd {TLS}
%s
containerd --config={K3S}/agent/etc/containerd/config.toml --root={K3S}/agent/containerd --state=/run/k3s/containerd \\
    --address=/run/k3s/containerd/containerd.sock --log-level=warn &
echo $! >/run/stand-in-containerd
again kubelet --kubeconfig={K3S}/agent/kubelet.kubeconfig --config-dir={K3S}/agent/etc/kubelet.conf.d --read-only-port=0 &
kube-proxy --kubeconfig={K3S}/agent/kubeproxy.kubeconfig --proxy-mode=iptables --cluster-cidr=10.42.0.0/16 \\
    --healthz-bind-address=127.0.0.1 --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0s \\
    --conntrack-tcp-timeout-close-wait=0s &
wait
"""
KUBELET = json.dumps({
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "failSwapOn": False,
    "containerRuntimeEndpoint": "unix:///run/k3s/containerd/containerd.sock", "serializeImagePulls": False,
    "clusterDomain": "cluster.local", "clusterDNS": ["10.43.0.10"], "staticPodPath": f"{K3S}/agent/pod-manifests",
    "evictionHard": {"imagefs.available": "5%", "nodefs.available": "5%"},
    "allowedUnsafeSysctls": ["net.ipv4.ip_forward", "net.ipv6.conf.all.forwarding"],
    "authentication": {"anonymous": {"enabled": True}}, "authorization": {"mode": "AlwaysAllow"}})
# Files of k3s whose content nothing here reads.
AGENT_FILES = ("agent/client-ca.crt", "agent/client-kubelet.key", "agent/serving-kubelet.crt", "agent/etc/crictl.yaml",
               "agent/etc/k3s-agent-load-balancer.json", "agent/pod-manifests/.keep", "agent/images/.cache.json", "data/.lock")
SERVER_FILES = ("server/token", "server/node-token", "server/agent-token", "server/etc/egress-selector-config.yaml",
                "server/cred/passwd", "server/db/snapshots/old", "server/manifests/ccm.yaml", "server/manifests/traefik.yaml")
KINE = ("CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER, deleted INTEGER, "
        "create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB)")


def part(name: str) -> str:
    """The path of a real program of k3s' add-ons; "" if it is not at hand."""
    path = os.path.join(os.environ.get("K3S_PARTS", "/nonexistent"), name)
    return path if os.path.exists(path) else ""


def iptables_files() -> dict[str, str]:
    """{path: source} of what iptables needs beside its program."""
    program, extensions = os.path.realpath(shutil.which("iptables-nft")), glob.glob("/usr/lib/*/xtables/lib*t_*.so")
    needed = [*libraries(program), *libraries(next(path for path in extensions if "limit" in path)), *extensions]
    return {path: path for path in needed}


class Keys:
    def __init__(self, c: Cluster) -> None:
        self.folder = pathlib.Path(c.lab.folder, "k3s-tls")
        (self.folder / "etcd").mkdir(parents=True)
        for name in "server-ca", "client-ca", "request-header-ca":
            self.make(name, f"/CN=k3s-{name}@1")
        self.make("admin", "/O=system:masters/CN=system:admin", "client-ca")
        addresses = ",".join(f"IP:{address}" for address in ("127.0.0.1", "10.43.0.1", *(each.address for each in c.servers)))
        self.make("serving", "/CN=k3s", "server-ca", "-addext", f"subjectAltName={addresses}")
        for machine in c.members:
            self.make(machine.name, f"/O=system:nodes/CN=system:node:{machine}", "client-ca")
        run("openssl", "genrsa", "-traditional", "-out", f"{self.folder}/service.key", "2048")
        for source, target in ("server-ca.crt", "server-ca.crt"), ("admin.crt", "client.crt"), ("admin.key", "client.key"):
            shutil.copy(self.folder / source, self.folder / "etcd" / target)

    def make(self, name: str, subject: str, issuer: str = "", *more: str) -> None:
        at = self.folder
        signed = ["-CA", f"{at}/{issuer}.crt", "-CAkey", f"{at}/{issuer}.key", "-addext", "basicConstraints=CA:FALSE"]
        run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", f"{at}/{name}.key")
        run("openssl", "req", "-x509", "-days", "3650", "-key", f"{at}/{name}.key", "-subj", subject, "-out", f"{at}/{name}.crt",
            *(signed if issuer else []), *more)

    def kubeconfig(self, user: str, server: Machine) -> str:
        def data(name: str) -> str:
            return base64.b64encode((self.folder / name).read_bytes()).decode()

        pair = {"client-certificate-data": data(f"{user}.crt"), "client-key-data": data(f"{user}.key")}
        config = kubeconfig_for(f"https://{server.address}:6443", data("server-ca.crt"), pair)
        return json.dumps(config).replace("certificate-authority", "certificate-authority-data")


def copy_programs(machine: Machine, is_server: bool) -> None:
    programs = [f"{UPSTREAM}/{name}" for name in ("kubelet", "kube-proxy", *CONTROL_PLANE * is_server)]
    programs += [ETCD] * is_server + [shutil.which("ip"), *(f"{RUNTIME_FOLDER}/programs/{name}" for name in RUNTIME)]
    for path in filter(None, [*programs, part("flanneld")]):
        machine.copy_in(path, f"{BIN}/{os.path.basename(path)}")
    for name in "iptables", "iptables-save", "iptables-restore":
        machine.copy_in(os.path.realpath(shutil.which("iptables-nft")), f"{BIN}/aux/{name}")
    for path in *iptables_files(), *libraries(shutil.which("ip")):
        if not os.path.lexists(machine.disk + path):
            machine.copy_in(path, path)
    for name in "bridge", "host-local", "loopback", "portmap":
        machine.copy_in(f"{plugins()}/{name}", f"{K3S}/data/cni/{name}")


def write_server(c: Cluster, machine: Machine, keys: Keys, has_etcd: bool) -> str:
    """Returns its part of the script."""
    shutil.copytree(keys.folder, machine.disk + TLS)
    for name in SERVER_FILES:
        machine.write(f"{K3S}/{name}", "")
    machine.write(f"{K3S}/server/cred/encryption-config.json", ENCRYPTION)
    for path in f"{K3S}/server/cred/admin.kubeconfig", "/etc/rancher/k3s/k3s.yaml":
        machine.write(path, keys.kubeconfig("admin", machine))
    return SERVER % {"store": f"{K3S}/server/db/etcd" if has_etcd else "/var/lib/stand-in", "name": machine,
                     "members": ",".join(f"{each}=http://{each.address}:2380" for each in c.servers),
                     "peer": f"http://{machine.address}:2380", "elects": str(len(c.servers) > 1).lower()}


def install(c: Cluster, machine: Machine, keys: Keys, has_etcd: bool) -> None:
    is_server = machine in c.servers
    server, backend = machine if is_server else c.servers[0], "vxlan" if part("flanneld") else "host-gw"
    copy_programs(machine, is_server)
    machine.sh(f"cd {BIN}/aux; for c in KUBE-OLD MINE; do ./iptables -N $c; ./iptables -A OUTPUT -j $c; done")
    files = dict.fromkeys(AGENT_FILES, "") | {
        "agent/server-ca.crt": (keys.folder / "server-ca.crt").read_text(),
        "agent/kubelet.kubeconfig": keys.kubeconfig(machine.name, server),
        "agent/kubeproxy.kubeconfig": keys.kubeconfig("admin", server),
        "agent/k3scontroller.kubeconfig": keys.kubeconfig("admin", server),
        "agent/etc/kubelet.conf.d/00-k3s-defaults.conf": KUBELET,
        "agent/etc/flannel/net-conf.json": json.dumps({"Network": "10.42.0.0/16", "Backend": {"Type": backend}}),
        "agent/etc/containerd/config.toml": OWN_CONFIG.replace("/opt/cni/bin", f"{K3S}/data/cni") % PAUSE +
        f'  conf_dir = "{K3S}/agent/etc/cni/net.d"\n'}
    for name, text in files.items():
        machine.write(f"{K3S}/{name}", text)
    machine.write("/usr/local/bin/k3s", PROGRAM % ((write_server(c, machine, keys, has_etcd) if is_server else "") +
                                                   (FLANNEL % machine if part("flanneld") else "")))
    unit, words = ("k3s", f"server \\\n\t'--flannel-backend' \\\n\t'{backend}'") if is_server else ("k3s-agent", "agent")
    machine.write(f"/etc/systemd/system/{unit}.service.env", f"K3S_TOKEN='a b'\nK3S_NODE_NAME='{machine}'\n")
    add_service(machine, unit, f"/usr/local/bin/k3s \\\n    {words} \\\n", "EnvironmentFile=-/etc/default/%N",
                f"EnvironmentFile=-/etc/systemd/system/{unit}.service.env")
    machine.sh(f"chmod +x /usr/local/bin/k3s; systemctl start {unit}")


def connect_pods(c: Cluster) -> None:
    """Writes what Flannel's plugin would pass on to the bridge's."""
    for machine in c.members:
        subnet = eventually(lambda machine=machine: c.kubectl("wait", f"node/{machine}", "--for=jsonpath={.spec.podCIDR}") and
                            c.nodes()[machine.name]["spec"]["podCIDR"])
        machine.write(f"{K3S}/agent/etc/cni/net.d/10-flannel.conflist", json.dumps({
            "cniVersion": "1.0.0", "name": "cbr0", "plugins": [
                {"type": "bridge", "isDefaultGateway": True, "hairpinMode": True, "mtu": 1450,
                 "ipam": {"type": "host-local", "subnet": subnet}},
                {"type": "portmap", "capabilities": {"portMappings": True}}]}))
        for other in (other for other in c.members if other is not machine and not part("flanneld")):
            other.inspect("ip", "route", "replace", subnet, "via", machine.address)


def mark_node(c: Cluster, machine: Machine) -> None:
    notes = {"k3s.io/hostname": machine.name, "k3s.io/internal-ip": machine.address, "k3s.io/node-args": '["agent"]',
             "k3s.io/node-env": "{}", "k3s.io/node-config-hash": "A"}
    labels = {"node.kubernetes.io/instance-type": "k3s",
              "node-role.kubernetes.io/control-plane": "true" if machine in c.servers else None}
    c.kubectl("patch", f"node/{machine}", "--patch", json.dumps({
        "metadata": {"annotations": notes, "labels": labels, "finalizers": ["wrangler.cattle.io/node"]},
        "spec": {"providerID": f"k3s://{machine}"}}))


def pin_images(machine: Machine) -> None:
    """As k3s does for the archives in agent/images."""
    for name in machine.run(*CTR, "images", "list", "--quiet").split():
        machine.run(*CTR, "images", "label", name, "io.cri-containerd.pinned=pinned", "io.cattle.k3s.pinned=pinned")


def make(c: Cluster, images: list[str], has_etcd: bool, settings: dict[str, str] | None = None) -> None:
    """On `c.servers` and `c.workers`. `settings` are the servers' files in /etc/rancher/k3s."""
    keys = Keys(c)
    for machine in c.members:
        for name, text in (settings or {}).items() if machine in c.servers else ():
            machine.write(f"/etc/rancher/k3s/{name}", text)
        install(c, machine, keys, has_etcd)
    c.fetch_credentials(f"{K3S}/server/cred/admin.kubeconfig")
    for machine in c.members:
        import_images(machine, images, *CTR[:2])
        digest = machine.run(*CTR, "images", "list", f"name=={PAUSE}").splitlines()[-1].split()[2]
        machine.run(*CTR, "images", "tag", PAUSE, f"{PAUSE.split(':')[0]}@{digest}")  # as after a pull
    connect_pods(c)
    for machine in c.members:
        mark_node(c, machine)


def etcd(server: Machine, *words: str) -> str:
    return server.run("kvctl", "--endpoints=https://127.0.0.1:2379", f"--cacert={TLS}/server-ca.crt", f"--cert={TLS}/admin.crt",
                      f"--key={TLS}/admin.key", *words)


def write_kine(c: Cluster) -> None:
    """The stand-in's objects as k3s would leave them: with earlier versions and a deleted one, and with rows in the log."""
    keys = json.loads(etcd(c.server, "get", "/registry/", "--prefix", "--write-out=json"))["kvs"]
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
