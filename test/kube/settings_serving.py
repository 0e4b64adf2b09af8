"""The flags that scheduler and controller manager share, and the controller manager's signers and service ranges."""
import base64
import contextlib
import http.client
import json
import pathlib
import socket
import ssl
import subprocess

from harness.bench import listens
from harness.kube import STEP_S, ApiServer, kubeconfig_for, unverified
from harness.processes import free_ports
from settings_components import run
from settings_managers import make_node, manage, own_server

PROGRAMS = {"kube-scheduler": [], "kube-controller-manager": ["--controllers=tokencleaner"]}
RBAC = "/apis/rbac.authorization.k8s.io/v1"
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"
REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
NEW_KEY = ("-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")


def openssl(*words, text=None):
    return subprocess.run(["openssl", *words], input=text, check=True, capture_output=True, text=True).stdout


def pair(b, name, subject, ca=None):
    """The path of NAME.crt and NAME.key, without the suffix. `ca` is such a path; None: self-signed."""
    stem = f"{b.folder}/{name}"
    signer = ["-CA", f"{ca}.crt", "-CAkey", f"{ca}.key", "-addext", "basicConstraints=CA:FALSE"] if ca else []
    openssl("req", "-x509", *NEW_KEY, "-days", "2", "-subj", subject, "-out", f"{stem}.crt", "-keyout", f"{stem}.key", *signer)
    return stem


def fetch(port, path="/metrics", cert=None, token=None, headers=None):
    """(status code, body)"""
    context = unverified()
    if cert:
        context.load_cert_chain(f"{cert}.crt", f"{cert}.key")
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=STEP_S)) as connection:
        connection.request("GET", path, headers={**(headers or {}), **({"Authorization": f"Bearer {token}"} if token else {})})
        response = connection.getresponse()
        return response.status, response.read().decode()


def handshake(port, name=None, tls12_cipher=None):
    """The server's certificate as DER; None if the handshake fails."""
    context = unverified()
    if tls12_cipher:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(tls12_cipher)
    try:
        with socket.create_connection(("127.0.0.1", port), STEP_S) as plain, context.wrap_socket(plain, server_hostname=name) as s:
            return s.getpeercert(True)
    except (ssl.SSLError, ConnectionError):
        return None


def der(path):
    return ssl.PEM_cert_to_DER_cert(pathlib.Path(path).read_text(encoding="ascii"))


def serve(b, program, *flags):
    """(process, port)"""
    port = free_ports(1)[0]
    process = b.start(program, *PROGRAMS[program], f"--kubeconfig={b.server.kubeconfig}", "--leader-elect=false",
                      "--bind-address=127.0.0.1", f"--secure-port={port}", *flags)
    b.until(lambda: listens("127.0.0.1", port), "its port")
    return process, port


def delegating(b):
    return [f"--authentication-kubeconfig={b.server.kubeconfig}", f"--authorization-kubeconfig={b.server.kubeconfig}"]


def token_of(b, account):
    b.server.call("POST", ACCOUNTS, {"metadata": {"name": account}})
    return b.server.call("POST", f"{ACCOUNTS}/{account}/token", {"spec": {}})[1]["status"]["token"]


def allow_metrics(b, name, *subjects):
    b.server.call("POST", f"{RBAC}/clusterroles",
                  {"metadata": {"name": name}, "rules": [{"nonResourceURLs": ["/metrics"], "verbs": ["get"]}]})
    b.server.create(f"{RBAC}/clusterrolebindings", {
        "metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": name}, "subjects": subjects})


