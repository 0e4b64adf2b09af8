"""Phases in which certificates and keys are replaced."""
import base64
import functools
import json
import pathlib
import re
import ssl
import uuid
from typing import Any, NamedTuple

from cluster.cluster import DATA, eventually, keelson, until
from cluster.machines import Machine, execute
from cluster.phases_faults import VISITOR
from cluster.processes import processes
from cluster.scene import IMAGE, Scene

DAY_S = 86400
STEP_DAYS, STEPS = 33, 12
PEM = re.compile(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", re.S)


class Certificate(NamedTuple):
    serial: str
    expires: float
    is_ca: bool


@functools.cache
def _parse(pem: str) -> Certificate:
    text = execute(["openssl", "x509", "-noout", "-serial", "-enddate", "-ext", "basicConstraints"], pem).stdout
    return Certificate(re.findall("serial=(.*)", text)[0], ssl.cert_time_to_seconds(re.findall("notAfter=(.*)", text)[0]),
                       "CA:TRUE" in text)


def _leaves(scene: Scene) -> dict[str, Certificate]:
    """The certificates that the machines serve, and those in their files."""
    found = {}
    for machine in scene.members:
        for port in (6443, 2379, 2380, 10250) if machine in scene.servers else (10250,):
            with scene.lab.as_client():
                found[f"{machine}:{port}"] = _parse(ssl.get_server_certificate((machine.address, port), timeout=10))
        for path in machine.ask("grep", "-rlE", "BEGIN CERTIFICATE|certificate-data", f"{DATA}/pki", "/etc/keelson").stdout.split():
            text = machine.run("cat", path)
            text += "".join(base64.b64decode(data).decode() for data in re.findall(r"client-certificate-data: ([\w+/=]+)", text))
            found |= {f"{machine}:{path}": _parse(pem) for pem in PEM.findall(text) if not _parse(pem).is_ca}
    return found


def _wait_until_replaced(scene: Scene, old: dict[str, Certificate]) -> None:
    def check() -> None:
        same = [place for place, certificate in _leaves(scene).items() if certificate in old.values()]
        assert not same, f"these certificates are not new: {same}"
    eventually(check)


def containers(scene: Scene) -> set[tuple[str, str, int, int]]:
    return {(machine.name, each.name, each.pid, each.started)
            for machine in scene.members for each in processes(machine) if each.is_container}


def steady_containers(scene: Scene) -> set[tuple[str, str, int, int]]:
    """Once no pod of an earlier phase is still ending."""
    until(lambda: all("deletionTimestamp" not in pod["metadata"] for pod in scene.get("/api/v1/pods")["items"]), "old pods to end")
    found = containers(scene)
    assert len(found) >= 2 * (4 + len(scene.members)), found  # each has a sandbox
    return found


def check_not_restarted(scene: Scene, before: set[tuple[str, str, int, int]]) -> None:
    assert containers(scene) >= before, f"these containers have ended: {sorted(before - containers(scene))}"


def backups(machine: Machine) -> set[str]:
    return set(machine.ask("ls", f"{DATA}/backups").stdout.split())


def _check_new_pod(scene: Scene) -> None:
    """It starts on the worker, its CA file and token work, and every node's Ingress controller learns of it."""
    name, worker = f"new-{uuid.uuid4().hex[:6]}", scene.workers[0]
    scene.apply(VISITOR % {"name": name, "node": worker, "image": IMAGE})
    token, authority = (eventually(lambda: scene.in_pod(worker, f"cat /var/run/secrets/kubernetes.io/serviceaccount/{file}", name))
                        for file in ("token", "ca.crt"))
    for server in scene.servers:
        assert scene.request("/api", server.address, ssl.create_default_context(cadata=authority), token)[0] == 200, server
    until(lambda: scene.in_pod(worker, f"wget -qO- http://{name}/"), "DNS to know the new service")
    if scene.has_ingress:
        # A jump of the clock expires Traefik's token, and it then pauses its watches for up to a minute.
        scene.kubectl("create", "ingress", name, f"--rule={name}.lab.test/*={name}:80")
        eventually(lambda: scene.check_served(scene.members, f"{name}.lab.test"))
    scene.kubectl("delete", "--ignore-not-found", f"ingress/{name}", f"pod/{name}", f"service/{name}")


def clock(scene: Scene) -> None:
    """13 months pass in steps. Certificates are renewed in time, backups are taken and pruned, and no container restarts."""
    def check_valid() -> None:
        ending = [place for place, each in _leaves(scene).items() if each.expires < scene.lab.now() + (STEP_DAYS + 1) * DAY_S]
        assert not ending, f"on day {scene.lab.clock_offset_s // DAY_S}, these expire within the next step: {ending}"

    def all_backups() -> set[str]:
        return set().union(*map(backups, scene.servers))

    old, running, earlier = _leaves(scene), steady_containers(scene), all_backups()
    for _ in range(STEPS):
        taken = all_backups()
        scene.lab.move_clock(STEP_DAYS * DAY_S)
        until(lambda: all_backups() - taken, "a scheduled backup")
        eventually(check_valid, interval_s=2)
        scene.settle()
    _wait_until_replaced(scene, old)
    check_not_restarted(scene, running)
    scene.check_pods_work()
    _check_new_pod(scene)
    scene.roll_out()
    keep = json.loads(scene.server.run("cat", f"{DATA}/cluster.json"))["backup"]["keep"]
    assert keep < STEPS, "too few steps to test the retention"
    until(lambda: max(len(backups(server) - earlier) for server in scene.servers) == keep, f"{keep} scheduled backups")
    for server in scene.servers:
        for name in sorted(backups(server))[-1:]:
            keelson(server, "backup", "--verify", f"{DATA}/backups/{name}")


def renew(scene: Scene) -> None:
    """`keelson certs renew` on each machine replaces its certificates."""
    old, running = _leaves(scene), steady_containers(scene)
    for machine in scene.members:
        keelson(machine, "certs", "renew")
    _wait_until_replaced(scene, old)
    scene.settle()
    scene.check_pods_work()
    check_not_restarted(scene, running)
    assert "apiserver" in keelson(scene.server, "certs")


def rotate_ca(scene: Scene) -> None:
    """After `keelson certs rotate-ca` everything works with a new CA, and the old administrator's certificate is refused."""
    def is_refused(server: Machine) -> bool:
        try:
            return scene.request("/api/v1/nodes", server.address, old_identity)[0] == 401
        except ssl.SSLError as error:
            return "ALERT" in str(error)

    old_authority, old_identity = scene.authority, scene.identity
    assert not any(map(is_refused, scene.servers))
    served = {place: each for place, each in _leaves(scene).items() if place.endswith((":6443", ":10250"))}
    scene.invitation(server=False)
    keelson(scene.server, "certs", "rotate-ca")
    assert keelson(scene.server, "token", "list").split() == ["ID", "FOR", "EXPIRES"]
    scene.settle()
    assert not set(PEM.findall(old_authority)) & set(PEM.findall(scene.authority)), "admin.conf still trusts the old CA"
    _wait_until_replaced(scene, served)
    old_identity.load_verify_locations(cadata=scene.authority)
    until(lambda: all(map(is_refused, scene.servers)), "the old certificate to be refused")
    scene.check_pods_work()
    _check_new_pod(scene)
    scene.roll_out()


def check_secret(scene: Scene) -> None:
    for server in scene.servers:
        stored = scene.get("/api/v1/namespaces/default/secrets/password", server.address)["data"]["value"]
        assert base64.b64decode(stored).decode() == scene.secret


def rotate_key(scene: Scene) -> None:
    """`keelson secrets rotate-key` encrypts every Secret with a new key. The store's files never hold one in plain text."""
    def keys() -> set[bytes]:
        stored = json.loads(scene.kvctl(scene.server, "get", "--prefix", "/registry/secrets/", "--write-out=json"))["kvs"]
        found = {b":".join(base64.b64decode(each["value"]).split(b":")[:5]) for each in stored}
        assert found and all(key.startswith(b"k8s:enc:") for key in found), found
        return found

    def is_in_files(server: Machine, text: str) -> bool:
        return server.ask("grep", "-rqaF", text, f"{DATA}/store").returncode == 0

    old, control = keys(), f"plain{uuid.uuid4().hex}"
    keelson(scene.server, "secrets", "rotate-key")
    assert len(keys()) == 1 and not keys() & old, (old, keys())
    scene.settle()
    check_secret(scene)
    scene.kubectl("create", "configmap", control, f"--from-literal=value={control}-value")
    for server in scene.servers:
        until(lambda: is_in_files(server, f"{control}-value"), "a ConfigMap to be visible in the store's files")
        assert not any(is_in_files(server, text) for text in (scene.secret, base64.b64encode(scene.secret.encode()).decode()))


def _secrets_in(value: object) -> set[str]:
    """Of a backup's `keys`: private keys, and the symmetric ones."""
    if isinstance(value, dict):
        return set().union(*({each} if name in ("key", "private", "secret", "sealKey") else _secrets_in(each)
                             for name, each in value.items()))
    return set().union(*map(_secrets_in, value)) if isinstance(value, list) else set()


def _forge_token(scene: Scene, real: str, key: str) -> str:
    """The claims of a real token, which lasts a year longer, signed with this key."""
    def encode(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    head, claims = real.split(".")[0], json.loads(base64.urlsafe_b64decode(real.split(".")[1] + "=="))
    text, path = f"{head}.{encode(json.dumps({**claims, 'exp': claims['exp'] + 365 * DAY_S}).encode())}", f"{scene.lab.folder}/sa"
    pathlib.Path(path).write_text(key, encoding="ascii")
    execute(["openssl", "dgst", "-sha256", "-sign", path, "-out", f"{path}.sig"], text)
    return f"{text}.{encode(pathlib.Path(f'{path}.sig').read_bytes())}"


def _forge_administrator(scene: Scene, authority: dict[str, str]) -> ssl.SSLContext:
    path, tls = f"{scene.lab.folder}/forged", ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    pathlib.Path(path).write_text(authority["cert"] + authority["key"], encoding="ascii")
    execute(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "900",
             "-CA", path, "-subj", "/O=system:masters/CN=thief", "-addext", "basicConstraints=CA:FALSE",
             "-keyout", f"{path}.key", "-out", f"{path}.crt"])
    tls.load_cert_chain(f"{path}.crt", f"{path}.key")
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    return tls


def leak(scene: Scene) -> None:
    """After `keelson keys rotate`, no key or token of an earlier backup works. Pods keep running, and their tokens stay valid."""
    def saved_keys(name: str) -> Any:
        keelson(scene.server, "backup", name)
        return json.loads(scene.server.sh(f"tar -xOf {name} cluster.json; rm {name}"))["keys"]

    def accepted(tls: ssl.SSLContext, token: str = "") -> list[bool]:
        def status(server: Machine) -> int:
            try:
                return scene.request("/api", server.address, tls, token)[0]
            except ssl.SSLError as error:
                assert "ALERT" in str(error)
                return 401
        return [status(server) != 401 for server in scene.servers]

    def pod_token(machine: Machine) -> str:
        return scene.in_pod(machine, "cat /var/run/secrets/kubernetes.io/serviceaccount/token")

    scene.apply("---\n{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token, metadata: {name: lasting, "
                "annotations: {kubernetes.io/service-account.name: default}}}")
    lasting = base64.b64decode(scene.kubectl("get", "secret/lasting", "--output=jsonpath={.data.token}")).decode()
    invitation, running = scene.invitation(server=True), steady_containers(scene)
    leaked, anybody = saved_keys("leaked.tar"), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    anybody.check_hostname, anybody.verify_mode = False, ssl.CERT_NONE
    stolen = {"a forged administrator": (_forge_administrator(scene, leaked["authorities"][0]["cluster"]), ""),
              "a forged token": (anybody, _forge_token(scene, pod_token(scene.server), leaked["serviceAccount"]["private"])),
              "the token in a Secret": (anybody, lasting),
              "a join token": (anybody, ".".join(invitation[invitation.index("--token") + 1].split(".")[2:4]))}
    for name, credentials in stolen.items():
        assert all(accepted(*credentials)), f"{name} does not work even before the rotation"
    done = execute([*scene.server.enter(), "keelson", "keys", "rotate"], timeout_s=1800)
    assert "Replace all copies" in done.stdout, done
    scene.settle()
    for name, credentials in stolen.items():
        assert not any(accepted(*credentials)), f"{name} still works"
    assert len(_secrets_in(leaked)) >= 7 and not _secrets_in(leaked) & _secrets_in(saved_keys("new.tar"))
    for machine in scene.members:
        assert all(accepted(anybody, pod_token(machine))), f"the token of the pod on {machine} is refused"
    check_secret(scene)
    scene.check_pods_work()
    check_not_restarted(scene, running)
    _check_new_pod(scene)
