"""Huge pages, swap and NFS. The cases change settings of the whole kernel, so they run only in the machine of `make vm`."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from cases_volumes import CRASHES, EMPTY, SLEEP, at, claim, crash, pod_files
from harness import cgroups
from harness.started import run
from space import Skip, alone, container, equal


def need_own_kernel(*programs):
    if "KEELSON_OWN_KERNEL" not in os.environ or not all(map(shutil.which, programs)):
        raise Skip(f"needs the machine of `make vm` {' '.join(programs)}")


def restart_kubelets(s):
    for node in range(s.cluster.machines):
        s.cluster.restart("kubelet", node=node)


@alone
def case_huge_pages(s):
    def amounts():
        status = json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}"))["status"]
        return status["capacity"]["hugepages-2Mi"], status["allocatable"]["hugepages-2Mi"], status["allocatable"]["memory"]

    def pod(name, medium, **pages):
        resources = {"limits": {"memory": "50Mi", **{f"hugepages-{size[1:]}": amount for size, amount in pages.items()}}}
        s.pod(name, container(SLEEP, resources=resources, volumeMounts=[at("huge")]), nodeName=s.cluster.nodes[0],
              volumes=[{"name": "huge", "emptyDir": {"medium": medium}}])

    need_own_kernel()
    pool = pathlib.Path("/proc/sys/vm/nr_hugepages")
    memory = int(amounts()[2].removesuffix("Ki"))
    try:
        pool.write_text("8")
        restart_kubelets(s)
        s.wait(lambda: amounts() == ("16Mi", "16Mi", f"{memory - (16 << 10)}Ki"), "the huge pages")
        pod("p", "HugePages", _2Mi="4Mi")
        pod("unrequested", "HugePages-2Mi")
        pod("greedy", "HugePages-2Mi", _2Mi="18Mi")
        s.wait_ready("p")
        equal(s.exec("p", "fallocate -l 4194304 /huge/a && echo fits; fallocate -l 2097152 /huge/b 2>/dev/null || echo limited; "
                     "stat -c %a /huge"), "fits\nlimited\n755\n")
        s.wait_event("unrequested", "FailedMount", "there is no resource request for huge pages")
        equal(s.wait_phase("greedy", "Failed")["reason"], "OutOfhugepages-2Mi")
        free = pathlib.Path("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages")
        equal(free.read_text(), "6\n")
        s.delete("pods/p")
        s.wait(lambda: free.read_text() == "8\n", "the release of the pages")
    finally:
        pool.write_text("0")
        restart_kubelets(s)


@alone
def case_swap(s):
    def swap_of(name, memory, **spec):
        show = container("cat /sys/fs/cgroup/memory.swap.max", resources=memory)
        return int(s.output(name, show, nodeName=s.cluster.nodes[0], **spec))

    need_own_kernel("mkswap")
    assert cgroups.UNIFIED
    file = f"{tempfile.mkdtemp()}/swap"
    burstable = {"requests": {"memory": "500Mi"}}
    run(["sh", "-ec", f"fallocate -l 256M {file}; chmod 600 {file}; mkswap {file}; swapon {file}"])
    try:
        equal(swap_of("default", burstable), 0)
        s.cluster.configure_kubelet(memorySwap={"swapBehavior": "LimitedSwap"})
        sizes = dict(line.split()[:2] for line in pathlib.Path("/proc/meminfo").read_text().splitlines())
        share = int((500 << 20) / (int(sizes["MemTotal:"]) << 10) * (int(sizes["SwapTotal:"]) << 10))
        equal(swap_of("burstable", burstable), share // 4096 * 4096)
        equal(swap_of("fixed", {"limits": {"memory": "500Mi"}}), 0)
        equal(swap_of("critical", burstable, priorityClassName="system-node-critical"), 0)
    finally:
        s.cluster.configure_kubelet(memorySwap=None)
        run(["swapoff", file])


@contextlib.contextmanager
def nfs_server(s):
    """The kernel's, for NFS 4. Yields its address and the exported folder."""
    folder = tempfile.mkdtemp()
    run(["sh", "-ec", f"modprobe --all nfsd nfsv4; mount -t nfsd nfsd /proc/fs/nfsd; mkdir {folder}/a {folder}/b; "
         f"exportfs -o rw,fsid=0,no_root_squash,insecure,no_subtree_check '*:{folder}'"])
    with subprocess.Popen(["rpc.mountd", "--foreground", "-N2", "-N3"]) as daemon:
        try:
            run(["rpc.nfsd", "-N3", "--grace-time=10", "--lease-time=10", "2"])
            yield s.cluster.on_node("ip route show default").split()[2], pathlib.Path(folder)
        finally:
            run(["sh", "-c", "rpc.nfsd 0; exportfs -ua; umount /proc/fs/nfsd"], check=False)
            daemon.terminate()