def case_upstream_delegated_access(b):
    """No --client-ca-file: the CA is looked up in the cluster."""
    cluster, proxies = f"{b.server.pki}/ca", pair(b, "proxies", "/CN=proxies")
    proxy, other_proxy = pair(b, "proxy", "/CN=proxy", proxies), pair(b, "other", "/CN=other", proxies)
    member, stranger = pair(b, "member", f"/CN=a/O={b.name}", cluster), pair(b, "stranger", "/CN=b", cluster)
    monitor, foreign = pair(b, "monitor", "/CN=c/O=system:monitoring", cluster), pair(b, "foreign", "/CN=d/O=system:masters")
    prometheus, idle = token_of(b, b.name), token_of(b, f"{b.name}-idle")
    allow_metrics(b, b.name, {"kind": "ServiceAccount", "namespace": "default", "name": b.name}, {"kind": "Group", "name": b.name})
    named = {"X-Remote-User": "e", "X-Remote-Group": b.name}
    rows = (({}, 403), ({"path": "/healthz"}, 200), ({"path": "/healthz", "token": "wrong"}, 401), ({"path": "/other"}, 403),
            ({"token": prometheus}, 200), ({"token": prometheus, "path": "/other"}, 403), ({"token": idle}, 403),
            ({"token": "wrong"}, 401), ({"cert": member}, 200), ({"cert": stranger}, 403), ({"cert": monitor}, 200),
            ({"cert": f"{b.server.pki}/admin", "path": "/other"}, 404), ({"cert": foreign}, 401),
            ({"cert": foreign, "token": prometheus}, 200), ({"cert": proxy, "headers": named}, 200),
            ({"cert": proxy, "headers": {"X-Remote-User": "e"}}, 403), ({"cert": proxy}, 401),
            ({"cert": other_proxy, "headers": named}, 401), ({"cert": stranger, "headers": named}, 403), ({"headers": named}, 403))
    for program in PROGRAMS:
        process, port = serve(b, program, *delegating(b), f"--requestheader-client-ca-file={proxies}.crt",
                              "--requestheader-allowed-names=proxy")
        b.until(lambda port=port: fetch(port, cert=member)[0] == 200, "the lookup of the CA")
        wrong = [(row, code, got) for row, code in rows if (got := fetch(port, **row))[0] != code]
        assert not wrong, (program, wrong)
        assert json.loads(fetch(port, cert=stranger)[1])["message"] == 'forbidden: User "b" cannot get path "/metrics"'
        b.kill(process)


def case_delegated_answers_expire(b):
    """Answers are cached for an hour by one process, and hardly at all by the other."""
    def codes():
        return [fetch(port, token=token)[0] for port in ports]

    def with_ttl(ttl):
        return serve(b, program, *delegating(b), f"--authentication-token-webhook-cache-ttl={ttl}",
                     f"--authorization-webhook-cache-authorized-ttl={ttl}", "--authorization-webhook-cache-unauthorized-ttl=0s")[1]

    for program in PROGRAMS:
        name = f"{b.name}-{program}"
        token, ports = token_of(b, name), [with_ttl("1h"), with_ttl("0s")]
        b.until(lambda: codes() == [403, 403], "the first reviews")
        allow_metrics(b, name, {"kind": "ServiceAccount", "namespace": "default", "name": name})
        assert codes() == [200, 200]
        b.server.call("DELETE", f"{RBAC}/clusterrolebindings/{name}")
        assert codes() == [200, 403]
        b.server.call("DELETE", f"{ACCOUNTS}/{name}")
        b.until(lambda: codes() == [200, 401], "the end of the token")
        b.stop_all()


def kubeconfig(b, server, token):
    return b.write(f"kubeconfig-{token[-8:]}", kubeconfig_for(server, f"{b.server.pki}/ca.crt", {"token": token}))


def case_delegation_without_rights(b):
    """The user of the kubeconfigs may neither review nor look up: nobody gets in by that."""
    token, admin = token_of(b, b.name), f"{b.server.pki}/admin"
    weak = kubeconfig(b, f"https://127.0.0.1:{b.server.port}", token)
    flags = [f"--authentication-kubeconfig={weak}", f"--authorization-kubeconfig={weak}"]
    for program, more in PROGRAMS.items():
        done = run(b, program, *more, *flags, f"--kubeconfig={b.server.kubeconfig}", "--leader-elect=false",
                   f"--secure-port={free_ports(1)[0]}", "--authentication-tolerate-lookup-failure=false")
        assert done.returncode == 1 and "may not read the ConfigMap" in done.stderr and "Sanitizer" not in done.stderr, done
        b.write("log", "")
        port = serve(b, program, *flags, "--authentication-tolerate-lookup-failure")[1]
        b.until(lambda: "cannot look up the client CA" in b.logs(), "the warning")
        assert [fetch(port, **row)[0] for row in ({"token": token}, {"cert": admin}, {"path": "/livez"})] == [401, 500, 200]
        port = serve(b, program, *flags, "--authentication-tolerate-lookup-failure=false", "--authentication-skip-lookup")[1]
        b.until(lambda port=port: fetch(port, "/readyz")[0] == 200, "its readiness")
        b.stop_all()


