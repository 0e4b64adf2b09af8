"""Writes a stopped member's log as one of etcd, from which etcd's checker takes the committed requests.

Our side follows docs/internals/log-format.md and lib/apply/README.md. It checks no sums: the member has just closed the log.
"""
import glob
import os
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

from etcd3.etcdrpc import rpc_pb2 as rpc

from harness.files import write_file

SEGMENT_HEADER_BYTES, RECORD_HEAD_BYTES = 4096, 40
ENTRIES, RESET, SEAL = 2, 3, 5
DATA = 1
PUT, DELETE, TXN, COMPACT, GRANT, REVOKE = range(1, 7)
COMPARED = "version", "create_revision", "mod_revision", "value", "lease"
RANGE_NUMBERS = ("limit", "revision", "sort_order", "sort_target", "min_mod_revision", "max_mod_revision", "min_create_revision",
                 "max_create_revision")
# The fields of etcd's InternalRaftRequest, and the types of the records in its log.
ETCD_FIELDS = {PUT: 4, DELETE: 5, TXN: 6, COMPACT: 7, GRANT: 8, REVOKE: 9}
ETCD_ENTRY, ETCD_STATE = 2, 3


class Entry(NamedTuple):
    term: int
    data: bytes  # empty unless the state machine applies it


def records(segment: bytes) -> Iterator[tuple[int, int, bytes]]:
    """The type, the number of entries and the payload."""
    at = SEGMENT_HEADER_BYTES
    while at + RECORD_HEAD_BYTES <= len(segment):
        length, count, kind = struct.unpack_from("<IIB", segment, at + 24)
        if kind in (0, SEAL):
            return
        at += RECORD_HEAD_BYTES
        yield kind, count, segment[at:at + length]
        at += length + -length % 8


def read_entries(data_dir: str) -> list[Entry]:
    """From index 1 on, which is the first configuration."""
    log = [Entry(1, b"")]
    for number, path in enumerate(sorted(glob.glob(f"{data_dir}/wal/*.wal")), 1):
        with open(path, "rb") as file:
            segment = file.read()
        if struct.unpack_from("<IQ", segment, 12) != (0, number):
            raise ValueError(f"the log before {path} has been trimmed")
        for kind, count, payload in records(segment):
            first = struct.unpack_from("<Q", payload)[0] if payload else 0
            if kind == RESET and first != 1:
                raise ValueError(f"a snapshot has replaced the log in {path}")
            if kind == ENTRIES:
                del log[first - 1:]
                at = 16 + 16 * count
                for term, length, entry_type in struct.iter_unpack("<QIB3x", payload[16:at]):
                    log.append(Entry(term, payload[at:at + length] if entry_type == DATA else b""))
                    at += length
    return log


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, length: int) -> bytes:
        self.at += length
        return self.data[self.at - length:self.at]

    def unsigned(self) -> int:
        byte = self.take(1)[0]
        return byte if byte < 128 else byte - 128 + 128 * self.unsigned()

    def signed(self) -> int:
        number = self.unsigned()
        return number >> 1 ^ -(number & 1)

    def string(self) -> bytes:
        return self.take(self.unsigned())

    def put(self) -> Any:
        if self.take(1)[0] & ~1:
            raise ValueError("etcd's model has no put that keeps a value or a lease")
        return rpc.PutRequest(lease=self.signed(), key=self.string(), value=self.string())

    def delete(self) -> Any:
        return rpc.DeleteRangeRequest(prev_kv=bool(self.take(1)[0]), key=self.string(), range_end=self.string())

    def range(self) -> Any:
        flags = self.take(1)[0]
        return rpc.RangeRequest(keys_only=bool(flags & 2), count_only=bool(flags & 4), key=self.string(), range_end=self.string(),
                                **{name: self.signed() for name in RANGE_NUMBERS})

    def compare(self) -> Any:
        result, target, key, end = self.signed(), self.signed(), self.string(), self.string()
        number, value = self.signed(), self.string()
        compared = COMPARED[target]
        return rpc.Compare(result=result, target=target, key=key, range_end=end,
                           **{compared: value if compared == "value" else number})

    def operation(self) -> Any:
        name = ("range", "put", "delete_range", "txn")[self.take(1)[0] - 1]
        return rpc.RequestOp(**{f"request_{name}": getattr(self, name.removesuffix("_range"))()})

    def txn(self) -> Any:
        return rpc.TxnRequest(compare=[self.compare() for _ in range(self.unsigned())],
                              success=[self.operation() for _ in range(self.unsigned())],
                              failure=[self.operation() for _ in range(self.unsigned())])


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def message(fields: dict[int, int | bytes]) -> bytes:
    return b"".join(varint(8 * tag) + varint(value) if isinstance(value, int) else varint(8 * tag + 2) + varint(len(value)) + value
                    for tag, value in fields.items())


def etcd_request(data: bytes) -> bytes:
    """Empty for entries that are not about keys and leases."""
    if not data or data[1] not in ETCD_FIELDS:
        return b""
    if data[0] != 1:
        raise ValueError("an entry names a user")
    r = Reader(data[10:])
    request = {PUT: r.put, DELETE: r.delete, TXN: r.txn, COMPACT: lambda: rpc.CompactionRequest(revision=r.signed()),
               GRANT: lambda: rpc.LeaseGrantRequest(ID=r.signed(), TTL=r.signed()),
               REVOKE: lambda: rpc.LeaseRevokeRequest(ID=r.signed())}[data[1]]()
    return message({ETCD_FIELDS[data[1]]: request.SerializeToString()})


def castagnoli(byte: int) -> int:
    for _ in range(8):
        byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
    return byte


CRC_TABLE = [castagnoli(byte) for byte in range(256)]


def write(log: list[Entry], data_dir: str) -> None:
    """Each record has the CRC of all data up to its own."""
    bodies = [(ETCD_ENTRY, message({2: entry.term, 3: index, 4: etcd_request(entry.data)})) for index, entry in enumerate(log, 1)]
    bodies.append((ETCD_STATE, message({1: log[-1].term, 3: len(log)})))
    frames, crc = [], 0xFFFFFFFF
    for kind, body in bodies:
        for byte in body:
            crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
        record = message({1: kind, 2: crc ^ 0xFFFFFFFF, 3: body})
        padding = -len(record) % 8
        frames.append(struct.pack("<Q", len(record) | ((128 + padding) << 56 if padding else 0)) + record + bytes(padding))
    os.makedirs(f"{data_dir}/member/wal")
    write_file(f"{data_dir}/member/wal/{0:016x}-{0:016x}.wal", b"".join(frames))
