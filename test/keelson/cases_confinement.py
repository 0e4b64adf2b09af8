"""What the running servers can still do, tried from within by attempts.c."""
import ctypes
import os
import pathlib
import re
import signal

from cases_components import pid_of
from harness.files import read_file
from harness.keelson import STEP_S, Keelson
from harness.processes import wait_until
from harness.runner import Skip

SERVERS = ("kube-apiserver", "kube-scheduler", "kube-controller-manager", "etcd-1")


def case_servers_are_confined(keelson: Keelson) -> None:
    library = pathlib.Path(keelson.program).resolve().parents[1] / "test/libattempts.so"
    landlock = ctypes.CDLL(None).syscall(444, None, 0, 1)
    if landlock < 2 or not library.exists():
        raise Skip("needs Landlock, and the library attempts, which CMake builds")
    folder, foreign = f"{keelson.folder}/cluster", pathlib.Path(keelson.folder, "foreign.key")
    foreign.touch()
    keelson.start(folder, "--extra-config=etcd.log-level=info", LD_PRELOAD=str(library), KEELSON_FOREIGN=str(foreign))
    status = keelson.run("status", "--dir", folder)
    assert f"\nconfinement: no-new-privileges,landlock,seccomp ({', '.join(SERVERS)})\n" in status, status
    for server in SERVERS:
        os.kill(pid_of(folder, server), signal.SIGUSR2)
        said = wait_until(lambda s=server: re.search("attempts: (.*)\n", read_file(f"{folder}/logs/{s}.log")), STEP_S,
                          f"a report by {server}, which has not become another program")[1]
        assert re.findall(r"(\w+)=0", said) == (["signal"] if landlock < 6 else []), f"{server}: {said}"
