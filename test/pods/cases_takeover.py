"""Our kubelet takes over running pods from Kubernetes' own ($KEELSON_UPSTREAM) or our previous release ($KEELSON_PREVIOUS)."""
import os
import shutil
import tempfile

import real_node
from cases_volumes import EMPTY, at, claim, crash, own_volumes, pod_files
from harness.files import write_file, write_json
from harness.started import OTHER_KUBELET
from space import Skip, alone, container, equal

FILL = "for v in e m local host part; do echo $v >/$v/key; done; chmod 700 /e /local"
LIVE = "until rm /e/crash 2>/dev/null; do sleep 0.2; done; printf goodbye >/dev/termination-log; exit 1"
SHOW = "cat /e/key /m/key /local/key /host/key /part/key /c/key /s/key /file; stat -c %a /e /local"
SHOWN = "e\nm\nlocal\nhost\npart\nsetting\npassword\nsetting\n700\n700\n"


def script(text):
    path = f"{tempfile.mkdtemp()}/kubelet"
    write_file(path, text)
    os.chmod(path, 0o755)
    return path


def kubernetes_kubelet(program, manifests=""):
    text = OTHER_KUBELET.format(settings=" ".join(real_node.SETTINGS), program=program)
    return script(text.replace("--pod-manifest-path=", f"--pod-manifest-path={manifests}"))


def use_kubelet(s, node, program):
    """None: ours again."""
    ours = os.path.realpath(f"{s.cluster.bindir}/kubelet")
    s.cluster.on_node(f"umount --lazy {ours} || true; {f'mount --bind {program} {ours}' if program else ''}", node)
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


def find(s, variable):
    """The kubelet in the folder that the variable names. Kubernetes' is otherwise that of `make peers`."""
    usual = f"{os.environ.get('PEERS', '/none')}/k134/bin" if variable == "KEELSON_UPSTREAM" else "/none"
    program = os.path.abspath(f"{os.environ.get(variable, usual)}/kubelet")
    if s.is_upstream or not os.access(program, os.X_OK):
        raise Skip(f"needs our kubelet and ${variable}/kubelet")
    return program


def previous_kubelet(s):
    """A packaged program finds its library by its own path, so it cannot be mounted over ours."""
    return script(f'#!/bin/sh\nexec {find(s, "KEELSON_PREVIOUS")} "$@"\n')


@alone
def case_from_kubernetes(s):
    take_over(s, kubernetes_kubelet(find(s, "KEELSON_UPSTREAM")), hand_back=True)


@alone
def case_static_pod_from_kubernetes(s):
    node, manifests = len(s.cluster.nodes) - 1, tempfile.mkdtemp()
    theirs = kubernetes_kubelet(find(s, "KEELSON_UPSTREAM"), manifests)
    copy = shutil.copy(f"{s.cluster.bindir}/kubelet", tempfile.mkdtemp())
    ours = script(f'#!/bin/sh\nexec {copy} "$@" --pod-manifest-path={manifests}\n')
    pod = f"p-{s.cluster.nodes[node]}"
    runs = container("echo first >>/e/key; exec sleep 1000", volumeMounts=[at("e")])
    write_json(f"{manifests}/p.json", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": s.name},
                                       "spec": {"terminationGracePeriodSeconds": 1, "containers": [runs], "volumes": [EMPTY]}})

    def shows(word):
        s.wait(lambda: s.exec(pod, "cat /e/key", check=False) == f"{word}\n", f"{word} in the emptyDir")

    try:
        use_kubelet(s, node, theirs)
        s.wait_ready(pod)
        s.exec(pod, "echo kept >/e/key")
        use_kubelet(s, node, ours)
        s.output("later", container("true"), nodeName=s.cluster.nodes[node])
        shows("kept")
        s.cluster.on_node(f"sed -i s/first/second/ {manifests}/p.json", node)
        use_kubelet(s, node, ours)
        shows("second")
    finally:
        use_kubelet(s, node, None)


@alone
def case_from_previous_release(s):
    take_over(s, previous_kubelet(s), hand_back=False)
