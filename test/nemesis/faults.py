"""The faults. Each undoes itself before it returns, and says what it did.

They wait for their effect (an election, a member's exit), so a slow machine makes them longer but not weaker. A sleep here is
the time for which a fault lasts.
"""
import re
import time
from collections.abc import Callable
from random import Random
from typing import Any

from harness.processes import READY_S

from .cluster import Failure, Member
from .nemesis import Nemesis, Steering, names

FAULTS: dict[str, Callable[[Nemesis, Random], str]] = {}
YEAR_S = 365 * 86400


def fault(function: Callable[[Nemesis, Random], str]) -> Callable[[Nemesis, Random], str]:
    FAULTS[function.__name__] = function
    return function


def victim(n: Steering, random: Random) -> Member:
    """The leader half of the time."""
    leader = n.leader()
    return random.choice([leader, random.choice(n.cluster.others(leader))])


@fault
def isolate_leader(n: Steering, random: Random) -> str:
    """Sometimes its successor is killed just before it returns."""
    leader = n.leader()
    minority = [leader, *random.sample(n.cluster.others(leader), random.randrange(len(n.cluster.members) // 2))]
    majority = n.cluster.others(*minority)
    n.cluster.cut(minority, majority)
    successor = n.leader(majority)
    n.wait_writes()
    time.sleep(random.uniform(1, 3))
    killed = random.random() < 0.4
    if killed:
        successor.kill()
    n.cluster.heal()
    if killed:
        successor.start()
    return f"{names(minority)} cut off, {successor.name} elected{' and killed' if killed else ''}"


@fault
def partition(n: Steering, random: Random) -> str:
    """Shapes in which members disagree about who can be reached, or no majority is left."""
    member = victim(n, random)
    others = n.cluster.others(member)
    shape = random.choice(["bridge", "no outgoing connections", "no incoming connections", "all apart"])
    if shape == "bridge":
        n.cluster.cut([member], random.sample(others, len(others) - 1))
    elif shape == "all apart":
        for i, each in enumerate(n.cluster.members):
            n.cluster.cut([each], n.cluster.members[:i])
    else:
        for other in others:
            n.cluster.cut_one_way(*((member, other) if shape == "no outgoing connections" else (other, member)))
    time.sleep(random.uniform(1.5, 4))
    n.cluster.heal()
    return shape if shape == "all apart" else f"{member.name}: {shape}"


@fault
def kill(n: Steering, random: Random) -> str:
    """Any number of members, up to all; one is killed again while it starts."""
    first = victim(n, random)
    killed = [first, *random.sample(n.cluster.others(first), random.randrange(len(n.cluster.members)))]
    for member in killed:
        member.kill()
    time.sleep(random.uniform(0, 2))
    for member in killed:
        member.start()
    time.sleep(random.uniform(0, 0.3))
    first.kill()
    first.start()
    return names(killed)


@fault
def pause_leader(n: Steering, random: Random) -> str:
    """It wakes up as a leader that has been replaced, with requests waiting and leases that look expired."""
    leader = n.leader()
    leader.pause()
    successor = n.leader(n.cluster.others(leader))
    n.wait_writes()
    time.sleep(random.uniform(0.5, 3))
    leader.resume()
    return f"{leader.name} paused, {successor.name} elected"


@fault
def pause_followers(n: Steering, random: Random) -> str:
    """Writes stay in the leader's log beyond their deadlines, and may be committed afterwards."""
    followers = n.cluster.others(n.leader())
    for _ in range(2):
        for member in followers:
            member.pause()
        time.sleep(random.uniform(0.3, 1.5))
        for member in followers:
            member.resume()
        n.wait_writes()
    return names(followers)


@fault
def full_disk(n: Nemesis, random: Random) -> str:
    member = victim(n, random)
    # With free pages in its file, the store could go on for long.
    n.cluster.wait(lambda: member.ask("Defragment", timeout_s=20), f"defragmentation of {member.name}")
    member.may_exit = True

    def has_stopped() -> bool:
        if member.is_running():
            member.fill_disk()
            n.command(ballast=2)
        return not member.is_running()

    n.cluster.wait(has_stopped, f"the exit of {member.name} on a full disk")
    status = member.kill()
    if status <= 0 or (not n.is_old(member) and "no space left on device" not in member.log_tail().lower()):
        raise Failure(f"{member.name} ended with status {status} on a full disk, and should say why:\n{member.log_tail(8)}")
    n.wait_writes()
    member.free_disk()
    member.start()
    return member.name


@fault
def wall_clock(n: Nemesis, random: Random) -> str:
    """Every member's jumps, forward or back, and stays wrong. That excuses nothing."""
    for member in n.cluster.members:
        member.shift_clocks(random.choice([-1, 1]) * random.choice([10, 3600, YEAR_S]), member.monotonic_s)
    member = next(m for m in n.cluster.members if not n.is_old(m))
    shift = random.choice([-2, 2]) * YEAR_S
    member.shift_clocks(shift, member.monotonic_s)
    # The process's start time moves with its wall clock.
    n.cluster.wait(lambda: (shown := member.metric("process_start_time_seconds")) and abs(shown - time.time() - shift) < 86400,
                   f"the jump of {member.name}'s clock")
    time.sleep(random.uniform(1, 2))
    return ", ".join(f"{m.name} {m.wall_s:+} s" for m in n.cluster.members)


@fault
def monotonic_clock(n: Nemesis, random: Random) -> str:
    """Forward, while the member is cut off for a moment: its timers and the deadlines of waiting writes fire early."""
    member, seconds = victim(n, random), random.choice([1, 3, 60])
    n.cluster.cut([member], n.cluster.others(member))
    time.sleep(random.uniform(0.1, 0.3))
    call = time.monotonic()
    member.shift_clocks(member.wall_s, member.monotonic_s + seconds)
    n.note("jump", member=member.name, seconds=seconds, call=call)
    time.sleep(random.uniform(0, 0.1))
    n.cluster.heal()
    return f"{member.name} +{seconds} s"


@fault
def fall_behind(n: Nemesis, random: Random) -> str:
    """A member misses more than the log keeps, and is killed again while it catches up."""
    member = victim(n, random)
    member.kill()
    n.wait_writes()
    n.command(ballast=48)
    n.wait_writes(100)
    member.start()
    time.sleep(random.uniform(0.1, 0.8))
    member.kill()
    member.start()
    return member.name


@fault
def restart(n: Nemesis, random: Random) -> str:
    """By SIGTERM. In a mixed cluster it upgrades a member, but leaves the last one to `last_upgrade`."""
    old = n.old_members()
    member = random.choice(old) if len(old) > 1 else victim(n, random)
    if [member] == old:
        member = random.choice(n.cluster.others(member))
    n.restart(member)
    return f"{member.name}{' upgraded' if member in old else ''}"


def last_upgrade(n: Nemesis, random: Random) -> str:
    """Once in a mixed round. All members begin to migrate their stores; one is killed at it, and another may be away or cut off."""
    *earlier, last = n.old_members()
    for member in earlier:
        n.restart(member)
        n.recover()
    n.command(ballast=48)
    bystander, state = random.choice(n.cluster.others(last)), random.choice(["running", "dead", "cut off"])
    killed = random.choice(n.cluster.others(bystander))
    if state == "dead":
        bystander.kill()
    elif state == "cut off":
        n.cluster.cut([bystander], n.cluster.others(bystander))
    n.restart(last)
    # If the others do not know the bystander's level, they wait for it.
    give_up = time.monotonic() + (READY_S if state == "running" else 5)
    n.cluster.wait(lambda: killed.is_migrating() or killed.store_format() == 2 or time.monotonic() > give_up,
                   f"the migration of {killed.name}", 0.002)
    time.sleep(random.choice([0, 0.005, 0.02]))
    killed.kill()
    when = "while migrating" if killed.is_migrating() else "outside its migration"
    killed.start()
    if state != "running":  # so that it needs a snapshot, which is of format 2 by now
        n.wait_writes()
        n.command(ballast=48)
        n.wait_writes(100)
    n.cluster.heal()
    if state == "dead":
        bystander.start()
    return f"{names([*earlier, last])} upgraded, {bystander.name} {state}, {killed.name} killed {when}"


def change_members(n: Nemesis, through: Member, method: str, already_done: str, **fields: Any) -> None:
    """Asks until the change is made. `already_done` matches the error after an attempt that only seemed to fail."""
    n.cluster.wait(lambda: through.ask(method, 5, **fields) or re.search(already_done, through.last_error),
                   f"{method} through {through.name}")


def member_id(n: Nemesis, member: Member, through: Member) -> int:
    def find() -> int:
        listed = through.ask("MemberList")
        return next((m.ID for m in listed.members if member.peer_url in m.peerURLs), 0) if listed else 0

    return n.cluster.wait(find, f"{member.name} in the member list of {through.name}")


def add(n: Nemesis, random: Random) -> str:
    present = list(n.cluster.members)
    through, learner, disturbed = random.choice(present), random.random() < 0.5, random.random() < 0.5
    member = n.cluster.new_member(n.programs.server)
    change_members(n, through, "MemberAdd", "exist", peerURLs=[member.peer_url], isLearner=learner)
    identity, *_ = [member_id(n, member, each) for each in present]
    member.initial_state, member.initial_cluster = "existing", n.cluster.initial_cluster()
    member.start()
    n.announce()
    n.cluster.wait(lambda: member.ask("Status"), f"the start of {member.name}")
    if disturbed:
        leader = n.leader()
        leader.kill()
        leader.start()
    if learner:
        change_members(n, through, "MemberPromote", "can only promote a learner member$", ID=identity)
    n.cluster.wait_serving([member])  # its status is up to date after that
    n.cluster.wait(lambda: (status := member.ask("Status")) and not status.isLearner, f"the promotion of {member.name}")
    return f"{member.name} added{' as a learner' if learner else ''}{', leader killed' if disturbed else ''}"


def remove(n: Nemesis, random: Random) -> str:
    """Members of an earlier release are upgraded instead, so that a cluster stays mixed for long."""
    member = victim(n, random)
    if n.is_old(member):
        member = next(m for m in n.cluster.members if not n.is_old(m))
    others = n.cluster.others(member)
    through, state = random.choice(others), random.choice(["running", "dead", "cut off"])
    identity = member_id(n, member, through)
    member.may_exit = True
    if state == "dead":
        member.kill()
    elif state == "cut off":
        n.cluster.cut([member], others)
    change_members(n, through, "MemberRemove", "member not found", ID=identity)
    n.wait_writes()  # clients still try the removed member
    n.cluster.heal()
    if member.process and (member.process.poll() or 0) < 0:
        raise Failure(f"{member.name} died of signal {-member.process.returncode} when it was removed:\n{member.log_tail(8)}")
    n.cluster.members.remove(member)
    member.dispose()
    n.announce()
    return f"{member.name} removed while {state}"


@fault
def replace_member(n: Nemesis, random: Random) -> str:
    first, second = random.sample([add, remove], 2)
    done = first(n, random)
    n.recover()
    return f"{done}; {second(n, random)}"
