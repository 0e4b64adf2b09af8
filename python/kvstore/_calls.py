"""Calls in progress, and the ways to wait for them: blocking, with asyncio, or in another event loop."""
import asyncio
import atexit
import contextlib
import math
import os
import threading
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Generator, Iterator
from typing import Any, Generic, NoReturn, Self, TypeVar

from . import _library as c
from ._library import Error, lib
from ._rows import KeyValue, number

T = TypeVar("T")
R = TypeVar("R")
SLICE_S = 0.1  # Python handles signals only between calls into C.
ROWS_PER_TURN = 64  # of an event loop, which a backlog must not starve


class Handle:
    def __reduce__(self) -> NoReturn:
        raise TypeError("a store and its calls cannot be copied or pickled; another process opens a store with `endpoints`")


class Database(Handle):
    """Owns a struct kvs_db, and keeps threads from using it once it is closed."""
    open: set["Database"] = set()
    exiting = False

    def __init__(self) -> None:
        self._db = lib.kvs_db_new()
        self._closed = False
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._loops: set[asyncio.AbstractEventLoop] = set()
        self.waiters: dict[int, list[Callable[[], object]]] = {}  # by tag; each is called once
        self.held: set["Stream[Any]"] = set()  # so that the garbage collector releases no lock
        Database.open.add(self)

    @property
    def inherited(self) -> bool:
        """After a fork the library's threads are gone."""
        return os.getpid() != self._pid

    def call(self, function: Any, *arguments: object) -> Any:
        if self.inherited:
            raise Error(c.E_CLOSED, b"the store belongs to the parent process")
        with self._lock:
            if self._closed:
                end_daemon_at_exit()
                raise Error(c.E_CLOSED, b"the store is closed")
            return function(self._db, *arguments)

    def attach(self, loop: asyncio.AbstractEventLoop) -> None:
        if loop not in self._loops:
            loop.add_reader(self.call(lib.kvs_db_fd), self.dispatch)
            self._loops = {loop, *(other for other in self._loops if not other.is_closed())}

    def dispatch(self) -> None:
        for _ in range(256):  # a busy watch must not starve the loop
            if self._closed or not (tag := self.call(lib.kvs_db_ready)):
                return
            self._wake(tag)

    def _wake(self, tag: int) -> None:
        for waiter in self.waiters.pop(tag, []):
            waiter()

    def close(self) -> None:
        if self.inherited:
            return
        with self._lock:
            if self._closed:
                return
            self._closed = True
            for loop in self._loops:
                loop.remove_reader(lib.kvs_db_fd(self._db))
            lib.kvs_db_close(self._db)
        Database.open.discard(self)
        self.held.clear()
        for tag in list(self.waiters):
            self._wake(tag)


@atexit.register  # at the import, so that it runs after the handlers of the program
def _close_all() -> None:
    Database.exiting = True
    for db in list(Database.open):
        db.close()


def end_daemon_at_exit() -> None:
    """Without a traceback."""
    if Database.exiting and threading.current_thread().daemon:
        raise SystemExit


