"""The kubelet's child processes."""
import os
import pathlib
import signal
import socket
import ssl

from harness.bench import listens
from harness.children import children, is_unprivileged, listening_ports, status
from harness.kube import STEP_S
from harness.processes import free_ports, wait_until
from settings_kubelet import node_of, start


def serving(b, **how):
    kubelet = start(b, **how)
    node_of(b)
    assert b.ask("127.0.0.1", b.port, "/pods") == 401
    return kubelet


def case_kubelet_children(b):
    for name, task in ("kubelet-ports", "serves the ports"), ("kubelet-parser", "parses probes and logs"):
        kubelet = serving(b, config={"healthzPort": free_ports(1)[0], "oomScoreAdj": 432})
        both = children(kubelet.pid)
        b.until(lambda: is_unprivileged(both[name]), f"the confinement of {name}")
        assert pathlib.Path(f"/proc/{both[name]}/oom_score_adj").read_text(encoding="ascii") == "432\n"
        assert not listening_ports(kubelet.pid) and status(kubelet.pid)["NoNewPrivs"] == "1"
        os.kill(both[name], signal.SIGKILL)
        assert b.ended(kubelet) == 1 and f"kubelet: the child process that {task} has ended" in b.logs()
        assert not any(os.path.exists(f"/proc/{pid}") for pid in both.values())
    kubelet = serving(b)
    os.kill(children(kubelet.pid)["kubelet-ports"], signal.SIGSTOP)
    b.kill(kubelet)
    wait_until(lambda: not listens("127.0.0.1", b.port), STEP_S, "the port being free")


def case_kubelet_odd_requests(b):
    """What the kubelet would not take from its child is refused there, and ends nothing."""
    def answer(target, fields=""):
        with socket.create_connection(("127.0.0.1", port), STEP_S) as client:
            client.sendall(f"GET {target} HTTP/1.1\r\n{fields}\r\n".encode())
            return int(client.makefile("rb").readline().split()[1])

    port = free_ports(1)[0]
    serving(b, config={"healthzPort": port})
    assert [answer("/healthz", f"{name}: a\r\n" * 65) for name in ("Accept", "Other")] == [400, 200]
    assert [answer("/healthz?" + "a" * size) for size in (1 << 20, 1000000)] == [431, 200]


def case_kubelet_certificate_reload(b):
    def is_shown(text):
        return ssl.get_server_certificate(("127.0.0.1", b.port)) == text

    cert, key = map(pathlib.Path, b.certificate())
    first = cert.read_text()
    serving(b, flags=[f"--tls-cert-file={cert}", f"--tls-private-key-file={key}"])
    key.write_text("damaged")
    b.until(lambda: "keeps its previous certificates" in b.logs(), "the warning")
    assert is_shown(first) and f"private key {key}" in b.logs()
    b.certificate()
    b.until(lambda: is_shown(cert.read_text()), "the new certificate")
