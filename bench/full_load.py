"""The clients of bench/full: rollouts, timed requests, and a watch that times the start of pods."""
import collections
import datetime
import http.client
import itertools
import json
import random
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from full_cluster import FAILURES, Client
from full_objects import App

LISTS = ["/api/v1/pods", "/api/v1/nodes", "/api/v1/services", "/apis/apps/v1/deployments"]


def seconds_of(timestamp: str) -> float:
    return datetime.datetime.fromisoformat(timestamp).timestamp()


def new_template(run: str) -> Any:
    return {"spec": {"template": {"metadata": {"labels": {"run": run}, "annotations": {"at": str(time.time())}}}}}


class Load:
    def __init__(self, api: Client, apps: list[App], pods_per_second: float) -> None:
        self.api = api
        self.apps = apps
        self.rate = pods_per_second
        self.run = str(time.time_ns())
        self.samples: dict[str, list[tuple[float, float]]] = collections.defaultdict(list)  # by kind: when due, seconds
        self.failures: list[tuple[float, str]] = []
        self.started: set[str] = set()
        self.ending = threading.Event()
        self.random = random.Random(1)
        self.to_roll = itertools.cycle(self.random.sample(apps, len(apps)))
        self.to_list = itertools.cycle(LISTS)
        threading.Thread(target=self.watch_pods, daemon=True).start()
        steps = [self.rollout, self.write, self.read, self.list_all, self.change_service]
        pool = ThreadPoolExecutor(len(steps))
        self.clients = [pool.submit(self.repeat, step) for step in steps]

    def stop(self) -> None:
        self.ending.set()
        for client in self.clients:
            client.result()

    def repeat(self, step: Callable[[float], float]) -> None:
        """Open loop: a step returns the time until the next one is due, however long it took."""
        due = time.time()
        while not self.ending.wait(due - time.time()):
            due += step(due)

    def timed(self, kind: str, due: float, path: str, patch: Any = None) -> None:
        try:
            response = self.api.open(path, "PATCH" if patch else "GET", patch)
            while response.read(1 << 20):
                pass
            self.samples[kind].append((due, time.time() - due))
        except FAILURES as error:
            self.failures.append((time.time(), f"{path}: {error}"))

    def rollout(self, due: float) -> float:
        app = next(self.to_roll)
        self.timed("write", due, app.path("deployments"), new_template(self.run))
        return app.replicas / self.rate

    def write(self, due: float) -> float:
        self.timed("write", due, self.random.choice(self.apps).path("deployments"), {"metadata": {"labels": {"at": str(due)}}})
        return 0.1

    def read(self, due: float) -> float:
        self.timed("read", due, self.random.choice(self.apps).path("deployments"))
        return 0.1

    def list_all(self, due: float) -> float:
        self.timed("list", due, next(self.to_list))
        return 5

    def change_service(self, due: float) -> float:
        """Every node receives it."""
        self.timed("write", due, self.apps[0].path("services"), {"metadata": {"annotations": {"at": str(due)}}})
        return 5

    def watch_pods(self) -> None:
        """From creationTimestamp, which is rounded down to seconds, until a watch shows the pod running."""
        path = f"/api/v1/pods?watch=1&allowWatchBookmarks=1&labelSelector=run%3D{self.run}&fieldSelector=status.phase%3DRunning"
        revision = ""
        while True:
            try:
                for line in self.api.open(f"{path}&resourceVersion={revision}"):
                    event = json.loads(line)
                    metadata = event["object"]["metadata"]
                    revision = metadata.get("resourceVersion", "")
                    if event["type"] == "ADDED" and metadata["uid"] not in self.started:
                        self.started.add(metadata["uid"])
                        created = seconds_of(metadata["creationTimestamp"])
                        self.samples["pod start"].append((created, time.time() - created))
            except (OSError, ValueError, http.client.HTTPException):
                time.sleep(0.2)
