"""Turns Python's values into the arguments of kvstore/flat.h."""
import operator
import os

from . import _library as c

Data = str | bytes
Path = str | os.PathLike[str]


def data(given: Data) -> tuple[bytes, int]:
    try:
        encoded = given.encode() if isinstance(given, str) else memoryview(given).tobytes()
    except TypeError:
        raise TypeError(f"keys, values and names must be str or bytes, not {type(given).__name__}") from None
    return encoded, len(encoded)


def optional(given: Data | None) -> tuple[bytes, int]:
    return (b"", c.ABSENT) if given is None else data(given)


def span(key: Data, end: Data, prefix: bool) -> tuple[object, ...]:
    if prefix and end:
        raise ValueError("end and prefix exclude each other")
    return *data(key), *((b"", c.PREFIX) if prefix else data(end))


def int64(name: str, value: int) -> int:
    try:
        value = operator.index(value)
    except TypeError:
        raise TypeError(f"{name} must be an integer, not {type(value).__name__}") from None
    if not -2**63 <= value < 2**63:  # ctypes would wrap it
        raise OverflowError(f"{name} {value} does not fit into 64 bits")
    return value


def seconds(ttl: int) -> int:
    if int64("ttl", ttl) < 0:
        raise ValueError(f"ttl must not be negative: {ttl}")
    return int64("ttl", ttl)


def text(name: str, value: Path) -> bytes:
    if not isinstance(value, (str, bytes, os.PathLike)):
        raise TypeError(f"{name} must be text, not {type(value).__name__}")
    encoded = os.fsencode(value)
    if b"\0" in encoded:
        raise ValueError(f"{name} contains a zero byte")
    return encoded
