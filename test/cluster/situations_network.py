"""The pod network's mode and MTU, firewalls, a missing default route, a full pod range, and HTTP proxies."""
import json
import pathlib
import re
import ssl
from typing import Any

from cluster.cluster import DATA, Cluster, condition, eventually, join_line, keelson, refused, try_keelson, until
from cluster.machines import Machine, execute
from cluster.processes import process, processes
from cluster.scene import IMAGE
from cluster.situations_readme import APPLICATION, INIT, check_traffic, paste_fix, with_fix
from node.registry import Registry

CLIENT = "192.168.83.2"
PASSWORD = "pa55-word"
DUAL = ("--pod-cidr=10.244.0.0/16,fd00:10:244::/56", "--service-cidr=10.96.0.0/16,fd00:10:96::/112")
NFTABLES = """flush ruleset
table inet wall {
    chain in { type filter hook input priority 0; policy drop
        iif lo accept; ct state vmap { established: accept, related: accept, invalid: drop }; tcp dport { 22, 80-90 } accept; }
    chain through { type filter hook forward priority 0; policy drop; }
}
"""
IPTABLES = """*filter
:INPUT DROP [0:0]
:FORWARD DROP [0:0]
-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT
-A INPUT -i lo -j ACCEPT
-A INPUT -j REJECT
COMMIT
"""


def pods(c: Cluster) -> list[Any]:
    return list(c.get("/api/v1/namespaces/default/pods")["items"])


def containers(c: Cluster) -> set[tuple[int, int]]:
    return {(each.pid, each.started) for machine in c.members for each in processes(machine) if each.is_container}


def deploy(c: Cluster, server: Machine, *workers: Machine) -> None:
    c.servers, c.workers = [server], list(workers)
    c.fetch_credentials()
    c.apply(APPLICATION)
    eventually(lambda: check_traffic(c))


def expect_mtu(c: Cluster, mtu: int) -> None:
    """All pods and bridges have it, and larger datagrams pass between the pods."""
    def check() -> None:
        pings = "".join(f" && ping -c 1 -W 5 -s 4000 {pod['status']['podIP']} >/dev/null" for pod in pods(c))
        for machine in c.members:
            assert int(machine.run("cat", "/sys/class/net/cni0/mtu")) == mtu, f"the bridge of {machine}"
        for pod in pods(c):
            assert int(c.kubectl("exec", pod["metadata"]["name"], "--", "sh", "-c", f"cat /sys/class/net/eth0/mtu{pings}")) == mtu
    eventually(check)


def proxy_variables(machine: Machine, program: str = "containerd") -> dict[str, str]:
    environment = pathlib.Path(f"/proc/{machine.init}/root/proc/{process(machine, program).pid}/environ")
    return dict(re.findall(r"(\w+_proxy)=([^\0]+)", environment.read_text(encoding="utf-8"), re.I))


def with_variables(machine: Machine, variables: dict[str, str], *words: str) -> str:
    done = machine.ask("env", *map("=".join, variables.items()), "keelson", *words)
    assert done.returncode == 0 and PASSWORD not in done.stdout + done.stderr, done
    return done.stdout


def case_short_network(c: Cluster) -> None:
    """One server with ufw, a proxy, no gateway, and a pod range for one node."""
    server = c.new_machine("s1", surroundings=("ufw", "no-gateway"))
    rules = server.run("ufw", "show", "added")
    refused(server, r"\$ ufw allow from 10.244.0.0/16", *INIT)
    refused(server, "mtu: .* 576", *INIT, "--mtu=100")
    proxy = f"http://user:{PASSWORD}@127.0.0.1:9"
    printed = with_variables(server, {"https_proxy": proxy}, *INIT, "--open-firewall", "--pod-cidr=10.42.0.0/24",
                             "--http-proxy=127.0.0.1:8", "--no-proxy=registry.lab.test")
    assert "10.42.0.0/24 serves 1 node," in printed, printed
    assert proxy_variables(server) == {
        "HTTP_PROXY": "127.0.0.1:8", "HTTPS_PROXY": proxy,
        "NO_PROXY": f"localhost,127.0.0.0/8,::1,.svc,.cluster.local,10.42.0.0/24,10.96.0.0/16,s1,{server.address},"
                    "registry.lab.test"}
    worker = c.new_machine("w1")
    refused(worker, "pod range 10.42.0.0/24 is full", *join_line(printed, server=False))
    assert worker.ask("test", "-e", f"{DATA}/machine.json").returncode == 1
    deploy(c, server)
    server.run("bash", "-c", "</dev/tcp/10.96.0.1/443")
    expect_mtu(c, 1450)

    running = containers(c)
    printed = keelson(server, "init", "--pod-network=routes", "--mtu=1300")
    expect_mtu(c, 1300)
    assert containers(c) == running
    left = server.sh("ufw show added; nft list table ip pod-network; ls /sys/class/net")
    assert not re.search(r"\b8472\b|keelson-vxlan", left), (printed, left)  # a veth's name has random digits
    keelson(server, "reset")
    assert server.run("ufw", "show", "added") == rules and "10.96.0.0" not in server.inspect("ip", "route")


