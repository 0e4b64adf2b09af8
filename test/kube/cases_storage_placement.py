"""The scheduler of 1.37 scores nodes by free storage, and waits for CSI drivers."""
from cases_unused_claims import CLAIMS, SPEC, using
from next_release import upgraded
from resource_claims import cluster, named, same

STORAGE = "/apis/storage.k8s.io/v1"
PACKING = [{"utilization": 0, "score": 0}, {"utilization": 100, "score": 10}]


def driver(c, name, **spec):
    c.must("POST", f"{STORAGE}/storageclasses",
           {"metadata": {"name": name}, "provisioner": name, "volumeBindingMode": "WaitForFirstConsumer"})
    return c.must("POST", f"{STORAGE}/csidrivers", named(name, **spec))


def selected_node(c, name):
    return c.until(lambda: c.must("GET", f"{CLAIMS}/{name}")["metadata"].get("annotations", {}).get(
        "volume.kubernetes.io/selected-node"), f"a node for {name}")


def case_upstream136_storage_capacity_scoring(server):
    def taken(prefix):
        return [v["metadata"]["name"] for v in c.must("GET", "/api/v1/persistentvolumes")["items"]
                if v["spec"].get("claimRef", {}).get("name", "").startswith(prefix)]

    with upgraded(server) as c:
        driver(c, "made", storageCapacity=True)
        driver(c, "ready")
        for node, size in (("n1", "2Gi"), ("n2", "9Gi")):
            c.must("POST", f"{STORAGE}/namespaces/default/csistoragecapacities", {
                "metadata": {"name": node}, "storageClassName": "made", "nodeTopology": {"matchLabels": {"rack": node}},
                "capacity": size, "maximumVolumeSize": "1Gi"})
            for i in range(3):
                c.must("POST", "/api/v1/persistentvolumes", named(
                    f"{node}-{i}", storageClassName="ready", accessModes=["ReadWriteOnce"], capacity={"storage": size},
                    local={"path": "/disk"}, nodeAffinity={"required": {"nodeSelectorTerms": [
                        {"matchExpressions": [{"key": "rack", "operator": "In", "values": [node]}]}]}}))
                c.must("PATCH", f"/api/v1/persistentvolumes/{node}-{i}/status", {"status": {"phase": "Available"}})
        for node, args in (("n2", {}), ("n1", {"shape": PACKING})):
            names = [f"{node}-{kind}-{i}" for kind in ("made", "ready") for i in range(2)]
            for name in names:
                c.must("POST", CLAIMS, named(name, storageClassName=name.split("-")[1], **SPEC))
            c.schedule("VolumeBinding", **args)
            for name in names:
                c.pod(name, volumes=using(name))
            same([selected_node(c, name) for name in names[:2]], [node] * 2)
            c.until(lambda: len(taken(node)) == 2, "two volumes")
            same({name[:2] for name in taken(node)}, {node})


def case_storage_shape_needs_its_gate(server):
    with cluster(server) as c:
        c.schedule("VolumeBinding", shape=PACKING)
        assert c.bench.ended(c.scheduler) == 1 and "needs the feature gate StorageCapacityScoring" in c.bench.logs()


def case_upstream136_storage_driver_is_awaited(server):
    with upgraded(server) as c:
        same(driver(c, "lax")["spec"]["preventPodSchedulingIfMissing"], False)
        driver(c, "strict", preventPodSchedulingIfMissing=True)
        for name in ("lax", "strict"):
            c.must("POST", CLAIMS, named(name, storageClassName=name, **SPEC))
            c.pod(name, volumes=using(name))
        c.schedule()
        selected_node(c, "lax")
        assert "2 strict CSI driver is not installed on the node" in c.outcome("strict")
        for node, name in (("n1", "lax"), ("n2", "strict")):
            c.must("POST", f"{STORAGE}/csinodes", named(node, drivers=[{"name": name, "nodeID": node}]))
        same(selected_node(c, "strict"), "n2")
