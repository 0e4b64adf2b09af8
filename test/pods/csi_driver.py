"""CSI drivers, named by the arguments, that stage each volume as a tmpfs with the kubelet's mount options. Runs on a node until
its standard input ends."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from harness.csi import Driver  # noqa: E402


class InMemory(Driver):
    def _stage(self, request, context):
        options = ",".join(["size=1m", *request.volume_capability.mount.mount_flags])
        subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", request.staging_target_path], check=True)
        return super()._stage(request, context)


if __name__ == "__main__":
    drivers = [InMemory(name, "/var/lib/kubelet", f"/var/lib/{name}").start() for name in sys.argv[1:]]
    sys.stdin.read()
    for driver in drivers:
        driver.stop()
