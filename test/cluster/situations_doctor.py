"""Faults made on purpose. For each, `keelson doctor` names the cause and nothing else, and `keelson status` fails."""
import base64
import contextlib
import functools
import json
import os
import re
import signal
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster.cluster import DATA, Cluster, eventually, keelson, refused, try_keelson, until
from cluster.machines import Machine
from cluster.scene import IMAGE

# kube-proxy would repair some faults before they are seen.
INIT = ("init", "--disable=ingress", "--pod-network=vxlan", "--extra-config=kube-proxy.iptables-sync-period=1h")
DUAL_STACK = ("--pod-cidr=10.244.0.0/16,fd00:10:244::/56", "--service-cidr=10.96.0.0/16,fd00:10:96::/112")
PODS = f"""---
{{apiVersion: apps/v1, kind: DaemonSet, metadata: {{name: web}}, spec: {{selector: {{matchLabels: {{app: web}}}},
 template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: c, image: "{IMAGE}"}}]}}}}}}}}"""
POLICIES = "".join(f"""---
{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: none, namespace: {namespace}}},
 spec: {{podSelector: {{}}, ingress: [{rule}]}}}}
""" for namespace, rule in (("default", ""), ("kube-system", "{from: [{namespaceSelector: {}}]}"))) + f"""---
{{apiVersion: v1, kind: Pod, metadata: {{name: stuck}}, spec: {{nodeName: w1, volumes: [{{name: v, configMap: {{name: absent}}}}],
 containers: [{{name: c, image: "{IMAGE}", volumeMounts: [{{name: v, mountPath: /v}}]}}]}}}}
"""
PASSWORD = "open sesame"
DAY_S = 24 * 3600


def examine(machine: Machine) -> Any:
    done = try_keelson(machine, "doctor", "--output=json")
    result = json.loads(done.stdout)
    assert done.returncode == (1 if result["findings"] else 0), done
    return result


def expect(machine: Machine, name: str, cause: str, make: Callable[[], object] = str) -> str:
    """Returns the commands of the fix. Both commands run at once, which they must bear. `make` is for a fault that the
    machine may repair before it is seen."""
    def check() -> str:
        make()
        with ThreadPoolExecutor() as pool:
            status = pool.submit(try_keelson, machine, "status")
            findings = examine(machine)["findings"]
        assert [each["id"] for each in findings] == [name] and re.search(cause, findings[0]["cause"], re.S), (name, findings)
        assert findings[0]["fix"] or findings[0]["commands"]
        assert status.result().returncode == 1 and f"[{name}]" in status.result().stdout, status.result()
        return "\n".join(findings[0]["commands"])
    return eventually(check)


def recovers(*members: Machine) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(eventually, [functools.partial(keelson, machine, "status") for machine in members]))


def repair(machine: Machine, name: str, cause: str, make: Callable[[], object] = str) -> None:
    machine.sh(expect(machine, name, cause, make))
    recovers(machine)


@contextlib.contextmanager
def rule(run: Callable[..., str], hook: str, text: str, family: str = "inet") -> Iterator[None]:
    run("nft", f"table {family} fault {{ chain c {{ type filter hook {hook} priority 0; {text}; }}; }}")
    yield
    run("nft", f"delete table {family} fault")


def provider_drops(c: Cluster, packets: str) -> contextlib.AbstractContextManager[None]:
    return rule(c.lab.run, "prerouting", f"{packets} drop", "bridge")


