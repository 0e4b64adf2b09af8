"""The network of pods: names, host ports, policies, and who can reach them."""
import contextlib
import socket
import subprocess
import threading
import urllib.error
import urllib.request

from harness import network
from harness.started import run
from space import Skip, alone, container, equal

WEB = "echo reached >/tmp/index.html; exec httpd -f -p 80 -h /tmp"


def web(s, name, **more):
    """A pod that answers on port 80; returns its address."""
    s.pod(name, container(WEB, **more.pop("container", {})), metadata={"labels": {"app": name}}, **more)
    s.wait_ready(name)
    return s.status(name)["podIP"]


def status_of(address, port=80, path="/"):
    """Of a GET from the machine; 0 without an answer."""
    try:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{address}:{port}{path}", timeout=2) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return 0


def reaches(s, pod, address):
    return "reached" in s.exec(pod, f"timeout 2 wget -qO- http://{address}/", check=False)


def policy(name, app, *rules):
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name},
            "spec": {"podSelector": {"matchLabels": {"app": app}}, "ingress": list(rules)}}


def wait_for_name(s, pod, name, address):
    s.wait(lambda: f"{address}\n" in s.exec(pod, f"nslookup -type=a {name}", check=False), f"the address of {name}")


def case_cluster_names_resolve(s):
    web(s, "p")
    wait_for_name(s, "p", "kubernetes.default.svc.cluster.local", "10.96.0.1")


@alone
def case_resolv_conf_may_be_a_link(s):
    """As with systemd-resolved."""
    s.cluster.on_node("cd /etc; mv resolv.conf resolv.kept; echo search link.test >/run/resolv.conf; ln -s /run/resolv.conf")
    try:
        equal(s.output("p", container("grep ^search /etc/resolv.conf"), nodeName=s.cluster.nodes[0]).split()[-1], "link.test")
    finally:
        s.cluster.on_node("mv /etc/resolv.kept /etc/resolv.conf")


def case_host_port_answers_and_goes(s):
    web(s, "p", container={"ports": [{"containerPort": 80, "hostPort": 18080}]})
    node = s.status("p")["hostIP"]
    s.wait(lambda: status_of(node, 18080) == 200, "an answer on the host port")
    s.delete("pods/p")
    s.wait_gone("pods/p")
    equal(status_of(node, 18080), 0)


def case_host_port_on_one_host_ip(s):
    if s.runtime == "cri-o":
        raise Skip("CRI-O maps host ports itself, and not those of the loopback")
    web(s, "p", nodeName=s.cluster.nodes[0], container={"ports": [{"containerPort": 80, "hostPort": 18081, "hostIP": "127.0.0.1"}]})
    s.wait(lambda: "reached" in s.cluster.on_node("busybox wget -qO- http://127.0.0.1:18081/", check=False), "an answer")
    equal(status_of(s.status("p")["hostIP"], 18081), 0)


def case_large_policies_are_enforced(s):
    """Many exceptions, which overlap; many peers on many ports."""
    client, other, excepting, wide = (web(s, name, nodeName=s.cluster.nodes[0])
                                      for name in ("client", "other", "excepting", "wide"))
    exceptions = [*(f"10.{i}.0.0/23" for i in range(200)), "10.0.0.0/16", "10.0.0.0/24", "10.0.0.0/24", f"{other}/32"]
    peers = [{"ipBlock": {"cidr": f"172.16.{i // 250}.{i % 250}/32"}} for i in range(2000)]
    s.apply(policy("excepting", "excepting", {"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": exceptions}}]}),
            policy("wide", "wide", {"from": [*peers, {"ipBlock": {"cidr": f"{client}/32"}}],
                                    "ports": [{"port": port} for port in range(1, 2000)]}))
    for address in (excepting, wide):
        s.wait(lambda: not reaches(s, "other", address), "the denial")
        s.wait(lambda: reaches(s, "client", address), "the permission")


