"""Bugs that Kubernetes has fixed in its kubelet, on a simulated runtime; fixes.txt lists them."""
from settings_kubelet import node_of, seeing
from settings_kubelet_pods import Runtime, node, restart

from harness.bench import Bench


def case_reboot_is_told_once(b: Bench) -> None:
    def told() -> list[tuple]:
        return [(e["type"], e["message"], e["count"]) for e in b.get("/api/v1/events?fieldSelector=reason=Rebooted")["items"]]

    file = "/proc/sys/kernel/random/boot_id"
    with node(b, Runtime(), [], seeing(b, {file: "first\n"})):
        restart(b, "--max-pods=7")
        b.until(lambda: node_of(b)["status"]["capacity"]["pods"] == "7", "a report in the same boot")
        b.write(f"seen{file}", "second\n")
        restart(b)
        b.until(lambda: node_of(b)["status"]["nodeInfo"]["bootID"] == "second" and told(), "the event")
    assert told() == [("Warning", f"Node {b.node} has been rebooted, boot id: second", 1)], told()
