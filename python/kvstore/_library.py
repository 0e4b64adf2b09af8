"""kvstore/flat.h for ctypes."""
import os
from collections.abc import Callable
from ctypes import CDLL, c_char_p, c_int, c_int64, c_size_t, c_uint64, c_void_p
from typing import Any

DONE, ROW, PENDING, CONFLICT = range(4)
REVISION, COUNT, TYPE, CREATE_REVISION, MOD_REVISION, VERSION, LEASE, MEMBER, LEADER = range(9)
TYPE_DELETE, TYPE_RESULT, TYPE_VOTER = 1, 3, 4
PREFIX = ABSENT = c_size_t(-1).value
E_CLOSED, E_CANCELED = -8, -139


class Call(c_void_p):
    """Owns a struct kvs_call. ctypes makes it before Python can handle a signal, so no interrupt leaves a call running."""
    pid = 0  # of the process that started it; 0: this one

    def __del__(self, getpid: Callable[[], int] = os.getpid) -> None:
        if self.pid in (0, getpid()):
            lib.kvs_call_free(self)


_BYTES = c_char_p, c_size_t
# The result, and then the arguments.
_FUNCTIONS: dict[str, tuple[Any, ...]] = {
    "kvs_err_name": (c_char_p, c_int),
    "kvs_db_new": (c_void_p,),
    "kvs_db_set": (c_int, c_void_p, c_char_p, c_char_p),
    "kvs_db_open": (c_int, c_void_p, c_int),
    "kvs_db_restore": (c_int, c_void_p, c_char_p),
    "kvs_db_error": (c_char_p, c_void_p),
    "kvs_db_close": (None, c_void_p),
    "kvs_db_get": (Call, c_void_p, *_BYTES),
    "kvs_db_range": (Call, c_void_p, *_BYTES, *_BYTES, c_int64, c_int64),
    "kvs_db_put": (Call, c_void_p, *_BYTES, *_BYTES, c_int64),
    "kvs_db_delete": (Call, c_void_p, *_BYTES, *_BYTES),
    "kvs_db_swap": (Call, c_void_p, *_BYTES, *_BYTES, *_BYTES, c_int64),
    "kvs_db_swap_at": (Call, c_void_p, *_BYTES, c_int64, *_BYTES, c_int64),
    "kvs_db_txn_new": (c_void_p,),
    "kvs_db_txn_free": (None, c_void_p),
    "kvs_db_txn_if_value": (None, c_void_p, *_BYTES, c_int, *_BYTES),
    "kvs_db_txn_if_int": (None, c_void_p, *_BYTES, c_int, c_int, c_int64),
    "kvs_db_txn_fence": (None, c_void_p, *_BYTES, c_int64),
    "kvs_db_txn_range": (None, c_void_p, *_BYTES, *_BYTES, c_int64),
    "kvs_db_txn_put": (None, c_void_p, *_BYTES, *_BYTES, c_int64),
    "kvs_db_txn_delete": (None, c_void_p, *_BYTES, *_BYTES),
    "kvs_db_txn_else": (None, c_void_p),
    "kvs_db_commit": (Call, c_void_p, c_void_p),
    "kvs_db_compact": (Call, c_void_p, c_int64),
    "kvs_db_watch": (Call, c_void_p, *_BYTES, *_BYTES, c_int64),
    "kvs_db_lease_grant": (Call, c_void_p, c_int64),
    "kvs_db_lease_renew": (Call, c_void_p, c_int64),
    "kvs_db_lease_revoke": (Call, c_void_p, c_int64),
    "kvs_db_lease_keep": (Call, c_void_p, c_int64),
    "kvs_db_lock": (Call, c_void_p, *_BYTES, c_int64),
    "kvs_db_try_lock": (Call, c_void_p, *_BYTES, c_int64),
    "kvs_db_campaign": (Call, c_void_p, *_BYTES, *_BYTES, c_int64),
    "kvs_db_leader": (Call, c_void_p, *_BYTES),
    "kvs_db_observe": (Call, c_void_p, *_BYTES),
    "kvs_db_members": (Call, c_void_p),
    "kvs_db_member_remove": (Call, c_void_p, c_uint64),
    "kvs_db_snapshot": (Call, c_void_p, c_char_p),
    "kvs_db_status": (Call, c_void_p),
    "kvs_db_events": (Call, c_void_p),
    "kvs_db_fd": (c_int, c_void_p),
    "kvs_db_ready": (c_uint64, c_void_p),
    "kvs_call_step": (c_int, c_void_p, c_int),
    "kvs_call_key": (c_void_p, c_void_p),
    "kvs_call_key_len": (c_size_t, c_void_p),
    "kvs_call_value": (c_void_p, c_void_p),
    "kvs_call_value_len": (c_size_t, c_void_p),
    "kvs_call_int": (c_int64, c_void_p, c_int),
    "kvs_call_error": (c_char_p, c_void_p),
    "kvs_call_notify": (None, c_void_p, c_uint64),
    "kvs_call_cancel": (None, c_void_p),
    "kvs_call_free": (None, c_void_p),
}


def _load() -> CDLL:
    bundled = os.path.join(os.path.dirname(__file__), "libs", "libkvstore.so.0")
    try:
        library = CDLL(os.environ.get("LIBKVSTORE") or (bundled if os.path.exists(bundled) else "libkvstore.so.0"))
        for name, types in _FUNCTIONS.items():
            function = getattr(library, name)
            function.restype, function.argtypes = types[0], types[1:]
    except (OSError, AttributeError) as error:
        raise ImportError(f"install libkvstore 0.5 or later, or set LIBKVSTORE to its path: {error}") from None
    return library


lib = _load()


class Error(Exception):
    """A failure of the store. `code` and `name` are those of kvstore/err.h, such as -107 and "COMPACTED".

    UNAVAILABLE, DEADLINE_EXCEEDED,  Try again; a write may have happened, so repeat it only behind a test.
    TIMEOUT and TIMEOUT_...
    NO_LEADER, TOO_MANY_REQUESTS     Try again; nothing has happened.
    LEASE_NOT_FOUND                  The lease or the lock is lost.
    COMPACTED                        The history is gone. Read the keys again, and watch from that revision.
    NO_SPACE                         The quota is full; see the option history_revisions.
    CLOSED, CANCELED, STOPPED        The store is closed, was closed during the call, or has failed.
    """

    def __init__(self, code: int, message: bytes) -> None:
        super().__init__(code, message)
        self.code = code
        self.name: str = lib.kvs_err_name(code).decode()
        self._text = message.decode(errors="replace")

    def __str__(self) -> str:
        return self._text
