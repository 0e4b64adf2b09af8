"""Who may use an image that is already on the node, and credentials for single service accounts."""
import base64
import json
import pathlib
import tempfile

from cases_flags import PROVIDER, kubelet_with
from cases_images import PORT, logins, private_registry
from space import IMAGE, IMAGE_OF_USER, alone, equal

STATE = "/var/lib/kubelet/image_manager"


def runs(s, image, policy="Never", **spec):
    """False if the pod does not get its image."""
    def outcome():
        state = s.container_status(name).get("state", {})
        return ("terminated" in state or "Image" in state.get("waiting", {}).get("reason", "")) and state

    name = s.pod("", {"name": "c", "image": image, "imagePullPolicy": policy}, metadata={"generateName": "p"},
                 nodeName=s.cluster.nodes[0], restartPolicy="Never", **spec)["metadata"]["name"]
    state = s.wait(outcome, name)
    s.delete(f"pods/{name}")
    return "terminated" in state


def secret(s, name, password):
    s.create("secrets", {"metadata": {"name": name}, "type": "kubernetes.io/dockerconfigjson",
                         "stringData": {".dockerconfigjson": json.dumps({"auths": logins("reader", password)})}})
    return {"imagePullSecrets": [{"name": name}]}


@alone
def case_present_images(s):
    right, copy, wrong = secret(s, "right", "secret"), secret(s, "copy", "secret"), secret(s, "wrong", "wrong")
    with private_registry(s, "present") as (image, _):
        equal([runs(s, image, "IfNotPresent", **right), runs(s, image, "IfNotPresent")], [True, False])
    s.wait(lambda: s.cluster.on_node(f"ls {STATE}/pulling") == "", "the end of all intents")
    s.cluster.restart("kubelet")
    path = s.cluster.on_node(f"grep -l '\"{s.name}\"' {STATE}/pulled/*").strip()
    by_id = json.loads(s.cluster.on_node(f"cat {path}"))["imageRef"]
    equal([runs(s, image, **copy), runs(s, image, **wrong), runs(s, by_id), runs(s, IMAGE)], [True, False, False, True])
    if not s.is_upstream:  # as if the kubelet had been killed at the end of the pull
        s.cluster.on_node(f"echo '{json.dumps({'image': image})}' >{STATE}/pulling/sha256-0; rm {path}")
        equal(runs(s, by_id), False)
    try:
        s.cluster.configure_kubelet(imagePullCredentialsVerificationPolicy="NeverVerifyAllowlistedImages",
                                    preloadedImagesVerificationAllowlist=[f"localhost:{PORT}/*", "pods.test/busybox"])
        # Kubernetes 1.34 does not match an exact entry to an image with a tag.
        equal([runs(s, image), runs(s, IMAGE), runs(s, IMAGE_OF_USER)], [True, not s.is_upstream, False])
    finally:
        s.cluster.configure_kubelet(imagePullCredentialsVerificationPolicy=None, preloadedImagesVerificationAllowlist=None)


@alone
def case_provider_tokens(s):
    folder = pathlib.Path(tempfile.mkdtemp())
    (folder / "p").write_text(PROVIDER.format(folder=folder, port=PORT))
    (folder / "p").chmod(0o755)
    (folder / "config.json").write_text(json.dumps({
        "apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [{
            "name": "p", "apiVersion": "credentialprovider.kubelet.k8s.io/v1", "matchImages": [f"localhost:{PORT}"], "args": ["p"],
            "defaultCacheDuration": "1h", "env": [{"name": "PASSWORD", "value": "secret"}], "tokenAttributes": {
                "serviceAccountTokenAudience": "images", "cacheType": "ServiceAccount", "requireServiceAccount": True,
                "requiredServiceAccountAnnotationKeys": ["role"], "optionalServiceAccountAnnotationKeys": ["zone", "absent"]}}]}))
    head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": s.name}}
    s.apply({**head, "kind": "ClusterRole",
             "rules": [{"apiGroups": [""], "resources": ["images"], "verbs": ["request-serviceaccounts-token-audience"]}]},
            {**head, "kind": "ClusterRoleBinding", "roleRef": {"kind": "ClusterRole", "name": s.name},
             "subjects": [{"kind": "Group", "name": "system:nodes"}]})
    for name in "a", "b":
        s.create("serviceaccounts", {"metadata": {"name": name, "annotations": {"role": "r", "zone": "z", "other": "o"}}})
    with kubelet_with(s, f"--image-credential-provider-config={folder}/config.json",
                      f"--image-credential-provider-bin-dir={folder}"), private_registry(s, "tokens") as (image, _):
        for name, policy, works in (("a", "Always", True), ("a", "Always", True), ("a", "Never", True), ("b", "Never", False),
                                    ("default", "IfNotPresent", False), ("b", "IfNotPresent", True)):
            equal((name, policy, runs(s, image, policy, serviceAccountName=name)), (name, policy, works))
    requests = [json.loads(line) for line in (folder / "p.log").read_text().splitlines()]
    claims = [json.loads(base64.urlsafe_b64decode(one["serviceAccountToken"].split(".")[1] + "==")) for one in requests]
    equal([(one["aud"], one["sub"]) for one in claims], [(["images"], f"system:serviceaccount:{s.name}:{name}") for name in "ab"])
    equal(requests[0]["serviceAccountAnnotations"], {"role": "r", "zone": "z"})
