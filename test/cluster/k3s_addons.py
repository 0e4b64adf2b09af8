"""What a default k3s runs in pods: CoreDNS, Traefik from a chart that Helm 3 installs, ServiceLB and local-path-provisioner.

The programs are the real ones; the objects are ours, and have the names and labels of k3s'. local-path-provisioner runs only if the
folder $K3S_PARTS has it.
"""
import io
import json
import os
import shutil
import subprocess
import tarfile

from cluster.cluster import Cluster, eventually
from cluster.k3s_stand_in import K3S, iptables_files, part
from cluster.old_clusters import PEERS
from elf import interpreter
from harness import traefik
from harness.runner import Skip
from images import Layer
from oci_archive import Archive, libraries

COREDNS, HELM_3 = f"{PEERS}/coredns/bin/coredns", f"{PEERS}/helm3/bin/helm"
TOOLS = "lab.test/k3s-tools:1"
ACCOUNT = """---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: addons, namespace: %(space)s}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: addons-%(space)s},
 roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: ServiceAccount, name: addons, namespace: %(space)s}]}
"""
DNS = """---
{apiVersion: v1, kind: ConfigMap, metadata: {name: coredns, namespace: kube-system}, data: {NodeHosts: %(hosts)s,
 Corefile: ".:53 {\\n ready\\n kubernetes cluster.local\\n hosts /etc/coredns/NodeHosts {\\n fallthrough\\n }\\n}\\n"}}
---
{apiVersion: v1, kind: Service, metadata: {name: kube-dns, namespace: kube-system}, spec: {clusterIP: 10.43.0.10,
 selector: {k8s-app: kube-dns}, ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: coredns, namespace: kube-system}, spec: {
 selector: {matchLabels: {k8s-app: kube-dns}}, template: {metadata: {labels: {k8s-app: kube-dns}}, spec: {
  serviceAccountName: addons, priorityClassName: system-cluster-critical, dnsPolicy: Default,
  volumes: [{name: v, configMap: {name: coredns}}],
  containers: [{name: c, image: "%(image)s", command: [coredns, -conf, /etc/coredns/Corefile],
   volumeMounts: [{name: v, mountPath: /etc/coredns}], readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 2}}]}}}}
"""
STORAGE = """---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer,
 metadata: {name: local-path, annotations: {defaultVolumeType: local, storageclass.kubernetes.io/is-default-class: "true"}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: local-path-config, namespace: kube-system}, data: {
 config.json: '{"nodePathMap": [{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": ["%(folder)s"]}]}',
 setup: 'mkdir -p -m 777 "$VOL_DIR"', teardown: 'rm -r "$VOL_DIR"',
 helperPod.yaml: '{apiVersion: v1, kind: Pod, metadata: {name: helper}, spec: {containers: [{name: c, image: "%(image)s"}]}}'}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: local-path-provisioner, namespace: kube-system}, spec: {
 selector: {matchLabels: {app: local-path-provisioner}}, template: {metadata: {labels: {app: local-path-provisioner}}, spec: {
  serviceAccountName: addons, priorityClassName: system-node-critical, volumes: [{name: v, configMap: {name: local-path-config}}],
  containers: [{name: c, image: "%(image)s", volumeMounts: [{name: v, mountPath: /etc/config/}],
   command: [local-path-provisioner, start, --config, /etc/config/config.json, --service-account-name, addons],
   env: [{name: POD_NAMESPACE, value: kube-system}]}]}}}}
"""
# Like k3s' pods, these take a host port and translate its packets to the service's address.
BALANCER = """---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: svclb-%(name)s, namespace: kube-system, labels: &labels {
 svccontroller.k3s.cattle.io/svcname: %(name)s, svccontroller.k3s.cattle.io/svcnamespace: default}}, spec: {
 selector: {matchLabels: *labels}, template: {metadata: {labels: *labels}, spec: {
  securityContext: {sysctls: [{name: net.ipv4.ip_forward, value: "1"}]},
  containers: [{name: c, image: "%(image)s", ports: [{containerPort: %(port)d, hostPort: %(port)d}],
   securityContext: {capabilities: {add: [NET_ADMIN]}}, command: [sh, -ec, 'trap exit TERM;
   iptables -t nat -A PREROUTING -p tcp --dport %(port)d -j DNAT --to %(address)s;
   iptables -t nat -A POSTROUTING -d %(address)s -j MASQUERADE; sleep 1d & wait']}]}}}}
"""
CHART = {"Chart.yaml": "{apiVersion: v2, name: traefik, version: 1.0.0}",
         "templates/all.yaml": ACCOUNT % {"space": "default"} + """---
{apiVersion: v1, kind: Service, metadata: {name: traefik}, spec: {type: LoadBalancer, selector: {app: traefik},
 ports: [{port: 80, targetPort: 8000}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: release}, data: {revision: "{{ .Release.Revision }}"}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: traefik}, spec: {selector: {matchLabels: {app: traefik}},
 template: {metadata: {labels: {app: traefik}}, spec: {serviceAccountName: addons, containers: [{name: c, image: "%s",
  args: [--global.checkNewVersion=false, "--entryPoints.web.address=:8000", --providers.kubernetesIngress]}]}}}}
""" % traefik.IMAGE}


