"""The store and its operations."""
import time
from collections.abc import Callable, Iterable
from typing import Any, Self, TypeVar

from . import _library as c
from . import _rows, _txn
from ._arguments import Data, Path, data, int64, optional, seconds, span, text
from ._calls import Database, Lease, Lock, Pending, Stream
from ._library import Error, lib
from ._rows import Change, Event, KeyValue, Member, Range, Status
from ._txn import NO_FENCE, Fence, If, Step, TxnResult

T = TypeVar("T")
R = TypeVar("R")


class Starter:
    """The methods of Store that wait, in a form that returns at once. Await the result, or ask for it with `result(timeout)`.

    Cancelling the task that awaits a lock gives the lock up, so use asyncio.timeout as its time limit.
    """

    def __init__(self, db: Database) -> None:
        self._db = db

    def _stream(self, read: Callable[[int], T], function: Any, *arguments: object) -> Stream[T]:
        return Stream(self._db, self._db.call(function, *arguments), read)

    def _keys(self, function: Any, *arguments: object) -> Stream[KeyValue]:
        return self._stream(_rows.key_value, function, *arguments)

    def get(self, key: Data) -> Pending[bytes | None]:
        return Pending(self._keys(lib.kvs_db_get, *data(key)), lambda rows: rows[0].value if rows else None)

    def range(self, key: Data, end: Data = b"", *, prefix: bool = False, limit: int = 0, revision: int = 0) -> Pending[Range]:
        call = self._keys(lib.kvs_db_range, *span(key, end, prefix), int64("limit", limit), int64("revision", revision))
        return Pending(call, lambda rows: Range(rows, call._number(c.REVISION), call._number(c.COUNT)))

    def _commit(self, finish: Callable[[TxnResult], R], fence: Fence, tests: Iterable[If], then: Iterable[Step],
                otherwise: Iterable[Step] = ()) -> Pending[R]:
        txn = _txn.build(tests, then, otherwise, fence)
        try:
            call = self._stream(_txn.row, lib.kvs_db_commit, txn)
        finally:
            lib.kvs_db_txn_free(txn)
        return Pending(call, lambda rows: finish(TxnResult(call._outcome == c.DONE, call._number(c.REVISION), _txn.results(rows))))

    def txn(self, tests: Iterable[If] = (), then: Iterable[Step] = (), otherwise: Iterable[Step] = (), *,
            fence: Fence = NO_FENCE) -> Pending[TxnResult]:
        return self._commit(lambda result: result, fence, tests, then, otherwise)

    def put(self, key: Data, value: Data, *, lease: int = 0, fence: Fence = NO_FENCE) -> Pending[int]:
        if fence is not NO_FENCE:
            return self._commit(lambda result: result.revision, fence, (), [Step.put(key, value, lease=lease)])
        call = self._keys(lib.kvs_db_put, *data(key), *data(value), int64("lease", lease))
        return Pending(call, lambda _: call._number(c.REVISION))

    def delete(self, key: Data, end: Data = b"", *, prefix: bool = False, fence: Fence = NO_FENCE) -> Pending[int]:
        if fence is not NO_FENCE:
            return self._commit(lambda result: result.results[0].total, fence, (), [Step.delete(key, end, prefix=prefix)])
        call = self._keys(lib.kvs_db_delete, *span(key, end, prefix))
        return Pending(call, lambda _: call._number(c.COUNT))

    def _fenced_swap(self, test: If, key: Data, value: Data | None, lease: int, fence: Fence) -> Pending[bool]:
        return self._commit(bool, fence, [test], [Step.delete(key) if value is None else Step.put(key, value, lease=lease)])

    def swap(self, key: Data, old: Data | None, value: Data | None, *, lease: int = 0, fence: Fence = NO_FENCE) -> Pending[bool]:
        if fence is not NO_FENCE:
            return self._fenced_swap(If.absent(key) if old is None else If.value(key, "==", old), key, value, lease, fence)
        call = self._keys(lib.kvs_db_swap, *data(key), *optional(old), *optional(value), int64("lease", lease))
        return Pending(call, lambda _: call._outcome == c.DONE)

    def swap_at(self, key: Data, mod_revision: int, value: Data | None, *, lease: int = 0,
                fence: Fence = NO_FENCE) -> Pending[bool]:
        if fence is not NO_FENCE:
            return self._fenced_swap(If.mod_revision(key, "==", mod_revision), key, value, lease, fence)
        revision = int64("mod_revision", mod_revision)
        call = self._keys(lib.kvs_db_swap_at, *data(key), revision, *optional(value), int64("lease", lease))
        return Pending(call, lambda _: call._outcome == c.DONE)

    def compact(self, revision: int) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_compact, int64("revision", revision)), lambda _: None)

    def watch(self, key: Data, end: Data = b"", *, prefix: bool = False, revision: int = 0) -> Pending[Stream[Change]]:
        call = self._stream(_rows.change, lib.kvs_db_watch, *span(key, end, prefix), int64("revision", revision))
        return Pending(call, lambda _: call, at_first_row=True)

    def grant(self, ttl: int) -> Pending[int]:
        return Pending(self._keys(lib.kvs_db_lease_grant, seconds(ttl)), lambda rows: rows[0].lease)

    def renew(self, lease: int) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_lease_renew, int64("lease", lease)), lambda _: None)

    def revoke(self, lease: int) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_lease_revoke, int64("lease", lease)), lambda _: None)

    def lease(self, ttl: int) -> Pending[Lease]:
        call = self._keys(lib.kvs_db_lease_keep, seconds(ttl))
        return Pending(call, lambda rows: Lease(call, rows[0]), at_first_row=True)

    def lock(self, name: Data, ttl: int = 10) -> Pending[Lock]:
        call = self._keys(lib.kvs_db_lock, *data(name), seconds(ttl))
        return Pending(call, lambda rows: Lock(call, rows[0]), at_first_row=True)

    def try_lock(self, name: Data, ttl: int = 10) -> Pending[Lock | None]:
        call = self._keys(lib.kvs_db_try_lock, *data(name), seconds(ttl))
        return Pending(call, lambda rows: Lock(call, rows[0]) if rows else None, at_first_row=True)

    def campaign(self, name: Data, value: Data, ttl: int = 10) -> Pending[Lock]:
        call = self._keys(lib.kvs_db_campaign, *data(name), *data(value), seconds(ttl))
        return Pending(call, lambda rows: Lock(call, rows[0]), at_first_row=True)

    def leader(self, name: Data) -> Pending[KeyValue | None]:
        return Pending(self._keys(lib.kvs_db_leader, *data(name)), lambda rows: rows[0] if rows else None)

    def members(self) -> Pending[list[Member]]:
        return Pending(self._stream(_rows.member, lib.kvs_db_members), lambda rows: rows)

    def remove_member(self, id: int) -> Pending[None]:
        if not 0 <= id < 2**64:
            raise OverflowError(f"{id} is no member id")
        return Pending(self._keys(lib.kvs_db_member_remove, id), lambda _: None)

    def snapshot(self, path: Path) -> Pending[None]:
        return Pending(self._keys(lib.kvs_db_snapshot, text("the path", path)), lambda _: None)

    def status(self) -> Pending[Status]:
        return Pending(self._stream(_rows.status, lib.kvs_db_status), lambda rows: rows[0])


