"""Fills the store of bench/full quickly: copies the first namespace and its nodes, as the controllers have left them."""
import contextlib
import ipaddress
import pathlib
import re
import subprocess
from collections.abc import Iterator
from typing import Any

import grpc  # type: ignore

from full_objects import NODES_PER_NAMESPACE
from harness.api import Client, RpcError, rpc
from harness.processes import wait_until

# What differs between copies: namespace, node, uid, and the addresses of nodes, services and pods.
VARIABLE = re.compile(rb"(load-0|node\d\d+|[0-9a-f]{8}-[0-9a-f-]{27}|(?:172\.18|10\.96|10\.1\d\d)\.\d+\.\d+)")
SERVICES = ipaddress.ip_network("10.96.0.0/16")
TXN_KEYS = 100


def vary(text: str, copy: int, free_addresses: Iterator[str]) -> str:
    shift = copy * NODES_PER_NAMESPACE
    if text == "load-0":
        return f"load-{copy}"
    if text.startswith("node"):
        return f"node{int(text[4:]) + shift}"
    if "-" in text:
        return f"{text[:-4]}{int(text[-4:], 16) ^ copy:04x}"
    address = ipaddress.ip_address(text)
    return next(free_addresses) if address in SERVICES else str(address + (shift if text.startswith("172") else shift << 8))


def is_copied(kv: Any) -> bool:
    is_address = kv.key.startswith((b"/registry/ranges/", b"/registry/ipaddresses/"))
    return bool(re.search(rb"load-0|/node\d\d", kv.value if is_address else kv.key))


def call(store: Any, method: str, request: Any) -> Any:
    """Retries through elections."""
    def attempt() -> Any:
        try:
            return store.call_message(method, request, 60)
        except RpcError as error:
            if error.code != "UNAVAILABLE":
                raise

    return wait_until(attempt, 300, "the store", 0.2)


def write_copies(store: Any, namespaces: int) -> None:
    kvs = call(store, "Range", rpc.RangeRequest(key=b"/registry/", range_end=b"/registry0", sort_target="MOD")).kvs
    originals = [(VARIABLE.split(kv.key + b"\0" + kv.value), kv.lease) for kv in kvs if is_copied(kv)]
    variables = {text for parts, _ in originals for text in parts[1::2]}
    free = (text for text in map(str, list(SERVICES.hosts())[256:]) if text.encode() not in variables)
    for copy in range(1, namespaces):
        varied = {text: vary(text.decode(), copy, free).encode() for text in variables}
        for first in range(0, len(originals), TXN_KEYS):
            txn = rpc.TxnRequest()
            for parts, lease in originals[first:first + TXN_KEYS]:
                put = txn.success.add().request_put
                put.key, put.value = b"".join(map(varied.get, parts, parts)).split(b"\0", 1)
                put.lease = lease
            call(store, "Txn", txn)


def copy_namespace(folder: str, members: list[list[str]], port: int, namespaces: int) -> None:
    """Only the store runs, with the command lines in `members`: controllers must not see half a copy."""
    pems = [pathlib.Path(f"{folder}/pki/store/{name}").read_bytes() for name in ("ca.crt", "client.key", "client.crt")]
    with contextlib.ExitStack() as stack, open(f"{folder}/logs/copy.log", "wb") as log, Client(f"127.0.0.1:{port}") as store:
        for command in members:
            stack.callback(stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log)).terminate)
        store.channel = grpc.secure_channel(store.endpoint, grpc.ssl_channel_credentials(*pems),
                                            [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)])
        write_copies(store, namespaces)
