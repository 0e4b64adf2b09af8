"""A server that a test starts, with its output in a file."""
import os
import subprocess
from collections.abc import Callable
from typing import Any, Self

from harness.processes import STEP_S, complaint, wait_until


class Daemon:
    """It can be started again after a kill. As a context manager it has to end in order, and adds its log to a failure."""

    def __init__(self, log: str, *argv: str) -> None:
        self.log = log
        self.argv = list(argv)
        self.environment: dict[str, str] = {}  # beside this process's
        self.process: Any = None

    def launch(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.argv, stdout=log, stderr=log, env=os.environ | self.environment)

    def is_ready(self) -> bool:
        return True

    def start(self) -> Self:
        self.launch()
        self.until(self.is_ready, f"the start of {self.argv[0]}", 2 * STEP_S)
        return self

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def until(self, condition: Callable[[], Any], what: str, timeout_s: float = STEP_S) -> Any:
        """Gives up at once if the server has ended."""
        def is_so() -> Any:
            if not self.is_running():
                raise RuntimeError(self._ending())
            return condition()

        return wait_until(is_so, timeout_s, what)

    def kill(self) -> None:
        if self.is_running():
            self.process.kill()
            self.process.wait(STEP_S)

    def stop(self) -> None:
        """Sends SIGTERM. An exit status other than 0 is a failure, and so is a sanitizer's report."""
        self.process.terminate()
        if self.process.wait(2 * STEP_S) != 0 or complaint(self.whole_log()):
            raise AssertionError(self._ending())

    def remove(self) -> None:
        self.kill()

    def whole_log(self) -> str:
        if not os.path.exists(self.log):
            return ""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def log_text(self) -> str:
        return self.whole_log()[-4000:]

    def _ending(self) -> str:
        return f"{self.argv[0]} ended with {self.process.returncode}:\n{complaint(self.whole_log()) or self.log_text()}"

    def __enter__(self) -> Self:
        try:
            return self.start()
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            if error is None:
                self.stop()
            else:
                error.add_note(f"--- {self.log}\n{self.log_text()}")
        finally:
            self.remove()
