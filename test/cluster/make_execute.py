"""Makes a running process call execve, and prints the name of the error, or "started". Only for amd64.

  make_execute.py /PROC/PID PROGRAM

The call is the process's own, so its user, mounts, Landlock rules and seccomp filters all apply.
If it fails, the process continues.
"""
import ctypes
import errno
import os
import sys

DETACH, GET_REGISTERS, SET_REGISTERS, TO_NEXT_CALL, SEIZE, INTERRUPT = 17, 12, 13, 24, 0x4206, 0x4207
MARK_CALLS, STOPPED_AT_CALL, WAIT_FOR_ANY = 1, 0x857f, 0x40000000
RAX, RDX, RSI, RDI, CALL, RIP, RSP = 10, 12, 13, 14, 15, 16, 19
EXECVE, CALL_BYTES, BELOW_STACK = 59, 2, 1024
Registers = ctypes.c_long * 27
libc = ctypes.CDLL(None, use_errno=True)


def trace(request: int, pid: int, data: object = None) -> None:
    if libc.ptrace(request, pid, None, data) != 0:
        raise OSError(ctypes.get_errno(), f"ptrace {request}")


def run_to_call(pid: int) -> "ctypes.Array[ctypes.c_long]":
    """To the next entry into a system call or return from one."""
    pending = 0
    while True:
        trace(TO_NEXT_CALL, pid, pending)
        status = os.waitpid(pid, WAIT_FOR_ANY)[1]
        if status == STOPPED_AT_CALL:
            trace(GET_REGISTERS, pid, registers := Registers())
            return registers
        pending = 0 if status >> 16 else os.WSTOPSIG(status)


def execute(pid: int, memory: int, program: str) -> str:
    trace(SEIZE, pid, MARK_CALLS)
    trace(INTERRUPT, pid)
    os.waitpid(pid, WAIT_FOR_ANY)
    while (own := run_to_call(pid))[RAX] != -errno.ENOSYS:  # which marks an entry
        pass
    ours = Registers(*own)
    ours[CALL], ours[RDI], ours[RSI], ours[RDX] = EXECVE, own[RSP] - BELOW_STACK, 0, 0
    os.pwrite(memory, program.encode() + b"\0", ours[RDI])
    trace(SET_REGISTERS, pid, ours)
    result = run_to_call(pid)[RAX]
    if result != 0:
        own[RAX], own[RIP] = own[CALL], own[RIP] - CALL_BYTES  # it makes its own call again
        trace(SET_REGISTERS, pid, own)
    trace(DETACH, pid)
    return "started" if result == 0 else errno.errorcode[-result]


def main() -> None:
    process, program = sys.argv[1:]
    memory = os.open(f"{process}/mem", os.O_WRONLY)
    assert libc.setns(os.open(f"{process}/ns/pid", os.O_RDONLY), 0) == 0
    if os.fork() == 0:  # only a child is in that namespace
        print(execute(int(os.path.basename(process)), memory, program))
    else:
        sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))


if __name__ == "__main__":
    main()
