"""kubectl prints what it printed on Kubernetes: one case for each file in replay/scenarios."""
import contextlib
import difflib
import functools
import glob
import os
import pathlib
import re
import signal
import subprocess

from cases_api import expect
from cases_recorded import is_recording
from harness.kube import STEP_S, ApiServer, kubectls
from harness.runner import Skip
from harness.upstream import UpstreamApiServer
from replay import cluster, matching, records

CLIENT = "1.32"  # of Debian 13; other versions word their output differently
PREPARED = ["@ 0", "~", "~!"]  # what a command without a record may print
# Printed now and then by a `kubectl wait` whose time runs out, on Kubernetes too: it opens its watch once more.
KUBECTL_RACE = re.compile(r"reflector\.go:.*Failed to watch .*: context deadline exceeded\"$")


@functools.cache
def recorded_client() -> str | None:
    """Not Google's dispatcher, which starts the version that fits the server."""
    unpacked = glob.glob(f"/usr/local/share/keelson/kubectl-{CLIENT}/usr/bin/kubectl")  # by tools/deps
    for program in [*unpacked, *sorted(kubectls(), key=lambda path: not path.endswith(CLIENT))]:
        version = subprocess.run([program, "version", "--client"], capture_output=True, text=True, check=True).stdout
        if f"v{CLIENT}." in version and "dispatcher" not in version:
            return os.path.abspath(program)
    return None


def run_command(text: str, environment: dict[str, str]) -> list[str]:
    """Returns its record. It has a session of its own, so that all of a pipeline can be ended."""
    with subprocess.Popen(["bash", "-c", text], cwd=environment["HOME"], env=environment, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, errors="replace", start_new_session=True) as process:
        try:
            stdout, stderr = process.communicate(timeout=4 * STEP_S)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    return [f"@ {process.returncode}", *records.lines_of(stdout),
            *(f"! {line}" for line in records.lines_of(stderr) if not KUBECTL_RACE.search(line))]


def replay(server: ApiServer, scenario: records.Scenario) -> None:
    if recorded_client() is None:
        raise Skip(f"it needs kubectl {CLIENT} (make deps)")
    environment = cluster.client_environment(server, recorded_client())
    failures = []
    expect(server.call("POST", "/api/v1/namespaces", {"metadata": {"name": cluster.NAMESPACE}})[0] == 201, "a namespace")
    with cluster.Cluster(server) if scenario.needs_cluster else contextlib.nullcontext():
        for command in scenario.commands:
            lines = run_command(command.text, environment)
            if is_recording(server) and command.record:
                command.record = matching.updated(command.record, lines)
                scenario.write()
            expected = (command.record if isinstance(server, UpstreamApiServer) else command.our_record()) or PREPARED
            if not matching.matches(expected, lines):
                found = matching.updated(expected, lines) if command.record else lines
                failures += [f"$ {command.text}", *list(difflib.unified_diff(expected, found, n=1, lineterm=""))[2:]]
        expect(not failures, "\n".join(failures))


def _add_case(path: pathlib.Path) -> None:
    def case(server: ApiServer) -> None:
        replay(server, records.Scenario(path))

    case.__name__ = f"case_upstream134_replay_{path.stem.replace('-', '_')}"
    globals()[case.__name__] = case


for _path in pathlib.Path(__file__).parent.glob("replay/scenarios/*.txt"):
    _add_case(_path)
