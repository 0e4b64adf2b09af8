"""A replicated key-value store inside your program, or a client of a remote one. Start with `Store`.

The wheel contains libkvstore. Otherwise it needs release 0.5 or later, where the loader finds it or at the path in LIBKVSTORE.
"""
from ._calls import Lease, Lock, Pending, Stream
from ._library import Error
from ._rows import Change, Event, EventType, KeyValue, Member, Range, Status
from ._store import Starter, Store
from ._txn import NO_FENCE, If, Step, TxnResult

__all__ = ["Change", "Error", "Event", "EventType", "If", "KeyValue", "Lease", "Lock", "Member", "NO_FENCE", "Pending", "Range",
           "Starter", "Status", "Step", "Store", "Stream", "TxnResult"]
