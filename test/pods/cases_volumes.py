"""Volumes: what containers find in them, and that no data is lost."""
from space import Skip, container, equal

SLEEP = "exec sleep 1000"
# Ends when /e/crash appears, so that a test can have it restarted.
CRASHES = "until rm /e/crash 2>/dev/null; do sleep 0.2; done; exit 1"
EMPTY = {"name": "e", "emptyDir": {}}


def at(name, path=None, **fields):
    return {"name": name, "mountPath": path or f"/{name}", **fields}


def claim(s, name, **source):
    """A claim, bound to a new volume with this source on the first node. Returns the pod's volume."""
    volume = f"{s.name}-{name}"
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [s.cluster.nodes[0]]}]}
    s.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": volume}, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "manual",
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}, **source}})
    return claim_of_class(s, name, storageClassName="manual", volumeName=volume)


def claim_of_class(s, name, **spec):
    s.create("persistentvolumeclaims", {"metadata": {"name": name}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}})
    return {"name": name, "persistentVolumeClaim": {"claimName": name}}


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


def case_fs_group_leaves_default_class_alone(s):
    spec = {"volumes": [claim_of_class(s, "data")], "securityContext": {"runAsUser": 999, "fsGroup": 999}}
    s.output("first", container("mkdir -m 700 /data/db", volumeMounts=[at("data")]), **spec)
    s.delete("pods/first")
    s.wait_gone("pods/first")
    equal(s.output("second", container("stat -c %a /data/db", volumeMounts=[at("data")]), **spec), "700\n")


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
