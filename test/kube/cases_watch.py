"""Watches under load: what a client may conclude from a bookmark, and what it is shown of objects that it loses."""
import json

from cases_api import CONFIGMAPS, create, expect

MERGE = "application/merge-patch+json"
BOOKMARKS = f"{CONFIGMAPS}?watch=true&allowWatchBookmarks=true"


def revision(thing):
    return int(thing["metadata"]["resourceVersion"])


def follow(watch, last):
    """Reads until a bookmark tells that `last` has been reached. After a bookmark nothing older may come, since a client
    resumes there. Returns the names in the order of their events, and how many bookmarks there were."""
    names, bookmarks, told = [], 0, 0
    while told < last:
        event = watch.next()
        expect(event is not None and event["type"] != "ERROR", event)
        at = revision(event["object"])
        if event["type"] == "BOOKMARK":
            bookmarks, told = bookmarks + 1, at
        else:
            expect(at > told, f"event at {at} after a bookmark at {told}")
            names.append(event["object"]["metadata"]["name"])
    return names, bookmarks


def fill(server, first, count, labels=None):
    """Objects of 4 KB. The revision of the last."""
    made = [create(server, f"c{i:04}", labels, x="x" * 4000) for i in range(first, first + count)]
    return revision(made[-1])


def case_a_bookmark_comes_after_its_events(server):
    """At a resume with more than a queue holds, and at the end of what there was."""
    begin = revision(server.call("GET", CONFIGMAPS)[1])
    last = fill(server, 0, 100, {"odd": "1"})
    everything = [f"c{i:04}" for i in range(100)]
    for selector in ("", "&labelSelector=odd%3D1", "&fieldSelector=metadata.name%21%3Dx"):
        watch = server.watch(f"{BOOKMARKS}&resourceVersion={begin}{selector}")
        names, bookmarks = follow(watch, last)
        expect(names == everything and bookmarks == 1, (selector, names))
        watch.close()
    watch = server.watch(f"{BOOKMARKS}&sendInitialEvents=true&resourceVersionMatch=NotOlderThan")
    events = [watch.next() for _ in range(100)]
    later = fill(server, 100, 50)  # while the client is still reading
    expect([e["object"]["metadata"]["name"] for e in events] == everything, "all, and no bookmark between them")
    end = watch.next()
    expect(end["object"]["metadata"]["annotations"]["k8s.io/initial-events-end"] == "true"
           and last <= revision(end["object"]), end)
    names = [watch.next()["object"]["metadata"]["name"] for _ in range(50)]
    expect(names == [f"c{i:04}" for i in range(100, 150)] and revision(end["object"]) < later, names)
    watch.close()
    watch = server.watch(f"{BOOKMARKS}&resourceVersion={begin}&labelSelector=odd%3D2")
    expect(follow(watch, later) == ([], 1), "who sees nothing is told how far it is")
    watch.close()


def case_a_stopping_server_sends_a_bookmark(server):
    """From there a client can resume on any server that is running."""
    begin = revision(server.call("GET", CONFIGMAPS)[1])
    quiet = server.watch(f"/api/v1/secrets?watch=true&allowWatchBookmarks=true&resourceVersion={begin}")
    plain = server.watch(f"/api/v1/secrets?watch=true&resourceVersion={begin}")
    last = fill(server, 0, 3)
    server.call("GET", "/api/v1/secrets")
    server.stop()
    expect(follow(quiet, last)[0] == [] and plain.next() is None, "only a watch that allows bookmarks gets one")
    server.start()


def case_a_bookmark_by_the_clock_waits_for_a_slow_reader(server):
    """One comes each minute. The first falls into a time when the client does not read."""
    begin = revision(server.call("GET", CONFIGMAPS)[1])
    big = "x" * 1000000
    for i in range(12):  # more than sockets hold
        last = revision(create(server, f"big{i:02}", x=big))
    slow = server.watch(f"{BOOKMARKS}&resourceVersion={begin}", timeout_s=120)
    clock = server.watch(f"{BOOKMARKS}&resourceVersion={last}", timeout_s=120)
    bookmark = clock.next()
    expect(bookmark["type"] == "BOOKMARK" and revision(bookmark["object"]) >= last, "by the clock")
    names, _ = follow(slow, last)
    expect(names == [f"big{i:02}" for i in range(12)], names)
    slow.close()
    clock.close()


def case_who_loses_an_object_sees_what_it_was(server):
    """An object that a change takes out of a selector is DELETED: with the content that matched, at the new revision."""
    def lost(query, accept="application/json"):
        made = create(server, "a", {"tier": "one"}, x="1")
        watch = server.watch(f"{CONFIGMAPS}?watch=true&resourceVersion={revision(made)}&{query}", accept=accept)
        code, changed = server.call("PATCH", f"{CONFIGMAPS}/a", {"metadata": {"labels": {"tier": "two"}}, "data": {"x": "2"}},
                                    MERGE)
        expect(code == 200, changed)
        late = server.watch(f"{CONFIGMAPS}?watch=true&resourceVersion={revision(made)}&{query}", accept=accept)
        event, again = watch.next(), late.next()
        watch.close()
        late.close()
        for row in event["object"].get("rows", []) + again["object"].get("rows", []):
            del row["cells"]  # the age goes on
        expect(event == again, "whoever comes later sees the same")
        expect(event["type"] == "DELETED", event)
        server.call("DELETE", f"{CONFIGMAPS}/a")
        return event["object"], made, changed

    seen, made, changed = lost("labelSelector=tier%3Done")
    made["metadata"]["resourceVersion"] = changed["metadata"]["resourceVersion"]
    expect(seen == made, json.dumps(seen))
    meta = "as=PartialObjectMetadata;v=v1;g=meta.k8s.io"
    seen, made, changed = lost("labelSelector=tier%3Done", f"application/json;{meta}")
    expect(seen["kind"] == "PartialObjectMetadata" and seen["metadata"]["labels"] == {"tier": "one"}
           and revision(seen) == revision(changed), seen)
    seen, made, changed = lost("labelSelector=tier%21%3Dtwo", "application/json;as=Table;v=v1;g=meta.k8s.io")
    row = seen["rows"][0]["object"]
    expect(seen["kind"] == "Table" and row["metadata"]["labels"] == {"tier": "one"} and revision(row) == revision(changed), seen)


def case_a_pod_leaves_a_field_selector(server):
    pods = "/api/v1/namespaces/default/pods"
    made = server.create(pods, {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
    watch = server.watch(f"{pods}?watch=true&resourceVersion={revision(made)}&fieldSelector=spec.nodeName%3D")
    server.create(f"{pods}/p/binding", {"metadata": {"name": "p"}, "target": {"kind": "Node", "name": "n"}})
    event = watch.next()
    expect(event["type"] == "DELETED" and "nodeName" not in event["object"]["spec"]
           and revision(event["object"]) > revision(made), event)
    watch.close()


def case_a_queue_filled_to_the_byte_goes_on(server):
    """An event may end where the queue is full."""
    frame = len(json.dumps({"type": "ADDED", "object": create(server, "c00", x="")}, separators=(",", ":")) + "\n")
    watch = server.watch(f"{CONFIGMAPS}?watch=true&resourceVersion={revision(server.call('GET', CONFIGMAPS)[1])}")
    for i, size in enumerate(range(65533, 65540)):  # a revision may have a digit more than that of the first
        create(server, f"c{i + 1:02}", x="x" * (size - frame))
        expect(watch.next()["object"]["metadata"]["name"] == f"c{i + 1:02}", size)
    watch.close()
