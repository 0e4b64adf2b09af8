"""--check-files gives the verdict of a real start on every input file, and has no effect. The flags are taken from --help."""
import base64
import os
import pathlib
import select
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator

import settings_kubelet
from harness import network
from harness.bench import Bench, listens
from harness.processes import complaint, free_ports
from harness.runner import Skip
from settings_components import run
from settings_files import CREATED, DIRECTORY, LATER, PAIRS, WRITTEN, bad_files, file_flags
from settings_serving import openssl, pair

SERVER = {"apiVersion": "apiserver.config.k8s.io/v1"}
# The text of a good file, a word in it, and that word with a typo.
Sample = tuple[object, str, str]


def snapshot(b: Bench) -> dict[pathlib.Path, tuple[int, int, int]]:
    paths = (pathlib.Path(b.folder), *pathlib.Path(b.folder).rglob("*"))
    return {path: (about.st_ino, about.st_size, about.st_ctime_ns) for path in paths for about in [path.lstat()]}


def accepted(b: Bench, program: str, flags: list[str]) -> None:
    before = snapshot(b)
    done = run(b, program, *flags, "--check-files")
    assert (done.returncode, done.stdout, done.stderr) == (0, "", ""), done
    assert snapshot(b) == before, (program, flags)


def refused_alike(b: Bench, program: str, flags: list[str], *words: str) -> None:
    before = snapshot(b)
    check = run(b, program, *flags, "--check-files")
    assert check.returncode in (1, 2) and not complaint(check.stderr), check
    assert all(word in check.stderr.splitlines()[-1] for word in words), (words, check)
    assert snapshot(b) == before, (program, flags)
    start = run(b, program, *flags)
    assert (start.returncode, start.stderr.splitlines()[-1]) == (check.returncode, check.stderr.splitlines()[-1]), (check, start)


def accepted_beside(b: Bench, process: subprocess.Popen[bytes], is_up: Callable[[], object]) -> None:
    """The instance is stopped meanwhile, so that every change of a file would be the check's."""
    assert isinstance(process.args, list)
    b.until(is_up, "the instance")
    process.send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        accepted(b, os.path.basename(process.args[0]), process.args[1:])
    finally:
        process.send_signal(signal.SIGCONT)
    b.stop_all()


class Inputs:
    """Good and bad files. Every service that the good ones name is a socket that nobody answers on."""

    def __init__(self, b: Bench) -> None:
        self.b, self.pair = b, pair(b, "good", "/CN=good")
        self.sockets = [socket.create_server(("127.0.0.1", 0)), socket.create_server(f"{b.folder}/socket", family=socket.AF_UNIX)]
        self.address = f"127.0.0.1:{self.sockets[0].getsockname()[1]}"
        self.url = f"https://{self.address}"
        self.access = {"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}],
                       "clusters": [{"name": "c", "cluster": {"server": self.url, "certificate-authority": f"{self.pair}.crt"}}]}
        self.kubeconfig = b.write("kubeconfig", self.access)

    def sample(self, flag: str) -> Sample:
        if "kubeconfig" in flag or flag.endswith("webhook-config-file"):
            return self.access, "good.crt", "godo.crt"
        is_key = flag.endswith(("key-file", "keyfile", "-key"))
        assert is_key or flag.endswith(("ca-file", "cafile", "cert-file", "certfile", "certificate", "authority")), flag
        return pathlib.Path(f"{self.pair}.{'key' if is_key else 'crt'}").read_text(encoding="ascii"), "-----\nM", "-----\n!"

    def cases(self, flag: str, samples: dict[str, Sample]) -> tuple[str, list[tuple[str, str]]]:
        """The good path, and each bad one with a part of its cause."""
        bad = list(bad_files(self.b, flag))
        if flag not in samples and (DIRECTORY.search(flag) or flag in WRITTEN | CREATED | LATER):
            path = f"{self.b.folder}/{flag}"
            if flag not in WRITTEN | CREATED:
                self.b.write(flag if flag in LATER else f"{flag}/.keep", "")
            return path, bad
        content, word, typo = samples.get(flag) or self.sample(flag)
        name = ("/a.conf" if flag == "config-dir" else "/a.yaml") if DIRECTORY.search(flag) else ""
        good = self.b.write(f"{flag}{name}", content)
        text = pathlib.Path(good).read_text(encoding="ascii")
        assert word in text, flag
        wrong = self.b.write(f"typo-{flag}{name}", text.replace(word, typo))
        return good.removesuffix(name), [*bad, (wrong.removesuffix(name), "")]

    def walk(self, program: str, usual: list[str], samples: dict[str, Sample], needs: dict[str, list[str]],
             skipped: tuple[str, ...] = ()) -> dict[str, str]:
        """Returns the good form of each flag."""
        flags = [flag for flag in file_flags(self.b, program) if flag not in skipped]
        assert set(samples) <= set(flags), flags

        def words(flag: str, path: str) -> Iterator[str]:
            yield from (*usual, *needs.get(flag, []))
            yield from (f"--{flag.replace(mine, other)}={self.pair}.{suffix}" for cert, key in PAIRS
                        for mine, other, suffix in ((cert, key, "key"), (key, cert, "crt"))
                        if mine in flag and flag.replace(mine, other) in flags)
            yield f"--{flag}={self.pair}.crt,{path}" if flag == "tls-sni-cert-key" else f"--{flag}={path}"

        cases = {flag: self.cases(flag, samples) for flag in flags}
        for flag, (good, _) in cases.items():
            accepted(self.b, program, list(words(flag, good)))
            assert not select.select(self.sockets, [], [], 0)[0], f"the check of --{flag} has connected"
        for flag, (_, bad) in cases.items():
            for path, cause in bad:
                refused_alike(self.b, program, list(words(flag, path)), cause)
        return {flag: list(words(flag, good))[-1] for flag, (good, _) in cases.items()}


