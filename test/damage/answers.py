"""Asks a member for everything that it stores, and compares with the answers of a member without damage."""
import contextlib
from collections.abc import Iterator
from typing import Any

from harness.api import Client, RpcError, rpc
from harness.processes import READY_S, Node

from .contents import ALL_KEYS, LEASES, USERS, Contents
from .member import Failure, fetch, has_said

Answer = tuple[str, Any]  # the question's name; a message, or bytes
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
POINTS = [*ALL_KEYS, *(key + b"-absent" for key in ALL_KEYS[::10])]
GETS = [rpc.TxnRequest(success=[rpc.RequestOp(request_range=rpc.RangeRequest(key=key)) for key in POINTS[at:at + 128]])
        for at in range(0, len(POINTS), 128)]


def call(client: Client, method: str, request: Any = None, **fields: Any) -> Any:
    """The response without what depends on the member, the term or the time."""
    response = client.call_message(method, request, READY_S) if request else client.call(method, READY_S, **fields)
    revision = response.header.revision
    response.header.Clear()
    response.header.revision = revision
    if method == "LeaseTimeToLive":
        response.TTL = min(response.TTL, 1)
        response.keys.sort()
    return response


def history(client: Client, first: int, last: int) -> Any:
    """One response with all events, however the member has divided them."""
    with contextlib.closing(client.watch()) as stream:
        stream.create(**EVERYTHING, start_revision=first, prev_kv=True)
        merged = stream.receive(READY_S)
        while merged is not None and not merged.canceled and not (merged.events and merged.events[-1].kv.mod_revision >= last):
            response = stream.receive(READY_S)
            if response is None:
                raise RpcError("UNAVAILABLE", "the watch ended")
            merged.MergeFrom(response)
    if merged is None or merged.canceled:
        raise RpcError("CANCELLED", "the watch was canceled")
    merged.ClearField("header")
    return merged


def reads(node: Node, contents: Contents, rotation: int = 0) -> Iterator[Answer]:
    """Raises RpcError. With different `rotation`s, different kinds of reads are the first to meet a damage."""
    def ranges() -> Iterator[Answer]:
        yield "all keys", call(client, "Range", **EVERYTHING)
        yield "a page of keys", call(client, "Range", key=b"/k/07/", range_end=b"/l", limit=50)

    def gets() -> Iterator[Answer]:
        yield from ((f"gets {n}", call(client, "Txn", request)) for n, request in enumerate(GETS))

    def past() -> Iterator[Answer]:
        for revision in contents.compacted + 2, contents.revision - 2:
            yield f"revision {revision}", call(client, "Range", **EVERYTHING, revision=revision)
        yield "earlier count", call(client, "Range", key=b"/k/", range_end=b"/k0", count_only=True, revision=contents.compacted + 2)

    def counts() -> Iterator[Answer]:
        yield "count", call(client, "Range", **EVERYTHING, count_only=True)
        yield "keys only", call(client, "Range", **EVERYTHING, keys_only=True)

    def events() -> Iterator[Answer]:
        yield "history", history(client, contents.compacted + 3, call(client, "Range", key=b"-").header.revision)

    def hashes() -> Iterator[Answer]:
        yield "hash", call(client, "HashKV")

    def rest() -> Iterator[Answer]:
        yield from ((f"lease {lease}", call(client, "LeaseTimeToLive", ID=lease, keys=True)) for lease in LEASES)
        yield from ((method, call(client, method)) for method in ("UserList", "RoleList", "MemberList", "Alarm"))
        for user in USERS:
            yield f"user {user}", call(client, "UserGet", name=user)
            yield f"role of {user}", call(client, "RoleGet", role=f"{user}-role")
        yield "limits", fetch(node, "/v3/limits", "{}").partition(b'"limits"')[2]

    groups = [ranges, gets, past, counts, events, hashes, rest]
    with Client(node.endpoint) as client:
        for n in range(len(groups)):
            group = groups[(n + rotation) % len(groups)]
            if group not in (past, events, hashes) or not has_said(node, "the history is compacted"):
                yield from group()


def writes(node: Node, contents: Contents) -> Iterator[Answer]:
    with Client(node.endpoint) as client:
        yield from ((f"answer to {method}", call(client, method, request)) for method, request in contents.further_writes())


def encoded(answer: Any) -> bytes:
    return answer if isinstance(answer, bytes) else answer.SerializeToString()


class Expected:
    def __init__(self, answers: Iterator[Answer]) -> None:
        self.answers = dict(answers)
        self.encoded = {name: encoded(answer) for name, answer in self.answers.items()}

    def is_right(self, name: str, answer: Any) -> bool:
        return encoded(answer) == self.encoded[name]

    def check(self, answers: Iterator[Answer]) -> None:
        for name, answer in answers:
            if not self.is_right(name, answer):
                raise Failure(f"wrong answer: {name}")
