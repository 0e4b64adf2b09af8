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
