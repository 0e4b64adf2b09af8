"""What a node may read and write: the node authorizer and NodeRestriction."""
import functools

from access import Client, expect_none, minor_version
from harness.kube import STEP_S, signing_request
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

NODE = "system:node:n1"
CORE = "/api/v1/namespaces/default"
UNRELATED = "no relationship found between node 'n1' and this object"
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
MIRROR = {"kubernetes.io/config.mirror": "x"}
BOX = {"name": "c", "image": "i"}
ISCSI = {"targetPortal": "192.0.2.1", "iqn": "iqn.2001-04.com.example:a", "lun": 0}
# Sources with a secretRef, and what else they require.
SOURCES = {"cephfs": {"monitors": ["m"]}, "cinder": {"volumeID": "v"}, "flexVolume": {"driver": "d"}, "iscsi": ISCSI,
           "rbd": {"monitors": ["m"], "image": "i"}, "scaleIO": {"gateway": "g", "system": "s", "volumeName": "v"},
           "storageos": {"volumeName": "v"}}


def container(name):
    return {"name": name, "image": "i",
            "env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": f"{name}-key", "key": "k"}}},
                    {"name": "B", "valueFrom": {"configMapKeyRef": {"name": f"{name}-map-key", "key": "k"}}}],
            "envFrom": [{"secretRef": {"name": f"{name}-all"}}, {"configMapRef": {"name": f"{name}-map-all"}}]}


def make_pods(api):
    decoys = {"secretName": "decoy", "claimName": "decoy"}
    volumes = [{"secret": {"secretName": "plain"}}, {"configMap": {"name": "plain-map"}},
               {"projected": {"sources": [{"secret": {"name": "projected"}}, {"configMap": {"name": "projected-map"}}]}},
               {"azureFile": {"secretName": "azure", "shareName": "s"}},
               {"csi": {"driver": "d", "nodePublishSecretRef": {"name": "csi"}, "volumeAttributes": decoys}},
               {"flexVolume": {"driver": "d", "options": decoys}},
               *({source: {**rest, "secretRef": {"name": source.lower()}}} for source, rest in SOURCES.items()),
               *({"persistentVolumeClaim": {"claimName": name}} for name in ("mine", "wish"))]
    spec = {"nodeName": "n1", "nodeSelector": decoys, "serviceAccountName": "robot", "imagePullSecrets": [{"name": "pull"}],
            "initContainers": [container("init")], "containers": [container("main")],
            "volumes": [*({"name": f"v{i}", **v} for i, v in enumerate(volumes)),
                        {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}}]}
    for name, node, notes in (("mirror", "n1", MIRROR), ("theirs", "n2", None)):
        api.must("POST", f"{CORE}/pods", {"metadata": {"name": name, "annotations": notes}, "spec": {
            "nodeName": node, "serviceAccountName": name, "containers": [container(name)]}})
    api.must("POST", f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": spec})


def make_volumes(api):
    def volume(name, claim, **source):
        api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
            "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1"},
            "claimRef": claim and {"namespace": "default", "name": claim}, **source}})

    def csi(**secrets):
        return {"driver": "d", "volumeHandle": "h",
                **{field: {"namespace": "kube-system", "name": name} for field, name in secrets.items()}}

    for name, wanted in (("mine", "bound"), ("wish", "taken")):
        api.must("POST", f"{CORE}/persistentvolumeclaims", {"metadata": {"name": name}, "spec": {**CLAIM, "volumeName": wanted}})
    volume("taken", "other", csi=csi(nodePublishSecretRef="taken"))
    volume("free", None, csi=csi(nodePublishSecretRef="free"))
    for source, rest in SOURCES.items():
        volume(source.lower(), "mine",
               **{source: {**rest, "secretRef": {"namespace": "kube-system", "name": f"pv-{source.lower()}"}}})
    volume("near", "mine", iscsi={**ISCSI, "secretRef": {"name": "pv-near"}})
    volume("azure", "mine", azureFile={"secretName": "pv-azure", "shareName": "s"})
    volume("bound", "mine", csi=csi(nodePublishSecretRef="publish", nodeStageSecretRef="stage", nodeExpandSecretRef="expand",
                                    controllerPublishSecretRef="attach", controllerExpandSecretRef="grow"))