def case_request_headers(b):
    """The audit log shows the reviews that the API server is asked for."""
    def specs():
        lines = pathlib.Path(log).read_text(encoding="utf-8").splitlines(keepends=True)
        return [json.loads(line)["requestObject"]["spec"] for line in lines if line.endswith("\n")]

    proxies, log = pair(b, "proxies", "/CN=proxies"), b.write("audit.log", "")
    proxy = pair(b, "proxy", "/CN=proxy", proxies)
    policy = b.write("policy.json", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [
        {"level": "Request", "omitStages": ["RequestReceived"],
         "resources": [{"group": "authorization.k8s.io", "resources": ["subjectaccessreviews"]}]}]})
    with own_server(b, f"--audit-policy-file={policy}", f"--audit-log-path={log}") as server:
        for program in PROGRAMS:
            port = serve(b, program, f"--authorization-kubeconfig={server.kubeconfig}",
                         f"--requestheader-client-ca-file={proxies}.crt", "--requestheader-username-headers=Who",
                         "--requestheader-group-headers=Team", "--requestheader-uid-headers=Number,X-Remote-Uid",
                         "--requestheader-extra-headers-prefix=More-")[1]
            headers = {"Who": program, "Team": "b", "Number": "7", "More-c": "d", "X-Remote-Group": "system:masters"}
            b.until(lambda port=port, headers=headers: fetch(port, cert=proxy, headers=headers)[0] == 403, "the refusal")
            expected = {"user": program, "uid": "7", "groups": ["b", "system:authenticated"], "extra": {"c": ["d"]},
                        "nonResourceAttributes": {"verb": "get", "path": "/metrics"}}
            b.until(lambda expected=expected: expected in specs(), "the review")


def case_tls_and_logs(b):
    named, kept = pair(b, "named", "/CN=named"), f"{b.folder}/kept"
    aes128, aes256 = "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384"
    for program in PROGRAMS:
        b.write("log", "")
        given = pair(b, program, "/CN=given")
        port = serve(b, program, f"--cert-dir={b.folder}", f"--tls-sni-cert-key={named}.crt,{named}.key:a.example.com",
                     "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "--authorization-always-allow-paths=/metr*",
                     "--disabled-metrics=leader_election_master_status", "--v=4", "--logging-format=text", "--profiling=false",
                     "--feature-gates=RotateKubeletServerCertificate=true")[1]
        assert (handshake(port), handshake(port, "a.example.com")) == (der(f"{given}.crt"), der(f"{named}.crt"))
        assert handshake(port, tls12_cipher=aes128) and not handshake(port, tls12_cipher=aes256)
        code, page = fetch(port)
        assert code == 200 and "process_" in page and "leader_election_master_status" not in page, page
        assert fetch(port, "/healthz")[0] == 403
        b.stop_all()
        assert "debug" in b.logs().lower() and '"level"' not in b.logs() and "warning" not in b.logs(), b.logs()
        shown = set()
        for _ in range(2):
            port = serve(b, program, f"--cert-dir={kept}", "--tls-min-version=VersionTLS13")[1]
            shown.add(handshake(port))
            assert not handshake(port, tls12_cipher="ALL")
            b.stop_all()
        assert len(shown - {None}) == len(shown) == 1


