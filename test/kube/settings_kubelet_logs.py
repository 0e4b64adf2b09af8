"""The kubelet's route /logs/, with a folder of the test's in place of /var/log."""
import contextlib
import http.client
import os
import pathlib

from settings_kubelet import node_of, seeing, start

from harness.kube import STEP_S, unverified

OPEN = {"authentication": {"anonymous": {"enabled": True}}, "authorization": {"mode": "AlwaysAllow"}}


def start_with_logs(b, config):
    b.write("seen/var/log/pods/a/b/c/d/e/0.log", "<html>line\n")
    kubelet = start(b, config, wrapper=seeing(b, {"/var/log": None}))
    node_of(b)
    return kubelet


@contextlib.contextmanager
def response(b, path, method="GET"):
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", b.port, context=unverified(), timeout=STEP_S)) as connection:
        connection.request(method, path)
        yield connection.getresponse()


def fetch(b, path, field="Content-Type", method="GET"):
    with response(b, path, method) as answer:
        return answer.status, answer.getheader(field), answer.read().decode()


def case_log_query(b):
    """The journalctl of this test prints its arguments."""
    b.write("seen/var/log/cron.log", "from a file\n")
    os.chmod(b.write("bin/journalctl", '#!/bin/sh\n[ $# = 1 ] && echo kubelet.service || printf "%s\\n" "$@"\n'), 0o755)
    wrapper = [*seeing(b, {"/var/log": None}), "env", f"PATH={b.folder}/bin:{os.environ['PATH']}"]
    start(b, OPEN, wrapper=wrapper)
    node_of(b)
    assert "<pre>" in fetch(b, "/logs/?query=kubelet")[2]
    start(b, {**OPEN, "enableSystemLogQuery": True}, wrapper=wrapper)
    node_of(b)
    seen = fetch(b, "/logs/?query=kubelet&tailLines=2&boot=-1&pattern=a+--all%3B&sinceTime=1970-01-01T01:01:00%2B01:00")[2]
    assert seen.splitlines()[3:] == ["--unit=kubelet", "--lines=2", "--boot=-1", "--grep=a --all;", "--since=@60"], seen
    assert {fetch(b, f"/logs/{how}")[2] for how in ("?query=cron", "?query=/cron.log", "cron.log?timeout=1s")} == {"from a file\n"}
    for query, code in (("cron&tailLines=1", 406), ("let", 404), ("../log/cron.log", 404), ("*", 400), ("a&boot=1", 400),
                        ("a&untilTime=now", 400), ("a%00", 400), ("a" + "&pattern=a" * 20, 400), ("&boot=0", 400)):
        assert fetch(b, f"/logs/?query={query}")[0] == code, query


def case_node_logs(b):
    top, text = f"{b.folder}/seen/var/log", "text/plain; charset=utf-8"
    start_with_logs(b, OPEN)
    b.write("seen/var/log/<a> \"b\"&%?#:'", "")
    b.write("seen/var/log/wtmp", "a\0b")
    os.symlink("/var/log/pods/a/b/c/d/e/0.log", f"{top}/link")
    odd = "%3Ca%3E%20%22b%22%26%25%3F%23%3A%27"
    code, kind, page = fetch(b, "/logs/")
    assert (code, kind, page.splitlines()[2:]) == (200, "text/html; charset=utf-8", [
        "<pre>", f'<a href="{odd}">&lt;a&gt; &#34;b&#34;&amp;%?#:&#39;</a>', '<a href="link">link</a>', '<a href="pods/">pods/</a>',
        '<a href="wtmp">wtmp</a>', "</pre>"]), page
    assert fetch(b, f"/logs/{odd}") == (200, text, "")
    assert fetch(b, "/logs/wtmp") == (200, "application/octet-stream", "a\0b")
    assert {fetch(b, f"/logs/{name}") for name in ("pods/a/b/c/d/e/0.log", "link", "link/")} == {(200, text, "<html>line\n")}
    assert [fetch(b, path, "Location")[:2] for path in ("/logs", "/logs/pods/a")] == [(301, "logs/"), (301, "a/")]

    outside = b.write("outside", "secret")
    os.symlink(outside, f"{top}/absolute")
    os.symlink(f"../..{outside}", f"{top}/relative")
    os.symlink(b.folder, f"{top}/folder")
    os.symlink("loop", f"{top}/loop")
    os.mkfifo(f"{top}/pipe")
    expected = {"absolute": 404, "relative": 404, "folder/": 404, "folder/outside": 404, "loop": 404, "missing": 404, "..": 404,
                f"../..{outside}": 404, f"%2e%2e%2f%2e%2e{outside}": 404, "a/" * 2100: 404, "pipe": 403, "wtmp%00": 400, "%zz": 400}
    seen = {name: fetch(b, f"/logs/{name}")[0] for name in expected}
    assert seen == expected, seen
    assert fetch(b, "/logs/wtmp", method="DELETE")[0] == 405

    start_with_logs(b, {**OPEN, "enableSystemLogHandler": False})
    assert fetch(b, "/logs/wtmp") == (405, text, "logs endpoint is disabled.\n")


def case_large_node_log(b):
    """The kubelet reads only as far as the client does, closes the file when the client leaves, and ends at the first size."""
    def positions():
        found = []
        for link in pathlib.Path(f"/proc/{kubelet.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if os.readlink(link) == "/var/log/large":
                    found.append(int((link.parent.parent / "fdinfo" / link.name).read_text().split()[1]))
        return found

    kubelet, size = start_with_logs(b, OPEN), 64 << 20
    large = b.write("seen/var/log/large", "")
    os.truncate(large, 16 * size)
    with response(b, "/logs/large") as answer:
        answer.read(1 << 20)
        assert fetch(b, "/healthz")[0] == 200
        position, = positions()
        assert position < size, position
    b.until(lambda: not positions(), "the file being closed")
    os.truncate(large, size + 1)
    with response(b, "/logs/large") as answer:
        os.truncate(large, 2 * size)
        assert len(answer.read()) == size + 1


def case_access_to_node_logs(b):
    accounts, rbac = "/api/v1/namespaces/default/serviceaccounts", "/apis/rbac.authorization.k8s.io/v1"
    b.server.call("POST", accounts, {"metadata": {"name": b.name}})
    token = b.server.call("POST", f"{accounts}/{b.name}/token", {"spec": {}})[1]["status"]["token"]
    start_with_logs(b, {"authorization": {"webhook": {"cacheUnauthorizedTTL": "10ms"}}})
    assert [b.ask("127.0.0.1", b.port, "/logs/", token=who) for who in (None, token)] == [401, 403]
    b.server.call("POST", f"{rbac}/clusterroles", {
        "metadata": {"name": b.name}, "rules": [{"apiGroups": [""], "resources": ["nodes/log"], "verbs": ["get"]}]})
    b.server.call("POST", f"{rbac}/clusterrolebindings", {
        "metadata": {"name": b.name}, "roleRef": {"kind": "ClusterRole", "name": b.name},
        "subjects": [{"kind": "ServiceAccount", "namespace": "default", "name": b.name}]})
    b.until(lambda: b.ask("127.0.0.1", b.port, "/logs/", token=token) == 200, "the permission")
    assert [b.ask("127.0.0.1", b.port, path, token=token) for path in ("/pods", "/logs/../pods")] == [403, 404]
