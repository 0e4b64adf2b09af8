"""One member of three is damaged, and nobody helps it."""
import contextlib
import os

from harness.api import Client, RpcError
from harness.load import leader_of
from harness.processes import READY_S, Node

from . import answers, member
from .member import Failure
from .places import STORE, Files, file_class
from .store import Case, Store, inflict

REPEATED = ("etcdserver: requested lease not found", "etcdserver: mvcc: required revision has been compacted")


def write_further(store: Store, node: Node) -> None:
    """Retries, since the damaged member may have been the leader."""
    def written() -> bool:
        with Client(node.endpoint) as client:
            try:
                client.call_message(method, request, 1)
            except RpcError as error:
                return error.text in REPEATED
        return True

    for method, request in store.contents.further_writes():
        member.poll(written, f"{method} at a member without damage")


def answers_right(store: Store, node: Node) -> bool:
    """Waits until the member has answered everything (True) or has exited. Errors are allowed, wrong answers are not."""
    def answered() -> bool:
        with contextlib.suppress(RpcError):
            if member.serves(node):
                store.after.check(answers.reads(node, store.contents))
                return True
        return False

    member.poll(lambda: not node.is_running() or answered(), f"answers from {node.name}")
    return node.is_running()


def repair(store: Store, case: Case) -> str:
    leads, running, reads_at_once = (case.rng.random() < 0.5 for _ in range(3))
    case.setting = f"{'running' if running else 'stopped'} {'leader' if leads else 'follower'}"
    member.start(store.nodes, *store.flags, "--scrub-interval=50ms")
    leader = leader_of(store.nodes, READY_S)
    victim = leader if leads else next(node for node in store.nodes if node is not leader)
    others = [node for node in store.nodes if node is not victim]
    if running:
        victim.pause()
    elif member.stop(victim) != 0:
        raise Failure(f"{victim.name} does not stop in order without damage")
    files = Files.read(victim.data_dir)
    damage = case.choose(files)
    inflict(victim, damage)
    if running and damage.file == STORE:
        with contextlib.suppress(RpcError):
            if reads_at_once or case.aim:
                store.before.check(answers.reads(victim, store.contents, case.rotation))
        member.await_scrub(victim, STORE)
        write_further(store, others[0])
    else:
        victim.stop()  # the other files are read at the next start
        write_further(store, others[0])
        victim.start()
    healthy = answers_right(store, victim)
    for node in others:
        if not answers_right(store, node):
            raise Failure(f"{node.name} has exited, though {victim.name} was damaged: {node.log_tail(1).strip()}")
    if not healthy and file_class(damage.file) == "log":
        member.check_exit(victim, damage.file)
        return "stopped"
    if not healthy:
        raise Failure(f"exit status {victim.process.returncode} instead of a repair: {victim.log_tail(1).strip()}")
    member.poll(victim.health, "the member's health")
    outcome = "repaired" if member.has_reported(victim, damage.file) else "harmless"
    check_restart(store, victim)
    return outcome


def check_restart(store: Store, node: Node) -> None:
    """No damage is left in the store's file."""
    if node.stop() != 0 or node.fault():
        raise Failure(f"{node.name} does not stop in order afterwards: {node.fault() or node.log_tail(1).strip()}")
    os.replace(node.log_path, node.log_path + ".before")
    node.start()
    if not answers_right(store, node) or member.has_reported(node, STORE):
        raise Failure(f"{node.name} finds damage at its next start: {node.log_tail(1).strip()}")
