"""Bugs that Kubernetes has fixed in its kubelet, on a simulated runtime; fixes.txt lists them."""
from settings_kubelet import node_of, seeing
from settings_kubelet_numa import sized
from settings_kubelet_pods import EXITED, PODS, Runtime, create_pod, node, restart, wait_running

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


def case_last_state_after_restart_of_all(b: Bench) -> None:
    def last_states() -> list[dict]:
        return [c["lastState"]["terminated"] for c in b.get(f"{PODS}/p")["status"]["containerStatuses"] if c["restartCount"] == 1]

    runtime, rule = Runtime(), {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [0]}}
    with node(b, runtime):
        create_pod(b, "p", containers=[{**sized(9, name), "restartPolicy": "Never", "restartPolicyRules": [rule]} for name in "cd"])
        wait_running(b, "p")
        b.until(lambda: len(runtime.actions) == 2, "both containers")
        runtime.containers[0]["state"] = EXITED
        b.until(lambda: len(last_states()) == 2, "the restart")
        assert {(last["reason"], last["exitCode"]) for last in last_states()} == {("RestartingAllContainers", 137)}, last_states()
