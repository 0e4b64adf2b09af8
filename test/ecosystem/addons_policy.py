"""Certificates, admission and eviction."""
import base64
import json

from cluster.cluster import until
from cluster.scene import IMAGE
from trial import CORE, Trial

REGO = 'package banned\nviolation[{"msg": "the label is banned"}] { input.review.object.metadata.labels.banned }'


def case_cert_manager(t: Trial) -> None:
    def issue(name: str, issuer: str, is_ca: bool = False) -> str:
        t.create("cert-manager.io/v1", "Certificate", name, spec={
            "secretName": name, "commonName": name, "isCA": is_ca, "issuerRef": {"name": issuer}})
        t.await_condition(f"/apis/cert-manager.io/v1/namespaces/default/certificates/{name}")
        return base64.b64decode(t.cluster.get(f"{CORE}/secrets/{name}")["data"]["tls.crt"]).decode()

    def job(name: str) -> None:
        t.on_client("openssl", "verify", "-CAfile", "ca.crt", "-verify_hostname", name, stdin=issue(name, "ca"))

    t.install()
    t.create("cert-manager.io/v1", "Issuer", "self", spec={"selfSigned": {}})
    t.on_client("tee", "ca.crt", stdin=issue("ca", "self", is_ca=True))
    t.create("cert-manager.io/v1", "Issuer", "ca", spec={"ca": {"secretName": "ca"}})
    t.exercise(job)
    t.remove()


def case_gatekeeper(t: Trial) -> None:
    """It denies, mutates, and finds an older violation."""
    def attempt(name: str, **labels: str) -> str:
        return t.cluster.kubectl("create", "--dry-run=server", "-ojson", "--filename=-", check=False, stdin=json.dumps(
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": labels}}))

    def job(name: str) -> None:
        t.create("constraints.gatekeeper.sh/v1beta1", "Banned", name, spec={"match": match})
        until(lambda: f"[{name}] the label is banned" in attempt(name, banned="yes"), "the denial")
        until(lambda: '"seen": "yes"' in attempt(name), "the mutation")
        t.await_text(f"/apis/constraints.gatekeeper.sh/v1beta1/banned/{name}", '"name":"older"')

    match = {"namespaces": ["default"], "kinds": [{"apiGroups": [""], "kinds": ["ConfigMap"]}]}
    t.expected.append("^403 .*the label is banned")
    t.install()
    t.create("v1", "ConfigMap", "older", {"labels": {"banned": "yes"}})
    t.create("templates.gatekeeper.sh/v1", "ConstraintTemplate", "banned", spec={
        "crd": {"spec": {"names": {"kind": "Banned"}}}, "targets": [{"target": "admission.k8s.gatekeeper.sh", "rego": REGO}]})
    t.create("mutations.gatekeeper.sh/v1", "AssignMetadata", "seen", spec={
        "match": match, "location": "metadata.annotations.seen", "parameters": {"assign": {"value": "yes"}}})
    t.exercise(job)
    t.remove()


def case_descheduler(t: Trial) -> None:
    """It spreads replicas that started while the other node was cordoned."""
    def nodes_of(name: str) -> list[str]:
        pods = t.cluster.get(f"{CORE}/pods?labelSelector=app={name}")["items"]
        return sorted(pod["spec"].get("nodeName", "") for pod in pods)

    def job(name: str) -> None:
        t.cluster.kubectl("cordon", "w1")
        t.create("apps/v1", "Deployment", name, spec={"replicas": 2, "selector": {"matchLabels": {"app": name}}, "template": {
            "metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "c", "image": IMAGE}]}}})
        until(lambda: nodes_of(name) == ["s1", "s1"], "two pods on one node")
        t.cluster.kubectl("uncordon", "w1")
        until(lambda: nodes_of(name) == ["s1", "w1"], "a pod on each node", 400)  # it runs every five minutes at most

    t.install(has_worker=True)
    t.exercise(job)
    t.remove()
