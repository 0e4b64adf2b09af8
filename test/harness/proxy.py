"""`kvstored gateway` and `kvstored grpc-proxy` in front of a cluster, and etcd's."""
import os
import signal
import subprocess
import tempfile

from .processes import READY_S, ServerFault, complaint, free_ports, wait_until


class Proxy:
    """A context manager; the proxy listens when it is entered. At the end it has to stop in order."""

    def __init__(self, binary, command, endpoints, flags=()):
        self.endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        self.argv = [binary, command, "start", "--listen-addr", self.endpoint, "--endpoints", ",".join(endpoints),
                     *flags]
        self.log = None
        self.process = None

    def said(self):
        """Without a seek: the proxy shares the offset, and would overwrite its first lines."""
        fd = self.log.fileno()
        return os.pread(fd, os.fstat(fd).st_size, 0).decode(errors="replace")

    def __enter__(self):
        self.log = tempfile.TemporaryFile("w+", errors="replace")
        self.process = subprocess.Popen(self.argv, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)

        def ready():
            if self.process.poll() is not None:
                raise RuntimeError(f"the proxy ended by itself:\n{self.said()}")
            return any(text in self.said() for text in ("started gRPC proxy", "ready to proxy client requests"))
        try:
            wait_until(ready, READY_S, "a proxy that listens")
        except BaseException:
            self.process.kill()
            self.process.wait()
            self.log.close()
            raise
        return self

    def stop(self):
        """SIGTERM. The exit status."""
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(READY_S)

    def __exit__(self, kind, value, trace):
        try:
            if self.process.poll() is None:
                self.stop()
        finally:
            self.process.kill()
            self.process.wait()
        fault = complaint(self.said())
        if kind is not None or fault:
            print(f"--- the proxy said\n{self.said()[-4000:]}")
        self.log.close()
        if kind is None and fault:
            raise ServerFault(fault)
        return False
