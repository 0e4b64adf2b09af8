"""securityContext and the other fields that confine a pod, as its processes see them."""
import base64
import json
import os

from space import IMAGE_OF_NAME, IMAGE_OF_USER, Skip, alone, container, equal

NO_MKDIR = {"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]}
MASKED = ("/proc/asound /proc/acpi /proc/kcore /proc/keys /proc/latency_stats /proc/timer_list /proc/timer_stats "
          "/proc/sched_debug /proc/scsi /sys/firmware /sys/devices/virtual/powercap").split()
READ_ONLY = "/proc/bus /proc/fs /proc/irq /proc/sys /proc/sysrq-trigger".split()
APPARMOR = "container.apparmor.security.beta.kubernetes.io/c"
MOUNTS = "awk '{print $5, substr($6, 1, 2)}' /proc/self/mountinfo"
IDS = "echo $(id -u 2>/dev/null):$(id -g 2>/dev/null)"  # busybox dislikes the line that CRI-O adds to /etc/passwd


def status(field, pid="self"):
    """A command that prints a field of a process' status."""
    return f"awk '/^{field}:/ {{$1=\"\"; print}}' /proc/{pid}/status"


def confined(script, name, image=None, **context):
    return container(script, name, securityContext=context, **({"image": image} if image else {}))


def outputs(s, pod, *containers, **spec):
    """Runs the containers to their end; returns what each printed, by name."""
    s.pod(pod, *containers, restartPolicy="Never", **spec)
    s.wait_phase(pod, "Succeeded", "Failed")
    return {one["name"]: s.logs(pod, one["name"]).strip() for one in containers}


def refusal(s, pod, name="c"):
    """Waits until the kubelet has refused to create the container, which has never run; returns the reason and the message."""
    def waiting():
        found = s.container_status(pod, name).get("state", {}).get("waiting", {})
        return "Error" in found.get("reason", "") and found

    found = s.wait(waiting, f"the refusal of {name}")
    s.wait_event(pod, "Failed")
    equal(s.container_status(pod, name).get("containerID"), None)
    return found["reason"], found["message"]


def assert_never_ran(s, pod):
    equal((s.status(pod)["phase"], s.container_status(pod).get("containerID")), ("Pending", None))


def node_status(s):
    return json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}"))["status"]


def case_users_and_groups(s):
    equal(outputs(s, "image", confined(IDS, "root"), confined(IDS, "number", IMAGE_OF_USER), confined(IDS, "name", IMAGE_OF_NAME),
                  confined(IDS, "zero", IMAGE_OF_USER, runAsUser=0), confined(IDS, "group", runAsGroup=3000),
                  confined(IDS, "group-number", IMAGE_OF_USER, runAsGroup=3000),
                  confined(IDS, "group-zero", IMAGE_OF_NAME, runAsGroup=0)),
          {"root": "0:0", "number": "1234:0", "name": "65534:65534", "zero": "0:0", "group": "0:3000",
           "group-number": "1234:3000", "group-zero": "65534:0"})
    equal(outputs(s, "pod", confined(IDS, "inherits"), confined(IDS, "own", runAsUser=0, runAsGroup=0),
                  securityContext={"runAsUser": 7, "runAsGroup": 8}), {"inherits": "7:8", "own": "0:0"})


def case_group_of_pod_alone(s):
    s.pod("p", confined(IDS, "c", IMAGE_OF_USER), restartPolicy="Never", securityContext={"runAsGroup": 8})
    if s.is_upstream:  # it gives the sandbox a group without a user
        s.wait_event("p", "FailedCreatePodSandBox", "without user")
    else:
        s.wait_phase("p", "Succeeded")
        equal(s.logs("p"), "1234:8\n")


def case_supplemental_groups(s):
    """The image's /etc/group puts nobody into the group 777."""
    seen = s.output("p", confined("id -G", "c", IMAGE_OF_NAME), securityContext={"fsGroup": 5, "supplementalGroups": [0, 6]})
    equal(set(seen.split()), {"65534", "777", "5", "0", "6"})


def case_strict_supplemental_groups(s):
    """Applied or refused."""
    s.pod("p", confined("id -G", "c", IMAGE_OF_NAME), restartPolicy="Never",
          securityContext={"supplementalGroups": [6], "supplementalGroupsPolicy": "Strict"})
    s.wait(lambda: s.status("p")["phase"] == "Succeeded" or any("Strict" in e["message"] for e in s.events("p")), "an outcome")
    if s.status("p")["phase"] == "Succeeded":
        equal(set(s.logs("p").split()), {"65534", "6"})
        user = s.container_status("p")["user"]["linux"]
        equal((user["uid"], user["gid"], set(user["supplementalGroups"])), (65534, 65534, {65534, 6}))
        equal(s.node_status["features"], {"supplementalGroupsPolicy": True})
    else:
        equal(s.wait_phase("p", "Failed")["reason"], "SupplementalGroupsPolicyNotSupported")


