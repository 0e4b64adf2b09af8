"""`keelson delete` removes what keelson has made, and nothing else."""
import os
import re
import shutil
import subprocess

from harness.checks import expect
from harness.files import read_bytes, write_file


def write(path, text="mine\n"):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    write_file(path, text)


def tree(folder):
    """Every path below it, with what is in it or where it leads."""
    found = {}
    for at, folders, files in os.walk(folder):
        for name in folders + files:
            path = os.path.join(at, name)
            if os.path.islink(path):
                found[path] = os.readlink(path)
            elif os.path.isfile(path):
                found[path] = read_bytes(path)
            else:
                found[path] = None
    return found


def case_nothing_is_left(keelson):
    for nodes in ("1", "3"):
        home = f"{keelson.folder}/{nodes}"
        keelson.start(home, "--nodes", nodes)
        said = keelson.run("delete", "--dir", home)
        expect(not os.path.exists(home) and f"Deleted {home}." in said, (said, list(tree(home))))


def case_a_project_stays_as_it_was(keelson):
    project = f"{keelson.folder}/project"
    keelson.start(f"{keelson.folder}/other")  # whose CA is the project's
    for name in ("src/main.c", "README.md", ".git/HEAD", "logs/app.log", "pki/mine.key", "run/app.pid", "settings.new"):
        write(f"{project}/{name}")
    os.symlink("/", f"{project}/root")
    os.mkdir(f"{project}/manifests")
    for name in ("ca.crt", "ca.key"):
        shutil.copy(f"{keelson.folder}/other/pki/{name}", f"{project}/pki/{name}")
    before = tree(project)
    keelson.start(".", cwd=project)
    expect(tree(project).items() > before.items(), "changed by start")
    keelson.run("stop", "--dir", project)
    keelson.start(".", cwd=project)
    keelson.run("delete", "--dir", ".", cwd=project)
    expect(tree(project) == before, tree(project).keys() ^ before.keys())


def case_what_was_put_in_later_stays(keelson):
    home = f"{keelson.folder}/home/.keelson"
    keelson.start(home)
    mine = [f"{home}/{name}" for name in ("notes", "store/backup.db", "store/wal/notes.wal", "pki/alice.key", "logs/a.log",
                                          "manifests/web.yaml", "src/store/data.mdb")]
    for path in mine:
        write(path)
    keelson.run("stop", "--dir", home)
    shutil.move(f"{home}/addons", f"{keelson.folder}/elsewhere")
    os.symlink(f"{keelson.folder}/elsewhere", f"{home}/addons")
    elsewhere = tree(f"{keelson.folder}/elsewhere")
    said = keelson.run("delete", "--dir", home)
    left = tree(home)
    expect({path for path, what in left.items() if what == b"mine\n"} == set(mine), left.keys())
    expect([path for path, what in left.items() if what not in (b"mine\n", None)] == [f"{home}/addons"], left.keys())
    expect(tree(f"{keelson.folder}/elsewhere") == elsewhere != {}, "a link was followed")
    expect("not the other files" in said, said)


def case_no_cluster_no_deletion(keelson):
    """Certificates, locks and settings are common names."""
    for name in ("pki/ca.crt", "run/lock", "store/data.mdb", "settings", "src/a"):
        write(f"{keelson.folder}/project/{name}")
    before = tree(f"{keelson.folder}/project")
    said = keelson.run("delete", "--dir", "project", status=1)
    expect("no cluster" in said and tree(f"{keelson.folder}/project") == before, said)


def case_names_that_are_taken(keelson):
    for name in ("manifests/web.yaml", "env/bin/python", "store/index.js", "kubeconfig", "pki/admin.conf",
                 "logs/kubelet.log", "run/kube-apiserver.pid"):
        project = f"{keelson.folder}/{name.replace('/', '-')}"
        write(f"{project}/{name}")
        before = tree(project)
        said = keelson.run("start", "--dir", project, status=1)
        expect(re.search(rf"{project}/({name.split('/')[0]}|{name}) ", said) and "--dir" in said, said)
        expect(tree(project) == before, tree(project).keys())


def case_of_the_first_release(keelson):
    """It remembered ports only; what it found in pki/ is older than the cluster."""
    project = f"{keelson.folder}/project"
    keelson.start(f"{keelson.folder}/other")
    for name in ("ca.crt", "ca.key"):
        os.makedirs(f"{project}/pki", exist_ok=True)
        shutil.copy(f"{keelson.folder}/other/pki/{name}", f"{project}/pki/{name}")
    write(f"{project}/src/main.c")
    before = tree(project)
    keelson.start(project)
    with open(f"{project}/settings", "r+") as f:
        f.readline()
        f.seek(len("nodes 1 port 12345 store-port 12345\n"))
        f.truncate()
    expect("Stopped" in keelson.run("stop", "--dir", project), "stop")
    keelson.run("delete", "--dir", project)
    expect(tree(project) == before, tree(project).keys() ^ before.keys())


def case_mounted_data_survives(keelson):
    """A folder or file that is mounted in a node's directory is not the cluster's: nothing is deleted until it is unmounted."""
    apart = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*apart, "true"], capture_output=True, check=False).returncode != 0:
        print("skipped: case_mounted_data_survives needs mount namespaces")
        return
    home, data = f"{keelson.folder}/cluster", f"{keelson.folder}/data"
    keelson.start(home)
    keelson.run("stop", "--dir", home)
    volume = f"{home}/machines/minikube/var/my volume"
    for path in (f"{data}/rows", f"{home}/machines/.keelson", f"{volume}/file"):  # as a node with containers leaves it
        write(path)
    before = tree(keelson.folder)
    for source, target in ((data, volume), (f"{data}/rows", f"{volume}/file"), (data, f"{home}/machines/minikube")):
        done = subprocess.run([*apart, "sh", "-c", 'mount --bind "$1" "$2" && exec "$3" delete --dir "$4"', "sh", source, target,
                               keelson.program, home], env=keelson.env, capture_output=True, text=True, check=False)
        expect(done.returncode == 1 and f"{target}: is a mount point" in done.stderr, done)
        expect(tree(keelson.folder) == before, tree(keelson.folder).keys() ^ before.keys())
    keelson.run("delete", "--dir", home)
    expect(not os.path.exists(home) and tree(data) == {f"{data}/rows": b"mine\n"}, tree(keelson.folder).keys())
