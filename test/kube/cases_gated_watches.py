"""Resources whose gates are off cost the control plane nothing."""
from cases_store_writers import audit_flags, audited
from resource_claims import cluster, plain


def case_gated_resources_are_not_watched(server):
    server.restart(*audit_flags(server))
    with cluster(server) as c:
        c.slice("p", plain(1))
        c.schedule()
        c.manage("device-taint-eviction", "namespace")
        c.ask("a")
        c.must("POST", "/api/v1/namespaces", {"metadata": {"name": "brief"}})
        c.must("DELETE", "/api/v1/namespaces/brief")
        c.until(lambda: c.call("GET", "/api/v1/namespaces/brief")[0] == 404, "the end of the namespace")
        assert "does not serve" not in c.bench.logs()
    asked = {resource for _, _, resource in audited(server)}
    assert "resourceslices" in asked and not asked & {"devicetaintrules", "storageversionmigrations"}, asked
