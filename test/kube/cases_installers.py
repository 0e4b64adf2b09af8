"""The flags and files that installers, hardening guides and envtest give to the API server."""
import base64
import contextlib
import http.client
import json
import os
import socket
import ssl
import struct
import subprocess
from unittest import mock

from access import Client
from cases_api import expect
from cases_auth import alice
from cases_decide import tokens
from cases_flags import CORE, start_with
from cases_login import who
from harness.files import read_file, write_file
from harness.issuer import HttpsServer, openssl, webhook_config
from harness.kube import STEP_S, ApiServer
from harness.processes import free_ports, wait_until

P256 = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
POD = {"metadata": {"name": "p"}, "spec": {"serviceAccountName": "a", "containers": [{"name": "c", "image": "i"}]}}


def write(path, value):
    return write_file(path, value if isinstance(value, str) else json.dumps(value))


def make_pair(stem, name, kind=P256):
    """A certificate that signs itself, in STEM.crt and STEM.key."""
    openssl("req", "-x509", *kind, "-nodes", "-days", "7", "-subj", f"/CN={name}", "-addext",
            f"subjectAltName=DNS:{name},IP:127.0.0.1", "-keyout", f"{stem}.key", "-out", f"{stem}.crt")
    return stem


def decode(token):
    return [json.loads(base64.urlsafe_b64decode(part + "==")) for part in token.split(".")[:2]]


def sign(key, claims):
    parts = [base64.urlsafe_b64encode(json.dumps(part).encode()).rstrip(b"=") for part in ({"alg": "RS256"}, claims)]
    signature = openssl("dgst", "-sha256", "-sign", key, data=b".".join(parts))
    return b".".join([*parts, base64.urlsafe_b64encode(signature).rstrip(b"=")]).decode()


def request_token(server, **spec):
    return server.create(f"{CORE}/serviceaccounts/a/token", {"spec": spec})


@contextlib.contextmanager
def handshake(server, name=None, version=ssl.TLSVersion.TLSv1_3, ciphers="DEFAULT", protocol="http/1.1"):
    """Gives the TLS socket, or None if the server refuses."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.minimum_version = context.maximum_version = version
    context.set_ciphers(ciphers)
    context.set_alpn_protocols([protocol])
    with socket.create_connection(("127.0.0.1", server.port), STEP_S) as plain:
        try:
            connection = context.wrap_socket(plain, server_hostname=name)
        except (ssl.SSLError, ConnectionResetError):
            connection = None
        with connection or contextlib.nullcontext():
            yield connection


def speaks(server, **how):
    with handshake(server, **how) as connection:
        return connection is not None


def check_tokens(server):
    """Signed with P-384; the earlier RSA key and a certificate's key are in one file."""
    server.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
    answer = request_token(server)
    head, claims = decode(answer["status"]["token"])
    expect(head["alg"] == "ES384" and claims["aud"] == answer["spec"]["audiences"] == ["one", "two"], (head, claims))
    for audience, good in (("one", True), ("two", True), (claims["iss"], False)):
        expect(bool(who(server, request_token(server, audiences=[audience])["status"]["token"])) == good, audience)
    for issuer, good in ((claims["iss"], True), ("https://old.example.com", True), ("https://other.example.com", False)):
        expect(bool(who(server, sign(f"{server.pki}/sa.key", {**claims, "iss": issuer}))) == good, issuer)
    expect(request_token(server, expirationSeconds=90000)["spec"]["expirationSeconds"] == 7200, "the longest time")
    expect(server.call("POST", f"{CORE}/pods", POD)[0] == 201, "the pod")
    bound = {"apiVersion": "v1", "kind": "Pod", "name": "p"}
    claims = decode(request_token(server, expirationSeconds=3607, boundObjectRef=bound)["status"]["token"])[1]
    expect(claims["exp"] - claims["iat"] == 365 * 86400 and claims["kubernetes.io"]["warnafter"] == claims["iat"] + 3607, claims)
    document = server.call("GET", "/.well-known/openid-configuration")[1]
    expect(document["jwks_uri"] == "https://keys.example.com/k", document)
    expect(document["id_token_signing_alg_values_supported"] == ["ES384", "RS256"], document)
    keys = server.call("GET", "/openid/v1/jwks")[1]
    key = next(key for key in (json.loads(keys) if isinstance(keys, str) else keys)["keys"] if key["kid"] == head["kid"])
    point = b"".join(base64.urlsafe_b64decode(key[name] + "==") for name in "xy")
    expect(key["crv"] == "P-384" and openssl("pkey", "-in", f"{server.folder}/signer.key", "-pubout", "-outform",
                                             "DER")[-96:] == point, key)


