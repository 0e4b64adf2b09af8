"""A device plugin, and a client of the pod resources API, as a process on a node. Both use grpcio, and field numbers from the
published API, independently of proto/plugins.

  device_plugin.py serve RESOURCE HOW    each input line is the devices, {ID: health}; each output line is a call that came
  device_plugin.py call SOCKET METHOD REQUEST

HOW is `register` or `registry`. A device ID that ends in -N is on NUMA node N.
"""
import json
import os
import sys
import threading
from concurrent import futures

import grpc
from google.protobuf import json_format

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from harness.messages import build_messages  # noqa: E402

ROOT = "/var/lib/kubelet"
M = build_messages("d", {
    "Nothing": "",
    "Pair": "key 1 string; value 2 string",
    "PluginInfo": "type 1 string; name 2 string; endpoint 3 string; supported_versions 4 string *",
    "Register": "version 1 string; endpoint 2 string; resource 3 string",
    "Options": "pre_start_required 1 bool; get_preferred_allocation_available 2 bool",
    "Numa": "id 1 int64",
    "Topology": "nodes 1 .d.Numa *",
    "Device": "id 1 string; health 2 string; topology 3 .d.Topology",
    "Devices": "devices 1 .d.Device *",
    "Ids": "ids 1 string *",
    "IdLists": "containers 1 .d.Ids *",
    "Wish": "available 1 string *; must_include 2 string *; size 3 int32",
    "Wishes": "containers 1 .d.Wish *",
    "Mount": "container_path 1 string; host_path 2 string; read_only 3 bool",
    "File": "container_path 1 string; host_path 2 string; permissions 3 string",
    "Cdi": "name 1 string",
    "Edits": "envs 1 .d.Pair *; mounts 2 .d.Mount *; devices 3 .d.File *; annotations 4 .d.Pair *; cdi 5 .d.Cdi *",
    "Allocated": "containers 1 .d.Edits *",
    "Held": "resource 1 string; ids 2 string *; topology 3 .d.Topology",
    "Claimed": "cdi 1 .d.Cdi *; driver 2 string; pool 3 string; name 4 string",
    "Claim": "name 2 string; namespace 3 string; devices 4 .d.Claimed *",
    "Container": "name 1 string; devices 2 .d.Held *; cpus 3 int64 *; claims 5 .d.Claim *",
    "Pod": "name 1 string; namespace 2 string; containers 3 .d.Container *",
    "Pods": "pods 1 .d.Pod *",
    "OnePod": "pod 1 .d.Pod",
    "Get": "name 1 string; namespace 2 string",
    "Allocatable": "devices 1 .d.Held *; cpus 2 int64 *",
})
METHODS = {"Register": ("v1beta1.Registration", "Register", "Nothing"), "List": ("v1.PodResourcesLister", "Nothing", "Pods"),
           "Get": ("v1.PodResourcesLister", "Get", "OnePod"),
           "GetAllocatableResources": ("v1.PodResourcesLister", "Nothing", "Allocatable")}


def call(socket: str, method: str, request: dict) -> dict:
    service, takes, gives = METHODS[method]
    with grpc.insecure_channel(f"unix://{ROOT}/{socket}/kubelet.sock", [("grpc.default_authority", "localhost")]) as channel:
        stub = channel.unary_unary(f"/{service}/{method}", M[takes].SerializeToString, M[gives].FromString)
        try:
            return json_format.MessageToDict(stub(M[takes](**request), timeout=60))
        except grpc.RpcError as error:
            return {"code": error.code().name, "error": error.details()}


def report(*words: str) -> None:
    print(f"{json.dumps(words)}\n", end="", flush=True)  # in one write, because calls are served in parallel


