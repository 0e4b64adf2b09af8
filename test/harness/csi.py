"""A driver of the Container Storage Interface whose volumes are folders, or files behind loop devices, and what its sidecars
do with the API.

Numbers are from the published csi.proto and pluginregistration's api.proto, independently of lib/kube/node/kubelet/csi. Maps are
lists of pairs on the wire, and here.
"""
import os
import subprocess
import threading
from concurrent import futures

import grpc

from .messages import build_messages

_M = build_messages("csitest", {
    "Nothing": "",
    "Pair": "key 1 string; value 2 string",
    "PluginInfo": "type 1 string; name 2 string; endpoint 3 string; supported_versions 4 string *",
    "Registered": "plugin_registered 1 bool; error 2 string",
    "Topology": "segments 1 .csitest.Pair *",
    "NodeInfo": "node_id 1 string; max_volumes_per_node 2 int64; accessible_topology 3 .csitest.Topology",
    "RpcType": "type 1 int32",
    "Capability": "rpc 1 .csitest.RpcType",
    "Capabilities": "capabilities 1 .csitest.Capability *",
    "Mount": "fs_type 1 string; mount_flags 2 string *; volume_mount_group 3 string",
    "AccessMode": "mode 1 int32",
    "VolumeCapability": "block 1 .csitest.Nothing; mount 2 .csitest.Mount; access_mode 3 .csitest.AccessMode",
    "Stage": """volume_id 1 string; publish_context 2 .csitest.Pair *; staging_target_path 3 string;
        volume_capability 4 .csitest.VolumeCapability; secrets 5 .csitest.Pair *; volume_context 6 .csitest.Pair *""",
    "Publish": """volume_id 1 string; publish_context 2 .csitest.Pair *; staging_target_path 3 string; target_path 4 string;
        volume_capability 5 .csitest.VolumeCapability; readonly 6 bool; secrets 7 .csitest.Pair *;
        volume_context 8 .csitest.Pair *""",
    "Path": "volume_id 1 string; path 2 string",
    "Range": "required_bytes 1 int64; limit_bytes 2 int64",
    "Expand": """volume_id 1 string; volume_path 2 string; capacity_range 3 .csitest.Range; staging_target_path 4 string;
        volume_capability 5 .csitest.VolumeCapability; secrets 6 .csitest.Pair *""",
    "Expanded": "capacity_bytes 1 int64",
    "StatsOf": "volume_id 1 string; volume_path 2 string; staging_target_path 3 string",
    "Usage": "available 1 int64; total 2 int64; used 3 int64; unit 4 int32",
    "Usages": "usage 1 .csitest.Usage *",
})
STAGE, STATS, EXPAND = 1, 2, 3
DEVICE_BYTES = 1 << 20


def pairs(items):
    return {item.key: item.value for item in items}


def _serve(services, path):
    """A server on a unix socket. `services` has the methods of each service: (name, request, function)."""
    server = grpc.server(futures.ThreadPoolExecutor(4))
    for service, methods in services.items():
        handlers = {name: grpc.unary_unary_rpc_method_handler(function, request.FromString, lambda m: m.SerializeToString())
                    for name, request, function in methods}
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(service, handlers),))
    os.makedirs(os.path.dirname(path), exist_ok=True)
    server.add_insecure_port(f"unix://{path}")
    server.start()
    return server


