"""The shortest way that every user takes. `make installed` runs it on the release packages."""
import json
from typing import Any

from cluster.cluster import Cluster, condition, eventually, keelson
from cluster.machines import Machine
from cluster.scene import IMAGE
from cluster.situations_readme import APPLICATION, INIT, check_traffic

DATA = f"""---
{{apiVersion: v1, kind: Secret, metadata: {{name: password}}, stringData: {{value: sesame}}}}
---
{{apiVersion: v1, kind: Namespace, metadata: {{name: data}}}}
---
{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data, namespace: data}},
 spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Mi}}}}}}}}
---
{{apiVersion: v1, kind: Pod, metadata: {{name: writer, namespace: data}}, spec: {{
 volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}],
 containers: [{{name: c, image: "{IMAGE}", volumeMounts: [{{name: data, mountPath: /data}}]}}]}}}}
"""


def check_json(server: Machine) -> None:
    """Each list has in JSON what its text has."""
    def both(*words: str) -> tuple[Any, list[list[str]]]:
        return json.loads(keelson(server, *words, "-o", "json")), [line.split() for line in keelson(server, *words).splitlines()]

    items, rows = both("token", "list")
    assert items and [[i["id"], i["role"], i["expires"]] for i in items] == rows[1:], (items, rows)
    items, rows = both("addons", "list")
    assert items and [[i["name"], "yes" if i["enabled"] else "no"] for i in items] == [row[:2] for row in rows[1:]], (items, rows)
    items, rows = both("certs", "list")
    assert items and [[i["name"], i["expires"]] for i in items] == [row[:2] for row in rows[1:]], (items, rows)
    status, rows = both("secrets", "status")
    assert status == {"inheritedKeysEncrypt": False, "keys": [{"name": rows[0][0], "encrypts": True}]}, (status, rows)
    keelson(server, "backup")
    items, rows = both("backup", "--list")
    assert items and [[i["path"]] for i in items] == rows, (items, rows)
    status, rows = both("status")
    assert status["healthy"] and status["findings"] == [], status
    assert [f"{i['name']}: {i['state']}".split() for i in status["checks"] if i["name"] in ("node", "kubelet", "sync")] == [
        row for row in rows if row[0] in ("node:", "kubelet:", "sync:")] != [], (status, rows)


def in_writer(c: Cluster, script: str) -> str:
    assert condition(c.get("/api/v1/namespaces/data/pods/writer"), "Ready")["status"] == "True"
    return c.kubectl("exec", "--namespace=data", "writer", "--", "sh", "-c", script)


def case_shipped(c: Cluster) -> None:
    """init, pods and a backup. A new machine then gets the objects and the volume from that backup."""
    first, backup = c.new_machine("s1"), f"{c.lab.folder}/backup"
    c.found(first, *INIT)
    c.apply(APPLICATION + DATA)
    eventually(lambda: check_traffic(c))
    eventually(lambda: in_writer(c, "echo before >/data/file"))
    keelson(first, "doctor")
    keelson(first, "backup", "--volumes", "/root/backup")
    first.copy_out("/root/backup", backup)
    check_json(first)
    c.destroy(first)

    second = c.new_machine("s1")
    second.copy_in(backup, "/root/backup")
    c.found(second, "restore", "/root/backup")
    assert c.get("/api/v1/namespaces/default/secrets/password")["data"] == {"value": "c2VzYW1l"}
    assert eventually(lambda: in_writer(c, "cat /data/file")) == "before\n"
    eventually(lambda: check_traffic(c))
    eventually(c.check_healthy)
