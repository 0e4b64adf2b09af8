"""Checks in the API server's audit log what previews have asked for, and what they were told about Secrets."""
import base64
import json

from harness.files import read_file, write_file, write_json
from harness.kube import STEP_S
from harness.kubectl import Kubectl
from harness.processes import wait_until

USERS = ("admin", "previewer", "witness")  # all may do everything, so nothing but the preview keeps itself from writing
PASSWORD = base64.b64encode(b"a password that previews must not see").decode()
SECRETS = "/api/v1/namespaces/kube-system/secrets"


def flags(folder):
    write_file(f"{folder}/tokens", "".join(f"{user},{user},{user},system:masters\n" for user in USERS))
    write_json(f"{folder}/policy", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [
        {"level": "RequestResponse", "users": USERS[1:], "resources": [{"group": "", "resources": ["secrets"]}]},
        {"level": "Metadata", "users": USERS[1:]}]})
    return [f"--token-auth-file={folder}/tokens", f"--audit-policy-file={folder}/policy", f"--audit-log-path={folder}/audit",
            "--audit-log-maxsize=10000"]


def plant_secret(client):
    client.must("POST", SECRETS, {"metadata": {"name": "planted"}, "data": {"password": PASSWORD}})


def check(kubectl, folder):
    def events(user):
        return [json.loads(line) for line in read_file(f"{folder}/audit").split("\n")[:-1] if f'"username":"{user}"' in line]

    Kubectl(f"{folder}/witness.conf", program=kubectl)("get", "--raw", SECRETS)
    wait_until(lambda: PASSWORD in str(events("witness")), STEP_S, "the log showing the values that a plain list sends", 0.5)
    asked = events("previewer")
    assert any(event.get("objectRef", {}).get("resource") == "pods" for event in asked), "the log lacks the previews"
    writes = {(event["verb"], event["requestURI"]) for event in asked if event["verb"] not in ("get", "list")}
    assert not writes, f"neither get nor list: {writes}"
    for event in asked:
        if event.get("objectRef", {}).get("resource") == "secrets" and event["stage"] == "ResponseComplete":
            assert "responseObject" in event, f"the log lacks the response to {event['requestURI']}"
            assert PASSWORD not in str(event), f"a Secret's value was sent for {event['requestURI']}"
    return f"{len({event['auditID'] for event in asked}):,} requests, all reads"
