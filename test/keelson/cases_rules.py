"""The rules for all commands: how they find their cluster, which kind they need, JSON, durations and progress."""
import contextlib
import json
import os
import pty
import re
import select
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

from cases_delete import tree, write
from cases_help import flags_in
from harness.checks import equal, expect
from harness.keelson import Keelson, free_row
from harness.kubectl import Kubectl, needs_kubectl
from harness.processes import STEP_S, complaint

NONE, LOCAL, INSTALLED = "no cluster", "a local cluster", "an installed cluster"
EITHER, ANY = "a local or an installed cluster", "any cluster"
# Followed by a shell's commands.
PRIVATE_MOUNTS = ("unshare", *(() if os.geteuid() == 0 else ("--map-current-user", "--keep-caps")), "--mount", "sh", "-c")


class Use(NamedTuple):
    """A harmless use of a command, and what it does on a running local cluster whose simulated node is called "mine"."""
    words: str = ""
    shows: str = ""  # a pattern
    status: int = 0
    reports: bool = False  # so it takes -o json


SIMULATED = Use("", "only simulates nodes", 1)
DRY_RUN = Use("--dry-run", reports=True)
USES = {
    "start": Use(), "run": Use(), "serve": Use(), "envtest": Use(), "completion": Use("bash"), "help": Use(),
    "list": Use(reports=True), "prune": Use(reports=True), "version": Use(reports=True),
    "status": Use("", "^mine\n", reports=True), "doctor": Use("", "No problems were found on mine", reports=True),
    "addons": Use("list", r"storage +yes +ready", reports=True), "kubeconfig": Use("", "current-context: keelson-other"),
    "env": Use("", "/other/kubeconfig"), "logs": Use("apiserver -n1 --raw", r"\d"), "save": Use("saved", "Saved the cluster"),
    "restart": Use("", "Restarted kube-apiserver"), "stop": Use("", "Stopped. .*/other"), "delete": Use("", "Deleted .*/other"),
    "ssh": SIMULATED, "image": SIMULATED._replace(words="list", reports=True),
    "node": SIMULATED._replace(words="list", reports=True), "service": SIMULATED._replace(words="s", reports=True),
    "ready": Use("--wait=0", "no ready cluster in .*/other", 1, True), "dashboard": Use("--url", "Showing keelson-other"),
    "history": Use("", "The history reaches back", reports=True), "preview": Use("lose mine", "keelson-other", 3, True),
    "init": DRY_RUN, "join": Use("192.0.2.1 --dry-run", reports=True), "restore": Use("absent --dry-run", reports=True),
    "migrate": Use("--check", reports=True), "token": Use("list", reports=True), "reset": DRY_RUN,
    "remove": Use("a --dry-run", reports=True), "recover": DRY_RUN, "adopt": Use(), "certs": Use("list", reports=True),
    "secrets": Use("status", reports=True), "keys": Use("rotate --dry-run", reports=True), "backup": Use("b"), "upgrade": DRY_RUN,
    "sync": DRY_RUN, "supervisor": Use("start"),
}
# They run until they are ended.
WITHOUT_PROGRESS = {"logs", "ssh", "dashboard", "supervisor"}


class Command(NamedTuple):
    name: str
    help: str
    kind: str
    chooses: bool
    use: Use

    def line(self, *more: str) -> list[str]:
        return [self.name, *self.use.words.split(), *more]


def commands(keelson: Keelson) -> Iterator[Command]:
    names = keelson.run("__complete", "").split()
    equal(sorted(names), sorted(USES))
    for name in names:
        said = keelson.run("help", name)
        stated = re.search(rf"^It (needs|sets up|works on) ({NONE}|{LOCAL}|{INSTALLED}|{EITHER}|{ANY})\.( For )?", said, re.M)
        assert stated, f"{name} does not say which cluster it needs"
        expect(bool(stated[3]) == (stated[2] in (LOCAL, INSTALLED)), f"{name} does not say what to use on the other kind")
        yield Command(name, said, stated[2], stated[1] == "works on", USES[name])