def check_tls(server):
    for name, stem in (("a.example.com", "a"), ("x.b.example.com", "b"), ("b.example.com", "b"),
                       ("c.example.com", "pki/apiserver"), (None, "pki/apiserver")):
        with handshake(server, name) as connection:
            expect(connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(read_file(f"{server.folder}/{stem}.crt")), name)
    for ciphers, good in (("ECDHE-ECDSA-AES128-GCM-SHA256", True), ("ECDHE-ECDSA-CHACHA20-POLY1305", True),
                          ("ECDHE-ECDSA-AES256-GCM-SHA384", False)):
        expect(speaks(server, version=ssl.TLSVersion.TLSv1_2, ciphers=ciphers) == good, ciphers)
    with handshake(server, protocol="h2") as connection, connection.makefile("rb") as frames:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
        settings = dict(struct.iter_unpack(">HI", frames.read(int.from_bytes(frames.read(9)[:3], "big"))))
        expect(settings[3] == 77, settings)


def check_apis(server):
    for path, code in (("/apis/batch", 404), ("/apis/batch/v1", 404), ("/apis/batch/v1/jobs", 404),
                       ("/apis/apps/v1/daemonsets", 404),
                       ("/apis/apps/v1/deployments", 200), ("/apis/autoscaling/v1", 404), ("/apis/autoscaling/v2", 200),
                       ("/debug/pprof/", 404)):
        expect(server.call("GET", path)[0] == code, path)
    groups = {group["name"]: [v["version"] for v in group["versions"]] for group in server.call("GET", "/apis")[1]["groups"]}
    expect("batch" not in groups and groups["autoscaling"] == ["v2"], groups)
    aggregated = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}
    for text in (json.dumps(server.call("GET", "/apis/apps/v1")), json.dumps(server.call("GET", "/apis", headers=aggregated))):
        expect('"deployments"' in text and '"daemonsets"' not in text and '"cronjobs"' not in text, text[:300])
    page = server.call("GET", "/metrics")[1]
    expect("\napiserver_request_total" in page and "\napiserver_request_duration_seconds" not in page, "the metrics")
    service = wait_until(lambda: server.call("GET", f"{CORE}/services/kubernetes")[1].get("spec"), STEP_S, "the service")
    expect(service["type"] == "NodePort" and service["ports"][0]["nodePort"] == 30443, service)
    expect(server.call("GET", f"{CORE}/endpoints/kubernetes")[0] == 404, "no endpoints")
    with contextlib.closing(server.watch(f"{CORE}/limitranges?watch=1")) as watch:
        expect(watch.next() is None, "the end of the watch")


