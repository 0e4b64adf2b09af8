"""Lists in pages, lists of the past, deletions of collections and what becomes of dependents."""
import concurrent.futures
import json
import time

from cases_answers import PROTO, fields, unwrap
from cases_api import CONFIGMAPS, create, expect, refused

MERGE = "application/merge-patch+json"


def names(body):
    return [item["metadata"]["name"] for item in body["items"]]


def page(server, query):
    code, body = server.call("GET", f"{CONFIGMAPS}?{query}")
    expect(code == 200, body)
    return body


def case_pages_are_one_list(server):
    """What is written between two pages is in neither: not in those from the cache, nor in those from the past."""
    for i in range(7):
        create(server, f"c{i}", {"odd": str(i % 2)})
    first = page(server, "limit=3")
    meta = first["metadata"]
    expect(names(first) == ["c0", "c1", "c2"] and meta["remainingItemCount"] == 4, first)
    same = page(server, f"limit=3&continue={meta['continue']}")
    expect(names(same) == ["c3", "c4", "c5"] and same["metadata"]["remainingItemCount"] == 1, same)
    create(server, "c31")
    server.call("DELETE", f"{CONFIGMAPS}/c5")
    server.call("PATCH", f"{CONFIGMAPS}/c4", {"data": {"new": "1"}}, MERGE)
    second = page(server, f"limit=3&continue={meta['continue']}")
    expect(second == same, second)
    last = page(server, f"limit=3&continue={second['metadata']['continue']}")
    expect(names(last) == ["c6"] and "continue" not in last["metadata"]
           and last["metadata"]["resourceVersion"] == meta["resourceVersion"], last)
    odd = page(server, "limit=1&labelSelector=odd%3D1")
    expect(names(odd) == ["c1"] and "remainingItemCount" not in odd["metadata"], odd)
    create(server, "c2a", {"odd": "1"})
    rest = page(server, f"limit=5&labelSelector=odd%3D1&continue={odd['metadata']['continue']}")
    expect(names(rest) == ["c3"] and "continue" not in rest["metadata"], rest)
    everywhere = server.call("GET", "/api/v1/configmaps?limit=1")[1]
    code, rest = server.call("GET", f"/api/v1/configmaps?continue={everywhere['metadata']['continue']}")
    expect(code == 200, rest)
    both = [name for name in names(everywhere) + names(rest) if name.startswith("c")]
    expect(both == ["c0", "c1", "c2", "c2a", "c3", "c31", "c4", "c6"], both)


def case_a_long_list_is_of_one_revision(server):
    """In every form: what is written while it is on its way is not in it."""
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: create(server, f"c{i:04}", {"odd": str(i % 2)}, x="x" * 12000), range(1000)))
    there = set(f"c{i:04}" for i in range(1000))
    first = page(server, "")
    meta = "v=v1;g=meta.k8s.io"
    for turn, (accept, query) in enumerate((
            ("application/json", ""), (f"application/json;as=Table;{meta}", ""), (PROTO, ""), ("application/json", "limit=900"),
            (f"application/json;as=PartialObjectMetadataList;{meta}", ""), ("application/json", "labelSelector=odd%3D1"))):
        connection = server.connect()
        connection.request("GET", f"{CONFIGMAPS}?{query}", headers={"Accept": accept})
        response = connection.getresponse()
        new = f"c{turn}new"
        create(server, new)
        for i in range(turn, 1000, 100):
            expect(server.call("DELETE", f"{CONFIGMAPS}/c{i:04}")[0] == 200, "delete")
            expect(server.call("PATCH", f"{CONFIGMAPS}/c{i + 10:04}", {"data": {"x": str(turn)}}, MERGE)[0] == 200, "patch")
        body = response.read()
        connection.close()
        wanted = sorted(there)
        if accept == PROTO:
            items = [dict(fields(item))[1] for number, item in fields(unwrap(body)[2]) if number == 2]
            got = [dict(fields(item))[1].decode() for item in items]
        else:
            answer = json.loads(body)
            items = [row["object"] for row in answer["rows"]] if "rows" in answer else answer["items"]
            got = [item["metadata"]["name"] for item in items]
            at = int(answer["metadata"]["resourceVersion"])
            expect(all(int(item["metadata"]["resourceVersion"]) <= at for item in items), (accept, query))
            expect(("continue" in answer["metadata"]) == (query == "limit=900"), query)
        if query == "limit=900":
            wanted = wanted[:900]
        elif query:
            wanted = [name for name in wanted if name[-1] in "13579"]
        expect(got == wanted, (accept, query, len(got), len(wanted)))
        there = there - {f"c{i:04}" for i in range(turn, 1000, 100)} | {new}
    then = first["metadata"]["resourceVersion"]
    expect(page(server, f"resourceVersion={then}&resourceVersionMatch=Exact") == first, "and the past is what it was")


def case_lists_of_the_past(server):
    then = create(server, "a", x="1")["metadata"]["resourceVersion"]
    server.call("PATCH", f"{CONFIGMAPS}/a", {"data": {"x": "2"}}, MERGE)
    create(server, "b")
    exact = page(server, f"resourceVersion={then}&resourceVersionMatch=Exact")
    expect(names(exact) == ["a"] and exact["items"][0]["data"] == {"x": "1"}
           and exact["metadata"]["resourceVersion"] == then, exact)
    expect(page(server, f"resourceVersion={then}&limit=5")["items"] == exact["items"], "a limit means exactly")
    expect(names(page(server, f"resourceVersion={then}&resourceVersionMatch=NotOlderThan")) == ["a", "b"], "or later")
    expect(names(page(server, "resourceVersion=0&limit=1")) == ["a", "b"], "whatever is there, all of it")
    begin = time.monotonic()
    answer = server.call("GET", f"{CONFIGMAPS}?resourceVersion=99999999")
    refused(answer, 504, "Timeout", "Too large resource version: 99999999, current: ")
    expect(time.monotonic() - begin > 1 and answer[1]["details"]["causes"][0]["reason"] == "ResourceVersionTooLarge",
           answer)


