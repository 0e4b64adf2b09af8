"""Runs kubectl on one cluster."""
import functools
import subprocess
from collections.abc import Callable
from typing import Any

from harness.runner import Skip, absent


def needs_kubectl(case: Callable[..., None]) -> Callable[..., None]:
    """Marks a case that is skipped on a machine without kubectl."""
    @functools.wraps(case)
    def checked(*arguments: Any) -> None:
        if absent("kubectl"):
            raise Skip("there is no kubectl on the PATH")
        case(*arguments)

    return checked


class Kubectl:
    """`flags` go before the arguments of every command."""

    def __init__(self, kubeconfig: str, *flags: str, program: str = "kubectl", timeout_s: float = 60) -> None:
        self.command = [program, f"--kubeconfig={kubeconfig}", *flags]
        self.timeout_s = timeout_s

    def run(self, *arguments: str, **options: Any) -> subprocess.CompletedProcess[Any]:
        """Captures the output and accepts any exit status. `options` are those of subprocess.run."""
        return subprocess.run([*self.command, *arguments], capture_output=True, check=False, timeout=self.timeout_s, **options)

    def __call__(self, *arguments: str, stdin: str | None = None, check: bool = True) -> str:
        """Returns standard output. Without `check` a failure is no error, and standard error is appended."""
        done = self.run(*arguments, input=stdin or "", text=True, errors="replace")
        if not check:
            return done.stdout + done.stderr
        if done.returncode != 0:
            raise AssertionError(f"kubectl {' '.join(arguments)}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def names(self, kind: str, *arguments: str) -> set[str]:
        return set(self("get", kind, "-o", "name", *arguments).split())
