"""Transactions: tests, and the steps that follow if all of them hold or if one does not."""
import enum
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final, Literal

from . import _library as c
from . import _rows
from ._arguments import Data, data, int64, span
from ._calls import Lock
from ._library import lib
from ._rows import KeyValue, Range

Relation = Literal["==", ">", "<", "!="]
_RELATIONS = "==", ">", "<", "!="


class _NoFence(enum.Enum):
    NO_FENCE = 0


# It is not None, which try_lock returns if the lock is taken.
NO_FENCE: Final = _NoFence.NO_FENCE
Fence = Lock | _NoFence


@dataclass(frozen=True)
class If:
    """A test of one key. A missing key has the number 0 in each field, and fails every test of its value."""
    _call: tuple[Any, ...]

    @staticmethod
    def value(key: Data, relation: Relation, value: Data) -> "If":
        return If((lib.kvs_db_txn_if_value, *data(key), _RELATIONS.index(relation), *data(value)))

    @staticmethod
    def _number(field: int, key: Data, relation: Relation, number: int) -> "If":
        return If((lib.kvs_db_txn_if_int, *data(key), field, _RELATIONS.index(relation), int64("the number", number)))

    @staticmethod
    def create_revision(key: Data, relation: Relation, revision: int) -> "If":
        return If._number(c.CREATE_REVISION, key, relation, revision)

    @staticmethod
    def mod_revision(key: Data, relation: Relation, revision: int) -> "If":
        return If._number(c.MOD_REVISION, key, relation, revision)

    @staticmethod
    def version(key: Data, relation: Relation, version: int) -> "If":
        return If._number(c.VERSION, key, relation, version)

    @staticmethod
    def lease(key: Data, relation: Relation, lease: int) -> "If":
        return If._number(c.LEASE, key, relation, lease)

    @staticmethod
    def exists(key: Data) -> "If":
        return If.version(key, ">", 0)

    @staticmethod
    def absent(key: Data) -> "If":
        return If.version(key, "==", 0)


@dataclass(frozen=True)
class Step:
    """An operation inside a transaction. The arguments are those of Store's method of the same name."""
    _call: tuple[Any, ...]

    @staticmethod
    def range(key: Data, end: Data = b"", *, prefix: bool = False, limit: int = 0) -> "Step":
        return Step((lib.kvs_db_txn_range, *span(key, end, prefix), int64("limit", limit)))

    @staticmethod
    def put(key: Data, value: Data, *, lease: int = 0) -> "Step":
        return Step((lib.kvs_db_txn_put, *data(key), *data(value), int64("lease", lease)))

    @staticmethod
    def delete(key: Data, end: Data = b"", *, prefix: bool = False) -> "Step":
        return Step((lib.kvs_db_txn_delete, *span(key, end, prefix)))


@dataclass(frozen=True)
class TxnResult:
    """It is true if all tests held. `results` has an entry for each step that ran: its `total` counts the keys that the step
    found or deleted, and its rows are those that it read."""
    succeeded: bool
    revision: int
    results: list[Range]

    def __bool__(self) -> bool:
        return self.succeeded


def _calls(kind: type[If] | type[Step], parts: Iterable[If | Step]) -> list[tuple[Any, ...]]:
    parts = list(parts)
    if not all(isinstance(part, kind) for part in parts):
        raise TypeError(f"expected objects of the class {kind.__name__}")
    return [part._call for part in parts]


def build(tests: Iterable[If], then: Iterable[Step], otherwise: Iterable[Step], fence: Fence) -> int:
    """A struct kvs_db_txn, which the caller frees."""
    calls = [*_calls(If, tests), *_calls(Step, then), (lib.kvs_db_txn_else,), *_calls(Step, otherwise)]
    if fence is not NO_FENCE:
        if not isinstance(fence, Lock):
            raise TypeError(f"fence must be a Lock, not {type(fence).__name__}")
        calls.append((lib.kvs_db_txn_fence, *data(fence.key), fence.revision))
    txn: int = lib.kvs_db_txn_new()
    for function, *arguments in calls:
        function(txn, *arguments)
    return txn


def row(call: int) -> Range | KeyValue:
    if _rows.number(call, c.TYPE) == c.TYPE_RESULT:
        return Range([], _rows.number(call, c.REVISION), _rows.number(call, c.COUNT))
    return _rows.key_value(call)


def results(rows: list[Range | KeyValue]) -> list[Range]:
    """Each step's row is followed by those of its keys."""
    found: list[Range] = []
    for each in rows:
        if isinstance(each, Range):
            found.append(each)
        else:
            found[-1].append(each)
    return found
