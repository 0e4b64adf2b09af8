"""Front proxies: whose headers say who asks, and whose do not. The answers are those of Kubernetes' own server."""
import base64
import json
import subprocess

from cases_hollow import expect
from harness.kube import signing_request

REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
PROXY = "front-proxy"  # the certificate that is meant for it
ALL = "system:authenticated"
JANE = ("X-Remote-User", "jane")
# Certificate, headers, and who it is: name, groups, extra; None: 401.
CASES = (
    (PROXY, [JANE], ("jane", [ALL], {})),
    (PROXY, [JANE, ("X-Remote-Group", "b"), ("x-remote-group", "a"), ("X-Remote-Group", ""), ("X-Remote-Group", "c,d")],
     ("jane", ["b", "a", "c,d", ALL], {})),
    (PROXY, [JANE, ("X-Remote-Extra-Scopes", "x"), ("X-Remote-Extra-scopes", "y"),
             ("X-Remote-Extra-Example.org%2FTeam", "ä".encode()), ("X-Remote-Extra-50%", "z"), ("X-Remote-Extra-%41", "")],
     ("jane", [ALL], {"scopes": ["x", "y"], "example.org/team": ["ä"], "50%": ["z"], "A": [""]})),
    (PROXY, [("X-Remote-User", "system:anonymous")], ("system:anonymous", [], {})),
    (PROXY, [JANE, ("X-Remote-Group", "system:unauthenticated")], ("jane", ["system:unauthenticated"], {})),
    (PROXY, [("X-Remote-User", ""), JANE], None),
    (PROXY, [("X-Remote-User", ""), ("X-User", "joe")], ("joe", [ALL], {})),
    (PROXY, [JANE, ("X-Remote-User", "joe")], ("jane", [ALL], {})),
    (PROXY, [JANE, ("Authorization", "Bearer token-of-max")], ("jane", [ALL], {})),
    (PROXY, [("Authorization", "Bearer token-of-max")], ("max", ["staff", ALL], {})),
    (PROXY, [JANE, ("Authorization", "Bearer wrong")], ("jane", [ALL], {})),
    (PROXY, [("X-Remote-Group", "system:masters")], None),
    (PROXY, [], None),
    # Signed by the proxies' CA, but not one of them.
    ("unknown-proxy", [JANE], None),
    ("unknown-proxy", [JANE, ("Authorization", "Bearer token-of-max")], ("max", ["staff", ALL], {})),
    ("server-of-proxy", [JANE], None),
    # Of the right name, but a user's certificate.
    ("false-proxy", [JANE, ("X-Remote-Group", "system:masters")], ("front-proxy-client", [ALL], {})),
    ("self-signed", [JANE], None),
    # A user without a name is nobody; who might have been a proxy, and is not, is refused.
    ("nameless", [JANE], None),
    (None, [JANE], ("system:anonymous", ["system:unauthenticated"], {})),
    (None, [JANE, ("Authorization", "Bearer token-of-max")], ("max", ["staff", ALL], {})),
)
FLAGS = ("--requestheader-allowed-names", "other,front-proxy-client", "--requestheader-username-headers",
         "X-Remote-User,x-user", "--requestheader-group-headers", "X-Remote-Group",
         "--requestheader-extra-headers-prefix", "X-Remote-Extra-")


def certificate(pki, name, subject, authority=None, usage="clientAuth"):
    """NAME.crt and NAME.key in the folder, signed by AUTHORITY of the same folder or by itself."""
    def path(file):
        return f"{pki}/{file}"

    with open(path(f"{name}.ext"), "w", encoding="ascii") as file:
        file.write(f"extendedKeyUsage={usage}\n")
    with open(path(f"{name}.csr"), "wb") as file:
        file.write(base64.b64decode(signing_request(subject, path(f"{name}.key"))))
    signer = ["-CA", path(f"{authority}.crt"), "-CAkey", path(f"{authority}.key"), "-CAserial", path(f"{name}.srl"),
              "-CAcreateserial"] if authority else ["-signkey", path(f"{name}.key")]
    subprocess.run(["openssl", "x509", "-req", "-days", "2", "-in", path(f"{name}.csr"), "-out", path(f"{name}.crt"),
                    "-extfile", path(f"{name}.ext"), *signer], check=True, capture_output=True)


def make_certificates(pki):
    certificate(pki, PROXY, "/CN=front-proxy-client", "front-proxy-ca")
    certificate(pki, "unknown-proxy", "/CN=somebody", "front-proxy-ca")
    certificate(pki, "server-of-proxy", "/CN=front-proxy-client", "front-proxy-ca", "serverAuth")
    certificate(pki, "false-proxy", "/CN=front-proxy-client", "ca")
    certificate(pki, "nameless", "/O=staff", "ca")
    certificate(pki, "self-signed", "/CN=front-proxy-client")


def who(server, identity, headers):
    """As whom the server takes a request, which a request for a certificate tells: see CASES."""
    body = json.dumps({"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
                       "metadata": {"name": "who"}, "spec": {
                           "signerName": "example.org/none", "usages": ["client auth"],
                           "request": signing_request("/CN=x")}}).encode()
    connection = server.connect(identity)
    connection.putrequest("POST", f"{REQUESTS}?dryRun=All")
    for name, value in (("Content-Type", "application/json"), ("Content-Length", str(len(body))), *headers):
        connection.putheader(name, value)
    connection.endheaders(body)
    response = connection.getresponse()
    answer = json.loads(response.read())
    connection.close()
    if response.status == 401:
        return None
    expect(response.status == 201, answer)
    spec = answer["spec"]
    return spec["username"], spec.get("groups", []), {key: value for key, value in spec.get("extra", {}).items()
                                                      if key != "authentication.kubernetes.io/credential-id"}


def differences(server):
    """The cases in which the server takes somebody else for the user."""
    found = ((case, who(server, *case[:2])) for case in CASES)
    return [(case, user) for case, user in found if user != case[2]]


def case_front_proxies(server):
    make_certificates(server.pki)
    for group in (ALL, "system:unauthenticated"):
        server.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": f"all-{group[7:]}"}, "subjects": [{"kind": "Group", "name": group}, {
                "kind": "User", "name": "system:anonymous"}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}})
    tokens = f"{server.folder}/tokens"
    with open(tokens, "w", encoding="ascii") as file:
        file.write("token-of-max,max,1,staff\n")
    # Without any flag the cluster's own proxies are known.
    expect(who(server, PROXY, [JANE]) == ("jane", [ALL], {}), who(server, PROXY, [JANE]))
    expect(who(server, "unknown-proxy", [JANE]) is None, "of another name")
    server.restart("--token-auth-file", tokens, "--requestheader-client-ca-file", f"{server.pki}/front-proxy-ca.crt",
                   *FLAGS)
    expect(not differences(server), differences(server))
