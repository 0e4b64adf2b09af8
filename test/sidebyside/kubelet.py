"""Plays the kubelets. A pod's image says what becomes of it once it is bound:

  app:*      runs and is ready        done:*   succeeds
  unready:*  runs and is not ready    fail:N   fails with exit code N
  pending:*  stays pending
"""
import itertools
import queue
import threading
import time
import traceback

from mirror import path_of


def now(offset_s=0):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + offset_s))


def status_of(pod, ready=False, exit_code=None, restarts=0):
    """A strategic merge patch of the status: running, or ended with `exit_code`."""
    state = {"running": {"startedAt": now()}, "terminated": None}
    phase = "Running"
    if exit_code is not None:
        state = {"terminated": {"exitCode": exit_code, "startedAt": now(), "finishedAt": now()}}
        phase = "Failed" if exit_code else "Succeeded"
    return {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now()}],
            "containerStatuses": [{"name": c["name"], "image": c["image"], "imageID": "", "ready": ready,
                                   "restartCount": restarts, "state": state} for c in pod["spec"]["containers"]]}


class Kubelets:
    def __init__(self, client):
        self.client = client
        self._pods = queue.Queue()
        self._done = set()  # (uid, step)
        self._addresses = itertools.count(1)
        self._lock = threading.Lock()
        for _ in range(4):
            threading.Thread(target=self._work, daemon=True).start()

    def notice(self, pod, stops):
        """`stops`: a pod that is being deleted ends and goes."""
        if not pod["spec"].get("nodeName"):
            return
        step = self._start
        if "deletionTimestamp" in pod["metadata"]:
            step = self._stop if stops else None
        with self._lock:
            if step and (pod["metadata"]["uid"], step) not in self._done:
                self._done.add((pod["metadata"]["uid"], step))
                self._pods.put((step, pod))

    def _work(self):
        while True:
            step, pod = self._pods.get()
            try:
                step(pod, path_of("Pod", pod["metadata"]["namespace"], pod["metadata"]["name"]))
            except OSError:
                traceback.print_exc()

    def _report(self, pod, path, status):
        # It is refused if the pod has gone or ended meanwhile, which is in order.
        self.client.call("PATCH", f"{path}/status", {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status},
                         patch="strategic-merge")

    def _start(self, pod, path):
        kind, _, tag = pod["spec"]["containers"][0]["image"].partition(":")
        if kind == "pending":
            return
        status = status_of(pod, ready=kind == "app", exit_code=int(tag) if kind == "fail" else {"done": 0}.get(kind))
        address = "10.244.%d.%d" % divmod(next(self._addresses), 256)
        self._report(pod, path, {**status, "podIP": address, "podIPs": [{"ip": address}], "startTime": now()})

    def _stop(self, pod, path):
        if pod["status"]["phase"] not in ("Succeeded", "Failed"):
            self._report(pod, path, status_of(pod, exit_code=143))
        self.client.call("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})