class Store:
    """An embedded store, or a remote one if `endpoints` is given. Threads may share it. Text is stored as UTF-8.

    `options` are those of kvs_db_set in kvstore/flat.h, such as data_dir, in_memory or log_level. With `wait` the constructor
    returns when the store serves. `store.start`, a Starter, has the same operations for event loops. The store stays open until
    `close`, or until the program has ended.
    `restore_from` fills an empty data_dir from a file of `snapshot` first.

    A write with a `fence` happens only while that lock is held, and raises Error with the name "LEASE_NOT_FOUND" otherwise.
    The fence counts as one step of a transaction.
    """

    def __init__(self, *, wait: bool = True, restore_from: Path | None = None, **options: int | Path) -> None:
        self._db = Database()
        self.start = Starter(self._db)
        try:
            for name, value in options.items():
                if isinstance(value, float):
                    raise TypeError(f"the option {name} must be an integer or text, not float")
                given = str(value).lower() if isinstance(value, int) else value
                self._db.call(lib.kvs_db_set, name.encode(), text(f"the option {name}", given))
            if restore_from is not None:
                self._db.call(lib.kvs_db_restore, text("restore_from", restore_from))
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

    def put(self, key: Data, value: Data, *, lease: int = 0, fence: Fence = NO_FENCE) -> int:
        """Returns the revision of the write."""
        return self.start.put(key, value, lease=lease, fence=fence).result()

    def delete(self, key: Data, end: Data = b"", *, prefix: bool = False, fence: Fence = NO_FENCE) -> int:
        """Returns the number of deleted keys."""
        return self.start.delete(key, end, prefix=prefix, fence=fence).result()

    def swap(self, key: Data, old: Data | None, value: Data | None, *, lease: int = 0, fence: Fence = NO_FENCE) -> bool:
        """Writes `value` if the key has the value `old`, and says whether it did. None stands for no key."""
        return self.start.swap(key, old, value, lease=lease, fence=fence).result()

    def swap_at(self, key: Data, mod_revision: int, value: Data | None, *, lease: int = 0, fence: Fence = NO_FENCE) -> bool:
        """The same if the key was last changed at `mod_revision`; 0 stands for no key."""
        return self.start.swap_at(key, mod_revision, value, lease=lease, fence=fence).result()

    def txn(self, tests: Iterable[If] = (), then: Iterable[Step] = (), otherwise: Iterable[Step] = (), *,
            fence: Fence = NO_FENCE) -> TxnResult:
        """Runs `then` if all tests hold, and else `otherwise`, as one change."""
        return self.start.txn(tests, then, otherwise, fence=fence).result()

    def compact(self, revision: int) -> None:
        """Drops the history before `revision`. The option history_revisions does this continuously."""
        self.start.compact(revision).result()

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
        """Waits for a lock, or raises TimeoutError. It is not reentrant. With a `timeout` of 0 it takes only a free lock.

        If the process is paused or cut off for `ttl` seconds while it waits, the wait ends with the Error LEASE_NOT_FOUND.
        """
        if timeout is None or timeout > 0:
            return self.start.lock(name, ttl).result(timeout)
        if (lock := self.try_lock(name, ttl)) is None:
            raise TimeoutError("the lock is taken")
        return lock

    def try_lock(self, name: Data, ttl: int = 10) -> Lock | None:
        """The lock, or None if another holds it or waits for it."""
        return self.start.try_lock(name, ttl).result()

    def campaign(self, name: Data, value: Data, ttl: int = 10, *, timeout: float | None = None) -> Lock:
        """Waits until this candidate leads the election `name`, or raises TimeoutError. Releasing the lock resigns."""
        return self.start.campaign(name, value, ttl).result(timeout)

    def leader(self, name: Data) -> KeyValue | None:
        """The key and the value of the election's leader, or None if there is no candidate."""
        return self.start.leader(name).result()

    def observe(self, name: Data) -> Stream[KeyValue]:
        """The election's leader now, and whenever it or its value changes. Returns at once."""
        return self.start._keys(lib.kvs_db_observe, *data(name))

    def members(self) -> list[Member]:
        return self.start.members().result()

    def remove_member(self, id: int) -> None:
        """Removes a member of the cluster for good."""
        self.start.remove_member(id).result()

    def snapshot(self, path: Path) -> None:
        """Saves the whole store in a file, for `restore_from` or kvctl snapshot restore."""
        self.start.snapshot(path).result()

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
        """Calls in progress raise Error, and locks that were not released last until their ttl ends. While an asyncio loop uses
        the store, call this on its thread."""
        self._db.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
