"""Addresses that come and go, copied disks, removed machines, servers from before a restore, and a clock that was ahead."""
import http.client
import json
import pathlib
import ssl
import uuid

from cluster import tokens
from cluster.cluster import DATA, Cluster, eventually, join_line, keelson, refused, try_keelson, until
from cluster.listeners import FORWARDER, confined_holder
from cluster.machines import STEP_S, SUBNETS, Machine
from cluster.phases_faults import VISITOR
from cluster.processes import processes
from cluster.scene import IMAGE
from cluster.situations_readme import INIT, paste_fix

SECRETS = "/api/v1/namespaces/kube-system/secrets"
SETTINGS = f"{SECRETS}/keelson-cluster"
GATED = {"kvstored", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"}
TEMPORARY = f"{SUBNETS[0]}.77"


def build(c: Cluster, *names: str) -> list[Machine]:
    """Names that start with s become servers."""
    first, *others = map(c.new_machine, names)
    printed = c.found(first, *INIT, f"--address={first.address}")
    for machine in others:
        c.join(machine, join_line(printed, server=machine.name.startswith("s")))
    return [first, *others]


def credentials(c: Cluster, machine: Machine, name: str) -> ssl.SSLContext:
    path = f"{c.lab.folder}/{uuid.uuid4().hex}.pem"
    machine.copy_out(f"{DATA}/pki/{name}.pem", path)
    tls = ssl.create_default_context(cadata=machine.sh(f"cat {DATA}/pki/*-ca.crt"))
    tls.load_cert_chain(path)
    return tls


def get(c: Cluster, port: int, path: str, tls: ssl.SSLContext) -> http.client.HTTPResponse:
    connection = http.client.HTTPSConnection(c.server.address, port, timeout=STEP_S, context=tls)
    with c.lab.as_client():
        connection.request("GET", path)
    return connection.getresponse()


def store_admits(c: Cluster, tls: ssl.SSLContext) -> bool:
    try:
        return get(c, 2379, "/version", tls).status == 200
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        return False


def saved_address(machine: Machine) -> str:
    return str(json.loads(machine.run("cat", f"{DATA}/machine.json"))["address"])


def wait_for_address(c: Cluster, name: str, address: str) -> None:
    until(lambda: {"type": "InternalIP", "address": address} in c.nodes().get(name, {}).get("status", {}).get("addresses", []),
          f"{name} to be at {address}")


def check_barred(machine: Machine, reason: str, *exempt: str) -> str:
    """Returns what status prints."""
    until(lambda: {each.name for each in processes(machine) if each.name in GATED or each.in_pod} == set(exempt),
          f"{machine} to stop")

    def status() -> str:
        done = try_keelson(machine, "status")
        assert done.returncode == 1 and (done.stdout + done.stderr).count(f"[{reason}]") == 1, done
        return done.stdout + done.stderr
    return eventually(status)


def copy_disk(c: Cluster, original: Machine, name: str) -> Machine:
    """With the same host name and machine ID. Both are off afterwards."""
    copy = c.lab.add(name, c.new_address(0))
    for machine in original, copy:
        machine.power_off()
    c.lab.run("cp", "-a", "--remove-destination", *(f"{original.folder}/root/{top}" for top in ("etc", "usr", "var")),
              f"{copy.folder}/root")
    return copy


def hand_backup(c: Cluster, to: Machine) -> None:
    keelson(c.server, "backup", "/root/backup")
    c.server.copy_out("/root/backup", f"{c.lab.folder}/backup")
    to.copy_in(f"{c.lab.folder}/backup", "/root/backup")


def borrow_address(c: Cluster, machine: Machine) -> None:
    """It has a temporary address for a while, which stays on the interface when its own returns."""
    own = machine.address
    machine.change_address(TEMPORARY)
    wait_for_address(c, machine.name, TEMPORARY)
    machine.inspect("ip", "address", "add", f"{own}/24", "dev", "eth0")
    pathlib.Path(machine.folder, "address").write_text(own, encoding="ascii")
    wait_for_address(c, machine.name, own)


def lose_certificate(c: Cluster, worker: Machine) -> None:
    """The worker loses its certificate, and gets another only with a token that names it."""
    plain, named = c.invitation(False), c.invitation(False, f"--allow-node={worker}")
    assert [tokens.may_become(c, plain, name) for name in (c.server.name, worker.name, "new")] == [False, False, True]
    assert not tokens.may_become(c, named, c.server.name)
    refused(c.server, "is a server", "token", "create", f"--allow-node={c.server}")
    refused(c.server, "needs no --allow-node", "token", "create", "--allow-node=new")
    worker.run("rm", f"{DATA}/pki/node.pem")
    refused(worker, f"was denied.*keelson token create --allow-node {worker} ", *plain)
    keelson(worker, *named)


def lose_forwarder(machine: Machine) -> None:
    """It is killed, and later it hangs while the agent is killed."""
    for script in "kill -KILL {}", "kill -STOP {}; systemctl kill --signal=KILL --kill-who=main keelson-agent":
        old = confined_holder(machine, FORWARDER)
        machine.sh(script.format(old.pid))
        until(lambda: confined_holder(machine, FORWARDER).pid != old.pid, "a new forwarder")
    journal = machine.journal("--unit=keelson-agent")
    assert "the forwarder has ended by signal 9" in journal and "timed out. Killing" not in journal, journal


def case_short_identity(c: Cluster) -> None:
    """A worker loses its certificate and its forwarder, borrows an address, gets another card, leaves, and then replaces the
    cluster from a backup."""
    server, worker = build(c, "s1", "w1")
    lose_certificate(c, worker)
    lose_forwarder(worker)
    borrow_address(c, worker)

    keelson(worker, "sync")
    worker.inspect("ip", "link", "set", "eth0", "address", "02:02:00:00:00:07")
    server.inspect("ip", "neighbour", "flush", "dev", "eth0")
    c.lab.run("ip", "neighbour", "flush", "dev", "lan0")
    worker.ask("systemctl", "restart", "keelson-agent", "keelson-kubelet")
    check_barred(worker, "disk-copied")
    c.kubectl("delete", "node", "w1")  # adopt would wait for the heartbeat of a Ready node
    keelson(worker, "adopt")
    wait_for_address(c, "w1", worker.address)

    node, proxy = credentials(c, worker, "node"), credentials(c, worker, "proxy")
    watch = get(c, 6443, "/api/v1/namespaces?watch=1", proxy)
    assert watch.status == c.request(SETTINGS, tls=node)[0] == 200
    keelson(server, "sync")
    keelson(worker, "reset")
    assert c.request(SETTINGS, tls=node)[0] == c.request("/version", tls=proxy)[0] == 401
    c.kubectl("create", "namespace", "afterwards")
    assert b"afterwards" not in watch.read()

    master, store = credentials(c, server, "master"), credentials(c, server, "store-client")
    assert store_admits(c, store) and c.request(SETTINGS, tls=master)[0] == 200
    hand_backup(c, worker)
    refused(worker, "still running at .*--separate", "restore", "/root/backup")
    c.found(worker, "restore", "/root/backup", "--replace", f"--address={worker.address}")
    check_barred(server, "cluster-replaced", "kvstored")
    assert [c.request(SETTINGS, tls=each)[0] for each in (node, master)] == [401, 401] and not store_admits(c, store)


def case_identity_late_vpn(c: Cluster) -> None:
    """Servers wait for their VPN. One that release 0.3.0 has moved to the LAN gets the command that moves it back."""
    c.hardware["surroundings"] = ("vpn",)
    _, server = build(c, "s1", "s2")
    server.stop_vpn()
    refused(server, "nor another one on vpn0", "sync")
    assert saved_address(server) == server.address
    server.start_vpn()
    eventually(c.check_healthy)

    server.run("systemctl", "stop", "keelson-agent")
    state = json.loads(server.run("cat", f"{DATA}/machine.json"))
    del state["hardware"], state["keptInterface"]
    server.write(f"{DATA}/machine.json", json.dumps({**state, "address": f"{SUBNETS[0]}.12", "interface": "eth0"}))
    paste_fix(server, try_keelson(server, "status").stderr)
    eventually(c.check_healthy)


def case_identity_temporary_address(c: Cluster) -> None:
    """A server takes no address that leads nowhere, and returns from one that works."""
    *_, server = build(c, "s1", "s2", "s3")
    own = server.address
    server.inspect("ip", "address", "add", "172.31.0.5/24", "dev", "eth0")
    refused(server, "172.31.0.5 is not used", "init", "--address=172.31.0.5")
    server.inspect("ip", "address", "delete", f"{own}/24", "dev", "eth0")
    until(lambda: "172.31.0.5 is not used" in server.journal("--unit=keelson-agent"), "the agent to try the address")
    assert saved_address(server) == own
    server.inspect("ip", "-batch", "-", stdin=f"address delete 172.31.0.5/24 dev eth0\naddress add {own}/24 dev eth0\n")
    borrow_address(c, server)
    eventually(c.check_healthy)


def case_identity_copied_server(c: Cluster) -> None:
    """A copy boots before its original and is reset. Later the disk really moves."""
    *_, original = build(c, "s1", "s2", "s3")
    copy = copy_disk(c, original, "copy")
    copy.boot()
    printed = check_barred(copy, "disk-copied")
    assert not copy.journal("--boot", "_COMM=kvstored", "_COMM=kubelet")
    original.boot()
    eventually(c.check_healthy)
    refused(copy, "still running", "adopt")
    assert "cluster is not changed" in paste_fix(copy, printed)
    c.check_healthy()
    c.destroy(copy)

    moved = copy_disk(c, original, "moved")
    moved.boot()
    keelson(moved, "adopt")
    wait_for_address(c, "s3", moved.address)
    original.boot()
    paste_fix(original, check_barred(original, "name-taken"))
    wait_for_address(c, "s3", moved.address)
    eventually(lambda: keelson(moved, "status"))


def case_identity_copy_with_the_same_hardware(c: Cluster) -> None:
    _, original = build(c, "s1", "w1")
    copy = copy_disk(c, original, "copy")
    state = pathlib.Path(f"{copy.disk}{DATA}/machine.json")
    state.write_text(json.dumps({**json.loads(state.read_bytes()), "hardware": {}}), encoding="utf-8")
    original.boot()
    eventually(c.check_healthy)
    copy.boot()
    paste_fix(copy, check_barred(copy, "disk-copied"))
    eventually(c.check_healthy)


def case_identity_removed_machines(c: Cluster) -> None:
    """They return after a server was removed, and after another machine has taken a worker's name."""
    _, leaver, server, worker = build(c, "s1", "s2", "s3", "w1")
    at_api = [credentials(c, worker, "node"),
              *(credentials(c, each, name) for each in (leaver, server) for name in ("node", "master", "scheduler"))]
    at_store = [credentials(c, each, name) for each in (leaver, server) for name in ("store", "store-client")]
    assert all(c.request("/version", tls=each)[0] == 200 for each in at_api) and all(store_admits(c, each) for each in at_store)
    for machine in server, worker:
        machine.power_off()
        c.forget(machine)
    assert "keys rotate" in keelson(c.server, "remove", "s3")
    c.kubectl("delete", "node", "w1")
    refused(c.server, "lost its access", "remove", "w1")
    assert "keys rotate" in keelson(leaver, "reset")
    keelson(leaver, *c.invitation(server=False), "--name=w1")
    keelson(leaver, "certs", "renew")
    assert all(c.request("/version", tls=each)[0] == 401 for each in at_api)
    until(lambda: not any(store_admits(c, each) for each in at_store), "the store to refuse the servers")
    for machine in server, worker:
        machine.boot()
        paste_fix(machine, check_barred(machine, "machine-removed"))
    wait_for_address(c, "w1", leaver.address)
    keelson(server, *c.invitation(server=True))


def case_identity_old_servers_return(c: Cluster) -> None:
    """They stop, although the restored cluster has other CAs by then, and the worker does not go back."""
    *old, worker = build(c, "s1", "s2", "w1")
    new, invitation = c.new_machine("new"), c.invitation(server=False)
    hand_backup(c, new)
    for server in old:
        server.power_off()
    c.found(new, "restore", "/root/backup")
    c.join(worker, ["join", new.address])
    new.run("systemctl", "stop", "keelson-agent")
    for server in old:
        server.boot()
    eventually(lambda: c.get(SETTINGS, old[0].address))
    refused(worker, "cannot connect", "join", old[0].address)
    refused(worker, "before the cluster was restored", *invitation)
    for server in old:
        server.power_off()
    new.run("systemctl", "start", "keelson-agent")
    for server in old:
        keelson(new, "remove", server.name)
    keelson(new, "certs", "rotate-ca")
    for server in old:
        server.boot()
    for server in old:
        check_barred(server, "cluster-replaced", "kvstored")
    old[0].reboot()
    check_barred(old[0], "cluster-replaced", "kvstored")
    eventually(lambda: keelson(old[0], "backup"))
    keelson(old[0], "reset")
    eventually(c.check_healthy)


def case_identity_separate_restore(c: Cluster) -> None:
    build(c, "s1")
    c.server.write("/etc/keelson/config.yaml", "backup: {to: /srv}")
    keelson(c.server, "init")
    trial = c.new_machine("trial")
    hand_backup(c, trial)
    before = c.get(SETTINGS)["data"]
    keelson(trial, "restore", "/root/backup", "--separate")
    keelson(trial, "run-patrol")
    keelson(trial, "backup", "--scheduled")
    assert trial.run("ls", "/srv") == "", "the copy has sent a backup to the original's place"
    kubelet = "/api/v1/nodes/s1/proxy/healthz"
    assert c.request(kubelet)[0] == 200 != c.request(kubelet, trial.address)[0]
    assert c.get(SETTINGS)["data"] == before != c.get(SETTINGS, trial.address)["data"]
    eventually(c.check_healthy)


def case_identity_clock_ahead(c: Cluster) -> None:
    c.hardware["movable_clock"] = True
    c.lab.move_clock(3 * 365 * 86400)
    server, worker = build(c, "s1", "w1")
    c.lab.move_clock(-c.lab.clock_offset_s)
    until(lambda: all(int(line.split()[2]) <= 365 for line in keelson(server, "certs").splitlines()[1:] if "-ca " not in line),
          "the server to replace its certificates")
    worker.run("systemctl", "restart", "keelson.target")
    c.apply(VISITOR % {"name": "web", "node": worker, "image": IMAGE})
    eventually(lambda: c.kubectl("exec", "web", "--", "sh", "-c", "timeout 5 wget -qO- http://web/"))
    eventually(c.check_healthy)
