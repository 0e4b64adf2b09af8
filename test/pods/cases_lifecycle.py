"""A pod's life: phases, conditions, the order of its containers, hooks and its end. Kubernetes' kubelet passes these cases too,
except those that it skips."""
import json
import os
import signal

from space import IMAGE_OF_USER, Skip, alone, container, equal

SERVE = "trap 'exit 0' TERM; sleep 1000 & wait"
DEAF = "exec sleep 1000"  # as process 1 it ignores SIGTERM
KEPT = {"finalizers": ["pods.test/keep"]}
SHARED = {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
VOLUMES = [{"name": "shared", "emptyDir": {}}]


def sidecar(script, name, **fields):
    return container(script, name, restartPolicy="Always", **fields)


def command(script):
    return {"exec": {"command": ["sh", "-c", script]}}


def set_condition(s, pod, kind, status):
    s.patch(f"pods/{pod}/status", {"status": {"conditions": [{"type": kind, "status": status}]}})


def conditions(status):
    return {item["type"]: (item["status"], item.get("reason")) for item in status["conditions"]}


def final_status(s, pod, **options):
    """Deletes a pod that has the finalizer of KEPT, and returns its last status."""
    def ended():
        status = s.status(pod)
        first = status.get("initContainerStatuses", status["containerStatuses"])[0]
        return status["phase"] in ("Succeeded", "Failed") and "terminated" in first["state"] and status

    s.delete(f"pods/{pod}", **options)
    status = s.wait(ended, f"the end of {pod}")
    s.patch(f"pods/{pod}", {"metadata": {"finalizers": None}})
    return status


def wait_restarts(s, pod, count, name="c"):
    return s.wait(lambda: (status := s.container_status(pod, name)).get("restartCount", 0) >= count and status, f"{count} restarts")


def wait_waiting(s, pod, reason, name="c"):
    s.wait(lambda: s.container_status(pod, name).get("state", {}).get("waiting", {}).get("reason") == reason, reason)


def case_status_is_restored(s):
    """The node controller writes Ready=False when a node was silent."""
    s.pod("p", container(SERVE))
    s.wait_ready("p")
    address = s.status("p")["podIP"]
    set_condition(s, "p", "pods.test/other", "True")
    set_condition(s, "p", "Ready", "False")
    s.wait_ready("p")
    s.patch("pods/p/status", {"status": {"podIP": "192.0.2.9", "podIPs": [{"ip": "192.0.2.9"}, {"$patch": "replace"}]}})
    s.wait(lambda: s.status("p")["podIPs"] == [{"ip": address}], "its own address")
    equal(s.condition("p", "pods.test/other")["status"], "True")


def case_final_phase_by_others_ends_pod(s):
    s.pod("p", container(SERVE))
    s.wait_ready("p")
    s.patch("pods/p/status", {"status": {"phase": "Failed"}})
    s.patch("pods/p", {"metadata": {"labels": {"look": "now"}}})  # Kubernetes' kubelet would take a minute
    s.wait(lambda: "terminated" in s.container_status("p")["state"], "the container's end")
    equal(s.status("p")["phase"], "Failed")


def case_readiness_gates(s):
    def wait_message(text):
        s.wait(lambda: s.condition("p", "Ready").get("message") == text, text)
        equal(conditions(s.status("p"))["Ready"], ("False", "ReadinessGatesNotReady"))
        equal(conditions(s.status("p"))["ContainersReady"], ("True", None))

    s.pod("p", container(SERVE), readinessGates=[{"conditionType": "pods.test/a"}, {"conditionType": "pods.test/b"}])
    set_condition(s, "p", "pods.test/a", "True")
    wait_message('corresponding condition of pod readiness gate "pods.test/b" does not exist.')
    set_condition(s, "p", "pods.test/b", "True")
    s.wait_ready("p")
    set_condition(s, "p", "pods.test/a", "False")
    wait_message('the status of pod readiness gate "pods.test/a" is not "True", but False')


def case_termination_messages(s):
    write = "printf '{}' >/dev/termination-log; exit 1".format
    s.pod("p", container(write(r"caf\351\0!"), "raw"), container(write("%04000d"), "long"),
          container(r"echo $(printf '\303\244%.0s' $(seq 1500)); exit 1", "cut", terminationMessagePolicy="FallbackToLogsOnError"),
          container("echo x >/tmp/why", "path", terminationMessagePath="/tmp/why"), restartPolicy="Never")
    messages = {item["name"]: item["state"]["terminated"]["message"] for item in s.wait_phase("p", "Failed")["containerStatuses"]}
    equal(list(messages), ["cut", "long", "path", "raw"])  # sorted by name
    equal((messages["raw"][:4], messages["raw"][-1]), ("caf\ufffd", "!"))
    equal(messages["cut"], "\ufffd" + "ä" * 1023 + "\n")
    equal(messages["long"], "0" * (12 * 1024 // 4))
    equal(messages["path"], "x\n")


def case_sidecar_start_is_awaited(s):
    """The sidecar ends once before it passes its startup probe."""
    script = f"[ -e /shared/again ] || {{ touch /shared/again; exit 1; }}; sleep 2; touch /shared/up; {SERVE}"
    probe = {**command("test -e /shared/up"), "periodSeconds": 1, "failureThreshold": 100, "timeoutSeconds": 20}
    equal(s.output("p", container("ls /shared", **SHARED), volumes=VOLUMES,
                   initContainers=[sidecar(script, "side", startupProbe=probe, **SHARED)]), "again\nup\n")


def case_termination_order(s):
    """All hooks run at once. Sidecars get SIGTERM after the main container has ended, the last one first."""
    def noting(name, wait=""):
        return (f"trap '{wait}echo {name} >>/shared/order; cp /shared/order /dev/termination-log; exit 0' TERM; "
                f"touch /shared/{name}; sleep 1000 & wait")

    hook = {"preStop": command("echo hook >>/shared/order")}
    s.pod("p", container(noting("main", "until grep -q hook /shared/order; do sleep 0.2; done; "), **SHARED,
                         readinessProbe={**command("cd /shared; ls main first second"), "periodSeconds": 1, "timeoutSeconds": 20}),
          initContainers=[sidecar(noting("first"), "first", lifecycle=hook, **SHARED),
                          sidecar(noting("second"), "second", **SHARED)],
          volumes=VOLUMES, metadata=KEPT, terminationGracePeriodSeconds=600)
    s.wait_ready("p")
    status = final_status(s, "p")
    equal(status["initContainerStatuses"][0]["state"]["terminated"]["message"], "hook\nmain\nsecond\nfirst\n")
    equal(status["phase"], "Succeeded")


def case_sidecars_share_the_grace_period(s):
    """The main container outlives the grace period by up to 2 s; the sidecars do not wait for that, nor for each other."""
    trapping = "trap 'echo term >/dev/termination-log' TERM; while :; do sleep 0.2; done"
    s.pod("p", container(DEAF),
          initContainers=[sidecar(trapping, "a"), sidecar(DEAF, "b", lifecycle={"preStop": {"sleep": {"seconds": 600}}})],
          metadata=KEPT, terminationGracePeriodSeconds=600)
    s.wait_ready("p")
    status = final_status(s, "p", gracePeriodSeconds=2)
    equal([item["state"]["terminated"]["exitCode"] for item in status["initContainerStatuses"]], [137, 137])
    equal(status["initContainerStatuses"][0]["state"]["terminated"]["message"], "term\n")


def case_second_delete_shortens_grace(s):
    if s.is_upstream:
        raise Skip("Kubernetes 1.32 documents this, but lets the first grace period run out")
    pods = {"sleep": {"preStop": {"sleep": {"seconds": 600}}}, "hook": {"preStop": command("sleep 600")}, "deaf": {}}
    for name, lifecycle in pods.items():
        s.pod(name, container(DEAF, lifecycle=lifecycle), terminationGracePeriodSeconds=600)
    for name in pods:
        s.wait_ready(name)
        s.delete(f"pods/{name}")
        s.wait_event(name, "Killing")
        s.delete(f"pods/{name}", gracePeriodSeconds=1)
    for name in pods:
        s.wait_gone(f"pods/{name}")


def case_no_grace_period_still_signals(s):
    s.pod("p", container("trap 'exit 7' TERM; touch /tmp/up; sleep 1000 & wait",
                         readinessProbe={**command("ls /tmp/up"), "periodSeconds": 1, "timeoutSeconds": 20}),
          metadata=KEPT, terminationGracePeriodSeconds=0)
    s.wait_ready("p")
    equal(final_status(s, "p")["containerStatuses"][0]["state"]["terminated"]["exitCode"], 7)


def case_deleted_pending_pod_fails(s):
    absent = {"image": "pods.test/absent:1", "imagePullPolicy": "Never"}
    s.pod("main", {"name": "c", **absent}, metadata=KEPT)
    s.pod("init", container(SERVE), initContainers=[{"name": "i", **absent}], metadata=KEPT)
    lost = {"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown", "startedAt": None, "finishedAt": None,
                           "message": "The container could not be located when the pod was terminated"}}
    wait_waiting(s, "main", "ErrImageNeverPull")
    wait_waiting(s, "init", "ErrImageNeverPull", "i")
    status = final_status(s, "main")
    equal((status["phase"], status["containerStatuses"][0]["state"]), ("Failed", lost))
    status = final_status(s, "init")
    equal((status["phase"], status["initContainerStatuses"][0]["state"]), ("Failed", lost))
    equal(status["containerStatuses"][0]["state"], {"waiting": {"reason": "PodInitializing"}})


def case_crash_loop(s):
    """A container that waits for its restart ends with its last exit code when the pod is deleted."""
    def is_waiting(status):
        return any(one["state"].get("waiting", {}).get("reason") == "CrashLoopBackOff"
                   for one in status.get("containerStatuses", ())) and status

    def ends_while_waiting(name):
        """False if the back-off ended before the deletion arrived."""
        s.pod(name, container("exit 3"), metadata=KEPT)
        before = s.wait(lambda: is_waiting(s.status(name)), "CrashLoopBackOff")
        equal((before["phase"], conditions(before)["Ready"]), ("Running", ("False", "ContainersNotReady")))
        after = final_status(s, name)
        if after["containerStatuses"][0]["restartCount"] > before["containerStatuses"][0]["restartCount"]:
            return False
        equal((after["phase"], after["containerStatuses"][0]["state"]["terminated"]["exitCode"]), ("Failed", 3))
        return True

    assert any(ends_while_waiting(f"p{attempt}") for attempt in range(5))


def case_init_containers(s):
    s.pod("done", container("true"), initContainers=[container("true", "i"), sidecar(DEAF, "s")], restartPolicy="Never")
    s.pod("failed", container(SERVE), initContainers=[container("exit 2", "i"), container("true", "j")], restartPolicy="Never")
    for name, phase, initialized, reason in (("done", "Succeeded", ("True", "PodCompleted"), "PodCompleted"),
                                             ("failed", "Failed", ("False", "ContainersNotInitialized"), "PodFailed")):
        equal(conditions(s.wait_phase(name, phase)), {
            "PodReadyToStartContainers": ("False", None), "Initialized": initialized, "Ready": ("False", reason),
            "ContainersReady": ("False", reason), "PodScheduled": ("True", None)})
    equal(s.condition("failed", "Initialized")["message"], "containers with incomplete status: [i j]")
    equal(s.container_status("failed", "j")["state"], {"waiting": {"reason": "PodInitializing"}})


def case_post_start_hook_holds_back_later_containers(s):
    hook = {"postStart": command("sleep 2; touch /shared/hook")}
    s.pod("p", container(SERVE, "proxy", lifecycle=hook, **SHARED), container("ls /shared/hook", **SHARED), volumes=VOLUMES,
          restartPolicy="Never")
    equal(s.wait(lambda: s.container_status("p").get("state", {}).get("terminated"), "its end")["exitCode"], 0)


def case_failed_post_start_hook(s):
    hooks = {"postStart": command("until test -e /tmp/up; do sleep 0.2; done; exit 4"),
             "preStop": command("echo hook >/dev/termination-log")}
    s.pod("p", container("trap 'exit 1' TERM; touch /tmp/up; sleep 1000 & wait", lifecycle=hooks), restartPolicy="Never",
          terminationGracePeriodSeconds=600)
    equal(s.wait_phase("p", "Failed")["containerStatuses"][0]["state"]["terminated"]["message"], "hook\n")
    s.wait_event("p", "FailedPostStartHook")


def case_deletion_ends_post_start_hook(s):
    if s.is_upstream:
        raise Skip("Kubernetes 1.32 keeps the pod as long as the hook runs")
    s.pod("p", container(DEAF, lifecycle={"postStart": command("sleep 1000")}))
    s.wait_event("p", "Started")
    equal((s.status("p")["phase"], s.container_status("p")["state"]), ("Pending", {"waiting": {"reason": "ContainerCreating"}}))
    s.delete("pods/p")
    s.wait_gone("pods/p")


def case_containers_that_cannot_start(s):
    s.pod("command", {**container(""), "command": ["/absent"]}, restartPolicy="Never")
    s.pod("image", {"name": "c", "image": "pods.test/Capital:1"})
    wait_waiting(s, "image", "InvalidImageName")
    if s.runtime == "cri-o":  # it looks for the command when it creates the container
        wait_waiting(s, "command", "CreateContainerError")
        return
    status = s.wait_phase("command", "Failed")["containerStatuses"][0]
    end = status["state"]["terminated"]
    expected = ("ContainerCannotRun", 127) if s.runtime == "docker" else ("StartError", 128)
    equal((end["reason"], end["exitCode"], end["message"].startswith("rpc error"), status["imageID"] != ""),
          (*expected, False, True))


def case_active_deadline(s):
    s.pod("p", container(DEAF))
    s.wait_ready("p")
    s.patch("pods/p", {"spec": {"activeDeadlineSeconds": 1}})
    status = s.wait_phase("p", "Failed")
    equal((status["reason"], status["containerStatuses"][0]["state"]["terminated"]["exitCode"]), ("DeadlineExceeded", 137))


def case_ephemeral_containers(s):
    s.pod("p", container(DEAF))
    s.wait_ready("p")
    s.patch("pods/p/ephemeralcontainers",
            {"spec": {"ephemeralContainers": [container("pidof sleep && exit 5", "e", targetContainerName="c")]}})
    equal(s.wait(lambda: s.container_status("p", "e").get("state", {}).get("terminated"), "its end")["exitCode"], 5)
    equal((s.status("p")["phase"], s.condition("p", "Ready")["status"], s.container_status("p", "e")["restartCount"]),
          ("Running", "True", 0))


def case_new_image_restarts_under_never(s):
    s.pod("p", container(DEAF), restartPolicy="Never")
    s.wait_ready("p")
    s.patch("pods/p", {"spec": {"containers": [{"name": "c", "image": IMAGE_OF_USER}]}})
    wait_restarts(s, "p", 1)
    s.wait_ready("p")
    equal(s.exec("p", "id -u"), "1234\n")


def case_lost_sandbox_is_replaced(s):
    """Init containers run again, and the status has only the new address."""
    may_signal = {"appArmorProfile": {"type": "Unconfined"}}
    s.pod("p", container(DEAF, **SHARED, securityContext=may_signal), volumes=VOLUMES, shareProcessNamespace=True,
          initContainers=[container("echo run >>/shared/runs", "i", **SHARED)])
    s.wait_ready("p")
    s.exec("p", "kill 1", check=False)  # the sandbox's own process
    wait_restarts(s, "p", 1)
    s.wait_ready("p")
    status = s.status("p")
    equal(status["podIPs"], [{"ip": status["podIP"]}])
    assert f"inet {status['podIP']}/" in s.exec("p", "ip -4 address")
    equal(s.exec("p", "cat /shared/runs"), "run\nrun\n")


def case_static_pod(s):
    """Its mirror's status is restored too, and a user's pod that takes its name cannot end it."""
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet runs without static pods here")
    node = s.cluster.nodes[0]
    name, path = f"file-{node}", f"{s.cluster.manifests}/{s.name}.json"
    manifest = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "file", "namespace": s.name},
                "spec": {"containers": [container(DEAF)], "terminationGracePeriodSeconds": 1}}

    def take_name():
        s.api("DELETE", f"{s.path}/pods/{name}", {"gracePeriodSeconds": 0})
        return s.api("POST", f"{s.path}/pods",
                     {"metadata": {"name": name}, "spec": {"nodeName": node, **manifest["spec"]}})[0] == 201

    with open(path, "w", encoding="ascii") as file:
        json.dump(manifest, file)
    try:
        s.wait_ready(name)
        before = s.container_status(name)["containerID"]
        set_condition(s, name, "Ready", "False")
        s.wait_ready(name)
        s.wait(take_name, "the name")
        s.delete(f"pods/{name}", gracePeriodSeconds=0)
        s.wait_ready(name)
        equal(s.container_status(name)["containerID"], before)
    finally:
        os.remove(path)


