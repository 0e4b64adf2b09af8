"""Machines without systemd."""
import glob
import os
import re
import tempfile

from cluster import residue
from cluster.caller import PAGE
from cluster.cluster import DATA, Cluster, eventually, join_line, keelson, refused, try_keelson, until
from cluster.install import archive_of, from_packages
from cluster.listeners import FORWARDER, confined_holder
from cluster.machines import Machine
from cluster.privileges import SCHEDULER_CONFIG, check_users
from cluster.processes import Process, process, processes, runs_file_ending
from cluster.scene import IMAGE
from cluster.versions import Versions, mark

INIT = ("init", "--disable=ingress")
LOGS = "/var/log/keelson/components"
KEPT = ("/etc/hosts", f"{DATA}/backups")
# The runtime refuses this volume unless its mount is shared.
APPLICATION = """---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, spec: {volumes: [{name: v, hostPath: {path: /mnt}}],
  containers: [{name: c, image: "%s", resources: {limits: {memory: 64Mi}},
   volumeMounts: [{name: v, mountPath: /mnt, mountPropagation: HostToContainer}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
""" % IMAGE


def _check_pods(c: Cluster) -> None:
    """On each node: exec, DNS, a service and the memory limit."""
    def check() -> None:
        c.check_healthy()
        pods = c.get("/api/v1/namespaces/default/pods")["items"]
        assert len(pods) == len(c.members), pods
        for pod in pods:
            output = c.kubectl("exec", pod["metadata"]["name"], "--", "timeout", "10", "sh", "-c", "wget -qO- http://web/; "
                               "cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes")
            assert output == f"{PAGE.decode()}{64 << 20}\n", output
    eventually(check)


def _supervisor(machine: Machine) -> Process:
    found = [each for each in processes(machine) if each.arguments[1:] == ("supervisor", "run")]
    assert len(found) == 1, found
    return found[0]


def _components(machine: Machine) -> set[Process]:
    def find() -> set[Process]:
        found = {each for each in processes(machine) if not each.in_pod and not each.is_fork and (
            each.name.startswith("kube") or each.name in ("kvstored", "containerd") or "run-agent" in each.arguments)}
        assert len({each.name for each in found}) == len(found), f"duplicates: {found}"
        return found
    return eventually(find)


def _containers(machine: Machine) -> set[Process]:
    return {each for each in processes(machine) if each.is_container}


def _kill(machine: Machine, victim: Process) -> None:
    machine.sh(f"kill -KILL {victim.pid}")
    until(lambda: victim not in processes(machine), f"the end of {victim.name}")


def _crash(machine: Machine, name: str) -> None:
    _kill(machine, process(machine, name))
    until(lambda: not process(machine, name).is_fork, f"a new {name}")


def _start_at_boot(machine: Machine, printed: str) -> None:
    """The supervisor of the init system replaces that of the command."""
    first = eventually(lambda: _supervisor(machine))
    machine.sh(f"echo '::respawn:{re.findall('^To start Keelson at boot.*: (.*)', printed, re.M)[0]}' >>/etc/inittab; kill -HUP 1")
    until(lambda: _supervisor(machine) != first, "init's supervisor")


def _reset(machine: Machine, fresh: set[str]) -> None:
    keelson(machine, "reset")
    eventually(lambda: residue.check_unchanged(machine, fresh, KEPT))


def case_short_without_systemd(c: Cluster) -> None:
    s1 = c.new_machine("s1", init="busybox")
    fresh, audit = residue.state(s1), "/var/log/keelson/a \"b\" 'c' 5%% $$d\\e"
    s1.run("tee", "-a", "/etc/default/keelson", stdin="ONE=it's\n# it's=so\nexport TWO=\"a b\"\n")
    s1.sh(f"umask 077; echo '{SCHEDULER_CONFIG}' >/root/scheduler.yaml")
    os.rename(f"{s1.disk}/bin", f"{s1.disk}/hidden")  # no program of the machine is needed
    printed = keelson(s1, *INIT, f"--extra-config=apiserver.audit-log-path={audit}",
                      "--extra-config=scheduler.config=/root/scheduler.yaml")
    keelson(s1, "backup")
    os.rename(f"{s1.disk}/hidden", f"{s1.disk}/bin")
    c.servers = [s1]
    c.fetch_credentials()
    c.apply(APPLICATION)
    _check_pods(c)
    check_users(c, s1, reads_all="kube-scheduler")
    containers, api = _containers(s1), process(s1, "kube-apiserver")
    assert api.flag("audit-log-path") == audit, api
    assert re.search(r"CapEff:\s0+\n.*NoNewPrivs:\s1", s1.run("cat", f"/proc/{api.pid}/status"), re.S)
    assert "Read-only" in s1.ask("touch", f"/proc/{api.pid}/root/etc/new").stderr
    variables = s1.run("cat", f"/proc/{api.pid}/environ")
    assert "ONE=it's\0TWO=a b\0" in variables and "DEBIAN_FRONTEND" not in variables, variables
    assert "loading cgroup" not in keelson(s1, "logs", "containerd")

    _crash(s1, "kube-proxy")
    assert "has ended by signal 9" in keelson(s1, "logs", "kube-proxy")
    forwarder = confined_holder(s1, FORWARDER)
    s1.sh(f"kill -KILL {forwarder.pid}")
    until(lambda: confined_holder(s1, FORWARDER).pid != forwarder.pid, "a new forwarder")
    components = _components(s1)
    _kill(s1, _supervisor(s1))
    status = try_keelson(s1, "status")
    assert status.returncode == 1 and "$ keelson supervisor start\n" in status.stdout, status
    keelson(s1, "supervisor", "start")
    _start_at_boot(s1, printed)
    s1.sh(f"yes {'x' * 999} | head -c 20000000 >>{LOGS}/agent.log")
    until(lambda: sum(os.path.getsize(f"{s1.disk}{LOGS}/agent.log{end}") for end in ("", ".1")) < 17 << 20, "the rotation")
    assert _components(s1) == components
    _crash(s1, "kube-proxy")  # which is not this supervisor's child

    refused(s1, "no component .*kubelet", "supervisor", "stop", "nothing")
    keelson(s1, "supervisor", "stop", "kube-proxy")
    assert "keelson logs kube-proxy" in try_keelson(s1, "status").stdout
    keelson(s1, "supervisor", "start")
    _check_pods(c)
    assert _containers(s1) == containers
    c.check_log(s1)
    _reset(s1, fresh | {line for line in residue.state(s1) if re.fullmatch(r"(mount|cgroup) /sys/fs/cgroup(/\w+)?", line)
                        and not line.endswith("/kubepods")})


