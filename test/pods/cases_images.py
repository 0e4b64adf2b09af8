"""Pulling images."""
import base64
import contextlib
import json
import sys
import tempfile

from harness import started
from images import write_images
from space import alone, container, equal

sys.path.append(f"{started.TESTS}/node")

from registry import Registry  # noqa: E402

PORT = 5000


def logins(user, password):
    return {f"localhost:{PORT}": {"auth": base64.b64encode(f"{user}:{password}".encode()).decode()}}


@contextlib.contextmanager
def private_registry(s, tag="1"):
    """For the first node; the user is reader, the password secret. Yields its image and the registry."""
    image, archive = f"localhost:{PORT}/private/app:{tag}", f"{tempfile.mkdtemp()}/private.tar"
    machine = s.cluster.on_node("ip route show default").split()[2]
    write_images(archive, {image: ["true", tag]}, {})
    # Runtimes use plain HTTP for localhost; containerd 2 has to be told.
    hosts = f"/etc/containerd/certs.d/localhost:{PORT}"
    s.cluster.on_node(f"mkdir -p {hosts}; echo '[host.\"http://localhost:{PORT}\"]' >{hosts}/hosts.toml")
    s.pod("relay", container(f"exec nc -ll -p {PORT} -e nc {machine} {PORT}", readinessProbe={
        "tcpSocket": {"port": PORT}, "periodSeconds": 1}), nodeName=s.cluster.nodes[0], hostNetwork=True)
    with Registry(archive, PORT, "reader", "secret", machine) as registry:
        s.wait_ready("relay")
        yield image, registry
    s.delete("pods/relay")
    s.wait_gone("pods/relay")


@alone
def case_credentials_of_node(s):
    """config.json in the kubelet's folder counts before .dockercfg, and after the pod's secrets."""
    node = s.cluster.nodes[0]

    def pull(name, **spec):
        s.pod(name, {"name": "c", "image": image, "imagePullPolicy": "Always"}, nodeName=node, restartPolicy="Never", **spec)

    def put(name, content):
        s.cluster.on_node(f"echo '{json.dumps(content)}' >/run/{name}; ln -sf /run/{name} /var/lib/kubelet/")
        if s.is_upstream:  # it keeps what it has read for five minutes
            s.cluster.restart("kubelet")

    s.create("secrets", {"metadata": {"name": "wrong"}, "type": "kubernetes.io/dockerconfigjson",
                         "stringData": {".dockerconfigjson": json.dumps({"auths": logins("reader", "wrong")})}})
    with private_registry(s) as (image, registry):
        try:
            s.cluster.on_node("""echo '{"auths": {"a": "hunter2' >/var/lib/kubelet/.dockercfg""")
            pull("nobody")
            s.wait_event("nobody", "Failed", "ErrImagePull")
            equal("hunter2" in s.cluster.logs() + json.dumps(s.events("nobody")), False)
            s.delete("pods/nobody")
            equal(registry.pulls, [])
            put(".dockercfg", logins("reader", "secret"))
            pull("old-form")
            s.wait_phase("old-form", "Succeeded")
            put(".dockercfg", logins("reader", "wrong"))
            put("config.json", {"auths": logins("reader", "secret")})
            pull("new-form", imagePullSecrets=[{"name": "wrong"}])
            s.wait_phase("new-form", "Succeeded")
        finally:
            s.cluster.on_node("rm -f /var/lib/kubelet/config.json /var/lib/kubelet/.dockercfg")