def case_run_as_non_root(s):
    uid = s.pod("p", confined(IDS, "root"), confined(IDS, "zero", IMAGE_OF_USER, runAsUser=0), confined(IDS, "name", IMAGE_OF_NAME),
                confined(IDS, "number", IMAGE_OF_USER), confined(IDS, "exempt", runAsNonRoot=False),
                restartPolicy="Never", securityContext={"runAsNonRoot": True})["metadata"]["uid"]
    for name, why in (("root", "container has runAsNonRoot and image will run as root"),
                      ("zero", "container's runAsUser breaks non-root policy"),
                      ("name", "container has runAsNonRoot and image has non-numeric user (nobody), "
                               "cannot verify user is non-root")):
        equal(refusal(s, "p", name), ("CreateContainerConfigError", f'{why} (pod: "p_{s.name}({uid})", container: {name})'))
    s.wait(lambda: all("terminated" in s.container_status("p", name)["state"] for name in ("number", "exempt")), "the others")
    equal((s.logs("p", "number"), s.logs("p", "exempt")), ("1234:0\n", "0:0\n"))


def case_capabilities_and_privileges(s):
    caps, escalates, writes = status("CapEff"), status("NoNewPrivs"), "touch /x 2>/dev/null && echo yes || echo no"
    seen = outputs(s, "p", confined(caps, "none", capabilities={"drop": ["ALL"]}),
                   confined(caps, "one", capabilities={"drop": ["ALL"], "add": ["NET_ADMIN"]}),
                   confined(caps, "default"), confined(caps, "less", capabilities={"drop": ["CHOWN"]}),
                   confined(escalates, "escalates"), confined(escalates, "stays", allowPrivilegeEscalation=False),
                   confined(writes, "writes"), confined(writes, "reads", readOnlyRootFilesystem=True))
    default = int(seen.pop("default"), 16)
    equal((default & 1, default & 1 << 21), (1, 0))  # CHOWN, but not SYS_ADMIN
    equal(seen, {"none": f"{0:016x}", "one": f"{1 << 12:016x}", "less": f"{default - 1:016x}",
                 "escalates": "0", "stays": "1", "writes": "yes", "reads": "no"})


def case_masked_paths(s):
    seen = dict(line.split() for line in s.output("p", confined(MOUNTS, "c", procMount="Default")).splitlines())
    masked = MASKED + ["/proc/interrupts"] * (not s.is_upstream)  # Kubernetes masks it from 1.32.9 on.
    equal([path for path in masked if os.path.exists(path) and path not in seen], [])
    equal([path for path in READ_ONLY if os.path.exists(path) and seen.get(path) != "ro"], [])


def case_privileged(s):
    s.need_privileged()
    text = s.output("p", confined(f"{MOUNTS}; mount -t tmpfs none /tmp", "c", privileged=True))
    equal([line for line in text.splitlines() if line.split()[0] in MASKED + READ_ONLY], [])


def case_seccomp(s):
    if "Seccomp:\t0" not in s.cluster.on_node("cat /proc/self/status"):
        raise Skip("the node itself runs under a seccomp filter")
    mode, default = status("Seccomp"), {"type": "RuntimeDefault"}
    equal(outputs(s, "own", confined(mode, "unset"), confined(mode, "default", seccompProfile=default),
                  confined(status("Seccomp", 1), "sandbox"), shareProcessNamespace=True),
          {"unset": "0", "default": "2", "sandbox": "2"})
    equal(outputs(s, "pod", confined(mode, "inherits"), confined(mode, "unconfined", seccompProfile={"type": "Unconfined"}),
                  securityContext={"seccompProfile": default}), {"inherits": "2", "unconfined": "0"})


def case_seccomp_profile_of_node(s):
    def under(profile):
        return confined("mkdir /tmp/x 2>/dev/null || echo confined", "c",
                        seccompProfile={"type": "Localhost", "localhostProfile": profile})

    s.cluster.on_node(f"cd /var/lib/kubelet; mkdir -p seccomp/a; echo '{json.dumps(NO_MKDIR)}' >seccomp/a/no-mkdir.json")
    s.pod("missing", under("a/missing.json"))
    equal(s.output("p", under("a/no-mkdir.json"), nodeName=s.cluster.nodes[0]), "confined\n")
    reason, message = refusal(s, "missing")
    equal((reason, "/var/lib/kubelet/seccomp/a/missing.json" in message), ("CreateContainerError", True))


