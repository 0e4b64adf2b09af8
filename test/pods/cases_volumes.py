"""Volumes: what containers find in them, and that no data is lost."""
import re

from space import IMAGE, Skip, container, equal

SLEEP = "exec sleep 1000"
# Ends when /e/crash appears, so that a test can have it restarted.
CRASHES = "until rm /e/crash 2>/dev/null; do sleep 0.2; done; exit 1"
EMPTY = {"name": "e", "emptyDir": {}}


def at(name, path=None, **fields):
    return {"name": name, "mountPath": path or f"/{name}", **fields}


def claim(s, name, node=0, annotations=None, **source):
    """A claim, bound to a new volume with this source on that node. Returns the pod's volume."""
    volume = f"{s.name}-{name}"
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [s.cluster.nodes[node]]}]}
    s.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": volume, "annotations": annotations}, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "manual",
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}, **source}})
    return claim_of_class(s, name, storageClassName="manual", volumeName=volume, volumeMode=source.get("volumeMode"))


def claim_of_class(s, name, **spec):
    s.create("persistentvolumeclaims", {"metadata": {"name": name}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}})
    return {"name": name, "persistentVolumeClaim": {"claimName": name}}


def pod_files(s, pod):
    """A function that runs a script on the pod's node, with its directory in $D."""
    found = s.get(f"pods/{pod}")
    node = s.cluster.nodes.index(found["spec"]["nodeName"])
    return lambda script: s.cluster.on_node(f"D=/var/lib/kubelet/pods/{found['metadata']['uid']}; {script}", node)


def crash(s, pod):
    """Has the container of CRASHES end, and waits until it runs again."""
    restarts = s.container_status(pod)["restartCount"]
    s.exec(pod, "touch /e/crash", check=False)
    s.wait(lambda: (status := s.container_status(pod))["restartCount"] > restarts and status["ready"], "the restart")


def case_subpath_files_survive_restart(s):
    s.create("configmaps", {"metadata": {"name": "c"}, "data": {"conf": "setting\n"}})
    data = claim(s, "data", hostPath={"path": f"/var/lib/{s.name}", "type": "DirectoryOrCreate"})
    mounts = [at("e"), at("data", "/db", subPath="db"), at("c", "/conf", subPath="conf")]
    s.pod("p", container(CRASHES, volumeMounts=mounts), volumes=[EMPTY, data, {"name": "c", "configMap": {"name": "c"}}],
          initContainers=[container("echo rows >/data/db; chmod 666 /data/db", "fill", volumeMounts=[at("data")])])
    s.wait_ready("p")
    crash(s, "p")
    equal(s.exec("p", "cat /db /conf; stat -c %a /db /conf"), "rows\nsetting\n666\n644\n")


def case_deleted_claim_spares_mounts_in_it(s):
    point, kept = f"/var/lib/kubelet/provisioned/{s.name}/point", f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir -p {point} {kept}; echo rows >{kept}/db; mount --bind {kept} {point}")
    removal = ("DELETE", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/volumes/{s.name}")  # as the controller manager asks
    if s.is_upstream:
        raise Skip("only our kubelet has such volumes")
    equal(s.api(*removal)[0], 500)
    equal(s.cluster.on_node(f"cat {kept}/db; umount {point}"), "rows\n")
    equal(s.api(*removal)[0], 200)


def case_failed_removal_shows_current_reason(s):
    if s.is_upstream:
        raise Skip("only our kubelet has such volumes")
    top, volume = f"/var/lib/kubelet/provisioned/{s.name}", f"/api/v1/persistentvolumes/{s.name}"

    def wait_for_reason():
        s.wait(lambda: "cannot be removed: Device or resource busy" in s.api.must("GET", volume), "the reason")

    s.cluster.on_node(f"mkdir -p {top}/point; mount -t tmpfs none {top}/point")
    notes = {"pv.kubernetes.io/provisioned-by": "keelson.io/node-directory",
             "volume.kubernetes.io/selected-node": s.cluster.nodes[0]}
    s.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": s.name, "annotations": notes}, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": top},
        "persistentVolumeReclaimPolicy": "Delete", "claimRef": {"namespace": s.name, "name": "gone", "uid": "gone"}}})
    wait_for_reason()
    s.api.must("PATCH", f"{volume}/status", {"status": {"message": "an earlier reason"}}, "application/merge-patch+json")
    wait_for_reason()
    s.cluster.on_node(f"umount {top}/point")
    s.wait(lambda: s.api("GET", volume)[0] == 404, "the removal")


