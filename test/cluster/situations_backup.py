"""Users' disks and files, and backups that leave the machine."""
import re

from cluster import buckets
from cluster.buckets import CREDENTIALS, ENDPOINT, PLAIN_ENDPOINT, PROXY, REGION, SECRET_KEY
from cluster.cluster import DATA, Cluster, eventually, join_line, keelson, refused, try_keelson, until
from cluster.machines import Machine
from cluster.phases_lifecycle import VOLUME
from cluster.scene import IMAGE
from harness.authority import Authority

INIT = ("init", "--disable=ingress,dns")
VOLUMES = "/var/lib/kubelet/provisioned"
CONFIG, CREDENTIALS_FILE = "/etc/keelson/config.yaml", "/etc/keelson/s3-credentials"
KEYS = (f"{DATA}/pki/cluster-ca.crt", f"{DATA}/pki/sa.key")
FOLDER = "s3://bucket/a b&c"
STORE = (f"--s3-endpoint={ENDPOINT}", f"--s3-region={REGION}", "--s3-ca=ca.crt")
SETTINGS = f"""backup:
  interval: 520w
  keep: "2"
  to: {FOLDER}
  endpoint: {ENDPOINT}
  region: {REGION}
  caFile: /root/ca.crt
  volumes: yes
"""
TREE = f"""mkdir -p {VOLUMES}/tree/{'long' * 40}; cd {VOLUMES}/tree; head -c 9M /dev/urandom >large; truncate -s 200K sparse
echo text >"$(printf 'odd\\n\\377')"; mkfifo pipe; ln -s /etc outside; ln -s long*/ inside; ln large inside/again; : >empty
chown -hR 3000000:70 .; chmod 6751 large; chmod 1770 .; touch -hd 2001-02-03 . *"""


def tree(machine: Machine, folder: str = VOLUMES) -> str:
    return machine.sh(f"cd {folder}/tree; find . -printf '%p %y %m %U:%G %n %l %Ts\\n' -type f -exec cksum {{}} + | sort")


def add_disk(machine: Machine, point: str) -> None:
    """It keeps its data while it is not mounted, and is not mounted at boot."""
    disk = f"/disks/{point.replace('/', '-')}"
    machine.sh(f"mkdir -p {disk}/lost+found {point}; echo '{disk} {point} none bind,noauto' >>/etc/fstab; mount {point}")


def give_access(machine: Machine, authority: Authority) -> Machine:
    machine.copy_in(authority.ca, "/root/ca.crt")
    machine.write(CREDENTIALS_FILE, CREDENTIALS)
    return machine


def written(output: str) -> str:
    return output.strip().removeprefix("Wrote and verified ").removesuffix(".")


def expect_problem(machine: Machine, cause: str) -> None:
    def check() -> None:
        done = try_keelson(machine, "status")
        said = done.stdout + done.stderr
        assert done.returncode == 1 and re.search(cause, said) and SECRET_KEY not in said, said
    eventually(check)


def init_with_users_files(server: Machine) -> None:
    public = keelson(server, "backup", "--new-key", "key").split()[-1]
    for text, cause in (("backup:\n\tkeep: 1", "line 2 is indented with a tab"), ("dataDir: /usr", "choose an empty or new folder"),
                        ("backup: {to: a, endpoint: a, encryptTo: a, secret: x}", "(?s)absolute.*https.*public.*Credentials")):
        server.write("/root/bad.yaml", text)
        refused(server, cause, *INIT, "--config=bad.yaml")
    server.write("/etc/keelson/config.yml", f"name: 007\nhttpsProxy: {PROXY}\n{SETTINGS}  encryptTo: {public}\n")
    server.write("/etc/keelson/registries.yaml", "mirrors: {}")
    refused(server, r"(?s)\$ mv /etc/keelson/config.yml .*registries.yaml is not read", *INIT)
    add_disk(server, "/home/ssd")
    server.sh(f"mv /etc/keelson/config.yml {CONFIG}; mkdir /data /own; ln -s /home/ssd /data/store; "
              "echo mine >/own/file; ln -s /own /own/loop; ln -s /own /etc/keelson/linked")
    keelson(server, *INIT, "--data-dir", "/data")
    server.run("ls", "/home/ssd/wal", "/data/images/app.tar", "/data/volumes/tree")