def case_apparmor(s):
    label, missing = "cat /proc/self/attr/current || true", {"type": "Localhost", "localhostProfile": "no-such-profile"}
    s.pod("container", confined(label, "c", appArmorProfile=missing))
    s.pod("pod", confined(label, "c"), securityContext={"appArmorProfile": missing})
    s.pod("annotation", confined(label, "c"), metadata={"annotations": {APPARMOR: "localhost/no-such-profile"}})
    s.pod("default", confined(label, "c", appArmorProfile={"type": "RuntimeDefault"}), restartPolicy="Never")
    unconfined = s.output("unconfined", confined(label, "c", appArmorProfile={"type": "Unconfined"}))
    if s.cluster.on_node("ls -d /sys/kernel/security/apparmor 2>/dev/null || true"):
        s.wait_phase("default", "Succeeded")
        equal((unconfined.strip(), "(enforce)" in s.logs("default")), ("unconfined", True))
        for pod in ("container", "pod", "annotation"):
            s.wait_event(pod, "Failed", "no-such-profile")
        return
    why = "Cannot enforce AppArmor: AppArmor is not enabled on the host"
    for pod in ("container", "pod", "annotation", "default"):
        seen = s.wait_phase(pod, "Failed")
        equal((seen["reason"], seen["message"]), ("AppArmor", f"Pod was rejected: {why}"))
        s.wait_event(pod, "AppArmor", why)


def case_selinux_options(s):
    options = {"type": "spc_t", "level": "s0:c1,c2"}
    label = s.output("p", confined("cat /proc/self/attr/current || true", "c"), securityContext={"seLinuxOptions": options})
    if os.path.exists("/sys/fs/selinux/enforce"):
        equal(label.strip("\0\n").split(":", 2)[2], "spc_t:s0:c1,c2")
    elif not s.is_upstream:
        s.wait_event("p", "SELinuxNotEnabled")


def case_sysctls(s):
    sysctls = [{"name": "kernel.shm_rmid_forced", "value": "1"}, {"name": "net/ipv4/ip_local_port_range", "value": "2000 3000"}]
    seen = s.output("p", container("cat /proc/sys/kernel/shm_rmid_forced /proc/sys/net/ipv4/ip_local_port_range"),
                    securityContext={"sysctls": sysctls})
    equal(seen.split(), ["1", "2000", "3000"])


def case_host_namespaces(s):
    script = "for kind in net pid ipc; do readlink /proc/self/ns/$kind; done"
    node = set(s.cluster.on_node(script).split())
    for name, field, shared in (("own", "shareProcessNamespace", []), ("net", "hostNetwork", ["net"]), ("pid", "hostPID", ["pid"]),
                                ("ipc", "hostIPC", ["ipc"])):
        seen = s.output(name, container(script), nodeName=s.cluster.nodes[0], **{field: True})
        equal([link[:3] for link in node & set(seen.split())], shared)


def case_runtime_class(s):
    for name, handler in (("known", s.handler), ("unknown", "no-such-handler")):
        s.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": f"{s.name}-{name}"},
                 "handler": handler})
    s.pod("unknown", container("true"), runtimeClassName=f"{s.name}-unknown")
    s.pod("deleted", container("true"), runtimeClassName=f"{s.name}-known", schedulingGates=[{"name": "later"}])
    equal(s.output("known", container("echo ran"), runtimeClassName=f"{s.name}-known"), "ran\n")
    s.wait_event("unknown", "FailedCreatePodSandBox", "no-such-handler")
    s.kubectl("delete", "runtimeclass", f"{s.name}-known", f"{s.name}-unknown")
    s.patch("pods/deleted", {"spec": {"schedulingGates": None}})
    s.wait_event("deleted", "FailedCreatePodSandBox", f'runtimeclass.node.k8s.io "{s.name}-known" not found')
    for pod in ("unknown", "deleted"):
        assert_never_ran(s, pod)


def case_recursive_read_only(s):
    def writer(mode):
        return container("touch /h/below/x 2>/dev/null && echo written || echo refused", mode.lower(),
                         volumeMounts=[{"name": "h", "mountPath": "/h", "readOnly": True, "recursiveReadOnly": mode}])

    def outcome(name):
        s.wait(lambda: "terminated" in s.container_status("p", name).get("state", {}), name)
        return s.logs("p", name).strip(), s.container_status("p", name)["volumeMounts"][0]["recursiveReadOnly"]

    s.cluster.on_node(f"mkdir -p /run/{s.name}/below; mount -t tmpfs none /run/{s.name}/below")
    s.pod("p", *map(writer, ("Disabled", "IfPossible", "Enabled")), restartPolicy="Never", nodeName=s.cluster.nodes[0],
          automountServiceAccountToken=False, volumes=[{"name": "h", "hostPath": {"path": f"/run/{s.name}"}}])
    plain = "refused" if s.runtime == "docker" else "written"  # Docker 25 and later make every read-only mount recursive
    equal(outcome("disabled"), (plain, "Disabled"))
    if any(not h.get("name") and h["features"]["recursiveReadOnlyMounts"] for h in node_status(s).get("runtimeHandlers", [])):
        equal([outcome("ifpossible"), outcome("enabled")], [("refused", "Enabled")] * 2)
    else:
        equal(outcome("ifpossible"), (plain, "Disabled"))
        equal(refusal(s, "p", "enabled"), ("CreateContainerConfigError", "failed to resolve recursive read-only mode: volume \"h\" "
                                           "requested recursive read-only mode, but it is not supported by the runtime"))


