"""The kubelet's settings, as far as they show without a container runtime. Each is given in the file, and then as a flag."""
import os
import pathlib
import socket
import ssl
import subprocess
import time

from harness.bench import listens
from harness.kube import STEP_S
from harness.processes import free_ports
from harness.runner import Skip

TUNABLES = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
            "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
SWAPS = "Filename\tType\tSize\tUsed\tPriority\n"


def start(b, config=None, flags=(), wrapper=()):
    """Ends the previous kubelet, and starts one for a new node, b.node."""
    b.stop_all()
    b.node = f"{b.name}-{os.urandom(2).hex()}"
    b.port = free_ports(1)[0]
    path = b.write("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": "127.0.0.1", "port": b.port,
        "healthzPort": 0, "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "evictionHard": {"memory.available": "1Mi"},
        "containerRuntimeEndpoint": f"unix://{b.folder}/no-runtime", **(config or {})})
    return b.start("kubelet", f"--config={path}", f"--kubeconfig={b.server.kubeconfig}", f"--hostname-override={b.node}",
                   f"--root-dir={b.folder}/root", f"--pod-log-dir={b.folder}/logs/pods", *flags, wrapper=wrapper)


def node_of(b):
    b.until(lambda: b.get(f"/api/v1/nodes/{b.node}"), "the node")
    return b.get(f"/api/v1/nodes/{b.node}")


def condition(b, kind):
    return next(c for c in node_of(b)["status"]["conditions"] if c["type"] == kind)


def seeing(b, files):
    """A command before the kubelet's that shows it other files, {path: text}, in a mount namespace of its own.

    They are below b.folder/seen. None: it is there already."""
    unshare = ["unshare", "--user", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "true"], check=False, capture_output=True).returncode != 0:
        raise Skip("no user namespaces")
    for path, text in files.items():
        if text is not None:
            b.write(f"seen{path}", text)
    mounts = [f"mount --bind {b.folder}/seen{path} {path}" for path in files]
    return [*unshare, "sh", "-c", " && ".join([*mounts, 'exec "$@"']), "sh"]


def case_registration(b):
    start(b, flags=["--node-ip=127.0.0.7,0::1", "--node-labels=a=b,c=d", "--register-with-taints=k=v:NoExecute"])
    node = node_of(b)
    assert node["status"]["addresses"][:2] == [{"type": "InternalIP", "address": ip} for ip in ("127.0.0.7", "::1")], node
    assert node["metadata"]["labels"].items() >= {"a": "b", "c": "d", "kubernetes.io/hostname": b.node}.items(), node
    assert {"key": "k", "value": "v", "effect": "NoExecute"} in node["spec"]["taints"], node
    assert os.path.isdir(f"{b.folder}/root") and os.path.isdir(f"{b.folder}/logs/pods")