def case_archive_on_busybox(c: Cluster) -> None:
    """Upgrade, reboot, power loss and restore, on a machine without a C library."""
    c.source = archive_of(c.source)
    s1 = c.new_machine("s1", init="busybox")
    assert not s1.sh("find / -xdev -name 'libc.so*' ! -path '/usr/local/*'")
    _start_at_boot(s1, c.found(s1, *INIT))
    c.apply(APPLICATION)
    _check_pods(c)
    containers, supervisor = _containers(s1), _supervisor(s1)
    with tempfile.TemporaryDirectory() as scratch:
        versions = Versions(lambda _: os.path.dirname(c.source), scratch)
        s1.copy_in(versions.archive(1), "/root/new:1.tar.gz")
        s1.copy_in(versions.archive(2, broken=True), "/root/broken.tar.gz")
    keelson(s1, "upgrade", "new:1.tar.gz")
    s1.sh("echo 'export INVOCATION_ID=\"1\"' >>/etc/default/keelson")  # see versions.BROKEN
    refused(s1, "(?s)this version is broken.*runs the previous version again", "upgrade", "broken.tar.gz")
    _check_pods(c)
    assert (_containers(s1), _supervisor(s1)) == (containers, supervisor)
    assert all(runs_file_ending(s1, each, mark(1)) for each in (supervisor, *_components(s1)) if each.name != "containerd")
    for stop in (s1.shut_down, s1.power_off):
        stop()
        s1.boot()
        _check_pods(c)
    keelson(s1, "backup", "/root/backup")
    keelson(s1, "reset")
    c.found(s1, "restore", "/root/backup")
    _check_pods(c)


def case_openrc(c: Cluster) -> None:
    """In one cluster with a server that has only busybox, and a worker with systemd."""
    s1 = c.new_machine("s1", init="openrc")
    s1.write("/etc/init.d/keelson", "mine")
    refused(s1, "/etc/init.d/keelson was not written by keelson", *INIT)
    s1.run("rm", "/etc/init.d/keelson")
    fresh = residue.state(s1)
    refused(s1, "cgroup-driver=cgroupfs", *INIT, "--extra-config=kubelet.cgroup-driver=systemd")
    printed = c.found(s1, *INIT, "--extra-config=kubelet.cgroup-driver=cgroupfs")
    assert "at boot" not in printed and "keelson" in s1.run("rc-update", "show", "default")
    c.apply(APPLICATION)
    _check_pods(c)
    containers, components = _containers(s1), _components(s1)
    _kill(s1, _supervisor(s1))
    _check_pods(c)
    _kill(s1, process(s1, "supervise-daemon"))
    _kill(s1, _supervisor(s1))
    keelson(s1, "supervisor", "start")
    assert _components(s1) == components
    s1.run("rc-service", "keelson", "stop")
    assert not _components(s1)
    s1.run("rc-service", "keelson", "start")
    _check_pods(c)
    if glob.glob(f"{c.source}/*.deb"):
        s1.run("dpkg", "--remove", "keelson")
        assert not _components(s1) and "keelson" not in s1.run("rc-update", "show", "default")
        with tempfile.TemporaryDirectory() as scratch:
            from_packages(s1, Versions(lambda _: c.source, scratch).packages(1))
        assert runs_file_ending(s1, _supervisor(s1), mark(1))
    assert _containers(s1) == containers
    s1.reboot()
    _check_pods(c)

    s2 = c.new_machine("s2", init="busybox")
    c.join(s2, join_line(printed, server=True))
    c.join(c.new_machine("w1", 1), join_line(printed, server=False))
    keelson(s1, *INIT, "--extra-config=kubelet.max-pods=77")
    until(lambda: process(s2, "kubelet").flag("max-pods") == "77", "the restart by the agent")
    _check_pods(c)
    c.check_log(s1)
    _reset(s1, fresh)
