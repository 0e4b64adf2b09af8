"""The store and its operations."""
import os
import time
from collections.abc import Callable
from typing import Any, Self, TypeVar

from . import _library as c
from . import _rows
from ._calls import Database, Lease, Lock, Pending, Stream
from ._library import Error, lib
from ._rows import Change, Event, KeyValue, Range, Status

T = TypeVar("T")
Data = str | bytes


def _data(data: Data) -> tuple[bytes, int]:
    encoded = data.encode() if isinstance(data, str) else memoryview(data).tobytes()
    return encoded, len(encoded)


def _optional(data: Data | None) -> tuple[bytes, int]:
    return (b"", c.ABSENT) if data is None else _data(data)


def _span(key: Data, end: Data, prefix: bool) -> tuple[object, ...]:
    if prefix and end:
        raise ValueError("end and prefix exclude each other")
    return *_data(key), *((b"", c.PREFIX) if prefix else _data(end))


def _int(value: int) -> int:
    if not -2**63 <= value < 2**63:  # ctypes would wrap it
        raise OverflowError(f"{value} does not fit into 64 bits")
    return value


class Starter:
    """The methods of Store that wait, in a form that returns at once."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def _stream(self, read: Callable[[int], T], function: Any, *arguments: object) -> Stream[T]:
        return Stream(self._db, self._db.call(function, *arguments), read)

    def _keys(self, function: Any, *arguments: object) -> Stream[KeyValue]:
        return self._stream(_rows.key_value, function, *arguments)

    def get(self, key: Data) -> Pending[bytes | None]:
        return Pending(self._keys(lib.kvs_db_get, *_data(key)), lambda rows: rows[0].value if rows else None)

    def range(self, key: Data, end: Data = b"", *, prefix: bool = False, limit: int = 0, revision: int = 0) -> Pending[Range]:
        call = self._keys(lib.kvs_db_range, *_span(key, end, prefix), _int(limit), _int(revision))
        return Pending(call, lambda rows: Range(rows, call._number(c.REVISION), call._number(c.COUNT)))

    def put(self, key: Data, value: Data, *, lease: int = 0) -> Pending[int]:
        call = self._keys(lib.kvs_db_put, *_data(key), *_data(value), _int(lease))
        return Pending(call, lambda _: call._number(c.REVISION))

    def delete(self, key: Data, end: Data = b"", *, prefix: bool = False) -> Pending[int]:
        call = self._keys(lib.kvs_db_delete, *_span(key, end, prefix))
        return Pending(call, lambda _: call._number(c.COUNT))

    def swap(self, key: Data, old: Data | None, value: Data | None, *, lease: int = 0) -> Pending[bool]:
        call = self._keys(lib.kvs_db_swap, *_data(key), *_optional(old), *_optional(value), _int(lease))
        return Pending(call, lambda _: call._outcome == c.DONE)

    def swap_at(self, key: Data, mod_revision: int, value: Data | None, *, lease: int = 0) -> Pending[bool]:
        call = self._keys(lib.kvs_db_swap_at, *_data(key), _int(mod_revision), *_optional(value), _int(lease))
        return Pending(call, lambda _: call._outcome == c.DONE)

    def watch(self, key: Data, end: Data = b"", *, prefix: bool = False, revision: int = 0) -> Pending[Stream[Change]]:
        call = self._stream(_rows.change, lib.kvs_db_watch, *_span(key, end, prefix), _int(revision))
        return Pending(call, lambda _: call, at_first_row=True)

    def grant(self, ttl: int) -> Pending[int]:
        return Pending(self._keys(lib.kvs_db_lease_grant, _int(ttl)), lambda rows: rows[0].lease)

    def renew(self, lease: int) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_lease_renew, _int(lease)), lambda _: None)

    def revoke(self, lease: int) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_lease_revoke, _int(lease)), lambda _: None)

    def lease(self, ttl: int) -> Pending[Lease]:
        call = self._keys(lib.kvs_db_lease_keep, _int(ttl))
        return Pending(call, lambda rows: Lease(call, rows[0]), at_first_row=True)

    def lock(self, name: Data, ttl: int = 10) -> Pending[Lock]:
        call = self._keys(lib.kvs_db_lock, *_data(name), _int(ttl))
        return Pending(call, lambda rows: Lock(call, rows[0]), at_first_row=True)

    def status(self) -> Pending[Status]:
        return Pending(self._stream(_rows.status, lib.kvs_db_status), lambda rows: rows[0])


class Store:
    """An embedded store, or a remote one if `endpoints` is given. Threads may share it. Text is stored as UTF-8.

    `options` are those of kvs_db_set in kvstore/flat.h, such as data_dir, in_memory or peer_tls_cert_file. With `wait` the
    constructor returns when the store serves. `store.start` has the same operations for event loops.
    """

    def __init__(self, *, wait: bool = True, **options: str | int | os.PathLike[str]) -> None:
        self._db = Database()
        self.start = Starter(self._db)
        try:
            for name, value in options.items():
                text = os.fsencode(str(value).lower() if isinstance(value, int) else value)
                if b"\0" in text:
                    raise ValueError(f"the option {name} contains a zero byte")
                self._db.call(lib.kvs_db_set, name.encode(), text)
            self.wait_ready(None if wait else 0)
        except BaseException:
            self.close()
            raise

    def wait_ready(self, timeout: float | None = None) -> bool:
        """Whether the store has begun to serve within `timeout` seconds."""
        began = time.monotonic()
        while (outcome := self._db.call(lib.kvs_db_open, 0)) == c.PENDING:
            if timeout is not None and time.monotonic() - began >= timeout:
                return False
            time.sleep(0.01)  # not in C, where it would hold up signals and other threads' calls
        if outcome < 0:
            raise Error(outcome, self._db.call(lib.kvs_db_error))
        return True

    def get(self, key: Data) -> bytes | None:
        """The value, or None if the key does not exist."""
        return self.start.get(key).result()

    def range(self, key: Data, end: Data = b"", *, prefix: bool = False, limit: int = 0, revision: int = 0) -> Range:
        """One key, the keys in [key, end), or those with a prefix; at most `limit` of them, as of `revision`."""
        return self.start.range(key, end, prefix=prefix, limit=limit, revision=revision).result()

    def put(self, key: Data, value: Data, *, lease: int = 0) -> int:
        """Returns the revision of the write."""
        return self.start.put(key, value, lease=lease).result()

    def delete(self, key: Data, end: Data = b"", *, prefix: bool = False) -> int:
        """Returns the number of deleted keys."""
        return self.start.delete(key, end, prefix=prefix).result()

    def swap(self, key: Data, old: Data | None, value: Data | None, *, lease: int = 0) -> bool:
        """Writes `value` if the key has the value `old`, and says whether it did. None stands for no key."""
        return self.start.swap(key, old, value, lease=lease).result()

    def swap_at(self, key: Data, mod_revision: int, value: Data | None, *, lease: int = 0) -> bool:
        """The same if the key was last changed at `mod_revision`; 0 stands for no key."""
        return self.start.swap_at(key, mod_revision, value, lease=lease).result()

    def watch(self, key: Data, end: Data = b"", *, prefix: bool = False, revision: int = 0) -> Stream[Change]:
        """All changes from `revision` on, or after this returns."""
        return self.start.watch(key, end, prefix=prefix, revision=revision).result()

    def grant(self, ttl: int) -> int:
        """The id of a new lease, which expires after `ttl` seconds unless you renew it."""
        return self.start.grant(ttl).result()

    def renew(self, lease: int) -> None:
        self.start.renew(lease).result()

    def revoke(self, lease: int) -> None:
        """Ends a lease and deletes its keys."""
        self.start.revoke(lease).result()

    def lease(self, ttl: int) -> Lease:
        """A lease that is kept alive. It outlives this process by up to `ttl` seconds."""
        return self.start.lease(ttl).result()

    def lock(self, name: Data, ttl: int = 10, *, timeout: float | None = None) -> Lock:
        """Waits for a lock, or raises TimeoutError. It is not reentrant."""
        return self.start.lock(name, ttl).result(timeout)

    def status(self) -> Status:
        return self.start.status().result()

    def events(self) -> Stream[Event]:
        """The embedded member's present state of repair, leader and quorum, and then the changes. Returns at once."""
        return self.start._stream(_rows.event, lib.kvs_db_events)

    def fileno(self) -> int:
        """For event loops other than asyncio: call `dispatch` when this is readable."""
        return int(self._db.call(lib.kvs_db_fd))

    def dispatch(self) -> None:
        """Runs the callbacks of `on_ready` that are due."""
        self._db.dispatch()

    def close(self) -> None:
        """Calls in progress raise Error. While an asyncio loop uses the store, call this on its thread."""
        self._db.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