def case_only_loopback(b):
    alone = [*seeing(b, {}), "unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    assert b.ended(start(b, wrapper=alone)) == 1 and "no address besides loopback" in b.logs()
    start(b, flags=["--node-ip=127.0.0.1"], wrapper=alone)
    b.until(lambda: os.path.exists(f"{b.folder}/root/pod-resources/kubelet.sock"), "the start")


def case_taints_in_file(b):
    taints = [{"key": "example.com/a", "value": "v", "effect": "NoExecute"}, {"key": "b", "effect": "NoSchedule"}]
    for flags, expected in ([], taints), (["--register-with-taints=c:NoSchedule"], [{"key": "c", "effect": "NoSchedule"}]):
        start(b, {"registerWithTaints": taints}, flags)
        assert [taint for taint in node_of(b)["spec"]["taints"] if "node.kubernetes.io" not in taint["key"]] == expected


def case_reserved_cpus(b):
    """The CPU in the state file is one that the second start reserves."""
    if os.cpu_count() < 2:
        raise Skip("needs two CPUs")
    state = pathlib.Path(f"{b.folder}/root/cpu_manager_state")
    flags = ["--cpu-manager-policy=static", "--cpu-manager-reconcile-period=1h", "--kube-reserved=cpu=100m"]
    for how in {"config": {"reservedSystemCPUs": "0"}}, {"flags": [*flags, "--reserved-cpus=0"]}:
        start(b, **how)
        assert node_of(b)["status"]["allocatable"]["cpu"] == str(os.cpu_count() - 1)
    b.stop_all()
    state.write_text(state.read_text().replace('"checksum"', '"entries":{"uid":{"c":"1"}},"checksum"'))
    for cpus, says in ("1", "CPUs that are now reserved or offline; drain the node"), ("4095", "are not among the machine's"):
        assert b.ended(start(b, flags=[*flags, f"--reserved-cpus={cpus}"])) == 1 and says in b.logs()


def case_placement_flags(b):
    """The options reach the state file, and a machine with too many NUMA nodes is refused."""
    online = "/sys/devices/system/node/online"
    if os.cpu_count() < 2 or not os.path.exists(online):
        raise Skip("needs two CPUs, and a kernel with NUMA")
    flags = ["--cpu-manager-policy=static", "--reserved-cpus=0", "--cpu-manager-policy-options=strict-cpu-reservation=true",
             "--topology-manager-policy=restricted", "--topology-manager-scope=pod"]
    nine = seeing(b, {online: "0-8\n"})
    assert b.ended(start(b, flags=flags, wrapper=nine)) == 1 and "at most 8 NUMA nodes" in b.logs()
    start(b, flags=[*flags, "--topology-manager-policy-options=max-allowable-numa-nodes=9"], wrapper=nine)
    node_of(b)
    assert '"defaultCpuSet":"1' in pathlib.Path(f"{b.folder}/root/cpu_manager_state").read_text()


def case_damaged_device_checkpoint(b):
    b.write("root/device-plugins/kubelet_internal_checkpoint", '{"Data":{"PodDeviceEntries":[{"PodUID":1}]}}')
    start(b)
    b.until(lambda: any(event["reason"] == "InvalidDeviceCheckpoint" and event["involvedObject"]["name"] == b.node
                        for event in b.get("/api/v1/events")["items"]), "the event")


def case_capacity(b):
    config = {"providerID": "own://1", "maxPods": 7, "kubeReserved": {"memory": "10Mi"}, "systemReserved": {"memory": "20Mi"},
              "evictionHard": {"memory.available": "3Mi"}}
    flags = ["--provider-id=own://1", "--max-pods=7", "--kube-reserved=memory=10Mi", "--system-reserved=memory=20Mi",
             "--eviction-hard=memory.available<3Mi"]
    for how in ({"config": config}, {"config": {"maxPods": 9}, "flags": flags}):
        start(b, **how)
        node = node_of(b)
        has, gives = (int(node["status"][of]["memory"].removesuffix("Ki")) for of in ("capacity", "allocatable"))
        assert (has - gives, node["status"]["capacity"]["pods"], node["spec"]["providerID"]) == (33 << 10, "7", "own://1"), node


def case_merged_eviction(b):
    for merges, kept_mib in (False, 0), (True, 100):
        start(b, {"evictionHard": {"pid.available": "1"}, "mergeDefaultEvictionSettings": merges})
        has, gives = (int(node_of(b)["status"][of]["memory"].removesuffix("Ki")) for of in ("capacity", "allocatable"))
        assert has - gives == kept_mib << 10, (has, gives)


def case_declared_features_and_swap(b):
    gate = "RestartAllContainersOnContainerExits"
    for is_on, swap in (True, 4), (False, 0):
        memory = f"MemTotal: 4000000 kB\nMemAvailable: 3000000 kB\nSwapTotal: {swap} kB\n"
        start(b, {"featureGates": {gate: is_on}}, wrapper=seeing(b, {"/proc/meminfo": memory}))
        status = node_of(b)["status"]
        assert (gate in status.get("declaredFeatures", []), status["nodeInfo"]["kubeProxyVersion"]) == (is_on, ""), status
        assert status["nodeInfo"].get("swap") == ({"capacity": 4096} if swap else None), status


def case_watchdog(b):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f"{b.folder}/notify")
        systemd.settimeout(60)
        start(b, wrapper=["env", f"NOTIFY_SOCKET={b.folder}/notify", "WATCHDOG_USEC=200000"])
        assert [systemd.recv(200) for _ in range(4)].count(b"WATCHDOG=1") >= 3


