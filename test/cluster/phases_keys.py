"""Phases in which certificates and keys are replaced."""
import base64
import functools
import json
import re
import ssl
import uuid
from typing import NamedTuple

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