def case_policy_above_the_limit_closes_only_its_pods(s):
    large, small = (web(s, name, nodeName=s.cluster.nodes[0]) for name in ("large", "small"))
    web(s, "client")
    s.wait(lambda: reaches(s, "client", large) and reaches(s, "client", small), "answers without policies")
    peers = [{"podSelector": {"matchLabels": {"app": name}}} for name in ("client", *map(str, range(1000)))]
    s.apply(policy("large", "large", {"from": peers}), policy("small", "small"))
    s.wait(lambda: not reaches(s, "client", large) and not reaches(s, "client", small), "the denials")
    s.wait(lambda: f"{s.name}/large" in s.cluster.on_node("journalctl -u kube-proxy"), "the report")
    s.apply(policy("large", "large", {"from": peers[:10]}))
    s.wait(lambda: reaches(s, "client", large), "the permission")


def case_health_check_port_fails_while_terminating(s):
    service = s.create("services", {"metadata": {"name": "p"}, "spec": {
        "type": "LoadBalancer", "externalTrafficPolicy": "Local", "selector": {"app": "p"}, "ports": [{"port": 80}]}})["spec"]
    web(s, "p", terminationGracePeriodSeconds=600)  # as process 1, httpd ignores SIGTERM
    node = s.status("p")["hostIP"]
    s.wait(lambda: status_of(node, service["healthCheckNodePort"], "/healthz") == 200, "a passed health check")
    s.delete("pods/p")
    s.wait(lambda: status_of(node, service["healthCheckNodePort"], "/healthz") == 503, "a failed health check")
    s.wait(lambda: status_of(node, service["ports"][0]["nodePort"]) == 200, "an answer of the terminating pod")
    s.delete("pods/p", gracePeriodSeconds=1)


def case_other_hosts_do_not_reach_pods(s):
    address = web(s, "p")
    s.wait(lambda: status_of(address) == 200, "an answer on the machine")
    neighbour = network.Host("neighbour", {"198.51.100.2/30": "198.51.100.1"})
    network.run("ip", "address", "add", "198.51.100.1/30", "dev", neighbour.link)
    answers = network.Answers()
    answers.at(neighbour, 80)
    s.wait(lambda: s.exec("p", "echo | timeout 2 nc 198.51.100.2 80", check=False).startswith("neighbour"), "the way out")
    with neighbour.inside():
        equal((status_of(address), status_of(s.status("p")["hostIP"], 10256, "/healthz")), (0, 0))


@contextlib.contextmanager
def machine_resolvers(s, text):
    """Restarts the cluster on a machine with this resolv.conf; yields what `keelson start` printed."""
    path = f"{s.cluster.dir}.resolv.conf"
    with open(path, "w", encoding="ascii") as file:
        file.write(text)
    s.cluster.keelson("stop")
    run(["mount", "--bind", path, "/etc/resolv.conf"])
    try:
        yield s.cluster.keelson("start", check=False)
    finally:
        s.cluster.keelson("stop")
        subprocess.run(["umount", "/etc/resolv.conf"], check=True)
        s.cluster.start()


def answer_every_name(server):
    with contextlib.suppress(OSError):
        while True:
            query, client = server.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            server.sendto(query[:2] + bytes.fromhex("81800001000100000000") + question +
                          bytes.fromhex("c00c000100010000003c0004") + socket.inet_aton("203.0.113.7"), client)


@alone
def case_resolver_on_loopback(s):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 53))
        threading.Thread(target=answer_every_name, args=(server,), daemon=True).start()
        with machine_resolvers(s, "nameserver 127.0.0.1\n") as said:
            assert "is up" in said and "warning" not in said, said
            web(s, "p")
            wait_for_name(s, "p", "kubernetes.default.svc.cluster.local", "10.96.0.1")
            wait_for_name(s, "p", "outside.test.", "203.0.113.7")


@alone
def case_no_resolver(s):
    with machine_resolvers(s, "") as said:
        for text in (said, s.cluster.keelson("status", check=False)):
            assert "warning: /etc/resolv.conf has no name server" in text, text
        web(s, "p")
        wait_for_name(s, "p", "kubernetes.default.svc.cluster.local", "10.96.0.1")
