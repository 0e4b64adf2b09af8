"""What each server can do with its user and its certificates."""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import ssl
import sys
from typing import Any

from cluster import machines
from cluster.cluster import ADMIN, DATA, Cluster, eventually, keelson, try_keelson, until
from cluster.listeners import FORWARDER, confined_holder
from cluster.machines import STEP_S, Machine
from cluster.processes import process

NETWORK_CAPABILITIES, READS_ALL = 0x3400, 0x4
# The unit of each program, and the secret files that it can read.
SERVERS = {
    "kvstored": ("store", "store.pem data.mdb"),
    "kube-apiserver": ("apiserver", "apiserver.pem apiserver-kubelet-client.pem front-proxy-client.pem store-client.pem sa.key "
                       "encryption.yaml"),
    "kube-controller-manager": ("controller-manager", "controller-manager.pem controller-manager-store.pem loopback.pem "
                                "cluster-signer.pem kubelet-signer.pem"),
    "kube-scheduler": ("scheduler", "scheduler.pem scheduler-store.pem scheduler-loopback.pem"),
    "kube-proxy": ("proxy", "proxy.pem")}
CHILDREN = {"kubelet-ports": 10250, "proxy-ports": 10256, "keelson-forward": FORWARDER}  # and a port of each
LOCK = "/run/keelson.lock"
SCHEDULER_CONFIG = "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration}"


def _proc(machine: Machine, program: str) -> pathlib.Path:
    return pathlib.Path(f"/proc/{machine.init}/root/proc/{process(machine, program).pid}")


def _rights(machine: Machine, program: str) -> tuple[int, int]:
    """The user and the capabilities."""
    user, capabilities = re.findall(r"^(?:Uid|CapPrm):\s(\w+)", (_proc(machine, program) / "status").read_text("ascii"), re.M)
    return int(user), int(capabilities, 16)


def check_users(c: Cluster, machine: Machine, reads_all: str = "") -> None:
    """`reads_all` is a program whose flags name a file that only root can read."""
    programs = list(SERVERS) if machine in c.servers else ["kube-proxy"]
    secrets = machine.ask("grep", "-rlE", "PRIVATE KEY|secretbox|key-data", f"{DATA}/pki", "/run/keelson/keys", ADMIN,
                          f"{DATA}/generated/encryption.yaml").stdout.split()
    changes = [*(f"write:{DATA}{path}" for path in ("", "/programs", "/programs/current/bin", "/programs/current/bin/kvctl")),
               f"write:{DATA}/generated/cni/bin", "connect:/run/keelson/containerd.sock"]

    def possible(program: str) -> set[str]:
        return set(machines.execute([sys.executable, "-IS", f"{machines.HERE}/attempt.py", str(_proc(machine, program)), *changes,
                                     *(f"read:{path}" for path in (*secrets, f"{DATA}/store/store/data.mdb"))]).stdout.split())

    assert possible("containerd") >= {*changes, f"read:{DATA}/pki/node.pem"}, "root must succeed"
    for program in programs:
        found = possible(program)
        assert sorted(map(os.path.basename, found)) == sorted(SERVERS[program][1].split()), f"{program} on {machine}: {found}"
        assert _rights(machine, program)[1] == {"kube-proxy": NETWORK_CAPABILITIES, reads_all: READS_ALL}.get(program, 0), program
    assert len({_rights(machine, program)[0] for program in programs} - {0}) == len(programs)


def _check_units(server: Machine) -> None:
    for program, (unit, _) in SERVERS.items():
        server.run("systemd-analyze", "security", f"--threshold={40 if unit == 'proxy' else 20}", f"keelson-{unit}")
        descriptors = server.ask("ls", "-l", f"/proc/{process(server, program).pid}/fd").stdout
        assert unit == "proxy" or re.search("memfd:confined:.*seccomp", descriptors), f"{program} has not confined itself"


