"""What this machine remembers of each check and test: its last result, the code that it holds for, and its time."""
import dataclasses
import fcntl
import json
import os
import pathlib
import time
from collections.abc import Mapping


@dataclasses.dataclass(frozen=True)
class Record:
    # "passed", "skipped" or "failed"; "" if it has never run.
    result: str = ""
    # The fingerprint of its inputs and its command.
    code: str = ""
    # When it ended, in seconds since the epoch.
    ended: float = 0
    seconds: float = 0
    # The lines by which it, or a part of it, skipped itself.
    skips: list[str] = dataclasses.field(default_factory=list)


def default_folder() -> pathlib.Path:
    return pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "keelson/checks")


class Records:
    """Several checkouts may use one folder at a time."""

    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._file = folder / "records.json"
        self._failures = folder / "failures.log"
        self.all = self._read()

    def __getitem__(self, name: str) -> Record:
        return self.all.get(name, Record())

    def _read(self) -> dict[str, Record]:
        try:
            return {name: Record(**fields) for name, fields in json.loads(self._file.read_bytes()).items()}
        except FileNotFoundError:
            return {}
        except (ValueError, TypeError, AttributeError) as error:
            raise SystemExit(f"checks: {self._file} is damaged ({error}); delete it to run everything again") from None

    def update(self, changes: Mapping[str, Record | None]) -> None:
        """None removes a record."""
        with open(self._file.with_suffix(".lock"), "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            merged = [(name, record) for name, record in self._read().items() if name not in changes] + list(changes.items())
            self.all = {name: record for name, record in merged if record is not None}
            new = self._file.with_suffix(".new")
            new.write_text(json.dumps({name: vars(record) for name, record in self.all.items()}, indent=0), encoding="ascii")
            new.replace(self._file)

    def log_failure(self, name: str, commit: str, cause: str) -> None:
        with open(self._failures, "a", encoding="utf-8", errors="replace") as file:
            file.write(f"== {time.strftime('%Y-%m-%d %H:%M')} {commit[:8]} {name}\n{cause}\n")