def case_host_path_types(s):
    top, node = f"/var/lib/{s.name}", s.cluster.nodes[0]
    s.cluster.on_node(f"mkdir {top}; echo rows >{top}/old; chmod 600 {top}/old")

    def host(name, kind):
        return {"name": name, "hostPath": {"path": f"{top}/{name}", "type": kind}}

    s.pod("wrong", container(SLEEP, volumeMounts=[at("old")]), volumes=[host("old", "DirectoryOrCreate")], nodeName=node)
    shows = container("cat /old; stat -c '%a %F' /old /file /dir", volumeMounts=[at("old"), at("file"), at("dir")])
    volumes = [host("old", "FileOrCreate"), host("file", "FileOrCreate"), host("dir", "DirectoryOrCreate")]
    equal(s.output("p", shows, volumes=volumes, nodeName=node), "rows\n600 regular file\n644 regular empty file\n755 directory\n")
    s.wait_event("wrong", "FailedMount", f"hostPath type check failed: {top}/old is not a directory")


def case_fs_group_leaves_host_paths_alone(s):
    s.cluster.on_node(f"mkdir -m 777 /var/lib/{s.name}")
    volumes = [claim(s, "data", hostPath={"path": f"/var/lib/{s.name}"})]
    if not s.is_upstream:  # our kubelet makes the directories of the default class
        volumes.append(claim_of_class(s, "default"))
    for volume in volumes:
        shows = container("stat -c '%a %g' /data", volumeMounts=[at(volume["name"], "/data")])
        equal(s.output(volume["name"], shows, volumes=[volume], securityContext={"fsGroup": 999}), "777 0\n")


def case_fs_group_of_local_volume(s):
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir -p {top}/real/point {top}/other; cd {top}; ln -s real link; touch real/db other/db; "
                      "chmod 600 */db; ln -s ../other/db real/out; mount --bind other real/point")
    data = claim(s, "data", local={"path": f"{top}/link"})

    def modes(name, **context):
        shows = container("stat -c '%a %g' /data /data/db; chmod 600 /data/db", volumeMounts=[at("data")])
        text = s.output(name, shows, volumes=[data], securityContext=context)
        s.delete(f"pods/{name}")
        s.wait_gone(f"pods/{name}")
        return text

    equal(modes("first", fsGroup=7, fsGroupChangePolicy="OnRootMismatch"), "2775 7\n660 7\n")
    equal(modes("second", fsGroup=7, fsGroupChangePolicy="OnRootMismatch"), "2775 7\n600 7\n")
    equal(modes("third", fsGroup=7), "2775 7\n660 7\n")
    equal(s.cluster.on_node(f"stat -c '%a %g' {top}/other/db"), "600 0\n")


def own_volumes(s):
    """One of each type that lives and dies with its pod. Each has a file `key`, but the emptyDirs."""
    s.create("configmaps", {"metadata": {"name": "c"}, "data": {"key": "setting\n"}})
    s.create("secrets", {"metadata": {"name": "s"}, "stringData": {"key": "password\n"}})
    labels = {"items": [{"path": "key", "fieldRef": {"fieldPath": "metadata.labels"}}]}
    return [EMPTY, {"name": "m", "emptyDir": {"medium": "Memory"}}, {"name": "c", "configMap": {"name": "c"}},
            {"name": "s", "secret": {"secretName": "s"}}, {"name": "d", "downwardAPI": labels},
            {"name": "p", "projected": {"sources": [{"serviceAccountToken": {"path": "key"}}]}}]


