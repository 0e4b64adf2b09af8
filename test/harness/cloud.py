"""A cloud for tests: instances, load balancers and routes, behind the protocol of cloud-controller-manager(8)."""
import contextlib
import json
import os
import socketserver
import threading


class Refusal(Exception):
    """What the cloud says instead of doing it."""


class Cloud:
    """A context manager that listens on the socket `path`. `instances` are by the names of nodes; a method in `held` gets
    its answer when the test has set the event. `calls` are all methods that were called, in order, with their parameters."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.instances: dict[str, dict] = {}
        self.balancers: dict[str, dict] = {}  # by the uid of the service
        self.routes: dict[str, dict] = {}  # by destination
        self.held: dict[str, threading.Event] = {}
        self.calls: list[tuple[str, dict]] = []
        self.refusals: list[str] = []  # for the next calls of loadBalancers.ensure
        self.connections: list = []

    def __enter__(self) -> "Cloud":
        outer = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                outer.connections.append(self.request)
                lock, calls = threading.Lock(), outer.calls
                with contextlib.suppress(ConnectionResetError):
                    for line in self.rfile:
                        threading.Thread(target=self.answer, args=(json.loads(line), lock, calls), daemon=True).start()

            def answer(self, request: dict, lock: threading.Lock, calls: list) -> None:
                calls.append((request["method"], request.get("params", {})))
                answer = outer.answer(request["method"], request.get("params", {}))
                with lock:
                    try:
                        self.wfile.write(json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}).encode() + b"\n")
                    except OSError:
                        pass  # nobody waits for it any more

        class Server(socketserver.ThreadingUnixStreamServer):
            daemon_threads = True

        self.server = Server(self.path, Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()
        self.disconnect()
        os.unlink(self.path)

    def forget_calls(self) -> None:
        """From now on only the calls of new connections count: those of a program that has ended may still be unread."""
        self.calls = []

    def disconnect(self) -> None:
        while self.connections:
            connection = self.connections.pop()
            try:
                connection.shutdown(2)
            except OSError:
                pass  # the other side was faster

    def answer(self, method: str, params: dict) -> dict:
        function = getattr(self, "do_" + method.replace(".", "_"), None)
        if function is None:
            return {"error": {"code": -32601, "message": f"{method} is not supported"}}
        if method in self.held:
            self.held[method].wait()
        try:
            return {"result": function(params)}
        except Refusal as refusal:
            return {"error": {"code": 1, "message": str(refusal)}}

    def do_instances_exists(self, params: dict) -> dict:
        return {"exists": params["node"]["metadata"]["name"] in self.instances}

    def do_instances_shutdown(self, params: dict) -> dict:
        return {"shutdown": self.instances[params["node"]["metadata"]["name"]].get("shutdown", False)}

    def do_instances_metadata(self, params: dict) -> dict:
        name = params["node"]["metadata"]["name"]
        if name not in self.instances:
            raise Refusal(f"there is no instance {name}")
        return {key: value for key, value in self.instances[name].items() if key != "shutdown"}

    def do_loadBalancers_get(self, params: dict) -> dict:  # noqa: N802  # pylint: disable=invalid-name
        return {"exists": params["service"]["metadata"]["uid"] in self.balancers}

    def do_loadBalancers_ensure(self, params: dict) -> dict:  # noqa: N802  # pylint: disable=invalid-name
        if self.refusals:
            raise Refusal(self.refusals.pop(0))
        balancer = self.balancers.setdefault(params["service"]["metadata"]["uid"], {"ip": f"192.0.2.{len(self.balancers) + 10}"})
        balancer.update(ports=[port["port"] for port in params["service"]["spec"]["ports"]])
        self.do_loadBalancers_update(params)
        return {"ingress": [{"ip": balancer["ip"]}]}

    def do_loadBalancers_update(self, params: dict) -> dict:  # noqa: N802  # pylint: disable=invalid-name
        nodes = sorted(node["metadata"]["name"] for node in params["nodes"])
        self.balancers[params["service"]["metadata"]["uid"]].update(nodes=nodes)
        return {}

    def do_loadBalancers_delete(self, params: dict) -> dict:  # noqa: N802  # pylint: disable=invalid-name
        self.balancers.pop(params["service"]["metadata"]["uid"], None)
        return {}

    def do_routes_list(self, _: dict) -> dict:
        return {"routes": list(self.routes.values())}

    def do_routes_create(self, params: dict) -> dict:
        route = params["route"]
        self.routes[route["destinationCIDR"]] = {"name": params["nameHint"], "targetNode": route["targetNode"],
                                                 "destinationCIDR": route["destinationCIDR"]}
        return {}

    def do_routes_delete(self, params: dict) -> dict:
        self.routes.pop(params["route"]["destinationCIDR"], None)
        return {}
