"""The README's commands in each surrounding. They give a working cluster, or stop with a fix that works as it is printed."""
import functools
import re
import shlex

from cluster.cluster import Cluster, condition, eventually, in_url, join_line, keelson, refused, try_keelson
from cluster.machines import Machine
from cluster.scene import IMAGE, LARGE

INIT = ("init", "--disable=ingress")  # its image comes from a registry
APPLICATION = f"""---
{{apiVersion: apps/v1, kind: DaemonSet, metadata: {{name: web}}, spec: {{selector: {{matchLabels: {{app: web}}}},
 template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: c, image: "{IMAGE}"}}]}}}}}}}}
---
{{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {{type: LoadBalancer,
 selector: {{app: web}}, ports: [{{port: 80}}]}}}}
"""


def paste_fix(machine: Machine, output: str) -> str:
    commands = re.findall(r"^  \$ (.+)$", output, re.M)
    assert commands, f"no fix was printed on {machine}:\n{output}"
    return machine.sh("\n".join(commands))


def with_fix(machine: Machine, stops: bool, *words: str) -> str:
    if stops:
        done = try_keelson(machine, *words)
        assert done.returncode == 1, f"keelson {shlex.join(words)} did not stop:\n{done.stdout}{done.stderr}"
        paste_fix(machine, done.stdout + done.stderr)
    return keelson(machine, *words)


def check_traffic(c: Cluster) -> None:
    pods = c.get("/api/v1/namespaces/default/pods")["items"]
    assert [condition(pod, "Ready")["status"] for pod in pods] == ["True"] * len(c.members), [pod["status"] for pod in pods]
    hosts = ["web", *(in_url(each["ip"]) for pod in pods for each in pod["status"]["podIPs"])]
    script = "; ".join(f"timeout 10 wget -qO- 'http://{host}/large' | wc -c" for host in hosts)
    for name in (pod["metadata"]["name"] for pod in pods):
        sizes = c.kubectl("exec", name, "--", "sh", "-c", script).split()
        assert sizes == [str(LARGE)] * len(hosts), f"from {name}: {dict(zip(hosts, sizes))}"
        assert c.request(f"/api/v1/namespaces/default/pods/{name}/log") == (200, b"started\n")
    for _ in range(8):  # so that both pods answer
        with c.lab.connect(c.server.address, 80, 10) as connection:
            connection.sendall(b"GET /large HTTP/1.0\r\n\r\n")
            assert len(connection.makefile("rb").read()) > LARGE


def check_works(c: Cluster, server: Machine, worker: Machine, reboots: bool = True) -> None:
    c.servers, c.workers = [server], [worker]
    c.fetch_credentials()
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))
    for machine in c.members:
        keelson(machine, "status")
        keelson(machine, "doctor")
    if reboots:
        for action in (Machine.power_off, Machine.boot):
            for machine in c.members:
                action(machine)
        eventually(lambda: check_traffic(c))
        for machine in c.members:
            eventually(functools.partial(keelson, machine, "doctor"))


def follow(c: Cluster, surrounding: str, *flags: str, stops: bool = False) -> None:
    server = c.new_machine("s1", surroundings=() if surrounding == "nat" else (surrounding,))
    worker = c.new_machine("w1", surroundings=(surrounding,))
    printed = with_fix(server, stops, *INIT, *flags)
    with_fix(worker, stops, *join_line(printed, server=False))
    check_works(c, server, worker)


def case_readme_ufw(c: Cluster) -> None:
    follow(c, "ufw", stops=True)


def case_readme_firewalld(c: Cluster) -> None:
    follow(c, "firewalld", stops=True)


def case_readme_address_filter(c: Cluster) -> None:
    follow(c, "address-filter")


def case_readme_two_cards(c: Cluster) -> None:
    server, worker = (c.new_machine(name, surroundings=("two-cards",)) for name in ("s1", "w1"))
    printed = keelson(server, *INIT)
    refused(worker, "own address.*keelson init --address", *join_line(printed, server=False))
    keelson(worker, *join_line(paste_fix(server, printed), server=False))
    check_works(c, server, worker)


def case_readme_nat(c: Cluster) -> None:
    follow(c, "nat")


def case_readme_late_vpn(c: Cluster) -> None:
    follow(c, "late-vpn", "--address=100.64.81.11")


def case_readme_vanishing_vpn(c: Cluster) -> None:
    server, worker = (c.new_machine(name, surroundings=("vpn",)) for name in ("s1", "w1"))
    keelson(worker, *join_line(keelson(server, *INIT, f"--address={server.address}"), server=False))
    check_works(c, server, worker, reboots=False)
    for machine in c.members:
        machine.stop_vpn()
        refused(machine, "vpn0", "sync")
        assert f"lost its address {machine.address} on vpn0" in try_keelson(machine, "doctor").stdout
        machine.start_vpn()
    eventually(lambda: check_traffic(c))
    eventually(c.check_healthy)


def case_readme_small_mtu(c: Cluster) -> None:
    follow(c, "small-mtu")


def case_readme_no_gateway(c: Cluster) -> None:
    follow(c, "no-gateway")


def case_readme_ipv6_only(c: Cluster) -> None:
    follow(c, "ipv6-only")


def case_readme_dual_stack(c: Cluster) -> None:
    follow(c, "dual-stack", "--pod-cidr=10.244.0.0/16,fd00:10:244::/56", "--service-cidr=10.96.0.0/16,fd00:10:96::/112")


def case_readme_http_proxy(c: Cluster) -> None:
    follow(c, "http-proxy")
