"""A default k3s cluster is migrated, backed up, destroyed and restored on new machines."""
import http.client
import json
import pathlib
import platform

from cluster import k3s_addons, k3s_stand_in, situations_charts
from cluster.cluster import DATA, Cluster, eventually, join_line, keelson, try_keelson, until
from cluster.k3s_stand_in import K3S
from cluster.machines import CLIENT, Machine
from cluster.scene import SERVE
from cluster.situations_claims import listed
from cluster.situations_migrate import Application, add_machines, check_nothing_lost, migrate_all
from harness.network import run
from images import Layer
from oci_archive import MACHINES, Archive

PUBLIC, SECOND = "203.0.113.7", "192.168.81.99"
PAGE, WEB = b"of several platforms\n", "docker.io/library/web:1"
SITE = """---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2, selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "web:1", imagePullPolicy: Never}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, selector: {app: web},
 ports: [{port: 8080, targetPort: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: web.lab.test,
 http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]}}
"""


def write_web(path: str) -> str:
    """Its index also lists platforms whose files it lacks, as after a pull."""
    layer, archive = Layer(), Archive()
    layer.add_busybox(("httpd", "sh"))
    layer.add("pages/index.html", PAGE)
    archive.add_image(WEB, [layer.finish()], {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", SERVE]})
    own = archive.images.pop()
    names = own.pop("annotations")
    manifests = [{**own, "platform": {"os": "linux", "architecture": MACHINES[platform.machine()]}}]
    manifests += [{**own, "digest": f"sha256:{str(i) * 64}", "platform": {"os": "linux", "architecture": architecture}}
                  for i, architecture in enumerate(("386", "s390x"))]
    index = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": manifests}
    archive.images.append({**archive.add_blob(json.dumps(index).encode(), "index.v1+json"), "annotations": names})
    archive.write(path)
    return path


def forward_public_address(c: Cluster, machine: Machine) -> None:
    """The client plays the router too."""
    run(*c.lab.on_client(), "ip", "address", "replace", f"{PUBLIC}/32", "dev", "lo")
    pathlib.Path(c.lab.folder, "router").write_text(
        f"table ip router\ndelete table ip router\ntable ip router {{\n"
        f"chain out {{ type nat hook output priority -100; ip daddr {PUBLIC} dnat to {machine.address}; }}\n"
        f"chain post {{ type nat hook postrouting priority 100; ip saddr {PUBLIC} snat to {CLIENT}; }}\n}}\n", encoding="ascii")
    run(*c.lab.on_client(), "nft", "--file", f"{c.lab.folder}/router")


def check_addresses(c: Cluster, *more: str) -> None:
    for address in PUBLIC, *more, *(machine.address for machine in c.members):
        for port in 80, 8080:
            connection = http.client.HTTPConnection(address, port, timeout=5)
            with c.lab.as_client():
                connection.request("GET", "/", headers={"Host": "web.lab.test"})
            assert connection.getresponse().read() == PAGE, (address, port)
            connection.close()
    for machine in c.members:
        machine.run("bash", "-c", ": </dev/tcp/127.0.0.1/80")


def build_layout(c: Cluster) -> Application:
    images = [*add_machines(c, 1, 1), *k3s_addons.write_images(c.lab.folder, with_ingress=True),
              write_web(f"{c.lab.folder}/web.tar"), situations_charts.write_image(f"{c.lab.folder}/helm.tar")]
    k3s_stand_in.make(c, images, has_etcd=False, settings={"config.yaml": f"node-external-ip: {PUBLIC}\n"})
    c.server.inspect("ip", "address", "add", f"{SECOND}/24", "dev", "eth0")
    for machine in c.members:
        k3s_stand_in.pin_images(machine)
    k3s_addons.add_dns(c)
    k3s_addons.add_traefik(c)
    c.apply(SITE)
    for name, port in ("traefik", 80), ("web", 8080):
        k3s_addons.balance(c, name, port, [PUBLIC])
    c.kubectl("annotate", "node/s1", f"k3s.io/external-ip={PUBLIC}")
    return Application(c, "" if k3s_addons.add_storage(c) else f"{K3S}/storage/db")


def upgrade_chart(c: Cluster, revision: int) -> None:
    c.kubectl("patch", "helmchart/traefik", "--type=merge", "--patch", json.dumps({"spec": {"set": {"a": revision}}}))
    until(lambda: c.get("/api/v1/namespaces/default/configmaps/release")["data"]["revision"] == str(revision), "the upgrade")
    c.kubectl("wait", "helmchart/traefik", "--for=condition=Ready", "--timeout=2m")


def back_up(c: Cluster) -> None:
    """The database is stopped for it, as the manual says. Archives of images are in no backup."""
    c.kubectl("scale", "deployment/writer", "statefulset/db", "--replicas=0")
    c.kubectl("wait", "pods", "--selector=app in (db, writer)", "--for=delete", "--timeout=2m")
    for machine in c.members:
        done = try_keelson(machine, "backup", "--volumes", "b.tar")
        assert done.returncode == 0 and [saved for saved, _ in listed(done.stderr).values()] == [machine in c.workers], done
        machine.copy_out("/root/b.tar", f"{c.lab.folder}/{machine}.tar")
    assert "none is missing" in keelson(c.server, "backup", "--drill", "b.tar")
    c.images = []
    for name in c.server.run("ls", f"{DATA}/images").split():
        c.images.append(f"{c.lab.folder}/{name}")
        c.server.copy_out(f"{DATA}/images/{name}", c.images[-1])


def restore(c: Cluster) -> None:
    for machine in c.members:
        c.destroy(machine)
    server, worker = c.new_machine("s1"), c.new_machine("w1")
    for machine in server, worker:
        machine.copy_in(f"{c.lab.folder}/{machine}.tar", "/root/b.tar")
    c.found(server, "restore", "b.tar")
    keelson(worker, "restore", "b.tar")
    c.join(worker, join_line(keelson(server, "token", "create", "--allow-node=w1"), server=False))
    c.kubectl("scale", "deployment/writer", "statefulset/db", "--replicas=1")


def case_migrate_k3s_layout(c: Cluster) -> str:
    application = build_layout(c)
    forward_public_address(c, c.server)
    eventually(lambda: check_addresses(c, SECOND))
    k3s_stand_in.write_kine(c)
    migrate_all(c, "/etc/rancher", is_killed=False)
    assert "not lost:    DNS names: 7" in check_nothing_lost(c.server)
    check_addresses(c, SECOND)
    assert PUBLIC in c.kubectl("get", "service/web", "--output=jsonpath={..ingress[*].ip}")
    application.check_rows()
    upgrade_chart(c, 2)

    back_up(c)
    rows = application.rows()
    restore(c)
    forward_public_address(c, c.server)
    eventually(lambda: check_addresses(c))
    c.server.write("/root/rows", "".join(f"{row}\n" for row in rows))
    application.check_rows()
    upgrade_chart(c, 3)
    real = [name for name in ("flanneld", "local-path-provisioner") if k3s_stand_in.part(name)]
    return f"{len(rows)} rows; with {real}"
