"""Volumes and databases."""
from typing import Any

from cluster.cluster import eventually, until
from trial import CORE, Trial

SNAPSHOTS = "snapshot.storage.k8s.io"


def claim(t: Trial, name: str, kind: str, size: str = "1Mi", **spec: Any) -> None:
    t.create("v1", "PersistentVolumeClaim", name, spec={"storageClassName": kind, "accessModes": ["ReadWriteOnce"],
                                                        "resources": {"requests": {"storage": size}}, **spec})


def write_to_volume(t: Trial, name: str, kind: str) -> None:
    claim(t, name, kind)
    t.run_pod(name, claim=name)
    t.in_pod(name, f"echo {name} >/data/file")
    assert t.in_pod("first", "cat /data/file") == "first\n"


def case_local_path_provisioner(t: Trial) -> None:
    t.install()
    t.exercise(lambda name: write_to_volume(t, name, "local-path"))
    assert t.cluster.server.sh("cat /opt/local-path-provisioner/*second/file") == "second\n"
    t.remove()
    assert t.cluster.server.run("ls", "/opt/local-path-provisioner") == ""


def case_csi_hostpath(t: Trial) -> None:
    """Provisions a volume, restores a snapshot of it, and enlarges it."""
    def job(name: str) -> None:
        write_to_volume(t, name, "csi")
        t.create(f"{SNAPSHOTS}/v1", "VolumeSnapshot", name, spec={"volumeSnapshotClassName": "csi-hostpath-snapclass",
                                                                  "source": {"persistentVolumeClaimName": name}})
        claim(t, f"{name}-copy", "csi", dataSource={"apiGroup": SNAPSHOTS, "kind": "VolumeSnapshot", "name": name})
        t.run_pod(f"{name}-copy", claim=f"{name}-copy")
        assert t.in_pod(f"{name}-copy", "cat /data/file") == f"{name}\n"
        t.cluster.kubectl("patch", f"pvc/{name}", "--patch", "spec: {resources: {requests: {storage: 2Mi}}}")
        t.await_text(f"{CORE}/persistentvolumeclaims/{name}", '"capacity":{"storage":"2Mi"}')

    t.install()
    t.create("storage.k8s.io/v1", "StorageClass", "csi", provisioner="hostpath.csi.k8s.io", allowVolumeExpansion=True)
    t.exercise(job)
    t.remove()
    assert not t.cluster.get("/apis/storage.k8s.io/v1/csinodes/s1")["spec"]["drivers"]


def fail_over(t: Trial, name: str, service: str, pods: list[str]) -> None:
    """Writes a table and deletes the primary. Another instance must take over, with the table."""
    def primary() -> str:
        subsets = t.cluster.get(f"{CORE}/endpoints/{service}").get("subsets")
        assert subsets and "addresses" in subsets[0], f"{service} has no primary"
        return subsets[0]["addresses"][0]["targetRef"]["name"]

    def sql(pod: str, statement: str) -> str:
        return t.cluster.kubectl("exec", pod, "--", "psql", "--username=postgres", "-Atc", statement).strip()

    eventually(lambda: sql(primary(), f"create table {name} as select 7 as n"))
    until(lambda: all(sql(pod, f"table {name}") == "7" for pod in pods), "replication")
    t.await_workloads()
    t.cluster.kubectl("delete", f"pod/{(old := primary())}")
    until(lambda: primary() != old, "another primary")
    eventually(lambda: sql(primary(), f"update {name} set n = 8"))
    until(lambda: all(sql(pod, f"table first union table {name}") == "8" for pod in pods), "the old primary as a replica")
    t.await_workloads()


def case_cloudnative_pg(t: Trial) -> None:
    t.install()
    t.create("postgresql.cnpg.io/v1", "Cluster", "db", spec={
        "instances": 2, "imageName": "ghcr.io/cloudnative-pg/postgresql:15", "storage": {"size": "1Gi"}, "smartShutdownTimeout": 5})
    t.await_condition("/apis/postgresql.cnpg.io/v1/namespaces/default/clusters/db")
    t.exercise(lambda name: fail_over(t, name, "db-rw", ["db-1", "db-2"]))
    t.remove()


def case_patroni(t: Trial) -> None:
    t.install()
    t.await_condition(f"{CORE}/pods/patronidemo-2")
    t.exercise(lambda name: fail_over(t, name, "patronidemo", [f"patronidemo-{i}" for i in range(3)]))
    t.remove()