def case_media_sizes_and_modes(s):
    volumes = [*own_volumes(s), *({"name": name, "emptyDir": {"medium": "Memory", "sizeLimit": limit}}
                                  for name, limit in (("small", "1Mi"), ("large", "1Gi")))]
    fields = {"volumeMounts": [at(volume["name"]) for volume in volumes], "resources": {"limits": {"memory": "64Mi"}}}
    script = "for v in m s d p small large; do echo $v $(stat -fc %T /$v) $(($(stat -fc '%b * %S' /$v) >> 20)); done"
    equal(s.output("sizes", container(script, **fields), volumes=volumes).splitlines(),
          ["m tmpfs 64", "s tmpfs 64", "d tmpfs 64", "p tmpfs 64", "small tmpfs 1", "large tmpfs 64"])
    modes = container("stat -Lc %a:%g /e /m /c /s /d /p /c/key /s/key /d/key /p/key | xargs", **fields)
    equal(s.output("plain", modes, volumes=volumes), "777:0 1777:0 777:0 1777:0 1777:0 1777:0 644:0 644:0 644:0 644:0\n")
    equal(s.output("group", modes, volumes=volumes, securityContext={"fsGroup": 7}),
          "2777:7 3777:7 2777:7 3777:7 3777:7 3777:7 644:7 644:7 644:7 640:7\n")


def case_items_modes_and_optional(s):
    s.create("secrets", {"metadata": {"name": "s"}, "stringData": {"a": "1", "b": "2", "c": "3"}})
    items = [{"key": "a", "path": "x/a"}, {"key": "b", "path": "b", "mode": 0o755}, {"key": "none", "path": "none"}]
    volumes = [{"name": "s", "secret": {"secretName": "s", "defaultMode": 0o400, "items": items, "optional": True}},
               {"name": "c", "configMap": {"name": "none", "optional": True}},
               {"name": "unused", "secret": {"secretName": "none"}}, EMPTY]
    script = "stat -Lc '%n %a' /s/b /s/x/a; ls /c /s | xargs; touch /s/w /relative/w 2>&1 | grep -c Read-only"
    shows = container(script, volumeMounts=[at("s"), at("c"), at("e", "relative", readOnly=True)])
    equal(s.output("p", shows, volumes=volumes), "/s/b 755\n/s/x/a 400\n/c: /s: b x\n2\n")


def case_new_subpath_has_mode_of_volume(s):
    shows = container("touch /part/x; stat -c %a /e/a /e/a/b", env=[{"name": "LAST", "value": "b"}],
                      volumeMounts=[at("e"), at("e", "/part", subPathExpr="a/$(LAST)")])
    equal(s.output("plain", shows, volumes=[EMPTY], securityContext={"runAsUser": 1000}), "777\n777\n")
    equal(s.output("group", shows, volumes=[EMPTY], securityContext={"runAsUser": 1000, "fsGroup": 7}), "2777\n2777\n")


def case_subpath_stays_in_volume(s):
    wrong = {"up": ("a/../b", "must not contain '..'"), "absolute": ("/a", "must not be an absolute path"),
             "link": ("link", "failed to prepare subPath")}
    for name, (path, _) in wrong.items():
        mounts = [at("e", subPathExpr="$(PART)")]
        s.pod(name, container(SLEEP, env=[{"name": "PART", "value": path}], volumeMounts=mounts), volumes=[EMPTY],
              initContainers=[container("ln -s .. /e/link", "links", volumeMounts=[at("e")])])
    for name, (_, text) in wrong.items():
        s.wait_event(name, "Failed", text)


def case_finished_pod_frees_its_volumes(s):
    volumes = own_volumes(s)
    mounts = [*(at(volume["name"]) for volume in volumes), at("e", "/part", subPath="part")]
    s.output("p", container("touch /e/key /m/key /part/key", volumeMounts=mounts), volumes=volumes)
    run = pod_files(s, "p")
    s.wait(lambda: not run("find $D -name key 2>&1 || true; grep $D /proc/mounts || true"), "the removal of the volumes")


