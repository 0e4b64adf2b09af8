"""A server for webhooks, of admission and of conversion: each path has a function from a request to a response."""
import base64
import contextlib
import json
import time
from collections.abc import Callable, Iterator

from harness.https_server import HttpsServer


def patch(*operations: dict) -> dict:
    """The part of a response that changes the object."""
    return {"patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(operations).encode()).decode()}


class Webhooks(HttpsServer):
    """Answers at https://`host`:`port`, as the service "hook" of the namespace "default" if it has one; `seen` has the
    requests, in order. `status` is HTTP's, of every answer."""

    def __init__(self, folder: str, paths: dict[str, Callable[[dict], dict]], host: str = "127.0.0.1") -> None:
        self.paths = paths
        self.seen: list[tuple[str, dict]] = []
        self.review_version = ""  # apiVersion of the last request
        self.status = 200
        super().__init__(folder, "hook", self._answer, host)
        with open(self.certificate, "rb") as f:
            self.bundle = base64.b64encode(f.read()).decode()

    def _answer(self, _method: str, path: str, body: bytes) -> tuple[int, dict]:
        review = json.loads(body)
        self.review_version = review["apiVersion"]
        self.seen.append((path, review["request"]))
        answer = {"uid": review["request"]["uid"], **self.paths[path.split("?")[0]](review["request"])}
        return self.status, {"apiVersion": review["apiVersion"], "kind": review["kind"], "response": answer}

    def hook(self, name: str, path: str, **more: object) -> dict:
        """An entry of a configuration: asked about ConfigMaps that are created or changed."""
        return {"name": name, "sideEffects": "None", "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": f"https://127.0.0.1:{self.port}{path}", "caBundle": self.bundle},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"],
                           "operations": ["CREATE", "UPDATE"]}], **more}

    def conversion(self, path: str, *versions: str) -> dict:
        """A definition's spec.conversion."""
        client = {"url": f"https://127.0.0.1:{self.port}{path}", "caBundle": self.bundle}
        return {"strategy": "Webhook", "webhook": {"conversionReviewVersions": versions or ["v1"], "clientConfig": client}}


def converting(convert: Callable[[dict, str], None]) -> Callable[[dict], dict]:
    """Answers a ConversionReview; `convert` makes an object one of the apiVersion, in place."""
    def answer(request: dict) -> dict:
        for found in request["objects"]:
            convert(found, request["desiredAPIVersion"])
            found["apiVersion"] = request["desiredAPIVersion"]
        return {"convertedObjects": request["objects"], "result": {"status": "Success"}}
    return answer


@contextlib.contextmanager
def webhooks(folder: str, paths: dict[str, Callable[[dict], dict]], host: str = "127.0.0.1") -> Iterator[Webhooks]:
    hooks = Webhooks(folder, paths, host)
    try:
        yield hooks
    finally:
        hooks.close()


def slow(seconds: float) -> Callable[[dict], dict]:
    """Allows it, but late."""
    def answer(_: dict) -> dict:
        time.sleep(seconds)
        return {"allowed": True}
    return answer
