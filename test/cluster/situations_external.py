"""Clusters on an etcd that somebody else runs."""
import json

from cluster import old_clusters
from cluster.cluster import DATA, Cluster, eventually, join_line, keelson, refused, try_keelson, until
from cluster.external_etcd import FOLDER, ExternalEtcd
from cluster.situations_migrate import Application, add_machines, migrate_all
from cluster.situations_parts import run_pod

INIT = ("init", "--disable=ingress")


def flags_for(etcd: ExternalEtcd) -> list[str]:
    return [f"--store-endpoints={','.join(etcd.endpoints)}", f"--store-ca={FOLDER}/ca.crt", f"--store-cert={FOLDER}/client.crt",
            f"--store-key={FOLDER}/client.key"]


def has_config_map(c: Cluster, name: str) -> bool:
    return c.request(f"/api/v1/namespaces/default/configmaps/{name}")[0] == 200


def loses_members(c: Cluster, etcd: ExternalEtcd) -> None:
    for i, member in enumerate(etcd.members):
        member.run("systemctl", "stop", "site-etcd")
        eventually(lambda: c.kubectl("create", "configmap", f"without-{i}"))
        assert "[external-store-down]" in try_keelson(c.server, "doctor").stdout
        member.run("systemctl", "start", "site-etcd")
        eventually(lambda: keelson(c.server, "doctor"))


def restores(c: Cluster, etcd: ExternalEtcd) -> None:
    """Onto the same etcd, and then from the backup's snapshot into a store of its own."""
    machine = c.server
    keelson(machine, "backup", "/root/backup")
    c.kubectl("create", "configmap", "later")
    keelson(machine, "reset", "--force")
    refused(machine, "already has a cluster's objects", *INIT, *flags_for(etcd))
    c.found(machine, "restore", "/root/backup", *flags_for(etcd))
    assert has_config_map(c, "later")
    keelson(machine, "reset", "--force")
    c.found(machine, "restore", "/root/backup")
    assert has_config_map(c, "without-0") and not has_config_map(c, "later")
    assert c.kvctl(machine, "get", "/registry/configmaps/default/without-0")


def case_short_external_etcd(c: Cluster) -> None:
    first, second, third = (c.new_machine(name) for name in ("s1", "s2", "e3"))
    etcd = ExternalEtcd([first, second, third])
    refused(first, etcd.endpoints[0], *INIT, *flags_for(etcd)[:2])
    assert first.ask("test", "-e", f"{DATA}/machine.json").returncode == 1
    first.write("/etc/keelson/config.yaml", json.dumps({"store": etcd.setting}))
    printed = c.found(first, *INIT)
    first.run("rm", "/etc/keelson/config.yaml")
    c.join(second, join_line(printed, server=True))
    run_pod(c, "web")
    assert etcd.has("/registry/pods/default/web") and not first.ask("ls", f"{DATA}/store").stdout
    assert "The store is external" in keelson(first, "doctor")
    refused(first, "store is external", "recover")
    loses_members(c, etcd)
    keelson(second, "reset")
    c.forget(second)
    until(lambda: list(c.nodes()) == ["s1"], "the end of the node")
    restores(c, etcd)


def case_endpoints_of_two_stores(c: Cluster) -> None:
    first, other = c.new_machine("s1"), c.new_machine("e2")
    urls = [f"http://{machine.address}:12379" for machine in (first, other)]
    for machine, url in zip((first, other), urls):
        machine.copy_in(old_clusters.ETCD, "/opt/etcd")
        machine.run("systemd-run", "--service-type=notify", "/opt/etcd", "--data-dir=/srv/etcd", f"--listen-client-urls={url}",
                    f"--advertise-client-urls={url}", "--listen-peer-urls=http://127.0.0.1:12380")
    c.found(first, *INIT, f"--store-endpoints={urls[0]}")
    refused(first, "not members of the same store", "init", f"--store-endpoints={','.join(urls)}")
    other.power_off()
    assert "cannot check" in try_keelson(first, "init", "--dry-run", f"--store-endpoints={','.join(urls)}").stderr


def case_migrate_external_etcd(c: Cluster) -> str:
    images = add_machines(c, 2, 0)
    etcd = ExternalEtcd(c.servers)
    old_clusters.make_kubeadm(c, images, {"external": etcd.setting})
    application = Application(c, "/srv/db")
    migrate_all(c, "/etc/kubernetes", is_killed=False)
    application.check(restarts=0)
    assert etcd.has("/registry/deployments/kube-public/later-0")
    eventually(lambda: keelson(c.server, "doctor"), 60)
    for machine in c.members:
        keelson(machine, "migrate", "--undo", "--yes")
    until(lambda: c.get("/version")["minor"] == "34", "the old API server")
    eventually(lambda: c.kubectl("get", "deployment/later-0", "--namespace=kube-public"))
    application.check_rows()
    return f"{len(application.rows())} rows"
