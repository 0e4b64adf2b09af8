"""The flags of scheduler and controller managers, of simulated nodes and of kube-dns; and those that all programs have."""
import datetime
import json
import os
import pathlib
import re
import subprocess

from harness.bench import listens
from harness.kube import STEP_S, ApiServer
from harness.processes import free_ports, wait_until

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
VERSIONED = ("kube-apiserver", "kube-controller-manager", "cloud-controller-manager", "kube-scheduler", "kube-proxy", "kube-dns",
             "kubelet", "keelson-cni", "kvstored", "hollow-nodes", "keelson", "kvctl")


def run(b, program, *flags):
    return subprocess.run([f"{b.binaries}/{program}", *flags], capture_output=True, text=True, check=False, timeout=STEP_S)


def components(b):
    """(program, the flags that it cannot do without); the controller manager runs no controller that writes."""
    cloud = b.write("cloud.json", {"apiVersion": "keelson.io/v1", "kind": "SocketCloudProvider", "socket": f"{b.folder}/none"})
    return (("kube-scheduler", []), ("kube-controller-manager", ["--controllers=token-cleaner"]),
            ("cloud-controller-manager", ["--cloud-provider=socket", f"--cloud-config={cloud}", "--controllers=service"]))


def case_raw_version(b):
    """The fields are those that Kubernetes 1.34 prints."""
    served = b.get("/version")
    for program in "kube-apiserver", "kube-scheduler", "kubelet", "kube-proxy":
        values = {**served, "gitVersion": run(b, program, "--version").stdout.split()[1]}
        fields = [f'{name[0].upper()}{name[1:]}:"{"" if name.endswith(("Major", "Minor")) else value}"'
                  for name, value in values.items()]
        done = run(b, program, "--version=raw")
        assert (done.returncode, done.stdout) == (0, f"version.Info{{{', '.join(fields)}}}\n"), done
        assert "invalid --version" in run(b, program, "--version=cooked").stderr


def case_version_and_help(b):
    source = pathlib.Path(__file__).resolve().parents[2]
    release = re.search(r"project\(keelson VERSION (\S+)", (source / "CMakeLists.txt").read_text())[1]
    assert f"\n| {release} | " in (source / "docs/releases.md").read_text(), f"the table of releases lacks {release}"
    kubernetes = re.search(r'define KUBE_VERSION +"(.*)"', (source / "lib/kube/object/schema/version.h").read_text())[1]
    # Scripts read the first line. For the kubelet, kubeadm accepts only that line, and only a semantic version in it.
    forms = {"keelson": f"keelson, Kubernetes {kubernetes}\nKeelson {release}\n",
             "keelson-cni": f"keelson-cni {kubernetes}+keelson.{release}\n",
             "kvctl": f"kvctl version: {release}\nAPI version: 3.6\n",
             "kvstored": f"kvstored Version: 3.6.0\nKeelson {release}\nRaft engine: own\n"}
    for program in VERSIONED:
        done = run(b, program, "--version")
        assert done.returncode == 0 and done.stdout == forms.get(program, f"Kubernetes {kubernetes}+keelson.{release}\n"), done
    assert run(b, "keelson", "version").stdout == forms["keelson"]
    for command in (*VERSIONED, "kvstored gateway", "kvstored grpc-proxy"):
        done = run(b, *command.split(), "--help")
        assert done.returncode == 0 and "--help" in done.stdout, done
    assert run(b, "kvstored", "--h").stdout == run(b, "kvstored", "--help").stdout


def case_check_config(b):
    for program, group, kind, flags in (("kubelet", "kubelet.config.k8s.io/v1beta1", "KubeletConfiguration", []),
                                        ("kube-proxy", "kubeproxy.config.k8s.io/v1alpha1", "KubeProxyConfiguration",
                                         ["--kubeconfig=/dev/null"])):
        good, bad = (run(b, program, "--check-config", *flags, "--config=" + b.write("config.json", {
            "apiVersion": group, "kind": kind, **more})) for more in ({}, {"mistake": 1}))
        assert (good.returncode, good.stderr) == (0, "") and bad.returncode != 0 and "mistake" in bad.stderr, (good, bad)