def check_retention(server: Machine, store: buckets.Mock) -> str:
    """Returns the newest backup."""
    [newest] = store.objects
    old = [re.sub(r"-\d{4}(?=\d{4}T)", f"-{year}", newest) for year in (2000, 2004, 2008)]
    foreign = [old[0] + ".mine", old[0].replace("scheduled", "manual"), re.sub("scheduled-.{8}", "scheduled-00000000", old[0])]
    store.objects.update(dict.fromkeys(old + foreign, b""))
    keelson(server, "backup", "--scheduled")
    assert set(store.objects) == {newest, old[-1], *foreign}, list(store.objects)
    return f"s3://bucket/{newest}"


def case_short_backup_leaves_and_returns(c: Cluster) -> None:
    """One server with its data on other disks sends an encrypted backup through a proxy, is reset, and is restored from it."""
    authority = Authority(c.lab.folder, "private")
    server = give_access(c.new_machine("s1"), authority)
    server.sh(TREE)
    before = tree(server)
    with buckets.mock(c.lab, authority) as store:
        store.part_errors = [(403, "QuotaExceeded")] * 1000
        init_with_users_files(server)
        expect_problem(server, "scheduled backup .* has failed.*403 QuotaExceeded")
        store.part_errors = [(400, "RequestTimeout"), (500, "InternalError"), (503, "SlowDown"), (503, "SlowDown")]
        store.clock_ahead_s = 2 * 3600  # for the rest of the case
        keelson(server, "backup", "--scheduled")
        url = check_retention(server, store)
        assert not store.uploads and SECRET_KEY not in server.run("cat", f"{DATA}/cluster.json") + server.journal()
        keelson(server, "token", "create", "--ttl=1d")

        identity = server.run("cat", *KEYS)
        last = re.findall(rf"keelson restore (\S+) --name 007 --address {server.address}\n",
                          keelson(server, "reset", "--delete-volumes"))[0]
        assert server.sh(f"gzip -1 {last}; head -c -2 {last}.gz >cut; ls /data/store/; rm -r /etc/keelson/linked") == "lost+found\n"
        keelson(server, "backup", "--verify", f"{last}.gz")
        refused(server, "truncated", "backup", "--verify", "cut")
        server.write(CONFIG, f"httpsProxy: {PROXY}")
        assert url in keelson(server, "backup", "--list", FOLDER, *STORE).splitlines()
        refused(server, "certificate", "backup", "--verify", url, *STORE[:2])
        refused(server, "it is encrypted", "restore", url, *STORE)
        server.run("umount", "/home/ssd")
        refused(server, r"(?s)not mounted.*\$ mount /home/ssd", *INIT)
        server.run("mount", "/home/ssd")
        assert "server 007 is running" in keelson(server, "restore", url, "--key", "key", *STORE)
        assert tree(server) == before
        assert server.run("cat", *KEYS, "/etc/keelson/linked/file") == identity + "mine\n"
        assert "Kept the volume" in keelson(server, "restore", url, "--key", "key", "--only", "volumes")
        server.run("ls", "/home/ssd/wal")


