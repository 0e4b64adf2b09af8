"""Backups of a damaged member, and damaged backups."""
import contextlib
import hashlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable

from harness.processes import complaint

from . import answers, member
from .member import Failure
from .places import STORE, Files
from .single import aftermath
from .store import Case, Store, inflict


def succeeds(*argv: str, give_up: Callable[[], bool] = lambda: False) -> bool:
    """A failure has to be an exit status with a message."""
    env = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD", "KVCTL"))} | {"ETCDCTL_API": "3"}
    with tempfile.TemporaryFile("w+", errors="replace") as errors, \
            subprocess.Popen(argv, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=errors) as process:
        try:
            member.poll(lambda: process.poll() is not None or give_up(), f"the end of {' '.join(argv[:3])}")
            status = process.poll()
        finally:
            process.kill()
        errors.seek(0)
        message = errors.read()
    if status is not None and (status < 0 or complaint(message) or (status > 0 and not message)):
        raise Failure(f"{' '.join(argv[:3])}: exit status {status}: {message[-2000:]}")
    return status == 0


class Backups:
    def __init__(self, store: Store) -> None:
        self.store = store
        self.node = store.nodes[0]
        self.kvctl = os.path.join(os.path.dirname(self.node.binary), "kvctl")
        self.path = os.path.join(self.node.folder, "backup.db")
        etcdctl = shutil.which("etcdctl")
        save = (self.kvctl, "snapshot", "save")
        self.savers = {"kvctl": save, "etcd's format": (etcdctl, "snapshot", "save") if etcdctl else (*save, "--format=etcd")}
        self.expected: dict[str, answers.Expected] = {}
        for saver in reversed(self.savers):
            store.reset()
            member.start([self.node], *store.flags)
            if not (self.save(saver) and self.status() and self.restore()):
                raise Failure(f"no backup without damage: {saver}")
            self.expected[saver] = answers.Expected(answers.reads(self.node, store.contents))
            assert all(self.expected[saver].is_right(name, store.before.answers[name]) for name in ("all keys", "history", "hash"))
        with open(self.path, "rb") as file:
            self.files = Files({STORE: file.read()[:-hashlib.sha256().digest_size]})

    def save(self, saver: str) -> bool:
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.path)
        argv = self.savers[saver]
        # etcdctl waits without a limit for a member that has exited.
        return succeeds(*argv, self.path, "--endpoints", self.node.endpoint,
                        give_up=lambda: argv[0] != self.kvctl and not self.node.is_running())

    def status(self) -> bool:
        return succeeds(self.kvctl, "snapshot", "status", self.path)

    def restore(self) -> bool:
        """Replaces the member, and starts it."""
        node = self.node
        node.kill()
        shutil.rmtree(node.data_dir, ignore_errors=True)
        if not succeeds(self.kvctl, "snapshot", "restore", self.path, "--data-dir", node.data_dir, "--name", node.name,
                        "--initial-cluster", node.initial_cluster, "--initial-advertise-peer-urls", node.peer_url):
            return False
        member.start([node], *self.store.flags, "--initial-corrupt-check")
        return True

    def of_damaged_member(self, case: Case) -> str:
        """The backup fails, or has the right contents."""
        saver = case.setting = case.rng.choice(list(self.savers))
        member.start([self.node], *self.store.flags, "--scrub-interval=0")
        inflict(self.node, case.choose(self.store.files[0], [STORE]))
        if not self.save(saver):
            if saver == "kvctl" and os.path.exists(self.path):
                raise Failure("a backup that failed left its file")
            return aftermath(self.store, STORE)
        if not (self.status() and self.restore()):
            raise Failure("the backup was saved, but cannot be restored")
        self.expected[saver].check(answers.reads(self.node, self.store.contents))
        return "harmless"

    def damaged_file(self, case: Case) -> str:
        """The damage came before the SHA-256 at the end of the file was computed."""
        with open(self.path, "wb") as file:
            file.write(self.files.contents[STORE])
        case.choose(self.files).apply(self.path)
        with open(self.path, "r+b") as file:
            file.write(hashlib.sha256(file.read()).digest())
        passes, restored = self.status(), self.restore()
        if passes != restored:
            raise Failure(f"only snapshot {'restore' if passes else 'status'} refuses the file")
        if not restored:
            return "refused"
        self.expected["kvctl"].check(answers.reads(self.node, self.store.contents))
        return "harmless"
