"""Our kubelet takes over running pods from another: Kubernetes' own ($PEERS), or our previous release ($KEELSON_PREVIOUS)."""
import os
import tempfile

import real_node
from cases_volumes import at, claim, crash, own_volumes, pod_files
from harness.started import OTHER_KUBELET
from space import Skip, alone, container, equal

FILL = "for v in e m local host part; do echo $v >/$v/key; done; chmod 700 /e /local"
LIVE = "until rm /e/crash 2>/dev/null; do sleep 0.2; done; printf goodbye >/dev/termination-log; exit 1"
SHOW = "cat /e/key /m/key /local/key /host/key /part/key /c/key /s/key /file; stat -c %a /e /local"
SHOWN = "e\nm\nlocal\nhost\npart\nsetting\npassword\nsetting\n700\n700\n"


def use_kubelet(s, node, program):
    """None: ours again."""
    ours = os.path.realpath(f"{s.cluster.bindir}/kubelet")
    s.cluster.on_node(f"mount --bind {program} {ours}" if program else f"umount --lazy {ours} || true", node)
    s.cluster.restart("kubelet", node=node)


def keeps_running(s, stage):
    """Once the kubelet has refreshed the pod's volumes it has compared the containers with their definitions."""
    before = s.container_status("p")
    s.patch("pods/p", {"metadata": {"labels": {"stage": stage}}})
    s.wait(lambda: stage in s.exec("p", "cat /d/key", check=False), f"the refresh by {stage}")
    s.output(stage, container("true"), nodeName=s.get("pods/p")["spec"]["nodeName"])
    after = s.container_status("p")
    equal((after["containerID"], after["state"]), (before["containerID"], before["state"]))
    equal(s.container_status("p", "side")["restartCount"], 0)
    equal([event["message"] for event in s.events("p") if event["reason"] in ("Killing", "SandboxChanged")], [])
    equal(s.exec("p", SHOW), SHOWN)


def take_over(s, program, hand_back):
    node, top = len(s.cluster.nodes) - 1, f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir -p {top}/local {top}/host", node)
    volumes = [*own_volumes(s), claim(s, "local", node, local={"path": f"{top}/local"}),
               claim(s, "host", node, hostPath={"path": f"{top}/host"})]
    mounts = [*(at(volume["name"]) for volume in volumes), at("local", "/part", subPath="part"), at("c", "/file", subPath="key")]
    try:
        use_kubelet(s, node, program)
        s.pod("p", container(LIVE, volumeMounts=mounts), volumes=volumes, securityContext={"fsGroup": 7},
              initContainers=[container("exec sleep 1000", "side", restartPolicy="Always"),
                              container(FILL, "fill", volumeMounts=mounts)])
        s.wait_ready("p")
        use_kubelet(s, node, None)
        keeps_running(s, "ours")
        crash(s, "p")
        equal(s.container_status("p")["lastState"]["terminated"].get("message"), "goodbye")
        equal(s.exec("p", SHOW), SHOWN)
        if hand_back:
            use_kubelet(s, node, program)
            keeps_running(s, "theirs")
    finally:
        use_kubelet(s, node, None)
    run = pod_files(s, "p")
    s.delete("pods/p")
    s.wait(lambda: not run("ls -d $D 2>/dev/null || true; grep $D /proc/mounts || true"), "the removal of the pod's directory")
    equal(run(f"cat {top}/local/key {top}/local/part/key {top}/host/key"), "local\npart\nhost\n")


def find(s, variable, path):
    program = os.path.abspath(f"{os.environ.get(variable, '/none')}/{path}")
    if s.is_upstream or not os.access(program, os.X_OK):
        raise Skip(f"needs our kubelet and ${variable}/{path}")
    return program


@alone
def case_from_kubernetes(s):
    program = find(s, "PEERS", "k132/bin/kubelet")
    wrapper = f"{tempfile.mkdtemp()}/kubelet"
    with open(wrapper, "w", encoding="utf-8") as file:
        file.write(OTHER_KUBELET.format(settings=" ".join(real_node.SETTINGS), program=program))
    os.chmod(wrapper, 0o755)
    take_over(s, wrapper, hand_back=True)


@alone
def case_from_previous_release(s):
    take_over(s, find(s, "KEELSON_PREVIOUS", "kubelet"), hand_back=False)
