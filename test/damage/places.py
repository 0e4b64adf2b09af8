"""Chooses and applies one damage. The files are parsed here, without the product's code, so that their small but important parts
are hit about as often as their bulk."""
import collections
import dataclasses
import os
import random
import struct

PAGE = 4096
STORE = "store/data.mdb"
KINDS = {"flip": 6, "zero": 2, "swap": 2}
# Files by class, and parts by name, with their weights. Parts that are not listed have weight 1.
FILES = {"data.mdb": 14, "log": 4, "other": 1}
PARTS = {"page header": 2, "branch": 2, "record header": 2, "key": 2, "value": 2, "small table": 2, "log record": 2}

Parts = dict[str, list[tuple[int, int]]]  # name: (offset, length) of each instance


class StoreParts:
    """An LMDB file of a 64-bit little-endian machine, from its newer meta page on."""
    BRANCH, FIXED_LEAF = 0x01, 0x20  # flags of a page
    OVERFLOW, SUBTREE = 0x01, 0x02  # flags of a record
    SMALL = 100  # records in a table

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.parts: Parts = collections.defaultdict(list)
        self.pages: dict[int, tuple[str, str]] = {}  # by offset: table and kind
        self.unused = set(range(2 * PAGE, len(data) - PAGE + 1, PAGE))
        assert struct.unpack_from("<I", data, 40)[0] == PAGE, "the store has another page size"
        self.parts["meta page"] = [(0, 152), (PAGE, 152)]
        meta = max(0, PAGE, key=lambda at: struct.unpack_from("<Q", data, at + 144))
        self.tree(meta + 40, "free list", "free list")
        self.tree(meta + 88, "table list", "table list")
        self.parts["unused page"] = [(at, PAGE) for at in sorted(self.unused)]

    def tree(self, at: int, table: str, part: str | None) -> None:
        records, root = struct.unpack_from("<Qq", self.data, at + 32)
        if root >= 0:
            self.page(root * PAGE, table, part or ("small table" if records < self.SMALL else None))

    def page(self, at: int, table: str, part: str | None) -> None:
        flags, lower = struct.unpack_from("<HH", self.data, at + 10)
        self.unused.discard(at)
        self.pages[at] = table, "branch" if flags & self.BRANCH else "leaf"
        self.parts["page header"].append((at, 16))
        if flags & self.FIXED_LEAF:
            return
        self.parts["record offsets"].append((at + 16, max(lower - 16, 1)))
        for offset in struct.unpack_from(f"<{(lower - 16) // 2}H", self.data, at + 16):
            if flags & self.BRANCH:
                child, key_size = struct.unpack_from("<I2xH", self.data, at + offset)
                self.parts["branch"].append((at + offset, 8 + key_size))
                self.page(child * PAGE, table, part)
            else:
                self.record(at + offset, table, part)

    def record(self, at: int, table: str, part: str | None) -> None:
        size, flags, key_size = struct.unpack_from("<IHH", self.data, at)
        value = at + 8 + key_size
        if flags & self.OVERFLOW:
            first = struct.unpack_from("<Q", self.data, value)[0] * PAGE
            self.unused.difference_update(range(first, first + 16 + size, PAGE))
            self.pages[first] = table, "overflow"
            self.parts["overflow header"] += [(value, 8), (first, 16)]
            self.parts[part or "overflow page"].append((first + 16, size))
            size = 8
        elif flags & self.SUBTREE:
            self.tree(value, self.data[at + 8:value].decode(errors="replace"), None if part == "table list" else "value")
        if part:
            self.parts[part].append((at, 8 + key_size + size))
        else:
            self.parts["record header"].append((at, 8))
            self.parts["key"].append((at + 8, key_size))
            self.parts["value"].append((value, max(size, 1)))


def segment_parts(data: bytes) -> Parts:
    """See docs/internals/log-format.md, "Write-ahead log"."""
    parts: Parts = {"segment header": [(0, 96), (PAGE - 8, 8)], "log record header": [], "log record": []}
    at = PAGE
    while at + 40 <= len(data) and data[at + 32] != 0:
        size = 40 + (struct.unpack_from("<I", data, at + 24)[0] + 7) // 8 * 8
        parts["log record header"].append((at, 40))
        parts["log record"].append((at, min(size, len(data) - at)))
        at += size
    return parts | {"end of the log": parts["log record"][-3:]}


