"""The phase for `keelson dashboard`."""
import json
import os
import re
from typing import Any

from cluster.cluster import eventually, until
from cluster.scene import Scene


def dashboard(scene: Scene) -> None:
    """Without options, it shows all servers and the store."""
    server = scene.server
    names = sorted(machine.name for machine in scene.servers)

    def printed() -> list[tuple[str, str]]:
        return re.findall(r"(http://\S+)/#token=(\w+)", server.journal("--unit=dashboard"))

    def get(path: str) -> Any:
        url, token = printed()[0]
        return json.loads(server.inspect("curl", "-sS", "--fail-with-body", "--noproxy", "*", "--oauth2-bearer", token, url + path))

    def check() -> None:
        parts = get("/console/store")["members"]
        assert sum(member["leader"] for member in parts) == 1, parts
        parts += get("/console/components")["components"] + get(f"/console/node?name={server}")["components"]
        for kind in ("store", "apiserver", "scheduler", "controller-manager", "kubelet", "proxy", "runtime"):
            known = sorted(p["name"] for p in parts
                           if p["kind"] == kind and p["health"] == "ok" and p["memoryBytes"] and p["requests"])
            assert known == (names if kind in ("store", "apiserver") else [server.name]), (kind, parts)
        worker = get(f"/console/node?name={scene.workers[0]}")["components"]
        assert [part["health"] for part in worker] == ["ok"] * 3, worker
        assert get("/console/store/keys?prefix=/registry/minions/")["count"] == len(scene.members)

    has_page = os.path.exists(f"{server.disk}/usr/share/keelson/console/index.html")
    server.write("/tmp/page/index.html", "")
    server.run("systemd-run", "--unit=dashboard", f"--setenv=KEELSON_CONSOLE_DIR={'' if has_page else '/tmp/page'}",
               "keelson", "dashboard")
    until(printed, "the dashboard's URL")
    eventually(check)
    server.sh("systemctl stop dashboard; rm -r /tmp/page")