def case_mounts_of_containers_are_not_emptied(s):
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet deletes through such a mount")
    s.need_privileged()
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir -p {top}/inner; echo rows >{top}/db; mount -t tmpfs none {top}/inner; echo more >{top}/inner/db")
    mounts = [at("e", mountPropagation="Bidirectional"), at("h", mountPropagation="Bidirectional")]
    s.pod("p", container(f"mkdir /e/point; mount -o rbind /h /e/point; {SLEEP}", volumeMounts=mounts,
                         securityContext={"privileged": True}),
          volumes=[EMPTY, {"name": "h", "hostPath": {"path": top}}], nodeName=s.cluster.nodes[0])
    run = pod_files(s, "p")
    s.wait(lambda: run("cat $D/volumes/*/e/point/inner/db 2>&1 || true") == "more\n", "the propagation to the node")
    s.delete("pods/p")
    s.wait(lambda: not run("ls -d $D 2>/dev/null || true"), "the removal of the pod's directory")
    equal(run(f"cat {top}/db {top}/inner/db"), "rows\nmore\n")


def case_annotating_refreshes_volumes(s):
    """Without a trigger the refresh would come after a minute; four of these would outlast the wait."""
    s.pod("p", container(SLEEP, volumeMounts=[at("c"), at("d")]), volumes=own_volumes(s))
    s.wait_ready("p")

    def follows():
        value = f"v{len(seen)}"
        s.patch("configmaps/c", {"data": {"key": value}})
        s.patch("pods/p", {"metadata": {"labels": {"l": value}}})
        if s.exec("p", "cat /c/key /d/key") == f'{value}l="{value}"':
            seen.append(value)
        return len(seen) == 4

    seen = []
    s.wait(follows, "four refreshes")


def case_unsupported_volumes_are_refused(s):
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet has these types")
    rbd = {"rbd": {"monitors": ["127.0.0.1"], "image": "a"}}
    sources = {"rbd": (rbd, "volumes of type rbd are not supported"),
               "git": ({"gitRepo": {"repository": "none"}}, "volumes of type gitRepo are not supported"),
               "tape": ({"emptyDir": {"medium": "Tape"}}, 'storage medium "Tape" is not supported'),
               "huge": ({"emptyDir": {"medium": "HugePages"}}, "there is no resource request for huge pages"),
               "nfs": ({**claim(s, "n", nfs={"server": "127.0.0.1", "path": "/"}, mountOptions=["nfsvers=9"]), "name": "v"},
                       f'MountVolume.SetUp failed for volume "{s.name}-n" : mount: '),
               "option": ({"nfs": {"server": "--help", "path": "/"}}, "is not a server's name"),
               "claimed": (claim(s, "v", **rbd), "has a type that this kubelet does not support")}
    for name, (source, _) in sources.items():
        s.pod(name, container(SLEEP, volumeMounts=[at("v")]), volumes=[{"name": "v", **source}])
    for name, (_, text) in sources.items():
        s.wait_event(name, "FailedMount", text)
        equal(s.status(name)["phase"], "Pending")


def case_mount_options_of_local_volume(s):
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir {top}; echo rows >{top}/db")
    data = claim(s, "data", local={"path": top}, mountOptions=["ro,noexec", "discard"])
    s.pod("p", container(SLEEP, volumeMounts=[at("data")]), volumes=[data])
    s.wait_ready("p")
    run = pod_files(s, "p")
    equal(run("grep $D/volumes/kubernetes.io~local-volume /proc/mounts | grep -o ro,noexec"), "ro,noexec\n")
    if not s.is_upstream:  # there it depends on the runtime
        assert "Read-only" in s.exec("p", "touch /data/db", check=False)
        for option in "noexec", "discard":
            s.wait_event("p", "MountOptionNotEnforced", option)
    s.delete("pods/p")
    s.wait(lambda: not run("ls -d $D 2>/dev/null || true"), "the removal of the pod's directory")
    equal(run(f"cat {top}/db"), "rows\n")