def case_serving(b):
    """At the level error, without a line in the log."""
    cert, key = b.certificate()
    for program, flags in components(b):
        port = free_ports(1)[0]
        b.start(program, *flags, f"--kubeconfig={b.server.kubeconfig}", "--leader-elect=false", "--log-level=error",
                "--bind-address=127.0.0.2", f"--secure-port={port}", f"--tls-cert-file={cert}", f"--tls-private-key-file={key}",
                f"--client-ca-file={b.server.pki}/ca.crt")
        b.until(lambda port=port: listens("127.0.0.2", port) and b.ask("127.0.0.2", port, "/readyz") == 200, "its readiness")
        assert [b.ask("127.0.0.2", port, "/metrics", who, trusted=cert) for who in (None, "admin")] == [403, 200], program
        assert not listens("127.0.0.1", port), program
        b.stop_all()
        assert '"level":"info"' not in b.logs(), program


def leads(b, server, program, *flags):
    """The times in the Lease say how often it is renewed: by default every two seconds."""
    def spec():
        code, lease = server.call("GET", f"{LEASES}/{program}")
        return lease["spec"] if code == 200 else {}

    process = b.start(program, *flags, "--secure-port=0")
    times = set()
    b.until(lambda: times.add(spec().get("renewTime")) or len(times - {None}) > 5, "renewals")
    moments = sorted(datetime.datetime.fromisoformat(time[:-1]) for time in times - {None})
    assert spec()["leaseDurationSeconds"] == 77, spec()
    assert min(later - earlier for earlier, later in zip(moments, moments[1:])).total_seconds() < 1.5, moments
    process.terminate()
    assert b.ended(process) == 0
    server.call("DELETE", f"{LEASES}/{program}")


def case_elections(b):
    """On an API server of its own, and on its store, which wants a certificate."""
    store = f"https://127.0.0.1:{free_ports(1)[0]}"
    server = ApiServer(b.server.binary, flags=[f"--store-listen={store}"])
    times = ["--leader-elect-lease-duration=77s", "--leader-elect-renew-deadline=60s", "--leader-elect-retry-period=100ms"]
    direct = [f"--store={store}", f"--etcd-cafile={server.pki}/store/ca.crt", f"--etcd-certfile={server.pki}/store/client.crt",
              f"--etcd-keyfile={server.pki}/store/client.key"]
    try:
        server.start()
        for program, flags in components(b):
            way = [f"--kubeconfig={server.kubeconfig}"] if program.startswith("cloud") else direct
            leads(b, server, program, *flags, *way, *times)
        leads(b, server, "kube-scheduler", "--config=" + b.write("scheduler.json", {
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": server.kubeconfig},
            "leaderElection": {"leaderElect": True, "leaseDuration": "77s", "renewDeadline": "60s", "retryPeriod": "100ms"}}))
        for program, flags in components(b):
            port = free_ports(1)[0]
            b.start(program, *flags, f"--kubeconfig={server.kubeconfig}", "--leader-elect=false", f"--secure-port={port}")
            b.until(lambda port=port: listens("127.0.0.1", port) and b.ask("127.0.0.1", port, "/readyz") == 200, "its readiness")
            b.stop_all()
            assert server.call("GET", f"{LEASES}/{program}")[0] == 404, program
        second = ApiServer(b.server.binary, store, direct[1:])
        try:
            server.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shared"}})
            assert second.start().call("GET", "/api/v1/namespaces/shared")[0] == 200
            second.stop()
        finally:
            second.remove()
        server.stop()
    finally:
        server.remove()


