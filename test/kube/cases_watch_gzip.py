"""Compressed watch-lists."""
import contextlib
import gzip
import json
import subprocess

from cases_api import CONFIGMAPS, create
from cases_next_release import NEXT
from harness.checks import equal, expect
from harness.kube import STEP_S, kubectls

WATCH_LIST = f"{CONFIGMAPS}?watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"


@contextlib.contextmanager
def response(server, path, coding="gzip", accept="application/json"):
    with contextlib.closing(server.connect()) as connection:
        connection.request("GET", path, headers={"Accept-Encoding": coding, "Accept": accept})
        yield connection.getresponse()


def coding_of(*request):
    with response(*request) as answer:
        return answer.headers["Content-Encoding"]


def case_next_watch_list_is_compressed(server):
    equal(coding_of(server, WATCH_LIST), None)
    server.restart(NEXT)
    equal([coding_of(server, WATCH_LIST), coding_of(server, WATCH_LIST, "identity"), coding_of(server, f"{CONFIGMAPS}?watch=1")],
          ["gzip", None, None])
    for name in "abc":
        create(server, name, text=name * 100000)
    with response(server, f"{WATCH_LIST}&timeoutSeconds=1", accept="application/vnd.kubernetes.protobuf") as answer:
        packed = answer.read()
        expect(len(packed) < 10000 and all(name * 100000 in gzip.decompress(packed) for name in (b"a", b"b", b"c")), len(packed))
    for program in kubectls()[:1]:  # Go's reader must get each event without waiting for another
        with subprocess.Popen(["timeout", str(STEP_S), program, f"--kubeconfig={server.kubeconfig}", "get", "--raw", WATCH_LIST],
                              stdout=subprocess.PIPE) as kubectl:
            equal([json.loads(kubectl.stdout.readline())["type"] for _ in range(4)], ["ADDED"] * 3 + ["BOOKMARK"])
            create(server, "d")
            expect(any(json.loads(line)["object"]["metadata"].get("name") == "d" for line in kubectl.stdout), "the new object")
            kubectl.terminate()