def reads():
    """None of the secrets and config maps exists: 404 means allowed."""
    system = "/api/v1/namespaces/kube-system/secrets"
    boxes = [f"{box}-{{}}{part}" for box in ("init", "main") for part in ("key", "all")]
    sources = [source.lower() for source in SOURCES]
    allowed = [*(f"{CORE}/secrets/{name}" for name in ("plain", "projected", "azure", "csi", "pull", "pv-near", "pv-azure",
                                                       *sources, *(box.format("") for box in boxes))),
               *(f"{CORE}/configmaps/{name}" for name in ("plain-map", "projected-map", *(box.format("map-") for box in boxes))),
               *(f"{system}/{name}" for name in ("publish", "stage", "expand", *(f"pv-{name}" for name in sources))),
               f"{CORE}/persistentvolumeclaims/p-scratch"]
    unrelated = [*(f"{CORE}/secrets/{name}" for name in ("decoy", "plain-map", "mirror-key", "theirs-key", "publish")),
                 *(f"{system}/{name}" for name in ("plain", "attach", "grow", "taken", "free", "pv-near")),
                 f"{CORE}/configmaps/plain", f"{CORE}/configmaps/mirror-map-all", f"{CORE}/persistentvolumeclaims/decoy",
                 f"{CORE}/pods/theirs", "/api/v1/persistentvolumes/taken", "/api/v1/persistentvolumes/free"]
    return [*(("GET", path, None, 404, "not found") for path in allowed),
            *(("GET", path, None, 403, UNRELATED) for path in unrelated),
            ("GET", "/api/v1/persistentvolumes/bound", None, 200, ""),
            ("GET", "/api/v1/persistentvolumes/bound/status", None, 403, "cannot get subresource"),
            ("GET", f"{CORE}/persistentvolumeclaims/mine/status", None, 403, "can only get/update/patch this type"),
            ("GET", f"{CORE}/secrets", None, 403, "No Object name found"),
            ("GET", f"{CORE}/pods?fieldSelector=spec.nodeName=n1,metadata.name=new", None, 200, ""),
            ("GET", f"{CORE}/pods", None, 403, "can only list/watch pods with spec.nodeName field selector"),
            ("GET", "/api/v1/nodes/n2", None, 403, "only its own Node object"),
            ("POST", f"{CORE}/serviceaccounts/mirror/token", {}, 403, UNRELATED),
            ("POST", f"{CORE}/serviceaccounts/robot/token", {}, 403, "node requested token not bound to a pod")]


def mirror_pod(uid, spec, code, text, **metadata):
    owner = {"apiVersion": "v1", "kind": "Node", "name": "n1", "uid": uid, "controller": True}
    return ("POST", f"{CORE}/pods?dryRun=All", {
        "metadata": {"name": "m", "annotations": MIRROR, "ownerReferences": [owner], **metadata},
        "spec": {"nodeName": "n1", "containers": [BOX], **spec}}, code, text)