def api_server_samples(i: Inputs) -> dict[str, Sample]:
    key = {"name": "k", "secret": base64.b64encode(bytes(32)).decode()}
    kms = {"apiVersion": "v2", "name": "k", "endpoint": f"unix://{i.b.folder}/socket"}
    issuer = {"issuer": {"url": i.url, "audiences": ["a"]}, "claimMappings": {"username": {"claim": "sub", "prefix": ""}}}
    tunnel = {"proxyProtocol": "HTTPConnect", "transport": {"uds": {"udsName": f"{i.b.folder}/socket"}}}
    security = {"apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
                "defaults": {"enforce": "baseline"}}
    return {
        "audit-policy-file": ({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]},
                              "Metadata", "Metdata"),
        "encryption-provider-config": ({**SERVER, "kind": "EncryptionConfiguration", "resources": [
            {"resources": ["secrets"], "providers": [{"aescbc": {"keys": [key]}}, {"kms": kms}]}]}, "aescbc", "aescbd"),
        "token-auth-file": ("token,user,uid\n", "user,", "user."),
        "authentication-config": ({**SERVER, "kind": "AuthenticationConfiguration", "jwt": [issuer]}, "https", "htps"),
        "authorization-config": ({**SERVER, "kind": "AuthorizationConfiguration",
                                  "authorizers": [{"type": "RBAC", "name": "rbac"}]}, "RBAC", "RABC"),
        "tracing-config-file": ({**SERVER, "kind": "TracingConfiguration", "endpoint": i.address}, "endpoint", "endpiont"),
        "egress-selector-config-file": ({"apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration",
                                         "egressSelections": [{"name": "cluster", "connection": tunnel}]}, "cluster", "clustr"),
        "admission-control-config-file": ({**SERVER, "kind": "AdmissionConfiguration", "plugins": [
            {"name": "PodSecurity", "configuration": security}]}, "baseline", "basline"),
        "create-manifests": ({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}}, "ConfigMap", "ConfigMpa")}


def case_check_files_of_the_api_server(b: Bench) -> None:
    i = Inputs(b)
    usual = [f"--store=embedded:{b.folder}/store", f"--cert-dir={b.folder}/pki", "--bind-address=127.0.0.1",
             f"--secure-port={free_ports(1)[0]}"]
    oidc = [f"--oidc-issuer-url={i.url}", "--oidc-client-id=c"]
    accepted(b, "kube-apiserver", [*usual, f"--etcd-servers={i.url}", f"--service-account-signing-endpoint={b.folder}/socket"])
    good = i.walk("kube-apiserver", usual, api_server_samples(i),
                  {"oidc-ca-file": oidc, "authorization-webhook-config-file": ["--authorization-mode=Webhook"]})
    for flag in "--cors-allowed-origins=(", "--etcd-servers=https://127.0.0.1:port", "--service-node-port-range=9-1":
        refused_alike(b, "kube-apiserver", [*usual, flag])
    long = b.write("long.json", {"apiVersion": "v1", "kind": "Config", "current-context": "c",
                                 "contexts": [{"name": "c", "context": {"cluster": "c"}}],
                                 "clusters": [{"name": "c", "cluster": {"server": f"{i.url}/{'p' * 600}"}}]})
    for flag in "audit-webhook-config-file", "authentication-token-webhook-config-file":
        refused_alike(b, "kube-apiserver", [*usual, good["audit-policy-file"], f"--{flag}={long}"], "longer than 510 bytes")
    for listener in i.sockets:  # A real start would wait for their answers.
        listener.close()
    for more, without in (([], ("oidc-ca-file", "authorization-webhook-config-file")),
                          ([*oidc, "--authorization-mode=RBAC,Webhook"], ("authentication-config", "authorization-config"))):
        b.write("log", "")
        flags = [*usual, *more, *(word for flag, word in good.items() if flag not in without)]
        accepted_beside(b, b.start("kube-apiserver", *flags), lambda: '"serving"' in b.logs())


