"""A scenario's objects without what differs from run to run: {"Pod/web-H1-*": {"status.phase": "Running", ...}, ...}.

Uids become the names of their objects, times TIME, the random ends of names *, hashes of templates H1, H2, ... in order of
appearance. Events are a set of lines, without their counts.
"""
import collections
import json
import re

_UID = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_PATTERNS = (
    (re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z?"), "TIME"),
    (re.compile(r"\b10\.244\.\d+\.\d+\b"), "POD-IP"),
    (re.compile(r"(?<=[a-z]-)\d{8}\b"), "MINUTE"),  # jobs of cron jobs
    (re.compile(r'-[^\Waeiouy]{5}(?=\\" is )'), "-*"),  # pods that were refused
    (re.compile(r"\(combined from similar events\): "), ""),
    (re.compile(r"kube-api-access-\w{5}"), "kube-api-access-*"),
    (re.compile(r"csi-[0-9a-f]{64}"), "csi-HASH"),
)
# Left out where they have these values, to keep the recording small.
_DEFAULTS = {
    "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "IfNotPresent",
    "dnsPolicy": "ClusterFirst", "schedulerName": "default-scheduler", "terminationGracePeriodSeconds": 30, "priority": 0,
    "preemptionPolicy": "PreemptLowerPriority", "enableServiceLinks": True, "serviceAccount": "default",
    "serviceAccountName": "default", "automountServiceAccountToken": False, "restartPolicy": "Always",
    "qosClass": "BestEffort", "nodeSelector": {"scenario": "NS"}, "lastTransitionTime": "TIME",
    "tolerations": [{"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
                    for key in ("not-ready", "unreachable")],
}
_LEFT_OUT = {"resourceVersion", "creationTimestamp", "containerStatuses", "podIPs",
             "endpoints.kubernetes.io/last-change-trigger-time",
             "node.alpha.kubernetes.io/ttl"}  # the last depends on the number of nodes
_UNORDERED = {"endpoints", "subsets", "addresses", "notReadyAddresses", "ports", "taints", "finalizers", "rules"}
# Controllers write the spec of these, whoever has made them.
_CHANGING_SPEC = {"Node", "PersistentVolume", "PersistentVolumeClaim"}
_OF_EVERY_NAMESPACE = {("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")}


def _text(value):
    return json.dumps(value, sort_keys=True, separators=(",", ":"))


def _trim(value, key=""):
    if isinstance(value, list):
        items = [_trim(item) for item in value]
        return sorted(items, key=_text) if key in _UNORDERED else items
    if not isinstance(value, dict):
        return value
    members = ((k, _trim(v, k)) for k, v in value.items() if k not in _LEFT_OUT and v != _DEFAULTS.get(k))
    return {k: v for k, v in members if v not in (None, [], {})}


def _flatten(value, path, to):
    if path == "status.conditions":
        value = {condition.pop("type"): condition for condition in value}
    if isinstance(value, dict):
        for key, member in value.items():
            _flatten(member, f"{path}.{key}" if path else key, to)
    else:
        to[path] = value
    return to


def _aliases(space):
    aliases = {space.namespace: "NS"}
    templates = collections.Counter()
    for found in space.seen.values():
        meta = found["metadata"]
        labels = meta.get("labels", {})
        owner = (meta.get("ownerReferences") or [{}])[0]
        digest = None
        if found["kind"] == "ReplicaSet":
            digest = labels.get("pod-template-hash")
        elif found["kind"] == "ControllerRevision" and owner.get("kind") == "DaemonSet":
            digest = labels.get("controller-revision-hash")
        if digest and digest not in aliases:
            templates[owner.get("name")] += 1
            aliases[digest] = f"H{templates[owner.get('name')]}"
    return aliases


class Normaliser:
    """Call it with `space.changed` held."""

    def __init__(self, space, made, is_alone):
        self.space = space
        self.made = made  # uids of what the scenario has created itself
        self.is_alone = is_alone

    def __call__(self):
        seen = self.space.seen
        generated = {meta["name"]: meta["name"][:-5] + "*" for meta in (found["metadata"] for found in seen.values())
                     if meta.get("generateName") and re.search(r"[b-z2-9]{5}$", meta["name"])}
        aliases = _aliases(self.space)
        text = json.dumps([self._reduce(found) for key, found in self.space.objects.items() if key not in _OF_EVERY_NAMESPACE])
        text = re.sub(_UID, lambda m: f"uid of {seen[m[0]]['metadata']['name']}" if m[0] in seen else "UID", text)
        for names in filter(None, (generated, aliases)):
            text = re.sub("|".join(map(re.escape, sorted(names, key=len, reverse=True))), lambda m, n=names: n[m[0]], text)
        for pattern, replacement in _PATTERNS:
            text = pattern.sub(replacement, text)
        alike = collections.defaultdict(list)
        events = {}
        for name, found in json.loads(text):
            if name == "Events":
                events[found] = True
            else:
                alike[name].append(_flatten(_trim(found), "", {}))
        return {"Events": events, **{name + (f"#{i + 1}" if i else ""): fields for name, group in alike.items()
                                     for i, fields in enumerate(sorted(group, key=_order))}}

    def _message(self, text):
        """The scheduler counts the nodes of other scenarios, too."""
        return text if self.is_alone or not re.match(r"0/\d+ nodes are available", text) else "0/N nodes are available"

    def _reduce(self, found):
        kind = found["kind"]
        if kind == "Event":
            about = found["involvedObject"]
            return "Events", f"{about['kind']}/{about['name']} {found['type']} {found['reason']}: " + self._message(
                found.get("message", ""))
        found = {key: value for key, value in found.items() if key not in ("kind", "apiVersion")}
        meta = found["metadata"] = dict(found["metadata"])
        name, uid = meta.pop("name"), meta.pop("uid")
        meta.pop("namespace", None)
        meta["ownerReferences"] = [
            " ".join((o["apiVersion"], o["kind"], o["uid"], *(k for k in ("controller", "blockOwnerDeletion") if o.get(k))))
            for o in meta.get("ownerReferences", ())]
        status = found["status"] = dict(found.get("status", {}))
        if "observedGeneration" in status:
            status["observedGeneration"] = status["observedGeneration"] == meta.get("generation")
        status["conditions"] = [{**c, "message": self._message(c["message"])} if "message" in c else c
                                for c in status.get("conditions") or ()]
        if uid not in self.made:
            meta.pop("generation", None)  # how many steps a controller takes is its own affair
        elif kind not in _CHANGING_SPEC:
            found["spec"] = {key: value for key, value in found.get("spec", {}).items() if key in ("replicas", "nodeName")}
        if kind == "Node":
            found["status"] = {"volumesAttached": status.get("volumesAttached")}
        if kind == "Secret":
            found["data"] = sorted(found.get("data", {}))
        return f"{kind}/{name}", found


def _order(fields):
    """Among objects of one name."""
    return fields.get("spec.nodeName", ""), fields.get("status.phase", ""), _text(fields)
