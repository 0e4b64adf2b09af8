"""What the kubelet asks of a simulated container runtime when it has no pods."""
import contextlib
import os
import time
from concurrent import futures

import grpc
from settings_kubelet import start

from harness.messages import build_messages

M = build_messages("critest", {
    "Id": "id 1 string",
    "HoldsId": "held 1 .critest.Id",
    "Pair": "key 1 string; value 2 string",
    "Sandbox": "id 1 string; metadata 2 .critest.Id; labels 5 .critest.Pair *",
    "Sandboxes": "items 1 .critest.Sandbox *",
    "Image": "id 1 string; repo_tags 2 string *; repo_digests 3 string *; size 4 uint64; pinned 8 bool",
    "Images": "images 1 .critest.Image *",
    "Disk": "fs_id 2 .critest.Id",
    "Disks": "image_filesystems 1 .critest.Disk *",
})


class Runtime(grpc.GenericRpcHandler):
    """`answers` has by method a message, a function of the request that gives one, or None for an error; other answers are empty.

    `calls`: (method, request, time)."""

    def __init__(self, answers):
        self.answers, self.calls = answers, []

    def service(self, handler_call_details):
        method = handler_call_details.method.rsplit("/", 1)[1]

        def answer(request, context):
            self.calls.append((method, request, time.monotonic()))
            message = self.answers.get(method, M["Id"]())
            if callable(message):
                message = message(request)
            if message is None:
                context.abort(grpc.StatusCode.UNKNOWN, "refused")
            return message.SerializeToString()

        return grpc.unary_unary_rpc_method_handler(answer)


@contextlib.contextmanager
def running(b, answers, config=None, flags=(), wrapper=()):
    """A kubelet and its runtime. Gives the runtime's calls."""
    runtime, endpoint = Runtime(answers), f"unix://{b.folder}/runtime.sock"
    server = grpc.server(futures.ThreadPoolExecutor(2), handlers=[runtime])
    server.add_insecure_port(endpoint)
    server.start()
    try:
        start(b, {"containerRuntimeEndpoint": endpoint, **(config or {})}, flags, wrapper)
        yield runtime.calls
        b.stop_all()
    finally:
        server.stop(None).wait()


def case_sandbox_image_is_kept(b):
    """Under disk pressure all unused images are removed, the largest first."""
    def removed():
        return [M["HoldsId"].FromString(request).held.id for method, request, _ in calls if method == "RemoveImage"]

    images = [{"id": "own", "repo_tags": ["own.test/pause:1"], "size": 2},
              {"id": "default", "repo_tags": ["registry.k8s.io/pause:3.10"], "size": 1}]
    answers = {"ListImages": M["Images"](images=images), "ImageFsInfo": M["Disks"](image_filesystems=[{"fs_id": {"id": b.folder}}])}
    with running(b, answers, {"evictionHard": {"imagefs.available": "1Ei"}, "imageMinimumGCAge": "1ms"},
                 ["--pod-infra-container-image=own.test/pause:1"]) as calls:
        b.until(lambda: "default" in removed(), "the removal of an image")
    assert "own" not in removed()


def case_pinned_images_are_kept(b):
    """Under disk pressure. Images are removed in the order of the list, so the last one ends a collection."""
    def removed():
        return {M["HoldsId"].FromString(request).held.id for method, request, _ in calls if method == "RemoveImage"}

    digest, path = f"sha256:{'1' * 64}", f"{b.folder}/pinned"
    tags = {"short": "docker.io/library/dns:latest", "user": "docker.io/a/b:2", "full": "own.test:5000/c:3",
            "local": "localhost/d:4", "last": "docker.io/a/b:3"}
    images = [{"id": "runtime", "pinned": True}, {"id": "digest", "repo_digests": [f"own.test/e@{digest}"]},
              *({"id": name, "repo_tags": [tag]} for name, tag in tags.items())]
    answers = {"ListImages": M["Images"](images=images), "ImageFsInfo": M["Disks"](image_filesystems=[{"fs_id": {"id": b.folder}}])}
    os.mkdir(path)
    with running(b, answers, {"evictionHard": {"imagefs.available": "1Ei"}, "imageMinimumGCAge": "1ms"},
                 [f"--pinned-images-file={path}"]) as calls:
        b.until(lambda: "ImageFsInfo" in [call[0] for call in calls] and "no image is removed" in b.logs(), "a collection")
    assert not removed()
    os.rmdir(path)
    b.write("pinned", f"# ours\r\ndns\r\n\n  a/b:2  # why\nNot Valid\nown.test:5000/c:3\nlocalhost/d:4\nown.test/e:5@{digest}")
    with running(b, answers, {"evictionHard": {"imagefs.available": "1Ei"}, "imageMinimumGCAge": "1ms"},
                 [f"--pinned-images-file={path}"]) as calls:
        b.until(lambda: "last" in removed(), "the removal of an image")
        assert removed() == {"last"} and "Not Valid" in b.logs(), removed()
        os.unlink(path)
        b.until(lambda: removed() == {"digest", *tags}, "the next collection")


def case_failed_runtime_calls_back_off(b):
    """The runtime is polled every second, and each poll finds the sandbox again. The waits are 1, 2 and 4 seconds."""
    def stops():
        return [at for method, _, at in calls if method == "StopPodSandbox"]

    orphan = {"id": "orphan", "metadata": {"id": "p"}, "labels": [{"key": "io.kubernetes.pod.uid", "value": "gone"}]}
    began = time.monotonic()
    with running(b, {"ListPodSandbox": M["Sandboxes"](items=[orphan]), "StopPodSandbox": None}) as calls:
        b.until(lambda: len(stops()) >= 4, "four attempts")
    assert stops()[3] - began >= 7, [at - began for at in stops()]
