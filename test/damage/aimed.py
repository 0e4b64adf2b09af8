"""Damage that leaves every record valid: bits of a page's header and offsets, and older versions of a page."""
import functools
import random
import struct

from .places import PAGE, STORE, Damage, Files, StoreParts


@functools.lru_cache(8)
def every_bit(data: bytes) -> list[Damage]:
    """Of both meta pages, and of the page with the fewest records of each kind: overflow, branch, and the leaves of LMDB's two
    lists, the index, the history and the table with the digests."""
    heads = {"meta 0": (16, 0), "meta 1": (16, PAGE)}
    for at, (table, kind) in StoreParts(data).pages.items():
        head = 16 if kind == "overflow" else struct.unpack_from("<H", data, at + 12)[0], at
        part = f"leaf of {table}" if kind == "leaf" else kind
        if table in ("cur", "hist") or kind == "leaf" and table in ("free list", "table list", "meta"):
            heads[part] = min(head, heads.get(part, head))
    return [Damage(STORE, "flip", part, at + bit // 8, bit % 8, 0) for part, (size, at) in heads.items() for bit in range(size * 8)]


def first_key(page: bytes) -> bytes:
    """With the page's flags."""
    at = struct.unpack_from("<H", page, 16)[0]
    return page[10:12] + page[at + 8:at + 8 + int.from_bytes(page[at + 6:at + 8], "little")]


@functools.lru_cache(8)
def older_pages(data: bytes, earlier: tuple[bytes, ...]) -> list[Damage]:
    """What was at a page's place before, and what it was copied from, under its present number."""
    sources: dict[bytes, set[bytes]] = {}
    for image in earlier:
        for at in StoreParts(image).pages:
            sources.setdefault(first_key(image[at:at + PAGE]), set()).add(image[at + 8:at + PAGE])
    damages = []
    for at in 0, PAGE, *StoreParts(data).pages:
        page = data[at:at + PAGE]
        versions = {image[at:at + PAGE] for image in earlier} | {page[:8] + rest for rest in sources.get(first_key(page), ())}
        damages += [Damage(STORE, "older", "page", at, 0, 0, old) for old in sorted(versions - {page, b""})]
    return damages


def bit(number: int, files: Files) -> Damage:
    bits = every_bit(files.contents[STORE])
    return bits[number % len(bits)]


def older(number: int, earlier: tuple[bytes, ...], files: Files) -> Damage:
    return random.Random(number).choice(older_pages(files.contents[STORE], earlier))
