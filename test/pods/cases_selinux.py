"""SELinux labels of volumes. The cases need the policy of test/harness/selinux.py: `test/node/vm --suite selinux`."""
import contextlib
import os
import subprocess
import sys

import cases_flex
from cases_takeover import previous_kubelet, use_kubelet
from cases_volumes import EMPTY, SLEEP, at, claim, claim_of_class
from space import Skip, alone, container, equal

DRIVER = f"{os.path.dirname(os.path.abspath(__file__))}/csi_driver.py"
NODE_FILE = "system_u:object_r:node_file_t:s0"
ONE, OTHER = "s0:c1,c2", "s0:c3,c4"


def need_selinux(s):
    if not os.path.exists("/etc/selinux/keelson"):
        raise Skip("needs the suite selinux of `make vm`")
    config = "/var/lib/containerd/config.toml"
    if "enable_selinux" not in s.cluster.on_node(f"cat {config}"):
        s.cluster.on_node(f"sed -i '/sandbox_image/a enable_selinux = true' {config}")
        s.cluster.on_node(f"chcon -R {file_label('s0')} /var/lib/containerd/*.overlayfs")  # else programs cannot be mapped
        s.cluster.restart("containerd")


def file_label(level):
    return f"system_u:object_r:container_file_t:{level}"


def with_level(level, **more):
    return {"securityContext": {"seLinuxOptions": {"level": level}, **more}}


def start(s, name, volumes, *mounts, **spec):
    s.pod(name, container(SLEEP, volumeMounts=[*(at(volume["name"]) for volume in volumes), *mounts]), volumes=volumes, **spec)


def process(s, pod):
    name = s.container_status(pod)["containerID"].split("//")[1]
    return s.cluster.on_node(f"ctr -n k8s.io tasks list | grep {name}").split()[1]


def expect_label(s, pod, label, paths):
    """Looks through the container's root, because its busybox cannot print labels."""
    seen = s.cluster.on_node(f"cd /proc/{process(s, pod)}/root; stat -L -c %C {paths}")
    equal(dict(zip(paths.split(), seen.split())), dict.fromkeys(paths.split(), label))


@alone
def case_flex_capability(s):
    need_selinux(s)
    cases_flex.install(s, "usual")
    cases_flex.install(s, "fixed", selinuxRelabel=False)
    cases_flex.prepare(s)
    start(s, "p", [{"name": name, **cases_flex.flex(name)} for name in ("usual", "fixed")], **with_level(ONE))
    s.wait_ready("p")
    expect_label(s, "p", file_label(ONE), "usual")
    expect_label(s, "p", NODE_FILE, "fixed")


@alone
def case_relabelling(s):
    need_selinux(s)
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"for d in local ro host claimed; do mkdir -p {top}/$d; echo $d >{top}/$d/f; done")
    s.create("configmaps", {"metadata": {"name": "c"}, "data": {"f": "old\n"}})
    readonly = claim(s, "ro", local={"path": f"{top}/ro"})
    readonly["persistentVolumeClaim"]["readOnly"] = True
    start(s, "p", [EMPTY, {"name": "memory", "emptyDir": {"medium": "Memory"}}, {"name": "c", "configMap": {"name": "c"}},
                   claim(s, "local", local={"path": f"{top}/local"}), readonly,
                   {"name": "host", "hostPath": {"path": f"{top}/host"}}, claim(s, "claimed", hostPath={"path": f"{top}/claimed"})],
          at("e", "/part", subPath="part"), **with_level(ONE))
    s.wait_ready("p")
    equal(s.exec("p", "cat /proc/1/attr/current").strip("\0\n"), f"system_u:system_r:container_t:{ONE}")
    expect_label(s, "p", file_label(ONE),
                 "e memory c/f local/f part etc/hosts dev/termination-log var/run/secrets/kubernetes.io/serviceaccount/token")
    expect_label(s, "p", NODE_FILE, "ro/f host/f claimed/f")
    equal(s.exec("p", "for d in c local ro host claimed; do cat /$d/f 2>/dev/null || echo denied; done").split(),
          ["old", "local", "denied", "denied", "denied"])
    s.patch("configmaps/c", {"data": {"f": "new\n"}})
    s.patch("pods/p", {"metadata": {"labels": {"refresh": "now"}}})
    s.wait(lambda: s.exec("p", "cat /c/f") == "new\n", "the updated file")
    # The runtime chooses this pod's level.
    volumes = [{"name": "c", "configMap": {"name": "c"}}, {"name": "theirs", "hostPath": {"path": f"{top}/local"}}]
    reader = container("cat /c/f /theirs/f 2>/dev/null || echo denied", volumeMounts=[at("c"), at("theirs")])
    equal(s.output("other", reader, volumes=volumes), "new\ndenied\n")
    equal(s.cluster.on_node("cd /var/lib/kubelet; stat -c %C plugins plugins_registry device-plugins").split(),
          [file_label("s0")] * 3)


