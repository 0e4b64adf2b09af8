"""Each cluster has a context of its own name; it gets into the user's kubeconfig when that is asked for, and only then."""
import os
import stat

import yaml
from cases_delete import expect, write
from harness.keelson import free_row

THEIRS = """\
# work
apiVersion: v1
kind: Config
preferences: {colors: true}
clusters:
- {name: work, cluster: {server: "https://work.example:6443", insecure-skip-tls-verify: true}}
users:
- {name: me, user: {token: "0123"}}
contexts:
- {name: work, context: {cluster: work, user: me, namespace: web}}
current-context: work
"""


def read(path):
    with open(path) as f:
        return yaml.safe_load(f)


def names(config):
    return {what: [entry["name"] for entry in config[what]] for what in ("clusters", "users", "contexts")}


def case_contexts(keelson):
    home = keelson.env["HOME"]
    config = f"{home}/.kube/config"
    write(f"{home}/dotfiles/config", THEIRS)
    os.chmod(f"{home}/dotfiles/config", 0o640)
    os.mkdir(f"{home}/.kube")
    os.symlink(f"{home}/dotfiles/config", config)
    folders = [f"{home}/.keelson", f"{keelson.folder}/a/test", f"{keelson.folder}/b/test"]
    os.mkdir(f"{keelson.folder}/a")
    os.mkdir(f"{keelson.folder}/b")
    contexts = []
    for folder in folders:
        keelson.start(folder)
        own = read(f"{folder}/kubeconfig")
        contexts.append(own["current-context"])
        expect(names(own) == dict.fromkeys(("clusters", "users", "contexts"), contexts[-1:]), own)
        expect(stat.S_IMODE(os.stat(f"{folder}/kubeconfig").st_mode) == 0o600, "for its owner alone")
    expect(contexts[0] == "keelson" and len(set(contexts)) == 3, contexts)
    with open(config) as f:
        expect(f.read() == THEIRS, "changed without being asked")

    for folder in (*folders[:2], folders[0]):
        said = keelson.run("kubeconfig", "--merge", "--dir", folder)
        expect(f"{home}/dotfiles/config" in said, said)
    merged = read(config)
    theirs = yaml.safe_load(THEIRS)
    expect(names(merged) == {"clusters": ["work", *contexts[:2]], "users": ["me", *contexts[:2]],
                             "contexts": ["work", *contexts[:2]]}, names(merged))
    expect(merged["current-context"] == "keelson" and merged["preferences"] == theirs["preferences"], merged)
    expect(all(merged[what][0] == theirs[what][0] for what in ("clusters", "users", "contexts")), merged)
    expect(os.path.islink(config) and stat.S_IMODE(os.stat(config).st_mode) == 0o640, "link and mode stay")
    expect(os.listdir(f"{home}/dotfiles") == ["config"], os.listdir(f"{home}/dotfiles"))

    for folder in folders:
        keelson.run("delete", "--dir", folder)
    expect(read(config) == {**theirs, "current-context": ""}, "what was merged goes with the clusters")


def case_start_merges(keelson):
    """Into a file that is not there yet; the cluster's own, which `keelson env` names, is not it."""
    folder = f"{keelson.folder}/cluster"
    keelson.start(folder, "--merge", KUBECONFIG=f"{folder}/kubeconfig")
    config = f"{keelson.env['HOME']}/.kube/config"
    expect(read(config) == read(f"{folder}/kubeconfig"), "the same")
    expect(stat.S_IMODE(os.stat(config).st_mode) == 0o600, "for its owner alone")
    write(config, "clusters: [")
    said = keelson.run("kubeconfig", "--merge", "--dir", folder, status=1)
    with open(config) as f:
        expect(config in said and f.read() == "clusters: [", said)
    write(f"{config}.lock", "")
    expect(f"{config}.lock" in keelson.run("kubeconfig", "--merge", "--dir", folder, status=1), "locked")


def case_merging_again(keelson):
    first, second = f"{keelson.folder}/first", f"{keelson.folder}/second"
    config, other = f"{keelson.env['HOME']}/.kube/config", f"{keelson.folder}/other"
    keelson.start(first)
    own = read(f"{first}/kubeconfig")
    keelson.start(second, "--merge", KUBECONFIG=f"{first}/kubeconfig")
    expect(read(f"{first}/kubeconfig") == own, "the kubeconfig of another cluster is not the user's")

    merged = read(config)
    merged["contexts"][0]["context"]["namespace"] = "web"
    write(config, yaml.safe_dump(merged))
    for file in config, other:
        keelson.run("kubeconfig", "--merge", "--dir", second, KUBECONFIG=file)
    expect(read(config) == merged, "the user's namespace stays")

    keelson.run("stop", "--dir", second)
    keelson.run("start", "--dir", second, f"--port={free_row(2)}")
    expect(read(config)["clusters"] == read(other)["clusters"] == read(f"{second}/kubeconfig")["clusters"], "both files follow")
    write(f"{config}.lock", "")
    os.utime(f"{config}.lock", (0, 0))
    expect("keelson prune" in keelson.run("delete", "--dir", second) and not read(other)["contexts"], "one file is locked")
    os.unlink(f"{config}.lock")
    keelson.run("prune")
    expect(not read(config)["contexts"], read(config))


def case_commands_choose_one_cluster(keelson):
    """--cluster overrides $KUBECONFIG. Without either, a command says so if the default is not the local cluster."""
    home = keelson.env["HOME"]
    keelson.start(f"{home}/.keelson")
    write(f"{home}/.kube/config", THEIRS.replace("work.example:6443", "127.0.0.1:1"))
    write(f"{keelson.folder}/map.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")
    for command in ["history"], ["preview", "apply", "-f", "map.yaml"]:
        said = keelson.run(*command, "--cluster=default", KUBECONFIG=f"{home}/.kube/config")
        expect("note:" not in said, said)
        expect("no cluster is running" in keelson.run(*command, "--cluster=other", status=1), command)
        expect("excludes" in keelson.run(*command, "--cluster=default", "--kubeconfig=a", status=1), command)
    said = keelson.run("history", status=1)
    expect(f"using {home}/.kube/config, although {home}/.keelson/kubeconfig" in said, said)
    keelson.run("kubeconfig", "--merge")
    expect("note:" not in keelson.run("history"), "both lead to the same cluster")