@contextlib.contextmanager
def clock(machine: Machine, offset_s: int) -> Iterator[None]:
    with open(f"{machine.disk}/etc/clock-offset", "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), struct.pack("q", offset_s), 0)
        yield
        os.pwrite(file.fileno(), struct.pack("q", 0), 0)


def build(c: Cluster, n_servers: int, *flags: str, **hardware: Any) -> None:
    """The worker is in another subnet."""
    servers = [c.new_machine(f"s{i + 1}", movable_clock=True, **hardware) for i in range(n_servers)]
    servers[0].write("/etc/keelson/config.yaml",
                     f"registries: {{configs: {{lab.test: {{auth: {{username: ali, password: {PASSWORD}}}}}}}}}")
    c.build(servers[0], [*servers[1:], c.new_machine("w1", 1, movable_clock=True, **hardware)], *INIT, *flags)
    c.apply(PODS)
    eventually(c.check_healthy)


# --- without a fault


def traffic_is_sent(c: Cluster) -> None:
    said = keelson(c.workers[0], "doctor")
    for what in "the pod network on s1", "the pod network with full", "the API server", "the API's service", "the DNS service":
        assert f"ok: A pod reaches {what}" in said, said
    assert re.search("reaches the kubelet on s1.* w1", keelson(c.server, "doctor"))
    refused(c.server, "neither text nor json", "doctor", "-o", "yaml")


def nothing_stays_after_a_kill(c: Cluster) -> None:
    worker = c.workers[0]

    def traces() -> set[str]:
        return {*re.findall(r"veth\w+", worker.inspect("ip", "link")), *os.listdir(f"{worker.disk}/var/lib/cni/networks/pods")}

    before = traces()
    with provider_drops(c, "udp dport 8472"), subprocess.Popen([*worker.enter(), "keelson", "doctor"], start_new_session=True,
                                                               stdout=subprocess.DEVNULL) as doctor:
        until(lambda: len(traces() - before) >= 2, "the probe's interface and address")
        os.killpg(doctor.pid, signal.SIGKILL)
    until(lambda: traces() == before, "their removal")


def policies(c: Cluster) -> None:
    c.apply(POLICIES)
    until(lambda: "elements" in c.workers[0].ask("nft", "list set ip network-policy starting").stdout, "the policies")
    for machine in c.server, c.workers[0]:
        assert "reaches the pod network on" in keelson(machine, "doctor")
    c.kubectl("patch", "--namespace=kube-system", "networkpolicy/none", '--patch={"spec": {"ingress": null}}')
    expect(c.server, "dns-policy", "NetworkPolicy")
    c.kubectl("delete", "--force", "--filename=-", stdin=POLICIES)


def report_has_no_secret(c: Cluster) -> None:
    """The secrets reach the agent's log and a finding, as the kinds of objects in a manifest."""
    server, path = c.server, "/etc/keelson/manifests/bad.yaml"
    token = next(word for word in c.invitation(server=True) if word.startswith("K1."))
    keys = json.loads(server.run("cat", f"{DATA}/pki/keys.json"))
    planted = [PASSWORD, token, keys["sealKey"], keys["encryption"][0]["secret"]]
    server.write(path, "".join(f'---\n{{apiVersion: v1, kind: "{each}", metadata: {{name: a}}}}\n' for each in planted))
    expect(server, "sync-failed", ".*".join(map(re.escape, ["bad.yaml", *planted])))
    try_keelson(server, "doctor", "--report=report")
    report = server.run("cat", "report")
    assert all(part in report for part in ("[sync-failed]", "bad.yaml", "podCIDR", "w1 Ready", "node is registered")), report
    pem_lines = re.findall(r"^[\w+/]{64}$", server.sh(f"cat {DATA}/pki/*.pem {DATA}/pki/*.key"), re.M)
    for secret in *planted, *token.split(".")[3:], *pem_lines, base64.b64encode(f"ali:{PASSWORD}".encode()).decode():
        assert secret not in report, secret
    refused(server, "File exists", "doctor", "--report=report")
    server.run("rm", path, "report")
    recovers(server)


# --- faults of one machine


def stopped_component(c: Cluster) -> None:
    c.workers[0].run("systemctl", "stop", "keelson-proxy")
    repair(c.workers[0], "component-stopped", "kube-proxy")


def hanging_runtime(c: Cluster) -> None:
    c.workers[0].run("systemctl", "kill", "--kill-whom=main", "--signal=STOP", "keelson-containerd")
    repair(c.workers[0], "component-unhealthy", "container runtime")


def damaged_configuration(c: Cluster) -> None:
    c.server.sh(f"echo [ >{DATA}/generated/scheduler.conf; systemctl restart --no-block keelson-scheduler")
    repair(c.server, "component-exits", "scheduler.conf")


def lost_certificate(c: Cluster) -> None:
    repair(c.server, "certificate-missing", "admin", lambda: c.server.run("rm", "-f", f"{DATA}/pki/admin.pem"))


def clock_ahead(c: Cluster) -> None:
    with clock(c.workers[0], 600):
        expect(c.workers[0], "clock-skew", r"s1 is \d{3} s behind")
        expect(c.server, "clock-skew", r"w1 is \d{3} s ahead")


def clock_years_behind(c: Cluster) -> None:
    with clock(c.workers[0], -4000 * DAY_S):
        expect(c.workers[0], "certificate-future", "not valid before")


def expired_certificate(c: Cluster) -> None:
    with clock(c.workers[0], 400 * DAY_S):
        expect(c.workers[0], "certificate-expired", "node expired")


def full_disk(c: Cluster) -> None:
    """Of /run, since the kubelet would evict the pods for the other one."""
    c.workers[0].sh("mount -o remount,size=20m /run")
    assert "/run" in c.workers[0].sh(expect(c.workers[0], "disk-full", "/run/keelson is full"))
    c.workers[0].sh("mount -o remount,size=1g /run")


def read_only_disk(c: Cluster) -> None:
    c.workers[0].sh(f"mount --bind -o ro {DATA}/containerd {DATA}/containerd")
    repair(c.workers[0], "disk-read-only", "containerd")
    c.workers[0].run("umount", "--lazy", f"{DATA}/containerd")


def slow_disk(c: Cluster) -> None:
    c.server.delay_syncs(600)
    expect(c.server, "disk-slow", "store's disk")
    c.server.delay_syncs(0)


def lost_address(c: Cluster) -> None:
    worker = c.workers[0]
    worker.inspect("ip", "address", "delete", f"{worker.address}/24", "dev", "eth0")
    expect(worker, "address-missing", f"{worker.address} on eth0")
    worker.inspect("ip", "-batch", "-", stdin=f"address add {worker.address}/24 dev eth0\nroute add default via 192.168.82.1\n")


def deleted_node(c: Cluster) -> None:
    c.kubectl("delete", "node", "w1")
    repair(c.workers[0], "node-deleted", "w1")


# --- faults of the network


def forwarding_off(c: Cluster) -> None:
    repair(c.workers[0], "forwarding-off", "IPv4", lambda: c.workers[0].sh("echo 0 >/proc/sys/net/ipv4/ip_forward"))
    repair(c.workers[0], "forwarding-off", "on cni0", lambda: c.workers[0].sh("echo 0 >/proc/sys/net/ipv4/conf/cni0/forwarding"))


def deleted_route(c: Cluster) -> None:
    worker = c.workers[0]
    worker.inspect("ip", "-4", "route", "flush", "dev", "cni0")
    worker.inspect("sh", "-c", expect(worker, "pod-route-missing", "10.244"))  # the machine has no ip


def lost_plugin(c: Cluster) -> None:
    c.workers[0].run("rm", f"{DATA}/generated/cni/bin/keelson-cni")
    repair(c.workers[0], "cni", "keelson-cni")


def flushed_rules(c: Cluster) -> None:
    c.server.run("nft", "flush table ip kube-proxy")
    repair(c.server, "service-rules", "10.96.0.1")


def firewall_drops_forwarding(c: Cluster) -> None:
    with rule(c.workers[0].run, "forward", "policy drop"):
        repair(c.workers[0], "firewall", "forwarding")


def firewall_rejects_pods(c: Cluster) -> None:
    """Only the traffic shows it, since the rules of this hook are not read."""
    with rule(c.server.run, "prerouting", "iifname cni0 tcp flags syn reject"):
        expect(c.server, "firewall", "what pods send")


def blocked_tunnel(c: Cluster) -> None:
    with provider_drops(c, "udp dport 8472"):
        expect(c.workers[0], "pods-unreachable", "s1")


def blocked_second_family(c: Cluster) -> None:
    with rule(c.workers[0].run, "forward", "meta nfproto ipv6 drop"):
        expect(c.server, "pods-unreachable", r"w1 \(fd00:")


def small_mtu(c: Cluster) -> None:
    with provider_drops(c, "udp dport 8472 ip length > 1400"):
        repair(c.server, "mtu", r"w1 are lost: those of 13[45]\d bytes")


def small_mtu_breaks_tls(c: Cluster) -> None:
    with provider_drops(c, f"ip daddr {c.workers[0].address} ip length > 1000"):
        expect(c.workers[0], "mtu", r"to s1 are lost: those of (9\d\d|1000) bytes")


def overlapping_network(c: Cluster) -> None:
    taken = c.nodes()["s1"]["spec"]["podCIDR"].replace(".0/24", ".126/25")
    c.workers[0].inspect("ip", "-batch", "-", stdin=f"link add docker0 up type bridge\naddress add {taken} dev docker0\n")
    expect(c.workers[0], "range-overlap", "docker0")
    c.workers[0].inspect("ip", "link", "delete", "docker0")


def blocked_kubelet(c: Cluster) -> None:
    with provider_drops(c, f"ip daddr {c.workers[0].address} tcp dport 10250"):
        expect(c.server, "kubelet-unreachable", "w1")


def blocked_dns(c: Cluster) -> None:
    with rule(c.server.run, "forward", "udp dport 53 drop"):
        expect(c.workers[0], "dns-silent", "s1")


def deleted_dns_service(c: Cluster) -> None:
    repair(c.server, "dns-down", "service was deleted",
           lambda: c.kubectl("--namespace=kube-system", "delete", "--ignore-not-found", "service", "kube-dns"))


def blocked_api(c: Cluster) -> None:
    with rule(c.lab.run, "forward", f"ip saddr {c.workers[0].address} tcp dport 6443 reject with tcp reset"):
        expect(c.workers[0], "api-unreachable", "port 6443")


# --- faults of the store and of other machines


def unmounted_store(c: Cluster) -> None:
    backup = keelson(c.server, "backup").split()[3].rstrip(".")
    c.server.run("mv", f"{DATA}/store", f"{DATA}/away")
    assert f"keelson restore {backup}" in expect(c.server, "store-data-lost", "is gone")
    c.server.run("mv", "-T", f"{DATA}/away", f"{DATA}/store")


def lost_store(c: Cluster) -> None:
    units = "keelson-store keelson-apiserver"
    c.servers[2].sh(f"systemctl stop {units}; rm -r {DATA}/store; systemctl start --no-block {units}")
    expect(c.server, "server-down", "store on s3")
    repair(c.servers[2], "store-data-lost", "is gone")


def damaged_store(c: Cluster) -> None:
    c.servers[2].sh(f"systemctl stop keelson-store; for file in $(find {DATA}/store -type f); do "
                    "yes | head -c 16384 1<>$file; done; systemctl start --no-block keelson-store")
    repair(c.servers[2], "store-data-damaged", "are damaged")


def store_cut_off(c: Cluster) -> None:
    address = c.servers[2].address
    with provider_drops(c, f"ip saddr {address} tcp dport 2380 drop; ip daddr {address} tcp dport 2380"):
        expect(c.servers[2], "store-cut-off", "2380")


def full_store(c: Cluster) -> None:
    quota = c.store_status(c.server)["dbSize"] + 1_000_000
    keelson(c.server, "init", f"--extra-config=store.quota-backend-bytes={quota}")
    with contextlib.suppress(AssertionError):
        for i in range(quota // 100_000):
            c.kvctl(c.server, "put", f"/filler/{i}", "x" * 120_000)
    repair(c.server, "store-full", "NOSPACE")


def lost_worker(c: Cluster) -> None:
    c.workers.pop().power_off()
    c.kubectl("patch", "node", "w1", "--subresource=status",  # as the controller manager does 40 seconds later
              '--patch={"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}')
    expect(c.server, "node-not-ready", "w1")
    keelson(c.server, "remove", "w1")


def lost_quorum(c: Cluster) -> None:
    key = keelson(c.server, "backup", "--new-key", "key").split()[-1]
    c.server.write("/root/encrypted.yaml", f"backup: {{to: /srv, encryptTo: {key}}}")  # the fix must work without the key
    keelson(c.server, "init", "--config=/root/encrypted.yaml")
    lost, c.servers = c.servers[1:], c.servers[:1]
    for machine in lost:
        machine.power_off()
    with ThreadPoolExecutor() as pool:
        other = pool.submit(refused, c.server, r"lost its quorum[\s\S]*keelson recover", "token", "create")
        fix = expect(c.server, "quorum-lost", "2 of the 3 servers.*s2, s3")
        other.result()
    c.server.sh(fix)
    assert not set(c.nodes()) & {machine.name for machine in lost}
    c.get("/apis/apps/v1/namespaces/default/daemonsets/web")


def case_short_doctor(c: Cluster) -> None:
    build(c, 1)
    eventually(lambda: traffic_is_sent(c))
    for step in (nothing_stays_after_a_kill, policies, report_has_no_secret, forwarding_off,
                 full_disk, lost_certificate, deleted_dns_service, unmounted_store, stopped_component):
        step(c)


def case_doctor_faults(c: Cluster) -> str:
    build(c, 3, *DUAL_STACK, surroundings=("dual-stack",))
    faults = (deleted_route, stopped_component, hanging_runtime, damaged_configuration, lost_certificate, full_disk,
              read_only_disk, slow_disk, forwarding_off, lost_plugin, flushed_rules, firewall_drops_forwarding,
              firewall_rejects_pods, blocked_tunnel, blocked_second_family, overlapping_network, blocked_kubelet, blocked_dns,
              deleted_dns_service, small_mtu, small_mtu_breaks_tls, blocked_api, lost_address, clock_ahead, clock_years_behind,
              expired_certificate, deleted_node, lost_worker, store_cut_off, lost_store, damaged_store, lost_quorum, full_store)
    for fault in faults:
        start = time.monotonic()
        fault(c)
        recovers(c.server, *c.workers)
        print(f"{fault.__name__}: {time.monotonic() - start:.0f} s", flush=True)
    return f"{len(faults)} faults"


def case_doctor_without_pod_network(c: Cluster) -> None:
    server = c.new_machine("s1")
    done = try_keelson(server, "init", "--pod-network=none")
    assert done.returncode == 0 and "\n[" not in done.stderr, done
    assert "until you install a network plugin" in keelson(server, "doctor")
