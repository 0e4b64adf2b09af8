"""FlexVolume, with a driver that binds a directory of the node."""
import base64
import json
import shlex
import signal

from cases_flags import kubelet_with
from cases_volumes import CRASHES, EMPTY, SLEEP, at, claim, crash, pod_files
from space import Skip, alone, container, equal

PASSWORD = "driver-password"
ENCODED = base64.b64encode(PASSWORD.encode()).decode()
TOP = "/var/lib/flex"
BIND = f'mkdir -p {TOP}/data/$name; printf %s "$3" >{TOP}/$name.json; mount --bind {TOP}/data/$name "$2"'
UNBIND = f'[ ! -e {TOP}/stuck ] || fail stuck; umount "$2"; echo $name >>{TOP}/unmounted'


def install(s, name, mount=BIND, unmount=UNBIND, **capabilities):
    script = f"""#!/bin/sh -e
fail() {{ echo '{{"status": "'${{2:-Failure}}'", "message": "'$1'"}}' >&2; exit 1; }}
name=${{2##*/}}
case $1 in
init) ;;
mount) {mount};;
unmount) {unmount};;
*) fail "" "Not supported";;
esac
echo '{json.dumps({"Status": "Success", "capabilities": {"attach": False, **capabilities}})}'
"""
    folder = f"{TOP}/drivers/test~{name}"
    s.cluster.on_node(f"mkdir -p {folder}; printf %s {shlex.quote(script)} >{folder}/{name}; chmod +x {folder}/{name}")


def flex(driver, **fields):
    return {"flexVolume": {"driver": f"test/{driver}", **fields}}


def start(s, name, *volumes, script=SLEEP, mounts=(), **spec):
    return s.pod(name, container(script, volumeMounts=[*(at(volume["name"]) for volume in volumes), *mounts]),
                 volumes=list(volumes), nodeName=s.cluster.nodes[0], **spec)


def prepare(s):
    s.create("secrets", {"metadata": {"name": "login"}, "type": "test/bind", "data": {"password": ENCODED}})
    s.cluster.configure_kubelet(volumePluginDir=f"{TOP}/drivers")


@alone
def case_driver(s):
    install(s, "bind")
    install(s, "plain", unmount='fail "" "Not supported"', fsGroup=False)
    prepare(s)
    fields = {"fsType": "any", "options": {"share": 'a "b" $c'}}
    pod = start(s, "p", EMPTY, {"name": "own", **flex("bind", secretRef={"name": "login"}, **fields)},
                claim(s, "data", **flex("bind", secretRef={"name": "login", "namespace": s.name}, **fields)),
                {"name": "ro", **flex("bind", readOnly=True)}, claim(s, "kept", **flex("bind", readOnly=True)),
                {"name": "plain", **flex("plain")},
                script=CRASHES, mounts=[at("data", "/part", subPath="part")], securityContext={"fsGroup": 7})
    s.wait_ready("p")
    for name in "own", f"{s.name}-data":
        known = {"fsType": "any", "readwrite": "rw", "pvOrVolumeName": name, "pod.name": "p", "pod.namespace": s.name,
                 "pod.uid": pod["metadata"]["uid"], "serviceAccount.name": "default", "mounterArgs.FsGroup": "7",
                 "secret/password": ENCODED}
        equal(json.loads(s.cluster.on_node(f"cat {TOP}/{name}.json")),
              {"share": 'a "b" $c', **{f"kubernetes.io/{key}": value for key, value in known.items()}})
    s.cluster.restart("kubelet", signal.SIGKILL)
    s.wait(lambda: s.exec("p", "echo up", check=False) == "up\n", "the kubelet")
    crash(s, "p")
    equal(s.exec("p", "stat -c %g /own /data /ro /plain").split(), ["7", "7", "0", "0"])
    equal(s.exec("p", "for v in own data part plain ro kept; do (echo $v >/$v/db) 2>/dev/null || echo $v; done").split(),
          ["ro"] if s.is_upstream else ["ro", "kept"])
    on_node = pod_files(s, "p")
    if s.is_upstream:
        s.delete("pods/p")
    else:  # the next kubelet has to unmount without the pod
        on_node(f"touch {TOP}/stuck")
        s.delete("pods/p")
        s.wait_event("p", "FailedUnmount", "reason: stuck")
        equal(on_node("grep -c $D/volumes/test~bind /proc/mounts"), "4\n")
        equal(on_node("ls $D/volumes | grep -e empty-dir -e projected || true"), "")
        s.delete("pods/p", gracePeriodSeconds=0)
        s.cluster.restart("kubelet")
        on_node(f"rm {TOP}/stuck")
    s.wait(lambda: not on_node("grep $D /proc/mounts || true; ls -d $D 2>/dev/null || true"), "the removal of the pod's files")
    equal(sorted(on_node(f"cat {TOP}/unmounted").split()), [f"{s.name}-data", f"{s.name}-kept", "own", "ro"])
    equal(on_node(f"cd {TOP}/data; cat own/db *-data/db *-data/part/db plain/db").split(), ["own", "data", "part", "plain"])


