"""Reads and writes whole files. Text is UTF-8."""
import json
import pathlib


def read_file(path: str) -> str:
    return pathlib.Path(path).read_text(encoding="utf-8")


def read_bytes(path: str) -> bytes:
    return pathlib.Path(path).read_bytes()


def write_file(path: str, content: str | bytes) -> str:
    """Returns the path, for use in a flag."""
    pathlib.Path(path).write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def write_json(path: str, value: object) -> str:
    return write_file(path, json.dumps(value))
