"""The shortest way that every user takes. `make installed` runs it on the release packages."""
from cluster.cluster import Cluster, condition, eventually, keelson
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
    c.destroy(first)

    second = c.new_machine("s1")
    second.copy_in(backup, "/root/backup")
    c.found(second, "restore", "/root/backup")
    assert c.get("/api/v1/namespaces/default/secrets/password")["data"] == {"value": "c2VzYW1l"}
    assert eventually(lambda: in_writer(c, "cat /data/file")) == "before\n"
    eventually(lambda: check_traffic(c))
    eventually(c.check_healthy)
