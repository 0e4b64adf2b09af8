"""Workers behind NAT, which reach the servers but cannot be reached."""
import contextlib
import functools
import pathlib
import re
import ssl
import struct
import subprocess
from typing import Any

from cluster import residue
from cluster.cluster import DATA, Cluster, condition, eventually, join_line, keelson, refused, try_keelson, until
from cluster.machines import STEP_S, Machine
from cluster.processes import processes
from cluster.scene import IMAGE, LARGE
from cluster.situations_readme import APPLICATION, INIT, check_traffic, paste_fix, with_fix

NAT = ("nat",)
PORT, ROUTES = 6445, 2
PODS = "/api/v1/namespaces/default/pods"


def tunnels(machine: Machine) -> list[int]:
    return [each.pid for each in processes(machine) if "run-tunnel" in each.arguments]


def is_without_tunnel(machine: Machine) -> bool:
    return not tunnels(machine) and "keelson-nat" not in machine.inspect("ip", "link")


def pod_on(c: Cluster, machine: Machine) -> Any:
    found = [pod for pod in c.get(PODS)["items"] if pod["spec"].get("nodeName") == machine.name and "podIP" in pod["status"]]
    assert found, f"no pod on {machine}"
    return found[0]


def check_reached(c: Cluster, machine: Machine, *others: Machine) -> None:
    """Logs and usage through each running server, and fragmented packets to the pods of `others`."""
    name = pod_on(c, machine)["metadata"]["name"]
    for server in (each for each in c.servers if each.init):
        assert c.request(f"{PODS}/{name}/log", server.address) == (200, b"started\n"), server
        assert c.get(f"/apis/metrics.k8s.io/v1beta1/nodes/{machine}", server.address)["usage"]["memory"]
    pings = [f"ping -c1 -W5 -s20000 {each['ip']}" for other in others for each in pod_on(c, other)["status"]["podIPs"]]
    c.kubectl("exec", name, "--", "sh", "-ec", "; ".join(pings))


def is_admitted(c: Cluster, pair: str) -> bool:
    """Whether a server sends its routes to the holder of this certificate and key."""
    tls, path = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), pathlib.Path(c.lab.folder, "pair.pem")
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    path.write_text(pair, encoding="ascii")
    tls.load_cert_chain(path)
    with c.lab.connect(c.server.address, PORT, STEP_S) as plain, contextlib.suppress(ssl.SSLError, ConnectionError):
        with tls.wrap_socket(plain) as connection:
            while head := connection.recv(4):
                if struct.unpack(">B3x", head) == (ROUTES,):
                    return True
    return False


def start(c: Cluster, *flags: str, around: tuple[str, ...] = ()) -> tuple[Machine, Machine]:
    server, worker = c.new_machine("s1", surroundings=around), c.new_machine("w1", surroundings=around or NAT)
    c.join(worker, [*join_line(c.found(server, *INIT, *flags), server=False), *(["--behind-nat"] if around else [])])
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))
    return server, worker


def case_short_nat(c: Cluster) -> None:
    server, worker = c.new_machine("s1"), c.new_machine("w1", surroundings=NAT)
    fresh = residue.state(worker)
    printed = c.found(server, *INIT)
    refused(worker, "behind NAT.*sees it at 192.168.84.1.*as a worker", *join_line(printed, server=True))
    refused(worker, "only a worker", *join_line(printed, server=True), "--behind-nat")
    assert is_without_tunnel(server)
    c.join(worker, join_line(printed, server=False))
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))
    eventually(lambda: check_reached(c, worker, server))
    for machine in c.members:
        status = machine.run("cat", f"/proc/{tunnels(machine)[0]}/status")
        assert re.search(r"^Uid:(\t65534){4}$.*^CapPrm:\t0+$.*^Seccomp:\t2$", status, re.M | re.S), status
    balancer = c.get("/api/v1/namespaces/default/services/web")["status"]["loadBalancer"]
    assert [each["ip"] for each in balancer["ingress"]] == [server.address], balancer
    assert not is_admitted(c, server.run("cat", f"{DATA}/pki/admin.pem"))
    keelson(worker, "reset")
    eventually(lambda: residue.check_unchanged(worker, fresh))
    until(lambda: is_without_tunnel(server), "the end of the server's tunnel")


