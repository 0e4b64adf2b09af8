"""A relay in front of the container runtime's socket that holds back or refuses chosen calls."""
import contextlib
import threading
from concurrent import futures
from typing import Iterator

import grpc


class Fault:
    """Applies to the calls of a method whose request contains `about`."""

    def __init__(self, method: str, about: str, refuses: bool) -> None:
        self.method, self.about, self.refuses = method, about.encode(), refuses
        self.calls = 0
        self.passes = threading.Semaphore(0)  # each lets one held call through


class Relay(grpc.GenericRpcHandler):
    def __init__(self, path: str, runtime: str) -> None:
        self.faults: list[Fault] = []
        self.channel = grpc.insecure_channel(f"unix://{runtime}")
        self.server = grpc.server(futures.ThreadPoolExecutor(64), [self])
        self.server.add_insecure_port(f"unix://{path}")
        self.server.start()

    def close(self) -> None:
        self.server.stop(0).wait()
        self.channel.close()

    @contextlib.contextmanager
    def fault(self, method: str, about: str = "", refuses: bool = False) -> Iterator[Fault]:
        fault = Fault(method, about, refuses)
        self.faults.append(fault)
        try:
            yield fault
        finally:
            self.faults.remove(fault)
            fault.passes.release(1000)

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        method = details.method.rsplit("/", 1)[1]

        def handle(request: bytes, context: grpc.ServicerContext) -> bytes:
            for fault in [one for one in self.faults[:] if one.method == method and one.about in request]:
                fault.calls += 1
                if fault.refuses:
                    context.abort(grpc.StatusCode.INTERNAL, "refused by the test")
                fault.passes.acquire()
            if method == "PullImage":
                context.abort(grpc.StatusCode.NOT_FOUND, "the test has no registry")
            try:
                return bytes(self.channel.unary_unary(details.method)(request))
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())
                raise

        return grpc.unary_unary_rpc_method_handler(handle)