def file_class(name: str) -> str:
    return "data.mdb" if name == STORE else "log" if name.endswith(".wal") else "other"


@dataclasses.dataclass(frozen=True)
class Damage:
    file: str  # within the data directory
    kind: str
    part: str
    offset: int
    bit: int  # of a flip
    other: int  # offset of the second page of a swap
    older: bytes = b""  # what replaces the page

    def __str__(self) -> str:
        page = self.offset // PAGE
        what = {"flip": f"bit {self.bit} of byte {self.offset % PAGE} of page {page} flipped", "zero": f"page {page} zeroed",
                "swap": f"pages {page} and {self.other // PAGE} swapped", "older": f"page {page} is an older one"}[self.kind]
        return f"{self.file}, {self.part}: {what}"

    def writes(self, data: bytes) -> list[tuple[int, bytes]]:
        page = self.offset // PAGE * PAGE
        if self.kind == "flip":
            return [(self.offset, bytes([data[self.offset] ^ 1 << self.bit]))]
        if self.kind == "older":
            return [(page, self.older)]
        if self.kind == "zero":
            return [(page, bytes(len(data[page:page + PAGE])))]
        return [(page, data[self.other:self.other + PAGE]), (self.other, data[page:page + PAGE])]

    def apply(self, path: str) -> None:
        """In place, so that a running member sees it in its map."""
        with open(path, "r+b", buffering=0) as file:
            for offset, data in self.writes(file.read(max(self.offset, self.other) + PAGE)):
                os.pwrite(file.fileno(), data, offset)


class Files:
    """The contents of a data directory, by relative path."""

    def __init__(self, contents: dict[str, bytes]) -> None:
        self.contents = contents
        self.written = {name: data.rstrip(b"\0") for name, data in contents.items()}
        self.parts: dict[str, Parts] = {}

    @classmethod
    def read(cls, directory: str) -> "Files":
        contents = {}
        for path in sorted(os.path.join(folder, name) for folder, _, names in os.walk(directory) for name in names):
            with open(path, "rb") as file:
                contents[os.path.relpath(path, directory)] = file.read()
        return cls(contents)

    def write(self, directory: str) -> None:
        """Zeros at the end of a file become a hole."""
        os.mkdir(directory, 0o700)
        for name, data in self.contents.items():
            path = os.path.join(directory, name)
            os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
            with open(path, "wb") as file:
                file.write(self.written[name])
                file.truncate(len(data))

    def parts_of(self, name: str) -> Parts:
        if name not in self.parts:
            data = self.contents[name]
            parts = StoreParts(data).parts if name == STORE else segment_parts(data) if file_class(name) == "log" else {}
            parts["anywhere"] = [(0, len(data))]
            self.parts[name] = {part: spans for part, spans in sorted(parts.items()) if spans}
        return self.parts[name]

    def choose(self, rng: random.Random, names: list[str] | None = None) -> Damage:
        """A damage that changes one of the files in `names` (default: all)."""
        while True:
            wanted = rng.choices(list(FILES), list(FILES.values()))[0]
            kind = rng.choices(list(KINDS), list(KINDS.values()))[0]
            files = [name for name in names or self.contents if file_class(name) == wanted and self.contents[name]]
            if not files:
                continue
            name = rng.choice(files)
            data, parts = self.contents[name], self.parts_of(name)
            part = rng.choices(list(parts), [PARTS.get(part, 1) for part in parts])[0]
            # Unused pages hold earlier versions of pages, whose records have valid checksums.
            other_part = rng.choice([part, "unused page" if "unused page" in parts else part, "anywhere"])
            offset, other = (at + int(rng.random() * size)
                             for at, size in (parts[p][int(rng.random() * len(parts[p]))] for p in (part, other_part)))
            damage = Damage(name, kind, part, offset, rng.randrange(8), other // PAGE * PAGE)
            whole_pages = kind != "swap" or max(offset, other) // PAGE < len(data) // PAGE
            if whole_pages and any(data[at:at + len(new)] != new for at, new in damage.writes(data)):
                return damage