def case_list_options(server):
    invalid = 'ListOptions.meta.k8s.io "" is invalid: resourceVersionMatch: '
    for query, reason, text in (
            ("resourceVersionMatch=Exact", "Invalid", invalid + "Forbidden: resourceVersionMatch is forbidden unless"),
            ("resourceVersionMatch=x&resourceVersion=1", "Invalid", invalid + 'Unsupported value: "x": supported values: '
             '"Exact", "NotOlderThan"'),
            ("resourceVersionMatch=Exact&resourceVersion=0", "Invalid", 'forbidden for resourceVersion "0"'),
            ("continue=x", "BadRequest", "invalid continue token: continue key is not valid"),
            ("continue=x&resourceVersion=5", "BadRequest", "specifying resource version is not allowed"),
            ("resourceVersion=x", "BadRequest", "")):
        refused(server.call("GET", f"{CONFIGMAPS}?{query}"), 422 if reason == "Invalid" else 400, reason, text)


def case_collections_are_deleted(server):
    for i in range(40):
        create(server, f"c{i:02}", {"odd": str(i % 2)})
    code, _ = server.call("PATCH", f"{CONFIGMAPS}/c01", {"metadata": {"finalizers": ["a.b/c"]}}, MERGE)
    expect(code == 200, "finalizer")
    code, body = server.call("DELETE", f"{CONFIGMAPS}?labelSelector=odd%3D1&dryRun=All")
    expect(code == 200 and len(body["items"]) == 20 and len(page(server, "")["items"]) == 40, "dry run")
    code, body = server.call("DELETE", f"{CONFIGMAPS}?labelSelector=odd%3D1")
    expect(code == 200 and body["kind"] == "ConfigMapList" and len(body["items"]) == 20, body)
    left = page(server, "")["items"]
    expect([c["metadata"]["name"] for c in left if "deletionTimestamp" in c["metadata"]] == ["c01"] and len(left) == 21,
           left)
    code, body = server.call("DELETE", CONFIGMAPS, {"preconditions": {"uid": "other"}})
    refused((code, body), 409, "Conflict", "the UID in the precondition (other) does not match")
    expect(len(page(server, "")["items"]) == 21, "nothing has gone")
    expect(server.call("DELETE", CONFIGMAPS)[0] == 200 and names(page(server, "")) == ["c01"], "all but one")
    refused(server.call("DELETE", "/api/v1/namespaces"), 405, "MethodNotAllowed", "does not allow this method")


def case_propagation(server):
    """Who shall take care of dependents is a finalizer, for the garbage collector to remove."""
    def finalizers(name, options):
        create(server, name)
        code, body = server.call("DELETE", f"{CONFIGMAPS}/{name}", options)
        expect(code == 200, body)
        return server.call("GET", f"{CONFIGMAPS}/{name}")[1].get("metadata", {}).get("finalizers")

    expect(finalizers("a", {"propagationPolicy": "Foreground"}) == ["foregroundDeletion"], "foreground")
    expect(finalizers("b", {"propagationPolicy": "Orphan"}) == ["orphan"], "orphan")
    expect(finalizers("c", {"orphanDependents": True}) == ["orphan"], "as it was said before")
    expect(finalizers("d", {"propagationPolicy": "Background"}) is None, "background")
    expect(server.call("DELETE", f"{CONFIGMAPS}/a", {"propagationPolicy": "Orphan"})[0] == 200, "a new mind")
    expect(server.call("GET", f"{CONFIGMAPS}/a")[1]["metadata"]["finalizers"] == ["orphan"], "counts")
    expect(server.call("DELETE", f"{CONFIGMAPS}/a", {"propagationPolicy": "Background"})[0] == 200, "and again")
    expect(server.call("GET", f"{CONFIGMAPS}/a")[0] == 404, "nothing to wait for")
    create(server, "e")
    refused(server.call("DELETE", f"{CONFIGMAPS}/e", {"propagationPolicy": "x"}), 422, "Invalid", 'propagationPolicy: '
            'Unsupported value: "x": supported values: "Foreground", "Background", "Orphan", "nil"')
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"restartPolicy": "Never", "containers": [
        {"name": "c", "image": "i"}]}}
    jobs = "/apis/batch/v1/namespaces/default/jobs"
    expect(server.call("POST", jobs, {"metadata": {"name": "j"}, "spec": {"template": template}})[0] == 201, "job")
    expect(server.call("DELETE", f"{jobs}/j")[0] == 200, "delete")
    expect("orphan" in server.call("GET", f"{jobs}/j")[1]["metadata"]["finalizers"], "a job's habit")


def case_events_end_by_themselves(server):
    server.restart("--event-ttl", "1s")
    events = "/api/v1/namespaces/default/events"
    watch = server.watch(f"{events}?watch=true&resourceVersion={server.call('GET', events)[1]['metadata']['resourceVersion']}")
    event = {"metadata": {"name": "e"}, "involvedObject": {"namespace": "default", "name": "x"}, "reason": "R", "type": "Normal"}
    server.create(events, event)
    seen = [watch.next() for _ in range(2)]
    expect([e["type"] for e in seen] == ["ADDED", "DELETED"] and seen[1]["object"]["metadata"]["name"] == "e", seen)
    watch.close()