class Driver:
    """`calls` has what the kubelet asked of the node service: (method, request)."""

    def __init__(self, name, kubelet_root, data, node="node-id"):
        self.name, self.root, self.data, self.node = name, kubelet_root, data, node
        self.calls = []
        self.statuses = []
        self.topology = {f"topology.{name}/node": node}
        self.capabilities = (STAGE, STATS, EXPAND)
        self.volumes_max = 7
        self.mounts = True  # or it only makes the pod's folder
        self.failures = {}  # by method: what its next call fails with
        self.late_failures = set()  # methods whose next call does its work, and fails then
        self.refusals = {}  # by (method, volume): the status code of every such call
        self.socket = f"{kubelet_root}/plugins_registry/{name}-reg.sock"
        self.endpoint = f"{kubelet_root}/plugins/{name}/csi.sock"  # "": the registration socket serves the driver too
        self.servers = []

    def start(self):
        os.makedirs(self.data, exist_ok=True)
        node = {"csi.v1.Node": [
            ("NodeGetInfo", _M["Nothing"], self._info),
            ("NodeGetCapabilities", _M["Nothing"], self._capabilities),
            *((method, _M[request], self._logged(method, function)) for method, request, function in (
                ("NodeStageVolume", "Stage", self._stage), ("NodeUnstageVolume", "Path", self._unmount),
                ("NodePublishVolume", "Publish", self._publish), ("NodeUnpublishVolume", "Path", self._unmount),
                ("NodeExpandVolume", "Expand", self._expand), ("NodeGetVolumeStats", "StatsOf", self._stats)))]}
        registration = {"pluginregistration.Registration": [
            ("GetInfo", _M["Nothing"], lambda *_: _M["PluginInfo"](
                type="CSIPlugin", name=self.name, endpoint=self.endpoint, supported_versions=["1.0.0"])),
            ("NotifyRegistrationStatus", _M["Registered"], self._notified)]}
        self.servers = ([_serve(node, self.endpoint), _serve(registration, self.socket)] if self.endpoint
                        else [_serve(node | registration, self.socket)])
        return self

    def stop(self):
        for server in self.servers:
            server.stop(None).wait()
        for socket in self.socket, self.endpoint:
            if os.path.exists(socket):
                os.unlink(socket)

    def asked(self, method):
        return [request for name, request in self.calls if name == method]

    def folder(self, volume):
        path = f"{self.data}/{volume}"
        os.makedirs(path, exist_ok=True)
        return path

    def image(self, volume):
        """What a volume with volumeMode Block has in it."""
        path = f"{self.data}/{volume}.img"
        with open(path, "ab") as file:
            file.truncate(DEVICE_BYTES)
        return path

    def _logged(self, method, function):
        def handle(request, context):
            self.calls.append((method, request))
            if code := self.refusals.get((method, request.volume_id)):
                context.abort(code, "refused by the test")
            if method in self.failures:
                context.abort(grpc.StatusCode.INTERNAL, self.failures.pop(method))
            answer = function(request, context)
            if method in self.late_failures:
                self.late_failures.remove(method)
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "not finished")
            return answer
        return handle

    def _notified(self, request, context):
        if "NotifyRegistrationStatus" in self.failures:
            context.abort(grpc.StatusCode.INTERNAL, self.failures.pop("NotifyRegistrationStatus"))
        self.statuses.append((request.plugin_registered, request.error))
        return _M["Nothing"]()

    def _info(self, *_):
        segments = [_M["Pair"](key=key, value=value) for key, value in self.topology.items()]
        return _M["NodeInfo"](node_id=self.node, max_volumes_per_node=self.volumes_max,
                              accessible_topology=_M["Topology"](segments=segments))

    def _capabilities(self, *_):
        return _M["Capabilities"](capabilities=[_M["Capability"](rpc=_M["RpcType"](type=c)) for c in self.capabilities])

    def _stage(self, request, _):
        if not request.volume_capability.HasField("block") and not _is_mounted(request.staging_target_path):
            _bind(self.folder(request.volume_id), request.staging_target_path)
        return _M["Nothing"]()

    def _publish(self, request, _):
        if os.path.exists(request.target_path):
            return _M["Nothing"]()
        if request.volume_capability.HasField("block"):
            with open(request.target_path, "xb"):
                _bind(attach_loop(self.image(request.volume_id)), request.target_path)
        else:
            os.mkdir(request.target_path)  # the folder around it is the kubelet's task
            if self.mounts:
                _bind(request.staging_target_path or self.folder(request.volume_id), request.target_path, request.readonly)
        return _M["Nothing"]()

    @staticmethod
    def _unmount(request, _):
        is_device = os.path.exists(request.path) and not os.path.isdir(request.path)
        if is_device:
            detach_loop(request.path)
        if os.path.exists(request.path):
            subprocess.run(["umount", request.path], check=False, capture_output=True)
            (os.unlink if is_device else os.rmdir)(request.path)
        return _M["Nothing"]()

    @staticmethod
    def _expand(request, _):
        return _M["Expanded"](capacity_bytes=request.capacity_range.required_bytes)

    @staticmethod
    def _stats(*_):
        return _M["Usages"](usage=[_M["Usage"](available=600, total=1000, used=400, unit=1),
                                   _M["Usage"](available=90, total=100, used=10, unit=2)])


def attach_loop(image):
    """The path of a block device whose contents are a file's."""
    return subprocess.run(["losetup", "--find", "--show", image], check=True, capture_output=True, text=True).stdout.strip()


def detach_loop(device):
    """Under whatever name it is known."""
    subprocess.run(["losetup", "--detach", f"/dev/loop{os.minor(os.stat(device).st_rdev)}"], check=True)


