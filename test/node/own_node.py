"""A node of our control plane with containerd and our own kubelet, in namespaces of the test's own."""
import os
import signal
import sys
import tempfile
import urllib.error
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.dirname(HERE), f"{os.path.dirname(HERE)}/mixed"]

import real_node  # noqa: E402
from harness.kube import unverified  # noqa: E402
from steps import STEP_S, Kubectl  # noqa: E402

DNS = "10.96.0.10"
COREFILE = f""".:53 {{
    bind {real_node.ADDRESS}
    errors
    kubernetes cluster.local in-addr.arpa {{
       pods insecure
    }}
}}
"""
NAMES = f"""---
{{apiVersion: v1, kind: Service, metadata: {{name: kube-dns, namespace: kube-system}}, spec: {{clusterIP: {DNS},
 ports: [{{name: dns, port: 53, protocol: UDP}}, {{name: dns-tcp, port: 53, protocol: TCP}}]}}}}
---
{{apiVersion: v1, kind: Endpoints, metadata: {{name: kube-dns, namespace: kube-system}}, subsets: [
 {{addresses: [{{ip: {real_node.ADDRESS}}}], ports: [{{name: dns, port: 53, protocol: UDP}}, {{name: dns-tcp, port: 53}}]}}]}}
"""


def cgroup_of(place: real_node.Place) -> str:
    """Below that of the whole run."""
    return "/" + os.path.relpath(place.root, os.path.dirname(tempfile.gettempdir()))


class Node(real_node.RealNodePlane):
    """Its kubelet is ours."""

    api_address = "127.0.0.1"  # where kubelets find the API server
    cluster_pods = "10.245.0.0/16"

    def __init__(self, binaries: str, cluster_dns: str = "", config: dict[str, object] | None = None) -> None:
        super().__init__(binaries, "", ())
        self.theirs = ("containerd",)
        self.config = config or {}  # more of the kubelet's, read whenever it starts
        self.cluster_dns = [cluster_dns] if cluster_dns else []

    def start(self) -> None:
        super().start()
        for setting in "ipv4/ip_forward", "ipv6/conf/all/forwarding":
            with open(f"/proc/sys/net/{setting}", "w", encoding="ascii") as file:
                file.write("1")

    def add_ipv6(self) -> None:
        """Before the start: addresses of both families for pods and services."""
        self.cluster_pods += ",fd00:245::/56"
        self.place = self.place._replace(pods=f"{self.place.pods},fd00:245:0:1::/64")
        self.server.flags.append("--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112")

    def start_services(self, mode: str = "iptables") -> None:
        """Addresses and names of services, for containers that were given `cluster_dns`."""
        kubeconfig = self.server.kubeconfig
        Kubectl(kubeconfig)("apply", "--namespace=kube-system", "-f", "-", stdin=NAMES)
        self.start_part("kube-proxy", self.proxy_flags(self.place, mode))
        self.start_part("kube-dns", [f"-conf={self.write('Corefile', COREFILE)}", f"-kubeconfig={kubeconfig}"])

    def proxy_flags(self, place: real_node.Place, mode: str = "iptables") -> list[str]:
        return [f"--kubeconfig={self.server.kubeconfig}", f"--hostname-override={place.name}", f"--proxy-mode={mode}",
                f"--cluster-cidr={self.cluster_pods}"]

    def write(self, name: str, content: object) -> str:
        """A file of the test's; returns its path."""
        return self._write(name, content)

    def _kubelet_flags(self) -> list[str]:
        return self.kubelet_flags(self.place)

    def kubelet_flags(self, place: real_node.Place) -> list[str]:
        config = self._write(f"kubelet-{place.name}.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "authentication": {"x509": {"clientCAFile": f"{self.server.pki}/ca.crt"}},
            "evictionHard": {"memory.available": "1Mi"},  # a full disk is no reason not to test
            "resolvConf": self._write("resolv.conf", "nameserver 127.0.0.1\n"),
            **self.config, "clusterDNS": self.cluster_dns, "cgroupRoot": cgroup_of(place)})
        # The node's own identity: it may do what its pods need, and no more.
        kubeconfig = self.server.write_kubeconfig(f"system:node:{place.name}", "system:nodes", self.api_address)
        return [f"--config={config}", f"--kubeconfig={kubeconfig}", f"--root-dir={place.root}/kubelet",
                f"--hostname-override={place.name}", f"--node-ip={place.address}", f"--pod-manifest-path={place.root}/static",
                f"--pod-infra-container-image={real_node.PAUSE}"]

    def ask(self, path: str, identity: str = "admin", token: str = "") -> tuple[int, str]:
        """The kubelet's port; `identity` "" has no certificate."""
        context = unverified()
        if identity:
            context.load_cert_chain(f"{self.server.pki}/{identity}.crt", f"{self.server.pki}/{identity}.key")
        request = urllib.request.Request(f"https://{real_node.ADDRESS}:10250{path}",
                                         headers={"Authorization": f"Bearer {token}"} if token else {})
        try:
            with urllib.request.urlopen(request, context=context, timeout=STEP_S) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def restart_kubelet(self, number: int, *flags: str) -> None:
        self.parts["kubelet"].send_signal(number)
        status = self.parts["kubelet"].wait(STEP_S)
        if number == signal.SIGTERM and status != 0:
            raise AssertionError(f"the kubelet ended with {status}:\n{self.log_of('kubelet')}")
        self.start_part("kubelet", [*self._kubelet_flags(), *flags])