@alone
def case_nfs(s):
    need_own_kernel("rpc.nfsd", "mount.nfs")
    with nfs_server(s) as (server, folder):
        def source(path, **more):
            return {"nfs": {"server": server, "path": path, **more}}

        volumes = [EMPTY, claim(s, "data", **source("/a"), mountOptions=["nfsvers=4.1", "noatime"]),
                   {"name": "ro", **source("/b", readOnly=True)},
                   claim(s, "old", 0, {"volume.beta.kubernetes.io/mount-options": "ro,nfsvers=4.1"}, **source("/b"))]
        (folder / "b/key").write_text("shared\n")
        s.pod("missing", container(SLEEP, volumeMounts=[at("x")]),
              volumes=[claim(s, "x", **source("/none"), mountOptions=["nfsvers=4.1"])])
        s.pod("p", container(CRASHES, volumeMounts=[at("e"), at("data"), at("data", "/part", subPath="part"), at("ro"), at("old")]),
              volumes=volumes, securityContext={"fsGroup": 7})
        s.wait_ready("p")
        equal(s.exec("p", "echo rows >/data/db; echo more >/part/db; cat /ro/key; touch /ro/x 2>/dev/null || echo refused; "
                     "grep -c ' /data nfs4 .*noatime.*vers=4.1' /proc/mounts"), "shared\nrefused\n1\n")
        equal(s.exec("p", "cat /old/key; touch /old/x 2>/dev/null || echo refused"), "shared\nrefused\n")
        s.wait_event("missing", "FailedMount", "No such file or directory")
        s.delete("pods/missing")
        s.cluster.restart("kubelet")
        crash(s, "p")
        on_node = pod_files(s, "p")
        equal(on_node("grep -c $D/volumes/kubernetes.io~nfs /proc/mounts"), "3\n")
        s.delete("pods/p")
        s.wait(lambda: not on_node("grep $D /proc/mounts || true; ls -d $D 2>/dev/null || true"), "the removal of the pod's files")
        equal([(folder / name).read_text() for name in ("a/db", "a/part/db", "b/key")], ["rows\n", "more\n", "shared\n"])
        equal((folder / "a").stat().st_gid, 0)
        if not s.is_upstream:  # it takes many minutes there
            survives_lost_server(s, source("/a"))


def survives_lost_server(s, source):
    def start(name):
        s.pod(name, container(SLEEP, volumeMounts=[at("x")]), volumes=[{"name": "x", **source}], nodeName=s.cluster.nodes[0])

    start("mounted")
    s.wait_ready("mounted")
    rule = ["INPUT", "-p", "tcp", "--dport", "2049", "-j", "DROP"]
    run(["iptables", "-I", *rule])
    try:
        start("hanging")
        s.wait(lambda: s.cluster.on_node("pgrep -x mount.nfs || true"), "the mount")
        s.delete("pods/mounted")
        s.output("other", container("true"), nodeName=s.cluster.nodes[0])
        s.delete("pods/hanging")
        for name in "hanging", "mounted":
            s.wait_gone(f"pods/{name}")
    finally:
        run(["iptables", "-D", *rule])