def case_check_files_that_a_start_creates(b: Bench) -> None:
    pki = pathlib.Path(b.folder, "pki")
    flags = [f"--store=embedded:{b.folder}/store", f"--cert-dir={pki}", "--bind-address=127.0.0.1", "--secure-port=0",
             f"--client-ca-file={pki}/ca.crt", f"--service-account-signing-key-file={pki}/sa.key",
             f"--service-account-key-file={pki}/sa.pub", f"--audit-log-path={b.folder}/audit/log"]
    accepted(b, "kube-apiserver", flags)
    accepted_beside(b, b.start("kube-apiserver", *flags), lambda: '"serving"' in b.logs())
    accepted(b, "kube-apiserver", [*flags, "--tls-san=new.example"])
    refused_alike(b, "kube-apiserver", [*flags, "--token-auth-file=" + b.write("tokens", "token\n")], "--token-auth-file")
    (pki / "apiserver.crt").write_text("damaged")
    refused_alike(b, "kube-apiserver", flags, "apiserver.crt")
    (pki / "apiserver.crt").unlink()
    accepted(b, "kube-apiserver", flags)
    (pki / "ca.key").unlink()
    refused_alike(b, "kube-apiserver", flags, "ca.key")
    refused_alike(b, "kube-apiserver", [*flags[:4], "--cert-dir=" + (b.folder + ("/" + "d" * 99) * 11)[:1018] + "d"], "too long")


def walk_component(b: Bench, program: str, samples: dict[str, Sample], others: tuple[str, ...] = ()) -> None:
    """The flags that begin with one of `others` cannot be combined with the rest."""
    i, port = Inputs(b), free_ports(1)[0]
    usual = [f"--kubeconfig={i.kubeconfig}", f"--secure-port={port}"]
    accepted(b, program, [*usual, f"--store={i.url}"])
    good = i.walk(program, usual, samples, {})
    refused_alike(b, program, [f"--secure-port={port}"], "no cluster specified")
    refused_alike(b, program, [*usual, "--store=https://127.0.0.1:port"], "port")
    i.sockets[0].close()
    flags = [word for flag, word in good.items() if not flag.startswith(others)]
    accepted_beside(b, b.start(program, *usual, *flags), lambda: listens("127.0.0.1", port))


def case_check_files_of_the_scheduler(b: Bench) -> None:
    config = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
              "profiles": [{"plugins": {"score": {"enabled": [{"name": "ImageLocality"}]}}}]}
    walk_component(b, "kube-scheduler", {"config": (config, "Image", "Imgae")})


def case_check_files_of_the_controller_manager(b: Bench) -> None:
    walk_component(b, "kube-controller-manager", {}, ("cluster-signing-cert", "cluster-signing-key"))


def case_check_files_of_the_kubelet(b: Bench) -> None:
    i = Inputs(b)
    config = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "maxPods": 9}, "maxPods", "maxPdos"
    providers = {"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [
        {"name": "helper", "matchImages": ["a.example"], "defaultCacheDuration": "1m",
         "apiVersion": "credentialprovider.kubelet.k8s.io/v1"}]}
    os.chmod(b.write("image-credential-provider-bin-dir/helper", "#!/bin/sh\n"), 0o755)
    usual = [f"--kubeconfig={i.kubeconfig}", f"--root-dir={b.folder}/root", f"--pod-log-dir={b.folder}/logs",
             f"--cert-dir={b.folder}/pki", "--address=127.0.0.1", "--healthz-port=0", "--cgroups-per-qos=false",
             "--enforce-node-allocatable=", f"--container-runtime-endpoint=unix://{b.folder}/socket"]
    good = i.walk("kubelet", usual,
                  {"config": config, "config-dir": config, "image-credential-provider-config": (providers, "helper", "hepler")},
                  {"bootstrap-kubeconfig": [f"--kubeconfig={b.folder}/not-joined"],
                   "image-credential-provider-config": [
                       f"--image-credential-provider-bin-dir={b.folder}/image-credential-provider-bin-dir"],
                   "image-credential-provider-bin-dir": ["--image-credential-provider-config=" + b.write("providers", providers)]})
    for flag in "--node-ip=127.0.0", "--container-runtime-endpoint=socket", f"--client-ca-file={b.folder}/missing":
        refused_alike(b, "kubelet", [*usual, flag], flag.split("=")[1])
        assert run(b, "kubelet", *usual, flag, "--check-config").returncode == 0
    flags = [word for flag, word in good.items() if "kubeconfig" not in flag and flag not in ("config", "pod-manifest-path")]
    accepted_beside(b, settings_kubelet.start(b, flags=flags), lambda: settings_kubelet.node_of(b))


