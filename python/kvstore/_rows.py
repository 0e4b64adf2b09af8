"""What calls return, and how it is copied from a call's current row."""
import enum
from ctypes import string_at
from dataclasses import dataclass

from . import _library as c
from ._library import lib


@dataclass(frozen=True)
class KeyValue:
    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int


@dataclass(frozen=True)
class Change(KeyValue):
    """A deletion has only `key` and `mod_revision`."""
    deleted: bool


class Range(list[KeyValue]):
    """`total` counts the keys regardless of the limit. `revision` is that of the store when it answered."""

    def __init__(self, rows: list[KeyValue], revision: int, total: int) -> None:
        super().__init__(rows)
        self.revision = revision
        self.total = total


@dataclass(frozen=True)
class Status:
    """`member` and `leader` are ids; the latter is 0 if there is no leader."""
    member: int
    leader: int
    revision: int


@dataclass(frozen=True)
class Member:
    """`name` is empty until the member has started. Learners and standbys do not vote."""
    id: int
    name: str
    peer_url: str
    votes: bool


class EventType(enum.IntEnum):
    UNKNOWN = 0  # of a later release
    LEADING = 1
    FOLLOWING = 2
    NO_LEADER = 3
    QUORUM_GAINED = 4
    QUORUM_LOST = 5
    REPAIR_STARTED = 6
    REPAIR_FINISHED = 7

    @classmethod
    def _missing_(cls, value: object) -> "EventType":
        return cls.UNKNOWN


@dataclass(frozen=True)
class Event:
    type: EventType
    leader: int


def number(call: int, field: int) -> int:
    value: int = lib.kvs_call_int(call, field)
    return value % 2**64 if field in (c.MEMBER, c.LEADER) else value


def key_value(call: int) -> KeyValue:
    return KeyValue(string_at(lib.kvs_call_key(call), lib.kvs_call_key_len(call)),
                    string_at(lib.kvs_call_value(call), lib.kvs_call_value_len(call)),
                    *(number(call, field) for field in (c.CREATE_REVISION, c.MOD_REVISION, c.VERSION, c.LEASE)))


def change(call: int) -> Change:
    return Change(**vars(key_value(call)), deleted=number(call, c.TYPE) == c.TYPE_DELETE)


def status(call: int) -> Status:
    return Status(number(call, c.MEMBER), number(call, c.LEADER), number(call, c.REVISION))


def member(call: int) -> Member:
    row = key_value(call)
    return Member(number(call, c.MEMBER), row.key.decode(errors="replace"), row.value.decode(errors="replace"),
                  number(call, c.TYPE) == c.TYPE_VOTER)


def event(call: int) -> Event:
    return Event(EventType(number(call, c.TYPE)), number(call, c.LEADER))
