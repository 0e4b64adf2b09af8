"""What the system needs comes back when somebody deletes it, or cannot be deleted."""
from cases_api import expect, refused
from harness.files import read_file
from harness.processes import wait_until

NAMESPACES = "/api/v1/namespaces"
CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"


def delete_namespace(server, name):
    """As the namespace controller ends it, of which there is none here."""
    code, body = server.call("DELETE", f"{NAMESPACES}/{name}")
    expect(code == 200 and body["status"]["phase"] == "Terminating", body)
    body["spec"] = {}
    code, body = server.call("PUT", f"{NAMESPACES}/{name}/finalize", body)
    expect(code == 200, body)


def case_deleted_namespace_of_leases_returns(server):
    old = server.call("GET", f"{NAMESPACES}/kube-node-lease")[1]["metadata"]["uid"]
    for _ in range(2):
        delete_namespace(server, "kube-node-lease")

        def is_new():
            code, body = server.call("GET", f"{NAMESPACES}/kube-node-lease")
            return code == 200 and body["metadata"]["uid"] != old
        wait_until(is_new, 20, "kube-node-lease being made again")
        old = server.call("GET", f"{NAMESPACES}/kube-node-lease")[1]["metadata"]["uid"]
    expect(server.call("POST", NAMESPACES, {"metadata": {"name": "mine"}})[0] == 201, "create")
    delete_namespace(server, "mine")
    expect(server.call("GET", f"{NAMESPACES}/mine")[0] == 404, "others stay away")


def case_deleted_objects_of_the_server_return(server):
    """Programs in pods find the server by its service, other API servers its users by what it says of them."""
    paths = ["/api/v1/namespaces/default/services/kubernetes",
             "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"]
    before = [server.call("GET", path)[1] for path in paths]
    for path in paths:
        expect(server.call("DELETE", path)[0] == 200, path)
    for path, old in zip(paths, before):
        wait_until(lambda p=path: server.call("GET", p)[0] == 200, 30, f"{path} being made again")
        new = server.call("GET", path)[1]
        expect(new["metadata"]["uid"] != old["metadata"]["uid"] and new.get("data") == old.get("data")
               and new.get("spec") == old.get("spec"), (old, new))


def case_system_priority_classes_stay(server):
    for name in ("system-node-critical", "system-cluster-critical"):
        refused(server.call("DELETE", f"{CLASSES}/{name}"), 403, "Forbidden",
                f'priorityclasses.scheduling.k8s.io "{name}" is forbidden: '
                "this is a system priority class and cannot be deleted")
    expect(server.call("POST", CLASSES, {"metadata": {"name": "mine"}, "value": 1})[0] == 201, "create")
    expect(server.call("DELETE", f"{CLASSES}/mine")[0] == 200, "delete")


def case_users_of_other_servers_are_described(server):
    """What metrics-server and the like read to know whom they may trust; also after an earlier version's start."""
    path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"

    def check():
        data = server.call("GET", path)[1]["data"]
        expect(data.pop("client-ca-file") == read_file(f"{server.pki}/ca.crt"), data)
        expect(data.pop("requestheader-client-ca-file") == read_file(f"{server.pki}/front-proxy-ca.crt"), data)
        expect(data == {"requestheader-allowed-names": '["front-proxy-client"]',
                        "requestheader-extra-headers-prefix": '["X-Remote-Extra-"]',
                        "requestheader-group-headers": '["X-Remote-Group"]',
                        "requestheader-username-headers": '["X-Remote-User"]'}, data)
    check()
    body = server.call("GET", path)[1]
    body["data"] = {"client-ca-file": body["data"]["client-ca-file"]}
    expect(server.call("PUT", path, body)[0] == 200, "as an earlier version has left it")
    server.restart()
    check()
    expect(server.call("DELETE", path)[0] == 200, "delete")
    wait_until(lambda: server.call("GET", path)[0] == 200, 30, "the ConfigMap being made again")
    check()


def case_what_other_servers_trust_stays(server):
    """Two API servers of a cluster may have CAs and proxies of their own; labels are a user's."""
    path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
    own = read_file(f"{server.pki}/front-proxy-ca.crt")
    theirs = read_file(f"{server.pki}/ca.crt")
    body = server.call("GET", path)[1]
    body["metadata"]["labels"] = {"a": "b"}
    body["data"] |= {"requestheader-client-ca-file": theirs, "requestheader-allowed-names": '["aggregator"]',
                     "requestheader-uid-headers": '["X-Remote-Uid"]', "requestheader-group-headers": "nonsense"}
    expect(server.call("PUT", path, body)[0] == 200, "as another server and a user have left it")

    def is_told():
        now = server.call("GET", path)[1]
        return now["data"]["requestheader-client-ca-file"] == theirs + own and now
    now = wait_until(is_told, 30, "both CAs")
    expect(now["metadata"]["labels"] == {"a": "b"}, now)
    expect(now["data"]["requestheader-allowed-names"] == '["aggregator","front-proxy-client"]'
           and now["data"]["requestheader-uid-headers"] == '["X-Remote-Uid"]'
           and now["data"]["requestheader-group-headers"] == '["X-Remote-Group"]', now)


def case_a_token_that_is_taken_out_is_replaced(server):
    secrets = "/api/v1/namespaces/default/secrets"
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    secret = {"metadata": {"name": "s", "annotations": {"kubernetes.io/service-account.name": "ci"}},
              "type": "kubernetes.io/service-account-token"}
    expect(server.call("POST", accounts, {"metadata": {"name": "ci"}})[0] == 201, "account")
    expect(server.call("POST", secrets, secret)[0] == 201, "secret")
    merge = "application/merge-patch+json"

    def filled():
        data = server.call("GET", f"{secrets}/s")[1].get("data", {})
        return "token" in data and data
    wait_until(filled, 30, "the token")
    code, body = server.call("PATCH", f"{secrets}/s", {"data": {"token": None, "mine": "eA=="}}, merge)
    expect(code == 200 and "token" not in body["data"], body)
    expect(wait_until(filled, 30, "a new token")["mine"] == "eA==", "other keys stay")
    code, body = server.call("PATCH", f"{secrets}/s", {"metadata": {"labels": {"a": "b"}}}, merge)
    kept = body["data"]["token"]
    expect(server.call("GET", f"{secrets}/s")[1]["data"]["token"] == kept, "others stay")
    expect(server.call("DELETE", f"{accounts}/ci")[0] == 200, "delete")
    server.call("GET", accounts)
    code, body = server.call("PATCH", f"{secrets}/s", {"data": {"token": None}}, merge)
    expect(code == 200 and "token" not in body["data"], body)
