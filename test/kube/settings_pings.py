"""Keepalive settings of kvctl, kvstored and its gRPC proxy. With the defaults, none of the awaited counts is reached in time."""
from harness.frames import PING, SETTINGS, Relay, silent_client
from harness.kube import STEP_S
from settings_store import port_of, proxy_of, store


def serving(b, *flags):
    """The ports of a store and of a proxy that both have these flags."""
    member = port_of(store(b, *flags))
    return member, proxy_of(b, "grpc-proxy", f"127.0.0.1:{member}", *flags)


def case_clients_ping(b):
    """By default a server closes the connection after three such pings."""
    for port in serving(b, "--grpc-keepalive-min-time=1ms"):
        with Relay(port) as relay:
            watcher = b.start("kvctl", f"--endpoints={relay.address}", "--keepalive-time=50ms", "watch", "a")
            b.until(lambda relay=relay: len(relay.payloads(PING)) >= 10, "ten pings")
            assert relay.connections == 1
            b.kill(watcher)


def case_clients_give_up(b):
    with Relay(port_of(store(b)), drops_pings=True) as relay:
        watcher = b.start("kvctl", f"--endpoints={relay.address}", "--keepalive-time=50ms", "--keepalive-timeout=50ms",
                          "watch", "a")
        b.until(lambda: relay.connections >= 7, "new connections")
        b.kill(watcher)


def case_servers_ping_and_give_up(b):
    for port in serving(b, "--grpc-keepalive-interval=50ms", "--grpc-keepalive-timeout=50ms"):
        ended = []
        b.until(lambda port=port, ended=ended: ended.append([frame[0] for frame in silent_client(port, STEP_S)]) or len(ended) > 3,
                "closed connections")
        assert all(PING in kinds for kinds in ended), ended


def case_proxy_limits_streams(b):
    port = proxy_of(b, "grpc-proxy", f"127.0.0.1:{port_of(store(b))}", "--max-concurrent-streams=77")
    kind, _, payload = next(silent_client(port, STEP_S))
    assert kind == SETTINGS and bytes([0, 3, 0, 0, 0, 77]) in payload, payload


def case_proxy_pings_members(b):
    """The first proxy is the clock: its third ping comes after the defaults of 10 s and 6 s would have acted in the others."""
    member = port_of(store(b))
    with Relay(member) as clock, Relay(member) as quiet, Relay(member, drops_pings=True) as patient:
        watchers = []
        for relay, flags in ((quiet, ["--dial-keepalive-time=1h"]),
                             (patient, ["--dial-keepalive-time=5s", "--dial-keepalive-timeout=1h"]),
                             (clock, ["--dial-keepalive-time=5s"])):
            port = proxy_of(b, "grpc-proxy", relay.address, *flags)
            watchers.append(b.start("kvctl", f"--endpoints=127.0.0.1:{port}", "watch", "a"))
        for count in (1, 2, 3):
            b.until(lambda count=count: len(clock.payloads(PING)) >= count, "a ping")
        assert (quiet.payloads(PING), len(patient.payloads(PING)), patient.connections) == ([], 1, 1)
        for watcher in watchers:
            b.kill(watcher)
