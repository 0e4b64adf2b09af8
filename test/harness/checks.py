"""Assertions that say what they saw."""
import contextlib
from collections.abc import Callable, Iterator

from harness.runner import Skip


def expect(is_so: object, what: object) -> None:
    if not is_so:
        raise AssertionError(what)


def equal(seen: object, expected: object) -> None:
    if seen != expected:
        raise AssertionError(f"expected {expected!r}, saw {seen!r}")


@contextlib.contextmanager
def explained(logs: Callable[[], str]) -> Iterator[None]:
    """Adds the text to a failure's traceback."""
    try:
        yield
    except Skip:
        raise
    except Exception as error:
        error.add_note(logs())
        raise