def case_pods_per_core(b):
    for how in ({"config": {"podsPerCore": 1, "maxPods": 9999}}, {"flags": ["--pods-per-core=1", "--max-pods=9999"]}):
        start(b, **how)
        capacity = node_of(b)["status"]["capacity"]
        assert capacity["pods"] == capacity["cpu"], capacity


def case_lease_and_reports(b):
    """Without either frequency, the next report would come after five minutes."""
    for frequencies in ({"nodeStatusUpdateFrequency": "200ms"}, {"nodeStatusReportFrequency": "200ms"}):
        start(b, {"nodeLeaseDurationSeconds": 77, **frequencies})
        beats = set()
        b.until(lambda beats=beats: beats.add(condition(b, "Ready")["lastHeartbeatTime"]) or len(beats) > 2, "further reports")
        lease = f"/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/{b.node}"
        b.until(lambda lease=lease: b.get(lease).get("spec", {}).get("leaseDurationSeconds") == 77, "the lease")


def case_addresses(b):
    port, health = free_ports(2)
    config = {"address": "127.0.0.2", "port": port, "healthzBindAddress": "127.0.0.3", "healthzPort": health}
    flags = ["--address=127.0.0.2", f"--port={port}", "--healthz-bind-address=127.0.0.3", f"--healthz-port={health}"]
    for how in ({"config": config}, {"flags": flags}):
        start(b, **how)
        assert node_of(b)["status"]["daemonEndpoints"]["kubeletEndpoint"]["Port"] == port
        assert listens("127.0.0.2", port) and listens("127.0.0.3", health)
        assert not listens("127.0.0.1", port) and not listens("127.0.0.1", health)


def case_access(b):
    def answers(**more):
        """To nobody, to the administrator's certificate, and to a token without rights."""
        node_of(b)
        return [b.ask("127.0.0.1", b.port, "/pods", **who, **more) for who in ({}, {"identity": "admin"}, {"token": token})]

    accounts = "/api/v1/namespaces/default/serviceaccounts"
    b.server.call("POST", accounts, {"metadata": {"name": b.name}})
    token = b.server.call("POST", f"{accounts}/{b.name}/token", {"spec": {}})[1]["status"]["token"]
    (cert, key), ca = b.certificate(), f"{b.server.pki}/ca.crt"
    start(b)
    assert answers() == [401, 401, 403]
    for how in ({"config": {"tlsCertFile": cert, "tlsPrivateKeyFile": key,
                            "authentication": {"x509": {"clientCAFile": ca}, "webhook": {"enabled": False}}}},
                {"flags": [f"--tls-cert-file={cert}", f"--tls-private-key-file={key}", f"--client-ca-file={ca}",
                           "--authentication-token-webhook=false"]}):
        start(b, **how)
        assert answers(trusted=cert) == [401, 200, 401]
    for how in ({"config": {"authentication": {"anonymous": {"enabled": True}}, "authorization": {"mode": "AlwaysAllow"}}},
                {"flags": ["--anonymous-auth", "--authorization-mode=AlwaysAllow"]}):
        start(b, **how)
        assert answers()[::2] == [200, 200]


def case_client_ca_reload(b):
    other, own = (pathlib.Path(path).read_text(encoding="ascii") for path in (b.certificate()[0], f"{b.server.pki}/ca.crt"))
    start(b, flags=[f"--client-ca-file={b.write('clients.crt', own)}"])
    node_of(b)
    for text, code in (own, 200), (other, 401), (own, 200):
        b.write("clients.crt", text)
        b.until(lambda: b.ask("127.0.0.1", b.port, "/pods", identity="admin") == code, f"the answer {code}")


def case_serving_certificate_reload(b):
    def presented():
        return ssl.get_server_certificate(("127.0.0.1", b.port))

    cert, key = b.certificate()
    start(b, flags=[f"--tls-cert-file={cert}", f"--tls-private-key-file={key}"])
    node_of(b)
    first = presented()
    b.certificate()  # replaces both files
    b.until(lambda: presented() != first, "the new certificate")


def case_events_name_the_version_of_the_node(b):
    start(b)
    path = f"/api/v1/events?fieldSelector=involvedObject.name={b.node},reason=Starting"
    about = b.until(lambda: b.get(path)["items"], "the event")[0]["involvedObject"]
    assert (about["apiVersion"], about["kind"]) == ("v1", "Node"), about


