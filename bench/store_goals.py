"""`bench/run store`: memory, speed and file size of the store, each with its goal. `bench` and `cluster` are those of bench/run."""
import base64
import concurrent.futures
import os
import signal
import statistics
import time
from collections.abc import Callable
from typing import Any

KEYS = 100000
SAMPLE_S = 0.25
QUIET_S = 3  # without a write to the data file: longer than either server holds back a batch
GIVE_UP_S = 300

# As TARGETS of bench/run. The lists have to keep up with whatever they are compared with, such as an earlier release.
TARGETS: dict[str, tuple[str, float | None, float | None]] = {
    "after the fill, file size over size in use": ("less", None, 1.5),
    "sustained puts, op/s": ("more", 5, None),
    "sustained puts, server CPU us/op": ("less", 6, None),
    "sustained puts, median RSS MB a node": ("less", 3, None),
    "after the puts, file size over size in use": ("less", None, 1.5),
    "gets after the puts, server CPU us/op": ("less", 6, None),
    "list of 100,000 keys, MB/s": ("more", 1, None),
    "deleting 1,000,000 keys, peak RSS MB": ("less", None, 100),
}


def data_file(cluster: Any, node: int) -> str:
    """By what exists, since the peer may be a kvstored, too."""
    ours, etcds = (f"{cluster.folder}/n{node}/{name}" for name in ("store/data.mdb", "member/snap/db"))
    return ours if os.path.exists(ours) else etcds


def note_file(bench: Any, cluster: Any, name: str) -> None:
    """Of the node with the worst ratio."""
    time.sleep(2)  # for the last batch
    sizes = [(os.path.getsize(data_file(cluster, node)), int(cluster.ask("/v3/maintenance/status", {}, node)["dbSizeInUse"]))
             for node in range(len(cluster.ports))]
    file, in_use = max(sizes, key=lambda pair: pair[0] / pair[1])
    bench.note(cluster.kind, f"{name}, file MB", file / 1e6)
    bench.note(cluster.kind, f"{name}, file size over size in use", file / in_use)


def sustained_puts(bench: Any, cluster: Any, seconds: int) -> None:
    name, samples = "sustained puts", []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        puts = pool.submit(bench.load, "put", keys=KEYS, seconds=seconds)
        while concurrent.futures.wait([puts], SAMPLE_S).not_done:
            samples.append((cluster.each_mb("VmRSS"), cluster.rss_mb("RssAnon")))
    if puts.result() is None:
        return
    bench.note_load(cluster.kind, name, puts.result())
    bench.note(cluster.kind, f"{name}, median RSS MB a node", statistics.median(statistics.mean(rss) for rss, _ in samples))
    bench.note(cluster.kind, f"{name}, of it anonymous, MB", statistics.median(anonymous for _, anonymous in samples))
    bench.note(cluster.kind, f"{name}, peak RSS MB of any node", max(max(rss) for rss, _ in samples))


def three_nodes(bench: Any, kind: str, put_seconds: int) -> None:
    seconds = bench.args.seconds
    cluster = bench.start(kind, 3)
    bench.load("fill", clients=1000, conns=100, keys=KEYS)
    note_file(bench, cluster, "after the fill")
    sustained_puts(bench, cluster, put_seconds)
    note_file(bench, cluster, "after the puts")
    bench.note_load(kind, "gets after the puts", bench.load("get", keys=KEYS, seconds=seconds))
    list_seconds = max(seconds // 2, 2)
    bench.measure_range(kind, f"list of {KEYS:,} keys", keys=KEYS, seconds=list_seconds)
    bench.round_range(kind, list_seconds)
    bench.stop()


def last_write(path: str, after: float, is_alive: Callable[[], bool]) -> float | None:
    """Waits until the file has been written after that time and then left alone; returns the time of its last write."""
    while is_alive() and time.time() < after + GIVE_UP_S:
        written = os.path.getmtime(path)
        if after < written < time.time() - QUIET_S:
            return written
        time.sleep(SAMPLE_S)
    return None


def peak_until_exit(cluster: Any) -> float:
    """Stops the only node, which stores whatever it still holds back. Its highest RSS in MB."""
    process, peak = cluster.procs[0], cluster.rss_mb("VmHWM")
    process.send_signal(signal.SIGTERM)
    deadline = time.monotonic() + GIVE_UP_S
    while process.poll() is None and time.monotonic() < deadline:
        peak = max(peak, cluster.rss_mb("VmHWM"))
        time.sleep(0.002)
    return peak


def delete_all(bench: Any, kind: str, keys: int) -> None:
    """The restart resets the peak RSS that the kernel records."""
    name = f"deleting {keys:,} keys"
    bench.start(kind, 1, "delete")
    bench.load("fill", clients=2000, conns=20, keys=keys, prefix="/delete/")
    bench.stop(keep=True)
    cluster = bench.start(kind, 1, "delete")
    before_mb, begun = cluster.rss_mb("VmHWM"), time.time()
    answer = cluster.ask("/v3/kv/deleterange", {"key": base64.b64encode(b"/delete/").decode(),
                                                "range_end": base64.b64encode(b"/delete0").decode()}, timeout=GIVE_UP_S)
    answered = time.time()
    stored = last_write(data_file(cluster, 0), begun, lambda: cluster.procs[0].poll() is None)
    if stored is None or int(answer.get("deleted", 0)) != keys:
        bench.problems.append(f"{kind}: {name}: {answer.get('deleted', 0)} deleted, {'' if stored else 'not '}stored")
    else:
        bench.note(kind, f"{name}, peak RSS MB before", before_mb)
        bench.note(kind, f"{name}, peak RSS MB", peak_until_exit(cluster))
        bench.note(kind, f"{name}, answered after ms", (answered - begun) * 1000)
        bench.note(kind, f"{name}, stored after ms", (stored - begun) * 1000)
    bench.stop()


def one_round(bench: Any, kind: str, put_seconds: int) -> None:
    three_nodes(bench, kind, put_seconds)
    # Its goal is no ratio, and etcd needs a minute to take the keys.
    if kind == "ours" or bench.args.only:
        delete_all(bench, kind, 100000 if bench.args.quick else 1000000)
