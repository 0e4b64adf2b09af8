"""Gives each unsupported flag and field of a configuration file to its program."""
import concurrent.futures
import json
import re
import subprocess
import tempfile

import settings
from entry import REFUSED, WARNING
from harness.kube import STEP_S

# What makes a command end once it has read its settings; --help for the others.
ENDINGS = {
    "kubelet": ["--check-config"],
    "kube-proxy": ["--check-config", "--kubeconfig=/dev/null"],
    "kube-scheduler": ["--kubeconfig=/dev/null", "--secure-port=0"],
    "kvstored": ["--log-level=none"],
    "kvctl": ["version"],
    "kvctl snapshot": ["restore", "/dev/null"],
}


def run(binaries, owner, words):
    program, *command = owner.split()
    with tempfile.TemporaryDirectory(prefix="keelson-test-") as folder:
        return subprocess.run([f"{binaries}/{program}", *command, *ENDINGS.get(owner, ["--help"]), *words], cwd=folder,
                              capture_output=True, text=True, check=False, timeout=STEP_S)


def with_file(binaries, file, entries):
    kind, version, program = file
    config = {"apiVersion": version, "kind": kind}
    for entry in entries:
        *way, last = entry.name.split(".")
        value = config
        for step in way:
            value = value.setdefault(step[:-2], [{}])[0] if step.endswith("[]") else value.setdefault(step, {})
        value[last] = entry.sample
    with tempfile.NamedTemporaryFile("w", prefix="keelson-test-") as f:
        json.dump(config, f)
        f.flush()
        return run(binaries, program, [f"--config={f.name}"])


def batch_problems(binaries, files, entries):
    """Of entries with one owner and group."""
    owner, group = entries[0].owner, entries[0].group
    if owner in files:
        done = with_file(binaries, files[owner], entries)
    else:
        done = run(binaries, owner, [f"{entry.name}={entry.sample}" for entry in entries])
    saying = "accepted, but has no effect" if group == WARNING else "supported"
    for entry in entries:
        name = re.escape(entry.name.lstrip("-").replace("[]", "[0]"))
        if not re.search(rf"[ -]{name}[: ].*{saying}", done.stderr) or (group == REFUSED and done.returncode == 0):
            yield f"{entry}: not shown as {group}: status {done.returncode}, {done.stderr[-300:]!r}"


def problems(root, binaries, entries):
    files = {kind: (kind, version, program) for kind, version, program, _ in settings.config_files(root)}
    files["KubeletConfiguration"] = ("KubeletConfiguration", "kubelet.config.k8s.io/v1beta1", "kubelet")
    batches = {}  # one run shows all warnings, but only one refusal
    for entry in entries:
        if entry.group in (WARNING, REFUSED) and (entry.owner in files or entry.name.startswith("--")):
            batches.setdefault(entry.owner if entry.group == WARNING else str(entry), []).append(entry)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for found in pool.map(lambda batch: list(batch_problems(binaries, files, batch)), batches.values()):
            yield from found
    known = {(entry.owner, entry.name) for entry in entries}
    for program in settings.programs(root).values():  # in case a table is written in a way that settings.py does not read
        text = subprocess.run([f"{binaries}/{program}", "--help"], capture_output=True, text=True, check=False, timeout=STEP_S)
        for flag in re.findall(r"^ +(?:-\w, )?(--[\w.-]+)", text.stdout, re.M):
            if (program, flag) not in known:
                yield f"{program}: {flag} is in --help, but was not found in a table"
