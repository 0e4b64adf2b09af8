"""Lists, watches, deletions and controllers beside an object whose key is lost."""
import contextlib
import urllib.error
import urllib.request

from cases_api import CONFIGMAPS, refused
from cases_hollow import program
from cases_loading import LEASES
from cases_next_release import NEXT
from cases_seal import keys, restart
from cases_store_writers import pods_of, replica_set, wait_for_log
from harness.checks import equal
from harness.files import read_file
from harness.kube import unverified
from harness.processes import STEP_S, free_ports
from harness.upstream import UpstreamApiServer

PATH, ELSEWHERE = (f"/api/v1/namespaces/{name}/podtemplates" for name in ("default", "kube-public"))
UNSAFE = {"ignoreStoreReadErrorWithClusterBreakingPotential": True}


def create(server, path, name):
    server.create(path, {"metadata": {"name": name}, "template": {"spec": {"containers": [{"name": "c", "image": "i"}]}}})


def lose_a_key(server, flag):
    server.flags.append(flag)
    server.ready_path = "/version"  # Kubernetes' server is not ready while it has such an object
    restart(server, keys("aesgcm", 0), resources=["podtemplates"])
    create(server, PATH, "lost")
    restart(server, keys("aesgcm", 1), resources=["podtemplates"])
    create(server, ELSEWHERE, "readable")


def case_upstream136_undecryptable_object_stops_watches(server):
    lose_a_key(server, "--feature-gates=AllowUnsafeMalformedObjectDeletion=true")
    failed = server.call("GET", f"{PATH}?limit=500")
    refused(failed, 500, "StorageReadError")
    equal([(cause["reason"], cause["field"]) for cause in failed[1]["details"]["causes"]],
          [("UnexpectedServerResponse", "/registry/podtemplates/default/lost")])
    revision = server.must("GET", f"{ELSEWHERE}?limit=500")["metadata"]["resourceVersion"]
    watch = f"{ELSEWHERE}?watch=1&timeoutSeconds=1"
    for query in "", f"&resourceVersion={revision}", "&fieldSelector=metadata.name=readable":
        equal(server.call("GET", watch + query)[0], 429 if isinstance(server, UpstreamApiServer) else 500)
    server.must("DELETE", f"{PATH}/lost", UNSAFE)
    server.until(lambda: server.call("GET", watch)[1].get("type") == "ADDED", "a watch", 60)


def case_next_unsafe_deletion(server):
    lose_a_key(server, NEXT)
    refused(server.call("DELETE", f"{ELSEWHERE}/readable", UNSAFE), 409, "Conflict", "the object is decodable")
    server.must("DELETE", f"{PATH}/lost", {**UNSAFE, "dryRun": ["All"]})
    equal(server.call("GET", f"{PATH}/lost")[0], 500)
    server.must("DELETE", f"{PATH}/lost", UNSAFE)
    equal(server.call("GET", f"{PATH}/lost")[0], 404)


MANAGER = "kube-controller-manager"


@contextlib.contextmanager
def manager_that_loses(server, resource, path, body):
    """A controller manager that has loaded `resource` before the key of one object is lost. Yields a test of its readiness."""
    port, = free_ports(1)

    def is_ready():
        try:
            return urllib.request.urlopen(f"https://127.0.0.1:{port}/readyz", context=unverified(), timeout=STEP_S).status == 200
        except urllib.error.HTTPError:
            return False

    def use_keys(*numbers):
        restart(server, keys("aesgcm", *numbers), {"identity": {}}, resources=[resource])

    use_keys(0)
    server.create(path, body)
    use_keys(1, 0)  # what the servers write themselves gets the key that stays
    with program(server, MANAGER, "--leader-elect=false", f"--secure-port={port}", "--node-monitor-grace-period=3s"):
        wait_for_log(server, MANAGER, "caches synced")
        assert is_ready()
        use_keys(1)
        equal(server.call("GET", f"{path}/lost")[0], 500)
        yield is_ready
        use_keys(1, 0)
        server.until(is_ready, "readiness with the key")


def case_lost_key_of_a_config_map_stops_only_its_controllers(server):
    """The object is on the second page of the list, so the first one has emptied the cache."""
    for i in range(520):
        server.create(CONFIGMAPS, {"metadata": {"name": f"a{i}"}})
    with manager_that_loses(server, "configmaps", CONFIGMAPS, {"metadata": {"name": "lost"}}) as is_ready:
        server.until(lambda: read_file(f"{server.folder}/{MANAGER}.log").count('"resource":"configmaps","code":500') > 1,
                     "the refusal of the watch, and of the list")
        replica_set(server, "meanwhile")
        server.until(lambda: pods_of(server, "meanwhile"), "a pod")
        server.until(is_ready, "readiness without the key")


def case_lost_key_of_a_lease_silences_no_node(server):
    with manager_that_loses(server, "leases.coordination.k8s.io", LEASES, {"metadata": {"name": "lost"}}) as is_ready:
        server.until(lambda: not is_ready(), "a manager that is not ready")
        server.create("/api/v1/nodes", {"metadata": {"name": "n"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        # The Job's deadline covers the nodes' grace period and two of the controller's passes, on the manager's own clock.
        job = "/apis/batch/v1/namespaces/default/jobs"
        server.create(job, {"metadata": {"name": "clock"}, "spec": {"activeDeadlineSeconds": 14, "template": {"spec": {
            "restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]}}}})
        server.until(lambda: server.must("GET", f"{job}/clock")["status"].get("conditions"), "the Job's deadline")
        equal([c["status"] for c in server.must("GET", "/api/v1/nodes/n")["status"]["conditions"]], ["True"])


def case_lost_key_of_a_workload_makes_the_manager_unready(server):
    """It is a suspended CronJob, because a controller that wrote to the object would store it with the key that stays."""
    job = {"spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]}}}}
    body = {"metadata": {"name": "lost"}, "spec": {"schedule": "@daily", "suspend": True, "jobTemplate": job}}
    with manager_that_loses(server, "cronjobs.batch", "/apis/batch/v1/namespaces/default/cronjobs", body) as is_ready:
        server.until(lambda: not is_ready(), "a manager that is not ready")