def case_backup_to_seaweedfs(c: Cluster) -> None:
    """A server and a worker behind a real proxy send their backups. New machines get the cluster and the worker's volume back."""
    def listed(machine: Machine, node: str) -> str:
        found = [url for url in keelson(machine, "backup", "--list", FOLDER, *STORE).splitlines() if f"/{node}-scheduled" in url]
        assert len(found) == 1, found
        return found[0]

    authority, key = Authority(c.lab.folder, "private"), f"{c.lab.folder}/key"
    with buckets.seaweedfs(c.lab, authority):
        server, worker = give_access(c.new_machine("s1"), authority), c.new_machine("w1", surroundings=("http-proxy",))
        public = keelson(server, "backup", "--new-key", "key").split()[-1]
        server.copy_out("/root/key", key)
        c.build(server, [worker], *INIT)
        c.apply(VOLUME % (worker, IMAGE))
        eventually(lambda: c.kubectl("exec", "writer", "--", "sh", "-c", "echo precious >/data/file"))
        worker.sh(TREE)
        before = tree(worker)
        server.write(CONFIG, f"{SETTINGS}  encryptTo: {public}\n")
        keelson(server, "init")
        expect_problem(worker, "no valid credentials")
        worker.write(CREDENTIALS_FILE, CREDENTIALS.replace("very", "wrong"))
        expect_problem(worker, "through the proxy .* SignatureDoesNotMatch")
        give_access(worker, authority)
        old = re.sub(r"-\d{4}(?=\d{4}T)", "-%d", eventually(lambda: listed(worker, "w1")))
        eventually(lambda: keelson(worker, "status"))
        urls = [eventually(lambda: listed(server, "s1")), listed(server, "w1")]
        for year in (2000, 2004):
            keelson(worker, "backup", old % year, f"--s3-endpoint={PLAIN_ENDPOINT}")
        refused(worker, "exists already", "backup", old % 2000)
        keelson(worker, "backup", "--scheduled")
        assert set(keelson(server, "backup", "--list").splitlines()) == {*urls, old % 2004}

        for machine in (server, worker):
            c.destroy(machine)
        server, worker = (give_access(c.new_machine(name), authority) for name in ("s1", "w1"))
        for machine in (server, worker):
            machine.copy_in(key, "/root/key")
        assert "only the volumes of w1" in keelson(server, "backup", "--verify", urls[1], "--key=key", *STORE)
        keelson(worker, "restore", urls[1], "--key=key", "--data-dir=/srv/keelson", *STORE)
        c.build(server, [worker], "restore", urls[0], "--key=key", *STORE)
        assert tree(worker, "/srv/keelson/volumes") == before
        assert eventually(lambda: c.kubectl("exec", "writer", "--", "cat", "/data/file")) == "precious\n"


def case_backup_with_other_tools(c: Cluster) -> None:
    """age and tar read our files, and we read age's."""
    programs = {name: buckets.peer("age", name) for name in ("age", "age-keygen")}
    server = c.new_machine("s1")
    for name, path in programs.items():
        server.copy_in(path, f"/usr/bin/{name}")
    server.sh(TREE)
    keelson(server, *INIT)
    ours = keelson(server, "backup", "--new-key=ours").split()[-1]
    theirs = server.sh("age-keygen -o theirs; age-keygen -y theirs").strip()
    path = written(keelson(server, "backup", "/mnt", "--volumes", "--encrypt-to", ours, "--encrypt-to", theirs))
    server.sh(f"age -d -i ours {path} >plain; age -d -i theirs {path} | tar -x --numeric-owner; sha256sum -c SHA256SUMS; "
              f"gzip -1 <plain | age -r {theirs} >again; printf changed | dd of=plain bs=1M seek=8 conv=notrunc")
    assert tree(server, "/root/volumes") == tree(server)
    keelson(server, "backup", "--verify=again", "--key=theirs")
    refused(server, "another key", "backup", "--verify=again", "--key=ours")
    server.run("rm", "-r", f"{VOLUMES}/tree")
    refused(server, "volumes are truncated or damaged", "restore", "plain", "--only=volumes")
    assert not server.run("ls", "-A", VOLUMES)
    keelson(server, "restore", "again", "--key=theirs", "--only=volumes")
    assert tree(server, "/root/volumes") == tree(server)


