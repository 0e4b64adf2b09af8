"""IPv6-only and dual-stack clusters, and machines without IPv6."""
import sys
from typing import Any

from cluster.cluster import ADMIN, Cluster, condition, eventually, in_url, join_line, keelson, refused, until
from cluster.machines import Machine
from cluster.scene import IMAGE, LARGE
from cluster.situations_readme import INIT, check_traffic, with_fix
from cluster.surroundings import variables

VIRTUAL, BALANCED, ROUTER = "2001:db8:81::100", "2001:db8:81::200", "2001:db8:81::1"
OUTSIDE = {4: "192.168.83.2", 6: "2001:db8:83::2"}
APPLICATION = """---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "%s", ports: [{containerPort: 80, hostPort: 81}],
  env: [{name: HOSTS, valueFrom: {fieldRef: {fieldPath: status.hostIPs}}}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, ipFamilyPolicy: PreferDualStack,
 selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}}
""" % IMAGE
POLICY = """---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {},
 ingress: [{from: [{podSelector: {}}]}]}}
"""
# A router advertisement without options, valid for 9000 s.
ADVERTISE = """import socket
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
s.sendto(bytes.fromhex("86000000 40002328") + bytes(8), ("ff02::1", 0, 0, socket.if_nametoindex("lan0")))
"""


def address(machine: Machine, family: int) -> str:
    return variables(machine.lan_address)["six" if family == 6 else "lan"]


def families_of(addresses: list[str]) -> tuple[int, ...]:
    return tuple(6 if ":" in each else 4 for each in addresses)


def set_six(machine: Machine, setting: str, value: int) -> None:
    machine.sh(f"echo {value} >/proc/sys/net/ipv6/conf/{setting}")


def learn_route(c: Cluster, machine: Machine) -> None:
    def check() -> None:
        c.lab.run(sys.executable, "-c", ADVERTISE)
        assert "proto ra" in machine.inspect("ip", "-6", "route", "show", "default")
    machine.inspect("ip", "-6", "route", "delete", "default")
    eventually(check)


def add_temporary_address(machine: Machine) -> str:
    def source() -> str:
        return machine.inspect("ip", "route", "get", OUTSIDE[6]).split(" src ")[1].split()[0]
    set_six(machine, "eth0/use_tempaddr", 2)
    machine.inspect("ip", "address", "change", f"{address(machine, 6)}/64", "dev", "eth0", "nodad", "mngtmpaddr")
    until(lambda: source() != address(machine, 6), "the kernel to prefer a temporary address")
    return source()


def serves(c: Cluster, host: str, port: int) -> bool:
    try:
        with c.lab.connect(host, port, 3) as connection:
            connection.sendall(b"GET /large HTTP/1.0\r\n\r\n")
            return len(connection.makefile("rb").read()) > LARGE
    except OSError:
        return False


def node_addresses(c: Cluster, machine: Machine) -> list[str]:
    return [each["address"] for each in c.nodes()[machine.name]["status"]["addresses"] if each["type"] == "InternalIP"]


def check_pods(c: Cluster, *families: int) -> None:
    """Everything has addresses of these families in this order, and each pod reaches them all and a host outside."""
    pods: dict[str, Any] = {pod["spec"].get("nodeName"): pod for pod in c.get("/api/v1/namespaces/default/pods")["items"]}
    assert all(each.name in pods and condition(pods[each.name], "Ready")["status"] == "True" for each in c.members), pods
    service = c.get("/api/v1/namespaces/default/services/web")["spec"]["clusterIPs"]
    assert families_of(service) == families, service
    hosts = ["web", *service, *(each["ip"] for pod in pods.values() for each in pod["status"]["podIPs"])]
    script = "; ".join(["echo $HOSTS", *(f"timeout 5 wget -qO- 'http://{in_url(host)}/large' | wc -c" for host in hosts),
                        *(f"ping -c1 -W5 {OUTSIDE[family]} >&2" for family in families)])
    for machine in c.members:
        pod, own = pods[machine.name], [address(machine, family) for family in families]
        assert node_addresses(c, machine) == [each["ip"] for each in pod["status"]["hostIPs"]] == own, pod["status"]
        assert families_of([each["ip"] for each in pod["status"]["podIPs"]]) == families, pod["status"]
        said = c.kubectl("exec", pod["metadata"]["name"], "--", "sh", "-ec", script).split()
        assert said == [",".join(own), *[str(LARGE)] * len(hosts)], f"on {machine}: {hosts}: {said}"