def _check_no_program_starts(server: Machine) -> None:
    """kube-proxy has to run the system's programs. The store may execute itself, so only Landlock keeps it from others."""
    def execute(pid: int) -> str:
        return machines.execute([sys.executable, "-IS", f"{machines.HERE}/make_execute.py",
                                 f"/proc/{server.init}/root/proc/{pid}", "/usr/bin/true"]).stdout.strip()

    if os.uname().machine != "x86_64":
        return
    server.run("systemd-run", "--unit=unconfined", "--service-type=exec", "sleep", "1d")
    assert execute(int(server.ask("systemctl", "show", "--value", "--property=MainPID", "unconfined").stdout)) == "started"
    refusals = dict.fromkeys(("kube-apiserver", "kube-controller-manager", "kube-scheduler", *CHILDREN), "EPERM")
    if "landlock" in server.ask("ls", "-l", f"/proc/{process(server, 'kvstored').pid}/fd").stdout:
        refusals["kvstored"] = "EACCES"
    holders = {name: confined_holder(server, port).pid for name, port in CHILDREN.items()}
    found = {name: execute(holders.get(name) or process(server, name).pid) for name in refusals}
    assert found == refusals, found


def _tls(c: Cluster, pair: str, port: int) -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(f"{c.server.disk}{DATA}/pki/{'cluster' if port == 6443 else 'store'}-ca.crt")
    tls.load_cert_chain(pair)
    return tls


def _send(c: Cluster, pair: str, port: int, method: str, path: str, body: Any = None) -> http.client.HTTPResponse:
    connection = http.client.HTTPSConnection(c.server.address, port, timeout=STEP_S, context=_tls(c, pair, port))
    with c.lab.as_client():
        connection.request(method, path, None if body is None else json.dumps(body),
                           {"Content-Type": f"application/{'merge-patch+' if method == 'PATCH' else ''}json"})
    return connection.getresponse()


def _keys(key: str, end: str = "") -> dict[str, str]:
    return {name: base64.b64encode(text.encode()).decode() for name, text in (("key", key), ("range_end", end)) if text}


def _check_store(c: Cluster) -> None:
    def pair(program: str, flag: str = "etcd-certfile") -> str:
        return f"/proc/{c.server.init}/root{process(c.server, program).flag(flag)}"

    def call(who: str, method: str, body: Any) -> http.client.HTTPResponse:
        return _send(c, who, 2379, "POST", f"/v3/{method}", body)

    def is_peer(who: str) -> bool:
        tls, address = _tls(c, who, 2380), c.server.address
        tls.maximum_version = ssl.TLSVersion.TLSv1_2  # in which a refusal fails the handshake
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            with tls.wrap_socket(c.lab.connect(address, 2380, STEP_S), server_hostname=address):
                return True
        return False

    api, controllers, scheduler = map(pair, ("kube-apiserver", "kube-controller-manager", "kube-scheduler"))
    pod = _keys("/registry/pods/absent/absent")
    assert call(api, "kv/deleterange", pod).status == 200 and is_peer(pair("kvstored", "peer-cert-file"))
    for reader in controllers, scheduler:
        for method, body in (("kv/put", pod), ("kv/deleterange", pod), ("kv/txn", {"success": [{"request_put": pod}]}),
                             ("kv/compaction", {}), ("lease/grant", {"TTL": 5}), ("lease/revoke", {"ID": 1}),
                             ("lease/keepalive", {"ID": 1}), ("maintenance/snapshot", {}), ("maintenance/alarm", {}),
                             ("cluster/member/remove", {"ID": 1}), ("auth/enable", {}), ("lock/lock", {"name": pod["key"]}),
                             ("kv/range", _keys("/other")), ("kv/range", _keys("/registry/pods/", "\0"))):
            assert b"permission denied" in call(reader, method, body).readline(), f"{method} {body} with {reader}"
        assert json.load(call(reader, "kv/range", _keys("/registry/minions/", "/registry/minions0")))["kvs"]
        assert not is_peer(reader)
    for wider in _keys("/registry/secrets/", "/registry/secrets0"), _keys("/registry/pods/", "/registry/pods1"):
        assert (call(controllers, "kv/range", wider).status, call(scheduler, "kv/range", wider).status) == (200, 403)

    with call(scheduler, "watch", {"create_request": _keys("/registry/", "/registry0")}) as watch:
        assert json.loads(watch.readline())["result"]["created"]
        c.apply("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: hidden}}\n"
                "---\n{apiVersion: v1, kind: Namespace, metadata: {name: shown}}")
        seen: list[bytes] = []
        while b"/registry/namespaces/shown" not in seen:
            seen += [base64.b64decode(event["kv"]["key"]) for event in json.loads(watch.readline())["result"].get("events", [])]
        assert b"/registry/configmaps/default/hidden" not in seen