def _is_mounted(path):
    return subprocess.run(["mountpoint", "-q", path], check=False).returncode == 0


def _bind(source, target, readonly=False):
    subprocess.run(["mount", "--bind", source, target], check=True)
    if readonly:
        subprocess.run(["mount", "-o", "remount,bind,ro", target], check=True)


class Sidecars:
    """What external-provisioner, external-attacher and external-resizer do, for one driver: no more than a test needs."""

    def __init__(self, server, driver):
        self.server, self.driver = server, driver
        self.watches = []
        self.threads = []

    def start(self):
        for path, handle in (("/api/v1/persistentvolumeclaims", self._claim),
                             ("/api/v1/persistentvolumes", self._volume),
                             ("/apis/storage.k8s.io/v1/volumeattachments", self._attachment)):
            watch = self.server.watch(f"{path}?watch=true", timeout_s=None)
            thread = threading.Thread(target=self._follow, args=(watch, handle), daemon=True)
            thread.start()
            self.watches.append(watch)
            self.threads.append(thread)
        return self

    def stop(self):
        while self.watches:
            self.watches.pop().connection.sock.shutdown(2)
        for thread in self.threads:
            thread.join()

    @staticmethod
    def _follow(watch, handle):
        while event := watch.next():
            if event["type"] in ("ADDED", "MODIFIED"):
                handle(event["object"])

    def _call(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return self.server.call(method, path, body, kind)

    def _claim(self, claim):
        metadata, spec = claim["metadata"], claim["spec"]
        provisioner = metadata.get("annotations", {}).get("volume.kubernetes.io/storage-provisioner")
        size = spec["resources"]["requests"]["storage"]
        if provisioner != self.driver.name:
            return
        name = f"pvc-{metadata['uid']}"
        if not spec.get("volumeName"):
            self._provision(name, claim, size)
        elif claim["status"].get("phase") == "Bound" and claim["status"]["capacity"]["storage"] != size:
            self._call("PATCH", f"/api/v1/persistentvolumes/{name}", {"spec": {"capacity": {"storage": size}}})
            self._call("PATCH", f"/api/v1/namespaces/{metadata['namespace']}/persistentvolumeclaims/{metadata['name']}/status", {
                "metadata": {"resourceVersion": metadata["resourceVersion"]},  # the kubelet may have finished meanwhile
                "status": {"conditions": [{"type": "FileSystemResizePending", "status": "True"}]}})

    def _provision(self, name, claim, size):
        metadata, spec = claim["metadata"], claim["spec"]
        status, storage = self._call("GET", f"/apis/storage.k8s.io/v1/storageclasses/{spec['storageClassName']}")
        node = metadata["annotations"].get("volume.kubernetes.io/selected-node")
        if status != 200 or (storage["volumeBindingMode"] == "WaitForFirstConsumer" and not node):
            return
        self._call("POST", "/api/v1/persistentvolumes", {
            "metadata": {"name": name, "annotations": {"pv.kubernetes.io/provisioned-by": self.driver.name}},
            "spec": {"capacity": {"storage": size}, "accessModes": spec["accessModes"], "persistentVolumeReclaimPolicy": "Delete",
                     "storageClassName": spec["storageClassName"], "volumeMode": spec["volumeMode"], "claimRef": {
                         "kind": "PersistentVolumeClaim", "apiVersion": "v1", "namespace": metadata["namespace"],
                         "name": metadata["name"], "uid": metadata["uid"]},
                     "csi": {"driver": self.driver.name, "volumeHandle": f"handle-{metadata['name']}", "fsType": "ext4",
                             "volumeAttributes": {"made-by": "test"}, **storage.get("parameters", {}).get("csi", {})}}})

    def _volume(self, volume):
        if volume["status"].get("phase") == "Released" and volume["spec"].get("csi", {}).get("driver") == self.driver.name:
            self._call("DELETE", f"/api/v1/persistentvolumes/{volume['metadata']['name']}")

    def _attachment(self, attachment):
        metadata = attachment["metadata"]
        path = f"/apis/storage.k8s.io/v1/volumeattachments/{metadata['name']}"
        if attachment["spec"]["attacher"] != self.driver.name:
            return
        if "deletionTimestamp" in metadata:
            self._call("PATCH", path, {"metadata": {"finalizers": None}})
        elif not attachment.get("status", {}).get("attached"):
            self._call("PATCH", path, {"metadata": {"finalizers": [f"external-attacher/{self.driver.name}"]}})
            self._call("PATCH", f"{path}/status", {"status": {"attached": True, "attachmentMetadata": {"device": "/dev/test"}}})
