"""Phases that upgrade, restore and remove the cluster."""
import concurrent.futures
import contextlib
import re
from collections.abc import Callable

from cluster import residue, tokens
from cluster.cluster import DATA, eventually, join_line, keelson, refused, until
from cluster.install import from_packages
from cluster.machines import Machine
from cluster.phases_keys import backups, check_not_restarted, check_secret, steady_containers
from cluster.processes import Process, processes, runs_file_ending
from cluster.scene import IMAGE, Scene
from cluster.versions import mark

NODE = {"keelson", "kubelet", "kube-proxy"}
SERVER = NODE | {"kvstored", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
VOLUME = """---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce],
 resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: writer, labels: {app: writer}}, spec: {nodeSelector: {kubernetes.io/hostname: %s},
 volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],
 containers: [{name: c, image: "%s", volumeMounts: [{name: data, mountPath: /data}]}]}}
"""
OWN_FILES = {"/etc/keelson/manifests/own.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: own, namespace: default}}\n",
             "/etc/keelson/notes.txt": "mine\n", "/etc/cni/net.d/notes.txt": "mine\n"}


def _check_version(scene: Scene, machine: Machine, number: int) -> None:
    def is_old(one: Process) -> bool:
        with contextlib.suppress(OSError, KeyError):
            if runs_file_ending(machine, one, mark(number)):
                return False
        return one in processes(machine)  # a child may since have ended, or become nft or iptables

    expected = SERVER if machine in scene.servers else NODE
    running = [each for each in processes(machine) if each.name in expected and not each.in_pod
               and "sync" not in each.arguments[1:2]]  # it may end at any moment
    assert {each.name for each in running} == expected, f"on {machine}: {running}"
    old = [each.arguments[:2] for each in running if is_old(each)]
    assert not old, f"on {machine} these are not of version {number}: {old}"


def _upgrade(scene: Scene, number: int, upgrade: Callable[[Machine], object]) -> None:
    """On all machines at once, as unattended upgrades might."""
    running, taken = steady_containers(scene), {server: backups(server) for server in scene.servers}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(upgrade, scene.members))
    for machine in scene.members:
        _check_version(scene, machine, number)
    assert any(backups(server) - taken[server] for server in scene.servers), "no backup was taken"
    scene.settle()
    scene.check_pods_work()
    check_not_restarted(scene, running)


def upgrade_package(scene: Scene) -> None:
    """apt-get installs newer packages. All servers run the new version, a backup is taken, and no container restarts."""
    scene.source = scene.versions.packages(1)
    _upgrade(scene, 1, lambda machine: from_packages(machine, scene.source))


def upgrade_archive(scene: Scene) -> None:
    """The same with `keelson upgrade ARCHIVE`. A version that does not start is rolled back, on a server and on the worker."""
    archive = scene.versions.archive(2)
    for machine in scene.members:
        machine.copy_in(archive, "/root/keelson.tar.gz")
    _upgrade(scene, 2, lambda machine: keelson(machine, "upgrade", "/root/keelson.tar.gz"))
    scene.server.copy_in(scene.versions.archive(3, damaged=True), "/root/keelson.tar.gz")
    refused(scene.server, "FAILED", "upgrade", "/root/keelson.tar.gz")
    running, broken = steady_containers(scene), scene.versions.archive(3, broken=True)
    for machine in (scene.servers[0], scene.workers[0]):
        machine.copy_in(broken, "/root/keelson.tar.gz")
        refused(machine, "runs the previous version again", "upgrade", "/root/keelson.tar.gz")
        assert "this version is broken" in machine.journal(), "the broken version was never started"
        _check_version(scene, machine, 2)
        scene.settle()
    scene.check_pods_work()
    check_not_restarted(scene, running)


