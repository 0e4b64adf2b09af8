"""Timers of half a minute and more, reached by moving the server's monotonic clock."""
import concurrent.futures
import os
import socket
import struct

from cases_api import expect
from cases_convert import MERGE
from cases_top import GROUP, page
from cases_way import POD, node
from harness.clock import Clock
from harness.kube import STEP_S
from harness.runner import Skip


def restart_with_clock(server):
    """Returns a function that puts the clock some seconds ahead of the real one."""
    def set_ahead(seconds):
        with open(clock.path, "r+b") as file:
            file.write(struct.pack("qq", 0, seconds))
        server.call("GET", "/version")  # wakes the loop

    clock = Clock(os.path.dirname(server.binary), server.folder)
    if not clock.is_usable():
        raise Skip("the clock cannot be set in this build")
    server.environment |= clock.environment
    server.keeps_connections = False  # an idle one would be closed under the next call
    server.restart()
    return set_ahead


def case_timers_end_a_connection_to_a_silent_kubelet(server):
    set_ahead = restart_with_clock(server)
    with node(server), concurrent.futures.ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(STEP_S)
        server.must("PATCH", "/api/v1/nodes/n/status",
                    {"status": {"daemonEndpoints": {"kubeletEndpoint": {"Port": silent.getsockname()[1]}}}}, MERGE)
        log = pool.submit(server.call, "GET", f"{POD}/log")
        with silent.accept()[0] as connection:
            connection.settimeout(STEP_S)
            expect(connection.recv(1), "the handshake begins")
            set_ahead(31)
            code, status = log.result()
        expect(code == 500 and "i/o timeout" in status["message"], status)


def case_timers_forget_the_usage_of_a_node(server):
    """A node that was dropped for lack of interest is asked again."""
    set_ahead = restart_with_clock(server)
    with node(server) as kubelet:
        for seconds, megabytes in ((0, 900), (200, 300)):
            kubelet.pages["/metrics/resource"] = lambda: page({None: (0.5, megabytes << 20)})
            set_ahead(seconds)
            code, usage = server.call("GET", f"{GROUP}/nodes/n")
            expect(code == 200 and usage["usage"]["memory"] == f"{megabytes}Mi", usage)
