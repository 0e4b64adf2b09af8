"""The system calls that seccomp filters have denied, from the kernel's log. That log is shared by the whole machine."""
import contextlib
import ctypes
import os
import random
import re
import struct
import threading
from collections.abc import Iterator

SECCOMP_CALL = {"x86_64": 317, "aarch64": 277}
SET_MODE_FILTER, FLAG_LOG = 1, 2
LOAD_NUMBER, JUMP_IF_EQUAL, RETURN, DENY, ALLOW = 0x20, 0x15, 0x06, 0x50001, 0x7fff0000
UNUSED_CALL = random.randrange(10**7, 10**8)  # runs that overlap must not take each other's marks
ANY_MARK = re.compile(r" syscall=\d{8} ")
WAIT_S = 30


def _cause_denial() -> None:
    """In a child, for which the filter ends with the process."""
    if (pid := os.fork()) == 0:
        steps = (LOAD_NUMBER, 0, 0, 0), (JUMP_IF_EQUAL, 0, 1, UNUSED_CALL), (RETURN, 0, 0, DENY), (RETURN, 0, 0, ALLOW)
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
        call = ctypes.CDLL(None).syscall
        call(SECCOMP_CALL[os.uname().machine], SET_MODE_FILTER, FLAG_LOG, struct.pack("HP", len(steps), ctypes.addressof(code)))
        call(UNUSED_CALL)
        os._exit(0)
    os.waitpid(pid, 0)


def _collect(log: int, found: list[str]) -> None:
    """Until the denial of `_cause_denial`."""
    while True:
        try:
            line = os.read(log, 8192).decode(errors="replace").strip()
        except BrokenPipeError:
            found.append("the kernel has overwritten a part of its log")
            continue
        if "type=1326" in line and f" syscall={UNUSED_CALL} " in line:
            return
        if ANY_MARK.search(line):
            continue
        if "type=1326" in line or "kauditd_printk_skb" in line:  # the latter counts records that were left out
            found.append(line)


@contextlib.contextmanager
def _until_mark(log: int, found: list[str]) -> Iterator[None]:
    """A denial of our own marks the end, and shows that the log would have any others."""
    reader = threading.Thread(target=_collect, args=(log, found), daemon=True)
    reader.start()
    yield
    _cause_denial()
    reader.join(WAIT_S)
    if reader.is_alive():
        raise RuntimeError("the kernel's log does not show denied system calls; stop auditd, which takes them")


@contextlib.contextmanager
def denials() -> Iterator[list[str]]:
    """The list is complete after the block."""
    found: list[str] = []
    log = os.open("/dev/kmsg", os.O_RDONLY)
    os.lseek(log, 0, os.SEEK_END)
    with _until_mark(log, []):
        pass  # the kernel reports records that it has left out only with the next one, however much later that comes
    with _until_mark(log, found):
        yield found
    os.close(log)
