"""What the cases about access share: requests as other users over one connection, and roles."""
import json

from cases_api import expect
from harness.kube import STEP_S
from harness.processes import wait_until

RBAC = "/apis/rbac.authorization.k8s.io/v1"
MERGE, APPLY = "application/merge-patch+json", "application/apply-patch+yaml"


class Client:
    """The administrator, who impersonates `user` if one is given. Nodes get their group."""

    def __init__(self, server):
        self.connection = server.connect()
        self.warnings = []  # of the last response

    def call(self, method, path, body=None, user=None, content_type=None):
        headers = {"Content-Type": content_type or (MERGE if method == "PATCH" else "application/json")}
        if user:
            headers["Impersonate-User"] = user
            if user.startswith("system:node:"):
                headers["Impersonate-Group"] = "system:nodes"
        self.connection.request(method, path, body if body is None or isinstance(body, str) else json.dumps(body), headers)
        response = self.connection.getresponse()
        data = response.read()
        self.warnings = [json.loads(text[len("299 - "):]) for text in response.headers.get_all("Warning", [])]
        is_json = response.headers.get("Content-Type", "").startswith("application/json")
        return response.status, json.loads(data) if is_json else {"message": data.decode()}

    def must(self, method, path, body=None, user=None):
        code, answer = self.call(method, path, body, user)
        expect(code in (200, 201), (method, path, answer))
        return answer

    def grant(self, user, *rules):
        """Cluster-wide; a rule is (groups, resources, verbs, names...). Returns when it has taken effect."""
        rules = [{"apiGroups": r[0].split(" "), "resources": r[1].split(), "verbs": r[2].split(), "resourceNames": list(r[3:])}
                 for r in rules]
        self.must("POST", f"{RBAC}/clusterroles", {"metadata": {"name": user}, "rules": [
            *rules, {"nonResourceURLs": ["/granted"], "verbs": ["get"]}]})
        self.must("POST", f"{RBAC}/clusterrolebindings", {"metadata": {"name": user}, "subjects": [{"kind": "User", "name": user}],
                                                          "roleRef": {"kind": "ClusterRole", "name": user}})
        wait_until(lambda: self.call("GET", "/granted", user=user)[0] != 403, STEP_S, f"the role of {user}")

    def wrong_answers(self, user, rows):
        """A row is (method, path, body, status code, part of the message)."""
        answers = ((row, self.call(*row[:3], user=user)) for row in rows)
        return [(row, code, answer.get("message")) for row, (code, answer) in answers
                if code != row[3] or row[4] not in answer.get("message", "")]


def expect_none(wrong):
    expect(not wrong, "\n".join(map(str, wrong)))


def minor_version(client):
    return int(client.must("GET", "/version")["minor"].rstrip("+"))
