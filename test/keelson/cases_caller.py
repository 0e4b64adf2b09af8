"""A cluster does not depend on who started it, and can be described in a file."""
import fcntl
import json
import os
import pathlib
import resource
import signal
import socket
import ssl
import subprocess

from harness.checks import equal, expect
from harness.keelson import free_row
from harness.kubectl import Kubectl, needs_kubectl

POLICY = "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}"


def process_of(folder, part):
    return pathlib.Path("/proc", pathlib.Path(folder, "run", f"{part}.pid").read_text().split()[0])


@needs_kubectl
def case_a_hostile_caller(keelson):
    """Its umask, limits, signals, descriptors and variables would each break the cluster, and its directory goes away."""
    def spoil():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1000, resource.getrlimit(resource.RLIMIT_FSIZE)[1]))
        resource.setrlimit(resource.RLIMIT_NOFILE, (40, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        for signum in signal.SIGCHLD, signal.SIGHUP, signal.SIGQUIT:
            signal.signal(signum, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.close(0)

    place = pathlib.Path(keelson.folder, "place")
    folder = f"{keelson.folder}/new/{'long ' * 25}/it's"
    place.mkdir()
    pathlib.Path(keelson.folder, "policy.yaml").write_text(POLICY)
    keelson.started.append(folder)
    variables = {"ETCD_NAME": "other", "ETCD_CONFIG_FILE": "/absent", "TMPDIR": str(place), "NOTIFY_SOCKET": "/absent", "TZ": "X-9"}
    with open(f"{keelson.folder}/lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        done = subprocess.run([keelson.program, "start", "--machines=0", "--hollow=0", "--dir", os.path.relpath(folder, place),
                               "--extra-config=etcd.log-level=info", f"--port={free_row(4)}", f"--store-port={free_row(1)}",
                               f"--extra-config=apiserver.audit-policy-file={keelson.folder}/policy.yaml"],
                              cwd=place, env={**keelson.env, **variables}, umask=0o777, preexec_fn=spoil, pass_fds=[lock.fileno()],
                              capture_output=True, text=True, check=False)
    expect(done.returncode == 0, done)
    with open(f"{keelson.folder}/lock", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    place.rmdir()
    lines = (process_of(folder, "kubelet") / "status").read_text().splitlines()
    status = dict(line.split(":\t") for line in lines if ":\t" in line)
    equal((status["Umask"], int(status["SigIgn"], 16) & 0b111), ("0022", 0))
    equal(os.stat(f"{folder}/kubeconfig").st_mode & 0o777, 0o600)
    keelson.run("restart", "--dir", folder)
    keelson.run("status", "--dir", folder)
    Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")("create", "namespace", "works")


@needs_kubectl
def case_relative_paths_in_flags(keelson):
    """They mean what they meant where they were given, also to a later start from elsewhere."""
    folder, place = f"{keelson.folder}/cluster", pathlib.Path(keelson.folder, "place")
    place.mkdir()
    (place / "policy").write_text(POLICY)
    keelson.start(folder, "--extra-config=apiserver.audit-policy-file=policy",
                  "--extra-config=apiserver.runtime-config=api/all=true", cwd=place, KEELSON_APISERVER_AUDIT_LOG_PATH="audit.log")
    keelson.run("stop", "--dir", folder)
    keelson.start(folder)
    Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")("create", "namespace", "audited")
    keelson.run("stop", "--dir", folder)
    expect('"audited"' in (place / "audit.log").read_text(), "the audit log")


@needs_kubectl
def case_configuration_file(keelson):
    folder, config = f"{keelson.folder}/cluster", pathlib.Path(keelson.folder, "config.yaml")
    kubectl = Kubectl(f"{folder}/kubeconfig", f"--cache-dir={keelson.folder}/cache")
    port = free_row(5)
    settings = {"name": "alpha", "serviceCIDR": "10.43.0.0/16", "clusterDomain": "my.test", "tlsSANs": ["k8s.test"],
                "virtualAddress": "192.0.2.9", "components": {"apiserver": {"service-node-port-range": "20000-20000"}},
                "local": {"machines": 0, "hollow": 5, "port": port, "storePort": port + 4, "bindAddress": "127.0.0.9"}}

    def start(*flags, status=0, **changes):
        config.write_text(json.dumps({**settings, **changes}))
        return keelson.run("start", "--dir", folder, "--config", str(config), *flags, status=status)

    for changes, reason in [({"tlsSAN": []}, "did you mean tlsSANs"), ({"local": {"machine": 1}}, "did you mean machines"),
                            ({"local": {"hollow": "many"}}, "invalid number"), ({"serviceCIDR": "fd00::/112"}, "only IPv4"),
                            ({"podCIDR": "10.0.0.0/8"}, "overlaps podCIDR"),
                            ({"components": {"apiserver": {"secure-port": 1}}}, "sets --secure-port itself")]:
        expect(reason in start(status=1, **changes) and not os.path.exists(folder), reason)
    keelson.started.append(folder)
    expect("virtualAddress has no effect" in start("--hollow=1"), "what it ignores is reported")
    equal(kubectl.names("nodes"), {"node/alpha", "node/node01"})
    service = json.loads(kubectl("create", "service", "nodeport", "s", "--tcp=80", "-o=json"))["spec"]
    expect(service["clusterIP"].startswith("10.43.") and service["ports"][0]["nodePort"] == 20000, service)
    equal(json.loads(kubectl("get", "--raw=/.well-known/openid-configuration"))["issuer"], "https://kubernetes.default.svc.my.test")
    with socket.create_connection(("127.0.0.9", port)) as connection:
        ssl.create_default_context(cafile=f"{folder}/pki/ca.crt").wrap_socket(connection, server_hostname="k8s.test").close()
    expect("already running" in start("--hollow=1", "--unless-running"), "the same file")
    expect("tlsSANs" in start("--hollow=1", "--unless-running", status=1, tlsSANs=["other.test"]), "another file")
    keelson.run("stop", "--dir", folder)
    expect("cannot be changed" in start(status=1, serviceCIDR="10.44.0.0/16"), "the range is fixed")
    expect("--extra-config" not in start(components={}), "the file's flags replace the earlier ones")


@needs_kubectl
def case_tokens_with_a_key_of_the_user(keelson):
    """A cluster without containers makes an ECDSA key, unless its directory has another."""
    folder = pathlib.Path(keelson.folder, "cluster")
    (folder / "pki").mkdir(parents=True)
    subprocess.run(["openssl", "genrsa", "-out", folder / "pki/sa.key"], check=True, capture_output=True)
    for place, algorithm in (str(folder), "RS256"), (f"{folder}2", "ES256"):
        keelson.start(place)
        keys = json.loads(Kubectl(f"{place}/kubeconfig")("get", "--raw=/openid/v1/jwks"))["keys"]
        equal([key["alg"] for key in keys], [algorithm])
