"""Flags of the components, and their health."""
import contextlib
import http.client
import json
import os
import signal
import ssl
import subprocess

from cases_delete import expect, write
from harness.files import read_file
from harness.keelson import STEP_S, Keelson
from harness.processes import wait_until


def pid_of(folder: str, part: str) -> int:
    return int(read_file(f"{folder}/run/{part}.pid").split()[0])


def arguments(folder: str, part: str) -> list[str]:
    return read_file(f"/proc/{pid_of(folder, part)}/cmdline").split("\0")


def kvctl(keelson: Keelson, folder: str, *words: str) -> str:
    return subprocess.run(["sh", "-c", '. "$0/env" && "$@"', folder, f"{os.path.dirname(keelson.program)}/kvctl",
                           f"--command-timeout={STEP_S:g}s", f"--dial-timeout={STEP_S:g}s", *words], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout


def case_extra_config(keelson: Keelson) -> None:
    folder, policy, log = (f"{keelson.folder}/{name}" for name in ("cluster", "the policy, first.yaml", "audit.log"))

    def start(*items: str, status: int = 0) -> str:
        keelson.run("stop", "--dir", folder)
        return keelson.start(folder, *(f"--extra-config={item}" for item in items), status=status)

    write(policy, "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}")
    start()
    kvctl(keelson, folder, "put", "before", "embedded")
    start(f"apiserver.audit-policy-file={policy}", f"apiserver.audit-log-path={log}", "etcd.max-request-bytes=100000",
          "scheduler.leader-elect=true", "controller-manager.terminated-pod-gc-threshold=7")
    wait_until(lambda: os.path.getsize(log), STEP_S, "an audit event")
    wait_until(lambda: kvctl(keelson, folder, "get", "--keys-only", "/registry/leases/kube-system/kube-scheduler"), STEP_S,
               "a lease")
    expect("too large" in kvctl(keelson, folder, "put", "large", "x" * 110000), "the store's flag")
    expect(kvctl(keelson, folder, "get", "before") == "before\nembedded\n", "the store's data")
    keelson.run("status", "--dir", folder)

    said = start("apiserver.tls-cert-file=/nowhere", "apiserver.tls-private-key-file=/nowhere", "store.max-request-bytes-",
                 status=1)
    expect("/nowhere" in said and "apiserver.tls-cert-file=/nowhere was not saved" in said, said)
    said = start("controller-manager.terminated-pod-gc-threshold=8")
    expect("Using --extra-config store.max-request-bytes=100000" in said and "nowhere" not in said, said)
    flags = [flag for flag in arguments(folder, "kube-controller-manager") if "gc-threshold" in flag]
    expect(flags == ["--terminated-pod-gc-threshold=8"], flags)

    os.unlink(policy)
    expect("--extra-config apiserver.audit-policy-file- removes it" in start(status=1), "a saved flag that no longer works")
    start("apiserver.audit-policy-file-", "apiserver.audit-log-path-", "etcd.max-request-bytes-")
    expect(kvctl(keelson, folder, "put", "large", "x" * 110000) == "OK\n", "the store's flag is gone")
    expect(kvctl(keelson, folder, "get", "before") == "before\nembedded\n", "the store's data")
    keelson.run("delete", "--dir", folder)
    expect(not os.path.exists(folder), "something is left")


def case_emulated_version(keelson: Keelson) -> None:
    folder = f"{keelson.folder}/cluster"

    def versions(*flags: str) -> list[str]:
        keelson.run("stop", "--dir", folder)
        said = keelson.start(folder, *flags)
        words = [word for part in ("apiserver", "controller-manager", "scheduler") for word in arguments(folder, f"kube-{part}")]
        return [word.split("=")[1] for word in words + said.split() if word.startswith(("--emulated", "kubelet.emulated"))]

    expect("use 1.32 to 1.37" in keelson.start(folder, "--emulated-version=1.99", status=2), "the error")
    for flags, expected in ((["--emulated-version=1.37"], ["1.37"] * 4), ([], ["1.37"] * 4),
                            (["--emulated-version=1.35", "--e=kube-scheduler.emulated-version=1.34"],
                             ["1.35", "1.35", "1.34", "1.36"]), (["--emulated-version="], [])):
        seen = versions(*flags)
        expect(seen == expected, (flags, seen))


def case_bad_extra_config_and_ports(keelson: Keelson) -> None:
    folder = f"{keelson.folder}/cluster"
    for option, words in (
            ("--extra-config=apiserver.audit-log-pth=a", "did you mean --audit-log-path?"),
            ("--extra-config=store.quota-backend-bytes=much", '"much" for --quota-backend-bytes'),
            ("--extra-config=api.v=1", "the components are apiserver,"),
            ("--extra-config=apiserver.v", "expected COMPONENT.FLAG=VALUE"),
            ("--extra-config=apiserver.--v=1", "expected COMPONENT.FLAG=VALUE"),
            ("--extra-config=", "expected COMPONENT.FLAG=VALUE"),
            ("--extra-config=apiserver.v=1\nname other", "must be one line"),
            ("--extra-config=apiserver.secure-port=1", "keelson sets --secure-port itself"),
            ("--extra-config=kubelet.max-pods=1", "only simulates nodes"),
            ("--ports=8080:30080", "only simulates nodes"),
            *((f"--ports={text}", "expected [ADDRESS:]HOSTPORT:NODEPORT")
              for text in ("", "80", "80:", "0:80", "80:65536", "53:53/udp", "localhost:80:80", "::1:80:80"))):
        said = keelson.start(folder, option, status=1)
        expect(words in said and not os.path.exists(folder), said)


def component_statuses(folder: str) -> list[str]:
    port = next(word for word in arguments(folder, "kube-apiserver") if word.startswith("--secure-port=")).split("=")[1]
    context = ssl.create_default_context(cafile=f"{folder}/pki/ca.crt")
    context.load_cert_chain(f"{folder}/pki/admin.crt", f"{folder}/pki/admin.key")
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", int(port), context=context, timeout=STEP_S)) as connection:
        connection.request("GET", "/api/v1/componentstatuses")
        return [item["conditions"][0]["status"] for item in json.load(connection.getresponse())["items"]]


def case_status_asks_each_component(keelson: Keelson) -> None:
    """The clusters wait for their timeouts at the same time."""
    cases = {"a": (["kube-scheduler", "kubelet"], 6, ["scheduler: Error", "kubelet: Error", "apiserver: Running"]),
             "b": (["kube-apiserver"], 7, ["apiserver: Error", "kube-apiserver is not healthy: no response"]),
             "c": (["etcd-1", "kube-controller-manager"], None, ["etcd-1 is not healthy", "controller-manager: Error"])}
    pids = []
    for name, (parts, _, _) in cases.items():
        keelson.start(f"{keelson.folder}/{name}", *(["--extra-config=store.max-txn-ops=200"] if name == "c" else []))
        expect("Error" not in keelson.run("status", "--dir", name), name)
        wait_until(lambda name=name: component_statuses(f"{keelson.folder}/{name}") == ["True"] * 3, STEP_S, "componentstatuses")
        pids += [pid_of(f"{keelson.folder}/{name}", part) for part in parts]
    try:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        asked = {name: subprocess.Popen([keelson.program, "status", "--dir", f"{keelson.folder}/{name}"], text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT) for name in cases}
        for name, (_, status, lines) in cases.items():
            said = asked[name].communicate()[0]
            expect(all(line in said for line in lines) and asked[name].returncode in ([status] if status else [2, 7]), said)
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    keelson.run("status", "--dir", "a")