def case_remembered_access(b):
    """With the default times, each of these changes would show only after 30 seconds or more."""
    def becomes(code):
        b.until(lambda: b.ask("127.0.0.1", b.port, "/pods", token=token) == code, f"the answer {code}")

    accounts, bindings = "/api/v1/namespaces/default/serviceaccounts", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
    b.server.call("POST", accounts, {"metadata": {"name": b.name}})
    token = b.server.call("POST", f"{accounts}/{b.name}/token", {"spec": {}})[1]["status"]["token"]
    start(b, {"authentication": {"webhook": {"cacheTTL": "10ms"}},
              "authorization": {"webhook": {"cacheAuthorizedTTL": "10ms", "cacheUnauthorizedTTL": "10ms"}}})
    node_of(b)
    becomes(403)
    b.server.call("POST", bindings, {"metadata": {"name": b.name}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
                                     "subjects": [{"kind": "ServiceAccount", "namespace": "default", "name": b.name}]})
    becomes(200)
    b.server.call("DELETE", f"{bindings}/{b.name}")
    becomes(403)
    b.server.call("DELETE", f"{accounts}/{b.name}")
    becomes(401)


def case_process(b):
    kubelet = start(b, {"oomScoreAdj": 432, "maxOpenFiles": 777})
    node_of(b)
    with open(f"/proc/{kubelet.pid}/oom_score_adj", encoding="ascii") as score, \
            open(f"/proc/{kubelet.pid}/limits", encoding="ascii") as limits:
        assert int(score.read()) == 432
        assert next(line for line in limits if "open files" in line).split()[3:5] == ["777", "777"]


def case_protect_kernel_defaults(b):
    right = {f"/proc/sys/{name}": f"{value}\n" for name, value in TUNABLES.items()}
    start(b, {"protectKernelDefaults": True}, wrapper=seeing(b, right))
    node_of(b)
    b.stop_all()
    wrong = seeing(b, {**right, "/proc/sys/kernel/panic": "0\n"})
    assert b.ended(start(b, {"protectKernelDefaults": True}, wrapper=wrong)) == 1
    assert "protectKernelDefaults: the kernel must have these settings: kernel/panic=10\n" in b.logs()


def case_fail_swap_on(b):
    for how in ({"config": {"failSwapOn": True}}, {"flags": ["--fail-swap-on=true"]}):
        start(b, **how, wrapper=seeing(b, {"/proc/swaps": SWAPS}))
        node_of(b)
        b.stop_all()
        swapping = seeing(b, {"/proc/swaps": SWAPS + "/dev/sda2 partition\t1\t0\t-2\n"})
        assert b.ended(start(b, **how, wrapper=swapping)) == 1
    assert b.logs().count("failSwapOn: swap is on (/dev/sda2)") == 2
    start(b, {"failSwapOn": True}, ["--fail-swap-on", "false"], wrapper=swapping)
    node_of(b)


def case_fail_cgroup_v1(b):
    kubelet = start(b, {"failCgroupV1": True})
    if os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        node_of(b)
    else:
        assert b.ended(kubelet) == 1 and "failCgroupV1: this machine does not use cgroup v2" in b.logs()


def case_single_process_oom_kill(b):
    """resources.child_out_of_memory of test/pods shows the effect."""
    kubelet = start(b, {"singleProcessOOMKill": False})
    if os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        node_of(b)
    else:
        assert b.ended(kubelet) == 1 and "singleProcessOOMKill cannot be false" in b.logs()


def case_feature_gates(b):
    """The request for a serving certificate is made before the node is registered."""
    def requests():
        return b.get("/apis/certificates.k8s.io/v1/certificatesigningrequests")["items"]

    for how in ({"config": {"serverTLSBootstrap": True, "featureGates": {"RotateKubeletServerCertificate": False}}},
                {"flags": ["--rotate-server-certificates", "--feature-gates=RotateKubeletServerCertificate=false"]}):
        start(b, **how)
        node_of(b)
        assert not requests()
    start(b, {"serverTLSBootstrap": True, "featureGates": {"RotateKubeletServerCertificate": False, "QOSReserved": True}},
          ["--feature-gates=RotateKubeletServerCertificate=true,SidecarContainers=true"])
    b.until(lambda: [r["spec"]["signerName"] for r in requests()] == ["kubernetes.io/kubelet-serving"], "the request")
    assert 'feature gate "QOSReserved" is accepted, but has no effect' in b.logs() and "SidecarContainers" not in b.logs()
    b.stop_all()
    b.server.call("DELETE", "/apis/certificates.k8s.io/v1/certificatesigningrequests")
    start(b, flags=["--rotate-server-certificates"])
    b.until(requests, "the request of the flag")
    b.stop_all()
    b.server.call("DELETE", "/apis/certificates.k8s.io/v1/certificatesigningrequests")
    start(b, flags=["--rotate-certificates"])  # its directory has no client certificate yet
    b.until(lambda: "kubernetes.io/kube-apiserver-client-kubelet" in [r["spec"]["signerName"] for r in requests()],
            "the request for a client certificate")


