"""The simulated nodes of `keelson start`."""
import json
import os
import re
import stat
import urllib.error
import urllib.request

from cases_delete import expect


def case_only_the_owner_stops_nodes(keelson):
    folder = f"{keelson.folder}/cluster"
    path = f"{folder}/run/hollow-nodes.token"

    def call(command, token=None):
        with open(f"{folder}/kubeconfig", encoding="ascii") as file:
            port = int(re.search(r"https://127\.0\.0\.1:(\d+)", file.read())[1]) + 1
        request = urllib.request.Request(f"http://127.0.0.1:{port}/{command}", method="GET" if command == "status" else "POST",
                                         headers={} if token is None else {"Authorization": f"Bearer {token}"})
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.load(answer)["stopped"]
        except urllib.error.HTTPError as error:
            return error.code

    earlier = "0" * 32
    for _ in range(2):
        keelson.start(folder, "--hollow", "2")
        expect(stat.S_IMODE(os.stat(path).st_mode) == 0o600, "others can read the token")
        with open(path, encoding="ascii") as file:
            token = file.read().strip()
        seen = [call("nodes/node01/stop"), call("nodes/node01/stop", earlier), call("status"), call("nodes/node01/stop", token),
                call("nodes/node01/start"), call("nodes/node01/start", token)]
        expect(seen == [401, 401, 0, 1, 401, 0], seen)
        keelson.run("stop", "--dir", folder)
        earlier = token
    keelson.run("delete", "--dir", folder)
    expect(not os.path.exists(folder), "something is left")


def case_number_of_simulated_nodes_is_kept(keelson):
    def nodes():
        if not os.path.exists(f"{folder}/run/hollow-nodes.pid"):
            return 0
        with open(f"{folder}/run/hollow-nodes.pid", encoding="ascii") as pid, \
                open(f"/proc/{pid.read().split()[0]}/cmdline", encoding="utf-8") as command:
            return int(re.search(r"--nodes=(\d+)", command.read())[1])

    folder = f"{keelson.folder}/cluster"
    keelson.start(folder, "--hollow", "5")
    for options, wanted in ([], 5), (["--hollow", "0"], 0), ([], 0):
        keelson.run("stop", "--dir", folder)
        keelson.run("start", "--dir", folder, *options)
        expect(nodes() == wanted, (options, nodes()))
