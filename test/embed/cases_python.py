"""Cases for the package kvstore."""
import asyncio
import contextlib
import copy
import ctypes
import gc
import multiprocessing
import os
import pathlib
import pickle
import random
import re
import select
import signal
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from built import ROOT
from harness.checks import equal, expect
from harness.processes import READY_S, free_ports, wait_until
from kvstore import Error, EventType, If, KeyValue, Step, Store
from kvstore._library import lib

LONG_S = 600


def memory(**options: Any) -> Store:
    return Store(in_memory=True, call_timeout_ms=60000, log_level="error", **options)


@contextlib.contextmanager
def fails(words: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        seen = f"{error.name if isinstance(error, Error) else type(error).__name__}: {error}"
        expect(words in seen, seen)
    else:
        raise AssertionError(f"no failure with {words}")


def embedded_and_remote(case: Callable[[Store], None]) -> Callable[[], None]:
    def both() -> None:
        with memory() as store:
            case(store)
        url = f"http://127.0.0.1:{free_ports(1)[0]}"
        with memory(listen_client_urls=url), Store(endpoints=url, call_timeout_ms=60000) as store:
            case(store)
    return both


@embedded_and_remote
def case_keys(store: Store) -> None:
    equal([store.put(key, value) for key, value in (("a/1", b"\0\xff"), ("a/2", ""), ("b", "é"), ("a/1", "x"))], [2, 3, 4, 5])
    equal([store.get(key) for key in ("a/2", "b", "c")], [b"", "é".encode(), None])
    first = store.range("a/", prefix=True, limit=1)
    equal((first, first.total, first.revision), ([KeyValue(b"a/1", b"x", 2, 5, 2, 0)], 2, 5))
    equal([row.value for row in store.range("", "b", revision=4)], [b"\0\xff", b""])
    equal([store.delete("a/"), store.delete("a/", prefix=True), store.delete("", prefix=True)], [0, 2, 1])
    with fails("EMPTY_KEY"):
        store.delete("")
    with fails("TypeError: keys, values and names must be str or bytes, not int"):
        store.put("k", 5)
    with fails("TypeError: the option max_txn_ops must be an integer or text, not float"):
        memory(max_txn_ops=1.5)
    with fails("OverflowError"):
        store.put("k", "v", lease=2**64)


@embedded_and_remote
def case_swap(store: Store) -> None:
    for old, new, swaps, left in (("", "a", False, None), (None, "", True, b""), (None, "b", False, b""), ("", "c", True, b"c"),
                                  ("x", None, False, b"c"), ("c", None, True, None)):
        equal((store.swap("k", old, new), store.get("k")), (swaps, left))
    revision = store.put("k", "v")
    equal([store.swap_at("k", revision, "w"), store.swap_at("k", revision, "x"), store.get("k")], [True, False, b"w"])


@embedded_and_remote
def case_watch(store: Store) -> None:
    first = store.put("w/old", "")
    with store.watch("w/", prefix=True) as changes:
        store.put("other", "")
        for i in range(50):  # more than the queue holds
            store.put("w/k", str(i))
        store.delete("w/", prefix=True)
        seen = [next(changes) for _ in range(52)]
        equal(changes.poll(), None)
    equal(list(changes), [])
    equal([(c.key, c.value, c.deleted) for c in seen],
          [*((b"w/k", b"%d" % i, False) for i in range(50)), (b"w/k", b"", True), (b"w/old", b"", True)])
    equal(next(store.watch("w/old", revision=first)).mod_revision, first)


@embedded_and_remote
def case_leases(store: Store) -> None:
    granted = store.grant(LONG_S)
    store.swap("granted", None, "", lease=granted)
    store.renew(granted)
    with store.lease(LONG_S) as kept:
        store.put("kept", "", lease=kept.id)
        equal([row.lease for row in store.range("", prefix=True)], [granted, kept.id])
    store.revoke(granted)
    equal(store.range("", prefix=True), [])
    with fails("LEASE_NOT_FOUND"):
        store.renew(granted)


def case_a_kept_lease_outlives_its_ttl_and_a_loss_is_told() -> None:
    with memory() as store, store.watch("short") as changes:
        kept, lock = store.lease(8), store.lock("lock", 8)
        store.put("kept", "", lease=kept.id)
        store.put("short", "", lease=store.grant(9))
        store.revoke(lock.id)
        asyncio.run(lock.wait_lost())
        with fails("LEASE_NOT_FOUND"):
            lock.release()
        equal([next(changes).deleted, next(changes).deleted, kept.lost(), store.get("kept")], [False, True, False, b""])


@embedded_and_remote
def case_locks(store: Store) -> None:
    def count(_: int) -> tuple[int, int]:
        with store.lock("lock", LONG_S) as lock:
            n = int(store.get("n") or 0)
            store.put("n", str(n + 1))
            return lock.revision, n

    with ThreadPoolExecutor(4) as pool:
        equal([n for _, n in sorted(pool.map(count, range(12)))], list(range(12)))
    owner = store.lock("lock", LONG_S).key
    gc.collect()
    waiter = store.start.lock("lock", LONG_S)
    wait_until(lambda: store.range("lock/", prefix=True).total == 2, READY_S, "a line")
    with fails("TimeoutError"):
        waiter.result(0)
    wait_until(lambda: [row.key for row in store.range("lock/", prefix=True)] == [owner], READY_S, "leaving the line")


@embedded_and_remote
def case_a_lock_is_lost_with_its_key(store: Store) -> None:
    for take_away in lambda lock: store.delete(lock.key), lambda lock: store.revoke(lock.id):
        first = store.lock("lock", LONG_S)
        take_away(first)
        with store.lock("lock", LONG_S) as second:
            equal((first.lost(READY_S), second.lost()), (True, False))
        with fails("LEASE_NOT_FOUND"):
            first.release()


@embedded_and_remote
def case_transactions(store: Store) -> None:
    first = store.put("t/a", "1")
    done = store.txn([If.value("t/a", "==", "1"), If.absent("t/b"), If.mod_revision("t/a", "<", first + 1)],
                     [Step.put("t/b", "2"), Step.range("t/", prefix=True, limit=1), Step.delete("t/a")], [Step.put("else", "")])
    equal((bool(done), done.revision, [(r.total, [row.key for row in r]) for r in done.results]),
          (True, first + 1, [(0, []), (2, [b"t/a"]), (1, [])]))
    done = store.txn([If.exists("t/a")], [Step.put("then", "")], [Step.range("t/b")])
    equal((bool(done), done.results[0][0].value, store.range("", prefix=True).total), (False, b"2", 1))
    with fails("DUPLICATE_KEY"):
        store.txn(then=[Step.put("k", "1"), Step.put("k", "2")])
    with fails("TypeError"):
        store.txn([Step.put("k", "1")])


@embedded_and_remote
def case_fenced_writes(store: Store) -> None:
    lock = store.lock("lock", LONG_S)
    revision = store.put("k", "1", fence=lock)
    equal([store.swap("k", "x", "2", fence=lock), store.swap_at("k", revision, "2", fence=lock), store.delete("none", fence=lock)],
          [False, True, 0])
    store.delete(lock.key)
    with store.lock("lock", LONG_S):
        for write in (lambda: store.put("k", "3", fence=lock), lambda: store.delete("k", fence=lock),
                      lambda: store.swap("k", "2", "3", fence=lock),
                      lambda: store.txn([If.absent("k")], otherwise=[Step.put("k", "3")], fence=lock)):
            with fails("LEASE_NOT_FOUND: the lock is lost"):
                write()
    equal(store.get("k"), b"2")
    with fails("KeyError"), lock:  # not the error of releasing a lost lock
        raise KeyError


@embedded_and_remote
def case_try_lock(store: Store) -> None:
    with store.lock("lock", LONG_S, timeout=0) as held:
        equal(store.try_lock("lock"), None)
        with fails("TimeoutError"):
            store.lock("lock", timeout=0)
        equal([row.key for row in store.range("lock/", prefix=True)], [held.key])
    expect(store.try_lock("lock") is not None, "a free lock was refused")


@embedded_and_remote
def case_elections(store: Store) -> None:
    equal(store.leader("e"), None)
    with store.observe("e") as leaders:
        with store.campaign("e", "first", LONG_S) as first:
            second = store.start.campaign("e", "second", LONG_S)
            equal((next(leaders).value, store.leader("e").key, second.done()), (b"first", first.key, False))
            store.put(first.key, "changed", lease=first.id, fence=first)
            equal(next(leaders).value, b"changed")
        with second.result(READY_S):
            equal(next(leaders).value, b"second")
    equal(list(leaders), [])


@embedded_and_remote
def case_compaction_and_snapshots(store: Store) -> None:
    old, new = store.put("k", "old"), store.put("k", "new")
    store.compact(new)
    with fails("COMPACTED"):
        store.range("k", revision=old)
    with tempfile.TemporaryDirectory() as folder:
        store.snapshot(f"{folder}/backup")
        with fails("No such file"):
            store.snapshot(f"{folder}/none/backup")
        equal(os.listdir(folder), ["backup"])
        with Store(data_dir=f"{folder}/alone", restore_from=f"{folder}/backup") as restored:
            equal(restored.range("k"), store.range("k"))
        with fails("not empty"):
            Store(data_dir=f"{folder}/alone", restore_from=f"{folder}/backup")
        first, second = (f"127.0.0.1:{port}" for port in free_ports(2))
        with Store(data_dir=f"{folder}/first", restore_from=f"{folder}/backup", listen_peer_urls=first, join_secret="x" * 16):
            with memory(listen_peer_urls=second, join_urls=first, join_secret="x" * 16) as joined:
                equal(joined.get("k"), b"new")


def case_a_long_range() -> None:
    with memory(max_txn_ops=1000) as store:
        for at in range(0, 10000, 1000):
            store.txn(then=[Step.put(f"k{i:04}", "v") for i in range(at, at + 1000)])
        first, counted = store.range("k", prefix=True, limit=1), store.txn(then=[Step.range("k", "k9", limit=1)])
        equal(([row.key for row in first], first.total, first.revision, counted.results[0].total), ([b"k0000"], 10000, 11, 9000))


def case_members() -> None:
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    with contextlib.ExitStack() as stack:
        first, _, last = (stack.enter_context(memory(listen_peer_urls=own, join_urls=addresses[0], join_secret="x" * 16))
                          for own in addresses)
        wait_until(lambda: {(m.name, m.peer_url, m.votes) for m in first.members()} ==
                   {(own, f"https://{own}", True) for own in addresses}, READY_S, "three voters")
        first.remove_member(last.status().member)
        equal({m.name for m in first.members()}, set(addresses[:2]))
        with fails("MEMBER_NOT_FOUND"):
            first.remove_member(2**64 - 1)


def case_bounded_history_keeps_a_small_quota() -> None:
    with memory(history_revisions=8, quota_backend_bytes=8 << 20) as store:
        last = [store.put("k", bytes(100_000)) for _ in range(400)][-1]
        equal(len(store.range("k", revision=last - 8)), 1)
        with fails("COMPACTED"):
            store.range("k", revision=last - 100)


def case_a_backlog_does_not_starve_the_event_loop() -> None:
    async def main() -> None:
        async with await store.start.watch("k", prefix=True) as changes:
            await store.start.txn(then=[Step.put(f"k{i}", "") for i in range(128)])
            await anext(changes)  # the others have come with it
            other = asyncio.Event()
            asyncio.get_running_loop().call_soon(other.set)
            for _ in range(127):
                await anext(changes)
            expect(other.is_set(), "nothing else has run")

    with memory() as store:
        asyncio.run(main())


def case_a_change_of_directory() -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        with Store(data_dir="data", wal_dir="log", call_timeout_ms=60000) as store:
            os.chdir("/")
            for _ in range(20):  # the log needs further segments
                store.put("k", bytes(1_000_000))
        with Store(data_dir=f"{folder}/data", wal_dir=f"{folder}/log") as store:
            equal(store.range("k")[0].version, 20)


def case_started_programs_inherit_nothing() -> None:
    def descriptors() -> list[str]:
        return subprocess.run(["ls", "/proc/self/fd"], close_fds=False, capture_output=True, text=True, check=True).stdout.split()

    before = descriptors()
    with memory(listen_peer_urls=f"127.0.0.1:{free_ports(1)[0]}", join_secret="x" * 16) as store:
        store.put("k", "v")
        equal(descriptors(), before)


def case_a_forked_worker_outlives_a_killed_parent() -> None:
    def parent() -> None:
        store = Store(**options)
        store.put("k", "v")
        if os.fork() == 0:
            with fails("CLOSED"):
                store.get("k")
            os.close(hold_end)
            os.write(told_end, b"forked")
            os.read(hold, 1)
            os._exit(0)
        signal.pause()

    (hold, hold_end), (told, told_end) = os.pipe(), os.pipe()
    with tempfile.TemporaryDirectory() as folder, open(hold_end, "wb"):
        options = dict(data_dir=folder, listen_peer_urls=f"127.0.0.1:{free_ports(1)[0]}", join_secret="x" * 16)
        process = multiprocessing.get_context("fork").Process(target=parent)
        process.start()
        try:
            expect(select.select([told], [], [], READY_S)[0], "the worker has not started")
        finally:
            process.kill()
            os.waitpid(process.pid, 0)
        with Store(**options) as store:
            equal(store.get("k"), b"v")


def case_signals_stay_with_the_program() -> None:
    """A thread of the library that took SIGUSR1 would end the process."""
    program = """if True:
        import os, signal, kvstore
        signal.signal(signal.SIGPIPE, lambda *_: print("pipe"))
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
        with kvstore.Store(in_memory=True, call_timeout_ms=60000) as store:
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
            os.kill(os.getpid(), signal.SIGUSR1)
            store.put("k", "v")
            print(signal.sigwait([signal.SIGUSR1]).name)
            os.kill(os.getpid(), signal.SIGPIPE)
        signal.setitimer(signal.ITIMER_REAL, 0)"""
    equal(subprocess.check_output([sys.executable, "-c", program], text=True, timeout=READY_S).split(), ["SIGUSR1", "pipe"])


@embedded_and_remote
def case_asyncio(store: Store) -> None:
    async def main() -> None:
        changes = await store.start.watch("k")
        waiting = asyncio.ensure_future(anext(changes))
        async with await store.start.lock("lock", LONG_S):
            with fails("TimeoutError"):
                await asyncio.wait_for(store.start.lock("lock", LONG_S), 0.05)
            revisions = await asyncio.gather(*(store.start.put("k", "v") for _ in range(20)))
        equal((await waiting).mod_revision, min(revisions))
        lock = await store.start.lock("lock", LONG_S)
        asyncio.get_running_loop().call_soon(store.close)
        await lock.wait_lost()

    asyncio.run(asyncio.wait_for(main(), READY_S))


def case_another_event_loop() -> None:
    with memory() as store:
        results: list[int] = []
        put = store.start.put("k", "v")
        put.on_ready(lambda: results.append(put.result()))
        equal((select.select([store], [], [], READY_S)[0], results), ([store], []))
        store.dispatch()
        equal(results, [2])


def case_close_and_reopen() -> None:
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(1) as pool:
        with Store(data_dir=folder, call_timeout_ms=60000) as store:
            reader = pool.submit(list, store.watch("k"))
            store.put("k", "v")
            with fails("LOCKED"):
                Store(data_dir=folder)
        with fails("CANCELED"):
            reader.result()
        with fails("CLOSED"):
            store.get("k")
        with Store(data_dir=pathlib.Path(folder), call_timeout_ms=60000) as store:
            equal(store.get("k"), b"v")


def case_an_interrupted_wait_leaves_no_lock() -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    before, times, inside = signal.signal(signal.SIGALRM, interrupt), random.Random(1), []
    with memory() as store:
        for number in range(300):
            try:
                signal.setitimer(signal.ITIMER_REAL, times.uniform(1e-5, 2e-3))
                store.lock(f"lock{number}", LONG_S)
                signal.setitimer(signal.ITIMER_REAL, 0)
            except KeyboardInterrupt as error:
                if len(traceback.extract_tb(error.__traceback__)) > 3:  # not after it has its result
                    inside.append(f"lock{number}/")
        signal.signal(signal.SIGALRM, before)
        gc.collect()
        expect(len(inside) > 20, f"only {len(inside)} interrupts")
        store.lock("later", LONG_S)  # it takes as many steps as any of those
        wait_until(lambda: not any(store.range(name, prefix=True) for name in inside), READY_S, "the end of those locks")


def case_a_task_that_is_cancelled_at_once_leaves_no_lock() -> None:
    async def cancel(store: Store) -> None:
        request = store.start.lock("lock", LONG_S)
        while not await store.start.range("lock/", prefix=True):
            pass
        task = asyncio.create_task(request)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        async with await asyncio.wait_for(store.start.lock("lock", LONG_S), READY_S):
            expect(task.cancelled(), "the task went on")

    with memory() as store:
        asyncio.run(cancel(store))


def case_closing_leaves_the_line_for_a_lock() -> None:
    with tempfile.TemporaryDirectory() as folder:
        with Store(data_dir=folder, call_timeout_ms=60000) as store:
            held, waiting = store.lock("lock", LONG_S), [store.start.lock("lock", LONG_S) for _ in range(2)]
            wait_until(lambda: store.range("lock/", prefix=True).total == 3, READY_S, "two waiters")
            waiting[0].close()
        with Store(data_dir=folder, call_timeout_ms=60000) as store:
            equal([row.key for row in store.range("lock/", prefix=True)], [held.key])


def case_a_forked_child_holds_no_lock() -> None:
    with memory() as store, store.lock("lock", LONG_S) as lock:
        if (child := os.fork()) == 0:
            os._exit(0 if lock.lost() else 1)
        equal([os.waitpid(child, 0)[1], lock.lost()], [0, False])


def case_the_store_outlives_handlers_at_exit() -> None:
    program = """if True:
        import atexit, sys, threading, kvstore
        atexit.register(lambda: store.put("last", "words"))
        store = kvstore.Store(data_dir=sys.argv[1], call_timeout_ms=60000, log_level="error")
        threading.Thread(target=list, args=[store.watch("k")], daemon=True).start()"""
    with tempfile.TemporaryDirectory() as folder:
        equal(subprocess.run([sys.executable, "-c", program, folder], capture_output=True, check=True).stderr, b"")
        with Store(data_dir=folder, call_timeout_ms=60000) as store:
            equal(store.get("last"), b"words")


def case_mistakes_are_named() -> None:
    with memory() as store, store.lock("lock", LONG_S) as lock, store.watch("k") as watch:
        for words, mistake in (("fence must be a Lock, not NoneType", lambda: store.put("k", "", fence=store.try_lock("lock"))),
                               ("lease must be an integer, not bytes", lambda: store.put("k", "", lease=lock.key)),
                               ("ttl must be an integer, not float", lambda: store.lock("other", 0.5)),
                               ("ttl must not be negative", lambda: store.lease(-1)),
                               ("the option join_urls must be text, not list", lambda: memory(join_urls=["a:1"])),
                               ("cannot be copied", lambda: copy.copy(watch)), ("cannot be copied", lambda: pickle.dumps(store))):
            with fails(words):
                mistake()
        equal(store.get("k"), None)


def case_events_and_a_wrong_secret() -> None:
    first, second = (f"127.0.0.1:{port}" for port in free_ports(2))
    with memory(listen_peer_urls=second, join_urls=first, join_secret="x" * 16, wait=False) as stranger:
        equal(stranger.wait_ready(0), False)
        with memory(listen_peer_urls=first, join_secret="y" * 16) as store:
            member = store.status().member
            equal(store.status().leader, member)
            for events in store.events(), store.events():
                equal({(e.type, e.leader) for e in (next(events), next(events))},
                      {(EventType.LEADING, member), (EventType.QUORUM_GAINED, member)})
            with fails("PERMISSION"):
                list(stranger.events())
            with fails("secret"):
                stranger.wait_ready()
    with Store(endpoints=first) as remote, fails("UNSUPPORTED"):
        next(remote.events())


def case_bad_options() -> None:
    for name, value, words in (("data_dri", "x", "did you mean data_dir?"), ("pre_vote", "yes", "true or false"),
                               ("voters", -3, "whole number"), ("voters", 2**32 + 3, "whole number"),
                               ("snapshot_count", "1k", "whole number"), ("name", "a\0b", "zero byte"),
                               ("user", "ann", "without endpoints"), ("endpoints", "", "with endpoints"),
                               ("election_ms", 7, "[7ms]"), ("client_access_crl_file", "no-such.crl", "revocation lists")):
        with fails(words):
            memory(**{name: value})


def case_every_field_is_an_option() -> None:
    text = re.sub(r"/\*.*?\*/", "", "".join(p.read_text() for p in (ROOT / "lib/include/kvstore").iterdir()), flags=re.S)

    def fields(struct: str) -> Iterator[str]:
        for inner, name in re.findall(r"(?:struct (\w+) )?(\w+);", re.findall(rf"struct {struct} {{(.*?)}}", text, re.S)[0]):
            yield from (f"{name}.{field}" for field in fields(inner)) if inner else [name]

    for name in *fields("kvs_node_options"), *fields("kvs_client_options"):
        if not re.search(r"^size$|^reserved|_fn$|_ctx$", name):
            db = lib.kvs_db_new()
            lib.kvs_db_set(db, name.encode(), None)
            equal(lib.kvs_db_error(db).decode(), f"cannot set the option {name}: the value is NULL")
            lib.kvs_db_close(db)


def case_bindings_of_the_third_release_keep_all_options() -> None:
    data_dir, crl_file = 2, 33  # in pointers from the start
    options, node, error = (ctypes.c_char_p * 512)(), ctypes.c_void_p(), ctypes.create_string_buffer(4096)
    lib.kvs_node_options_init(options)
    with tempfile.TemporaryDirectory() as folder:
        options[data_dir], options[crl_file] = folder.encode(), b"no-such.crl"
        expect(lib.kvs_node_open(options, ctypes.byref(node), error) < 0 and b"revocation" in error.raw, "the list is ignored")
