"""Machines with SELinux. A lab has no kernel of its own, so stand-ins record the calls; test/install/vm has the real ones."""
import pathlib
import re

from cluster.cluster import DATA, Cluster
from cluster.machines import Machine, Result
from harness import selinux
from harness.network import run
from harness.runner import Skip, absent

RECORD = '#!/bin/sh\necho "${0##*/} $*" >>/root/calls\n[ ! -e /root/no-policy ]\n'
# Only this command sees SELinux.
PRETEND = """mkdir -p /root/fs/selinux /root/fs/cgroup; echo "$0" >/root/fs/selinux/enforce; : >/root/calls
mount --rbind /sys/fs/cgroup /root/fs/cgroup; mount --rbind /root/fs /sys/fs; exec keelson "$@" """
VOLUMES = '/srv/a "disk" (2)'


def with_selinux(machine: Machine, *words: str, enforcing: bool = True, status: int = 0) -> tuple[Result, str]:
    """Also returns the calls of SELinux's tools."""
    done = machine.ask("unshare", "--mount", "sh", "-ec", PRETEND, str(int(enforcing)), *words)
    assert done.returncode == status, done
    return done, machine.run("cat", "/root/calls")


def check_types(c: Cluster, machine: Machine, expected: dict[str, str]) -> None:
    """Compiles the module. Of the resulting patterns, the last that matches counts."""
    base, contexts = pathlib.Path(c.lab.folder, "base.cil"), pathlib.Path(c.lab.folder, "contexts")
    base.write_text(selinux.WITH_CONTAINER_TYPES, encoding="ascii")
    run("secilc", f"--output={c.lab.folder}/policy", f"--filecontext={contexts}", str(base),
        f"{machine.disk}{DATA}/generated/keelson.cil")
    rules = [line.split() for line in contexts.read_text(encoding="ascii").splitlines()]
    for path, wanted in expected.items():
        found = [context for pattern, context in rules if re.fullmatch(pattern, path)][-1]
        assert wanted in found.split(":"), (path, found)


def case_short_selinux_labels(c: Cluster) -> None:
    if absent("secilc"):
        raise Skip("this machine lacks secilc")
    machine = c.new_machine("s1")
    machine.write("/usr/sbin/semodule", RECORD)
    machine.write("/etc/selinux/config", "")
    machine.sh("cd /usr/sbin; chmod +x semodule; ln semodule restorecon; touch /root/no-policy")
    done, _ = with_selinux(machine, "init", "--disable=ingress", enforcing=False)
    assert "container-selinux" in done.stderr and "/kubectl" in done.stdout, done
    assert machine.run("stat", "--format=%h", "/usr/local/bin/kubelet") == "1\n", "a hard link cannot have its own label"
    assert "container-selinux" in with_selinux(machine, "sync", status=1)[0].stderr

    machine.sh(f"rm -rf /root/no-policy /var/lib/kubelet/provisioned; mkdir '{VOLUMES}'; "
               f"ln -s '{VOLUMES}' /var/lib/kubelet/provisioned")
    calls = with_selinux(machine, "sync")[1]
    assert calls.startswith("semodule -i ") and f"-R {DATA}/programs" in calls, calls
    programs = machine.run("realpath", f"{DATA}/programs/current").strip()
    check_types(c, machine, {
        f"{programs}/bin/keelson": "bin_t", f"{programs}/libexec/keelson/kvstored": "bin_t",
        f"{programs}/bin/kubelet": "kubelet_exec_t", f"{programs}/lib/keelson/glibc/libc.so.6": "lib_t",
        f"{programs}/libexec/keelson/containerd-shim-runc-v2": "container_runtime_exec_t",
        f"{DATA}/generated/containerd-shim-keelson-v1": "container_runtime_exec_t",
        f"{DATA}/pki/keys.json": "container_var_lib_t", f"{DATA}/containerd/overlayfs/snapshots/1": "container_file_t",
        f"{DATA}/containerd/overlayfs/snapshots/1/fs": "<<none>>", f"{VOLUMES}/claim": "container_file_t"})
    assert with_selinux(machine, "sync")[1] == ""
    machine.run("keelson", "reset", "--force")
    assert machine.run("cat", "/root/calls") == "semodule -r keelson\n"
