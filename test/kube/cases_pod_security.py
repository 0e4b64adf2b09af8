"""Pod Security admission. pod_security.txt holds the answers of Kubernetes 1.32.3; with --real, RECORD=1 writes it again."""
import json
import os
import pathlib

from access import Client, expect_none, minor_version
from cases_api import expect
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

RECORDED = pathlib.Path(__file__).with_name("pod_security.txt")
PREFIX = "pod-security.kubernetes.io/"
# Each version that changed a check, and the one before it.
VERSIONS = (*(f"v1.{minor}" for minor in (0, 7, 8, 18, 19, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32)), "latest", "v1.99")
SAFE = {"allowPrivilegeEscalation": False, "runAsNonRoot": True, "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"}}
APPARMOR = "container.apparmor.security.beta.kubernetes.io/"
UNCONFINED = {"type": "Unconfined"}


def pod(*contexts, notes=None, ports=(), **spec):
    """A container for each security context; a second one is an init container."""
    boxes = [{"name": f"c{i}", "image": "i", "securityContext": context} for i, context in enumerate(contexts)]
    for box, numbers in zip(boxes, ports):
        box["ports"] = [{"containerPort": n, "hostPort": n} for n in numbers]
    return {"metadata": {"name": "p", "annotations": notes}, "spec": {"containers": boxes[:1], "initContainers": boxes[1:], **spec}}


def safe(**changes):
    return {**SAFE, **changes}