def case_controllers(b):
    """On an API server of its own, where other cases' nodes get no ranges."""
    server = ApiServer(b.server.binary)

    def get(path):
        code, answer = server.call("GET", path)
        return answer if code == 200 else {}

    def start(*flags):
        b.stop_all()
        b.start("kube-controller-manager", f"--kubeconfig={server.kubeconfig}", "--leader-elect=false", "--allocate-node-cidrs",
                *flags)

    def ranges_of(node):
        server.call("POST", "/api/v1/nodes", {"metadata": {"name": node}})
        b.until(lambda: get(f"/api/v1/nodes/{node}")["spec"].get("podCIDRs"), "the ranges")
        return get(f"/api/v1/nodes/{node}")["spec"]["podCIDRs"]

    try:
        server.start()
        server.call("POST", "/api/v1/namespaces/default/services",
                    {"metadata": {"name": "a"}, "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}})
        cert = b.certificate()[0]
        start("--cluster-cidr=10.1.0.0/16", "--node-cidr-mask-size=26", f"--root-ca-file={cert}",
              "--load-balancer-ip-ranges=192.0.2.8-192.0.2.9", "--node-startup-grace-period=1s")
        assert ranges_of("a") == ["10.1.0.0/26"]
        with open(cert, encoding="ascii") as f:
            published = {"ca.crt": f.read()}
        b.until(lambda: get("/api/v1/namespaces/default/configmaps/kube-root-ca.crt").get("data") == published, "the certificate")
        b.until(lambda: "192.0.2.8" in json.dumps(get("/api/v1/namespaces/default/services/a")["status"]), "an address")
        b.until(lambda: "NodeStatusNeverUpdated" in json.dumps(get("/api/v1/nodes/a")), "the node being given up")
        start("--cluster-cidr=10.2.0.0/16,fd00::/56", "--node-cidr-mask-size-ipv4=25", "--node-cidr-mask-size-ipv6=68")
        assert ranges_of("b") == ["10.2.0.0/25", "fd00::/68"]
        b.stop_all()
        server.stop()
    finally:
        server.remove()


def case_simulated_nodes(b):
    control = free_ports(1)[0]
    b.start("hollow-nodes", f"--kubeconfig={b.server.kubeconfig}", "--nodes=2", f"--prefix={b.name}-", "--first=7",
            "--node-ip=192.0.2.20", "--cpu=3", "--memory=5Gi", "--ephemeral-storage=6Gi", "--max-pods=9", "--status-interval=300ms",
            f"--control=127.0.0.1:{control}")
    path = f"/api/v1/nodes/{b.name}-08"
    b.until(lambda: b.get(path) and b.get(f"/api/v1/nodes/{b.name}-07"), "the nodes")
    status = b.get(path)["status"]
    assert status["capacity"] == {"cpu": "3", "memory": "5Gi", "ephemeral-storage": "6Gi", "pods": "9"}, status
    assert status["addresses"][0]["address"] == "192.0.2.21" and listens("127.0.0.1", control), status
    beats = set()
    b.until(lambda: beats.add(b.get(path)["status"]["conditions"][-1]["lastHeartbeatTime"]) or len(beats) > 2, "further reports")
    assert not b.get(f"/api/v1/nodes/{b.name}-09")


def case_simulated_events(b):
    pods = "/api/v1/namespaces/default/pods"

    def start(name, flag):
        b.stop_all()
        b.start("hollow-nodes", f"--kubeconfig={b.server.kubeconfig}", "--nodes=1", f"--name={name}", flag)
        b.server.call("POST", pods, {"metadata": {"name": name},
                                     "spec": {"nodeName": name, "containers": [{"name": "c", "image": "i"}]}})

    start(f"{b.name}-a", "--events=false")
    b.until(lambda: b.get(f"{pods}/{b.name}-a")["status"]["phase"] == "Running", "a pod that runs")
    start(f"{b.name}-b", "--events=true")
    b.until(lambda: f"{b.name}-b" in json.dumps(b.get("/api/v1/namespaces/default/events")), "events")
    assert f"{b.name}-a" not in json.dumps(b.get("/api/v1/namespaces/default/events"))


def case_dns(b):
    port = free_ports(1)[0]
    corefile = b.write("Corefile", ". {\n  bind 127.0.0.1\n  errors\n}\n")
    assert run(b, "kube-dns", f"--conf={corefile}", "--validate").returncode == 0
    assert run(b, "kube-dns", "--conf=" + b.write("wrong", ". {\n  mistake\n}\n"), "--validate").returncode != 0
    b.start("kube-dns", f"--conf={corefile}", f"--dns.port={port}", "--log-level=error")
    b.until(lambda: listens("127.0.0.1", port), "its port")
    b.stop_all()
    assert os.path.getsize(f"{b.folder}/log") == 0, b.logs()


def case_dns_stops_just_after_its_start(b):
    """The signal has to arrive around its first wait for events, which takes several tries."""
    port = free_ports(1)[0]
    corefile = b.write("Corefile", ". {\n  bind 127.0.0.1\n}\n")
    for _ in range(100):
        b.start("kube-dns", f"--conf={corefile}", f"--dns.port={port}", "--log-level=error")
        wait_until(lambda: listens("127.0.0.1", port), STEP_S, "its port", 0.0002)
        b.stop_all()
