"""What is wrong is said at once, with what to do; nothing is made then."""
import os
import re
import socket
import subprocess

from cases_delete import expect
from harness.keelson import free_row


def case_mistyped(keelson):
    for args, words in (
            (("start", "--prot", "1"), "unknown option --prot; did you mean --port?"),
            (("start", "--nodes"), "--nodes needs a value"),
            (("start", "-x"), "unknown option -x"),
            (("start", "-fx"), "unknown option -fx"),
            (("start", "--port", "http"), "--port: invalid number 'http' (maximum 65535)"),
            (("start", "--nodes", "2"), "1, 3 or 5"),
            (("start", "--dir", ""), "--dir must not be empty"),
            (("start", "--service-range", "x"), "unknown option --service-range; see keelson start --help"),
            (("strat",), 'unknown command "strat"; did you mean keelson start? See keelson --help'),
            (("frobnicate",), 'unknown command "frobnicate"; see keelson --help'),
            (("stop", "now"), 'stop does not take "now"'),
            (("stop", "--", "--dir"), 'stop does not take "--dir"'),
            (("status", "--fo"), "unknown option --fo"),  # --foreground, --follow
            (("status", "--merge=x"), '--merge must be true or false, not "x"'),
    ):
        said = keelson.run(*args, status=2)
        expect(words in said and "\n" not in said.strip(), said)
    expect(keelson.run("help") == keelson.run("--help") == keelson.run("-fh") != "", "help")
    expect("there is no cluster" in keelson.run("status", "--hol=4", "--no", "3", status=7), "shortened options")
    expect(os.listdir(keelson.env["HOME"]) == [], "something was made")


def case_without_a_cluster(keelson):
    for command, status in (("status", 7), ("restart", 1), ("stop", 0), ("delete", 1), ("kubeconfig", 1), ("env", 1), ("logs", 1)):
        said = keelson.run(command, "--dir", "my cluster", status=status)
        expect(f"there is no cluster in {keelson.folder}/my cluster; to create one: keelson start --dir 'my cluster'" in said, said)
    expect(not os.path.exists(f"{keelson.folder}/my cluster"), "something was made")


def case_what_start_refuses(keelson):
    home = f"{keelson.folder}/cluster"
    port = free_row(8)
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("127.0.0.1", port + 2))
        s.listen()
        for args, words in (
                (("--port", str(port), "--store-port", str(port + 4)), f"port {port + 2} is in use by another program"),
                (("--port", str(port + 4), "--store-port", str(port + 2)), "--store-port"),
                (("--port", str(port + 3), "--store-port", str(port + 4)), "consecutive ports"),
                (("--port", "65534"), "consecutive ports are needed, up to 65535"),
                (("--name", "My_Node"), 'invalid node name --name "My_Node"'),
                (("--name", ""), "invalid node name"),
        ):
            said = keelson.run("start", "--dir", home, *args, status=1)
            expect(words in said, said)
    said = keelson.run("start", "--dir", "a" * 200, status=1)
    expect("too long" in said and "--dir" in said, said)
    expect(not os.path.exists(home), "something was made")


def shell(keelson, script, **env):
    done = subprocess.run(["sh", "-c", script], cwd=keelson.folder, env={**keelson.env, **env}, text=True, capture_output=True,
                          check=False)
    return done.stdout + done.stderr


def case_a_folder_with_spaces(keelson):
    """What start prints can be copied into a shell."""
    name = "it's my cluster"
    said = keelson.start(name, "--name", "node-1")
    words = re.search(r'eval "\$\(.*\)"', said)[0]
    bindir = os.path.dirname(keelson.program)
    expect(shell(keelson, f'{words}; echo "$KUBECONFIG"; cat "$KUBECONFIG" | grep -c server:') ==
           f"{keelson.folder}/{name}/kubeconfig\n1\n", words)
    expect("/registry/minions/node-1" in shell(
        keelson, f"{words}; for i in $(seq 100); do {bindir}/kvctl get --prefix --keys-only /registry/minions/ | grep . && break; "
        "sleep 0.1; done"), "kvctl")
    expect(keelson.run("logs", "apiserver", "--dir", name) == keelson.run("logs", "kube-apiserver", "--dir", name) != "", "logs")
    said = keelson.run("logs", "api", "--dir", name, status=1)
    expect("no logs of api" in said and "kube-apiserver kube-controller-manager" in said, said)
    expect("node-1\n" in keelson.run("status", "--dir", name), "the node's name")
    expect("already running" in keelson.run("start", "--dir", name, status=1), "twice")
    keelson.run("delete", "--dir", name)
    expect(not os.path.exists(f"{keelson.folder}/{name}"), "deleted")
