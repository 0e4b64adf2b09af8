"""The items of the CIS Kubernetes Benchmark 1.12 that a program can check, by their numbers, on the running machines.

Units stand in for static pod manifests. Where the effect of a flag shows on the network, that is checked instead."""
import base64
import contextlib
import json
import os
import re
import ssl
from collections.abc import Iterator
from typing import Any

from cluster.cluster import ADMIN, DATA
from cluster.machines import Machine
from cluster.processes import process
from cluster.scene import Scene

Verdicts = Iterator[tuple[str, bool, object]]  # the item, whether it holds, and what was seen
EXCEPTIONS = f"{os.path.dirname(os.path.abspath(__file__))}/cis-exceptions.tsv"
STRONG = "ECDHE+AESGCM:ECDHE+CHACHA20"
WEAK = "ALL:!ECDHE+AESGCM:!ECDHE+CHACHA20:@SECLEVEL=0"
# Each rule is FLAG (set), !FLAG (not set), FLAG=VALUE, FLAG!=VALUE (also if not set) or FLAG>=NUMBER. VALUE may be one of a list.
FLAGS = {
    "kube-apiserver": {
        "1.2.1": "anonymous-auth=false", "1.2.2": "!token-auth-file", "1.2.3": "enable-admission-plugins=DenyServiceExternalIPs",
        "1.2.4": "kubelet-client-certificate kubelet-client-key", "1.2.5": "kubelet-certificate-authority",
        "1.2.6": "authorization-mode authorization-mode!=AlwaysAllow", "1.2.7": "authorization-mode=Node",
        "1.2.8": "authorization-mode=RBAC", "1.2.9": "enable-admission-plugins=EventRateLimit",
        "1.2.10": "enable-admission-plugins!=AlwaysAdmit", "1.2.11": "enable-admission-plugins=AlwaysPullImages",
        "1.2.12": "disable-admission-plugins!=ServiceAccount", "1.2.13": "disable-admission-plugins!=NamespaceLifecycle",
        "1.2.14": "enable-admission-plugins=NodeRestriction", "1.2.15": "profiling=false", "1.2.16": "audit-log-path",
        "1.2.17": "audit-log-maxage>=30", "1.2.18": "audit-log-maxbackup>=10", "1.2.19": "audit-log-maxsize>=100",
        "1.2.21": "service-account-lookup!=false", "1.2.22": "service-account-key-file", "1.2.23": "etcd-certfile etcd-keyfile",
        "1.2.24": "tls-cert-file tls-private-key-file", "1.2.25": "client-ca-file", "1.2.26": "etcd-cafile",
        "1.2.27": "encryption-provider-config", "1.2.30": "service-account-extend-token-expiration=false",
        "3.2.1": "audit-policy-file"},
    "kube-controller-manager": {
        "1.3.1": "terminated-pod-gc-threshold", "1.3.2": "profiling=false", "1.3.3": "use-service-account-credentials=true",
        "1.3.4": "service-account-private-key-file", "1.3.5": "root-ca-file",
        "1.3.6": "feature-gates!=RotateKubeletServerCertificate=false"},
    "kube-scheduler": {"1.4.1": "profiling=false"},
    "kvstored": {"2.1": "cert-file key-file", "2.2": "client-cert-auth=true", "2.3": "auto-tls!=true",
                 "2.4": "peer-cert-file peer-key-file", "2.5": "peer-client-cert-auth=true", "2.6": "peer-auto-tls!=true"}}
# What neither a user without roles nor a default service account may do.
DENIED = {"5.1.2": ("get secrets", "list secrets", "watch secrets"), "5.1.4": ("create pods",),
          "5.1.5": ("list pods", "list configmaps"), "5.1.8": ("bind clusterroles", "escalate clusterroles", "impersonate users"),
          "5.1.9": ("create persistentvolumes",), "5.1.10": ("get nodes --subresource=proxy",),
          "5.1.11": ("update certificatesigningrequests --subresource=approval",),
          "5.1.12": ("create mutatingwebhookconfigurations", "create validatingwebhookconfigurations"),
          "5.1.13": ("create serviceaccounts --subresource=token",)}


def _flags(server: Machine) -> Verdicts:
    for program, items in FLAGS.items():
        flag = process(server, program).flag
        for item, rules in items.items():
            for rule in rules.split():
                absent, name, operator, wanted = re.findall(r"^(!?)([\w-]+)(!=|>=|=|)(.*)", rule)[0]
                value = flag(name) or ""
                holds = {"": bool(value) != bool(absent), "=": wanted in value.split(","), "!=": wanted not in value.split(","),
                         ">=": value.isdigit() and wanted.isdigit() and int(value) >= int(wanted)}[operator]
                yield item, holds, f"{program} --{name}={value}"


def _files(machine: Machine, mode_item: str, owner_item: str, paths: list[str | None], most: int = 0o600,
           owner: str = "root:root") -> Verdicts:
    assert paths and all(paths), f"on {machine}, a file of {mode_item or owner_item} was not found: {paths}"
    for line in machine.run("stat", "--dereference", "--format=%a %U:%G %n", *map(str, paths)).splitlines():
        if mode_item:
            yield mode_item, not int(line.split()[0], 8) & ~most, line
        if owner_item:
            yield owner_item, line.split()[1] == owner, line


