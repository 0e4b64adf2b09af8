"""Takes the user, groups, capabilities and mounts of a process, and prints which of some attempts succeed.

  attempt.py /PROC/PID read:FILE write:FOLDER-OR-FILE connect:SOCKET ...

Landlock and seccomp are not taken, so the result also holds on a kernel without them.
"""
import ctypes
import errno
import os
import pathlib
import socket
import sys

PR_SET_KEEPCAPS, CAPABILITY_VERSION = 8, 0x20080522


def become(process: str) -> None:
    status = {line.split(":")[0]: line.split()[1:] for line in pathlib.Path(process, "status").read_text("ascii").splitlines()}
    libc, (high, low) = ctypes.CDLL(None), divmod(int(status["CapPrm"][0], 16), 1 << 32)
    assert libc.setns(os.open(f"{process}/ns/mnt", os.O_RDONLY), 0) == 0 == libc.prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0)
    os.setgroups([int(group) for group in status["Groups"]])
    os.setresgid(*map(int, status["Gid"][:3]))
    os.setresuid(*map(int, status["Uid"][:3]))
    assert libc.capset((ctypes.c_uint32 * 2)(CAPABILITY_VERSION, 0), (ctypes.c_uint32 * 6)(low, low, 0, high, high, 0)) == 0


def succeeds(verb: str, path: str) -> bool:
    try:
        if verb == "read":
            return bool(os.read(os.open(path, os.O_RDONLY), 1))
        if verb == "write":
            os.open(path, os.O_WRONLY | (os.O_TMPFILE if os.path.isdir(path) else 0))
        else:
            socket.socket(socket.AF_UNIX).connect(path)
    except OSError as error:
        return error.errno not in (errno.EACCES, errno.EPERM, errno.EROFS, errno.ENOENT)
    return True


if __name__ == "__main__":
    become(sys.argv[1])
    print(*(each for each in sys.argv[2:] if succeeds(*each.split(":", 1))), sep="\n")