def upgrade_cluster(scene: Scene) -> None:
    """One command on a server upgrades all machines from an archive that only this server has."""
    running = steady_containers(scene)
    scene.server.copy_in(scene.versions.archive(4), "/root/keelson.tar.gz")
    said = keelson(scene.server, "upgrade", "--cluster", "/root/keelson.tar.gz")
    assert re.findall(r"^Upgraded (\w+)", said, re.M) == [machine.name for machine in scene.members], said
    for machine in scene.members:
        eventually(lambda: _check_version(scene, machine, 4))
    assert "Upgraded" not in keelson(scene.server, "upgrade", "--cluster", "/root/keelson.tar.gz")
    scene.settle()
    scene.check_pods_work()
    check_not_restarted(scene, running)


def restore(scene: Scene) -> None:
    """A backup is taken and all machines are destroyed. On new ones with other addresses, the application and a Secret return."""
    file, (*names, renamed, worker) = f"{scene.lab.folder}/backup", [machine.name for machine in scene.members]
    uid = scene.get("/apis/apps/v1/namespaces/default/deployments/web")["metadata"]["uid"]
    keelson(scene.server, "backup", "/root/backup")
    keelson(scene.server, "backup", "--verify", "/root/backup")
    preview = scene.server.ask("keelson", "preview", "delete", "deployment", "web", "--backup", "/root/backup")
    assert preview.returncode == 3 and "Service default/web: has no ready endpoints" in preview.stdout, preview
    assert scene.server.run("stat", "--format=%a", "/root/backup") == "600\n"
    scene.server.copy_out("/root/backup", file)
    with scene.caller.outage():
        for machine in scene.members:
            scene.destroy(machine)
        first, *others = *map(scene.new_machine, [*names, "new"]), scene.new_machine(worker, 1)
        first.copy_in(file, "/root/backup")
        printed = scene.found(first, "restore", "/root/backup")
        refused(others[-1], f"keelson: the cluster already has .*--allow-node {worker} ", *scene.invitation(server=False))
        for machine in others:
            scene.join(machine, join_line(printed, server=machine.name != worker))
        assert not any(tokens.may_become(scene, join_line(printed, server=False), name) for name in (renamed, worker))
        keelson(first, "remove", renamed)
        scene.settle()
    assert scene.get("/apis/apps/v1/namespaces/default/deployments/web")["metadata"]["uid"] == uid
    check_secret(scene)
    scene.check_pods_work()


def reset(scene: Scene) -> None:
    """`keelson reset` leaves only volumes, backups and the user's files. The others carry on, and `init` works again."""
    first = scene.servers[0]
    for path, text in OWN_FILES.items():
        first.write(path, text)
    until(lambda: scene.request("/api/v1/namespaces/default/configmaps/own")[0] == 200, "the manifest to be applied")
    scene.apply(VOLUME % (first, IMAGE))
    eventually(lambda: scene.in_pod(first, "echo precious >/data/in-a-volume", "writer"))
    data = first.sh("find /var /opt -path /var/lib/kubelet/pods -prune -o -name in-a-volume -print").strip()
    kept = (*OWN_FILES, data, f"{DATA}/backups")
    with scene.caller.outage():
        for machine in reversed(scene.members):
            keelson(machine, "reset")
            eventually(lambda: residue.check_unchanged(machine, scene.fresh[machine.name], kept), 10)
            scene.forget(machine)
            if scene.members:
                until(lambda: sorted(scene.nodes()) == sorted(member.name for member in scene.members), f"{machine} to be deleted")
        keelson(first, "reset")
        assert first.run("cat", data, *OWN_FILES) == "precious\n" + "".join(OWN_FILES.values())
        if scene.lab.clock_offset_s:  # the client, whose clock has not moved, would refuse the new CA
            scene.lab.move_clock(-scene.lab.clock_offset_s)
        scene.found(first, *scene.init_words)
        assert scene.request("/api/v1/namespaces/default/secrets/password", first.address)[0] == 404
        scene.deploy()
    scene.check_pods_work()
