"""Reads and writes the files in scenarios/. README.md has the format.

A record is a list of lines: "@ STATUS", standard output, and standard error with "! " in front.
"""
import pathlib
import re


def lines_of(text: str) -> list[str]:
    """Without empty lines at the end."""
    return text.rstrip().splitlines()


class Command:
    """A command line, what it printed on Kubernetes, and the differences of ours. The record is empty if it only prepares."""

    def __init__(self, block: str) -> None:
        block, *self.differences = re.split(r"\n(?=@ours )", block.rstrip())
        self.text, *record = re.split(r"\n(?=@ [\d,]+$)", block, maxsplit=1, flags=re.M)
        self.record = lines_of("".join(record))

    def __str__(self) -> str:
        return "\n".join([f"$ {self.text}", *self.record, *self.differences])

    def our_record(self) -> list[str]:
        text = "".join(f"\n{line}" for line in self.record) + "\n"
        for difference in self.differences:
            reason, *change = lines_of(difference)
            old, new = ("".join(f"\n{line[1:]}" for line in change if line[0] != other) + "\n" for other in "+-")
            if old not in text:
                raise AssertionError(f"$ {self.text}\nthe record lacks the lines of {reason}")
            text = text.replace(old, new)
        return lines_of(text[1:])


class Scenario:
    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        self.head, *blocks = re.split(r"^\$ ", path.read_text("utf-8"), flags=re.M)
        self.needs_cluster = "#: cluster" in self.head
        self.commands = [Command(block) for block in blocks]

    def write(self) -> None:
        self.path.write_text(self.head + "\n\n".join(map(str, self.commands)) + "\n", "utf-8")
