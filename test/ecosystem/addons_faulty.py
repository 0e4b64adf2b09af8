"""The checks must notice an add-on that misbehaves. This case needs no programs."""
import threading

from cluster.cluster import until
from trial import Trial


def case_faulty(t: Trial) -> None:
    def write() -> None:
        while not done.is_set():
            t.cluster.kubectl("patch", *["namespace/default"] * 10, "--patch", "metadata: {labels: {a: b}}")

    t.version = "-"
    t.start()
    t.cluster.kubectl("get", "secrets", "--as=stranger", check=False)
    until(lambda: any("stranger" in refusal for refusal in t.audit.refusals(())), "the refusal")
    done, writer = threading.Event(), threading.Thread(target=write)
    writer.start()
    t.callback(writer.join)
    t.callback(done.set)
    assert any(loop.startswith("namespaces/") for loop in t.audit.loops())