class Plugin:
    def __init__(self, resource: str, how: str) -> None:
        self.resource, self.how = resource, how
        self.socket = f"{ROOT}/{'device-plugins' if how == 'register' else 'plugins_registry'}/{resource.split('/')[1]}.sock"
        self.devices: dict[str, str] = {}
        self.changed = threading.Condition()

    def list_and_watch(self, _, context):
        sent = None
        while context.is_active():
            with self.changed:
                self.changed.wait_for(lambda: self.devices is not sent, 1)
                is_new, sent = self.devices is not sent, self.devices
            if is_new:
                yield M["Devices"](devices=[
                    {"id": name, "health": health, **({"topology": {"nodes": [{"id": int(name[-1])}]}} if "-" in name else {})}
                    for name, health in sent.items()])

    @staticmethod
    def prefer(request, _):
        """The last ones, where a kubelet alone would take others."""
        wish = request.containers[0]
        rest = sorted(set(wish.available) - set(wish.must_include), reverse=True)
        return M["IdLists"](containers=[{"ids": [*wish.must_include, *rest][:wish.size]}])

    def allocate(self, request, context):
        ids = sorted(request.containers[0].ids)
        with self.changed:
            report("Allocate", *ids)
            if "slow" in ids:
                self.changed.wait()  # for the next input line
        if "broken" in ids:
            context.abort(grpc.StatusCode.INTERNAL, "the device is broken")
        return M["Allocated"](containers=[{
            "envs": [{"key": "DEVICES", "value": ",".join(ids)}, {"key": "MODE", "value": "plugin"}],
            "devices": [{"container_path": f"/dev/gadget-{name}", "host_path": "/dev/zero", "permissions": "rw"} for name in ids],
            "mounts": [{"container_path": "/driver", "host_path": os.path.dirname(os.path.abspath(__file__)), "read_only": True}],
            "annotations": [{"key": "example.com/gadgets", "value": str(len(ids))}],
            "cdi": [{"name": "example.com/gadget=cdi"}] if "cdi" in ids else []}])

    @staticmethod
    def pre_start(request, _):
        report("PreStartContainer", *sorted(request.ids))
        return M["Nothing"]()

    def listen(self) -> grpc.Server:
        def unary(function, request):
            return grpc.unary_unary_rpc_method_handler(function, M[request].FromString, lambda m: m.SerializeToString())

        info = M["PluginInfo"](type="DevicePlugin", name=self.resource, supported_versions=["v1beta1"])
        server = grpc.server(futures.ThreadPoolExecutor(6))
        server.add_generic_rpc_handlers((
            grpc.method_handlers_generic_handler("v1beta1.DevicePlugin", {
                "GetDevicePluginOptions": unary(
                    lambda *_: M["Options"](pre_start_required=True, get_preferred_allocation_available=True), "Nothing"),
                "ListAndWatch": grpc.unary_stream_rpc_method_handler(self.list_and_watch, None, M["Devices"].SerializeToString),
                "GetPreferredAllocation": unary(self.prefer, "Wishes"), "Allocate": unary(self.allocate, "IdLists"),
                "PreStartContainer": unary(self.pre_start, "Ids")}),
            grpc.method_handlers_generic_handler("pluginregistration.Registration", {
                "GetInfo": unary(lambda *_: info, "Nothing"),
                "NotifyRegistrationStatus": unary(lambda *_: M["Nothing"](), "Nothing")})))
        server.add_insecure_port(f"unix://{self.socket}")
        server.start()
        return server

    def stay_registered(self, ended: threading.Event) -> None:
        """A kubelet that starts removes the plugins' sockets."""
        request = {"version": "v1beta1", "endpoint": os.path.basename(self.socket), "resource": self.resource}
        while not ended.is_set():
            server = self.listen()
            is_registered = self.how != "register"
            while os.path.exists(self.socket) and not ended.wait(0.1):
                if not is_registered and call("device-plugins", "Register", request) == {}:
                    is_registered = True
                    report("registered")
            server.stop(None).wait()

    def serve(self) -> None:
        ended = threading.Event()
        thread = threading.Thread(target=self.stay_registered, args=(ended,))
        thread.start()
        for line in sys.stdin:
            with self.changed:
                self.devices = json.loads(line)
                self.changed.notify_all()
        ended.set()
        thread.join()


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        Plugin(*sys.argv[2:]).serve()
    else:
        print(json.dumps(call(sys.argv[2], sys.argv[3], json.loads(sys.argv[4]))))
