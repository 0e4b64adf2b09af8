"""Members whose wall clocks differ."""
import os
import re
import struct

from harness.api import Client
from harness.processes import Cluster, is_etcd

from .damage import read, wait_said
from .members import try_call
from .scenario import SLOW, Skip, scenario


@scenario
def clock_drift_is_reported_and_logins_work(server: str) -> None:
    """One member is behind and one ahead, each by more than a token lasts."""
    library = os.environ.get("KEELSON_SKEW_LIBRARY")
    if not library or is_etcd(server):
        raise Skip("needs the library that shifts the clock of a C program")
    with Cluster(server, 3, ["--bcrypt-cost=4"], start=False) as c:
        late, right, _ = c.nodes
        for node, seconds in zip(c.nodes, (-600, 0, 600)):
            with open(path := f"{c.folder}/{node.name}.skew", "wb") as file:
                file.write(struct.pack("qq", seconds, 0))
            node.environment = {"LD_PRELOAD": library, "KEELSON_SKEW": path,
                                "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0".lstrip(":")}
        c.start()
        for node in c.nodes:
            wait_said(node, "prober found high clock drift", 2)
        late_id = try_call(late, "Status").header.member_id
        drift = re.findall(rf'"remote-peer-id":"0*{late_id:x}","clock-drift":"(.*?)s"', read(right.log_path).decode())
        assert round(float(drift[0]), -2) == -600, drift
        try_call(right, "UserAdd", name="root", password="r")
        try_call(right, "UserGrantRole", user="root", role="root")
        try_call(right, "AuthEnable")
        tokens = [try_call(node, "Authenticate", name="root", password="r").token for node in c.nodes]
        for node in c.nodes:
            with Client(node.endpoint) as client:
                for token in tokens:
                    client.metadata = (("token", token),)
                    client.call("Range", key=b"k", timeout_s=10 * SLOW)