def _unit(name: str) -> list[str | None]:
    return [f"/etc/systemd/system/keelson-{name}.service"]


def _has_only_strong_ciphers(scene: Scene, machine: Machine, port: int) -> bool:
    def accepts(ciphers: str) -> bool:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, ssl.TLSVersion.TLSv1_2
        context.set_ciphers(ciphers)
        with contextlib.suppress(ssl.SSLError), context.wrap_socket(scene.lab.connect(machine.address, port, 10)):
            return True
        return False
    return accepts(STRONG) and not accepts(WEAK)


def _only_local(machine: Machine, item: str, port: int) -> Verdicts:
    bound = [line.split()[3] for line in machine.inspect("ss", "-Hltn", f"sport = {port}").splitlines()]
    yield item, all(address == f"127.0.0.1:{port}" for address in bound), bound


def _server(scene: Scene, server: Machine) -> Verdicts:
    def find(*tests: str) -> list[str | None]:
        return list(server.run("find", f"{DATA}/pki", *tests).split())

    api, store = process(server, "kube-apiserver"), process(server, "kvstored")
    yield from _flags(server)
    for n, name in enumerate(("apiserver", "controller-manager", "scheduler", "store")):
        yield from _files(server, f"1.1.{2 * n + 1}", f"1.1.{2 * n + 2}", _unit(name))
    yield from _files(server, "1.1.11", "1.1.12", [store.flag("data-dir")], 0o700, "etcd:etcd")
    yield from _files(server, "1.1.13", "1.1.14", [ADMIN])
    yield from _files(server, "1.1.15", "1.1.16", [process(server, "kube-scheduler").flag("kubeconfig")])
    yield from _files(server, "1.1.17", "1.1.18", [process(server, "kube-controller-manager").flag("kubeconfig")])
    yield from _files(server, "", "1.1.19", find())
    yield from _files(server, "1.1.20", "", find("-type", "f"), 0o644)
    yield from _files(server, "1.1.21", "", list(server.run("grep", "-rl", "PRIVATE KEY", f"{DATA}/pki").split()))
    stored = json.loads(scene.kvctl(server, "get", "/registry/secrets/default/password", "--write-out=json"))["kvs"][0]["value"]
    prefix = base64.b64decode(stored)[:20]
    yield "1.2.28", bool(re.match(b"k8s:enc:(aescbc|kms|secretbox):", prefix)), prefix
    yield "1.2.29", _has_only_strong_ciphers(scene, server, 6443), "TLS 1.2 on port 6443"
    yield from _only_local(server, "1.3.7", 10257)
    yield from _only_local(server, "1.4.2", 10259)
    ours, stores = (set(server.run("cat", str(path)).split("-----BEGIN")[1:])
                    for path in (api.flag("client-ca-file"), store.flag("trusted-ca-file")))
    yield "2.7", bool(stores) and not ours & stores, store.flag("trusted-ca-file")


def _node(scene: Scene, machine: Machine) -> Verdicts:
    kubelet = process(machine, "kubelet")
    config = scene.get(f"/api/v1/nodes/{machine}/proxy/configz")["kubeletconfig"]
    authority = config["authentication"]["x509"].get("clientCAFile")
    folder = process(machine, "kube-proxy").flag("cni-conf-dir")
    yield from _files(machine, "1.1.9", "1.1.10", list(machine.run("find", str(folder), "-name", "*.conf*").split()))
    yield from _files(machine, "4.1.1", "4.1.2", _unit("kubelet"))
    yield from _files(machine, "4.1.3", "4.1.4", [process(machine, "kube-proxy").flag("kubeconfig")])
    yield from _files(machine, "4.1.5", "4.1.6", [kubelet.flag("kubeconfig")])
    yield from _files(machine, "4.1.7", "4.1.8", [authority], 0o644)
    if kubelet.flag("config"):
        yield from _files(machine, "4.1.9", "4.1.10", [kubelet.flag("config")])
    for item, holds, key in (
            ("4.2.1", config["authentication"]["anonymous"]["enabled"] is False, "authentication"),
            ("4.2.2", config["authorization"]["mode"] != "AlwaysAllow", "authorization"),
            ("4.2.3", bool(authority), "authentication"),
            ("4.2.4", not config.get("readOnlyPort"), "readOnlyPort"),
            ("4.2.5", config.get("streamingConnectionIdleTimeout") not in ("0", "0s"), "streamingConnectionIdleTimeout"),
            ("4.2.6", config.get("makeIPTablesUtilChains", True), "makeIPTablesUtilChains"),
            ("4.2.8", config.get("eventRecordQPS", 0) >= 0, "eventRecordQPS"),
            ("4.2.9", bool(config.get("tlsCertFile") and config.get("tlsPrivateKeyFile")), "tlsCertFile"),
            ("4.2.10", config.get("rotateCertificates", False), "rotateCertificates"),
            ("4.2.11", config.get("featureGates", {}).get("RotateKubeletServerCertificate", True), "featureGates"),
            ("4.2.13", config.get("podPidsLimit", -1) > 0, "podPidsLimit"),
            ("4.2.14", config.get("seccompDefault", False), "seccompDefault")):
        yield item, holds, f"{key}: {config.get(key)}"
    yield "4.2.7", kubelet.flag("hostname-override") is None, "--hostname-override"
    yield "4.2.12", _has_only_strong_ciphers(scene, machine, 10250), "TLS 1.2 on port 10250"
    yield from _only_local(machine, "4.3.1", 10249)