def case_network_mode_changes(c: Cluster) -> None:
    server, worker = c.new_machine("s1"), c.new_machine("w1")
    c.build(server, [worker], *INIT, "--pod-network=routes")
    deploy(c, server, worker)
    running = containers(c)
    for mode, mtu, device in (("vxlan", 1450, "keelson-vxlan"), ("auto", 1450, "eth0"), ("routes", 1500, "eth0")):
        def check(device: str = device) -> None:
            for machine in c.members:
                assert re.findall(r"dev (\S+)", machine.inspect("ip", "route", "show", "proto", "75")) == [device]

        keelson(server, "init", f"--pod-network={mode}")
        eventually(check)
        expect_mtu(c, mtu)
    assert not any("keelson-vxlan" in machine.inspect("ip", "link") for machine in c.members)
    until(lambda: "keelson.io/subnets" not in json.dumps(c.nodes()), "the removal of the annotation")
    worker.inspect("ip", "link", "set", "eth0", "mtu", "1400")
    expect_mtu(c, 1400)
    assert containers(c) == running


def case_network_drops_large_packets(c: Cluster) -> None:
    server, worker = c.new_machine("s1"), c.new_machine("w1")
    for machine in (server, worker):
        machine.inspect("ip", "link", "set", "eth0", "gso_max_segs", "1")
    c.lab.run("ip", "link", "set", "to-w1", "mtu", "1000")
    join = join_line(keelson(server, *INIT), server=False)
    refused(worker, "keelson init --mtu", *join)
    keelson(server, "init", "--mtu=1000")
    until(lambda: "maxseg" in server.run("nft", "list", "ruleset"), "the limit for segments")
    keelson(worker, *join)
    deploy(c, server, worker)
    expect_mtu(c, 950)


def case_network_default_route_comes_and_goes(c: Cluster) -> None:
    server = c.new_machine("s1", surroundings=("no-gateway",))
    server.write("/etc/resolv.conf", "")
    server.inspect("ip", "address", "add", "192.168.90.1/24", "dev", "eth0")
    refused(server, f"--address {server.address} or 192.168.90.1", *INIT)
    keelson(server, *INIT, f"--address={server.address}")
    server.inspect("ip", "route", "add", "default", "via", "192.168.81.1")
    until(lambda: "10.96.0.0" not in server.inspect("ip", "route"), "the removal of the route")
    server.inspect("ip", "route", "delete", "default")
    eventually(lambda: server.run("bash", "-c", "</dev/tcp/10.96.0.1/443 </dev/tcp/10.96.0.10/53"))


def case_firewall_opened_on_request(c: Cluster) -> None:
    """For both families. The rules survive a reload, and reset removes them, but not the user's."""
    server = c.new_machine("s1", surroundings=("firewalld", "dual-stack"))
    worker = c.new_machine("w1", surroundings=("ufw", "dual-stack"))
    server.sh("firewall-cmd --permanent --zone=work --add-interface=eth0;"
              "firewall-cmd --permanent --zone=work --add-port=6443/tcp; firewall-cmd --reload")
    worker.sh("ufw deny 8472; ufw default reject routed; ufw route deny to any")
    worker.write("/etc/keelson/config.yaml", "openFirewall: true\n")

    def rules() -> str:
        return server.sh("firewall-cmd --list-all-zones; firewall-cmd --permanent --list-all-zones") + worker.sh("ufw show added")

    before = rules()
    server.run("rm", "/usr/sbin/nft")  # firewalld does not depend on it
    c.build(server, [worker], *INIT, *DUAL, "--open-firewall")
    server.run("firewall-cmd", "--reload")
    worker.run("ufw", "reload")
    deploy(c, server, worker)
    for machine in (worker, server):
        keelson(machine, "reset")
    assert rules() == before


