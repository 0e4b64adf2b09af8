"""A repair that has to wait: what the member answers meanwhile, and copies that find no disk space."""
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator

from harness.api import Client
from harness.processes import READY_S, Cluster, Node, free_ports, is_etcd

from .damage import said, store_file, wait_said, zero
from .disks import grow_disk, small_disk
from .manual import FLAGS
from .members import try_call
from .repairs import REPAIRED, WAITING, check_whole, cluster_with_needle, damage_while_running, follower_of, stop_in_order
from .scenario import Skip, scenario


def page(port: int, path: str, method: str = "GET") -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=READY_S)) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def check_alive_but_not_ready(port: int) -> None:
    assert page(port, "/livez") == (200, "ok\n")
    status, text = page(port, "/metrics")
    assert status == 200 and "\nkvstore_repairing 1\n" in text and "\nprocess_resident_memory_bytes " in text, text
    status, text = page(port, "/readyz")
    assert status == 503 and (reason := re.search("REPAIRING:.+", text)), text
    status, text = page(port, "/health")
    assert status == 503 and json.loads(text) == {"health": "false", "reason": reason[0]}, text
    assert page(port, "/v3/kv/range", "POST")[0] == 503


@scenario
def probes_are_answered_during_a_repair(server: str) -> None:
    """After damage at run time and at the start. Clients with several endpoints send no write to that member."""
    with cluster_with_needle(server, 3, 0, "--election-timeout=1000") as c:
        node, metrics_port = follower_of(c), free_ports(1)[0]
        node.stop()
        node.flags.append(f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}")
        node.start()
        node.wait_ready()
        os.mkdir(obstacle := f"{node.data_dir}/store/repair.part")
        damage_while_running(node)
        wait_said(node, WAITING)
        for port in (node.client_port, metrics_port):
            check_alive_but_not_ready(port)
        stop_in_order(node)
        waits = said(node, WAITING)
        node.start()
        wait_said(node, WAITING, waits + 1)
        for port in (node.client_port, metrics_port):
            check_alive_but_not_ready(port)
        subprocess.run([f"{os.path.dirname(server)}/kvctl", f"--endpoints={node.endpoint},{','.join(c.endpoints)}",
                        "--dial-timeout=30s", "--command-timeout=30s", "put", "k", "v"], check=True, stdout=subprocess.DEVNULL)
        os.rmdir(obstacle)
        check_whole(c, node)
        assert "\nkvstore_repairing 0\n" in page(metrics_port, "/metrics")[1]


@contextlib.contextmanager
def store_on_small_disk(node: Node, megabytes: int) -> Iterator[str]:
    with small_disk(folder := f"{node.data_dir}/store", megabytes):
        yield folder
        stop_in_order(node)  # while it has its disk


def leave_two_megabytes(folder: str) -> None:
    grow_disk(folder, (shutil.disk_usage(folder).used >> 20) + 2)


@scenario
def copies_wait_for_disk_space(server: str) -> None:
    """A snapshot for a new member, with no room at the sender and then at the receiver; then a copy for a repair."""
    if os.geteuid() != 0 or is_etcd(server):
        raise Skip("needs root to mount small file systems, and our own messages")
    with Cluster(server, 1, FLAGS, start=False) as c, store_on_small_disk(donor := c.nodes[0], 64) as donors_disk:
        c.start()
        for i in range(4):
            try_call(donor, "Put", key=b"big/%d" % i, value=bytes(1000000))
        with Client(donor.endpoint) as client:
            client.snapshot()  # makes it write its store
        leave_two_megabytes(donors_disk)
        node = c.add_node()
        try_call(donor, "MemberAdd", peerURLs=[node.peer_url])
        with store_on_small_disk(node, 2) as disk:
            node.start()
            wait_said(donor, '"disk":"sender","retry-in-ms":2000')
            assert said(donor, "no disk space for a copy of the store") and not said(donor, "failed to create a snapshot")
            grow_disk(donors_disk, 64)
            wait_said(donor, '"disk":"receiver"')
            assert said(donor, '"retry-in-ms":4000') and not said(node, "receiving database snapshot")
            grow_disk(disk, 64)
            node.wait_ready()

            node.stop()
            zero(store_file(node))
            leave_two_megabytes(donors_disk)
            node.start()
            wait_said(node, "it has no disk space for a copy of its store")
            assert not said(donor, "copying the store")
            grow_disk(donors_disk, 64)
            wait_said(node, REPAIRED)
            node.wait_ready()