def case_upstream_installer_flags(server):
    folder = server.folder
    signer = make_pair(f"{folder}/signer", "signer", ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384"))
    a, b = make_pair(f"{folder}/a", "a.example.com", ("-key", f"{server.pki}/sa.key")), make_pair(f"{folder}/b", "b.example.com")
    server.restart("--authorization-mode=Node", "--authorization-mode=RBAC", "--etcd-prefix=other", "--storage-backend=etcd3",
                   f"--service-account-signing-key-file={signer}.key", "--api-audiences=one", "--api-audiences=two",
                   "--service-account-key-file=" + write(f"{folder}/keys.pem",
                                                         read_file(f"{server.pki}/sa.key") + read_file(f"{signer}.crt")),
                   "--service-account-issuer=https://new.example.com", "--service-account-issuer=https://old.example.com",
                   "--service-account-max-token-expiration=2h", "--service-account-extend-token-expiration=true",
                   "--service-account-jwks-uri=https://keys.example.com/k", "--service-account-lookup=true",
                   f"--tls-sni-cert-key={a}.crt,{a}.key", f"--tls-sni-cert-key={b}.crt,{b}.key:*.b.example.com",
                   "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                   "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "--http2-max-streams-per-connection=77",
                   "--runtime-config=apps/v1/daemonsets=false,apps/v1=true,batch/v1=false", "--runtime-config=autoscaling/v1=false",
                   "--disabled-metrics=apiserver_request_duration_seconds", "--profiling=false", "--enable-aggregator-routing=true",
                   "--endpoint-reconciler-type=none", "--kubernetes-service-node-port=30443", "--min-request-timeout=1")
    check_tokens(server)
    check_tls(server)
    check_apis(server)


def case_installer_system_cipher_suites(server):
    context = ssl.create_default_context(cafile=f"{server.pki}/ca.crt")
    strong = "TLS_AES_256_GCM_SHA384"
    policy = f"openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nCiphersuites = {strong}\n"
    for text, suite in (("", "TLS_AES_128_GCM_SHA256"), (policy, strong)):
        with mock.patch.dict(os.environ, OPENSSL_CONF=write(f"{server.folder}/openssl.cnf", text)):
            server.restart()
        with context.wrap_socket(socket.create_connection(("127.0.0.1", server.port)), server_hostname="127.0.0.1") as tls:
            expect(tls.cipher()[0] == suite, tls.cipher())


def case_installer_changed_certificate_that_cannot_be_loaded(server):
    """It is logged, and the earlier one stays in use."""
    def warnings():
        expect(Client(server).call("GET", "/version")[0] == 200, "a new connection")
        return server.log_text().count("cannot load a changed certificate")

    named = make_pair(f"{server.folder}/named", "a.example.com")
    server.restart(f"--tls-sni-cert-key={named}.crt,{named}.key")
    for count, key in enumerate((f"{named}.key", f"{server.pki}/apiserver.key"), 1):
        os.replace(write(f"{key}.new", "no key"), key)
        wait_until(lambda c=count: warnings() == c, STEP_S, f"the warning about {key}")
        expect(key in server.log_text(), "its name")


def case_installer_audit_log_in_a_new_folder(server):
    policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}
    log = f"{server.folder}/kubernetes/audit/audit.log"
    server.restart("--audit-policy-file=" + write(f"{server.folder}/policy.json", policy), f"--audit-log-path={log}")
    wait_until(lambda: server.call("GET", f"{CORE}/secrets/a") and "secrets/a" in read_file(log), STEP_S, "an event")


def case_installer_store_and_logs(server):
    maps = f"{CORE}/configmaps"
    secret = base64.b64encode(b"k" * 32).decode()
    sealing = "--encryption-provider-config=" + write(f"{server.folder}/seal.json", {
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [{
            "resources": ["configmaps"], "providers": [{"aescbc": {"keys": [{"name": "k", "secret": secret}]}},
                                                       {"identity": {}}]}]})
    store = f"127.0.0.1:{free_ports(1)[0]}"
    server.call("POST", maps, {"metadata": {"name": "before"}})
    start_with(server, "--etcd-prefix=/a//b/", sealing, f"--store-listen=http://{store}", "--etcd-compaction-interval=50ms",
               "--v=4",
               "--logging-format=text", "--tls-min-version=VersionTLS13", "--external-hostname=api.example.com", tokens(server),
               "--authorization-mode=AlwaysAllow")
    expect(server.call("GET", f"{maps}/before")[0] == 404, "another prefix")
    code, made = alice(server, "POST", maps, {"metadata": {"name": "after"}})
    expect(code == 201 and server.call("GET", maps, identity=None)[0] == 401, "everybody but anonymous users")
    with contextlib.closing(http.client.HTTPConnection(store, timeout=STEP_S)) as gateway:
        gateway.request("POST", "/v3/kv/range", json.dumps({"key": base64.b64encode(b"/a/b/configmaps/default/after").decode()}))
        value = base64.b64decode(json.load(gateway.getresponse())["kvs"][0]["value"])
    expect(value.startswith(b"k8s:enc:aescbc:"), value)
    wait_until(lambda: "\tdebug\t" in server.log_text(), STEP_S, "debug lines as text")
    server.call("DELETE", f"{maps}/after")
    past = f"{maps}?resourceVersionMatch=Exact&resourceVersion={made['metadata']['resourceVersion']}"
    wait_until(lambda: server.call("GET", past)[0] == 410, STEP_S, "a compaction")
    expect(speaks(server) and not speaks(server, version=ssl.TLSVersion.TLSv1_2), "the versions of TLS")
    document = server.call("GET", "/.well-known/openid-configuration")[1]
    expect(document["jwks_uri"] == f"https://api.example.com:{server.port}/openid/v1/jwks", document)
    start_with(server, tokens(server), "--authorization-mode=AlwaysDeny")
    expect(server.call("GET", f"{maps}/before")[0] == 200, "the first prefix")
    code, status = alice(server, "GET", "/version")
    expect(code == 403 and status["message"].endswith("Everything is forbidden."), status)