def status_as(c: Cluster, machine: Machine, name: str, path: str, patch: Any = None) -> int:
    """Of a request with one of the machine's certificates."""
    return _send(c, f"{machine.disk}{DATA}/pki/{name}.pem", 6443, "PATCH" if patch else "GET", f"/api/v1/{path}", patch).status


def _check_proxy_identity(c: Cluster, worker: Machine) -> None:
    def annotation(name: str) -> Any:
        return {"metadata": {"annotations": {f"keelson.io/{name}": "1"}}}

    own, settings = f"nodes/{worker}?dryRun=All", "namespaces/kube-system/secrets/keelson-cluster"
    for status, *request in ((403, "node", "pods"), (200, "node", f"pods?fieldSelector=spec.nodeName%3D{worker}"),
                             (200, "node", settings), (403, "proxy", settings), (200, "proxy", "pods"),
                             (200, "proxy", own, annotation("mtu")), (403, "proxy", own, annotation("generation")),
                             (403, "proxy", own, {"spec": {"unschedulable": True}}),
                             (403, "proxy", own, {"metadata": {"labels": {"a": "b"}}}),
                             (403, "proxy", f"nodes/{c.server}?dryRun=All", annotation("mtu"))):
        assert status_as(c, worker, *request) == status, request

    def as_old_release() -> None:
        c.kubectl("annotate", "--overwrite", f"node/{worker}", "keelson.io/generation=1")
        assert status_as(c, worker, "node", "pods") == 200
    eventually(as_old_release)  # a sync may undo it
    keelson(worker, "sync")


def _check_proxy_requests(c: Cluster, worker: Machine) -> None:
    """The approver takes them in order, so it has seen the others once the last is signed."""
    path, own = "/apis/certificates.k8s.io/v1/certificatesigningrequests", f"/O=keelson:proxies/CN=keelson:proxy:{worker}"
    pair = f"{worker.disk}{DATA}/pki/node.pem"
    subjects = {"another-node": f"{own}0", "more-groups": f"{own}/O=keelson:cluster-admins", "own": own}
    for name, subject in subjects.items():
        request = machines.execute(["openssl", "req", "-new", "-key", pair, "-subj", subject]).stdout
        assert _send(c, pair, 6443, "POST", path, {"metadata": {"name": name}, "spec": {
            "signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
            "request": base64.b64encode(request.encode()).decode()}}).status == 201
    until(lambda: "certificate" in c.get(f"{path}/own")["status"], "the certificate")
    assert [name for name in subjects if c.get(f"{path}/{name}")["status"]] == ["own"]


def privileges(c: Cluster) -> None:
    """Each server has only its own keys, cannot change programs or reach the runtime, and has limited rights in store and API."""
    check_users(c, c.server)
    check_users(c, c.workers[0])
    _check_units(c.server)
    _check_no_program_starts(c.server)
    _check_store(c)
    _check_proxy_identity(c, c.workers[0])
    _check_proxy_requests(c, c.workers[0])


