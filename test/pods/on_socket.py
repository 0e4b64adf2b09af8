"""A cluster whose only node is this machine, with a container runtime that is already running."""
import contextlib
import json
import os
import shlex
import shutil
import subprocess
from typing import Any, Iterator, NoReturn, Sequence

import grpc

import real_node
from harness.processes import complaint, free_ports, wait_until
from harness.started import STEP_S, Started, run
from space import Skip


def has_pods(socket: str) -> bool:
    with grpc.insecure_channel(f"unix://{socket}", options=[("grpc.default_authority", "localhost")]) as channel:
        return channel.unary_unary("/runtime.v1.RuntimeService/ListPodSandbox")(b"", timeout=STEP_S) != b""


class OnSocket(Started):
    """The control plane is that of `keelson start`. There is no kube-proxy and no cluster DNS.

    `load` is the runtime's command that imports an image archive; `driver` is its cgroup driver.
    """

    kubelet: "subprocess.Popen[bytes]"

    def __init__(self, bindir: str, images: Sequence[str], socket: str, load: str, driver: str) -> None:
        super().__init__(bindir, 1, images)
        self.simulated, self.nodes = self.nodes[0], ["machine"]
        self.socket = socket
        self.load = load
        self.driver = driver
        self.root = os.path.dirname(self.dir)
        self.manifests = f"{self.root}/manifests"
        self.cleanup = contextlib.ExitStack()

    def on_node(self, *_: Any, **__: Any) -> NoReturn:
        raise Skip("it needs a node of keelson start")

    restart = configure_kubelet = on_node

    def logs(self) -> str:
        with open(f"{self.root}/kubelet.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def _start_kubelet(self) -> None:
        name = os.path.basename(self.root)
        os.mkdir(self.manifests)
        with open(f"{self.root}/kubelet.json", "w", encoding="utf-8") as file:
            json.dump({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
                       "containerRuntimeEndpoint": f"unix://{self.socket}", "cgroupDriver": self.driver,
                       "cgroupRoot": "/" if self.driver == "systemd" else f"/{name}",
                       "authentication": {"x509": {"clientCAFile": f"{self.dir}/pki/ca.crt"}},
                       "clusterDNS": ["10.96.0.10"], "clusterDomain": "cluster.local", "failSwapOn": False,
                       "staticPodPath": self.manifests, "fileCheckFrequency": "1s",
                       "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100}, file)
        self.cleanup.callback(real_node.remove_cgroups, name)
        self.cleanup.callback(self._stop_kubelet)
        self._run_kubelet()

    def _stop_kubelet(self) -> None:
        self.kubelet.terminate()
        self.kubelet.wait()

    @contextlib.contextmanager
    def without_kubelet(self) -> Iterator[None]:
        self.kubelet.kill()
        self.kubelet.wait()
        yield
        self._run_kubelet()

    def _run_kubelet(self) -> None:
        with open(f"{self.root}/kubelet.log", "ab") as log:
            self.kubelet = subprocess.Popen(
                [f"{self.bindir}/kubelet", f"--config={self.root}/kubelet.json", f"--kubeconfig={self.kubeconfig}",
                 f"--root-dir={self.root}/kubelet", f"--hostname-override={self.nodes[0]}"], stdout=log, stderr=log)

        def is_ready() -> bool:
            if self.kubelet.poll() is not None:
                raise AssertionError(f"the kubelet has ended:\n{self.logs()}")
            ready = "jsonpath={..conditions[?(@.type=='Ready')].status}"
            return self.kubectl("get", "node", self.nodes[0], "-o", ready, check=False) == "True"

        wait_until(is_ready, STEP_S, "the node being Ready", 0.2)

    def _remove_pods(self) -> None:
        self.kubectl("delete", "pods", "--all", "--all-namespaces", f"--timeout={STEP_S:.0f}s")
        wait_until(lambda: not has_pods(self.socket) and not os.listdir(f"{self.root}/kubelet/pods"), STEP_S,
                   "the removal of all pods", 0.2)

    def __enter__(self) -> "OnSocket":
        if has_pods(self.socket):
            raise SystemExit(f"{self.socket} has pods, which the test's kubelet would remove")
        for archive in self.images:
            run([*shlex.split(self.load), archive])
        with self.cleanup:
            self.cleanup.callback(self.keelson, "delete", check=False)
            port, store_port = free_ports(2)
            self.keelson("start", "--machines=0", "--hollow=0", f"--port={port}", f"--store-port={store_port}")
            wait_until(lambda: self.kubectl("get", "nodes", "-o=name"), STEP_S, "the simulated node", 0.1)
            self.kubectl("cordon", self.simulated)
            self._start_kubelet()
            self.cleanup.callback(self._remove_pods)
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.cleanup.close()
        fault = complaint(self.logs())
        if fault:
            raise AssertionError(fault)
        shutil.rmtree(self.root)