def case_refused_requests(b):
    """The kubelet's account may at first neither review tokens nor request a certificate. Its first request is then denied."""
    def requests():
        return b.get(path)["items"]

    path, accounts = "/apis/certificates.k8s.io/v1/certificatesigningrequests", "/api/v1/namespaces/default/serviceaccounts"
    b.server.create(accounts, {"metadata": {"name": b.name}})
    token = b.server.create(f"{accounts}/{b.name}/token", {"spec": {}})["status"]["token"]
    cluster = {"server": f"https://127.0.0.1:{b.server.port}", "certificate-authority": f"{b.server.pki}/ca.crt"}
    flags = ["--kubeconfig=" + b.write("kubeconfig", {
        "current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
        "clusters": [{"name": "x", "cluster": cluster}], "users": [{"name": "x", "user": {"token": token}}]})]
    start(b, {"authentication": {"anonymous": {"enabled": True}}}, flags)
    b.until(lambda: listens("127.0.0.1", b.port), "the port")
    assert [b.ask("127.0.0.1", b.port, "/pods", token=who) for who in (token, None)] == [401, 500]
    assert "the API server did not review a request" in pathlib.Path(f"{b.folder}/log").read_text(encoding="utf-8")

    start(b, {"serverTLSBootstrap": True}, flags)
    b.until(lambda: "403: certificatesigningrequests" in b.logs(), "the API server's reason")
    b.server.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
        "metadata": {"name": b.name}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "ServiceAccount", "namespace": "default", "name": b.name}]})
    first, = b.until(requests, "another attempt")
    name = first["metadata"]["name"]
    first["status"] = {"conditions": [{"type": "Denied", "status": "True", "reason": "Policy", "message": "not this node"}]}
    assert b.server.call("PUT", f"{path}/{name}/approval", first)[0] == 200
    b.until(lambda: f"kubectl delete csr {name}" in b.logs() and "not this node" in b.logs(), "the advice")
    assert len(requests()) == 1 and b.server.call("DELETE", f"{path}/{name}")[0] == 200
    b.until(requests, "a new request")


def case_soft_eviction(b):
    """The pressure is reported at once, and acted on after the grace period."""
    config = {"evictionSoft": {"memory.available": "99%"}, "evictionSoftGracePeriod": {"memory.available": "1s"}}
    flags = ["--eviction-soft=memory.available<99%", "--eviction-soft-grace-period=memory.available=1s"]
    for how in ({"config": config}, {"flags": flags}):
        start(b, **how)
        b.until(lambda: condition(b, "MemoryPressure")["status"] == "True", "the pressure")
        b.until(lambda: any(event["reason"] == "EvictionThresholdMet" and event["involvedObject"]["name"] == b.node
                            for event in b.get("/api/v1/namespaces/default/events")["items"]), "the end of the grace period")


def case_active_cache_of_a_small_machine(b):
    memory = "MemTotal: 215000 kB\nMemFree: 2000 kB\nInactive(file): 2000 kB\nActive(file): %d kB\n"
    start(b, {"evictionHard": {"memory.available": "10Mi", "pid.available": "1G"}},
          wrapper=seeing(b, {"/proc/meminfo": memory % 80000}))
    b.until(lambda: condition(b, "PIDPressure")["status"] == "True", "the first check")
    assert condition(b, "MemoryPressure")["status"] == "False"
    with open(f"{b.folder}/seen/proc/meminfo", "r+", encoding="ascii") as file:
        file.write(memory % 10000)
    b.until(lambda: condition(b, "MemoryPressure")["status"] == "True", "the pressure")


