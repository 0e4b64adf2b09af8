"""Bugs that Kubernetes has fixed in its allocator of devices; fixes.txt lists them."""
from cases_allocation import index, opaque
from resource_claims import ADMIN, CLASSES, FULL, cluster, exactly, first, named, plain, same


def case_upstream136_devices_after_fixes(server):
    def among(test, **more):
        return {"selectors": index(test), **more}

    with cluster(server) as c:
        d = plain(40)
        part = {"allowMultipleAllocations": True, "consumesCounters": [{"counterSet": "card", "counters": {"m": {"value": "1"}}}],
                "capacity": {"lanes": {"value": "9", "requestPolicy": {"default": "1", "validValues": ["1"]}}}}
        split, card = ({"name": name, "resourceSliceCount": 2} for name in ("split", "card"))
        c.slice("here", d[:2], split)
        c.slice("there", d[2:3], split, nodeName="n2")
        c.slice("parts", [{**device, **part} for device in d[3:5]], card)
        c.slice("counters", None, card, nodeName="n1", sharedCounters=[{"name": "card", "counters": {"m": {"value": "1"}}}])
        c.slice("net", d[5:6], allNodes=True)
        c.slice("many", d[6:])
        c.must("POST", CLASSES, named("tuned", config=[opaque("class")]))
        c.must("PATCH", "/api/v1/namespaces/default", ADMIN)
        c.schedule()
        same(c.ask("admin", exactly(**among("< 2", count=2, adminAccess=True))), "r=d0 r=d1")
        same(c.ask("split", first(none=among("> 99", allocationMode="All"), all=among("< 2", allocationMode="All"))),
             "r/all=d0 r/all=d1")
        same(c.ask("part", exactly(**among("== 3", allocationMode="All"))), "r=d3")
        same(c.ask("same-part", exactly(**among("== 3"))), "r=d3")
        same(c.ask("other-part", exactly(**among("== 4"))), FULL)
        same(len(c.ask("most", exactly(**among("> 7", count=32))).split()), 32)
        same(c.ask("tuned", exactly("a", **among("== 6")), exactly("b", **among("== 7", deviceClassName="tuned"))), "a=d6 b=d7")
        same([entry["requests"] for entry in c.status("tuned")["allocation"]["devices"]["config"]], [["b"]])
        c.claim("net", exactly(**among("== 5")))
        for name, device in ("left", 3), ("right", 2):
            c.claim(name, exactly(**among(f"== {device}")))
            c.pod(name, "net", name)
        same((c.node_of("left"), c.node_of("right")), ("n1", "n2"))
