"""Phases in which the network is used to its limits, or something is lost."""
import contextlib
import re
from collections.abc import Iterator

from cluster import residue
from cluster.caller import PAGE
from cluster.cluster import DATA, VIRTUAL, condition, eventually, keelson, refused, try_keelson, until
from cluster.machines import Machine
from cluster.processes import process
from cluster.scene import IMAGE, LARGE, Scene
from images import write_images

VISITOR = """---
{apiVersion: v1, kind: Pod, metadata: {name: %(name)s, labels: {app: %(name)s}}, spec: {nodeName: %(node)s,
 containers: [{name: c, image: "%(image)s"}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: %(name)s}, spec: {selector: {app: %(name)s}, ports: [{port: 80}]}}
"""
WITNESS = """---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: witness}, spec: {selector: {matchLabels: {app: witness}},
 template: {metadata: {labels: {app: witness}}, spec: {containers: [{name: c, image: "%s"}]}}}}
"""


def network(scene: Scene) -> None:
    """Pods reach each other and DNS across the subnets, and packets of the pods' MTU arrive unfragmented."""
    def fragments() -> list[str]:
        names, values = (line.split() for line in re.findall(r"^Ip: .*", scene.lab.run("cat", "/proc/self/net/snmp"), re.M))
        counts = [dict(zip(names, values))["FragCreates"]]
        return counts + [dict(zip(names, machine.sh("grep ^Ip: /proc/net/snmp | tail -n 1").split()))["ReasmReqds"]
                         for machine in scene.members]

    scene.check_pods_work()
    before = fragments()
    for here, there in ((scene.servers[0], scene.workers[0]), (scene.workers[0], scene.servers[1]), scene.servers[1:3]):
        address = scene.pod_on(there)["status"]["podIP"]
        mtu = int(scene.in_pod(here, "cat /sys/class/net/eth0/mtu"))
        assert 1400 <= mtu <= 1500, mtu
        scene.in_pod(here, f"ping -c 1 -W 10 -s {mtu - 28} {address}")
        for target in (address, "web"):
            assert int(scene.in_pod(here, f"wget -qO- http://{target}/large | wc -c")) == LARGE
    assert fragments() == before, f"packets were fragmented: {before} before, {fragments()} after"


def firewall_reload(scene: Scene) -> None:
    """The worker loses all its rules, as when nftables.service is reloaded, and a server those of one table."""
    def has(machine: Machine, table: str, rule: str) -> None:
        assert rule in machine.run("nft", "list", "table", "ip", table), f"{table} on {machine}"

    worker, server = scene.workers[0], scene.servers[1]
    with scene.caller.outage():
        worker.run("nft", "flush", "ruleset")
        server.run("nft", "flush", "table", "ip", "pod-network")
        eventually(lambda: (has(worker, "loopback-guard", "drop"), has(server, "pod-network", "masquerade")))
        scene.settle()
    scene.check_pods_work()


def api_loss(scene: Scene) -> None:
    """Each API server in turn hangs; the worker's kubelet and proxy carry on with the others."""
    worker = scene.workers[0]
    ready_since = condition(scene.nodes()[worker.name], "Ready")["lastTransitionTime"]
    for n, server in enumerate(scene.servers):
        name, pid = f"without-{server}", process(server, "kube-apiserver").pid
        scene.endpoint = scene.servers[n - 1].address
        server.sh(f"kill -STOP {pid}")
        try:
            scene.apply(VISITOR % {"name": name, "node": worker, "image": IMAGE})
            address = scene.get(f"/api/v1/namespaces/default/services/{name}")["spec"]["clusterIP"]
            until(lambda: scene.in_pod(worker, f"timeout 3 wget -qO- http://{address}/") == PAGE.decode(), "the new service")
            assert try_keelson(server, "status").returncode != 0, "keelson status overlooks a hanging API server"
        finally:
            server.ask("sh", "-c", f"kill -CONT {pid}")
        scene.kubectl("delete", f"pod/{name}", f"service/{name}", "--wait=false")
        scene.endpoint = VIRTUAL
        scene.settle()
    assert condition(scene.nodes()[worker.name], "Ready")["lastTransitionTime"] == ready_since, "the worker was not Ready meanwhile"