@alone
def case_directory_by_flag(s):
    install(s, "files", mount='echo written >"$2/f"', unmount='rm "$2/f"')
    s.cluster.on_node(f"mkdir {TOP}/other; mv {TOP}/drivers/test~files {TOP}/other")
    with kubelet_with(s, f"--volume-plugin-dir={TOP}/other"):
        equal(s.output("p", container("cat /v/f", volumeMounts=[at("v")]), volumes=[{"name": "v", **flex("files")}],
                       nodeName=s.cluster.nodes[0]), "written\n")
        on_node = pod_files(s, "p")
        s.wait(lambda: not on_node("ls -d $D/volumes/test~files/v 2>/dev/null || true"), "the unmount")


@alone
def case_failures(s):
    if s.is_upstream:
        raise Skip("the messages are Keelson's")
    install(s, "bind", mount=f'fail "bad {PASSWORD} {ENCODED}"', unmount="fail unknown")
    install(s, "attach", attach=True)
    install(s, "noisy", mount="echo hello", unmount=":")
    install(s, "slow", mount=f"touch {TOP}/hangs; sleep 1000", unmount=":")
    prepare(s)
    sources = {"fails": (flex("bind", secretRef={"name": "login"}), "status: Failure, reason: bad * *"),
               "attach": (flex("attach"), "drivers that attach volumes are not supported"),
               "noisy": (flex("noisy"), "printed no JSON: hello"),
               "missing": (flex("none"), "No such file or directory"),
               "name": ({"flexVolume": {"driver": ".."}}, "not the name of a FlexVolume driver"),
               "type": (flex("noisy", secretRef={"name": "login"}), "cannot get secret of type test/noisy"),
               "secret": (flex("bind", secretRef={"name": "a/b"}), "not the name of a secret"),
               "options": (claim(s, "v", **flex("bind"), mountOptions=["ro"]), "mount options are not supported")}
    start(s, "slow", {"name": "v", **flex("slow")})
    for name, (source, _) in sources.items():
        start(s, name, {"name": "v", **source})
    for name, (_, text) in sources.items():
        s.wait_event(name, "FailedMount", text)
        equal(s.status(name)["phase"], "Pending")
    s.wait(lambda: "hangs" in s.cluster.on_node(f"ls {TOP}"), "the slow driver")
    s.cluster.on_node(f"rm {TOP}/hangs")
    s.cluster.restart("kubelet")
    s.wait(lambda: "hangs" in s.cluster.on_node(f"ls {TOP}"), "its second call")
    s.delete("pods")
    s.wait(lambda: not s.get("pods")["items"], "the deletion of the pods")
    logs = s.cluster.logs()
    assert "bad * *" in logs and PASSWORD not in logs and ENCODED not in logs