def case_nat_streams_and_repairs(c: Cluster) -> None:
    server, worker = start(c)
    name = pod_on(c, worker)["metadata"]["name"]
    with subprocess.Popen([*c.kubectl.command, "port-forward", "--address=192.168.83.2", name, "8080:80"],
                          stdout=subprocess.PIPE) as forward:
        try:
            assert forward.stdout and forward.stdout.readline()
            with c.lab.connect("192.168.83.2", 8080, STEP_S) as connection:
                connection.sendall(b"GET /large HTTP/1.0\r\n\r\n")
                assert len(connection.makefile("rb").read(LARGE)) == LARGE
        finally:
            forward.kill()
    assert "got it" in c.kubectl("run", "attached", "--rm", "--stdin", "--restart=Never", f"--image={IMAGE}",
                                 '--overrides={"spec": {"nodeName": "w1"}}', "--", "sh", "-c", "read x; echo got $x", stdin="it\n")

    # The NAT gets another address, and silently drops the connections that it had.
    c.lab.run("nft", "insert rule ip home out ip saddr 172.20.0.0/16 oif != nat snat to 192.168.84.2;"
                     "insert rule ip home in ct reply ip daddr 192.168.84.1 drop")
    c.kubectl("delete", "pod", name)
    eventually(lambda: check_traffic(c))

    before = tunnels(worker)
    keelson(server, "certs", "rotate-ca")
    c.fetch_credentials()
    eventually(lambda: check_reached(c, worker, server))
    assert tunnels(worker) != before
    worker.inspect("ip", "link", "delete", "keelson-nat")
    eventually(lambda: check_reached(c, worker, server))
    server.run("systemctl", "stop", "keelson-tunnel")
    until(lambda: "does not reach the server s1" in try_keelson(worker, "doctor").stdout, "the finding")


def case_nat_relays_and_loses_servers(c: Cluster) -> None:
    """w2 has the private address of w1, and is later a worker that can be reached."""
    _, first = start(c)
    for name in "s2", "s3":
        c.join(c.new_machine(name), c.invitation(server=True))
    second = c.new_machine("w2", 1)
    second.inspect("ip", "address", "add", f"{first.address}/32", "dev", "eth0")
    second.write("/etc/keelson/config.yaml", f"{{address: {first.address}, behindNAT: true}}")
    c.join(second, c.invitation(server=False))
    eventually(lambda: check_traffic(c))
    keelson(second, "join", c.server.address, "--behind-nat=false", f"--address={second.address}")
    assert "keelson.io/behind-nat" not in c.nodes()["w2"]["metadata"]["labels"]
    eventually(lambda: check_traffic(c))
    for server in c.servers:
        server.power_off()
        eventually(functools.partial(check_reached, c, first, second))
        server.boot()
    eventually(c.check_healthy)


def case_nat_removed_worker(c: Cluster) -> None:
    """Its certificate stays useless when another machine takes its name."""
    server, worker = start(c, "--extra-config=controller-manager.node-monitor-grace-period=20s")
    pair = worker.run("cat", f"{DATA}/pki/node.pem")
    worker.power_off()
    assert is_admitted(c, pair)
    until(lambda: condition(c.nodes()["w1"], "Ready")["status"] != "True", "w1 to be missed")
    keelson(server, "remove", "w1")
    keelson(c.new_machine("w2", surroundings=NAT), *c.invitation(server=False), "--name=w1")
    assert not is_admitted(c, pair)


def case_nat_server_with_firewall(c: Cluster) -> None:
    server, worker = c.new_machine("s1", surroundings=("ufw",)), c.new_machine("w1", surroundings=NAT)
    with_fix(server, True, *INIT)
    words = join_line(c.found(server, *INIT), server=False)
    refused(worker, "keelson doctor on s1", *words)
    paste_fix(server, try_keelson(server, "doctor").stdout)
    c.join(worker, words)
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))


def case_nat_without_systemd(c: Cluster) -> None:
    server, worker = c.new_machine("s1", init="busybox"), c.new_machine("w1", surroundings=NAT, init="busybox")
    c.join(worker, join_line(c.found(server, *INIT), server=False))
    c.apply(APPLICATION)
    eventually(lambda: check_reached(c, worker, server))
    keelson(worker, "reset")
    until(lambda: is_without_tunnel(server) and is_without_tunnel(worker), "the end of the tunnel")


def case_nat_is_not_a_load_balancer(c: Cluster) -> None:
    server, worker = c.new_machine("s1"), c.new_machine("w1", 1)
    words = join_line(c.found(server, *INIT), server=False)
    c.lab.run("nft", "table ip balancer { chain in { type nat hook prerouting priority 0; "
                     f"ip daddr 192.168.85.1 dnat to {server.address}; }}; "
                     "chain out { type nat hook postrouting priority 0; ct status dnat masquerade; }; }")
    c.join(worker, [word.replace(server.address, "192.168.85.1") for word in words])
    assert is_without_tunnel(worker)


def case_nat_forced_with_both_families(c: Cluster) -> None:
    server, worker = start(c, "--pod-cidr=10.244.0.0/16,fd00:10:244::/56", "--service-cidr=10.96.0.0/16,fd00:10:96::/112",
                           around=("dual-stack",))
    assert "keelson-nat" in server.inspect("ip", "route", "get", pod_on(c, worker)["status"]["podIPs"][1]["ip"])
    eventually(lambda: check_reached(c, worker, server))
    keelson(worker, "doctor")


def case_nat_forced_with_ipv6_only(c: Cluster) -> None:
    server, worker = start(c, around=("ipv6-only",))
    eventually(lambda: check_reached(c, worker, server))
    keelson(worker, "doctor")
