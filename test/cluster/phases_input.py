"""Phases with mistakes of the administrator, on a spare machine."""
import os
import pathlib
import re
import signal
import subprocess
from collections.abc import Callable

from cluster import residue
from cluster.cluster import DATA, Cluster, eventually, keelson, refused, until
from cluster.machines import STEP_S, Machine
from cluster.processes import processes
from cluster.scene import Scene
from harness.processes import wait_until


def _with_other_pin(words: list[str]) -> list[str]:
    changed = [re.sub(r"(?<=K1\.)[\w-]{16}", lambda pin: pin[0][::-1], word) for word in words]
    assert changed != words, f"there is no token in {words}"
    return changed


def bad_input(scene: Scene) -> None:
    """Wrong tokens, a taken name, a taken port and damaged backups are refused with the cause, and change nothing."""
    def check(cause: str, *words: str) -> None:
        refused(spare, cause, *words)
        residue.check_unchanged(spare, scene.fresh[spare.name])

    spare = scene.new_machine("spare")
    expiring, expiry = scene.invitation(False, "--ttl=2s"), scene.lab.now() + 3
    worker, server = scene.invitation(server=False), scene.invitation(server=True)
    uids = {name: node["metadata"]["uid"] for name, node in scene.nodes().items()}
    check(r"\bCA\b|certificate authority", *_with_other_pin(worker))
    check("control.plane", *worker, "--control-plane")
    for words in (worker, server):
        check("exists|already|in use|taken", *words, f"--name={scene.workers[0]}")
    until(lambda: scene.lab.now() > expiry, "the token to expire")
    check("expired", *expiring)

    for port, words in ((6443, ["init"]), (2380, server), (10250, worker)):
        spare.run("systemd-run", "--unit=other", "systemd-socket-activate", f"--listen={port}", "true")
        until(lambda: spare.inspect("ss", "--no-header", "--listening", "--tcp", f"sport = {port}"), f"port {port} to be taken")
        refused(spare, str(port), *words)
        spare.run("systemctl", "stop", "other")
        residue.check_unchanged(spare, scene.fresh[spare.name])

    keelson(scene.server, "backup", "/root/intact")
    file = pathlib.Path(scene.lab.folder, "damaged")
    scene.server.copy_out("/root/intact", str(file))
    intact = file.read_bytes()
    middle = len(intact) // 2
    for damaged in (intact[:middle], intact[:middle] + bytes([intact[middle] ^ 1]) + intact[middle + 1:], b""):
        file.write_bytes(damaged)
        spare.copy_in(str(file), "/root/damaged")
        for words in (("backup", "--verify"), ("restore",)):
            check("cannot read the backup", *words, "/root/damaged")

    assert {name: node["metadata"]["uid"] for name, node in scene.nodes().items()} == uids
    scene.destroy(spare)
    scene.settle()


def _interrupt(machine: Machine, words: list[str], has_reached: Callable[[], object]) -> None:
    """Kills the command at that point, unless it ends first."""
    with subprocess.Popen([*machine.enter(), "keelson", *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as entered:
        wait_until(lambda: entered.poll() is not None or has_reached(), STEP_S, "the point of the interruption", 0.002)
        assert entered.poll() is None, f"keelson {words[0]} has ended with {entered.returncode} before its interruption"
        for child in pathlib.Path(f"/proc/{entered.pid}/task/{entered.pid}/children").read_text(encoding="ascii").split():
            os.kill(int(child), signal.SIGKILL)


def interrupted(scene: Scene) -> None:
    """`init` and `join` are killed at several points and repeated. The machine then leaves cleanly."""
    def exists(path: str) -> Callable[[], bool]:
        return lambda: os.path.lexists(spare.disk + path)

    def runs(name: str) -> Callable[[], bool]:
        return lambda: any(each.name == name for each in processes(spare))

    def leave() -> None:
        keelson(spare, "reset")
        eventually(lambda: residue.check_unchanged(spare, scene.fresh[spare.name], (f"{DATA}/backups",)), 10)

    spare = scene.new_machine("spare")
    early = (exists(f"{DATA}/programs"), exists(f"{DATA}/pki"), exists(f"{DATA}/machine.json"))
    for point in (*early, runs("kvstored")):
        words = ["init", "--disable=ingress"]
        _interrupt(spare, words, point)
        alone = Cluster(scene.lab, scene.source, [])
        alone.found(spare, *words)
        eventually(alone.check_healthy)
        leave()
    scene.fetch_credentials()
    for server, points in ((False, (*early, runs("kubelet"))), (True, (*early, runs("kvstored"), runs("kube-apiserver")))):
        words = scene.invitation(server)
        for point in points:
            _interrupt(spare, words, point)
            scene.join(spare, words)
            eventually(scene.check_healthy)
            scene.forget(spare)
            leave()
            eventually(scene.check_healthy)
    scene.destroy(spare)
