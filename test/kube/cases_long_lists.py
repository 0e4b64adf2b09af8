"""The last item of a long list counts as much as the first, and a damaged item does not spoil the others."""
import json
import pathlib

from cases_api import expect
from cases_clients import MAPS, ask, restart
from cases_custom import WIDGETS, define, definition
from cases_custom_answers import OBJECT, version
from cases_way import POD, node
from harness.kube import ApiServer

AUTHENTICATION = "/apis/authentication.k8s.io/v1"


def case_upstream134_many_list_keys(server: ApiServer) -> None:
    keys = [f"k{i:02}" for i in range(100)]
    rows = {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": keys,
            "items": {"type": "object", "required": keys, "properties": dict.fromkeys(keys, {"type": "integer"})}}
    define(server, definition(versions=[version(schema={"type": "object", "properties": {"rows": rows}})]))
    row = dict.fromkeys(keys, 1)
    for last, code in ((1, 422), (2, 201)):
        answer = server.call("POST", WIDGETS, {**OBJECT, "rows": [row, {**row, "k99": last}]})
        expect(answer[0] == code, answer)
    answer = server.call("PATCH", f"{WIDGETS}/w?fieldManager=m", {**OBJECT, "rows": [{**row, "k99": 3}]},
                         "application/apply-patch+yaml")
    expect([item["k99"] for item in answer[1]["rows"]] == [1, 2, 3], answer)


def impersonate(server: ApiServer, groups: list[str]) -> tuple[int, bytes]:
    code, _, body = ask(server, "POST", f"{AUTHENTICATION}/selfsubjectreviews", ("Content-Type", "application/json"),
                        ("Impersonate-User", "u"), *(("Impersonate-Group", group) for group in groups), body=b"{}")
    return code, body


def case_upstream134_many_groups(server: ApiServer) -> None:
    groups = [f"g{i}" for i in range(999)]
    user = json.loads(impersonate(server, groups)[1])["status"]["userInfo"]
    expect(user["groups"] == [*groups, "system:authenticated"], len(user["groups"]))


def case_too_many_groups(server: ApiServer) -> None:
    code, body = impersonate(server, ["g"] * 1000)
    expect(code == 400 and b"more than 1000 impersonation headers" in body, code)


def case_upstream134_many_media_types(server: ApiServer) -> None:
    accept = "text/plain," * 100 + "application/json;q=0.1,application/yaml;q=0.5,application/json;as=None"
    expect(ask(server, "GET", MAPS, ("Accept", accept))[1]["Content-Type"] == "application/yaml", "the best that exists")


def case_upstream134_many_audiences(server: ApiServer) -> None:
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    server.call("POST", accounts, {"metadata": {"name": "a"}})
    token = server.call("POST", f"{accounts}/a/token", {"spec": {"audiences": [f"a{i}" for i in range(100)]}})[1]["status"]["token"]
    review = server.call("POST", f"{AUTHENTICATION}/tokenreviews", {"spec": {"token": token, "audiences": ["a99"]}})[1]
    expect(review["status"].get("audiences") == ["a99"], review["status"])


def case_upstream134_damaged_pem(server: ApiServer) -> None:
    lines = pathlib.Path(server.pki, "ca.crt").read_text("ascii").splitlines(keepends=True)
    bad_pem = "".join([*lines[:2], "!", *lines[2:], *lines[:3]])  # bad base64, then no end
    bad_der = "".join(lines[:2] + lines[4:])

    def between(damage: str, name: str) -> str:
        path = pathlib.Path(server.folder, f"{len(damage)}-{name}")
        path.write_text(damage + pathlib.Path(server.pki, name).read_text("ascii") + damage, "ascii")
        return str(path)

    restart(server, f"--kubelet-certificate-authority={between(bad_der + bad_pem, 'ca.crt')}",
            f"--kubelet-client-certificate={between(bad_pem, 'admin.crt')}",
            f"--kubelet-client-key={between(bad_pem, 'admin.key')}", f"--client-ca-file={between(bad_pem, 'ca.crt')}")
    with node(server) as kubelet:
        kubelet.logs["main"] = b"trusted"
        expect(server.call("GET", f"{POD}/log?container=main") == (200, "trusted"), "the kubelet's log")
