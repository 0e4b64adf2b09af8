"""The cluster that scenarios run on, and what a client of it finds: kubeconfig, users, a home."""
import os

from harness.control_plane import ControlPlane
from harness.kube import STEP_S
from harness.processes import wait_until

_HERE = os.path.dirname(os.path.abspath(__file__))
_TOKENS = """admin-of-this-test,admin,1,"system:masters"
alice-of-this-test,alice,2,"developers"
"""
_KUBECONFIG = """apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster: {{certificate-authority: {pki}/ca.crt, server: "https://127.0.0.1:{port}"}}
contexts:
- name: kubernetes-admin@kubernetes
  context: {{cluster: kubernetes, user: kubernetes-admin}}
current-context: kubernetes-admin@kubernetes
users:
- name: kubernetes-admin
  user: {{token: admin-of-this-test}}
- name: alice
  user: {{token: alice-of-this-test}}
"""
_NAMESPACES = {"default", "kube-system", "kube-public", "kube-node-lease"}
# As the recorded cluster had them.
_NODES = ["--nodes=3", "--labels=disktype=ssd;disktype=hdd;disktype=hdd", "--ephemeral-storage=0"]

# Kubernetes first looks at an autoscaler after 15 s: the records end before.
os.environ["KEELSON_CONTROLLER_MANAGER_CONTROLLERS"] = "*,-horizontal-pod-autoscaler"


class Cluster(ControlPlane):
    """With all that the scenarios leave in its folder."""

    def __init__(self, binaries, client):
        super().__init__(binaries, api_flags=(), node_flags=_NODES)
        self.programs = f"{self.folder}/bin"
        os.mkdir(self.programs)
        os.symlink(client.path, f"{self.programs}/kubectl")
        os.symlink(f"{_HERE}/await", f"{self.programs}/await")

    def start(self):
        tokens = f"{self.folder}/tokens"
        with open(tokens, "w", encoding="utf-8") as f:
            f.write(_TOKENS)
        self.server.flags.append(f"--token-auth-file={tokens}")
        super().start()

    def wait_until_idle(self):
        """Until all that scenarios have left is gone."""
        try:
            wait_until(lambda: not self._left_behind(), STEP_S * 2, "deleting the namespaces of finished scenarios")
        except TimeoutError as error:
            raise TimeoutError(f"{error}: {self._left_behind()}") from None

    def _left_behind(self):
        """The status of each namespace that a scenario created."""
        items = self.server.call("GET", "/api/v1/namespaces")[1]["items"]
        return {item["metadata"]["name"]: item["status"] for item in items if item["metadata"]["name"] not in _NAMESPACES}

    def environment(self, folder):
        """What a scenario in `folder` sees: a kubeconfig of its own, and the client as kubectl."""
        kubeconfig = f"{folder}.kubeconfig"
        with open(kubeconfig, "w", encoding="utf-8") as f:
            f.write(_KUBECONFIG.format(pki=self.server.pki, port=self.server.port))
        return {"PATH": f"{self.programs}:/usr/local/bin:/usr/bin:/bin", "KUBECONFIG": kubeconfig,
                "HOME": self.folder, "TMPDIR": os.environ.get("TMPDIR", "/tmp"), "TZ": "UTC",
                "LANG": "C.UTF-8", "TERM": "dumb"}