@alone
def case_restarted_kubelet_keeps_statuses(s):
    node = s.cluster.nodes[-1]
    probe = {**command("true"), "periodSeconds": 1, "timeoutSeconds": 20}
    s.pod("gated", container(DEAF), initContainers=[sidecar(DEAF, "s", startupProbe=probe)], nodeName=node,
          readinessGates=[{"conditionType": "pods.test/a"}])
    s.pod("rejected", container(DEAF, resources={"requests": {"cpu": "10000"}}), nodeName=node)
    s.pod("late", {"name": "c", "image": "pods.test/absent:1", "imagePullPolicy": "Never"}, nodeName=node, activeDeadlineSeconds=2)
    s.wait(lambda: s.condition("gated", "ContainersReady").get("status") == "True", "its containers")
    s.wait_phase("rejected", "Failed")
    s.wait(lambda: "terminated" in s.container_status("late").get("state", {}), "the deadline")
    before = {name: s.status(name) for name in ("gated", "rejected", "late")}
    s.cluster.restart("kubelet", signal.SIGKILL, -1)
    s.output("after", container("sleep 2"), nodeName=node)
    for name, status in before.items():
        equal(s.status(name), status)


def case_metadata_does_not_steer_the_kubelet(s):
    """An annotation would make a pod critical, labels would make its sandbox another pod's."""
    node = s.cluster.nodes[0]
    source = {"annotations": {"kubernetes.io/config.source": "file"}}
    s.pod("big", container(SERVE, resources={"requests": {"cpu": "10000"}}), metadata=source, nodeName=node)
    status = s.wait_phase("big", "Failed")
    if not s.is_upstream:  # 1.32 lacks it
        equal(status.pop("observedGeneration"), 1)
    equal((status["reason"], sorted(status)), ("OutOfcpu", ["message", "phase", "qosClass", "reason", "startTime"]))
    labels = {f"io.kubernetes.pod.{key}": "other" for key in ("name", "namespace", "uid")}
    seen = {"name": "SOURCE", "valueFrom": {"fieldRef": {"fieldPath": "metadata.annotations['kubernetes.io/config.source']"}}}
    equal(s.output("p", container("sleep 4; echo $SOURCE", env=[seen]), metadata={"labels": labels, **source}), "api\n")