def ask(keelson: Keelson, *words: str, before: tuple[str, ...] = (), **env: str) -> subprocess.CompletedProcess[str]:
    """A dashboard is ended once it has printed its URL."""
    write(f"{keelson.folder}/page/index.html", "")
    with subprocess.Popen([*before, keelson.program, *words], cwd=keelson.folder, text=True, stdin=subprocess.DEVNULL,
                          env={**keelson.env, "KEELSON_CONSOLE_DIR": f"{keelson.folder}/page", **env},
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        if words[0] == "dashboard" and process.stdout.readline():
            process.terminate()
        output, errors = process.communicate(timeout=4 * STEP_S)
    expect(not complaint(errors), errors)
    return subprocess.CompletedProcess(words, process.returncode, output, errors)


def start(keelson: Keelson, cluster: str, node: str) -> str:
    port = free_row(6)
    keelson.run("start", f"--cluster={cluster}", f"--name={node}", f"--port={port}", f"--store-port={port + 4}", "--machines=0",
                "--hollow=0", "--unless-running")
    folder = next(item["directory"] for item in json.loads(ask(keelson, "list", "-ojson").stdout) if item["name"] == cluster)
    keelson.started.append(folder)
    return str(folder)


def check_json(keelson: Keelson, c: Command, *options: str) -> None:
    text, done = ask(keelson, *c.line(*options)), ask(keelson, *c.line(*options, "-o", "json"))
    expect(done.returncode == text.returncode != 2, (text, done))
    if done.stdout or done.returncode == 0:
        json.loads(done.stdout)


def check_options_and_durations(keelson: Keelson, c: Command) -> None:
    first_line = c.help.splitlines()[0]
    reports = re.search(r"\b(list|status|check|show|verify)\b", first_line) or \
        {"--list", "--check", "--verify", "--dry-run"} & set(flags_in(c.help))
    if reports or c.use.reports:
        expect(re.search(r"^  -o, --output FORMAT [^\n]*(\n {26}[^\n]*)?json", c.help, re.M), f"{c.name} has no JSON")
        expect("--output" in keelson.run(*c.line("-o", "xml"), status=2), c.name)
    expect(not re.search(r"^  --\S+ SECONDS|^  --\S*(timeout|wait|ttl) (?!DURATION)", c.help, re.M), c.help)
    for flag in re.findall(r"^  (--\S+) DURATION", c.help, re.M):
        # The same function reads them all. A valid one would start the command's work.
        refusal = keelson.run(*c.line(f"{flag}=1fortnight"), status=2)
        expect(f'{flag}: "1fortnight" is not a duration from' in refusal, refusal)


def check_choice(keelson: Keelson, c: Command, folder: str) -> None:
    """The four options lead to the same cluster, which is not the default one."""
    copy = f"{keelson.folder}/copy"
    for option in f"--dir={folder}", "--cluster=other", f"--kubeconfig={copy}", "--context=keelson-other":
        if c.name == "stop":
            keelson.run("start", "--cluster=other", "--unless-running")
            shutil.copy(f"{folder}/kubeconfig", copy)
        elif c.name == "delete":
            shutil.copytree(f"{keelson.folder}/stopped", folder, dirs_exist_ok=True)
        done = ask(keelson, *c.line(option), KUBECONFIG=copy if "context" in option else f"{keelson.folder}/foreign")
        expect(done.returncode == c.use.status and re.search(c.use.shows, done.stdout + done.stderr), done)
        expect("note:" not in done.stderr, done)
        if c.name == "stop":
            keelson.run("status", "--cluster=other", status=7)
        expect(os.path.exists(folder) == (c.name != "delete"), done)
        shutil.rmtree(f"{keelson.folder}/saved", ignore_errors=True)


def check_progress(keelson: Keelson, lines: list[list[str]]) -> None:
    """Each command waits for a file that nobody writes, and says so on its terminal."""
    os.mkfifo(f"{keelson.folder}/pipe")
    with contextlib.ExitStack() as stack:
        waiting = []
        for line in lines:
            ours, theirs = pty.openpty()
            stack.callback(os.close, ours)
            process = stack.enter_context(subprocess.Popen([keelson.program, *line], cwd=keelson.folder, env=keelson.env,
                                                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=theirs))
            stack.callback(process.kill)
            os.close(theirs)
            waiting.append((line, process, ours))
        for line, process, terminal in waiting:
            expect(select.select([terminal], [], [], STEP_S)[0], f"{line} is silent")
            expect((said := os.read(terminal, 999)).startswith(b"-> Still working after "), (line, said))
            process.kill()
            equal(process.communicate(timeout=STEP_S)[0], b"")
            with contextlib.suppress(OSError):  # the terminal is closed once no process has it
                while select.select([terminal], [], [], STEP_S)[0]:
                    os.read(terminal, 999)
                raise AssertionError(f"{line} has left a process")


@contextlib.contextmanager
def without_neighbours(keelson: Keelson) -> Iterator[None]:
    """Hides the records of this user's other clusters, because a command for installed ones refuses to run beside them."""
    records = "/run/keelson-local" if os.geteuid() == 0 else f"/tmp/keelson-{os.geteuid()}"
    os.makedirs(records, 0o700, exist_ok=True)
    program, keelson.program = keelson.program, f"{keelson.folder}/alone"
    line = shlex.join([*PRIVATE_MOUNTS, f'mount -t tmpfs -o mode=700 none {records} && exec "$@"', "-", program])
    write(keelson.program, f'#!/bin/sh\nexec {line} "$@"\n')
    os.chmod(keelson.program, 0o700)
    try:
        yield
    finally:
        keelson.program = program


def case_rules_for_all_commands(keelson: Keelson) -> None:
    table = list(commands(keelson))
    choosing = [c for c in table if c.chooses]
    with without_neighbours(keelson):
        for c in table:
            check_options_and_durations(keelson, c)
            if c.use.reports and c.kind != ANY:
                check_json(keelson, c, *(["--config=absent"] if not c.chooses and c.kind == INSTALLED else []))
        for words in "addons enable dns", "certs renew", "secrets rotate-key", "node add", "backup b", "remove a", "keys rotate":
            expect("--output has no effect" in keelson.run(*words.split(), "-ojson", status=2), words)
    check_progress(keelson, [c.line("--kubeconfig=pipe") for c in choosing if c.name not in WITHOUT_PROGRESS] +
                   [["start", "--config=pipe"], ["restore", "pipe", "--dry-run"], ["backup", "--verify=pipe"]])

    folder = start(keelson, "other", "mine")
    shutil.copy(f"{folder}/kubeconfig", f"{keelson.folder}/copy")
    write(f"{keelson.folder}/foreign", "{current-context: a, contexts: [{name: a, context: {cluster: a}}], "
          "clusters: [{name: a, cluster: {server: 'https://127.0.0.1:1'}}]}")
    for c in choosing:
        if c.kind != ANY:
            expect(f"needs {c.kind}, but foreign leads to none" in keelson.run(*c.line("--kubeconfig=foreign"), status=1), c.name)
        if c.kind == INSTALLED:
            for options in [], [f"--dir={folder}"], ["--kubeconfig=copy"]:
                said = keelson.run(*c.line(*options), status=0 if c.name == "reset" and not options else 1)
                expect(f"{c.name} needs {INSTALLED}, and does not work on the local cluster in {folder}; " in said, said)
                expect("not part of a cluster" not in said, said)
        elif c.name not in ("stop", "delete"):
            check_choice(keelson, c, folder)
            if c.use.reports:
                check_json(keelson, c, "--cluster=other")
        if c.kind in (LOCAL, EITHER):
            said = keelson.run(*c.line(), status=None)
            expect("not part of a cluster" not in said and ("--cluster other" in said or c.name == "ready"), said)
    for name in "stop", "delete":
        check_choice(keelson, next(c for c in choosing if c.name == name), folder)
        if name == "stop":
            shutil.copytree(folder, f"{keelson.folder}/stopped", ignore=shutil.ignore_patterns("*.sock"))


def case_defaults_and_their_notes(keelson: Keelson) -> None:
    """Commands keep their defaults, and name the cluster that the common order would have given."""
    usual, other = start(keelson, "default", "usual"), start(keelson, "other", "mine")

    def node_of(command: str, *options: str, note: str = "", **env: str) -> str:
        done = ask(keelson, command, "-ojson", *options, **env)
        equal(re.findall(r"note: .*; choose that one with (.*)", done.stderr), [note] if note else [])
        return str(json.loads(done.stdout)["node"])

    equal([node_of("status"), node_of("doctor")], ["usual", "usual"])
    equal([node_of("status", KEELSON_HOME=other), node_of("doctor", KEELSON_HOME=other)], ["mine", "mine"])
    equal(node_of("status", note="--cluster other", KUBECONFIG=f"{other}/kubeconfig"), "usual")
    equal(node_of("doctor", KUBECONFIG=f"{other}/kubeconfig"), "mine")
    keelson.run("kubeconfig", "--merge", "--cluster=other")
    equal(node_of("status", note="--cluster other"), "usual")
    equal(node_of("doctor", note="--cluster default"), "mine")
    done = ask(keelson, "dashboard", "--url")
    expect("Showing keelson (" in done.stderr and "choose that one with --cluster other" in done.stderr, done)

    # A member whose state is damaged shows which commands have turned to it.
    member = (*PRIVATE_MOUNTS, 'mount -t tmpfs none /var/lib && '
              'mkdir /var/lib/keelson && echo damaged >/var/lib/keelson/machine.json && exec "$@"', "-")
    os.remove(f"{keelson.env['HOME']}/.kube/config")
    done = ask(keelson, "status", before=member)
    expect(done.stdout.startswith("usual\n") and "with --kubeconfig /etc/keelson/admin.conf" in done.stderr, done)
    expect("is damaged" in ask(keelson, "status", "--kubeconfig=/etc/keelson/admin.conf", before=member).stderr, "status")
    for command in "doctor", "addons":
        done = ask(keelson, command, before=member)
        expect("is damaged" in done.stderr and "choose that one with --cluster default" in done.stderr, done)
        done = ask(keelson, command, "--cluster=default", before=member)
        expect(done.stdout and not done.stderr, done)

    done = ask(keelson, "token", "list", before=member, KUBECONFIG=f"{other}/kubeconfig")
    expect("note: using the installed cluster" in done.stderr, done)

    expect("stays" not in keelson.run("delete"), "delete")
    keelson.run("stop")
    keelson.run("stop", status=1, KUBECONFIG=f"{other}/kubeconfig")
    keelson.run("stop", "--cluster=typo", status=1)
    done = ask(keelson, "stop", before=member)
    expect(done.returncode == 1 and "keelson start" not in done.stderr, done)
    keelson.run("stop", "--cluster=other")
    before = tree(other)
    expect("--cluster other" in keelson.run("delete", status=1, KUBECONFIG=f"{other}/kubeconfig"), "delete")
    expect(tree(other) == before and not os.path.exists(usual), "a variable has led delete to another cluster")
    for c in commands(keelson):
        if c.chooses and c.kind in (LOCAL, EITHER) and c.name != "ready":
            said = ask(keelson, *c.line(), before=member).stderr
            expect("is damaged" in said if c.kind == EITHER else f"{c.name} needs {LOCAL}" in said, said)


def case_no_cluster_is_taken_for_another(keelson: Keelson) -> None:
    folder = start(keelson, "default", "usual")
    keelson.run("kubeconfig", "--merge")
    done = ask(keelson, "addons", "enable", "ingress", KEELSON_HOME=f"{keelson.folder}/typo")
    expect(done.returncode == 1 and "typo" in done.stderr, done)
    with open(f"{folder}/kubeconfig") as file:
        own = file.read()

    # That of another user or machine has the same name and address.
    write(f"{keelson.folder}/alike", re.sub(r"(certificate-authority-data: \"?)LS0t", r"\1AAAA", own))
    expect("leads to none" in keelson.run("delete", "--kubeconfig=alike", status=1), "another CA")
    write(f"{keelson.folder}/by-path", re.sub(r"certificate-authority-data: .*",
                                              f"certificate-authority: {os.path.relpath(folder, keelson.folder)}/pki/ca.crt", own))
    equal(keelson.run("env", "--kubeconfig=by-path"), keelson.run("env"))

    # Tools such as kind add their context to the file in $KUBECONFIG, and select it.
    shared = own.replace("\nclusters:\n", "\nclusters:\n- {name: kind, cluster: {server: 'https://127.0.0.1:1'}}\n")
    shared = shared.replace("\ncontexts:\n", "\ncontexts:\n- {name: kind, context: {cluster: kind}}\n")
    shared = re.sub(r"current-context: .*", "current-context: kind", shared)
    equal(shared.count(": kind"), 4)
    write(f"{folder}/kubeconfig", shared)
    done = ask(keelson, "delete", "--context=kind", KUBECONFIG=f"{folder}/kubeconfig")
    expect(done.returncode == 1 and "leads to none" in done.stderr, done)

    member = (*PRIVATE_MOUNTS, 'mount -t tmpfs none /var/lib && mount -t tmpfs none /etc && '
              'mkdir /var/lib/keelson /etc/keelson && echo damaged >/var/lib/keelson/machine.json && '
              'cp admin.conf /etc/keelson && exec "$@"', "-")
    write(f"{keelson.folder}/admin.conf", re.sub(r"127\.0\.0\.1:\d\d+", "127.0.0.1:2", shared))
    for option, is_ours in ("--context=kind", False), ("--context=typo", False), ("--context=keelson", True), (
            "--kubeconfig=/etc/keelson/admin.conf", False):
        done = ask(keelson, "token", "list", option, before=member, KUBECONFIG="/etc/keelson/admin.conf")
        expect(done.returncode == 1 and ("leads to none" in done.stderr) != is_ours, done)

    equal(ask(keelson, "kubeconfig").stdout, own)
    expect("Showing keelson (" in ask(keelson, "dashboard", "--url", "--cluster=default").stderr, "dashboard")
    keelson.run("history", "--cluster=default")
    keelson.run("kubeconfig", "--merge")
    with open(merged := f"{keelson.env['HOME']}/.kube/config") as file:
        expect("kind" not in file.read().replace("kind: ", ""), "the other tool's context was merged")
    keelson.run("stop")
    keelson.run("start")
    with open(f"{folder}/kubeconfig") as file:
        expect("127.0.0.1:1" in file.read(), "the other tool's context is lost")

    write(f"{folder}/kubeconfig", shared)
    done = ask(keelson, "delete", "--context=keelson", KUBECONFIG=f"{folder}/kubeconfig")
    expect(done.returncode == 0 and not os.path.exists(f"{folder}/pki"), done)
    with open(merged) as file:
        expect("keelson" not in file.read(), "the merged context has stayed")


@needs_kubectl
def case_doctor_and_addons_of_a_local_cluster(keelson: Keelson) -> None:
    def addons() -> dict[str, str]:
        return {item["name"]: item.get("status", "off") for item in json.loads(ask(keelson, "addons", "-ojson").stdout)}

    def findings() -> list[str]:
        done = ask(keelson, "doctor", "-ojson")
        found = [finding["id"] for finding in json.loads(done.stdout)["findings"] if finding["id"] != "disk-low"]
        expect(done.returncode == 1 or not found, done)
        return found

    def has(kind: str, name: str) -> bool:
        return any(found.endswith(f"/{name}") for found in kubectl.names(kind))

    folder = start(keelson, "default", "usual")
    kubectl = Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")
    equal((findings(), addons()["ingress"], has("ingressclass", "traefik")), ([], "off", False))
    keelson.run("addons", "enable", "ingress")
    expect(has("ingressclass", "traefik") and addons()["ingress"] != "off", addons())
    keelson.run("addons", "disable", "ingress")
    expect(not has("ingressclass", "traefik"), "the class has stayed")
    for cause, words in ("only while it is stopped", "disable storage"), ("cannot have", "enable helm"), ("unknown", "enable a"):
        expect(cause in keelson.run("addons", *words.split(), status=1), words)
    expect(has("storageclass", "standard") and addons()["storage"] == "ready", addons())
    expect("keelson logs" in keelson.run("doctor", "--report=report", status=1), "--report")

    with open(f"{folder}/run/kube-scheduler.pid") as file:
        scheduler = int(file.read().split()[0])
    os.kill(scheduler, signal.SIGSTOP)
    try:
        equal(findings(), ["component-unhealthy"])
    finally:
        os.kill(scheduler, signal.SIGCONT)
    keelson.run("stop")
    equal((findings(), addons()["storage"]), (["component-stopped"], "stopped"))
    keelson.run("addons", "disable", "storage")
    keelson.run("start")
    expect(not has("storageclass", "standard") and addons()["storage"] == "off", addons())