def case_texts_are_not_cut_at_nul(s):
    """Cut there, each of these would run."""
    def mounting(**source):
        return container("true", volumeMounts=[{"name": "v", "mountPath": "/v"}]), {"volumes": [{"name": "v", **source}]}

    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": s.name}
    s.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": s.name}, "spec": {
        **claim, "capacity": {"storage": "1"}, "hostPath": {"path": "/run\0/x"}}})
    s.create("persistentvolumeclaims", {"metadata": {"name": "v"}, "spec": {**claim, "resources": {"requests": {"storage": "1"}}}})
    s.create("secrets", {"metadata": {"name": "v"}, "data": {"A": base64.b64encode(b"a\0b").decode()}})
    pods = {
        "host-path": mounting(hostPath={"path": "/run/..\0"}),
        "claim": mounting(persistentVolumeClaim={"claimName": "v"}),
        "image": ({**container("true"), "image": f"{IMAGE_OF_USER}\0x"}, {}),
        "command": (container("true\0; false"), {}),
        "working-dir": (container("true", workingDir="/tmp\0/x"), {}),
        "secret": (container("true", envFrom=[{"secretRef": {"name": "v"}}]), {}),
    }
    for name, (one, spec) in pods.items():
        s.pod(name, one, restartPolicy="Never", **spec)
    equal(s.output("annotation", container("echo ran"), metadata={"annotations": {"a": "a\0b"}}), "ran\n")
    for name in list(pods)[:3] if s.is_upstream else pods:  # it leaves the rest to the OCI runtime, and crun cuts them
        s.wait(lambda: any(e["reason"] == "Failed" if s.is_upstream else "NUL byte" in e["message"] for e in s.events(name)),
               f"the refusal of {name}")
        equal(s.container_status(name).get("state", {}).get("terminated", {}).get("reason") == "Completed", False)
    s.api.must("DELETE", f"/api/v1/persistentvolumes/{s.name}")


def case_labels_do_not_steer_the_kubelet(s):
    """By these labels the kubelet tells whose sandbox it is; it removes those that are nobody's."""
    s.pod("p", container("sleep 1000"), metadata={"labels": {"io.kubernetes.pod.uid": "other", "io.kubernetes.pod.name": "other"}})
    s.wait_ready("p")
    before = s.container_status("p")["containerID"]
    equal(s.output("later", container("sleep 3"), nodeName=s.get("pods/p")["spec"]["nodeName"]), "")
    equal((s.container_status("p")["containerID"], s.exec("p", "echo alive")), (before, "alive\n"))


@alone
def case_filters_survive_a_restart(s):
    """Of the kubelet and then of the container: the sandbox's handler is known again without its RuntimeClass."""
    s.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": s.name}, "handler": s.handler})
    mounts = [{"name": "v", "mountPath": "/v"},
              {"name": "v", "mountPath": "/ro", "readOnly": True, "recursiveReadOnly": "IfPossible"}]
    s.pod("p", {**confined(f"{status('Seccomp')}; until rm /v/end 2>/dev/null; do sleep 0.2; done", "c",
                           seccompProfile={"type": "RuntimeDefault"}), "volumeMounts": mounts},
          runtimeClassName=s.name, nodeName=s.cluster.nodes[0], volumes=[{"name": "v", "emptyDir": {}}])
    s.wait_ready("p")
    before = s.container_status("p")["volumeMounts"]
    if not s.is_upstream:  # it looks the class up for each container
        s.kubectl("delete", "runtimeclass", s.name)
    s.cluster.restart("kubelet")
    s.cluster.on_node(f"find /var/lib/kubelet/pods/{s.get('pods/p')['metadata']['uid']} -type d -name v -exec touch {{}}/end ';'")
    s.wait(lambda: s.container_status("p")["restartCount"] == 1 and s.container_status("p")["ready"], "the restart")
    s.wait(lambda: s.logs("p").strip() == "2", "the filter")
    equal(s.container_status("p")["volumeMounts"], before)
