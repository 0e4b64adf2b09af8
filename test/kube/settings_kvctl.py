"""The flags of kvctl for connections, logins and single commands."""
import pathlib

from harness.authority import Authority
from harness.frames import DATA, Relay
from harness.processes import free_ports
from settings_members import members
from settings_store import answer, ctl, port_of, store

ROOT = "--user=root:secret"


def guarded(b):
    """A store that wants TLS, a certificate and a password: (host:port, CA, certificate, key)."""
    authority = Authority(b.folder, "ca")
    cert, key = authority.issue("root")
    address = store(b, f"--cert-file={cert}", f"--key-file={key}", f"--trusted-ca-file={authority.ca}", "--bcrypt-cost=4",
                    scheme="https")
    for words in (["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
        done = ctl(b, address, f"--cacert={authority.ca}", f"--cert={cert}", f"--key={key}", *words)
        assert done.returncode == 0, done
    return address.removeprefix("https://"), authority.ca, cert, key


def keys(b, address, *flags):
    return ctl(b, address, *flags, "get", "", "--prefix", "--keys-only").stdout.split()


def case_ctl_waits(b):
    """The store starts only after the commands with one default time have given up."""
    port = free_ports(1)[0]
    both, *others = (b.start("kvctl", f"--endpoints=127.0.0.1:{port}", *flags, "get", "a") for flags in (
        ["--dial-timeout=1h", "--command-timeout=1h"], ["--dial-timeout=1h"], ["--command-timeout=1h"]))
    assert all(b.ended(process) != 0 for process in others)
    b.running.remove(both)
    try:
        store(b, port=port)
    finally:
        b.running.append(both)
    assert b.ended(both) == 0


def case_ctl_logs_in(b):
    address, ca, cert, key = guarded(b)
    tls = [f"--cacert={ca}", f"--cert={cert}", f"--key={key}"]
    codes = [ctl(b, address, *tls, "--user=root", f"--password={word}", "get", "a").returncode for word in ("secret", "wrong")]
    assert codes[0] == 0 and codes[1] != 0, codes
    address = store(b, "--auto-tls", scheme="https").removeprefix("https://")
    assert ctl(b, address, "--insecure-skip-tls-verify", "--insecure-transport=false", "get", "a").returncode == 0
    assert ctl(b, address, "get", "a").returncode != 0


def case_ctl_compacts(b):
    address = store(b)
    with Relay(port_of(address)) as relay:
        for revision, flags, message in ((2, [], b"\x08\x02"), (3, ["--physical"], b"\x08\x03\x10\x01")):
            answer(b, address, "put", "a", "1")
            assert ctl(b, relay.address, "compaction", *flags, str(revision)).returncode == 0
            assert relay.payloads(DATA)[-1].endswith(message) or relay.payloads(DATA)[-2].endswith(message), relay.sent


def case_ctl_checks(b):
    address = store(b)
    answer(b, address, "put", "/used/a", "1")
    assert 'prefix "/used/" has keys' in ctl(b, address, "check", "datascale", "--prefix=/used/").stderr
    # The deletions stay, in history and index. Before compaction and defragmentation the file has twice this size.
    said = ctl(b, address, "check", "datascale", "--auto-compact", "--auto-defrag").stdout
    status = answer(b, address, "endpoint", "status")[0]["Status"]
    assert "[10000 key-value" in said and status["dbSize"] < min(35e6, 1.1 * status["dbSizeInUse"]), (said, status)
    larger = b.start("kvctl", f"--endpoints={address}", "check", "datascale", "--load=m")
    b.until(lambda: "[100000 key-value" in b.logs(), "the larger load")
    b.kill(larger)


def case_ctl_observes_an_election(b):
    address = store(b)
    observer = b.start("kvctl", f"--endpoints={address}", "elect", "--listen", "e")
    candidate = b.start("kvctl", f"--endpoints={address}", "elect", "e", "the-proposal")
    b.until(lambda: b.logs().count("the-proposal") == 2, "both printing the leader")
    assert len(keys(b, address)) == 1
    b.kill(observer)
    b.kill(candidate)


def case_ctl_reads_without_quorum(b):
    first, _ = members(b, 2)
    answer(b, first, "put", "a", "1")
    b.kill(b.running[1])
    for words in (["get", "a"], ["member", "list"]):
        assert ctl(b, first, "--command-timeout=1s", *words, "--consistency=l").returncode != 0, words
        assert ctl(b, first, *words, "--consistency=s").returncode == 0, words


def case_ctl_mirrors(b):
    source, target = store(b), store(b, "--max-txn-ops=2")
    answer(b, source, "put", "p/old", "1")
    assert ctl(b, source, "txn", stdin="\nput p/a 1\nput p/b 1\nput p/c 1\n\n\n").returncode == 0
    mirror = b.start("kvctl", f"--endpoints={source}", "make-mirror", "--prefix=p/", "--no-dest-prefix", "--rev=3",
                     "--max-txn-ops=2", target)
    b.until(lambda: "c" in keys(b, target), "the copies")
    assert keys(b, target) == ["a", "b", "c"]
    b.kill(mirror)


def case_ctl_mirrors_to_a_guarded_store(b):
    source = store(b)
    target, ca, cert, key = guarded(b)
    answer(b, source, "put", "a", "1")
    flags = [f"--dest-cacert={ca}", f"--dest-cert={cert}", f"--dest-key={key}", "--dest-user=root"]
    assert "authentication failed" in ctl(b, source, "make-mirror", *flags, "--dest-password=wrong", target).stderr
    mirror = b.start("kvctl", f"--endpoints={source}", "make-mirror", *flags, "--dest-password=secret", target)
    b.until(lambda: keys(b, target, f"--cacert={ca}", f"--cert={cert}", f"--key={key}", ROOT) == ["a"], "the copy")
    b.kill(mirror)
    plain = store(b).removeprefix("http://")
    assert ctl(b, source, "make-mirror", "--dest-insecure-transport=false", plain).returncode != 0 and not keys(b, plain)


def case_ctl_migrates_from_a_guarded_store(b):
    source, ca, cert, key = guarded(b)
    target = store(b)
    answer(b, source, f"--cacert={ca}", f"--cert={cert}", f"--key={key}", ROOT, "put", "a", "1")
    flags = [f"--from=https://{source}", f"--from-cacert={ca}", f"--from-cert={cert}", f"--from-key={key}"]
    assert "authentication failed" in ctl(b, target, "migrate", *flags, "--from-user=root:wrong").stderr
    follower = b.start("kvctl", f"--endpoints={target}", "migrate", *flags, "--from-user=root:secret")
    b.until(lambda: keys(b, target) == ["a"], "the copy")
    b.kill(follower)


def case_ctl_restores(b):
    """A file of etcd's format ends with its checksum."""
    def restore(name, *flags):
        return ctl(b, source, "snapshot", "restore", str(file), "--name=one", f"--data-dir={b.folder}/{name}", *places, *flags)

    source, file = store(b), pathlib.Path(b.folder, "snapshot")
    peer = f"http://127.0.0.1:{free_ports(1)[0]}"
    places = [f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=one={peer}"]
    assert ctl(b, source, "snapshot", "save", "--format=etcd", str(file)).returncode == 0
    file.write_bytes(file.read_bytes()[:-32])
    assert restore("refused").returncode != 0
    clusters = []
    for name in ("a1", "a2", "b1"):
        assert restore(name, "--skip-hash-check", f"--initial-cluster-token={name[0]}").returncode == 0
        address = store(b, *places, f"--data-dir={b.folder}/{name}", f"--listen-peer-urls={peer}")
        clusters.append(answer(b, address, "member", "list")["header"]["cluster_id"])
        b.stop_all()
    assert clusters[0] == clusters[1] != clusters[2], clusters