def check_cluster(c: Cluster, *families: int, ports: tuple[int, ...] = (80, 81, 30080)) -> None:
    def check_ports() -> None:
        for host in (address(machine, family) for machine in c.members for family in families):
            for port in ports:
                assert all(serves(c, host, port) for _ in range(6)), f"port {port} of {host}"
    c.apply(APPLICATION)
    eventually(lambda: check_pods(c, *families))
    eventually(check_ports)


def check_doctor(c: Cluster) -> None:
    for machine in c.members:
        eventually(lambda: keelson(machine, "doctor"))


def check_refusals(machine: Machine, temporary: str) -> None:
    pods = "--pod-cidr=fd00:1::/56"
    machine.inspect("ip", "route", "add", "fd00:2::/64", "via", ROUTER)
    for cause, *flags in (("same IP families", pods, "--service-cidr=10.96.0.0/16"),
                          ("same order", f"{pods},10.1.0.0/16", "--service-cidr=10.96.0.0/16,fd00:3::/112"),
                          ("IPv6 twice", f"{pods},fd00:3::/56"),
                          ("108 to 124", "--service-cidr=fd00:3::/64"),
                          ("did you mean fd00:1::/56", "--pod-cidr=fd00:1::1/56"),
                          ("cannot be routed", "--pod-cidr=fe80::/56"),
                          ("route to fd00:2::/64 on eth0", "--pod-cidr=10.1.0.0/16,fd00:2::/56"),
                          ("other machines can reach", "--address=fe80::1"),
                          ("temporary", f"--address={temporary}"),
                          ("no interface", f"--address={machine.lan_address},2001:db8::1"),
                          ("only IPv6 ranges", pods, f"--address={machine.lan_address}"),
                          ("needs an MTU of 1350", pods, "--mtu=1349"),
                          ("only IPv4 ranges", f"--virtual-address={VIRTUAL}")):
        refused(machine, cause, *INIT, *flags)
    refused(machine, "optional port", "join", f"[{ROUTER}")


def case_short_dual_stack(c: Cluster) -> None:
    """With IPv6 first, so that the members talk as in an IPv6-only cluster."""
    server, worker = (c.new_machine(name, i, surroundings=("dual-stack",)) for i, name in enumerate(("s1", "w1")))
    check_refusals(server, add_temporary_address(server))
    learn_route(c, server)
    server.write("/etc/keelson/config.yaml", "podCIDR: [FD00:0:01::/56, 10.1.0.0/16]")
    refused(server, "another machine has", *INIT, f"--virtual-address={ROUTER}")
    set_six(server, "default/disable_ipv6", 1)
    printed = with_fix(server, True, *INIT, f"--virtual-address={VIRTUAL}",
                       f"--extra-config=controller-manager.load-balancer-ip-ranges={BALANCED}-{BALANCED},192.168.81.200/32")
    assert "proto ra" in server.inspect("ip", "-6", "route", "show", "default"), "forwarding has cost the default route"
    assert f"https://[{VIRTUAL}]:6443" in server.run("cat", ADMIN)
    c.servers, c.endpoint = [server], VIRTUAL
    c.fetch_credentials()
    c.apply(APPLICATION)
    until(lambda: serves(c, BALANCED, 80), "an answer at the load balancer's address")
    set_six(worker, "eth0/mtu", 1492)  # as a router's advertisement would
    c.join(worker, join_line(printed, server=False))
    check_cluster(c, 6, 4, ports=(81, 30080))
    assert "mtu 1422" in worker.inspect("ip", "link", "show", "cni0")


def case_families_ipv6_servers(c: Cluster) -> None:
    first, *others = (c.new_machine(name, surroundings=("ipv6-only",)) for name in ("s1", "s2", "s3"))
    refused(first, "no lasting IPv4 address", *INIT, "--pod-cidr=10.244.0.0/16")
    printed = c.found(first, *INIT, f"--virtual-address={VIRTUAL}")
    for machine in others:
        add_temporary_address(machine)
        c.join(machine, join_line(printed, server=True))
    c.endpoint = VIRTUAL
    check_cluster(c, 6)
    eventually(c.check_healthy)
    check_doctor(c)
    c.apply(POLICY)
    until(lambda: not serves(c, first.address, 81), "the policy to keep the client out")
    check_pods(c, 6)
    assert VIRTUAL in first.inspect("ip", "address")
    c.lab.run("ip", "neighbor", "change", VIRTUAL, "dev", "lan0", "nud", "stale")
    first.power_off()
    until(lambda: any(each.sh("cat /sys/class/net/eth0/address").strip() in c.lab.run("ip", "neighbor", "show", VIRTUAL)
                      for each in others), "the router to hear of the new holder without asking")
    eventually(c.nodes)


