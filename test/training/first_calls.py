"""Finds the functions of a shared library that processes call, on x86-64.

A copy of the library has a breakpoint at the start of each function. The tracer notes each one that is hit, and removes it.
"""
import ctypes
import os
import signal
import sys
import traceback
from collections.abc import Callable, Iterable

BREAKPOINT = 0xCC
PEEKUSER, POKEUSER, CONT, SEIZE = 3, 6, 7, 0x4206
FOLLOW_AND_KILL_AT_EXIT = 0x2 | 0x4 | 0x8 | 0x100000
RIP = 16 * 8
WAIT_FOR_THREADS = 0x40000000

_ptrace = ctypes.CDLL(None).ptrace
_ptrace.argtypes, _ptrace.restype = [ctypes.c_long] * 4, ctypes.c_long


def with_breakpoints(library: bytes, functions: Iterable[int]) -> bytes:
    """In a library that ld has linked, the address of code is also its offset in the file."""
    copy = bytearray(library)
    for address in functions:
        copy[address] = BREAKPOINT
    return bytes(copy)


def _remove_breakpoint(thread: int, name: str, library: bytes) -> int:
    """Returns the function's address in the library."""
    with open(f"/proc/{thread}/maps", encoding="utf-8") as maps:
        base = next(int(line.split("-")[0], 16) for line in maps if name in line)
    place: int = _ptrace(PEEKUSER, thread, RIP, 0) - 1
    with open(f"/proc/{thread}/mem", "r+b", buffering=0) as memory:
        os.pwrite(memory.fileno(), library[place - base:place - base + 1], place)
    _ptrace(POKEUSER, thread, RIP, place)
    return place - base


def _start(work: Callable[[], None]) -> int:
    may_begin, begin = os.pipe()
    if (child := os.fork()) == 0:
        os.read(may_begin, 1)
        try:
            work()
        except BaseException:  # the child must not go on as the tracer
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    if _ptrace(SEIZE, child, 0, FOLLOW_AND_KILL_AT_EXIT) != 0:
        os.kill(child, signal.SIGKILL)
        sys.exit("cannot trace a child process")
    os.write(begin, b"1")
    return child


def trace(work: Callable[[], None], name: str, library: bytes, on_call: Callable[[int, int], None]) -> None:
    """Runs `work` in a child, and follows its descendants. `library` has no breakpoints. `on_call` gets a thread and an address."""
    child = _start(work)
    while True:
        thread, status = os.waitpid(-1, WAIT_FOR_THREADS)
        if os.WIFSTOPPED(status):
            received = 0 if status >> 16 else os.WSTOPSIG(status)
            if received == signal.SIGTRAP:
                try:
                    on_call(thread, _remove_breakpoint(thread, name, library))
                except (OSError, StopIteration):  # it was killed meanwhile
                    pass
                received = 0
            _ptrace(CONT, thread, 0, received)
        elif thread == child:
            if status != 0:
                sys.exit("the traced work has failed")
            return
