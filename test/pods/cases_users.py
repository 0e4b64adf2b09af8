"""User namespaces. They need containerd 2 and runc 1.2; with older ones the pod must not start."""
from cases_confinement import assert_never_ran
from space import Skip, alone, container, equal

MAPS = "cat /proc/self/uid_map /proc/self/gid_map"


def is_supported(s):
    return any(not one["name"] and one["features"]["userNamespaces"] for one in s.node_status.get("runtimeHandlers", []))


def ids(s, pod):
    s.wait_ready(pod)
    inside, first, count, *groups = map(int, s.exec(pod, MAPS).split())
    equal((inside, groups), (0, [0, first, count]))
    return range(first, first + count)


def case_host_users(s):
    if s.is_upstream and is_supported(s):
        raise Skip("for that kubelet the harness covers files in /proc, so a user namespace cannot mount its own")
    s.create("secrets", {"metadata": {"name": "s"}, "stringData": {"key": "value"}})
    mounts = [{"name": "data", "mountPath": "/data"}, {"name": "secret", "mountPath": "/key", "subPath": "key"}]
    uid = s.pod("p", container("exec sleep 1000", volumeMounts=mounts),
                container("exec sleep 1000", "unmasked", securityContext={"procMount": "Unmasked"}),
                volumes=[{"name": "data"}, {"name": "secret", "secret": {"secretName": "s", "defaultMode": 0o400}}],
                hostUsers=False, nodeName=s.cluster.nodes[0])["metadata"]["uid"]
    if not is_supported(s):
        s.wait_event("p", "FailedCreatePodSandBox", "does not support user namespaces")
        assert_never_ran(s, "p")
        return
    mapped = ids(s, "p")
    equal((mapped.start >= 65536, len(mapped)), (True, 65536))
    equal(s.exec("p", "id -u; touch /data/f; chown 7:8 /data/f; stat -c %u /bin /etc/hosts; cat /key"), "0\n0\n0\nvalue")
    equal(s.cluster.on_node(f"stat -c %u:%g /var/lib/kubelet/pods/{uid}/volumes/*empty-dir/data/f"), "7:8\n")
    equal([" /proc/sys " in s.exec("p", "cat /proc/mounts", name) for name in ("c", "unmasked")], [True, False])


def case_ranges_are_spread(s):
    """As in Kubernetes. If each node began with its first range, pods on different nodes would have the same IDs."""
    if not is_supported(s) or s.is_upstream:
        raise Skip("needs our kubelet, and a runtime with user namespaces")
    for name in "abc":
        s.pod(name, container("exec sleep 1000"), hostUsers=False)
    highest = max(ids(s, name).start for name in "abc")
    assert 2**30 + 8 * 65536 < highest < 2**31, highest


@alone
def case_ranges(s):
    """A range lasts as long as its pod, whatever happens to the kubelet and its settings."""
    def start(name):
        s.pod(name, container("until [ -e /tmp/end ]; do sleep 0.2; done"), hostUsers=False, nodeName=s.cluster.nodes[0])

    if not is_supported(s) or s.is_upstream:
        raise Skip("needs our kubelet, and a runtime with user namespaces")
    s.cluster.on_node("for file in /etc/subuid /etc/subgid; do echo kubelet:655360:65536 >>$file; done")
    try:
        start("a")
        equal(ids(s, "a"), range(655360, 720896))
        s.cluster.on_node("sed -i '/^kubelet:/s/65536$/196608/' /etc/subuid /etc/subgid")
        s.cluster.configure_kubelet(userNamespaces={"idsPerPod": 131072})
        start("b")
        equal(ids(s, "b"), range(720896, 851968))
        s.exec("a", "touch /tmp/end", check=False)
        s.wait(lambda: s.container_status("a")["restartCount"] == 1, "the restart")
        equal(ids(s, "a"), range(655360, 720896))
        start("c")
        s.wait_event("c", "FailedCreatePodSandBox", "all ranges of IDs are in use")
        s.delete("pods/b")
        equal(ids(s, "c"), range(720896, 851968))
    finally:
        s.cluster.on_node("sed -i /^kubelet:/d /etc/subuid /etc/subgid")
        s.cluster.configure_kubelet(userNamespaces=None)