def writes(uid):
    mirror = functools.partial(mirror_pod, uid)

    def certificate(node, signer, code, text=""):
        return ("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests?dryRun=All", {"metadata": {"name": "r"}, "spec": {
            "request": signing_request(f"/O=system:nodes/CN=system:node:{node}"), "signerName": signer,
            "usages": ["client auth"]}}, code, text)

    node, claim = "/api/v1/nodes/n1", f"{CORE}/persistentvolumeclaims/mine/status"
    other_fields, like_it = "is not allowed to update fields other than", {"metadata": {"generateName": "n1"}}
    source = {"configSource": {"configMap": {"namespace": "default", "name": "c", "kubeletConfigKey": "k"}}}
    return [
        mirror({"nodeSelector": {"secretName": "decoy"}}, 201, ""),
        mirror({}, 403, "can only create mirror pods", annotations=None),
        mirror({}, 403, "with an owner reference set to itself", ownerReferences=None),
        mirror({"nodeName": "n2"}, 403, "with spec.nodeName set to itself"),
        mirror({"serviceAccountName": "robot"}, 403, "can not create pods that reference"),
        mirror({"imagePullSecrets": [{"name": "s"}]}, 403, "that reference secrets"),
        mirror({"volumes": [{"name": "v", "configMap": {"name": "c"}}]}, 403, "that reference configmaps"),
        mirror({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]}, 403, "reference persistentvolumeclaims"),
        mirror({"volumes": [{"name": "v", "projected": {"sources": [{"clusterTrustBundle": {"name": "b", "path": "p"}}]}}]},
               403, "that reference clustertrustbundles"),
        ("PATCH", f"{CORE}/pods/p/status", {"status": {"message": "m"}}, 200, ""),
        ("PATCH", f"{CORE}/pods/p/status", {"metadata": {"labels": {"a": "b"}}}, 403, "cannot update labels"),
        ("PATCH", f"{CORE}/pods/p/status", {"status": {"resourceClaimStatuses": [{"name": "a"}]}}, 403, "resource claim statu"),
        ("PATCH", f"{CORE}/pods/theirs/status", {"status": {"message": "m"}}, 403, "spec.nodeName set to itself"),
        ("DELETE", f"{CORE}/pods/theirs", None, 403, "can only delete pods"),
        ("POST", f"{CORE}/pods/theirs/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "theirs"}},
         403, "can only evict pods"),
        ("PATCH", claim, {"status": {"capacity": {"storage": "2"}, "conditions": [{"type": "Resizing", "status": "True"}]}},
         200, ""),
        ("PATCH", claim, {"status": {"phase": "Lost"}}, 403, other_fields),
        ("PATCH", claim, {"metadata": {"finalizers": None}}, 403, other_fields),
        ("PATCH", claim, {"metadata": {"annotations": {"a": "b"}}}, 403, other_fields),
        ("PATCH", node, {"metadata": {"labels": {"a": "b", "node.kubernetes.io/a": "b"}}}, 200, ""),
        ("PATCH", f"{node}/status", {"metadata": {"labels": {"node-role.kubernetes.io/a": "", "k8s.io/kept": "new"}}}, 403,
         "is not allowed to modify labels: k8s.io/kept, node-role.kubernetes.io/a"),
        ("PATCH", node, {"metadata": {"labels": {"k8s.io/kept": None}}}, 403, "is not allowed to modify labels: k8s.io/kept"),
        ("PATCH", node, {"spec": {"taints": None}}, 403, "is not allowed to modify taints"),
        ("PATCH", node, {"spec": source}, 403, "configSource"),
        ("POST", "/api/v1/nodes", like_it, 403, 'is not allowed to modify node ""'),
        ("POST", "/apis/storage.k8s.io/v1/csinodes", like_it, 403, "with the same name as the requesting node"),
        ("POST", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", like_it, 403, "with the same name as the"),
        certificate("n1", "kubernetes.io/kubelet-serving", 201),
        certificate("n2", "example.com/signer", 201),
        certificate("n2", "kubernetes.io/kubelet-serving", 403, "can only create a node CSR with CN=system:node:n1"),
        certificate("n2", "kubernetes.io/kube-apiserver-client-kubelet", 403, "can only create a node CSR")]


def since_1_34(uid):
    """Kubernetes 1.32.3 allows these writes, and does not notice ephemeral containers that are added to a pod."""
    owners = {"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "Namespace", "name": "x", "uid": "u"}]}}
    return [*(("PATCH", f"/api/v1/nodes/n1{sub}", owners, 403, "not allowed to modify ownerReferences") for sub in ("", "/status")),
            mirror_pod(uid, {"resourceClaims": [{"name": "a", "resourceClaimName": "c"}]}, 403, "that reference resourceclaims"),
            mirror_pod(uid, {"volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}}]}, 403,
                       "that reference persistentvolumeclaims"),
            *(("GET", f"{CORE}/{path}", None, 404, "") for path in ("secrets/debug-key", "configmaps/debug-map-all"))]


def case_upstream_what_a_node_may_do(server):
    api = Client(server)
    uid = api.must("POST", "/api/v1/nodes", {"metadata": {"name": "n1", "labels": {"k8s.io/kept": "old"}}})["metadata"]["uid"]
    api.must("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "robot"}})
    make_pods(api)
    make_volumes(api)
    api.must("PATCH", f"{CORE}/pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [container("debug")]}})
    for last in (f"{CORE}/secrets/plain", "/api/v1/persistentvolumes/bound"):
        wait_until(lambda last=last: api.call("GET", last, user=NODE)[0] != 403, STEP_S, f"the node's access to {last}")
    is_old = isinstance(server, UpstreamApiServer) and minor_version(api) < 34
    expect_none(api.wrong_answers(NODE, [*reads(), *writes(uid), *([] if is_old else since_1_34(uid))]))


def case_upstream136_nodes_have_the_rules_of_their_version(server):
    path = "/apis/events.k8s.io/v1/namespaces/default/events/absent"
    expect_none(Client(server).wrong_answers("system:node:n", [("PATCH", path, {}, 404, "not found")]))
