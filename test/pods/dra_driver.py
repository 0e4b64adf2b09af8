"""A driver for dynamic resource allocation, as a process on a node. It uses grpcio, and field numbers from the published API.

  dra_driver.py NAME VERSION    runs until its input ends; each output line is a call that came

Every claim has a device for each of the requests `a` and `b`, which sets the variable DEVICE_a or DEVICE_b to the claim's name. The
first call of each method for a claim named `flaky` fails. Only claims with `cdi` in their name have CDI devices.
"""
import contextlib
import json
import os
import sys
import threading
from concurrent import futures

import grpc

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from harness.messages import build_messages  # noqa: E402

M = build_messages("d", {
    "Nothing": "",
    "Info": "type 1 string; name 2 string; endpoint 3 string; supported_versions 4 string *",
    "Status": "registered 1 bool; error 2 string",
    "Claim": "namespace 1 string; uid 2 string; name 3 string",
    "Claims": "claims 1 .d.Claim *",
    "Device": "requests 1 string *; pool 2 string; name 3 string; cdi 4 string *",
    "Prepared": "devices 1 .d.Device *; error 2 string",
    "PreparedEntry": "key 1 string; value 2 .d.Prepared",
    "AllPrepared": "claims 1 .d.PreparedEntry *",
    "Unprepared": "error 1 string",
    "UnpreparedEntry": "key 1 string; value 2 .d.Unprepared",
    "AllUnprepared": "claims 1 .d.UnpreparedEntry *",
    "Identifier": "pool 1 string; name 2 string",
    "Health": "device 1 .d.Identifier; health 2 int32; timeout 4 int64; message 5 string",
    "Report": "devices 1 .d.Health *",
})
NAME, VERSION = sys.argv[1:]
CALLS: list[str] = []


def note(call: str) -> str:
    """Returns the error of this call."""
    CALLS.append(call)
    print(f"{call}\n", end="", flush=True)  # in one write, because calls are served in parallel
    return "not this time" if call.endswith(" flaky") and CALLS.count(call) == 1 else ""


def prepare(claim) -> dict:
    devices = [{"name": f"{claim.name}-{name}", "containerEdits": {"env": [f"DEVICE_{name}={claim.name}"]}} for name in "ab"]
    with open(f"/var/run/cdi/{claim.uid}.json", "w", encoding="utf-8") as file:
        json.dump({"cdiVersion": "0.5.0", "kind": f"{NAME}/gadget", "devices": devices}, file)
    return {"error": note(f"prepare {claim.name}"), "devices": [
        {"requests": [name, f"container-{i}-request-0"], "pool": "pool", "name": name,
         "cdi": [f"{NAME}/gadget={claim.name}-{name}"] * ("cdi" in claim.name)} for i, name in enumerate("ab")]}


def unprepare(claim) -> dict:
    with contextlib.suppress(FileNotFoundError):
        os.remove(f"/var/run/cdi/{claim.uid}.json")
    return {"error": note(f"unprepare {claim.name}")}


def unary(function, request):
    return grpc.unary_unary_rpc_method_handler(lambda m, _: function(m), M[request].FromString, lambda m: m.SerializeToString())


def for_each_claim(function, response):
    return unary(lambda request: M[response](claims=[{"key": c.uid, "value": function(c)} for c in request.claims]), "Claims")


def notify(status):
    note("registered" if status.registered else "refused")
    return M["Nothing"]()


def watch_health(_, context):
    ended = threading.Event()
    context.add_callback(ended.set)
    yield M["Report"](devices=[{"device": {"pool": "pool", "name": "a"}, "health": 1, "timeout": 9999}])
    yield M["Report"](devices=[{"device": {"pool": "pool", "name": "b"}, "health": 2, "timeout": 9999, "message": "\u00e9" * 600}])
    ended.wait()


def main() -> None:
    os.makedirs("/var/run/cdi", exist_ok=True)
    info = M["Info"](type="DRAPlugin", name=NAME, supported_versions=[f"{VERSION}.DRAPlugin"])
    server = grpc.server(futures.ThreadPoolExecutor(3))
    server.add_generic_rpc_handlers((
        grpc.method_handlers_generic_handler("v1alpha1.DRAResourceHealth", {"NodeWatchResources": (
            grpc.unary_stream_rpc_method_handler(watch_health, None, M["Report"].SerializeToString))} if VERSION == "v1" else {}),
        grpc.method_handlers_generic_handler(f"k8s.io.kubelet.pkg.apis.dra.{VERSION}.DRAPlugin", {
            "NodePrepareResources": for_each_claim(prepare, "AllPrepared"),
            "NodeUnprepareResources": for_each_claim(unprepare, "AllUnprepared")}),
        grpc.method_handlers_generic_handler("pluginregistration.Registration", {
            "GetInfo": unary(lambda _: info, "Nothing"), "NotifyRegistrationStatus": unary(notify, "Status")})))
    server.add_insecure_port(f"unix:///var/lib/kubelet/plugins_registry/{NAME}.sock")
    server.start()
    sys.stdin.read()
    server.stop(None).wait()


main()
