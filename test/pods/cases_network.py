"""The network of pods: names, host ports, policies, and who can reach them."""
from space import container


def case_cluster_names_resolve(s):
    s.pod("p", container("exec sleep 1000"))
    s.wait_ready("p")
    s.wait(lambda: "10.96.0.1\n" in s.exec("p", "nslookup -type=a kubernetes.default.svc.cluster.local", check=False), "an answer")