def case_firewall_with_narrow_rules(c: Cluster) -> None:
    """A single server needs no open port, and rules for single addresses or an interface are enough."""
    server, worker = c.new_machine("s1", surroundings=("ufw",)), c.new_machine("w1", surroundings=("firewalld",))
    server.sh("ufw allow from 10.244.0.0/16 to any port 6443 proto tcp")
    worker.sh("firewall-cmd --zone=trusted --add-interface=cni0 --add-interface=eth0")
    join = join_line(keelson(server, *INIT, "--pod-network=auto"), server=False)
    refused(worker, "that server.*--open-firewall", *join)
    server.sh("ufw allow from 192.168.80.0/21 to any port 6443 proto tcp")
    keelson(worker, *join)
    deploy(c, server, worker)
    for machine in c.members:
        keelson(machine, "status")
    with_fix(server, True, "init", "--pod-network=vxlan")
    eventually(lambda: apply_fix_of_status(worker))
    eventually(lambda: check_traffic(c))


def apply_fix_of_status(machine: Machine) -> None:
    done = try_keelson(machine, "status")
    assert done.returncode == 1 and "[firewall]" in done.stdout + done.stderr, done
    paste_fix(machine, done.stdout + done.stderr)


def case_firewall_of_plain_rules(c: Cluster) -> None:
    """The printed commands last over a reload. The policy of FORWARD, as Docker sets it, needs none."""
    server, worker = c.new_machine("s1"), c.new_machine("w1", surroundings=("ufw",))  # which brings iptables
    worker.sh("ufw disable")
    words = [*INIT, "--extra-config=kube-proxy.proxy-mode=nftables"]
    for machine, load, path, rules in ((server, "nft -f", "/etc/nftables.conf", NFTABLES),
                                       (worker, "iptables-restore", "/etc/iptables/rules.v4", IPTABLES)):
        machine.write(path, rules)
        machine.sh(f"{load} {path}")
        done = try_keelson(machine, *words, "--open-firewall")
        assert done.returncode == 1 and "FORWARD" not in done.stderr, done
        paste_fix(machine, done.stderr)
        machine.sh(f"{load} {path}")
        keelson(machine, *words)
        words = join_line(keelson(server, "token", "create"), server=False)
    deploy(c, server, worker)
    for _ in range(8):
        c.lab.connect(worker.address, 80, 10).close()


def case_http_proxy_pull(c: Cluster) -> None:
    """Through a proxy with a password, with and without systemd."""
    config, log, pair = (pathlib.Path(c.lab.folder, name) for name in ("strict.conf", "strict.log", "registry.pem"))
    server = c.new_machine("s1", surroundings=("http-proxy",))
    worker = c.new_machine("w1", surroundings=("http-proxy",), init="openrc")
    config.write_text(f'Listen 192.168.83.1\nPort 3129\nTimeout 600\nMaxClients 100\nBasicAuth user {PASSWORD}\nLogFile "{log}"\n',
                      encoding="ascii")
    c.lab.run("sh", "-c", 'tinyproxy -c "$0" >/dev/null 2>&1', str(config))
    execute(["openssl", "req", "-x509", "-newkey=ed25519", "-nodes", "-subj=/CN=registry", f"-keyout={pair}", f"-out={pair}"])
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(pair)
    with c.lab.as_client():
        registry = Registry(c.images[0], 5000, address=CLIENT)
    registry.socket = tls.wrap_socket(registry.socket, server_side=True)
    server.write("/etc/keelson/config.yaml",
                 json.dumps({"registries": {"configs": {f"{CLIENT}:5000": {"tls": {"insecure_skip_verify": True}}}}}))
    url = f"http://user:{PASSWORD}@192.168.83.1:3129"
    variables = {"HTTP_PROXY": url, "HTTPS_PROXY": url}
    with_variables(worker, variables, *join_line(keelson(server, *INIT), server=False))
    deploy(c, server, worker)
    running = containers(c)
    with_variables(server, variables, "init")  # replaces the proxy of root's shell
    with registry:
        for machine in c.members:
            c.kubectl("run", machine.name, f"--image={IMAGE.replace('lab.test', f'{CLIENT}:5000')}",
                      f"--overrides={json.dumps({'spec': {'nodeName': machine.name}})}")
        until(lambda: all(condition(pod, "Ready")["status"] == "True" for pod in pods(c)), "the pulls")
    assert set(re.findall(r"Request \(.*?\): \w+ (\S+)", log.read_text(encoding="utf-8"))) == {f"{CLIENT}:5000"}
    assert "Request (" not in pathlib.Path(c.lab.folder, "proxy.log").read_text(encoding="utf-8")
    assert not proxy_variables(worker, "kubelet") and PASSWORD not in c.log(worker)
    keelson(worker, "join", server.address, "--http-proxy=", "--https-proxy=")
    assert not proxy_variables(worker) and running <= containers(c)
    assert worker.ask("grep", "-r", PASSWORD, f"{DATA}/generated", f"{DATA}/machine.json").returncode == 1