def case_upstream_audit_webhook(server):
    calls = []

    def answer(_method, path, body):
        calls.append((path, json.loads(body)))
        return (503 if len(calls) == 1 else 200), {}

    with contextlib.closing(HttpsServer(server.folder, "audit", answer)) as hook:
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
            {"level": "Metadata", "users": ["kubernetes-admin"], "resources": [{"resources": ["secrets"]}]}]}
        server.restart("--audit-policy-file=" + write(f"{server.folder}/policy.json", policy),
                       "--audit-webhook-config-file=" + webhook_config(f"{server.folder}/audit", f"{hook.url}//events",
                                                                       hook.certificate),
                       "--audit-webhook-mode=batch", "--audit-webhook-batch-max-size=2", "--audit-webhook-batch-max-wait=2s",
                       "--audit-webhook-initial-backoff=10ms", "--audit-webhook-batch-throttle-enable=false")
        for name in "abc":
            server.call("GET", f"{CORE}/secrets/{name}")
        wait_until(lambda: sum(len(batch["items"]) for _, batch in calls[1:]) == 3, STEP_S, "three events, and one retry")
    expect(calls[0] in calls[1:] and all(len(batch["items"]) <= 2 for _, batch in calls), calls)
    expect({(path.partition("?")[0], batch["kind"], batch["apiVersion"]) for path, batch in calls}
           == {("/events", "EventList", "audit.k8s.io/v1")}, calls)
    expect(sorted(event["objectRef"]["name"] for _, batch in calls[1:] for event in batch["items"]) == list("abc"), calls)


def case_installer_audit_webhook_falls_behind(server):
    """One batch may pass; two events fit into the buffer, and are sent when the server stops. The log gets all."""
    names = []

    def answer(_method, _path, body):
        names.extend(event["objectRef"]["name"] for event in json.loads(body)["items"])
        return 200, {}

    with contextlib.closing(HttpsServer(server.folder, "audit", answer)) as hook:
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
                  "rules": [{"level": "Metadata"}]}
        server.restart("--audit-policy-file=" + write(f"{server.folder}/policy.json", policy),
                       "--audit-webhook-config-file=" + webhook_config(f"{server.folder}/audit", hook.url, hook.certificate),
                       f"--audit-log-path={server.folder}/audit.log", "--audit-webhook-batch-max-size=1",
                       "--audit-webhook-batch-buffer-size=2", "--audit-webhook-batch-throttle-qps=0.0001",
                       "--audit-webhook-batch-throttle-burst=1")
        server.call("GET", f"{CORE}/secrets/a")
        wait_until(lambda: names, STEP_S, "the first batch")
        for name in "bcde":
            server.call("GET", f"{CORE}/secrets/{name}")
        expect(names == ["a"], names)
        server.stop()
    expect(names == list("abc") and "events were dropped" in server.log_text(), names)
    expect(len(read_file(f"{server.folder}/audit.log").splitlines()) == 5, "the log")


