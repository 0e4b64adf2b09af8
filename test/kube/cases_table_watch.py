"""Watches of tables. The case also passes on Kubernetes (run --real)."""
MAPS = "/api/v1/namespaces/default/configmaps"


def case_upstream136_only_the_first_event_has_columns(server):
    for name in "ab":
        server.create(MAPS, {"metadata": {"name": name}})
    watch = server.watch(f"{MAPS}?watch=1&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&sendInitialEvents=true",
                         "application/json;as=Table;v=v1;g=meta.k8s.io")
    first, *others = (watch.next()["object"]["columnDefinitions"] for _ in range(3))
    watch.close()
    assert [column["name"] for column in first] == ["Name", "Data", "Age"], first
    assert others == [None, None], others