def stays_under_pressure(b, **how):
    """Of 1000 process IDs 100 have to be free, and 200 more once that was not so. Returns a function that sets the free ones."""
    def set_free(count):
        with open(f"{b.folder}/seen/proc/loadavg", "r+", encoding="ascii") as file:  # never empty
            file.write(f"0 0 0 1/{1000 - count} 1\n")

    def attempts():
        return sum(event["count"] for event in b.get("/api/v1/namespaces/default/events")["items"]
                   if event["reason"] == "EvictionThresholdMet" and event["involvedObject"]["name"] == b.node)

    start(b, **how, wrapper=seeing(b, {"/proc/sys/kernel/pid_max": "1000\n", "/proc/loadavg": "0 0 0 1/950 1\n"}))
    before = b.until(attempts, "the threshold being met")
    set_free(250)
    b.until(lambda: attempts() > before, "another attempt to reclaim")
    assert condition(b, "PIDPressure")["status"] == "True"
    return set_free


def case_minimum_reclaim(b):
    stays_under_pressure(b, config={"evictionHard": {"pid.available": "100"}, "evictionMinimumReclaim": {"pid.available": "200"}})


def case_minimum_reclaim_and_transition_flags(b):
    """By default the pressure would be reported for five more minutes."""
    set_free = stays_under_pressure(b, flags=["--eviction-hard=pid.available<100", "--eviction-minimum-reclaim=pid.available=200",
                                              "--eviction-pressure-transition-period=1s"])
    set_free(350)
    b.until(lambda: condition(b, "PIDPressure")["status"] == "False", "the end of the pressure")


def case_without_registration(b):
    """It reports to a node that somebody else creates. The server's log tells when it has tried, which it does once a second."""
    def reports():
        return pathlib.Path(b.server.log).read_text(encoding="utf-8").count(f"/nodes/{b.node}/status")

    for how in ({"config": {"registerNode": False}}, {"flags": ["--register-node=false"]}):
        began = time.monotonic()
        start(b, **how)
        b.until(lambda: reports() >= 8, "eight reports")
        assert reports() <= 6 + time.monotonic() - began  # a change of the status is reported at once
        assert b.server.call("POST", "/api/v1/nodes", {"metadata": {"name": b.node}})[0] == 201
        b.until(lambda: node_of(b)["status"].get("conditions"), "its report")


def case_runtime_endpoint(b):
    in_file, in_flag = f"{b.folder}/file.sock", f"{b.folder}/flag.sock"
    for path, how in ((in_file, {"config": {"containerRuntimeEndpoint": f"unix://{in_file}"}}),
                      (in_flag, {"flags": [f"--container-runtime-endpoint=unix://{in_flag}"]})):
        with socket.socket(socket.AF_UNIX) as runtime:
            runtime.bind(path)
            runtime.listen()
            runtime.settimeout(STEP_S)
            start(b, **how)
            runtime.accept()[0].close()
        node_of(b)


def case_static_pods(b):
    for number, how in enumerate(({"config": {"staticPodPath": f"{b.folder}/0"}},
                                  {"flags": [f"--pod-manifest-path={b.folder}/1"]})):
        b.write(f"{number}/pod.json", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "own"},
                                       "spec": {"containers": [{"name": "c", "image": "i"}]}})
        start(b, **how)
        b.until(lambda: b.get(f"/api/v1/namespaces/default/pods/own-{b.node}"), "the mirror pod")


def case_static_pods_are_checked(b):
    """Each file is written after the previous one was seen. At the default of 20 s, that would take a minute."""
    def add_next():
        if not names or b.get(f"/api/v1/namespaces/default/pods/{names[-1]}-{b.node}"):
            names.append(f"p{len(names)}")
            b.write(f"{folder}/{names[-1]}.json", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": names[-1]},
                                                   "spec": {"containers": [{"name": "c", "image": "i"}]}})
        return len(names) > 4

    for folder, config, flags in (("file", {"fileCheckFrequency": "50ms"}, []), ("flag", {}, ["--file-check-frequency=50ms"])):
        names = []
        start(b, config, [f"--pod-manifest-path={b.folder}/{folder}", *flags])
        b.until(add_next, "four mirror pods")
