"""The kubelet's flags that set fields of its configuration, and its settings for TLS and logs."""
import json
import os
import pathlib
import shutil
import subprocess
import time

from harness.runner import Skip
from settings_components import run
from settings_kubelet import TUNABLES, node_of, seeing, start
from settings_serving import fetch, handshake

from harness.kube import STEP_S

AES128 = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
# A flag, its field, a value in the file, and the value that overrides it. Other cases test the effects of the fields.
FIELDS = (
    ("--authentication-token-webhook-cache-ttl=7s", "authentication.webhook.cacheTTL", "1s", "7s"),
    ("--authorization-webhook-cache-authorized-ttl=8s", "authorization.webhook.cacheAuthorizedTTL", "1s", "8s"),
    ("--authorization-webhook-cache-unauthorized-ttl=9s", "authorization.webhook.cacheUnauthorizedTTL", "1s", "9s"),
    ("--cgroups-per-qos=false", "cgroupsPerQOS", True, False),
    ("--container-log-max-files=7", "containerLogMaxFiles", 3, 7),
    ("--container-log-max-size=1Ki", "containerLogMaxSize", "1Mi", "1024"),
    ("--cpu-cfs-quota=false", "cpuCFSQuota", True, False),
    ("--cpu-cfs-quota-period=50ms", "cpuCFSQuotaPeriod", "10ms", "50ms"),
    ("--enforce-node-allocatable=", "enforceNodeAllocatable", ["pods"], ["none"]),
    ("--image-gc-high-threshold=99", "imageGCHighThresholdPercent", 50, 99),
    ("--image-gc-low-threshold=98", "imageGCLowThresholdPercent", 40, 98),
    ("--minimum-image-ttl-duration=11s", "imageMinimumGCAge", "1s", "11s"),
    ("--node-status-max-images=3", "nodeStatusMaxImages", 1, 3),
    ("--node-status-update-frequency=12s", "nodeStatusUpdateFrequency", "1s", "12s"),
    ("--pod-max-pids=77", "podPidsLimit", 1, 77),
    ("--runtime-request-timeout=14s", "runtimeRequestTimeout", "1s", "14s"),
    ("--sync-frequency=13s", "syncFrequency", "1s", "13s"))


def place(config, path):
    *way, last = path.split(".")
    for step in way:
        config = config.setdefault(step, {})
    return config, last


def case_flags_override_fields(b):
    config = {}
    for _, path, value, _ in FIELDS:
        parent, name = place(config, path)
        parent[name] = value
    kubelet = start(b, config, [*(row[0] for row in FIELDS), f"--client-ca-file={b.server.pki}/ca.crt", "--oom-score-adj=432",
                                "--max-open-files=777", "--read-only-port=0", "--event-qps=0"])
    node_of(b)
    shown = json.loads(fetch(b.port, "/configz", f"{b.server.pki}/admin")[1])["kubeletconfig"]
    for flag, path, _, value in FIELDS:
        parent, name = place(shown, path)
        assert parent[name] == value, (flag, parent[name])
    assert pathlib.Path(f"/proc/{kubelet.pid}/oom_score_adj").read_text(encoding="ascii") == "432\n"
    assert "\nmax-open-files=777\n" in fetch(b.port, "/flagz", f"{b.server.pki}/admin")[1]
    assert "kubelet statusz" in fetch(b.port, "/statusz", f"{b.server.pki}/admin")[1]
    assert " 777 " in pathlib.Path(f"/proc/{kubelet.pid}/limits").read_text(encoding="ascii")
    assert "has no effect" not in b.logs()
    for flag, says in (("--image-gc-low-threshold=90", "must be below"), ("--pod-max-pids=many", "invalid --pod-max-pids"),
                       ("--enforce-node-allocatable=kube-reserved", "is not supported"), ("--tls-min-version=1.3", "invalid")):
        done = run(b, "kubelet", "--check-config", flag)
        assert done.returncode == 2 and says in done.stderr, done


