"""Cases with a single member. Each returns its outcome, or raises Failure."""
import os

from harness.api import RpcError
from harness.processes import Node

from . import answers, member
from .cluster import write_further
from .member import Failure
from .places import STORE, Damage
from .store import Case, Store, inflict

CHECKED_BYTES = 64 << 20  # a file up to this size is checked at every start


def launch(store: Store, *flags: str) -> bool:
    """Whether the member serves; otherwise it has exited."""
    node = store.nodes[0]
    node.kill()
    node.flags = [*store.flags, *flags]
    node.start()
    return member.comes_up(node)


def has_found(node: Node) -> bool:
    return member.has_said(node, "rebuilding the store")


def aftermath(store: Store, file: str) -> str:
    """The member has met the damage. It exits and names the file, or repairs itself and has lost at most history."""
    node = store.nodes[0]
    member.poll(lambda: not node.is_running() or member.has_said(node, "repaired the"), "the repair or the exit")
    if not member.comes_up(node):
        member.check_exit(node, file)
        if has_found(node) and not member.has_said(node, "kvctl salvage"):
            raise Failure(f"gives up without naming the command: {node.log_tail(1).strip()}")
        return "stopped"
    write_further(store, node)
    store.after.check(answers.reads(node, store.contents))
    return "repaired"


def start_check(store: Store, case: Case) -> str:
    """Any file is damaged while the member is stopped. It refuses to start, or nothing is ever wrong."""
    node, contents = store.nodes[0], store.contents
    damage = case.choose(store.files[0])
    inflict(node, damage)
    if not launch(store, "--initial-corrupt-check") or has_found(node):
        return aftermath(store, damage.file)
    store.before.check(answers.reads(node, contents))
    store.writes.check(answers.writes(node, contents))
    if member.stop(node) != 0 or not launch(store, "--initial-corrupt-check") or has_found(node):
        raise Failure(f"passed the check, but failed after further writes: {node.log_tail(1).strip()}")
    store.after.check(answers.reads(node, contents))
    return "harmless"


def serves_unchecked(store: Store, damage: Damage, large: bool, *flags: str) -> bool:
    """Gets a damage past the check at the start: in a file that is too large for it, or while the member runs."""
    node = store.nodes[0]
    if large:
        os.truncate(os.path.join(node.data_dir, STORE), CHECKED_BYTES + (1 << 20))
    member.start([node], *store.flags, *flags)
    if large:
        node.kill()  # it has saved the sums of its pages
    inflict(node, damage)
    return not large or launch(store, *flags)


def choose_unchecked(store: Store, case: Case) -> tuple[Damage, bool]:
    large = case.rng.random() < 0.5 and not case.aim
    case.setting = "stopped, large file" if large else "running"
    return case.choose(store.files[0], [STORE]), large


def after_scrub(store: Store, damage: Damage, large: bool) -> str:
    """Nothing is read before the scrub has had its turn, and nothing may be wrong after it."""
    node = store.nodes[0]
    if serves_unchecked(store, damage, large, "--scrub-interval=5ms"):
        member.await_scrub(node, STORE)
    if not node.is_running() or member.has_reported(node, STORE):
        return aftermath(store, STORE)
    store.before.check(answers.reads(node, store.contents))
    store.writes.check(answers.writes(node, store.contents))
    store.after.check(answers.reads(node, store.contents))
    return "harmless"


def scrub(store: Store, case: Case) -> str:
    return after_scrub(store, *choose_unchecked(store, case))


def fails_on_requests(node: Node, store: Store, case: Case) -> bool:
    try:
        store.before.check(answers.reads(node, store.contents, case.rotation))
        store.writes.check(answers.writes(node, store.contents))
    except RpcError:
        return True
    return False


def read(store: Store, case: Case) -> str:
    """Without the scrub: requests meet the damage. Writes on top of it must not hide it from the next check."""
    node = store.nodes[0]
    damage, large = choose_unchecked(store, case)
    if (not serves_unchecked(store, damage, large, "--scrub-interval=0") or fails_on_requests(node, store, case)
            or member.stop(node) != 0 or not launch(store, "--initial-corrupt-check") or has_found(node)):
        return aftermath(store, STORE)
    store.after.check(answers.reads(node, store.contents))
    return "harmless"
