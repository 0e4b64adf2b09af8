"""A cluster of etcd 3.5 with certificates, as its operator would run it beside Keelson."""
import json
import os

from cluster.cluster import eventually
from cluster.machines import Machine, execute
from cluster.old_clusters import ETCD
from cluster.situations_runtime import add_service
from harness.runner import Skip

FOLDER = "/etc/etcd"
# The machines may be Keelson's too, whose own store would have the usual ports.
CLIENT_PORT, PEER_PORT = 12379, 12380


class ExternalEtcd:
    def __init__(self, members: list[Machine]) -> None:
        if not os.path.exists(ETCD):
            raise Skip(f"this machine lacks {ETCD}; see make peers")
        self.members, self._keys = members, f"{members[0].folder}/etcd-keys"
        os.mkdir(self._keys)
        self._issue("ca")
        for name in "member", "client":
            self._issue(name, "-CA", f"{self._keys}/ca.crt", "-CAkey", f"{self._keys}/ca.key", "-addext",
                        "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={','.join(f'IP:{m.address}' for m in members)}")
        for machine in members:
            self._start(machine)
        eventually(lambda: self.etcdctl("endpoint", "health"))

    def _issue(self, name: str, *options: str) -> None:
        execute(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "1000",
                 "-subj", f"/CN={name}", "-keyout", f"{self._keys}/{name}.key", "-out", f"{self._keys}/{name}.crt", *options])

    def _start(self, machine: Machine) -> None:
        client, peer = f"https://{machine.address}:{CLIENT_PORT}", f"https://{machine.address}:{PEER_PORT}"
        for name in "etcd", "etcdctl":
            machine.copy_in(f"{os.path.dirname(ETCD)}/{name}", f"/opt/{name}")
        self.give_credentials(machine, "member")
        self.give_credentials(machine)
        tls = " ".join(f"--{side}client-cert-auth --{side}trusted-ca-file={FOLDER}/ca.crt --{side}cert-file={FOLDER}/member.crt "
                       f"--{side}key-file={FOLDER}/member.key" for side in ("", "peer-"))
        add_service(machine, "site-etcd", f"/opt/etcd --name={machine} --data-dir=/srv/etcd --log-level=warn {tls} "
                    f"--listen-client-urls={client} --advertise-client-urls={client} --listen-peer-urls={peer} "
                    f"--initial-advertise-peer-urls={peer} "
                    f"--initial-cluster={','.join(f'{m}=https://{m.address}:{PEER_PORT}' for m in self.members)}")
        machine.run("systemctl", "start", "site-etcd")

    def give_credentials(self, machine: Machine, name: str = "client") -> None:
        for file in "ca.crt", f"{name}.crt", f"{name}.key":
            machine.copy_in(f"{self._keys}/{file}", f"{FOLDER}/{file}")

    @property
    def endpoints(self) -> list[str]:
        return [f"https://{machine.address}:{CLIENT_PORT}" for machine in self.members]

    @property
    def setting(self) -> dict[str, object]:
        """For `store` in Keelson's configuration, and for `etcd.external` in kubeadm's."""
        return {"endpoints": self.endpoints, "caFile": f"{FOLDER}/ca.crt", "certFile": f"{FOLDER}/client.crt",
                "keyFile": f"{FOLDER}/client.key"}

    def etcdctl(self, *words: str) -> str:
        machine = self.members[0]
        return machine.run("/opt/etcdctl", f"--endpoints=https://{machine.address}:{CLIENT_PORT}", f"--cacert={FOLDER}/ca.crt",
                           f"--cert={FOLDER}/client.crt", f"--key={FOLDER}/client.key", *words)

    def has(self, key: str) -> bool:
        return "kvs" in json.loads(self.etcdctl("get", key, "--write-out=json"))
