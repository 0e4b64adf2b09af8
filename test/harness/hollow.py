"""hollow-nodes as a process: nodes of a cluster that run nothing."""
import contextlib
import json
import os
import urllib.error
import urllib.request

from harness.daemon import Daemon
from harness.processes import STEP_S, free_ports


class HollowNodes(Daemon):
    """A context manager: nodes of `server`, started at once. Leaving it fails if the process complains."""

    def __init__(self, server, nodes=3, flags=()):
        self.server = server
        self.nodes = nodes
        self.flags = list(flags)
        self.control = f"127.0.0.1:{free_ports(1)[0]}"
        super().__init__(f"{server.folder}/hollow.log")

    def launch(self):
        binary = os.path.join(os.path.dirname(self.server.binary), "hollow-nodes")
        self.argv = [binary, "--kubeconfig", self.server.kubeconfig, "--nodes", str(self.nodes), "--control", self.control,
                     *self.flags]
        super().launch()

    def is_ready(self):
        with contextlib.suppress(urllib.error.URLError, ConnectionError):
            return self.status()["registered"] == self.nodes
        return False

    def status(self):
        with urllib.request.urlopen(f"http://{self.control}/status", timeout=STEP_S) as answer:
            return json.load(answer)

    def command(self, node, verb):
        """verb: stop or start"""
        request = urllib.request.Request(f"http://{self.control}/nodes/{node}/{verb}", method="POST")
        with urllib.request.urlopen(request, timeout=STEP_S) as answer:
            return json.load(answer)
