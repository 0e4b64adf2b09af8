"""The controller manager beside a Secret whose key is missing."""
from cases_seal import SECRETS, keys, put, restart
from resource_claims import cluster, named, same

NAMESPACES = "/api/v1/namespaces"
QUOTAS, MAPS = f"{NAMESPACES}/default/resourcequotas", f"{NAMESPACES}/default/configmaps"


def case_controllers_work_beside_an_unreadable_secret(server):
    restart(server, keys("aesgcm", 0))
    put(server, "lost", "word")
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "lost",
             "uid": server.call("GET", f"{SECRETS}/lost")[1]["metadata"]["uid"]}
    server.create(MAPS, {"metadata": {"name": "owned", "ownerReferences": [owner]}})
    server.create(QUOTAS, named("q", hard={"secrets": "5", "configmaps": "5"}))
    for name in "full", "empty":
        server.create(NAMESPACES, {"metadata": {"name": name}})
    server.create(f"{NAMESPACES}/full/secrets", {"metadata": {"name": "s"}})
    restart(server, keys("aesgcm", 1))
    with cluster(server) as c:
        def used():
            return server.call("GET", f"{QUOTAS}/q")[1]["status"].get("used", {})

        def is_gone(name):
            return server.call("GET", f"{NAMESPACES}/{name}")[0] == 404

        for name in "full", "empty":
            c.must("DELETE", f"{NAMESPACES}/{name}")
        c.manage("namespace", "resourcequota")
        c.until(lambda: is_gone("empty"), "the deletion of a namespace without Secrets")
        same(c.until(used, "the quota's status"), {"configmaps": "1"})
        assert not is_gone("full")
        restart(server, keys("aesgcm", 1, 0))
        c.until(lambda: is_gone("full") and used().get("secrets") == "1", "the work that needs Secrets")
        same(server.call("GET", f"{NAMESPACES}/full/secrets")[1]["items"], [])
        same(server.call("GET", f"{MAPS}/owned")[0], 200)
