"""The files that an API server serves from --download-dir."""
import base64
import concurrent.futures
import contextlib
import hashlib
import os
import pathlib
import random

from harness.bench import Bench
from harness.kube import make_client

ROUTE, PIECE = "/keelson/downloads", 512 << 10
CONTENT = random.Random(1).randbytes(3 * PIECE + 1001)
NAME = hashlib.sha256(CONTENT).hexdigest()
READS_EVERYTHING = 0b110  # CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH


def process_status(b: Bench) -> dict[str, str]:
    lines = pathlib.Path(f"/proc/{b.server.process.pid}/status").read_text(encoding="utf-8").splitlines()
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def code(b: Bench, rest: str, method: str = "GET", identity: str | None = "admin") -> int:
    return int(b.server.call(method, f"{ROUTE}/{rest}", identity=identity)[0])


def piece(b: Bench, rest: str, identity: str = "admin") -> tuple[int, bytes]:
    status, answer = b.server.call("GET", f"{ROUTE}/{rest}", identity=identity)
    assert status == 200 and sorted(answer) == ["data", "size"], (status, answer)
    return answer["size"], base64.b64decode(answer["data"], validate=True)


def check_pieces(b: Bench, folder: pathlib.Path) -> None:
    size = len(CONTENT)
    assert piece(b, NAME) == (size, CONTENT[:PIECE])
    for offset in *range(0, size, PIECE), 1, size - PIECE, size - 1, size:
        assert piece(b, f"{NAME}?offset={offset}") == (size, CONTENT[offset:offset + PIECE]), offset
    (folder / ("0" * 64)).touch()
    assert piece(b, "0" * 64) == (0, b"")
    with open(folder / ("1" * 64), "wb") as sparse:
        sparse.seek(5 << 30)
        sparse.write(b"end")
    assert piece(b, f"{'1' * 64}?offset={5 << 30}") == ((5 << 30) + 3, b"end")
    (folder / ("1" * 64)).unlink()
    assert code(b, "1" * 64) == 404


def check_refusals(b: Bench, folder: pathlib.Path) -> None:
    link, outward, fifo, below = (letter * 64 for letter in "abcd")
    outside = folder.parent / NAME
    (folder / link).symlink_to(NAME)
    (folder / outward).symlink_to(outside)
    os.mkfifo(folder / fifo)
    (folder / below).mkdir()
    others = [NAME.upper(), NAME[1:], f"{NAME}0", "g" * 64, f"{below}/{NAME}"]
    for path in outside, *(folder / name for name in others):
        path.write_bytes(b"not served")
    for rest in (link, outward, fifo, below, *others, "", "..", f"../{NAME}", f"../{folder.name}/{NAME}", f"..%2F{NAME}",
                 f"%2e%2e%2f{NAME}", f"{below}%2F{NAME}", f"/{NAME}", f"{NAME}/", f"{NAME}%00"):
        assert code(b, rest) == 404, rest
    for offset in "", "-1", "x", "1x", "1.5", "0x10", len(CONTENT) + 1, 2**63 - 1, 2**63, 2**64:
        status, answer = b.server.call("GET", f"{ROUTE}/{NAME}?offset={offset}")
        assert status == 400 and "invalid offset" in answer["message"], (offset, status, answer)
    assert code(b, f"{NAME}?offset=%zz") == 400
    for method in "POST", "PUT", "PATCH", "DELETE":
        assert code(b, NAME, method) == 405, method
    (folder / ("e" * 64)).touch(mode=0)
    if not int(process_status(b)["CapEff"], 16) & READS_EVERYTHING:
        status, answer = b.server.call("GET", f"{ROUTE}/{'e' * 64}")
        assert status == 500 and "Permission denied" in answer["message"], (status, answer)


def check_rights(b: Bench) -> None:
    rbac = "/apis/rbac.authorization.k8s.io/v1"
    users = {"eve": None, "system:node:n": "system:nodes", "watcher": "system:monitoring"}
    for user, group in users.items():
        make_client(b.server.pki, user, group)
    for who in *users, None:
        assert (code(b, NAME, identity=who), code(b, "f" * 64, identity=who)) == (403, 403), who
    b.server.create(f"{rbac}/clusterroles", {"metadata": {"name": "eve"},
                                             "rules": [{"nonResourceURLs": [f"{ROUTE}/*"], "verbs": ["get"]}]})
    b.server.create(f"{rbac}/clusterrolebindings", {"metadata": {"name": "eve"}, "subjects": [{"kind": "User", "name": "eve"}],
                                                    "roleRef": {"kind": "ClusterRole", "name": "eve"}})
    b.until(lambda: code(b, NAME, identity="eve") == 200, "the role")
    assert [code(b, rest, identity="eve") for rest in ("../history", "../../api/v1/secrets")] == [404, 404]


def check_crowd(b: Bench) -> None:
    """Every second client leaves without its answer."""
    def ask(i: int) -> None:
        offset = i * 50_000
        if i % 2:
            with contextlib.closing(b.server.connect("eve")) as connection:
                connection.request("GET", f"{ROUTE}/{NAME}")
        else:
            assert piece(b, f"{NAME}?offset={offset}", "eve") == (len(CONTENT), CONTENT[offset:offset + PIECE])

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(ask, range(24)))


def case_downloads_are_served(b: Bench) -> None:
    folder = pathlib.Path(b.folder, "downloads")
    folder.mkdir()
    assert code(b, NAME) == 404
    b.server.restart(f"--download-dir={folder}")
    assert (process_status(b)["Seccomp"], process_status(b)["NoNewPrivs"]) == ("2", "1")
    assert code(b, NAME) == 404
    (folder / NAME).write_bytes(CONTENT)
    check_pieces(b, folder)
    check_refusals(b, folder)
    check_rights(b)
    check_crowd(b)


def case_downloads_without_their_folder(b: Bench) -> None:
    folder = pathlib.Path(b.folder, "downloads")
    b.server.restart(f"--download-dir={folder}")
    assert code(b, NAME) == 404 and not folder.exists()
    folder.mkdir()
    (folder / NAME).write_bytes(CONTENT)
    assert code(b, NAME) == 404
    b.server.restart()
    assert piece(b, NAME)[0] == len(CONTENT)
    (folder / NAME).unlink()
    folder.rmdir()
    assert code(b, NAME) == 404