def _access(scene: Scene) -> Verdicts:
    """Kubernetes' own default roles do not count."""
    def added(kind: str) -> list[Any]:
        return [item for item in scene.get(f"/apis/rbac.authorization.k8s.io/v1/{kind}")["items"]
                if item["metadata"].get("labels", {}).get("kubernetes.io/bootstrapping") != "rbac-defaults"]

    admins = [item["metadata"]["name"] for item in added("clusterrolebindings") if item["roleRef"]["name"] == "cluster-admin"]
    yield "5.1.1", not admins, admins
    wild = [item["metadata"]["name"] for item in added("clusterroles") + added("roles") if '"*"' in json.dumps(item.get("rules"))]
    yield "5.1.3", not wild, wild
    groups = json.loads(scene.kubectl("auth", "whoami", "--output=json"))["status"]["userInfo"]["groups"]
    yield "5.1.7", "system:masters" not in groups, f"admin.conf: {groups}"
    for item, requests in DENIED.items():
        for request in requests:
            answer = scene.kubectl.run("auth", "can-i", *request.split(), "--all-namespaces",
                                       "--as=system:serviceaccount:kube-system:default", text=True).stdout
            yield item, answer.startswith("no"), f"{request}: {answer}"
    mounted = [item["metadata"]["namespace"] for item in scene.get("/api/v1/serviceaccounts")["items"]
               if item["metadata"]["name"] == "default" and item.get("automountServiceAccountToken") is not False]
    yield "5.1.5", not mounted, f"default service accounts mount their tokens in {mounted}"


def _pods(scene: Scene) -> Verdicts:
    """The add-ons' pods: the test's own are in the namespace default."""
    pods = [pod for pod in scene.get("/api/v1/pods")["items"] if pod["metadata"]["namespace"] != "default"]
    assert pods
    for pod in pods:
        spec, name = pod["spec"], pod["metadata"]["name"]
        yield "5.1.6", spec["serviceAccountName"] != "default" or spec.get("automountServiceAccountToken") is False, name
        for item, key in (("5.2.3", "hostPID"), ("5.2.4", "hostIPC"), ("5.2.5", "hostNetwork")):
            yield item, not spec.get(key), name
        yield "5.2.11", not any("hostPath" in volume for volume in spec.get("volumes", [])), name
        for container in spec["containers"] + spec.get("initContainers", []):
            context = spec.get("securityContext", {}) | container.get("securityContext", {})
            capabilities = context.get("capabilities", {})
            yield "5.2.2", not context.get("privileged"), name
            yield "5.2.6", context.get("allowPrivilegeEscalation") is False, name
            yield "5.2.7", bool(context.get("runAsNonRoot") or context.get("runAsUser")), name
            yield "5.2.8", bool({"ALL", "NET_RAW"} & set(capabilities.get("drop", []))), name
            yield "5.2.9", "ALL" in capabilities.get("drop", []) and set(capabilities.get("add", [])) <= {"NET_BIND_SERVICE"}, name
            yield "5.2.12", not any(port.get("hostPort") for port in container.get("ports", [])), name
            yield "5.4.1", not re.search("secretKeyRef|secretRef", json.dumps(container)), name
            yield "5.6.2", context.get("seccompProfile", {}).get("type") in ("RuntimeDefault", "Localhost"), name


def cis(scene: Scene) -> None:
    """The cluster passes the CIS benchmark, except for the items in cis-exceptions.tsv."""
    with open(EXCEPTIONS, encoding="utf-8") as file:
        excepted = {item for line in file if not line.startswith("#") for item in line.split("\t")[0].split()}
    verdicts = [*_access(scene), *_pods(scene), *(verdict for server in scene.servers for verdict in _server(scene, server)),
                *(verdict for machine in scene.members for verdict in _node(scene, machine))]
    checked, failed = {item for item, _, _ in verdicts}, {item: seen for item, holds, seen in verdicts if not holds}
    print(f"CIS: {len(checked) - len(failed)} of {len(checked)} items hold; exceptions: {' '.join(sorted(excepted & set(failed)))}")
    faults = [f"{item} fails: {seen}" for item, seen in failed.items() if item not in excepted]
    if scene.has_ingress:
        faults += [f"{item} is listed as an exception, but holds" for item in excepted - set(failed)]
    assert not faults, "\n".join(faults)
