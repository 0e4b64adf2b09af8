"""Clients that mean harm, or are broken: each gets an error or is cut off, and everybody else goes on working."""
import contextlib
import json
import re
import socket
import ssl
import threading

from cases_api import CONFIGMAPS, create, expect, refused
from harness.h2 import (CANCEL, CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, PING, RST_STREAM, SETTINGS,
                        begin_h2, complete, frame, headers, literal, ponged)
from harness.kube import STEP_S


def stays_useful(server, rounds=20):
    """What an honest client does meanwhile."""
    for i in range(rounds):
        made = server.create(CONFIGMAPS, {"metadata": {"generateName": "good-"}, "data": {"i": str(i)}})
        path = f"{CONFIGMAPS}/{made['metadata']['name']}"
        expect(server.call("GET", path) == (200, made), "read")
        expect(server.call("DELETE", path)[0] == 200, "delete")


def connect(server, alpn="http/1.1", identity="admin"):
    context = ssl.create_default_context(cafile=f"{server.pki}/ca.crt")
    context.set_alpn_protocols([alpn])
    if identity:
        context.load_cert_chain(f"{server.pki}/{identity}.crt", f"{server.pki}/{identity}.key")
    return context.wrap_socket(socket.create_connection(("127.0.0.1", server.port), STEP_S), server_hostname="localhost")


@contextlib.contextmanager
def sockets(server, n, first=b"", **how):
    """Each sends `first` before the next one connects, since the server closes a connection that stays silent."""
    with contextlib.ExitStack() as stack:
        raws = []
        for _ in range(n):
            raws.append(stack.enter_context(contextlib.closing(connect(server, **how))))
            raws[-1].sendall(first)
        yield raws


def case_bodies_that_nest_or_never_end(server):
    deep = '{"metadata":{"name":"x"},"data":' + '{"a":' * 100000 + "1" + "}" * 100000 + "}"
    refused(server.call("POST", CONFIGMAPS, deep), 400, "BadRequest")
    refused(server.call("POST", CONFIGMAPS, "[" * 1000000), 400, "BadRequest")
    many = json.dumps({"metadata": {"name": "x", "labels": {f"l{i}": "-" for i in range(50000)}}})
    answer = server.call("POST", CONFIGMAPS, many)
    expect(answer[0] == 422 and len(answer[1]["message"]) < 1 << 20, answer[0])
    with sockets(server, 1) as (raw,):
        raw.sendall(f"POST {CONFIGMAPS} HTTP/1.1\r\nHost: x\r\nContent-Length: 100000000\r\n\r\n".encode())
        with contextlib.suppress(OSError):
            for _ in range(100):
                raw.sendall(b"x" * 1000000)
        answer = b""
        with contextlib.suppress(OSError):
            answer = raw.recv(4096)
        expect(b" 413 " in answer or answer == b"", answer)
    stays_useful(server)


