"""One round: a new cluster, the clients of go/, and what faults need to steer and observe both."""
import json
import subprocess
import time
from typing import Any, NamedTuple

from harness.processes import READY_S

from .cluster import Cluster, Failure, Member


class Programs(NamedTuple):
    server: str
    old_server: str | None
    workload: str
    skew_library: str


class Steering:
    """What kills, pauses and partitions need. It has no clients of its own, and no history."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def note(self, kind: str, **fields: Any) -> None:
        pass

    def wait_writes(self, more: int = 10) -> None:
        pass

    def leader(self, among: list[Member] | None = None) -> Member:
        """Waits for a member that says it leads."""
        def find() -> Member | None:
            claims = [(status.raftTerm, member) for member in among or self.cluster.members
                      if (status := member.ask("Status")) and status.leader == status.header.member_id]
            if not claims:
                return None
            term, member = max(claims, key=lambda claim: claim[0])
            self.note("leader", term=term, member=member.name)
            return member

        return self.cluster.wait(find, f"an election among {names(among or self.cluster.members)}")


class Nemesis(Steering):
    def __init__(self, programs: Programs, seed: int, folder: str) -> None:
        super().__init__(Cluster(folder, programs.skew_library))
        self.programs = programs
        self.history_path = f"{folder}/history.jsonl"
        self.workload = subprocess.Popen([programs.workload, str(seed), self.history_path], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, text=True)

    def note(self, kind: str, **fields: Any) -> None:
        with open(self.history_path, "a", encoding="utf-8") as file:
            file.write(json.dumps({"type": kind, "return": time.monotonic(), **fields}) + "\n")

    def command(self, **fields: Any) -> int:
        """Has the clients carry it out. Returns the number of acknowledged writes so far."""
        assert self.workload.stdin and self.workload.stdout
        print(json.dumps(fields), file=self.workload.stdin, flush=True)
        line = self.workload.stdout.readline()
        if not line:
            raise Failure(f"the clients ended with status {self.workload.wait()}")
        reply = json.loads(line)
        if reply["failure"]:
            raise Failure(reply["failure"])
        return reply["writes"]

    def is_old(self, member: Member) -> bool:
        return member.binary != self.programs.server

    def old_members(self) -> list[Member]:
        return [member for member in self.cluster.members if self.is_old(member)]

    def announce(self) -> None:
        for member in self.old_members():
            self.note("earlier release", member=member.name)
        self.command(members=[{"name": m.name, "endpoint": m.endpoint, "old": self.is_old(m)} for m in self.cluster.members])

    def wait_writes(self, more: int = 10) -> None:
        goal = self.command() + more
        self.cluster.wait(lambda: self.command() >= goal, f"{more} acknowledged writes")

    def recover(self) -> None:
        self.cluster.wait_serving(self.cluster.members)
        self.wait_writes()
        if old := self.old_members():
            for member in self.cluster.others(*old):
                if member.is_migrating() or self.cluster.wait(member.store_format, f"the metrics of {member.name}") != 1:
                    raise Failure(f"{member.name} migrates its store beside {names(old)} of the earlier release")

    def stop(self, member: Member) -> None:
        status = member.stop(READY_S)
        if status != 0:
            raise Failure(f"{member.name} ended with status {status} after SIGTERM:\n{member.log_tail(8)}")

    def restart(self, member: Member) -> None:
        """With the current version: there is no way back."""
        self.stop(member)
        member.binary = self.programs.server
        member.start()
        self.announce()

    def start(self, size: int, mixed: bool) -> None:
        """A mixed cluster begins as one of the earlier release, as in a rolling upgrade, with one member upgraded."""
        first = self.programs.old_server if mixed else self.programs.server
        assert first
        members = [self.cluster.new_member(first) for _ in range(size)]
        for member in members:
            member.initial_cluster = self.cluster.initial_cluster()
            member.start()
        self.cluster.wait_serving(members)
        self.announce()
        if mixed:
            self.restart(members[0])
        self.recover()

    def finish(self) -> None:
        for member in self.cluster.members:
            self.cluster.wait(lambda: member.store_format() == 2, f"the migration of {member.name}")
        self.command(finish=READY_S)

    def stop_clients(self) -> None:
        assert self.workload.stdin
        self.workload.stdin.close()
        self.workload.wait()


def names(members: list[Member]) -> str:
    return ", ".join(member.name for member in members)
