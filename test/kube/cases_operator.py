"""What operators set: the flags of kubeadm's manifests, limits on requests, a stop that balancers see coming."""
import concurrent.futures
import os
import signal
import subprocess

from cases_api import expect
from cases_auth import ALICE, RBAC, with_tokens

MAPS = "/api/v1/namespaces/default/configmaps"


def case_operator_kubeadm(server):
    """Every flag that kubeadm 1.32 passes, with the files where it has them."""
    server.stop()
    pki = os.path.join(server.folder, "kubernetes")
    os.rename(server.pki, pki)
    mine, server.pki = server.pki, pki
    flags = {
        "allow-privileged": "true", "authorization-mode": "Node,RBAC", "client-ca-file": f"{pki}/ca.crt",
        "enable-admission-plugins": "NodeRestriction", "enable-bootstrap-token-auth": "true",
        "kubelet-client-certificate": f"{pki}/apiserver-kubelet-client.crt",
        "kubelet-client-key": f"{pki}/apiserver-kubelet-client.key",
        "kubelet-preferred-address-types": "InternalIP,ExternalIP,Hostname",
        "proxy-client-cert-file": f"{pki}/front-proxy-client.crt", "proxy-client-key-file": f"{pki}/front-proxy-client.key",
        "requestheader-allowed-names": "front-proxy-client", "requestheader-client-ca-file": f"{pki}/front-proxy-ca.crt",
        "requestheader-extra-headers-prefix": "X-Remote-Extra-", "requestheader-group-headers": "X-Remote-Group",
        "requestheader-username-headers": "X-Remote-User",
        "service-account-issuer": "https://kubernetes.default.svc.cluster.local",
        "service-account-key-file": f"{pki}/sa.pub", "service-account-signing-key-file": f"{pki}/sa.key",
        "service-cluster-ip-range": "10.96.0.0/12", "tls-cert-file": f"{pki}/apiserver.crt",
        "tls-private-key-file": f"{pki}/apiserver.key"}
    # The server's own folder is another: what it is given has to be what it uses.
    server.flags += [f"--{name}={value}" for name, value in flags.items()] + [f"--cert-dir={mine}"]
    server.start()
    expect(server.call("GET", MAPS)[0] == 200, "a certificate of the cluster's CA")
    with open(f"{pki}/ca.crt", encoding="ascii") as f:
        trust = server.call("GET", "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication")[1]
        expect(trust["data"]["client-ca-file"] == f.read(), trust)


def case_operator_refusals(server):
    """What this server does not do is refused with the flag's name."""
    for flag, says in (("--authorization-mode=ABAC", 'invalid --authorization-mode "ABAC"'),
                       ("--enable-admission-plugins=PodSecurityPolicy", 'invalid --enable-admission-plugins "PodSec'),
                       ("--service-account-lookup=false", "--service-account-lookup is not supported"),
                       ("--insecure-port=8080", "--insecure-port is not supported")):
        done = subprocess.run([server.binary, flag], capture_output=True, text=True, timeout=60, check=False)
        expect(done.returncode == 2 and says in done.stderr, done)


def case_operator_limits(server):
    """One change at a time, but for administrators; who comes too early is told to come again."""
    server.flags += ["--max-mutating-requests-inflight", "1", "--enable-priority-and-fairness=false"]
    with_tokens(server)
    binding = {"metadata": {"name": "alice"}, "subjects": [{"kind": "User", "name": "alice"}],
               "roleRef": {"kind": "ClusterRole", "name": "cluster-admin", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(server.call("POST", f"{RBAC}/clusterrolebindings", binding)[0] == 201, "binding")

    def create(names, headers, identity):
        answers = []
        connection = server.connect(identity)
        for name in names:
            connection.request("POST", MAPS, f'{{"metadata":{{"name":"{name}"}}}}',
                               {"Content-Type": "application/json", **headers})
            response = connection.getresponse()
            answers.append((response.status, response.headers["Retry-After"], response.read()))
        connection.close()
        return answers

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        for kind, headers, identity in (("a", ALICE, None), ("b", {}, "admin")):
            work = [pool.submit(create, [f"{kind}-{i}-{k}" for k in range(20)], headers, identity) for i in range(16)]
            answers = {a[:2] for w in work for a in w.result()}
            expect(answers == ({(201, None), (429, "1")} if kind == "a" else {(201, None)}), answers)
    expect(create(["last"], ALICE, None)[0][0] == 201, "nothing is under way any more")


def case_operator_delay(server):
    """Told to stop, it is not ready and serves; told again, it stops."""
    server.restart("--shutdown-delay-duration", "10m")
    watch = server.watch(f"{MAPS}?watch=1")
    server.process.send_signal(signal.SIGTERM)
    while server.call("GET", "/readyz")[0] == 200:
        pass
    expect(server.call("GET", "/livez")[0] == 200, "it lives")
    expect(server.call("POST", MAPS, {"metadata": {"name": "late"}})[0] == 201, "it serves")
    expect(watch.next()["object"]["metadata"]["name"] == "late", "watches go on")
    watch.close()
    server.stop()
    server.flags[-1] = "10ms"
    server.start().stop()  # one signal is enough once the delay is over
    expect(server.whole_log().count("stopping after a delay") == 2, "both stops were delayed")