def case_misspelt_choices(b):
    kubelet = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
    proxy = {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration"}
    for program, head, path, right, wrong in (
            ("kubelet", kubelet, "cgroupDriver", "systemd", "Systemd"),
            ("kubelet", kubelet, "hairpinMode", "hairpin-veth", "hairpin_veth"),
            ("kubelet", kubelet, "topologyManagerScope", "pod", "pods"),
            ("kubelet", kubelet, "configMapAndSecretChangeDetectionStrategy", "Watch", "watch"),
            ("kube-proxy", proxy, "mode", "nftables", "NFTables"),
            ("kube-proxy", proxy, "detectLocalMode", "NodeCIDR", "NodeCidr")):
        for value in right, wrong:
            config = {**head, path: value}
            done = run(b, program, "--check-config", f"--kubeconfig={b.server.kubeconfig}",
                       f"--config={b.write('choices.json', json.dumps(config))}")
            assert done.returncode == 0 if value == right else done.returncode != 0 and f'"{wrong}"' in done.stderr, done


def case_host_guards_as_flags(b):
    kubelet = start(b, flags=["--fail-cgroupv1"])
    if os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        node_of(b)
    else:
        assert b.ended(kubelet) == 1 and "failCgroupV1: this machine does not use cgroup v2" in b.logs()
    wrong = seeing(b, {f"/proc/sys/{name}": f"{value + 1}\n" for name, value in TUNABLES.items()})
    assert b.ended(start(b, flags=["--protect-kernel-defaults"], wrapper=wrong)) == 1
    assert "protectKernelDefaults: the kernel must have these settings" in b.logs()


def case_kubelet_tls_and_logs(b):
    for how in ({"config": {"tlsCipherSuites": [AES128], "logging": {"verbosity": 4, "format": "text"}}},
                {"flags": [f"--tls-cipher-suites={AES128}", "--v=4", "--logging-format=text"]}):
        b.stop_all()
        b.write("log", "")
        start(b, **how)
        node_of(b)
        assert handshake(b.port, tls12_cipher="ECDHE-ECDSA-AES128-GCM-SHA256")
        assert not handshake(b.port, tls12_cipher="ECDHE-ECDSA-AES256-GCM-SHA384")
        fetch(b.port, "/pods")
        assert "debug" in b.logs().lower() and '"level"' not in b.logs(), b.logs()
    for how in ({"config": {"tlsMinVersion": "VersionTLS13"}}, {"flags": ["--tls-min-version=VersionTLS13"]}):
        start(b, **how)
        node_of(b)
        assert handshake(b.port) and not handshake(b.port, tls12_cipher="ALL")


def case_event_rate(b):
    """Three events at the start of a node. A busy machine only makes the bound easier to meet."""
    def written():
        return [e for e in b.get("/api/v1/namespaces/default/events")["items"] if e["involvedObject"]["name"] == b.node]

    for how in ({"config": {"eventRecordQPS": 1, "eventBurst": 1}}, {"flags": ["--event-qps=1", "--event-burst=1"]}):
        b.stop_all()
        begun = time.monotonic()
        start(b, **how)
        b.until(lambda: len(written()) >= 3, "three events")
        assert len(written()) <= time.monotonic() - begun + 1.1, written()


def case_iptables_util_chains(b):
    """In a network namespace of its own, where the kubelet finds no kubeconfig and ends."""
    if os.geteuid() != 0 or not shutil.which("iptables-save"):
        raise Skip("it needs root and iptables")
    config = b.write("chains.json", {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
                                     "makeIPTablesUtilChains": True})
    for given, made in (("--v=0", 0), ("--make-iptables-util-chains", 1), (f"--config={config}", 1)):
        done = subprocess.run(
            ["unshare", "--net", "sh", "-c", '"$@"; "$@"; iptables-save', "sh", f"{b.binaries}/kubelet", given,
             f"--kubeconfig={b.folder}/none", f"--root-dir={b.folder}/root", f"--pod-log-dir={b.folder}/logs"],
            capture_output=True, text=True, timeout=STEP_S, check=True)
        for line in (":KUBE-IPTABLES-HINT", "-A INPUT -j KUBE-FIREWALL", "-A OUTPUT -j KUBE-FIREWALL",
                     "-A KUBE-FIREWALL ! -s 127.0.0.0/8 -d 127.0.0.0/8", "! --ctstate RELATED,ESTABLISHED,DNAT -j DROP"):
            assert done.stdout.count(line) == made, (line, done)


def case_bad_files(b):
    def says(text, *flags):
        done = run(b, "kubelet", "--check-config", *flags)
        assert done.returncode == 2 and text in done.stderr, (text, done)

    head = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
    static = {"cpuManagerPolicy": "static", "reservedSystemCPUs": "0"}
    for fields, text in (({"maxPod": 1}, 'a.conf: unknown field "maxPod"'), ({"apiVersion": None}, "a.conf: apiVersion must be"),
                         ({"kind": "Pod"}, "a.conf: not a KubeletConfiguration"), ({"port": 70000}, "port: is out of range"),
                         ({"registerWithTaints": [{"key": "a,b", "effect": "NoSchedule"}]}, "a taint needs a valid key"),
                         ({"registerWithTaints": [{"key": "a", "effect": "Never"}]}, "a taint needs a valid key"),
                         ({"cpuManagerPolicy": "static"}, "static needs reservedSystemCPUs"),
                         ({"cpuManagerPolicy": "dynamic"}, "neither none nor static"),
                         ({"cpuManagerPolicyOptions": {"full-pcpus-only": "true"}}, "needs the policy static"),
                         ({**static, "cpuManagerPolicyOptions": {"align-by-socket": "true"}}, "unknown, or an alpha option"),
                         ({**static, "cpuManagerPolicyOptions": {"full-pcpus-only": "yes"}}, "must be true or false"),
                         ({"topologyManagerPolicy": "single"}, "is not one of"),
                         ({"topologyManagerPolicyOptions": {"max-allowable-numa-nodes": "7"}}, "from 8 to 12"),
                         ({"reservedSystemCPUs": "3-1"}, "must be a list of CPUs"),
                         ({"memorySwap": {"swapBehavior": "UnlimitedSwap"}}, "neither NoSwap nor LimitedSwap")):
        b.write("drop/a.conf", {**head, **fields})
        says(text, f"--config-dir={b.folder}/drop")
    for taints in "a", "a:Never", "a b:NoSchedule", "a=b=c:NoSchedule", "b:NoExecute,a:b:NoSchedule":
        says("is not key[=value]:NoSchedule", f"--register-with-taints={taints}")
    says('the taint "a" is listed twice', "--register-with-taints=a=1:NoSchedule,a:NoExecute,a=2:NoSchedule")
    b.write("drop/a.conf", {**head, "registerWithTaints": [{"key": "a", "effect": "NoSchedule"}] * 2})
    says('the taint "a" is listed twice', f"--config-dir={b.folder}/drop")
    b.write("drop/a.conf", f"---\n{head}\n---\nmaxPods: 1\n")
    says("a.conf: more than one YAML document", f"--config-dir={b.folder}/drop")
    b.write("drop/a.conf", f"# comment\n---\n{dict(head, port=70000)}\n---\n# comment\n")
    b.write("drop/0.conf", dict(head, port=80000))
    b.write("drop/b.conf", dict(head, maxPods=1))
    says("a.conf: port: is out of range", f"--config-dir={b.folder}/drop")
    os.remove(f"{b.folder}/drop/0.conf")
    says("none: No such file or directory", f"--config-dir={b.folder}/none")
    good = {"name": "true", "apiVersion": "credentialprovider.kubelet.k8s.io/v1", "matchImages": ["*.example.com"],
            "defaultCacheDuration": "1m"}
    flags = [f"--image-credential-provider-config={b.folder}/providers", "--image-credential-provider-bin-dir=/bin"]
    for providers, text in (([], "no credential provider is listed"), ([good, good], "providers[1]: name is used twice"),
                            ([{**good, "name": "../sh"}], "name must be a file name"),
                            ([{**good, "name": "none"}], "/bin/none: the credential provider is missing"),
                            ([{**good, "matchImages": []}], "matchImages must list"), ([{**good, "args": [1]}], "args must be"),
                            ([{**good, "defaultCacheDuration": "-1s"}], "defaultCacheDuration must be"),
                            ([{**good, "tokenAttributes": {}}], "tokenAttributes needs"),
                            ([{**good, "arg": []}], 'unknown field "arg"'), ([good], None)):
        b.write("providers/a.json", {"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig",
                                     "providers": providers})
        if text:
            says(text, *flags)
    assert run(b, "kubelet", "--check-config", *flags).returncode == 0
    says("must be set together", flags[0])
    # Nothing writes to these pipes, so opening one would block.
    os.mkfifo(f"{b.folder}/providers/b.json")
    says("b.json: not a regular file", *flags)
    b.write("drop/a.conf", head)
    os.symlink("a.conf", f"{b.folder}/drop/link.conf")
    assert run(b, "kubelet", "--check-config", f"--config-dir={b.folder}/drop").returncode == 0
    os.mkfifo(f"{b.folder}/drop/pipe.conf")
    says("pipe.conf: not a regular file", f"--config-dir={b.folder}/drop")
