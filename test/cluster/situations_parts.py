"""Built-in parts give way to other programs."""
import contextlib
import http.client
import json

from cluster.cluster import Cluster, condition, eventually, keelson, refused, try_keelson, until
from cluster.scene import IMAGE
from harness.kube import unverified
from harness.network import plugins

NETWORKS, PLUGINS = "/etc/cni/net.d", "/opt/cni/bin"
OURS = f"{NETWORKS}/10-pods.conflist"
OTHER = json.dumps({"cniVersion": "0.4.0", "name": "other", "plugins": [
    {"type": "bridge", "bridge": "other0", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}]})
MESH = """#!/bin/sh
cat >/dev/null
echo "$CNI_ARGS" >>/root/meshed
echo '{"cniVersion": "0.4.0", "code": 100, "msg": "the mesh refuses"}'
[ "$CNI_COMMAND" != ADD ]
"""
OBJECTS = """---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, selector: {run: web}, ports: [{port: 8097}]}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: none}, spec: {podSelector: {}}}
"""
PARTS = ("load-balancer", "kube-proxy", "network-policy", "metrics")


def address_of(c: Cluster, name: str) -> str:
    def check() -> str:
        pod = c.get(f"/api/v1/namespaces/default/pods/{name}")
        assert condition(pod, "Ready")["status"] == "True", pod["status"]
        return pod["status"]["podIP"]
    return eventually(check)


def run_pod(c: Cluster, name: str) -> str:
    eventually(lambda: c.kubectl("run", name, f"--image={IMAGE}"))
    return address_of(c, name)


def active_parts(c: Cluster) -> set[str]:
    rules = c.server.run("nft", "list", "ruleset")
    signs = (c.get("/api/v1/namespaces/default/services/web")["status"] != {"loadBalancer": {}}, "kube-proxy" in rules,
             "network-policy" in rules, "metrics.k8s.io" in str(c.get("/apis")))
    return {part for part, is_active in zip(PARTS, signs) if is_active}


def addons_come_and_go(c: Cluster) -> None:
    c.apply(OBJECTS)
    until(lambda: active_parts(c) == set(PARTS), "all parts")
    for i, part in enumerate(PARTS):
        keelson(c.server, "addons", "disable", part)
        until(lambda rest=set(PARTS[i + 1:]): active_parts(c) == rest, f"the end of {part}")
    said = try_keelson(c.server, "doctor")
    assert said.returncode == 1 and "kube-proxy is off" in said.stdout and "does not enforce" in said.stdout, said
    c.server.run("nft", "add table ip kube-proxy")  # as Kubernetes' own would
    keelson(c.server, "addons", "enable", "network-policy")
    until(lambda: active_parts(c) == {"network-policy", "kube-proxy"}, "the policies, beside the other proxy's table")
    c.server.write("/root/all.yaml", json.dumps({"addons": dict.fromkeys(PARTS, True)}))
    keelson(c.server, "init", "--config=/root/all.yaml")
    until(lambda: active_parts(c) == set(PARTS), "all parts again")
    eventually(lambda: c.server.run("timeout", "5", "bash", "-c", "</dev/tcp/10.96.0.1/443"))


def chained_plugin_is_called(c: Cluster) -> None:
    config = json.loads(c.server.run("cat", OURS))
    c.server.write(f"{NETWORKS}/new", json.dumps({**config, "plugins": [*config["plugins"], {"type": "mesh"}]}))
    c.server.run("mv", f"{NETWORKS}/new", OURS)
    until(lambda: f"{PLUGINS}/mesh is missing" in try_keelson(c.server, "status").stdout, "the missing plugin's finding")
    c.server.write(f"{PLUGINS}/mesh", MESH)
    c.server.run("chmod", "+x", f"{PLUGINS}/mesh")
    keelson(c.server, "init", "--mtu=1400")
    until(lambda: [each.get("mtu") for each in json.loads(c.server.run("cat", OURS))["plugins"]] == [1350, None], "the new MTU")
    c.kubectl("run", "meshed", f"--image={IMAGE}")
    eventually(lambda: c.server.run("grep", "K8S_POD_NAME=meshed", "/root/meshed"))
    c.kubectl("delete", "--wait=false", "pod/meshed")


