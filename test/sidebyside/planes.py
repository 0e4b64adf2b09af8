"""The two control planes: ours, and one of Kubernetes' own programs. Both are context managers with `connect`."""
import http.client
import os
import shutil
import ssl
import subprocess
import tempfile

from harness import network
from harness.control_plane import ControlPlane
from harness.files import write_file, write_json
from harness.kube import STEP_S, kubeconfig_for
from harness.processes import free_ports, wait_until
from harness.upstream import version_of

REFERENCE = "1.36"  # of the recording, and the default of our programs
# Played nodes send no heartbeats.
MANAGER_FLAGS = ("--node-monitor-grace-period=1h", "--node-startup-grace-period=1h", "--node-eviction-rate=100",
                 "--secondary-node-eviction-rate=100", "--unhealthy-zone-threshold=1",
                 "--horizontal-pod-autoscaler-sync-period=2s")
# By version: features of later releases that Kubernetes already has behind a gate.
GATES = {"1.34": ["--feature-gates=DeploymentReplicaSetTerminatingReplicas=true,"
                  "NominatedNodeNameForExpectation=true,ClearingNominatedNodeNameAfterBinding=true"]}
FORK_CONTROLLER = "service-ca-certificate-publisher-controller"  # only OpenShift's fork has it


class Ours(ControlPlane):
    """The controllers work on the store, as `keelson start` has it, or, with `through_api`, under their own roles."""

    n_nodes = 0
    headers = {}

    def __init__(self, binaries, version, through_api=False, api_flags=(), manager_flags=()):
        self.version_flags = [] if version == REFERENCE else [f"--emulated-version={version}", *GATES.get(version, ())]
        super().__init__(binaries, api_flags=[*self.version_flags, *api_flags])
        self.port, self.ca = self.server.port, f"{self.server.pki}/ca.crt"
        self.manager_flags = manager_flags
        self.through_api = through_api

    def start_nodes(self):
        pass

    def start_part(self, name, flags):
        if name == "kube-controller-manager":
            if self.through_api:
                pki = self.server.pki
                flags = [f"--kubeconfig={pki}/controller-manager.conf", f"--root-ca-file={pki}/ca.crt"]
            flags = [*flags, *MANAGER_FLAGS, *self.manager_flags]
        super().start_part(name, [*flags, *self.version_flags])

    def start_controllers(self):
        """They run already, and follow new custom resources at once."""

    def connect(self, timeout_s):
        return self.server.connect(timeout_s=timeout_s)


class Real:
    """The caller is in a network namespace of its own (network.run_apart)."""

    headers = {"Authorization": "Bearer admin"}
    ADDRESS = "192.0.2.10"

    def __init__(self, programs, etcd, api_flags=(), manager_flags=()):
        self.api_flags = api_flags
        self.manager_flags = manager_flags
        self.programs = programs
        self.etcd = etcd
        self.gates = GATES.get(version_of(programs), ())
        self.folder = tempfile.mkdtemp(prefix="keelson-test-")
        self.ca = f"{self.folder}/apiserver.crt"
        self.port, self.store_port, self.peer_port = free_ports(3)
        self.parts = {}

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.parts.values():
            process.kill()
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def _run(self, program, *flags):
        name = os.path.basename(program)
        with open(f"{self.folder}/{name}.log", "wb") as log:
            self.parts[name] = subprocess.Popen([program, *flags], stdout=log, stderr=log)

    def _start(self):
        folder, store, peer = self.folder, f"http://127.0.0.1:{self.store_port}", f"http://127.0.0.1:{self.peer_port}"
        network.run("ip", "address", "replace", f"{self.ADDRESS}/32", "dev", "lo")
        network.run("openssl", "genrsa", "-out", f"{folder}/sa.key", "2048")
        write_file(f"{folder}/tokens", "admin,admin,1,system:masters\n")
        write_json(f"{folder}/kubeconfig", kubeconfig_for(f"https://127.0.0.1:{self.port}", self.ca, {"token": "admin"}))
        self._run(self.etcd, f"--data-dir={folder}/etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}",
                  f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}",
                  "--unsafe-no-fsync")
        self._run(f"{self.programs}/kube-apiserver", f"--etcd-servers={store}", f"--secure-port={self.port}",
                  "--bind-address=127.0.0.1", f"--advertise-address={self.ADDRESS}", f"--cert-dir={folder}",
                  f"--token-auth-file={folder}/tokens", *self.gates, *self.api_flags,
                  "--authorization-mode=Node,RBAC", "--service-cluster-ip-range=10.96.0.0/16",
                  "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
                  f"--service-account-key-file={folder}/sa.key", f"--service-account-signing-key-file={folder}/sa.key")
        wait_until(self._is_ready, 6 * STEP_S, "kube-apiserver being ready", interval_s=0.2)

    def _is_ready(self):
        for name, process in self.parts.items():
            if process.poll() is not None:
                with open(f"{self.folder}/{name}.log", errors="replace", encoding="utf-8") as log:
                    raise RuntimeError(f"{name} ended with {process.returncode}:\n{log.read()[-2000:]}")
        try:
            connection = self.connect(STEP_S)
            connection.request("GET", "/readyz", headers=self.headers)
            return connection.getresponse().status == 200
        except OSError:
            return False

    def start_controllers(self):
        """After the custom resources are defined: the garbage collector looks for new ones only every 30 s."""
        common = (f"--kubeconfig={self.folder}/kubeconfig", "--secure-port=0", "--leader-elect=false", "--kube-api-qps=1000",
                  "--kube-api-burst=1000", *self.gates)
        manager = f"{self.programs}/kube-controller-manager"
        is_fork = FORK_CONTROLLER in subprocess.run([manager, "--help"], check=True, capture_output=True, text=True).stdout
        self._run(manager, *common, *MANAGER_FLAGS, *self.manager_flags, "--node-monitor-period=1s",
                  f"--service-account-private-key-file={self.folder}/sa.key", f"--root-ca-file={self.ca}",
                  "--pvclaimbinder-sync-period=2s", *([f"--controllers=*,-{FORK_CONTROLLER}"] if is_fork else []))
        self._run(f"{self.programs}/kube-scheduler", *common)

    def connect(self, timeout_s):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=ssl.create_default_context(cafile=self.ca),
                                           timeout=timeout_s)