class Stream(Handle, Generic[T]):
    """The rows of a call, for `for`, `async for` or `poll`. A failure raises Error."""

    def __init__(self, db: Database, call: c.Call, read: Callable[[int], T]) -> None:
        call.pid = os.getpid()
        self._db = db
        self._owner = call
        self._call = call.value or 0
        self._read = read
        self._outcome = c.PENDING
        self._stepping = threading.Lock()
        self._rows_this_turn = 0

    @property
    def ended(self) -> bool:
        return self._outcome not in (c.ROW, c.PENDING)

    def _number(self, field: int) -> int:
        return number(self._call, field)

    def _step(self, seconds: float) -> T | None:
        if self._db.inherited:
            raise Error(c.E_CLOSED, b"the store belongs to the parent process")
        if not self._stepping.acquire(timeout=seconds):
            return None
        try:
            self._outcome = lib.kvs_call_step(self._call, math.ceil(seconds * 1000))
            if self._outcome < 0:
                end_daemon_at_exit()
                raise Error(self._outcome, lib.kvs_call_error(self._call))
            return self._read(self._call) if self._outcome == c.ROW else None
        finally:
            self._stepping.release()

    def poll(self, timeout: float | None = 0) -> T | None:
        """The next row, or None at the end or after `timeout` seconds."""
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            row = self._step(max(0, min(SLICE_S, deadline - time.monotonic())))
            if row is not None or self.ended or time.monotonic() >= deadline:
                return row

    def on_ready(self, callback: Callable[[], object]) -> None:
        """Store.dispatch calls `callback` once, when there may be news."""
        self._db.waiters.setdefault(self._call, []).append(callback)
        lib.kvs_call_notify(self._call, self._call)

    async def _news(self) -> None:
        loop, ready = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            loop.call_soon_threadsafe(ready.set)

        self._db.attach(loop)
        self.on_ready(wake)
        try:
            await ready.wait()
        finally:
            if others := [waiter for waiter in self._db.waiters.pop(self._call, []) if waiter is not wake]:
                self._db.waiters[self._call] = others

    def close(self) -> None:
        """Ends the stream after the rows that have arrived. Any thread."""
        if not self._db.inherited:
            lib.kvs_call_cancel(self._call)
        self._db.held.discard(self)

    def __iter__(self) -> Iterator[T]:
        return self

    def __next__(self) -> T:
        if (row := self.poll(None)) is None:
            raise StopIteration
        return row

    def __aiter__(self) -> AsyncIterator[T]:
        return self

    async def __anext__(self) -> T:
        self._rows_this_turn = (self._rows_this_turn + 1) % ROWS_PER_TURN
        if self._rows_this_turn == 0:
            await asyncio.sleep(0)
        while (row := self.poll()) is None:
            if self.ended:
                raise StopAsyncIteration
            await self._news()
        return row

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class Pending(Handle, Coroutine[Any, Any, R]):
    """A call that has been started. Await it, or ask for its `result`."""

    def __init__(self, stream: Stream[T], finish: Callable[[list[T]], R], *, at_first_row: bool = False) -> None:
        self._stream: Stream[Any] = stream
        self._finish: Callable[[list[Any]], R] = finish
        self._at_first_row = at_first_row
        self._rows: list[Any] = []
        self._result: tuple[R] | None = None
        self._given_up = False
        self._steps: Generator[Any, None, R] | None = None

    def done(self, timeout: float | None = 0) -> bool:
        """Whether the result is there within `timeout` seconds. Raises Error if the call has failed."""
        if self._given_up:
            raise Error(c.E_CANCELED, b"the call was given up")
        while not (self._at_first_row and self._rows):
            if (row := self._stream.poll(timeout)) is None:
                return self._stream.ended
            self._rows.append(row)
        return True

    def on_ready(self, callback: Callable[[], object]) -> None:
        """Store.dispatch calls `callback` once, when the call may be done."""
        self._stream.on_ready(callback)

    def _give_up(self) -> None:
        self._given_up = not self._stream.ended
        self._stream.close()

    def result(self, timeout: float | None = None) -> R:
        """After `timeout` seconds it gives the call up and raises TimeoutError; a write may still happen."""
        try:
            if not self.done(timeout):
                raise TimeoutError(f"no result within {timeout} s")
            self._result = self._result or (self._finish(self._rows),)
            return self._result[0]
        except BaseException:
            self._give_up()
            raise

    def __await__(self) -> Generator[Any, None, R]:
        try:
            while not self.done():
                yield from self._stream._news().__await__()
        except BaseException:
            self._give_up()
            raise
        return self.result()

    # As a coroutine, it learns that its task is cancelled even before the first step.
    def send(self, value: None, /) -> Any:
        steps, self._steps = self._steps or self.__await__(), None
        waited_for = steps.send(value)
        self._steps = steps
        return waited_for

    def throw(self, error: Any, *_: Any) -> NoReturn:
        self.close()
        raise error

    def close(self) -> None:
        """Gives the call up, unless its result has been taken; a write may still happen."""
        if self._steps is not None:
            self._steps.close()
            self._steps = None
        if self._result is None:
            self._give_up()


class Lease(Handle):
    """A lease that is kept alive until it is released, even without a reference to it. `with` and `async with` release it.
    `id` is for the argument `lease` of a write."""

    def __init__(self, stream: Stream[KeyValue], row: KeyValue) -> None:
        self._stream = stream
        self.id = row.lease
        stream._db.held.add(stream)

    def lost(self, timeout: float | None = 0) -> bool:
        """Waits up to `timeout` seconds. True if the lease is released, or may have expired, and always after a fork."""
        if self._stream._db.inherited:
            return True
        try:
            self._stream.poll(timeout)
        except Error:
            self._stream._db.held.discard(self._stream)
        return self._stream.ended

    async def wait_lost(self) -> None:
        while not self.lost():
            await self._stream._news()

    def start_release(self) -> Pending[None]:
        self._stream.close()
        return Pending(self._stream, lambda _: None)

    def release(self) -> None:
        """Revokes the lease. Raises Error if it was lost before."""
        self.start_release().result()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, raised: object, *_: object) -> None:
        try:
            self.release()
        except Error:
            if not raised:  # the body's own exception matters more
                raise
        finally:
            self._stream.close()  # after an interrupt

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, raised: object, *_: object) -> None:
        with contextlib.suppress(*([Error] if raised else [])):
            await self.start_release()


class Lock(Lease):
    """A lease that holds a lock. `key` is the owner's key. `revision` is greater for each new owner, so it can serve as a
    fencing token."""

    def __init__(self, stream: Stream[KeyValue], row: KeyValue) -> None:
        super().__init__(stream, row)
        self.key = row.key
        self.revision = row.create_revision
