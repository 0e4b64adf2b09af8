"""Mistakes and losses after the first day. test/installer has many more, on simulated machines."""
from cluster.cluster import DATA, Cluster, eventually, keelson, refused, try_keelson, until
from cluster.machines import Machine
from cluster.processes import process, processes
from cluster.situations_parts import run_pod
from cluster.versions import BROKEN

POLICY = "/etc/site/audit.yaml"
RULES = "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: %s}]}\n"


def findings(machine: Machine) -> str:
    said = try_keelson(machine, "doctor")
    assert said.returncode == 1, said.stdout
    return said.stdout


def containers(machine: Machine) -> set[tuple[int, int]]:
    return {(each.pid, each.started) for each in processes(machine) if each.is_container}


def typo_restarts_nothing(c: Cluster) -> None:
    first, second = c.servers
    before = process(first, "kube-apiserver")
    first.write(POLICY, RULES % "Metdata")
    for words in ["init"], ["sync"], ["certs", "renew"], ["certs", "rotate-ca"]:
        refused(first, "Metdata", *words)
    assert "[would-not-start]" in findings(first) and process(first, "kube-apiserver") == before
    first.write(POLICY, RULES % "Metadata")
    keelson(first, "init")
    until(lambda: c.request("/api/v1/namespaces/mark", second.address) and
          "namespaces/mark" in second.ask("cat", "/var/log/keelson/audit.log").stdout, "the second server to use the new policy")


def recovers(c: Cluster) -> None:
    first, second = c.servers
    running = containers(first)
    second.power_off()
    c.forget(second)
    eventually(lambda: refused(first, "", "status"))
    until(lambda: "$ keelson recover" in findings(first), "the doctor's remedy")
    keelson(first, "recover", "--dry-run")
    keelson(first, "recover")
    eventually(c.check_healthy)
    assert running and containers(first) >= running
    c.kubectl("exec", "web", "--", "sh", "-c", ":")
    second.boot()
    keelson(second, "reset", "--force")
    c.join(second, c.invitation(server=True))
    eventually(c.check_healthy)


def case_short_recovery(c: Cluster) -> None:
    first, second = c.new_machine("s1"), c.new_machine("s2")
    first.write(POLICY, RULES % "None")
    c.found(first, "init", "--disable=ingress", f"--extra-config=apiserver.audit-policy-file={POLICY}")
    run_pod(c, "web")
    second.write(POLICY, RULES % "Metdata")
    refused(second, "Metdata", *c.invitation(server=True))
    assert len(c.kvctl(first, "member", "list").splitlines()) == 1
    second.run("rm", POLICY)
    c.join(second, c.invitation(server=True))
    typo_restarts_nothing(c)
    recovers(c)


def case_same_backup_restored_twice(c: Cluster) -> None:
    """A client of the first restored cluster must list again. The policy needs no further rights after a restore."""
    def revision() -> int:
        return int(c.get("/api/v1/namespaces")["metadata"]["resourceVersion"])

    server, policy = c.new_machine("s1"), "/etc/keelson/audit.yaml"
    server.write(policy, RULES % "None, resource: []")
    c.found(server, "init", "--disable=ingress")
    server.run("cp", policy, "/root/relative.yaml")
    refused(server, "would not start", "init", "--dry-run", "--extra-config=apiserver.audit-policy-file=relative.yaml")
    assert "rules[0].resource" in try_keelson(server, "init", f"--extra-config=apiserver.audit-policy-file={policy}").stderr
    keelson(server, "backup", "/root/b.tar")
    seen = revision()
    for _ in range(2):
        keelson(server, "reset", "--force")
        server.run("rm", "-f", policy)
        c.found(server, "restore", "/root/b.tar")
        assert "too old resource version" in eventually(
            lambda: c.kubectl("get", f"--raw=/api/v1/namespaces?watch=1&timeoutSeconds=1&resourceVersion={seen}"))
        seen = revision()
    assert server.run("stat", "--format=%a", policy) != "600\n"


def case_rotation_with_a_server_off(c: Cluster) -> None:
    c.found(c.new_machine("s1"), "init", "--disable=ingress")
    for name in "s2", "s3":
        c.join(c.new_machine(name), c.invitation(server=True))
    c.servers[2].power_off()
    eventually(lambda: refused(c.server, "does not answer, and would be locked out", "keys", "rotate", "--dry-run"))


def case_full_log_disk(c: Cluster) -> None:
    server = c.new_machine("s1")
    server.sh("mkdir /var/log/keelson; mount -t tmpfs -o size=64m,mode=755 log /var/log/keelson")
    c.found(server, "init", "--disable=ingress")
    server.ask("cp", "/dev/zero", "/var/log/keelson/filler")
    said = findings(server)
    assert "[disk-full]" in said and "/var/log/keelson" in said, said


def case_power_cut_during_upgrade(c: Cluster) -> None:
    server, current = c.new_machine("s1"), f"{DATA}/programs/current"
    c.found(server, "init", "--disable=ingress")
    before = server.run("realpath", current)
    server.sh(f"cp -aL {current}/ new; mv new/bin/kubelet new/bin/kubelet.real; rm -f new/share/doc/keelson/SHA256SUMS")
    server.write("/root/new/bin/kubelet", BROKEN)
    server.sh("chmod +x new/bin/kubelet; systemd-run keelson upgrade /root/new")
    until(lambda: "this version is broken" in server.journal(), "the switch")
    server.power_off()
    server.boot()
    until(lambda: server.run("realpath", current) == before, "the way back", 300)
    eventually(c.check_healthy)
    assert "last upgrade: failed" in keelson(server, "status")


def case_join_through_the_second_card(c: Cluster) -> None:
    """The server has chosen the address that every machine has, so the worker would not find it again."""
    server, worker = (c.new_machine(name, surroundings=["two-cards"]) for name in ("s1", "w1"))
    keelson(server, "init", "--disable=ingress", "--address=10.0.2.15")
    c.servers = [server]
    refused(worker, "--address", "join", server.address, *c.invitation(server=False)[2:])
    assert worker.ask("test", "-e", f"{DATA}/machine.json").returncode == 1