def case_local_device(s):
    """A loop device over a new file is formatted once, and never as another type."""
    file = f"/var/lib/{s.name}.img"
    device = s.cluster.on_node(f"truncate -s 16M {file}; losetup --find --show {file}", check=False).strip()
    if not re.fullmatch(r"/dev/loop\d+", device):
        raise Skip(f"no loop device: {device}")
    try:
        data = claim(s, "data", local={"path": device, "fsType": "ext3"}, mountOptions=["noatime"])
        script = "mkdir /data/d; echo kept >/data/d/f; stat -c %g /data; grep -o ' /data ext3 rw,noatime' /proc/mounts"
        equal(s.output("first", container(script, volumeMounts=[at("data")]), volumes=[data], securityContext={"fsGroup": 7}),
              "7\n /data ext3 rw,noatime\n")
        s.wait(lambda: f"{device} " not in s.cluster.on_node("cat /proc/mounts"), "the unmount")
        other = claim(s, "other", local={"path": device, "fsType": "minix"})
        s.pod("other", container("true", volumeMounts=[at("other")]), volumes=[other])
        s.wait_event("other", "FailedMount", "MountDevice")
        s.delete("pods/other")
        equal(s.output("second", container("cat /data/f", volumeMounts=[at("data", subPath="d")]), volumes=[data]), "kept\n")
        s.wait(lambda: f"{device} " not in s.cluster.on_node("cat /proc/mounts"), "the second unmount")
    finally:
        s.cluster.on_node(f"losetup --detach {device}; rm {file}")


def case_mount_options_annotation_is_refused(s):
    """Only types that this kubelet does not mount may have it."""
    for source in ({"hostPath": {"path": "/v"}}, {"local": {"path": "/v"}}, {"csi": {"driver": "d.test", "volumeHandle": "v"}}):
        try:
            claim(s, "v", annotations={"volume.beta.kubernetes.io/mount-options": "ro"}, **source)
        except AssertionError as refusal:
            assert "Forbidden: may not specify mount options for this volume type" in str(refusal), refusal
        else:
            raise AssertionError(f"{source} was accepted")


def case_group_of_volume(s):
    """Also for the next run of the container. A volume that no container uses adds none."""
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir {top}; echo rows >{top}/db; chgrp 4321 {top}/db; chmod 640 {top}/db")
    groups = {"data": "+04321", "twice": "77", "wrong": "staff", "unused": "99"}
    volumes = [claim(s, name, annotations={"pv.beta.kubernetes.io/gid": group}, hostPath={"path": top})
               for name, group in groups.items()]
    s.pod("p", container(CRASHES, volumeMounts=[at("e"), at("data"), at("twice"), at("wrong")]), volumes=[EMPTY, *volumes],
          securityContext={"runAsUser": 5, "runAsGroup": 6, "supplementalGroups": [77]})
    s.wait_ready("p")
    equal(s.exec("p", "id -G; cat /data/db"), "6 77 4321\nrows\n")
    crash(s, "p")
    equal(s.exec("p", "id -G"), "6 77 4321\n")
    if not s.is_upstream:  # it says nothing
        s.wait_event("p", "InvalidVolumeGroup", f"{s.name}-wrong")


def case_ephemeral_container_gets_device(s):
    """The device has a number for local use and no driver: the container only looks at it."""
    device = f"/var/lib/{s.name}"
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet opens the device")
    if s.cluster.on_node(f"mknod {device} b 240 9 2>/dev/null || echo no"):
        raise Skip("device files cannot be created")
    s.pod("p", container(SLEEP), volumes=[claim(s, "disk", local={"path": device}, volumeMode="Block")])
    s.wait_ready("p")
    s.patch("pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [
        container("stat -c '%F %t:%T' /dev/disk", "debug", volumeDevices=[{"name": "disk", "devicePath": "/dev/disk"}])]}})
    s.wait(lambda: "terminated" in s.container_status("p", "debug").get("state", {}), "the ephemeral container")
    equal(s.logs("p", "debug"), "block special file f0:9\n")