PODS = {
    "safe": pod(safe(appArmorProfile={"type": "Localhost", "localhostProfile": "p"}, seLinuxOptions={"type": "container_t"},
                     capabilities={"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}), volumes=[{"name": "v", "emptyDir": {}}]),
    "plain": pod({}, {}),
    "set by the pod": pod(safe(runAsNonRoot=None, seccompProfile=None),
                          securityContext={"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}),
    "apparmor": pod(safe(appArmorProfile={"type": "RuntimeDefault"}), securityContext={"appArmorProfile": UNCONFINED}),
    "apparmor annotations": pod(*[safe(appArmorProfile=UNCONFINED)] * 2, notes={f"{APPARMOR}c{i}": "unconfined" for i in (0, 1)}),
    "capabilities": pod(safe(capabilities={"add": ["SYS_TIME", "CHOWN", "NET_ADMIN"]}),
                        safe(capabilities={"drop": ["ALL"], "add": ["SYS_TIME"]})),
    "host": pod(SAFE, hostNetwork=True, hostPID=True, hostIPC=True),
    "ports": pod(SAFE, SAFE, ports=((80, 443), (80,))),
    "volumes": pod(SAFE, volumes=[{"name": "b", "nfs": {"server": "s", "path": "/"}}, {"name": "a", "hostPath": {"path": "/"}}]),
    "privileged": pod(safe(privileged=True, allowPrivilegeEscalation=True)),
    "selinux": pod(safe(seLinuxOptions={"type": "spc_t", "role": "r"}), safe(seLinuxOptions={"type": "container_engine_t"}),
                   securityContext={"seLinuxOptions": {"user": "u"}}),
    "seccomp": pod(safe(seccompProfile=UNCONFINED), securityContext={"seccompProfile": UNCONFINED}),
    "seccomp annotations": pod(safe(seccompProfile=None), notes={
        "seccomp.security.alpha.kubernetes.io/pod": "unconfined", "container.seccomp.security.alpha.kubernetes.io/c0": "unconfined",
        "container.seccomp.security.alpha.kubernetes.io/other": "unconfined"}),
    "sysctls": pod(SAFE, securityContext={"sysctls": [{"name": name, "value": "1"} for name in (
        "net.ipv4.tcp_rmem", "net.ipv4.tcp_fin_timeout", "net.ipv4.ip_local_reserved_ports", "net.ipv4.tcp_syncookies")]}),
    "root": pod(safe(runAsNonRoot=False, runAsUser=0), securityContext={"runAsNonRoot": False, "runAsUser": 0}),
    "windows": pod({"runAsNonRoot": True}, os={"name": "windows"}),
    "host process": pod(SAFE, hostNetwork=True, securityContext={"windowsOptions": {"hostProcess": True}}),
}


def labels(**modes):
    return {"metadata": {"labels": {PREFIX + mode.replace("_", "-"): value for mode, value in modes.items()}}}


def make_namespace(api, name, **modes):
    api.must("POST", "/api/v1/namespaces", {"metadata": {"name": name, **labels(**modes)["metadata"]}})
    return f"/api/v1/namespaces/{name}"


def verdicts(api):
    """A line for each pod, level and version at which the answer changes."""
    policies = [(level, version) for level in ("baseline", "restricted") for version in VERSIONS]
    paths = [make_namespace(api, f"n{i}", enforce=level, enforce_version=version) for i, (level, version) in enumerate(policies)]
    for name, body in PODS.items():
        last = None
        for (level, version), path in zip(policies, paths):
            code, answer = api.call("POST", f"{path}/pods?dryRun=All", body)
            text = "allowed" if code == 201 else f"{code} " + answer["message"].removeprefix(
                f'pods "p" is forbidden: violates PodSecurity "{level}:{version}": ')
            if (level, text) != last:
                yield f"{name}, {level}:{version}: {text}\n"
            last = level, text


def case_upstream_pod_security_standards(server):
    api = Client(server)
    found = list(verdicts(api))
    if isinstance(server, UpstreamApiServer) and os.environ.get("RECORD") and minor_version(api) == 32:
        RECORDED.write_text("".join(found), "ascii")
    recorded = RECORDED.read_text("ascii").splitlines(keepends=True)
    expect_none([f"{'found' if line in found else 'expected'}: {line}" for line in sorted({*found} ^ {*recorded})])


def check_existing_pods(api):
    path, host = make_namespace(api, "old"), "host namespaces (hostPID=true)"
    for name, spec in (("a", {"hostPID": True}), ("b", {"hostPID": True}), ("c", {"hostIPC": True, "ports": [[80]]}), ("d", {})):
        api.must("POST", f"{path}/pods", {**pod({}, **spec), "metadata": {"name": name}})
    api.must("GET", f"{path}/pods")
    api.must("PATCH", path, labels(enforce="baseline"))
    expect(api.warnings == ['existing pods in namespace "old" violate the new PodSecurity enforce level "baseline:latest"',
                            "a (and 1 other pod): host namespaces", "c: host namespaces, hostPort"], api.warnings)
    api.must("PATCH", path, labels(warn="baseline"))
    expect(not api.warnings, api.warnings)
    wait_until(lambda: api.call("POST", f"{path}/pods?dryRun=All", PODS["host"])[0] == 403, STEP_S, "the new level")
    expect_none(api.wrong_answers(None, [
        ("PATCH", f"{path}/pods/a", {"metadata": {"labels": {"a": "b"}}, "spec": {"activeDeadlineSeconds": 9}}, 200, ""),
        ("PATCH", f"{path}/pods/a/status", {"status": {"message": "m"}}, 200, ""),
        ("PATCH", f"{path}/pods/a", {"spec": {"containers": [{"name": "c0", "image": "new", "securityContext": {}}]}}, 403, host),
        ("PATCH", f"{path}/pods/d/ephemeralcontainers", {"spec": {"ephemeralContainers": [
            {"name": "e", "image": "i", "securityContext": {"privileged": True}}]}}, 403, 'privileged (container "e"'),
        ("DELETE", f"{path}/pods/a", None, 200, ""),
        ("PATCH", path, labels(audit="strict"), 422,
         f'metadata.labels[{PREFIX}audit]: Invalid value: "strict": must be one of privileged, baseline, restricted'),
        *(("POST", "/api/v1/namespaces", {"metadata": {"name": "x", **labels(warn_version=version)["metadata"]}}, 422,
           'must be "latest" or "v1.x"') for version in ("1.30", "v1.030", "v1", "v2.0", "v1.99999999999999999999"))]))


def check_workloads(api):
    """Enforcing a level implies warnings about it."""
    make_namespace(api, "work", enforce="baseline", enforce_version="v1.30")
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod({}, hostPID=True)["spec"]}
    job = {"template": {"spec": {**template["spec"], "restartPolicy": "Never"}}}
    for root, resource, body in (
            *(("apis/apps/v1", resource, {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": template}})
              for resource in ("deployments", "replicasets", "daemonsets", "statefulsets")),
            ("api/v1", "replicationcontrollers", {"spec": {"template": template}}),
            ("api/v1", "podtemplates", {"template": template}),
            ("apis/batch/v1", "jobs", {"spec": job}),
            ("apis/batch/v1", "cronjobs", {"spec": {"schedule": "@daily", "jobTemplate": {"spec": job}}})):
        api.must("POST", f"/{root}/namespaces/work/{resource}", {"metadata": {"name": "w"}, **body})
        expect(api.warnings == ['would violate PodSecurity "baseline:v1.30": host namespaces (hostPID=true)'],
               (resource, api.warnings))
    api.must("POST", "/api/v1/namespaces/work/podtemplates",
             {"metadata": {"name": "noted"}, "template": pod({}, notes={f"{APPARMOR}c0": "unconfined"})})
    expect('would violate PodSecurity "baseline:v1.30": forbidden AppArmor profile (annotation must not set AppArmor profile type '
           f'to "{APPARMOR}c0="unconfined"")' in api.warnings, api.warnings)


def check_audit(api, log):
    def annotations():
        events = [json.loads(line) for line in log.read_text("utf-8").splitlines(keepends=True) if line.endswith("\n")]
        return [{key.removeprefix(PREFIX): value for key, value in event["annotations"].items() if key.startswith(PREFIX)}
                for event in events if event["objectRef"]["namespace"] == "audited"]

    path = make_namespace(api, "audited", audit="baseline", warn="baseline", warn_version="v1.25")
    api.must("POST", f"{path}/pods", pod({}, hostPID=True))
    expect(api.warnings == ['would violate PodSecurity "baseline:v1.25": host namespaces (hostPID=true)'], api.warnings)
    found = wait_until(annotations, STEP_S, "the audit event")
    expect(found == [{"audit-violations": 'would violate PodSecurity "baseline:latest": host namespaces (hostPID=true)',
                      "enforce-policy": "privileged:latest"}], found)


def case_upstream_pod_security_modes(server):
    policy, log = pathlib.Path(server.folder, "policy.json"), pathlib.Path(server.folder, "audit.log")
    policy.write_text(json.dumps({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
        {"level": "Metadata", "verbs": ["create"], "resources": [{"resources": ["pods"]}]}]}), "ascii")
    server.stop()
    server.flags += [f"--audit-policy-file={policy}", f"--audit-log-path={log}"]
    api = Client(server.start())
    check_existing_pods(api)
    check_workloads(api)
    check_audit(api, log)


def case_upstream134_pod_security_configuration(server):
    config = pathlib.Path(server.folder, "admission.json")
    config.write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [
        {"name": "PodSecurity", "configuration": {
            "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
            "defaults": {"enforce": "baseline", "warn": "baseline"}, "exemptions": {"namespaces": ["free"]}}}]}), "ascii")
    server.restart(f"--admission-control-config-file={config}")
    api = Client(server)
    ignored = 'namespace "free" is exempt from Pod Security, and the policy ({}) will be ignored'.format
    for modes, warnings in (
            ({}, []), ({"enforce": "baseline"}, []), ({"enforce": "privileged", "warn": "privileged"}, []),
            ({"enforce_version": "v1.30"}, [ignored("enforce=baseline:v1.30")]),
            ({"warn": "restricted", "audit": "baseline"}, [ignored("audit=baseline:latest, warn=restricted:latest")])):
        api.must("POST", "/api/v1/namespaces?dryRun=All", {"metadata": {"name": "free", **labels(**modes)["metadata"]}})
        expect(api.warnings == warnings, (modes, api.warnings))
    free, other = make_namespace(api, "free"), make_namespace(api, "other")
    expect_none(api.wrong_answers(None, [("POST", f"{free}/pods", PODS["host"], 201, ""),
                                         ("POST", f"{other}/pods", PODS["host"], 403, 'violates PodSecurity "baseline:latest"')]))
    api.must("PATCH", free, labels(enforce="restricted"))
    expect(api.warnings == [ignored("enforce=restricted:latest")], api.warnings)
