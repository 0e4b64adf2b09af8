"""A filled store of one or three members, kept as files from which every case starts, and its right answers."""
import os
import pathlib
import random
import signal
from collections.abc import Callable

from harness.api import Client
from harness.processes import Cluster, Node

from . import answers, member
from .contents import Contents, version_of
from .member import Failure
from .places import STORE, Damage, Files

# Members act on a failure, and scrub, at their ticks.
ALONE = ("--heartbeat-interval=2",)
TOGETHER = ("--heartbeat-interval=10", "--election-timeout=150")


class Store:
    def __init__(self, cluster: Cluster) -> None:
        self.nodes: list[Node] = cluster.nodes
        self.flags = ALONE if len(self.nodes) == 1 else TOGETHER
        self.contents = Contents()
        self.earlier: tuple[bytes, ...] = ()  # the first member's file after each step
        self.fill()
        self.files = [Files.read(node.data_dir) for node in self.nodes]
        node = self.nodes[0]
        member.start(self.nodes, *self.flags)
        self.before = answers.Expected(answers.reads(node, self.contents))
        self.writes = answers.Expected(answers.writes(node, self.contents))
        self.after = answers.Expected(answers.reads(node, self.contents))
        self.stop()
        assert [version_of(kv) for kv in self.before.answers["all keys"].kvs] == sorted(self.contents.current.values())
        assert not any(member.has_reported(node, name) for name in self.files[0].contents)

    def fill(self) -> None:
        """A restart after each step commits it, which leaves free pages and earlier versions of pages."""
        for step in self.contents.first, self.contents.second, self.contents.third, self.contents.fourth:
            # An election would leave the outcome of a write open.
            member.start(self.nodes, *(ALONE if len(self.nodes) == 1 else ()), "--bcrypt-cost=4")
            # New members of a cluster begin with format 1, and would rewrite their files later.
            member.poll(lambda: all(member.metric(node, "kvstore_store_format") != 1 for node in self.nodes), "the migration")
            with Client(self.nodes[0].endpoint) as client:
                step(client, self.nodes[0])
            member.poll(lambda: all(map(member.serves, self.nodes)), "the replication")
            self.stop()
            self.earlier += (pathlib.Path(self.nodes[0].data_dir, STORE).read_bytes(),)

    def stop(self) -> None:
        for node in self.nodes:
            node.process.terminate()
        statuses = [node.process.wait() for node in self.nodes]
        self.kill()
        if any(statuses):
            raise Failure(f"exit statuses without damage: {statuses}")

    def kill(self) -> None:
        for node in self.nodes:
            node.kill()

    def reset(self) -> None:
        for node, files in zip(self.nodes, self.files):
            member.reset(node, files)


class Case:
    """One seed's random choices, and the damage once it is chosen."""

    def __init__(self, seed: int, aim: Callable[[Files], Damage] | None = None) -> None:
        self.aim = aim
        self.rng = random.Random(seed)
        self.rotation = self.rng.randrange(1000)
        self.damage: Damage | None = None
        self.setting = ""

    def choose(self, files: Files, names: list[str] | None = None) -> Damage:
        self.damage = self.aim(files) if self.aim else files.choose(self.rng, names)
        return self.damage


def inflict(node: Node, damage: Damage) -> None:
    running = node.is_running()
    if running:
        node.pause()  # so that it neither writes during the damage nor sees half of a swap
    damage.apply(os.path.join(node.data_dir, damage.file))
    if running:
        node.signal(signal.SIGCONT)