def case_wrong_component_flags(b):
    for program, flag, says in (
            *((program, "--feature-gates=JobManagedBy=false", "cannot be turned off") for program in PROGRAMS),
            ("kube-scheduler", "--authorization-always-allow-paths=/*/a", "* may only be at the end"),
            ("kube-scheduler", "--leader-elect-resource-name=A", "invalid --leader-elect-resource-name"),
            ("kube-scheduler", "--master=nowhere", "is not a URL"),
            ("kube-controller-manager", "--service-cluster-ip-range=10.0.0.0", "invalid --service-cluster-ip-range"),
            ("kube-controller-manager", "--cluster-signing-kubelet-client-key-file=a", "must be given together")):
        done = run(b, program, f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0", flag)
        assert done.returncode == 1 and says in done.stderr and "Sanitizer" not in done.stderr, done


def case_master_prefix_and_lease(b):
    """The kubeconfig names a closed port."""
    store, closed = free_ports(2)
    server = ApiServer(b.server.binary, flags=[f"--store-listen=http://127.0.0.1:{store}", "--etcd-prefix=/a/b",
                                               "--disable-admission-plugins=ServiceAccount"])
    file = b.write("scheduler.json", {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
                                      "leaderElection": {"leaderElect": False, "resourceName": "overridden"}})
    try:
        server.start()
        text = pathlib.Path(server.kubeconfig).read_text(encoding="ascii")
        config = b.write("kubeconfig", text.replace(f":{server.port}", f":{closed}"))
        server.call("POST", "/api/v1/nodes", {"metadata": {"name": "n"}, "status": {"allocatable": {"pods": "9"}}})
        server.call("POST", "/api/v1/namespaces/default/pods", {"metadata": {"name": "p"}, "spec": {
            "tolerations": [{"operator": "Exists"}], "containers": [{"name": "c", "image": "i"}]}})
        for program, flags, path, field in (
                ("kube-scheduler", [f"--config={file}", "--leader-elect"], "namespaces/default/pods/p", "nodeName"),
                ("kube-controller-manager", ["--controllers=node-ipam", "--allocate-node-cidrs", "--cluster-cidr=10.1.0.0/16"],
                 "nodes/n", "podCIDR")):
            b.start(program, *flags, f"--kubeconfig={config}", f"--master=https://127.0.0.1:{server.port}", "--secure-port=0",
                    f"--store=http://127.0.0.1:{store}", "--etcd-prefix=a//b/", f"--leader-elect-resource-name=my-{program}",
                    "--leader-elect-resource-namespace=default")
            lease = f"/apis/coordination.k8s.io/v1/namespaces/default/leases/my-{program}"
            b.until(lambda lease=lease: server.call("GET", lease)[0] == 200, "the Lease")
            b.until(lambda path=path, field=field: server.call("GET", f"/api/v1/{path}")[1]["spec"].get(field), field)
        b.stop_all()
        server.stop()
    finally:
        server.remove()


def case_election_turned_off_in_file(b):
    port = free_ports(1)[0]
    b.start("kube-scheduler", f"--kubeconfig={b.server.kubeconfig}", f"--secure-port={port}", "--config=" + b.write("file.json", {
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "leaderElection": {"leaderElect": False, "resourceName": b.name}}), "--authorization-always-allow-paths=/metrics")
    b.until(lambda: listens("127.0.0.1", port) and f'status{{name="{b.name}"}} 1' in fetch(port)[1], "its work")
    assert not b.get(f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{b.name}")


def case_service_ranges_are_avoided(b):
    for number, (services, expected) in enumerate((("10.1.0.0/23,fd00::/108", ["10.1.2.0/24", "fd00:0:0:1::/64"]),
                                                   ("10.0.0.0/16,fd00:1::/108", ["10.1.0.0/24", "fd00::/64"]))):
        with own_server(b):
            manage(b, "--controllers=node-ipam", "--allocate-node-cidrs", "--cluster-cidr=10.1.0.0/16,fd00::/56",
                   f"--service-cluster-ip-range={services}")
            make_node(b, f"n{number}", True)
            assert b.until(lambda number=number: b.get(f"/api/v1/nodes/n{number}")["spec"].get("podCIDRs"), "ranges") == expected


def store_as_legacy(b, store, name):
    """The API takes no new requests to that signer."""
    request = b.get(f"{REQUESTS}/{name}")
    request["spec"]["signerName"] = "kubernetes.io/legacy-unknown"
    del request["metadata"]["resourceVersion"]
    entry = {"key": f"/registry/certificatesigningrequests/{name}", "value": json.dumps(request)}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", store, timeout=STEP_S)) as gateway:
        gateway.request("POST", "/v3/kv/put", json.dumps({k: base64.b64encode(v.encode()).decode() for k, v in entry.items()}))
        assert gateway.getresponse().status == 200


def case_signers(b):
    """Each has a CA of its own. At first only one has any, and the requests to the others wait."""
    def issuer(name):
        pem = base64.b64decode(b.get(f"{REQUESTS}/{name}")["status"].get("certificate", "")).decode()
        return pem and openssl("x509", "-noout", "-issuer", text=pem).split("=")[-1].strip()

    node, client = "/O=system:nodes/CN=system:node:a", ["digital signature", "client auth"]
    signers = (("kube-apiserver-client", ["/CN=a"], client,
                "--cluster-signing-kube-apiserver-client-cert-file", "--cluster-signing-kube-apiserver-client-key-file"),
               ("kube-apiserver-client-kubelet", [node], client,
                "--cluster-signing-kubelet-client-cert-file", "--cluster-signing-kubelet-client-key-file"),
               ("kubelet-serving", [node, "-addext", "subjectAltName=DNS:a"], ["digital signature", "server auth"],
                "--cluster-signing-kubelet-serving-cert-file", "--cluster-signing-kubelet-serving-key-file"),
               ("legacy-unknown", ["/CN=b"], client,
                "--cluster-signing-legacy-unknown-cert-file", "--cluster-signing-legacy-unknown-key-file"))
    store = free_ports(1)[0]
    with own_server(b, f"--store-listen=http://127.0.0.1:{store}") as server:
        flags = []
        for name, subject, usages, cert_flag, key_flag in signers:
            ca = pair(b, name, f"/CN={name}")
            flags += [f"{cert_flag}={ca}.crt", f"{key_flag}={ca}.key"]
            pem = openssl("req", "-new", *NEW_KEY, "-keyout", f"{b.folder}/unused.key", "-subj", *subject)
            made = server.create(REQUESTS, {"metadata": {"name": name}, "spec": {
                "signerName": f"kubernetes.io/{name.replace('legacy', 'other')}", "usages": usages,
                "request": base64.b64encode(pem.encode()).decode()}})
            made["status"] = {"conditions": [{"type": "Approved", "status": "True"}]}
            assert server.call("PUT", f"{REQUESTS}/{name}/approval", made)[0] == 200
        store_as_legacy(b, store, "legacy-unknown")
        manage(b, "--controllers=csrsigning", *flags[4:6])
        b.until(lambda: issuer("kubelet-serving"), "the certificate")
        b.stop_all()
        assert [issuer(row[0]) for row in signers] == ["", "", "kubelet-serving", ""]
        manage(b, "--controllers=csrsigning", *flags)
        b.until(lambda: all(issuer(row[0]) == row[0] for row in signers), "all certificates")


def case_serving_certificates_are_approved(b):
    """The controller runs as its own service account. The requests that it must approve come last."""
    def ask(name, requester, node, names, group="system:nodes"):
        pem = openssl("req", "-new", *NEW_KEY, "-keyout", f"{b.folder}/unused.key", "-addext", f"subjectAltName={names}",
                      "-subj", f"/O=system:nodes/CN=system:node:{node}")
        context = unverified()
        user = pair(b, "user", f"/O={group}/O=system:bootstrappers/CN=system:node:{requester}", f"{server.pki}/ca")
        context.load_cert_chain(f"{user}.crt", f"{user}.key")
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", server.port, context=context, timeout=STEP_S)) as api:
            api.request("POST", REQUESTS, json.dumps({"metadata": {"name": name}, "spec": {
                "signerName": "kubernetes.io/kubelet-serving", "usages": ["digital signature", "server auth"],
                "request": base64.b64encode(pem.encode()).decode()}}), {"Content-Type": "application/json"})
            assert api.getresponse().status == 201, name

    def approved():
        return {item["metadata"]["name"] for item in b.get(REQUESTS)["items"] if item["status"].get("conditions")}

    def node(name, *addresses):
        return {"metadata": {"name": name}, "status": {"addresses": [{"type": "InternalIP", "address": a} for a in addresses]}}

    with own_server(b, "--disable-admission-plugins=NodeRestriction") as server:  # it would refuse the first request
        server.call("POST", f"{RBAC}/clusterrolebindings", {
            "metadata": {"name": "ask"}, "roleRef": {"kind": "ClusterRole", "name": "system:node-bootstrapper"},
            "subjects": [{"kind": "Group", "name": "system:bootstrappers"}]})
        server.call("POST", "/api/v1/nodes", node("a", "192.0.2.1", "2001:db8:0::1", "a.test"))
        server.call("POST", "/api/v1/nodes", node("b", "192.0.2.2"))
        manage(b, "--controllers=csrapproving")
        ask("other-requester", "b", "a", "DNS:a")
        ask("no-node-user", "a", "a", "DNS:a", group="others")
        ask("other-name", "a", "a", "DNS:a,DNS:kubernetes")
        ask("new-address", "a", "a", "DNS:a,IP:192.0.2.3")
        ask("new-node", "c", "c", "DNS:c")
        ask("right", "a", "a", "DNS:a,DNS:a.test,IP:192.0.2.1,IP:2001:db8::1")
        pem = openssl("req", "-new", *NEW_KEY, "-keyout", f"{b.folder}/unused.key", "-subj", "/O=system:nodes/CN=system:node:a")
        server.call("POST", REQUESTS, {"metadata": {"name": "the-client"}, "spec": {
            "signerName": "kubernetes.io/kube-apiserver-client-kubelet", "usages": ["digital signature", "client auth"],
            "request": base64.b64encode(pem.encode()).decode()}})
        b.until(approved, "the approval of a client certificate")
        assert approved() == {"the-client"}, approved()
        server.call("DELETE", f"{REQUESTS}/the-client")
        manage(b, "--controllers=csrapproving", "--approve-kubelet-serving-certificates")
        b.until(approved, "the approval")
        assert approved() == {"right"}, approved()
        server.call("POST", "/api/v1/nodes", node("c"))
        server.call("PUT", "/api/v1/nodes/a/status", node("a", "192.0.2.3"))
        b.until(lambda: approved() >= {"new-address", "new-node"}, "the approvals after the Nodes changed")
        assert approved() == {"right", "new-address", "new-node"}, approved()


def check_zpages(program, port, cert, flag):
    """`flag` is the one that has set the port."""
    def structured(kind):
        accept = f"text/html, application/json; g=config.k8s.io;v=v1beta1;as={kind}"
        return json.loads(fetch(port, f"/{kind.lower()}", cert, headers={"Accept": accept})[1])

    status = structured("Statusz")
    assert status["metadata"]["name"] == program and status["emulationVersion"] == "1.36" and status["uptimeSeconds"] < 3600, status
    assert structured("Flagz")["flags"][flag] == str(port)
    assert f"\n{flag}={port}\n" in fetch(port, "/flagz", cert)[1] and "\nBinary version: 1.36." in fetch(port, "/statusz", cert)[1]
    assert fetch(port, "/flagz", cert, headers={"Accept": "application/json"})[0] == 406


def case_zpages(b):
    admin = f"{b.server.pki}/admin"
    ports = {program: serve(b, program, *delegating(b), f"--client-ca-file={b.server.pki}/ca.crt")[1] for program in PROGRAMS}
    for program, port in {**ports, "kube-apiserver": b.server.port}.items():
        check_zpages(program, port, admin, "secure-port")
        assert fetch(port, "/flagz")[0] == 403
    port = serve(b, "kube-scheduler", f"--client-ca-file={b.server.pki}/ca.crt", "--feature-gates=ComponentFlagz=false")[1]
    assert [fetch(port, path, admin)[0] for path in ("/flagz", "/statusz")] == [404, 200]
