"""Members as processes, each with its own network namespace, disk and clocks. The test's namespace routes between them."""
import contextlib
import os
import re
import shutil
import struct
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

from harness.api import Client, RpcError
from harness.files import write_file
from harness.network import Host, run
from harness.processes import READY_S, Node, wait_until

CLIENT_PORT, PEER_PORT = 2379, 2380
DISK_BYTES = 512 << 20
# Quick elections, and a short log so that members that are behind need a snapshot.
FLAGS = ("--heartbeat-interval=50", "--election-timeout=500", "--snapshot-count=100")


class Failure(Exception):
    """The cluster did something that the history cannot show: a member died, or did not recover."""


class Member(Node):
    def __init__(self, binary: str, number: int, folder: str, skew_library: str) -> None:
        super().__init__(binary, f"m{number}", folder, CLIENT_PORT, PEER_PORT, FLAGS)
        self.host = Host(self.name, {f"10.19.{number}.2/24": f"10.19.{number}.1"})
        run("ip", "address", "add", f"10.19.{number}.1/24", "dev", self.host.link)
        os.mkdir(self.data_dir)
        run("mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", self.data_dir)
        self.free_disk()
        self.skew_path = f"{folder}/{self.name}.skew"
        self.wall_s = self.monotonic_s = 0
        write_file(self.skew_path, bytes(16))
        self.environment = {"LD_PRELOAD": skew_library, "KEELSON_SKEW": self.skew_path,
                            "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0".lstrip(":")}
        self.may_exit = False
        self.last_error = ""  # of the last call of `ask`

    @property
    def endpoint(self) -> str:
        return f"{self.host.ip}:{CLIENT_PORT}"

    @property
    def client_url(self) -> str:
        return f"http://{self.endpoint}"

    @property
    def peer_url(self) -> str:
        return f"http://{self.host.ip}:{PEER_PORT}"

    def start(self) -> None:
        self.may_exit = False
        with self.host.inside():
            super().start()

    def ask(self, method: str, timeout_s: float = 2.0, token: str | None = None, **fields: Any) -> Any:
        """The response, or None after an error."""
        self.last_error = ""
        try:
            with Client(self.endpoint) as client:
                client.metadata = (("token", token),) if token else None
                return client.call(method, timeout_s=timeout_s, **fields)
        except RpcError as error:
            self.last_error = f"{method}: {error}"
            return None

    def metric(self, name: str) -> float | None:
        """None if it has no such metric, or does not answer."""
        try:
            with urllib.request.urlopen(f"{self.client_url}/metrics", timeout=2) as page:
                found = re.search(rf"^{name} (\S+)", page.read().decode(), re.M)
        except OSError:
            return None
        return float(found[1]) if found else None

    def store_format(self) -> float | None:
        return self.metric("kvstore_store_format")

    def is_migrating(self) -> bool:
        return os.path.exists(f"{self.data_dir}/store/migrate.part")

    def shift_clocks(self, wall_s: int, monotonic_s: int) -> None:
        self.wall_s, self.monotonic_s = wall_s, monotonic_s
        with open(self.skew_path, "r+b") as file:
            file.write(struct.pack("qq", wall_s, monotonic_s))

    def _resize_disk(self, size: int) -> None:
        # Given the source too, mount does not repeat the old options, whose uid= a user namespace would refuse.
        run("mount", "-o", f"remount,size={size}", "tmpfs", self.data_dir)

    def fill_disk(self) -> None:
        """Shrinks the disk to what is in use. Changes nothing if the member writes more meanwhile."""
        with contextlib.suppress(RuntimeError):
            self._resize_disk(shutil.disk_usage(self.data_dir).used)

    def free_disk(self) -> None:
        self._resize_disk(DISK_BYTES)

    def dispose(self, keep_data: bool = False) -> None:
        self.kill()
        if keep_data:
            shutil.copytree(self.data_dir, f"{self.data_dir}.data")
        run("umount", self.data_dir)
        os.rmdir(self.data_dir)
        run("ip", "link", "delete", self.host.link)


class Cluster:
    def __init__(self, folder: str, skew_library: str = "") -> None:
        self.folder = folder
        self.skew_library = skew_library
        self.members: list[Member] = []
        self.ever: list[Member] = []
        self._rules: list[list[str]] = []
        for name, value in (("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/default/rp_filter", 0)):
            write_file(f"/proc/sys/net/ipv4/{name}", str(value))

    def new_member(self, binary: str) -> Member:
        """Not started, and not known to the others."""
        member = Member(binary, len(self.ever) + 1, self.folder, self.skew_library)
        self.ever.append(member)
        self.members.append(member)
        return member

    def initial_cluster(self) -> str:
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def others(self, *members: Member) -> list[Member]:
        return [member for member in self.members if member not in members]

    def drop(self, source: Member, target: Member, *only: str) -> None:
        """Packets vanish without an error. Clients still reach every member."""
        self._rules.append(["from", source.host.ip, "to", target.host.ip, *only, "blackhole"])
        run("ip", "rule", "add", *self._rules[-1])

    def cut(self, side: Iterable[Member], other_side: list[Member]) -> None:
        for a in side:
            for b in other_side:
                self.drop(a, b)
                self.drop(b, a)

    def cut_one_way(self, source: Member, target: Member) -> None:
        """By port, since TCP needs packets in both directions: the target's connections to the source keep working."""
        self.drop(source, target, "ipproto", "tcp", "dport", str(PEER_PORT))

    def heal(self) -> None:
        while self._rules:
            run("ip", "rule", "delete", *self._rules.pop())

    def wait(self, condition: Callable[[], Any], what: str, interval_s: float = 0.1) -> Any:
        """The first true value of the condition. Fails at once if a member has ended without a reason."""
        def attempt() -> Any:
            for member in self.members:
                if member.process and not member.is_running() and not member.may_exit:
                    raise Failure(f"{member.name} ended with status {member.process.returncode}:\n{member.log_tail(8)}")
            return condition()

        try:
            return wait_until(attempt, READY_S, what, interval_s)
        except TimeoutError as error:
            errors = "".join(f"\n    {member.name}: {member.last_error}" for member in self.members if member.last_error)
            raise Failure(f"{error}{errors}") from None

    def wait_serving(self, members: Iterable[Member]) -> None:
        for member in members:
            self.wait(lambda: member.ask("Range", key=b"-"), f"a linearizable read on {member.name}")

    def dispose(self, keep_data: bool) -> None:
        with contextlib.ExitStack() as stack:
            for member in self.members:
                stack.callback(member.dispose, keep_data)
            for member in self.members:
                member.kill()
            self.heal()