def case_families_ipv6_restore(c: Cluster) -> None:
    old, new = c.new_machine("s1", surroundings=("ipv6-only",)), c.new_machine("s2", surroundings=("dual-stack",))
    assert "warning: pods will resolve only" in new.ask("keelson", *INIT, "--pod-cidr=2001:db8:81::/56").stderr
    routes = old.inspect("ip", "-6", "route")
    c.found(old, *INIT)
    check_cluster(c, 6)
    keelson(old, "backup", "/root/backup")
    keelson(old, "reset")
    assert old.inspect("ip", "-6", "route") == routes and not old.inspect("nft", "list", "ruleset")
    new.copy_in(f"{old.disk}/root/backup", "/root/backup")
    keelson(new, "restore", "/root/backup")
    keelson(new, "remove", "s1")
    c.servers, c.endpoint = [new], address(new, 6)
    c.fetch_credentials()
    check_cluster(c, 6)


def case_families_ipv6_modes(c: Cluster) -> None:
    server, worker = (c.new_machine(name, surroundings=("ipv6-only",)) for name in ("s1", "w1"))
    c.build(server, [worker], *INIT, "--pod-network=routes")
    for mode in ("routes", "vxlan", "auto"):
        keelson(server, "init", f"--pod-network={mode}")
        way = "keelson-vxlan" if mode == "vxlan" else f"via {server.address}"
        until(lambda: way in worker.inspect("ip", "route", "get", "fd00:10:244::2"), f"the route of {mode}")
        check_cluster(c, 6)
    worker.inspect("ip", "link", "set", "eth0", "mtu", "1300")
    until(lambda: c.nodes()["w1"]["metadata"]["annotations"]["keelson.io/mtu"] == "1300", "the worker's MTU")
    refused(server, "the node w1 is 1300", "init", "--pod-network=vxlan")


def case_families_ipv4_first(c: Cluster) -> None:
    server, worker = (c.new_machine(name, i, surroundings=("dual-stack",)) for i, name in enumerate(("s1", "w1")))
    words = join_line(c.found(server, *INIT, f"--address={server.address},{address(server, 6)}"), server=False)
    c.join(worker, ["join", f"https://[{address(server, 6)}]:6443", *words[2:]])
    check_cluster(c, 4, 6)
    check_doctor(c)
    worker.inspect("ip", "address", "add", "2001:db8:82::77/64", "dev", "eth0", "nodad")
    worker.inspect("ip", "address", "delete", f"{address(worker, 6)}/64", "dev", "eth0")
    until(lambda: node_addresses(c, worker) == [worker.address, "2001:db8:82::77"], "the node's new address")
    until(lambda: serves(c, "2001:db8:82::77", 80), "the load balancer to follow")
    assert "refused" in server.ask("timeout", "20", "bash", "-c", ": </dev/tcp/::1/81").stderr, "a client of localhost would hang"


def case_families_small_mtu(c: Cluster) -> None:
    """The tunnel leaves less than the 1280 bytes that IPv6 needs."""
    server, worker = (c.new_machine(name, surroundings=("dual-stack", "small-mtu")) for name in ("s1", "w1"))
    c.build(server, [worker], *INIT, "--pod-cidr=10.1.0.0/16,fd00:1::/56")
    check_cluster(c, 4, 6)
    check_doctor(c)


def case_families_behind_nat(c: Cluster) -> None:
    server, worker = (c.new_machine(name, i, surroundings=("dual-stack",)) for i, name in enumerate(("s1", "w1")))
    printed = keelson(server, *INIT, "--pod-cidr=fd00:1::/56,10.1.0.0/16")
    keelson(worker, *join_line(printed, server=False), "--behind-nat=true")
    c.servers, c.workers = [server], [worker]
    c.fetch_credentials()
    assert node_addresses(c, worker) == ["fd00:1:0:1::1", "10.1.1.1"]
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))
    check_doctor(c)


def case_families_ipv6_disabled(c: Cluster) -> None:
    server, worker = c.new_machine("s1"), c.new_machine("w1", 1)
    for machine in (server, worker):
        set_six(machine, "all/disable_ipv6", 1)
    refused(server, "no lasting IPv6 address", *INIT, "--pod-cidr=10.1.0.0/16,fd00:1::/56")
    c.build(server, [worker], *INIT)
    check_cluster(c, 4)
    check_doctor(c)