def case_readers_that_do_not_read(server):
    """Forty of them ask for lists of 8 MB and watches, and take nothing."""
    for i in range(8):
        create(server, f"big{i}", x="y" * 1000000)
    with sockets(server, 40) as raws:
        for i, raw in enumerate(raws):
            query = "?watch=true" if i % 2 else ""
            raw.sendall(f"GET {CONFIGMAPS}{query} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        stays_useful(server)
        expect(len(server.call("GET", CONFIGMAPS)[1]["items"]) == 8, "lists, too")
    stays_useful(server, 2)


def case_requests_that_do_not_end(server):
    with sockets(server, 100) as raws:
        for raw in raws:
            raw.sendall(b"GET /api HTTP/1.1\r\nHost: x\r\nX-Slow: ")
        stays_useful(server)


def case_thousands_of_watches(server):
    with sockets(server, 10, alpn="h2") as raws:
        for raw in raws:
            begin_h2(raw)
            raw.sendall(b"".join(headers(2 * i + 1, f"{CONFIGMAPS}?watch=true&resourceVersion=0") for i in range(250)))
        stays_useful(server)
        for raw in raws:
            raw.sendall(frame(PING, 0, 0, b"12345678"))
        expect(all(ponged(raw) for raw in raws), "each connection still answers")
    stays_useful(server, 2)


def objects_read(server):
    """By lists, of configmaps."""
    page = server.call("GET", "/metrics")[1]
    found = re.search(r'^apiserver_cache_list_fetched_objects_total\{.*"/configmaps"\} (\d+)$', page, re.M)
    return int(found.group(1)) if found else 0


def case_lists_that_nobody_waits_for(server):
    """Nothing is read for lists that were cancelled."""
    for i in range(80):
        create(server, f"c{i}", x="x" * 20000)
    then = server.call("GET", CONFIGMAPS)[1]["metadata"]["resourceVersion"]
    create(server, "later")
    before = objects_read(server)
    expect(before >= 80, before)
    with sockets(server, 1, alpn="h2") as (raw,):
        begin_h2(raw)
        past = f"{CONFIGMAPS}?resourceVersion={then}&resourceVersionMatch=Exact"  # which the store has to tell
        asked = b"".join(headers(2 * i + 1, past if i % 5 == 0 else CONFIGMAPS) for i in range(250))
        raw.sendall(asked + b"".join(frame(RST_STREAM, 0, 2 * i + 1, CANCEL) for i in range(250))
                    + frame(PING, 0, 0, b"12345678"))
        expect(ponged(raw), "the connection goes on")
        stays_useful(server)
        expect(objects_read(server) - before < 80 * 25, (before, objects_read(server)))  # all would be 80 * 250


def case_the_end_while_lists_are_read_for_nobody(server):
    """A server that ends waits for what it has asked of the store, also when no connection is left."""
    for i in range(80):
        create(server, f"c{i}", x="x" * 20000)
    then = server.call("GET", CONFIGMAPS)[1]["metadata"]["resourceVersion"]
    create(server, "later")
    past = f"{CONFIGMAPS}?resourceVersion={then}&resourceVersionMatch=Exact"
    with sockets(server, 4, alpn="h2") as raws:
        for raw in raws:
            begin_h2(raw)
            raw.sendall(b"".join(headers(2 * i + 1, past) for i in range(250)) + frame(PING, 0, 0, b"12345678"))
        expect(ponged(raws[-1]), "they have begun")
    server.stop()


def flood(server, make):
    """Sends what `make` makes of each stream number; true if the server says that it is enough.

    One thread writes and reads: an SSL object must not be used by two at a time.
    """
    with sockets(server, 1, alpn="h2") as (raw,):
        begin_h2(raw)
        data = b""
        for first in range(1, 2000000, 200):
            try:
                raw.settimeout(STEP_S)
                raw.sendall(b"".join(make(stream) for stream in range(first, first + 200, 2)))
                raw.settimeout(0)
                data += raw.recv(65536)
            except (ssl.SSLWantReadError, BlockingIOError):
                continue
            except OSError:
                return True
            found, data = complete(data)
            if any(kind == GOAWAY for kind, _, _ in found):
                return True
        return False


def case_http2_floods(server):
    """Each is more than a client has any use for; the connection is given up, and the server is not."""
    floods = {
        "streams opened and reset": lambda n: headers(n, CONFIGMAPS) + frame(RST_STREAM, 0, n, CANCEL),
        "settings": lambda n: frame(SETTINGS, 0, 0),
        "empty data": lambda n: (headers(n, CONFIGMAPS, END_HEADERS) if n == 1 else b"") + frame(DATA, 0, 1),
        "a header block without end": lambda n: headers(n, CONFIGMAPS, END_STREAM) if n == 1 else frame(
            CONTINUATION, 0, 1, literal("x", "y" * 100)),
    }
    for name, make in floods.items():
        errors = []

        def attack(make=make, errors=errors, name=name):
            if not flood(server, make):
                errors.append(name)

        attackers = [threading.Thread(target=attack) for _ in range(4)]
        for attacker in attackers:
            attacker.start()
        stays_useful(server, 10)
        for attacker in attackers:
            attacker.join()
        expect(not errors, f"not cut off: {errors}")
    stays_useful(server)


def case_strangers_get_nothing(server):
    request = f"GET {CONFIGMAPS} HTTP/1.1\r\nHost: x\r\n\r\n".encode()
    with sockets(server, 50, first=request, identity=None) as raws:
        expect(all(raw.recv(4096).split(b" ")[1] in (b"401", b"403") for raw in raws), "refused")
    stays_useful(server, 5)