def case_installer_audit_webhook_is_silent(server):
    """The server stops all the same, and says what was lost."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        config = webhook_config(f"{server.folder}/audit", f"https://127.0.0.1:{silent.getsockname()[1]}", f"{server.pki}/ca.crt")
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}
        server.restart("--audit-policy-file=" + write(f"{server.folder}/policy.json", policy),
                       f"--audit-webhook-config-file={config}", "--audit-webhook-batch-max-size=1")
        server.call("GET", f"{CORE}/secrets/a")
        server.stop()
    expect("the server is stopping" in server.log_text() and "events were dropped" in server.log_text(), "both events")


def case_installer_refusals(server):
    def config(name, value):
        return "--admission-control-config-file=" + write(f"{server.folder}/{name}.json", {
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration",
            "plugins": [{"name": name, "configuration": value}]})

    for flag, says in (
            ("--tls-min-version=1.3", "invalid --tls-min-version"), ("--tls-cipher-suites=AES", 'cipher suite "AES"'),
            ("--tls-sni-cert-key=a.crt", "invalid --tls-sni-cert-key"), ("--storage-backend=etcd2", "invalid --storage-backend"),
            ("--runtime-config=coordination.k8s.io/v1beta1", "this API is not supported"),
            ("--runtime-config=metrics.k8s.io/v1", "this API is not supported"),
            ("--runtime-config=api/all=false", "namespaces"),
            ("--service-account-max-token-expiration=1m", "between 1 hour"), (f"--service-account-key-file={server.log}", "no key"),
            ("--disable-admission-plugins=ValidatingWebhook", "is unknown"),
            ("--enable-admission-plugins=EventRateLimit", "needs a configuration"),
            (config("ResourceQuota", {}), "ResourceQuota: a configuration for this plugin is not supported"),
            (config("PodNodeSelector", {"podNodeSelectorConfig": {}}), 'unknown field "podNodeSelectorConfig"')):
        done = subprocess.run([server.binary, f"--store=embedded:{server.folder}/other", f"--cert-dir={server.pki}",
                               "--secure-port=0",
                               "--bind-address=127.0.0.1", flag], capture_output=True, text=True, check=False, timeout=STEP_S)
        expect(done.returncode in (1, 2) and says in done.stderr and "Sanitizer" not in done.stderr, (flag, done.stderr))


def case_installer_envtest(server):
    """The command lines and files of controller-runtime's envtest, with the programs of `keelson envtest`."""
    command = [f"{os.path.dirname(server.binary)}/keelson", "envtest"]
    first, assets = (subprocess.run(command, env={**os.environ, "XDG_CACHE_HOME": f"{server.folder}/cache"}, capture_output=True,
                                    text=True, check=True, timeout=STEP_S).stdout.strip() for _ in range(2))
    expect(first == assets and assets.startswith(os.path.realpath(server.folder)), assets)
    certs = f"{server.folder}/certs"
    os.mkdir(certs)
    given = read_file(make_pair(f"{certs}/apiserver", "localhost") + ".crt")
    make_pair(f"{certs}/sa-signer", "signer")
    client, peer, port = free_ports(3)
    with contextlib.ExitStack() as stack, open(server.log, "ab") as log:
        for words in ([f"{assets}/etcd", f"--advertise-client-urls=http://127.0.0.1:{client}", f"--data-dir={server.folder}/etcd",
                       f"--listen-client-urls=http://127.0.0.1:{client}", f"--listen-peer-urls=http://127.0.0.1:{peer}"],
                      [f"{assets}/kube-apiserver", "--allow-privileged=true", "--authorization-mode=RBAC",
                       "--bind-address=127.0.0.1",
                       f"--cert-dir={certs}", f"--client-ca-file={server.pki}/ca.crt", "--disable-admission-plugins=ServiceAccount",
                       f"--etcd-servers=http://127.0.0.1:{client}", f"--secure-port={port}",
                       f"--service-account-issuer=https://127.0.0.1:{port}/", f"--service-account-key-file={certs}/sa-signer.crt",
                       f"--service-account-signing-key-file={certs}/sa-signer.key", "--service-cluster-ip-range=10.0.0.0/24"]):
            # It passes these two flags if --help has them.
            text = subprocess.run([words[0], "--help"], capture_output=True, text=True, check=True, timeout=STEP_S).stdout
            expect("--insecure-port" not in text and "--unsafe-no-fsync" not in text, words[0])
            process = stack.enter_context(subprocess.Popen(words, stdout=log, stderr=log))
            stack.callback(process.kill)
        other = ApiServer(server.binary)
        stack.callback(other.remove)
        os.mkdir(other.pki)
        other.port = port
        write(f"{other.pki}/ca.crt", given)
        for name in ("admin.crt", "admin.key"):
            write(f"{other.pki}/{name}", read_file(f"{server.pki}/{name}"))

        def is_healthy():
            expect(process.poll() is None, "the API server has ended")
            with contextlib.suppress(ConnectionError):
                return other.call("GET", "/healthz", identity=None)[0] == 200
            return False

        wait_until(is_healthy, 2 * STEP_S, "/healthz")
        other.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
        token = request_token(other)["status"]["token"]
        expect(decode(token)[0]["alg"] == "ES256" and who(other, token) and read_file(f"{certs}/apiserver.crt") == given, token)
