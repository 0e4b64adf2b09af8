"""`keelson reset` on a busy machine."""
import socket

from cluster import residue
from cluster.cluster import DATA, Cluster, eventually, keelson, until
from cluster.scene import IMAGE

JOB = """---
{apiVersion: batch/v1, kind: Job, metadata: {name: busy}, spec: {parallelism: 12, completions: 9999, template: {spec: {
 restartPolicy: Never, containers: [{name: c, image: "%s", command: [sleep, "1"],
  lifecycle: {postStart: {exec: {command: [sleep, "0.5"]}}}}]}}, backoffLimit: 9999}}
""" % IMAGE
SLOW_SYSTEMCTL = """#!/bin/sh
trap 'echo 1 >{freezer}' EXIT
echo 0 >{freezer}
/usr/bin/systemctl "$@"
"""


def case_reset_while_pods_start(c: Cluster) -> None:
    """Nothing of half-made pods is left, and another runtime keeps its files. About every second round meets such a pod."""
    s1 = c.new_machine("s1")
    s1.write("/var/lib/cni/results/cni-loopback-other-lo", '{"netns": "/run/netns/other"}')
    s1.run("mkdir", "-p", "/run/containerd/s")
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(f"/proc/{s1.init}/root/run/containerd/s/other")
        fresh = residue.state(s1)
        for ended in range(1, 16, 2):
            c.found(s1, "init", "--disable=ingress")
            c.apply(JOB)
            until(lambda: c.get("/apis/batch/v1/namespaces/default/jobs/busy")["status"].get("succeeded", 0) >= ended, "the pods")
            keelson(s1, "reset")
            eventually(lambda: residue.check_unchanged(s1, fresh, (f"{DATA}/backups",)), 10)


def case_reset_beside_a_slow_systemd(c: Cluster) -> None:
    """systemd runs only during systemctl, and so misses the moment at which the runtime's cgroup is empty."""
    s1 = c.new_machine("s1")
    freezer = s1.sh("find /sys/fs/cgroup -path '*/init.scope/cgroup.freeze'").strip()
    s1.write("/root/slow/systemctl", SLOW_SYSTEMCTL.format(freezer=freezer))
    s1.run("chmod", "+x", "/root/slow/systemctl")
    fresh = residue.state(s1)
    c.found(s1, "init", "--disable=ingress")
    eventually(c.check_healthy)
    s1.sh(f"trap 'echo 0 >{freezer}' EXIT; PATH=/root/slow:$PATH keelson reset")
    eventually(lambda: residue.check_unchanged(s1, fresh, (f"{DATA}/backups",)), 10)