def store_loss(scene: Scene) -> None:
    """The store member that the leading controllers watch hangs, then that of the scheduler. Other servers take over."""
    for program in "kube-controller-manager", "kube-scheduler":
        def leader() -> Machine:
            lease = scene.get(f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{program}")
            found = [server for server in scene.servers if lease["spec"].get("holderIdentity", "").startswith(f"{server}_")]
            assert found, lease
            return found[0]

        victim = eventually(leader)
        assert program[:15] in victim.inspect("ss", "--tcp", "--processes", "dport", ":2379"), f"{program} does not use the store"
        pid = process(victim, "kvstored").pid
        scene.endpoint = next(server.address for server in scene.servers if server is not victim)
        victim.sh(f"kill -STOP {pid}")
        try:
            until(lambda: leader() is not victim, f"another {program} to lead")
            eventually(lambda: scene.apply(WITNESS % IMAGE))
            until(lambda: scene.pods("witness"), "a new pod")
        finally:
            victim.ask("sh", "-c", f"kill -CONT {pid}")
        scene.kubectl("delete", "deployment/witness")
        until(lambda: not scene.pods("witness"), "the pod to be collected")
        scene.endpoint = VIRTUAL
        scene.settle()


def _holder(scene: Scene) -> Machine:
    holders = [server for server in scene.servers if server.init and f"inet {VIRTUAL}/" in server.inspect("ip", "address")]
    assert len(holders) == 1, f"the virtual address is held by {holders}"
    return holders[0]


def _has_replica(scene: Scene, machine: Machine) -> bool:
    return any(pod["spec"]["nodeName"] == machine.name for pod in scene.pods("web"))


@contextlib.contextmanager
def _losing(scene: Scene, victim: Machine) -> Iterator[None]:
    """Powers it off. Its pods get requests until the block ends; the Ingress retries those, and a service does not."""
    with contextlib.nullcontext() if scene.has_ingress else scene.caller.outage():
        with scene.caller.outage():
            victim.power_off()
        yield
        until(lambda: not _has_replica(scene, victim), f"the loss of {victim} to be noticed")
        eventually(lambda: scene.check_served([machine for machine in scene.members if machine is not victim]))


def _starting(scene: Scene, address: str) -> contextlib.AbstractContextManager[None]:
    """Traefik accepts connections before it has read the Ingresses."""
    return scene.caller.outage(f"status 404 from {address}")


def power_off(scene: Scene) -> None:
    """The server with the store's leader, the virtual address and a replica loses power, and comes back."""
    victim = eventually(lambda: _holder(scene))
    if not _has_replica(scene, victim):
        scene.roll_out()
    scene.pod_on(victim, "web")
    statuses = {server: scene.store_status(server) for server in scene.servers}
    leader = next(server for server, status in statuses.items() if status["leader"] == status["header"]["member_id"])
    if leader is not victim:
        scene.kvctl(leader, "move-leader", f"{statuses[victim]['header']['member_id']:x}")
    with _losing(scene, victim):
        eventually(lambda: scene.kubectl("--request-timeout=5s", "get", "nodes"))
    assert _holder(scene) is not victim
    scene.roll_out()
    scene.caller.sample()
    with _starting(scene, victim.address):
        victim.boot()
        scene.settle()
    eventually(lambda: _holder(scene))
    scene.check_pods_work()


def _while_drained(scene: Scene, machine: Machine, new_address: str = "") -> None:
    eventually(lambda: scene.kubectl("drain", machine.name, "--ignore-daemonsets", "--delete-emptydir-data"))
    machine.shut_down()
    # A client with the old address in its ARP cache may still reach the machine.
    with _starting(scene, machine.address), _starting(scene, new_address or machine.address):
        machine.boot(new_address)
        eventually(lambda: scene.kubectl("--request-timeout=5s", "uncordon", machine.name))
        scene.settle()


def reboot_each(scene: Scene) -> None:
    """Each machine in turn is drained and rebooted."""
    for machine in scene.members:
        _while_drained(scene, machine)
    scene.check_pods_work()


def reboot_all(scene: Scene) -> None:
    """All machines lose power at once."""
    with scene.caller.outage():
        for machine in scene.members:
            machine.power_off()
        for machine in reversed(scene.members):
            machine.boot()
        scene.settle()
    scene.check_pods_work()


def address_change(scene: Scene) -> None:
    """A server and the worker get new addresses while they run, and a drained server boots with a new one. No command is needed."""
    def move(machine: Machine, subnet: int, running: bool) -> None:
        old, new = machine.address, scene.new_address(subnet)
        if running:
            with scene.caller.outage():
                machine.change_address(new)
                scene.publish()
                scene.settle()
        else:
            _while_drained(scene, machine, new)
        scene.fresh[machine.name] = residue.moved(scene.fresh[machine.name], old, new)
        if machine in scene.servers:
            scene.get("/version", new)  # the certificate has the new address
        scene.check_pods_work()

    move(scene.servers[0], 0, running=True)
    move(scene.workers[0], 1, running=True)
    move(scene.servers[1], 0, running=False)


def full_disk(scene: Scene) -> None:
    """A server's disk fills up. The cluster accepts writes meanwhile, and the server keeps the images that no registry has."""
    def ctr(*words: str) -> str:
        return victim.run(f"{DATA}/programs/current/libexec/keelson/ctr", "--address=/run/keelson/containerd.sock",
                          "--namespace=k8s.io", "images", *words)

    def is_collected() -> bool:
        if condition(scene.nodes()[victim.name], "DiskPressure")["status"] == "True" and unused not in ctr("list", "--quiet"):
            return True
        victim.fill_disk()
        return False

    victim, unused = eventually(lambda: _holder(scene)), "lab.test/unused:1"
    images = {name for name in ctr("list", "--quiet").split() if not name.startswith("sha256:")}
    assert any("dns" in name for name in images), images
    write_images(f"{scene.lab.folder}/unused.tar", {unused: ["true"]}, {"unused": "unused"})
    victim.copy_in(f"{scene.lab.folder}/unused.tar", "/root/unused.tar")
    ctr("import", "/root/unused.tar")
    with scene.caller.outage():  # the kubelet evicts without a grace period
        victim.fill_disk()
        until(is_collected, "disk pressure and the removal of an unused image")
        until(lambda: not _has_replica(scene, victim), "the eviction")
        victim.fill_disk()
        refused(victim, "No space left", "certs", "renew")
        # Its store may fail at any write. Watches of its API server are then outdated until that stops.
        scene.roll_out()
        until(lambda: len(scene.get("/api/v1/namespaces/default/pods?labelSelector=app%3Dweb&fieldSelector="
                                    f"status.phase%3DRunning,spec.nodeName!%3D{victim}")["items"]) == 4, "the old pods to end")
        eventually(lambda: scene.check_served([machine for machine in scene.members if machine is not victim]))
    scene.caller.sample()
    assert images <= set(ctr("list", "--quiet").split()), f"of {images} only these are left: {ctr('list', '--quiet')}"
    victim.free_disk()
    scene.settle()
    scene.check_pods_work()


def replace_server(scene: Scene) -> None:
    """A server is lost for good, removed, and replaced."""
    lost = scene.servers[0]
    with _losing(scene, lost):
        scene.forget(lost)
        scene.destroy(lost)
        eventually(scene.nodes)
        keelson(scene.server, "remove", lost.name)
    scene.settle()
    scene.join(scene.new_machine(f"{lost}b"), scene.invitation(server=True))
    scene.settle()
    scene.check_pods_work()