def case_backup_place_hangs_or_is_absent(c: Cluster) -> None:
    authority = Authority(c.lab.folder, "private")
    server = give_access(c.new_machine("s1"), authority)
    server.sh(TREE)
    server.write(CONFIG, f"httpsProxy: {PROXY}\n{SETTINGS}")
    with buckets.mock(c.lab, authority) as store:
        store.hangs_on = "partNumber=1"
        c.found(server, *INIT)
        until(store.is_hanging.is_set, "the upload")
        server.write("/etc/keelson/manifests/own.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: own}}")
        eventually(lambda: c.get("/api/v1/namespaces/own"))
        store.hangs_on = "GET"
        server.run("systemctl", "restart", "keelson-agent")
        expect_problem(server, "no complete answer")
        store.hangs_on = ""
        store.released.set()
        until(lambda: store.objects, "the agent's next attempt")
        assert not store.uploads, "the parts of the killed upload remain"
    add_disk(server, "/nas")
    server.sh(f"umount /nas; echo 'backup: {{to: /nas, keep: 1}}' >{CONFIG}")
    keelson(server, "init")
    expect_problem(server, "/nas, which is not mounted")
    old = re.sub(r".*/(.*)-\d{4}(?=\d{4}T)", r"\1-2000", next(iter(store.objects)))
    server.sh(f"mount /nas; cd /nas; touch {old} {old}.gz {old}.unfinished-123456")
    keelson(server, "backup", "--scheduled")
    _, mine, new = server.run("ls", "/nas").split()
    assert mine == f"{old}.gz" and "the cluster and the volumes" in keelson(server, "backup", "--verify", f"/nas/{new}")
    server.sh("umount /nas; rm /etc/fstab")
    refused(server, "/nas, which is not mounted", "backup")


def case_disks_missing_at_boot(c: Cluster) -> None:
    """Links and mount points stay through join and reset, and nothing starts on an empty folder."""
    first, second = c.new_machine("s1"), c.new_machine("s2")
    linked = [f"{DATA}/{name}" for name in ("store", "containerd", "pki", "programs", "generated", "backups")]
    linked.append("/var/lib/kubelet")
    mounted = (f"{DATA}/store", f"{DATA}/containerd", VOLUMES)
    for point in mounted:
        add_disk(first, point)
    second.sh("; ".join(f"ln -s /ssd{path} {path}" for path in linked))
    words = join_line(c.found(first, *INIT), server=True)
    refused(second, "is a link to /ssd/.*, which does not exist", *words)
    second.run("mkdir", "-p", *(f"/ssd{path}/lost+found" for path in linked))
    c.join(second, words)
    second.run("ls", f"/ssd{DATA}/store/wal")
    c.apply(VOLUME % (second, IMAGE))
    eventually(lambda: c.kubectl("exec", "writer", "--", "sh", "-c", "echo precious >/data/file"))
    keelson(second, "reset")
    c.forget(second)
    assert second.run("readlink", *linked).split() == [f"/ssd{path}" for path in linked]
    assert second.sh(f"ls /ssd{DATA}/store; cat {VOLUMES}/*/file") == "lost+found\nprecious\n"

    first.sh("cp /etc/fstab fstab; : >/etc/fstab")
    first.power_off()
    first.boot()
    expect_problem(first, f"{DATA}/store, which is not mounted")
    for unit in ("store", "containerd", "kubelet"):
        until(lambda: "not mounted" in first.journal(f"--unit=keelson-{unit}"), f"the {unit} to refuse")
    for command in ("init", "reset", "sync"):
        refused(first, "not mounted", command)
    assert not first.run("find", *mounted, "-mindepth", "1")
    for point in mounted:
        first.run("mount", "--fstab=fstab", point)
    eventually(lambda: c.get("/api/v1/namespaces/default/persistentvolumeclaims/data"))

    first.sh(f"systemctl stop keelson.target 'keelson-*'; mount -t tmpfs empty {DATA}")
    for command in ("init", "status", "reset"):
        refused(first, "has no machine.json, although", command)
    first.sh(f"umount {DATA}; mkdir -p {DATA}/backups; mount -t tmpfs -o ro full {DATA}/backups")
    refused(first, "nothing was deleted", "reset")
    first.run("umount", f"{DATA}/backups")
    keelson(first, "backup", "--verify", re.findall(r"keelson restore (\S+)", keelson(first, "reset"))[0])