def case_ephemeral_container_gets_unused_volume(s):
    s.pod("p", container(SLEEP), volumes=own_volumes(s))
    s.wait_ready("p")
    s.patch("pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [
        {"name": "debug", "image": IMAGE, "command": ["cat", "/s/key"], "volumeMounts": [at("s")]}]}})
    s.wait(lambda: "terminated" in s.container_status("p", "debug").get("state", {}), "the ephemeral container")
    equal(s.logs("p", "debug"), "password\n")


def case_unused_volume_keeps_its_group(s):
    """Until an ephemeral container uses it."""
    folder = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir {folder}")
    s.pod("p", container(SLEEP), volumes=[claim(s, "data", local={"path": folder})], securityContext={"fsGroup": 77})
    s.wait_ready("p")
    equal(s.cluster.on_node(f"stat -c %g {folder}").strip(), "0")
    s.patch("pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [
        {"name": "debug", "image": IMAGE, "command": ["true"], "volumeMounts": [at("data")]}]}})
    s.wait(lambda: "terminated" in s.container_status("p", "debug").get("state", {}), "the ephemeral container")
    equal(s.cluster.on_node(f"stat -c %g {folder}").strip(), "77")


def case_node_asks_for_attachments(s):
    node = s.cluster.kubectl("get", "node", s.cluster.nodes[0], "-o", "jsonpath={.metadata.annotations}")
    assert '"volumes.kubernetes.io/controller-managed-attach-detach":"true"' in node, node


def case_volume_for_one_pod(s):
    """Pods that name their node pass the scheduler by. The first one ignores SIGTERM, and is deleted by force."""
    once = {"accessModes": ["ReadWriteOncePod"]}
    s.cluster.on_node(f"mkdir /var/lib/{s.name}")
    claim(s, "volume", local={"path": f"/var/lib/{s.name}"}, claimRef={"namespace": s.name, "name": "data"}, **once)
    data = claim_of_class(s, "data", storageClassName="manual", volumeName=f"{s.name}-volume", **once)
    where = {"volumes": [data], "nodeName": s.cluster.nodes[0]}
    s.pod("first", container("while :; do echo first >>/data/log; sleep 0.2; done", volumeMounts=[at("data")]), **where,
          terminationGracePeriodSeconds=10)
    s.wait_ready("first")
    s.pod("second", container("echo second >>/data/log; sleep 1; uniq /data/log", volumeMounts=[at("data")]), **where,
          restartPolicy="Never")
    s.wait_event("second", "FailedMount", "ReadWriteOncePod access mode and is already in use by another pod")
    s.delete("pods/first", gracePeriodSeconds=0)
    s.wait_phase("second", "Succeeded")
    equal(s.logs("second"), "first\nsecond\n")


def case_read_only_volumes_stay_as_they_are(s):
    top = f"/var/lib/{s.name}"
    s.cluster.on_node(f"mkdir -p -m 755 {top}/option {top}/claim; touch {top}/option/f; chmod 600 {top}/option/f")
    option = claim(s, "option", local={"path": f"{top}/option"}, mountOptions=["ro"])
    claimed = claim(s, "claim", local={"path": f"{top}/claim"})
    claimed["persistentVolumeClaim"]["readOnly"] = True
    s.pod("part", container(SLEEP, volumeMounts=[at("claim", subPath="new")]), volumes=[claimed])
    s.output("group", container("true", volumeMounts=[at("option")]), volumes=[option], securityContext={"fsGroup": 9})
    s.wait(lambda: s.container_status("part").get("state", {}).get("waiting", {}).get("reason") == "CreateContainerConfigError",
           "the refusal")
    s.wait_event("part", "Failed", "subPath")
    equal(s.cluster.on_node(f"cd {top}; stat -c '%n %a %g' * */*"), "claim 755 0\noption 755 0\noption/f 600 0\n")
