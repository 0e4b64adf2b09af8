"""What the control plane gives up with time: deleted custom resources, and old events of its caches."""
import concurrent.futures
import itertools
import re
import threading
import urllib.request

from cases_api import expect
from cases_custom import DEFINITIONS, WIDGETS, define, definition, widget
from cases_hollow import program
from cases_seal import configure, keys
from cases_store_writers import open_store
from cases_timers import restart_with_clock
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.webhook import webhooks

DEFINITION = f"{DEFINITIONS}/widgets.example.com"
MAPS = "/api/v1/namespaces/default/configmaps"


def undefine(server):
    server.must("DELETE", DEFINITION)
    wait_until(lambda: server.call("GET", DEFINITION)[0] == 404, STEP_S, "the end of the definition")


def ticking(server):
    """Returns a function that lets the server's timer of five seconds run once."""
    set_ahead, seconds = restart_with_clock(server), itertools.count(5, 5)
    return lambda: set_ahead(next(seconds))


def is_in_metrics(server):
    connection = server.connect()
    connection.request("GET", "/metrics")
    page = connection.getresponse().read()
    connection.close()
    return b"widgets" in page


def store_watchers(store):
    with urllib.request.urlopen(f"{store}/metrics", timeout=STEP_S) as page:
        return int(re.search(rb"^etcd_debugging_mvcc_watcher_total (\d+)", page.read(), re.M)[1])


def case_upstream134_watch_ends_with_its_definition(server):
    define(server, definition())
    server.create(WIDGETS, widget())
    watch = server.watch(f"{WIDGETS}?watch=1&resourceVersion=0")
    undefine(server)
    types = [event["type"] for event in iter(watch.next, None)]
    expect(types == ["ADDED", "DELETED"], types)
    watch.close()


def case_forgetting_waits_for_a_request(server):
    """The request outlives its definition, and a new definition of that name has another scope."""
    def held(request):
        if request["name"] == "late":
            arrived.set()
            released.wait(STEP_S)
        return {"allowed": True}

    arrived, released, tick = threading.Event(), threading.Event(), ticking(server)
    define(server, definition())
    with webhooks(server.folder, {"/": held}) as hooks, concurrent.futures.ThreadPoolExecutor() as pool:
        rules = [{"apiGroups": ["example.com"], "apiVersions": ["*"], "resources": ["*"], "operations": ["CREATE"],
                  "scope": "Namespaced"}]
        server.create("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
                      {"metadata": {"name": "h"}, "webhooks": [hooks.hook("h.example.com", "/", rules=rules, timeoutSeconds=30)]})
        server.create(WIDGETS, widget())
        expect(is_in_metrics(server), "series of widgets")
        late = pool.submit(server.call, "POST", WIDGETS, widget("late"))
        expect(arrived.wait(STEP_S), "the webhook is called")
        undefine(server)
        for _ in range(3):
            tick()
        released.set()
        expect(late.result()[0] >= 400, late.result())
    wait_until(lambda: tick() or not is_in_metrics(server), STEP_S, "the end of the series")
    define(server, definition(scope="Cluster"))
    made = server.create("/apis/example.com/v1/widgets", widget())
    expect(server.call("GET", "/apis/example.com/v1/widgets")[1]["items"] == [made], "only the new object")


def check_controllers_forget(server, reads_store, *flags):
    def collect_a_dependent():
        define(server, definition())
        uid = server.create(WIDGETS, widget())["metadata"]["uid"]
        wait_until(lambda: store_watchers(store) > idle + reads_store, STEP_S, "the watches of widgets")
        collect({"apiVersion": "example.com/v1", "kind": "Widget", "name": "one", "uid": uid}, f"{WIDGETS}/one")
        undefine(server)

    def collect(owner, path):
        server.create(MAPS, {"metadata": {"name": "owned", "ownerReferences": [owner]}})
        server.call("DELETE", path)
        wait_until(lambda: server.call("GET", f"{MAPS}/owned")[0] == 404, STEP_S, "the garbage collector")

    store = open_store(server, *flags)
    with program(server, "kube-controller-manager", *(["--store", store] if reads_store else []), "--leader-elect=false",
                 "--controllers=garbagecollector,resourcequota", f"--kubeconfig={server.kubeconfig}"):
        collect({"apiVersion": "v1", "kind": "ConfigMap", "name": "absent", "uid": "1"}, f"{MAPS}/absent")
        idle = store_watchers(store)
        collect_a_dependent()
        collect_a_dependent()  # while the first resource is still in memory
        wait_until(lambda: store_watchers(store) == idle, 2 * STEP_S, "the end of the store's watches", 0.2)
        collect_a_dependent()


def case_forgetting_by_controllers_of_the_api(server):
    check_controllers_forget(server, False)


def case_forgetting_by_controllers_of_the_store(server):
    check_controllers_forget(server, True)


def case_forgetting_by_controllers_of_encrypted_objects(server):
    config = configure(server, keys("aesgcm", 0), resources=("widgets.example.com",))
    check_controllers_forget(server, True, f"--encryption-provider-config={config}")


def case_forgetting_old_events_breaks_no_watch(server):
    tick, versions = ticking(server), {}
    define(server, definition())
    for path, body in (MAPS, {"metadata": {"name": "one"}}), (WIDGETS, widget()):
        changes = [server.create(path, body)] + [
            server.must("PATCH", f"{path}/one", {"metadata": {"annotations": {"a": str(i) * 200000}}}) for i in range(9)]
        versions[path] = [change["metadata"]["resourceVersion"] for change in changes]
    for _ in range(20):
        tick()
    for path, (first, *later) in versions.items():
        watch = server.watch(f"{path}?watch=1&resourceVersion={first}")
        seen = [watch.next()["object"]["metadata"].get("resourceVersion") for _ in later]
        expect(seen == later, seen)
        watch.close()
