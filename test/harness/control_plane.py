"""API server, controllers, scheduler and simulated nodes as processes on loopback."""
import signal
import subprocess

from harness.kube import STEP_S, ApiServer
from harness.processes import complaint, free_ports, wait_until


def _is_ready(node):
    return any(c["type"] == "Ready" and c["status"] == "True" for c in node.get("status", {}).get("conditions", ()))


class ControlPlane:
    """A context manager. Its folder goes with it, unless the `server` is the caller's. `theirs` are parts of which
    Kubernetes' own program in the folder `upstream` is started instead of ours."""

    n_nodes = 3

    def __init__(self, binaries, api_flags=("--disable-admission-plugins", "ServiceAccount"), node_flags=("--nodes=3",),
                 upstream=None, theirs=(), server=None):
        self.binaries = binaries
        self.upstream = upstream
        self.theirs = theirs
        self.owns_server = server is None
        self.server = server or ApiServer(f"{binaries}/kube-apiserver", flags=api_flags)
        self.node_flags = list(node_flags)
        self.folder = self.server.folder
        self.parts = {}

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self._remove()
            raise
        return self

    def __exit__(self, kind, value, trace):
        try:
            if kind is None:
                self._stop()
        finally:
            self._remove()

    def start(self):
        store = f"https://127.0.0.1:{free_ports(1)[0]}"
        pki = self.server.pki
        self.server.flags += [f"--store-listen={store}"]
        self.server.share_token_key().start()
        access = [f"--store={store}", f"--etcd-cafile={pki}/store/ca.crt", f"--etcd-certfile={pki}/store/client.crt",
                  f"--etcd-keyfile={pki}/store/client.key"]
        self.start_part("kube-controller-manager", self._upstream_manager_flags() if "kube-controller-manager" in self.theirs
                        else [*access, f"--kubeconfig={pki}/controller-manager.conf", f"--root-ca-file={pki}/ca.crt",
                              f"--cluster-signing-cert-file={pki}/ca.crt", f"--cluster-signing-key-file={pki}/ca.key"])
        self.start_part("kube-scheduler", self._upstream_scheduler_flags() if "kube-scheduler" in self.theirs
                        else [*access, f"--kubeconfig={pki}/scheduler.conf"])
        self.start_nodes()
        wait_until(self._has_nodes, STEP_S, "all nodes being ready")

    def start_nodes(self):
        self.start_part("hollow-nodes", [f"--kubeconfig={self.server.kubeconfig}", *self.node_flags])

    def start_part(self, name, flags):
        folder = self.upstream if name in self.theirs else self.binaries
        self.run_part(name, [f"{folder}/{name}", *flags])

    def run_part(self, name, command):
        with open(f"{self.folder}/{name}.log", "ab") as log:
            self.parts[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def hand_over(self, name):
        """Ends our program, and starts Kubernetes' own in its place."""
        process = self.parts[name]
        process.send_signal(signal.SIGTERM)
        process.wait(STEP_S * 2)
        self.theirs = (*self.theirs, name)
        self.start_part(name, self._upstream_manager_flags() if name == "kube-controller-manager"
                        else self._upstream_scheduler_flags())

    def _upstream_flags(self, identity):
        kubeconfig = f"{self.server.pki}/{identity}.conf"
        return [f"--kubeconfig={kubeconfig}", f"--authentication-kubeconfig={kubeconfig}",
                f"--authorization-kubeconfig={kubeconfig}", f"--secure-port={free_ports(1)[0]}",
                "--bind-address=127.0.0.1", f"--cert-dir={self.folder}/certificates"]

    def _upstream_scheduler_flags(self):
        return self._upstream_flags("scheduler")

    def _upstream_manager_flags(self):
        pki = self.server.pki
        return [*self._upstream_flags("controller-manager"), f"--root-ca-file={pki}/ca.crt", "--use-service-account-credentials",
                f"--service-account-private-key-file={pki}/sa.key", f"--cluster-signing-cert-file={pki}/ca.crt",
                f"--cluster-signing-key-file={pki}/ca.key", "--allocate-node-cidrs", "--cluster-cidr=10.244.0.0/16",
                f"--flex-volume-plugin-dir={self.folder}/volume-plugins"]

    def _has_nodes(self):
        for name, process in self.parts.items():
            if process.poll() is not None:
                raise RuntimeError(f"{name} ended with {process.returncode}:\n{self.log_of(name)}")
        nodes = self.server.call("GET", "/api/v1/nodes")[1]["items"]
        return len(nodes) >= self.n_nodes and all(map(_is_ready, nodes))

    def log_of(self, name):
        with open(f"{self.folder}/{name}.log", errors="replace", encoding="utf-8") as f:
            return f.read()[-4000:]

    def logs(self):
        return "".join(f"--- {part}\n{self.log_of(part)}" for part in self.parts) + f"--- API server\n{self.server.log_text()}"

    def _stop(self):
        """In order; what a sanitizer has to say makes the test fail."""
        for process in self.parts.values():
            process.send_signal(signal.SIGTERM)
        for name, process in self.parts.items():
            status = process.wait(STEP_S * 2)
            if name not in self.theirs and (status != 0 or complaint(self.log_of(name))):
                raise AssertionError(f"{name} ended with {status}:\n{self.log_of(name)}")
        self.server.stop()

    def _remove(self):
        for process in self.parts.values():
            if process.poll() is None:
                process.kill()
                process.wait()
        if self.owns_server:
            self.server.remove()
