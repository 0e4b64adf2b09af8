"""Files for the server as people, Windows and spreadsheets save them."""
import codecs
import json
import os
import signal

from cases_api import CONFIGMAPS, expect
from harness.files import read_file, write_file
from harness.processes import complaint


def write(path, data):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    write_file(path, data)


def configmap(name):
    return f"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata:\n  text: |\n    ä\n    b\n"


def case_manifests_as_saved(server):
    folder = f"{server.folder}/manifests"
    several = "---\n# first\n" + configmap("one") + "---\n---\n" + configmap("two") + "--- # last\n" + configmap("three")
    listed = "apiVersion: v1\nkind: List\nitems:\n" + "".join(
        "- " + configmap(name).rstrip().replace("\n", "\n  ") + "\n" for name in ("four", "five")) + "---\n" + configmap("six")
    write(f"{folder}/a.yaml", several.encode())
    write(f"{folder}/b.yaml", codecs.BOM_UTF8 + configmap("bom").replace("\n", "\r\n").encode())
    write(f"{folder}/c.yaml", configmap("utf-16").encode("utf-16"))
    write(f"{folder}/d.yaml", listed.encode())
    write(f"{folder}/e.yaml", b"# nothing\n")
    write(f"{folder}/f.json", "\n".join(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {
        "text": "ä\nb\n"}}) for name in ("seven", "eight")).encode())
    server.restart("--create-manifests", folder)
    code, found = server.call("GET", CONFIGMAPS)
    texts = {item["metadata"]["name"]: item["data"]["text"] for item in found["items"] if "text" in item.get("data", {})}
    names = {"one", "two", "three", "bom", "utf-16", "four", "five", "six", "seven", "eight"}
    expect(code == 200 and texts == dict.fromkeys(names, "ä\nb\n"), texts)


def case_manifests_that_are_wrong(server):
    server.stop()
    folder = f"{server.folder}/manifests"
    server.flags += ["--create-manifests", folder]
    for name, text, says in (("c.yaml", "a: [", "line "), ("b.yaml", "{apiVersion: v1, kind: Map}", "unknown apiVersion or kind"),
                             ("a.yaml", configmap("A"), "is invalid: metadata.name")):
        write(f"{folder}/{name}", text.encode())  # it is read before the earlier ones
        server.launch()
        expect(server.process.wait(60) == 1 and says in server.whole_log().partition(f"{folder}/{name}: ")[2], name)
    expect(not complaint(server.whole_log()), "no sanitizer's report")


def case_manifests_interrupted(server):
    """A stop signal arrives while the initial objects are written. Reading a pipe holds the server at that point."""
    server.stop()
    os.mkdir(folder := f"{server.folder}/manifests")
    os.mkfifo(f"{folder}/a.yaml")
    server.flags += ["--create-manifests", folder]
    server.launch()
    with open(f"{folder}/a.yaml", "w", encoding="utf-8") as pipe:
        server.process.send_signal(signal.SIGTERM)
        pipe.write("---\n".join(configmap(f"map-{n}") for n in range(50)))
    expect(server.process.wait(60) == 0, server.log_text())
    os.unlink(f"{folder}/a.yaml")
    server.start()


def case_token_file_as_saved(server):
    path = f"{server.folder}/tokens.csv"
    write(path, codecs.BOM_UTF8 + b"first,alice,u1\r\n,,\r\nsecond,bob,u2,\"a,b\"\r\n")
    server.restart("--token-auth-file", path)
    for token, name in (("first", "alice"), ("second", "bob")):
        code, made = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews",
                                 {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}, identity=None,
                                 headers={"Authorization": f"Bearer {token}"})
        expect(code == 201 and made["status"]["userInfo"]["username"] == name, made)


def case_certificates_as_saved(server):
    """The server's own, a CA that somebody has brought, and the key for tokens."""
    server.stop()
    forms = {"ca": "utf-8-sig", "apiserver": "utf-16", "sa": "utf-8-sig"}
    kept = {}
    for name, encoding in forms.items():
        for path in (f"{server.pki}/{name}.{end}" for end in ("crt", "key")):
            if os.path.exists(path):
                kept[path] = read_file(path)
                write(path, kept[path].replace("\n", "\r\n").encode(encoding))
    server.start()
    for path, text in kept.items():  # for this client, which wants them plain
        write(path, text.encode())
    code, made = server.call("GET", "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication")
    expect(code == 200 and made["data"]["client-ca-file"].replace("\r", "") == kept[f"{server.pki}/ca.crt"], made)