def start(c: Cluster) -> None:
    """On a machine where another program has a network, until that is removed."""
    server = c.new_machine("s1")
    server.write(f"{NETWORKS}/05-earlier.conflist", OTHER)
    for name in "bridge", "host-local":
        server.copy_in(f"{plugins()}/{name}", f"/usr/lib/cni/{name}")
    c.found(server, "init", "--disable=ingress", "--disable=dns")
    assert run_pod(c, "web").startswith("10.244.")
    assert "05-earlier.conflist is another network" in keelson(server, "doctor")
    server.sh(f"rm {NETWORKS}/05-earlier.conflist; keelson sync")


def case_short_parts(c: Cluster) -> None:
    start(c)
    addons_come_and_go(c)
    chained_plugin_is_called(c)
    keelson(c.server, "reset")
    assert c.server.run("find", "/opt/cni", "/etc/cni", "!", "-type", "d") == f"{PLUGINS}/mesh\n"


def case_parts_pod_network(c: Cluster) -> None:
    """To another plugin and back."""
    start(c)
    until(lambda: c.kubectl("annotate", "node/s1", "keelson.io/mtu-") and "keeps undoing" in c.server.journal(), "the back-off")
    c.kubectl("annotate", "node/s1", "keelson.io/mtu-")
    until(lambda: "keelson.io/mtu" in c.nodes()["s1"]["metadata"]["annotations"], "the annotation, after the pause")
    refused(c.server, "--pod-network none", "addons", "disable", "pod-network")
    assert "reboot each machine" in keelson(c.server, "init", "--pod-network=none")
    assert c.server.run("ls", NETWORKS) == ""
    c.server.write(f"{NETWORKS}/20-other.conflist", OTHER)
    assert run_pod(c, "new").startswith("10.88.")
    server = c.server
    server.power_off()  # a reboot would end these pods, which have no controller
    server.boot()
    until(lambda: address_of(c, "web").startswith("10.88."), "the old pod on the new network")
    left = c.server.sh("ls /sys/class/net; nft list tables")
    assert not any(name in left for name in ("cni0", "keelson", "pod-network")), left
    c.server.run("rm", f"{NETWORKS}/20-other.conflist")
    keelson(c.server, "init", "--pod-network=vxlan")
    server.power_off()
    server.boot()
    until(lambda: address_of(c, "new").startswith("10.244."), "the pod on our network")
    eventually(c.check_healthy)


def scrape(c: Cluster, endpoints: dict, path: str, token: str) -> tuple[int, str]:
    address, port = endpoints["addresses"][0]["ip"], endpoints["ports"][0]
    connection = (http.client.HTTPSConnection(address, port["port"], timeout=10, context=unverified())
                  if port["name"] == "https-metrics" else http.client.HTTPConnection(address, port["port"], timeout=10))
    with contextlib.closing(connection), c.lab.as_client(), contextlib.suppress(ConnectionRefusedError):
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        response = connection.getresponse()
        return response.status, response.read().decode()
    return 0, ""


def case_parts_monitoring(c: Cluster) -> None:
    """Finds and scrapes them as the ServiceMonitors of kube-prometheus do."""
    c.found(c.new_machine("s1"), "init", "--disable=ingress", "--disable=dns")
    keelson(c.server, "addons", "enable", "monitoring")
    c.kubectl("create", "clusterrolebinding", "a", "--clusterrole=system:monitoring", "--serviceaccount=default:default")
    token, found = eventually(lambda: c.kubectl("create", "token", "default")).strip(), []
    for name, series in ("kube-scheduler", "scheduler_pending"), ("kube-controller-manager", "workqueue_"), ("etcd", "has_leader"):
        (service,) = c.get(f"/api/v1/namespaces/kube-system/services?labelSelector=app.kubernetes.io/name={name}")["items"]
        found += c.get(f"/api/v1/namespaces/kube-system/endpoints/{service['metadata']['name']}")["subsets"]
        until(lambda: series in scrape(c, found[-1], "/metrics", token)[1], f"the metrics of {name}")
        if name != "etcd":
            assert scrape(c, found[-1], "/metrics", "wrong")[0] == 401
            assert "kubernetes_healthcheck{" in scrape(c, found[-1], "/metrics/slis", token)[1]
    keelson(c.server, "addons", "disable", "monitoring")
    assert [scrape(c, each, "/metrics", token)[0] for each in found] == [0, 0, 0]
    assert not c.get("/api/v1/namespaces/kube-system/services")["items"]
