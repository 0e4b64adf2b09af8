"""The default roles and bindings. default_roles.txt holds those of Kubernetes 1.32.3, and default_roles_1.34.txt the
lines that differ in 1.34.3. With --real, RECORD=1 writes them again."""
import collections
import itertools
import os
import pathlib

from access import RBAC, Client, expect_none
from harness.upstream import UpstreamApiServer

RECORDED = pathlib.Path(__file__).with_name("default_roles.txt")
RECORDED_134 = RECORDED.with_name("default_roles_1.34.txt")
# What Keelson adds, and why.
ADDED = (
    # The API server serves metrics.k8s.io itself; elsewhere this role comes with metrics-server.
    "clusterroles system:usage-reader: aggregate-to-view true",
    "clusterroles system:usage-reader: metrics.k8s.io/nodes get list watch",
    "clusterroles system:usage-reader: metrics.k8s.io/pods get list watch",
    # The binder asks a kubelet to remove the directory of a released volume.
    "clusterroles system:controller:persistent-volume-binder: /nodes/proxy delete",
    # --approve-kubelet-serving-certificates
    "clusterroles system:controller:certificate-controller: "
    "certificates.k8s.io/signers[kubernetes.io/kubelet-serving] approve",
    # The load balancer controller reads the endpoints of services.
    "clusterroles system:controller:service-controller: discovery.k8s.io/endpointslices get list watch",
    # cloud-controller-manager may run with the kubeconfig of kube-controller-manager.
    "clusterroles system:kube-controller-manager: coordination.k8s.io/leases[cloud-controller-manager] get update",
    # kube-proxy enforces network policies.
    "clusterroles system:node-proxier: /namespaces list watch",
    "clusterroles system:node-proxier: /pods list watch",
    "clusterroles system:node-proxier: networking.k8s.io/networkpolicies list watch",
)


def facts_of(item):
    """(subject, value), whatever the order and grouping of the rules."""
    for key, value in item["metadata"]["labels"].items():
        if key != "kubernetes.io/bootstrapping":
            yield key.split("/")[1], value
    for selector in item.get("aggregationRule", {}).get("clusterRoleSelectors", []):
        yield from (("aggregates", f"{key}={value}") for key, value in selector["matchLabels"].items())
    for rule in [] if "aggregationRule" in item else item.get("rules") or []:
        names = [f"[{name}]" for name in rule.get("resourceNames", [])] or [""]
        targets = [f"{g}/{r}{n}" for g, r, n in itertools.product(rule.get("apiGroups", []), rule.get("resources", []), names)]
        yield from itertools.product(targets + [f"url:{url}" for url in rule.get("nonResourceURLs", [])], rule["verbs"])
    if "roleRef" in item:
        yield "role", f"{item['roleRef']['kind']}:{item['roleRef']['name']}"
        for who in item.get("subjects") or []:
            yield "subjects", f"{who['kind']}:{who.get('namespace', '')}/{who['name']}"


def facts(api):
    found = collections.defaultdict(set)
    for resource in ("clusterroles", "clusterrolebindings", "roles", "rolebindings"):
        for item in api.must("GET", f"{RBAC}/{resource}?labelSelector=kubernetes.io/bootstrapping=rbac-defaults")["items"]:
            name = "/".join(filter(None, (item["metadata"].get("namespace"), item["metadata"]["name"])))
            for subject, value in facts_of(item):
                found[f"{resource} {name}: {subject}"].add(value)
    return {" ".join([key, *sorted(values)]) for key, values in found.items()}


def differences(server):
    found, is_upstream = facts(Client(server)), isinstance(server, UpstreamApiServer)
    record, base = (RECORDED, set()) if server.version == "1.32" else (RECORDED_134, set(RECORDED.read_text("ascii").splitlines()))
    if is_upstream and os.environ.get("RECORD"):
        record.write_text("".join(f"{line}\n" for line in sorted(found ^ base)), "ascii")
    values = collections.defaultdict(set)
    for line in (*(base ^ set(record.read_text("ascii").splitlines())), *(() if is_upstream else ADDED)):
        words = line.split(" ")
        values[" ".join(words[:3])].update(words[3:])
    expected = {" ".join([key, *sorted(words)]) for key, words in values.items()}
    return [f"{'extra' if line in found else 'missing'}: {line}" for line in sorted(found ^ expected)]


def case_upstream_default_roles(server):
    expect_none(differences(server))


def case_upstream134_default_roles(server):
    expect_none(differences(server))


def case_default_roles_reach_existing_clusters(server):
    """Roles and bindings that an earlier release stored lack verbs, rules or subjects."""
    api = Client(server)
    complete = facts(api)
    for item in api.must("GET", f"{RBAC}/clusterroles")["items"]:
        rules = [{**rule, "verbs": [verb for verb in rule["verbs"] if verb != "watch"] or ["watch"]}
                 for rule in item.get("rules") or [] if "leasecandidates" not in rule.get("resources", [])]
        api.must("PATCH", f"{RBAC}/clusterroles/{item['metadata']['name']}", {"rules": rules})
    for resource, member in (("roles", "rules"), ("rolebindings", "subjects")):
        api.must("PATCH", f"{RBAC}/namespaces/kube-system/{resource}/system::leader-locking-kube-controller-manager",
                 {member: None})
    server.stop()
    expect_none(sorted(facts(Client(server.start())) ^ complete))