def write_images(folder: str, with_ingress: bool) -> list[str]:
    if lacking := [path for path in (COREDNS, HELM_3) if not os.path.exists(path)]:
        raise Skip(f"this machine lacks {lacking[0]}; see make peers")
    programs = {"bin/coredns": COREDNS, "bin/iptables": shutil.which("iptables-nft")}
    if with_ingress and part("local-path-provisioner"):
        programs["bin/local-path-provisioner"] = part("local-path-provisioner")
    needed = iptables_files() | {path: path for path in (*libraries(COREDNS), *interpreter(COREDNS))}
    layer, archive = Layer(), Archive()
    layer.add_busybox(("mkdir", "rm", "sh", "sleep"))
    for path, source in (programs | needed).items():
        layer.add_copy(path.lstrip("/"), source)
    archive.add_image(TOOLS, [layer.finish()], {"Env": ["PATH=/bin"]}, compress=False)
    archive.write(f"{folder}/k3s-tools.tar")
    return [f"{folder}/k3s-tools.tar", *([traefik.write_image(f"{folder}/traefik.tar")] if with_ingress else [])]


def add_dns(c: Cluster) -> None:
    hosts = json.dumps("".join(f"{machine.address} {machine}\n" for machine in c.members))
    c.apply(ACCOUNT % {"space": "kube-system"} + DNS % {"image": TOOLS, "hosts": hosts})
    c.kubectl("rollout", "status", "deployment/coredns", "--namespace=kube-system")


def add_storage(c: Cluster) -> bool:
    """False without the provisioner."""
    if part("local-path-provisioner"):
        c.apply(STORAGE % {"image": TOOLS, "folder": f"{K3S}/storage"})
    return bool(part("local-path-provisioner"))


def balance(c: Cluster, name: str, port: int, listed: list[str]) -> None:
    """Does for a service what ServiceLB's controller does."""
    address = c.get(f"/api/v1/namespaces/default/services/{name}")["spec"]["clusterIP"]
    c.apply(BALANCER % {"name": name, "port": port, "address": address, "image": TOOLS})
    c.kubectl("rollout", "status", f"daemonset/svclb-{name}", "--namespace=kube-system")
    c.kubectl("patch", f"service/{name}", '--patch={"metadata": {"finalizers": ["service.kubernetes.io/load-balancer-cleanup"]}}')
    c.kubectl("patch", f"service/{name}", "--subresource=status", "--patch",
              json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": each} for each in listed]}}}))


def add_traefik(c: Cluster) -> None:
    path = f"{c.lab.folder}/a.tgz"
    with tarfile.open(path, "w:gz") as tar:
        for name, text in CHART.items():
            file = tarfile.TarInfo(f"traefik/{name}")
            file.size = len(text)
            tar.addfile(file, io.BytesIO(text.encode()))
    c.server.copy_in(path, f"{K3S}/server/static/charts/a.tgz")
    subprocess.run([*c.lab.on_client(), HELM_3, "install", "traefik", path, f"--kubeconfig={c.kubeconfig}", "--namespace=default"],
                   check=True, capture_output=True, env={"HOME": c.lab.folder, "PATH": os.environ["PATH"]})
    eventually(lambda: c.kubectl("rollout", "status", "deployment/traefik"))
