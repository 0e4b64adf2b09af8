"""The node controller of 1.37 reads leases from the API server. test/unit/controllers/node_leases.txt has a stale cache."""
from cases_store_writers import audit_flags, audited
from next_release import await_condition, upgraded
from resource_claims import named


def case_node_leases_are_confirmed(server):
    server.flags += audit_flags(server)
    with upgraded(server) as c:
        c.must("POST", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases",
               named("n1", renewTime="2020-01-01T00:00:00.000000Z"))
        c.flags += ["--node-startup-grace-period=1s"]
        c.manage("node-lifecycle")
        for node in ("n1", "n2"):
            await_condition(c, f"/api/v1/nodes/{node}", "Ready", status="Unknown")
    assert ("system:serviceaccount:kube-system:node-controller", "get", "leases") in audited(server)
