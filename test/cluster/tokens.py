"""Which nodes a worker's join token may become."""
import base64
import http.client
import json
import ssl
from typing import Any

from cluster.cluster import Cluster, eventually
from cluster.machines import STEP_S, execute

REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"


def may_become(c: Cluster, invitation: list[str], node: str) -> bool:
    """Asks the API server itself for the node's certificate, without the checks of `keelson join`."""
    def decision() -> Any:
        status = c.get(f"{REQUESTS}/{made['metadata']['name']}")["status"]
        assert "certificate" in status or [each["reason"] for each in status.get("conditions", [])] == ["NodeExists"], status
        return status

    pem = execute(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                   f"{c.lab.folder}/unused.key", "-subj", f"/O=system:nodes/CN=system:node:{node}"]).stdout
    request = {"metadata": {"generateName": "by-hand-"}, "spec": {
        "request": base64.b64encode(pem.encode()).decode(), "usages": ["digital signature", "client auth"],
        "signerName": "kubernetes.io/kube-apiserver-client-kubelet"}}
    connection = http.client.HTTPSConnection(c.server.address, 6443, timeout=STEP_S,
                                             context=ssl.create_default_context(cadata=c.authority))
    with c.lab.as_client():
        connection.request("POST", REQUESTS, json.dumps(request), {
            "Authorization": "Bearer " + ".".join(invitation[-1].split(".")[2:4]), "Content-Type": "application/json"})
    made = json.load(connection.getresponse())
    connection.close()
    assert made["kind"] == "CertificateSigningRequest", made
    return "certificate" in eventually(decision)
