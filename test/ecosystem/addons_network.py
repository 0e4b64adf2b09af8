"""Pod networks, load balancers, DNS and ingress."""
import json

from cluster.caller import PAGE, fetch
from cluster.cluster import eventually, keelson, until
from cluster.machines import SUBNETS
from harness.network import plugins
from trial import CORE, Trial


def add_plugins(t: Trial, *names: str) -> None:
    for machine in t.cluster.members:
        for name in names:
            machine.copy_in(f"{plugins()}/{name}", f"/opt/cni/bin/{name}")


def call_by_name(t: Trial, name: str) -> None:
    """From a pod on each node."""
    t.serve(name)
    for machine in t.cluster.members:
        t.run_pod(f"{name}-{machine}", nodeName=machine.name)
        assert t.in_pod(f"{name}-{machine}", f"wget -qO- http://{name}.default.svc.cluster.local") == PAGE.decode()


def call_from_outside(t: Trial, service: str, host: str) -> str:
    """Returns the address of the load balancer."""
    t.await_text(service, '"ingress":[')
    (ingress,) = t.cluster.get(service)["status"]["loadBalancer"]["ingress"]
    until(lambda: not fetch(t.cluster.lab.connect(ingress["ip"], 80, 2), host), f"the page at {ingress['ip']}")
    return ingress["ip"]


def case_coredns(t: Trial) -> None:
    t.install("--disable=dns")
    t.exercise(lambda name: call_by_name(t, name))
    t.remove(lambda: keelson(t.cluster.server, "addons", "enable", "dns"))


def case_flannel(t: Trial) -> None:
    def change_network(kind: str) -> None:
        keelson(t.cluster.server, "init", f"--pod-network={kind}")
        for machine in t.cluster.members:
            machine.sh("rm -f /etc/cni/net.d/10-flannel.conflist; keelson sync")
        for machine in t.cluster.members:
            machine.reboot()

    def prepare() -> None:
        add_plugins(t, "bridge", "host-local", "portmap")
        change_network("none")

    t.install(has_worker=True, prepare=prepare)
    t.exercise(lambda name: call_by_name(t, name))
    assert int(t.cluster.server.run("cat", "/sys/class/net/flannel.1/statistics/rx_packets")) > 0
    t.remove(lambda: change_network("vxlan"))


def case_multus(t: Trial) -> None:
    """Pods get a second interface beside that of our network."""
    def job(name: str) -> None:
        for pod in name, f"{name}-peer":
            t.run_pod(pod, {"annotations": {"k8s.v1.cni.cncf.io/networks": "extra"}})
        notes = t.cluster.get(f"{CORE}/pods/first")["metadata"]["annotations"]
        ours, extra = (each["ips"][0] for each in json.loads(notes["k8s.v1.cni.cncf.io/network-status"]))
        assert ours.startswith("10.244.") and extra.startswith("10.77."), notes
        assert t.in_pod(f"{name}-peer", f"wget -qO- http://{ours} http://{extra}") == 2 * PAGE.decode()

    t.cluster.hardware["disk_mib"] = 0  # on a disk in memory, the plugin that it copies would exceed its memory limit
    t.install(prepare=lambda: add_plugins(t, "bridge", "host-local"))
    eventually(lambda: t.cluster.server.sh("ls /etc/cni/net.d/00-multus.*"))
    t.create("k8s.cni.cncf.io/v1", "NetworkAttachmentDefinition", "extra", spec={"config": json.dumps(
        {"cniVersion": "0.4.0", "type": "bridge", "bridge": "extra0", "ipam": {"type": "host-local", "subnet": "10.77.0.0/24"}})})
    t.exercise(job)
    t.remove(lambda: t.cluster.server.sh("rm -r /etc/cni/net.d/*multus*"))


def case_metallb(t: Trial) -> None:
    def job(name: str) -> None:
        t.serve(name, "LoadBalancer")
        for each, last in ("first", 200), (name, 200 + (name != "first")):
            assert call_from_outside(t, f"{CORE}/services/{each}", each) == f"{SUBNETS[0]}.{last}"

    t.install("--disable=load-balancer")
    space = {"namespace": "metallb-system"}
    t.create("metallb.io/v1beta1", "IPAddressPool", "lan", space, spec={"addresses": [f"{SUBNETS[0]}.200/30"]})
    t.create("metallb.io/v1beta1", "L2Advertisement", "lan", space)
    t.exercise(job)
    t.remove()


def case_traefik(t: Trial) -> None:
    """Its own chart and kinds, behind our load balancer, as k3s has it."""
    def job(name: str) -> None:
        t.serve(name)
        t.create("traefik.io/v1alpha1", "IngressRoute", name, spec={"routes": [
            {"match": f"Host(`{name}.test`)", "services": [{"name": name, "port": 80}]}]})
        call_from_outside(t, f"{CORE}/services/traefik", f"{name}.test")

    t.install()
    t.exercise(job)
    t.remove()