@contextlib.contextmanager
def drivers(s):
    for name, able in ("able.test", True), ("unable.test", False):
        s.api.must("POST", "/apis/storage.k8s.io/v1/csidrivers",
                   {"metadata": {"name": name}, "spec": {"attachRequired": False, "seLinuxMount": able}})
    with subprocess.Popen([f"{s.cluster.bindir}/keelson", "ssh", "--dir", s.cluster.dir, s.cluster.nodes[0], "--",
                           sys.executable, DRIVER, "able.test", "unable.test"], stdin=subprocess.PIPE):
        s.wait(lambda: '"unable.test"' in s.api("GET", "/apis/storage.k8s.io/v1/csinodes")[1], "the drivers")
        yield
        s.kubectl("delete", "pods", "--all")


def claim_in_mode(s, name, mode, **source):
    spec = {"accessModes": [mode], "storageClassName": "manual"}
    s.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"{s.name}-{name}"}, "spec": {
        "capacity": {"storage": "1Gi"}, **source, **spec}})
    return claim_of_class(s, name, volumeName=f"{s.name}-{name}", **spec)


def csi_claim(s, name, mode="ReadWriteOncePod", driver="able.test", handle=None):
    return claim_in_mode(s, name, mode, csi={"driver": driver, "volumeHandle": handle or name})


def mounted_with(s, pod, level, names):
    """Those of the volumes that have the mount option. All must have the label and be writable."""
    s.wait_ready(pod)
    expect_label(s, pod, file_label(level), names)
    mounts = s.exec(pod, f"for d in {names}; do echo x >/$d/f && grep \" /$d \" /proc/mounts || exit; done")
    return [line.split()[1] for line in mounts.splitlines() if f'context="{file_label(level)}"' in line]


@alone
def case_mount_option(s):
    need_selinux(s)
    with drivers(s):
        start(s, "p", [csi_claim(s, "own"), csi_claim(s, "shared", "ReadWriteOnce"), csi_claim(s, "unable", driver="unable.test")],
              **with_level(ONE))
        start(s, "recursive", [csi_claim(s, "walked")], **with_level(ONE, seLinuxChangePolicy="Recursive"))
        s.pod("mixed", container(SLEEP, volumeMounts=[at("two")]),
              container(SLEEP, "d", volumeMounts=[at("two")], **with_level(OTHER)),
              volumes=[csi_claim(s, "two")], **with_level(ONE))
        equal(mounted_with(s, "p", ONE, "own shared unable"), ["/own"])
        equal(mounted_with(s, "recursive", ONE, "walked"), [])
        s.wait_event("mixed", "FailedMount", "multiple SELinux labels found")

        s.cluster.restart("kubelet")
        s.cluster.on_node(f"kill -9 {process(s, 'p')}")
        s.wait(lambda: (status := s.container_status("p"))["restartCount"] == 1 and status["ready"], "the restart")
        equal(mounted_with(s, "p", ONE, "own shared unable"), ["/own"])
        equal(s.container_status("recursive")["restartCount"], 0)

        start(s, "rival", [csi_claim(s, "same", handle="own")], **with_level(OTHER))
        s.wait_event("rival", "FailedMount", "conflicting SELinux labels of volume")
        s.delete("pods/p")
        equal(mounted_with(s, "rival", OTHER, "same"), ["/same"])


@alone
def case_disks(s):
    need_selinux(s)
    subprocess.run(["sh", "-ec", "modprobe sd_mod; modprobe scsi_debug dev_size_mb=16 add_host=2 per_host_store=1"], check=True)
    s.wait(lambda: all(map(os.path.exists, ("/dev/sda", "/dev/sdb"))), "the disks")
    s.cluster.on_node("mkdir -p /dev/disk/by-id; for d in a b; do ln -s /dev/sd$d /dev/disk/by-id/scsi-$d; done")
    start(s, "p", [claim_in_mode(s, "own", "ReadWriteOncePod", fc={"wwids": ["a"]}),
                   claim_in_mode(s, "shared", "ReadWriteOnce", fc={"wwids": ["b"]})], **with_level(ONE))
    equal(mounted_with(s, "p", ONE, "own shared"), ["/own"])
    s.kubectl("delete", "pod", "p")


@alone
def case_upgrade(s):
    need_selinux(s)
    use_kubelet(s, 0, previous_kubelet(s))
    try:
        start(s, "p", [EMPTY], **with_level(ONE))
        s.wait_ready("p")
        before = process(s, "p")
    finally:
        use_kubelet(s, 0, None)
    s.output("later", container("true"))
    equal(process(s, "p"), before)
    s.cluster.on_node(f"kill -9 {before}")
    s.wait(lambda: (status := s.container_status("p"))["restartCount"] == 1 and status["ready"], "the restart")
    equal(mounted_with(s, "p", ONE, "e"), [])
