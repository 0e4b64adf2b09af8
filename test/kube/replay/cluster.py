"""What scenarios run on: the rest of a cluster around a case's API server, and a client's environment."""
import os
import pathlib

from harness.control_plane import ControlPlane
from harness.kube import STEP_S, make_client
from harness.processes import wait_until

NAMESPACE = "replay"
_HERE = os.path.dirname(os.path.abspath(__file__))
_KUBECONFIG = """apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster: {{certificate-authority: {pki}/ca.crt, server: "https://127.0.0.1:{port}"}}
contexts:
- name: kubernetes-admin@kubernetes
  context: {{cluster: kubernetes, user: kubernetes-admin, namespace: {namespace}}}
current-context: kubernetes-admin@kubernetes
users:
- name: kubernetes-admin
  user: {{client-certificate: {pki}/admin.crt, client-key: {pki}/admin.key}}
- name: alice
  user: {{client-certificate: {pki}/alice.crt, client-key: {pki}/alice.key}}
- name: stranger
  user: {{token: wrong}}
"""
_NODES = ["--nodes=3", "--labels=disktype=ssd;disktype=hdd;disktype=hdd", "--ephemeral-storage=0"]
# An autoscaler's status would depend on when the controller first looks at it.
_FLAGS = {"kube-controller-manager": ["--controllers=*,-horizontal-pod-autoscaler-controller"], "kube-scheduler": []}


class Cluster(ControlPlane):
    """Controllers and scheduler are Kubernetes' own if the API server is. The nodes are always our simulated ones."""

    def __init__(self, server):
        upstream = getattr(server, "upstream", None)
        super().__init__(os.path.dirname(server.binary), node_flags=_NODES, upstream=upstream, theirs=_FLAGS if upstream else (),
                         server=server)

    def start(self):
        if self.upstream:
            self.start_part("kube-controller-manager", [*self._upstream_manager_flags(), "--authentication-skip-lookup",
                                                        "--allocate-node-cidrs=false"])
            self.start_part("kube-scheduler", [*self._upstream_scheduler_flags(), "--authentication-skip-lookup"])
            self.start_nodes()
        else:
            self.server.stop()
            super().start()
        wait_until(self._is_settled, 4 * STEP_S, "nodes without taints, and the default objects of the namespace")

    def start_part(self, name, flags):
        super().start_part(name, [*flags, *_FLAGS[name], f"--emulated-version={self.server.version}"] if name in _FLAGS else flags)

    def _is_settled(self):
        paths = [f"/api/v1/namespaces/{namespace}/{name}" for namespace in (NAMESPACE, "kube-system")
                 for name in ("configmaps/kube-root-ca.crt", "serviceaccounts/default")]
        return (self._has_nodes() and all(self.server.call("GET", path)[0] == 200 for path in paths)
                and not any(node["spec"].get("taints") for node in self.server.call("GET", "/api/v1/nodes")[1]["items"]))


def client_environment(server, kubectl):
    """Makes a home with a kubeconfig, and with `kubectl` and `await` in the PATH."""
    home = pathlib.Path(server.folder, "home")
    (home / "bin").mkdir(parents=True)
    (home / "bin/kubectl").symlink_to(kubectl)
    (home / "bin/await").symlink_to(f"{_HERE}/await")
    make_client(server.pki, "alice", "developers")
    (home / "kubeconfig").write_text(_KUBECONFIG.format(pki=server.pki, port=server.port, namespace=NAMESPACE), "utf-8")
    return {"PATH": f"{home}/bin:/usr/local/bin:/usr/bin:/bin", "KUBECONFIG": f"{home}/kubeconfig", "HOME": str(home),
            "TMPDIR": server.folder, "TZ": "UTC", "LANG": "C.UTF-8", "TERM": "dumb", "GOGC": "off"}
