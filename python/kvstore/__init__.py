"""A replicated key-value store inside your program, or a client of a remote one. Start with `Store`.

It needs libkvstore 0.4 or later, where the loader finds it or at the path in the variable LIBKVSTORE.
"""
from ._calls import Lease, Lock, Pending, Stream
from ._library import Error
from ._rows import Change, Event, EventType, KeyValue, Range, Status
from ._store import Store

__all__ = ["Change", "Error", "Event", "EventType", "KeyValue", "Lease", "Lock", "Pending", "Range", "Status", "Store", "Stream"]