def _check_secrets_stay_hidden(c: Cluster) -> None:
    """From the scheduler, which may read any file, when they are rewritten, replaced or created after its start."""
    def readable(*paths: str) -> list[str]:
        return machines.execute([sys.executable, "-IS", f"{machines.HERE}/attempt.py", str(_proc(c.server, "kube-scheduler")),
                                 *(f"read:{path}" for path in paths)]).stdout.split()

    pid = process(c.server, "kube-scheduler").pid
    c.server.sh(f"sed 's/:6443/:1/' {ADMIN} >/run/edited; cat /run/edited >{ADMIN}; keelson sync; grep -q :6443 {ADMIN}")
    c.server.sh(f"echo key >{DATA}/backups/stand-in")
    assert not readable(ADMIN, f"{DATA}/backups/stand-in") and process(c.server, "kube-scheduler").pid == pid
    c.server.sh(f"rm {DATA}/backups/stand-in; cp -p {ADMIN} {ADMIN}.new; mv {ADMIN}.new {ADMIN}; keelson sync --start")
    assert not readable(ADMIN)


def doctor_between(c: Cluster, change: str, undo: str) -> str:
    """No sync runs meanwhile."""
    return c.server.ask("flock", LOCK, "sh", "-c", f"{change}; keelson doctor; {undo}").stdout


def _give_folder_during_a_sync(c: Cluster, user: str) -> None:
    """After the sync has written the API server's unit, and before it restarts it. The next one must restart it again."""
    drop_in = "/etc/systemd/system/keelson-store.service.d/give.conf"
    c.server.write(drop_in, f"[Service]\nExecStartPre=+/bin/chown -R {user} /srv/audit\n")
    c.server.sh(f"test -s /srv/audit/log; systemctl daemon-reload; cd {DATA}/generated/stamps; flock {LOCK} rm store apiserver; "
                f"keelson sync --start; rm {drop_in}; systemctl daemon-reload; keelson sync --start")


def check_files_of_root(c: Cluster) -> None:
    """They keep working, and the printed remedies end the extra rights."""
    keelson(c.server, "init", "--extra-config=apiserver.audit-log-path=/var/log/kubernetes/audit/log")
    assert _rights(c.server, "kube-apiserver")[0] != 0, "a folder that Keelson creates needs no further rights"
    c.server.sh(f"mkdir /srv/audit; umask 077; mkdir /srv/closed; echo '{SCHEDULER_CONFIG}' >/srv/closed/scheduler.yaml")
    done = try_keelson(c.server, "init", "--extra-config=scheduler.config=/srv/closed/scheduler.yaml",
                       "--extra-config=apiserver.audit-log-path=/srv/audit/log")
    assert done.returncode == 0 and "scheduler may read other users' files" in done.stderr, done
    assert _rights(c.server, "kube-apiserver")[0] == 0 and _rights(c.server, "kube-scheduler")[1] == READS_ALL
    user = re.findall(r"API server runs as root, because it writes to /srv/audit/log.* the user (\d+)", done.stderr)[0]
    assert "API server still runs as root" in doctor_between(c, f"chown {user} /srv/audit", "chown 0 /srv/audit")
    _give_folder_during_a_sync(c, user)
    check_users(c, c.server, reads_all="kube-scheduler")
    _check_secrets_stay_hidden(c)
    c.server.sh("mv /srv/audit /srv/away; keelson sync --start; mv /srv/away /srv/audit")  # as one in /run after a boot
    assert _rights(c.server, "kube-apiserver")[0] == int(user)
    for _ in "the folder", "the file":
        c.server.sh(re.findall("note: The scheduler .* To end that: (.*)", try_keelson(c.server, "doctor").stdout)[0] + " --start")
    assert _rights(c.server, "kube-scheduler")[1] == 0
    assert "The scheduler lacks rights" in doctor_between(c, *(f"chmod g{sign}r /srv/closed/scheduler.yaml" for sign in "-+"))