def case_check_files_of_the_proxy(b: Bench) -> None:
    """A proxy that started would change the machine's rules."""
    if lacks := network.missing():
        raise Skip(f"this needs {lacks}")
    with network.Namespace().inside():
        i = Inputs(b)
        usual = [f"--kubeconfig={i.kubeconfig}", f"--cni-conf-dir={b.folder}/cni", "--cluster-cidr=10.1.0.0/16",
                 "--conntrack-max-per-core=0", "--healthz-bind-address=127.0.0.1:10256"]
        config = {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": "nftables"}
        good = i.walk("kube-proxy", usual, {"config": (config, "nftables", "nftabels")},
                      {"wireguard-key-dir": ["--pod-network=wireguard"]})
        refused_alike(b, "kube-proxy", [*usual, "--metrics-bind-address=[::1"], "invalid address")
        assert run(b, "kube-proxy", "--check-files", "--cleanup", f"--kubeconfig={b.folder}/missing").returncode == 1
        i.sockets[0].close()
        accepted_beside(b, b.start("kube-proxy", *usual, good["config"]), lambda: listens("127.0.0.1", 10256))


def case_check_files_of_the_store(b: Bench) -> None:
    i = Inputs(b)
    client, peer = (f"https://127.0.0.1:{port}" for port in free_ports(2))
    plain = [f"--data-dir={b.folder}/data", f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
             f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--log-outputs={b.folder}/store.log"]
    usual = [*plain, *(f"--{side}{flag}-file={i.pair}.{suffix}" for side in ("", "peer-")
                       for flag, suffix in (("cert", "crt"), ("key", "key"), ("trusted-ca", "crt")))]
    authority = b.write("ca.cnf", f"[ca]\ndefault_ca=d\n[d]\ndatabase={b.write('index', '')}\ndefault_md=sha256\n")
    revoked = openssl("ca", "-gencrl", "-config", authority, "-cert", f"{i.pair}.crt", "-keyfile", f"{i.pair}.key",
                      "-crldays", "1"), "-----\nM", "-----\n!"
    settings = {**dict(flag[2:].split("=") for flag in usual), "log-level": "info"}
    good = i.walk("kvstored", usual, {"config-file": (settings, "info", "inof"), "client-crl-file": revoked,
                                      "peer-crl-file": revoked},
                  {}, ("data-dir", "wal-dir", "join-secret-file", "client-cert-file", "client-key-file"))
    secret = [*plain, "--auto-tls", "--join-secret-file=" + b.write("secret", "s" * 32)]
    accepted(b, "kvstored", secret)
    for flag in f"--join-secret-file={b.folder}/missing", "--join-secret-file=" + b.write("short", "s"):
        refused_alike(b, "kvstored", [*secret, flag])
    token = "--auth-token=jwt,sign-method=ES256,priv-key="
    for flag in (f"{token}{b.folder}/missing", f"{token}{b.folder}/typo-key-file", "--heartbeat-interval=900", "--voters=4",
                 "--auto-compaction-mode=daily", "--initial-cluster=other", f"--log-outputs={b.folder}/missing/log",
                 "--listen-metrics-urls=http://127.0.0.1:port", "--tls-min-version=TLS9"):
        refused_alike(b, "kvstored", [*usual, flag])
    assert "--cert-file" in run(b, "kvstored", *plain, "--check-files").stderr
    for flags in ([good["config-file"]], [*usual, f"{token}{i.pair}.key", "--enable-log-rotation", "--wal-dir=",
                                          *(word for flag, word in good.items() if flag != "config-file")]):
        accepted_beside(b, b.start("kvstored", *flags), lambda: listens("127.0.0.1", int(client.rsplit(":", 1)[1])))
