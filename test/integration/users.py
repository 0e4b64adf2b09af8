"""Authentication in a cluster: a login counts at all members and outlives them, and names in
certificates are users."""
import contextlib
import http.client
import json
import re
import subprocess
import time
import urllib.request

from harness.api import Client, RpcError
from harness.authority import Authority
from harness.processes import Cluster, is_etcd

from .scenario import SLOW, scenario
from .secured import etcdctl, need_tools, secure

FLAGS = ("--bcrypt-cost=4",)


def users(client):
    """root, and ann who reads and writes from "a" to "b"; then authentication is on."""
    client.call("UserAdd", name="root", password="r")
    client.call("UserGrantRole", user="root", role="root")
    client.call("UserAdd", name="ann", password="a")
    client.call("RoleAdd", name="app")
    client.call("RoleGrantPermission", name="app", perm={"permType": 2, "key": b"a", "range_end": b"b"})
    client.call("UserGrantRole", user="ann", role="app")
    client.call("AuthEnable")


def refusal(call, *args, **kw):
    """The text of the error that has to come."""
    try:
        call(*args, **kw)
    except RpcError as e:
        return e.text
    raise AssertionError(f"was not refused: {kw}")


@scenario
def a_login_outlives_the_leader(server):
    with Cluster(server, 3, FLAGS) as c, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(n.endpoint)) for n in c.nodes]
        users(clients[0])
        for _ in range(20):  # at once, wherever: the others may not have heard of the login yet
            clients[0].login("ann", "a")
            clients[1].metadata = clients[2].metadata = clients[0].metadata
            clients[1].call("Range", key=b"a1", serializable=True)
            clients[2].call("Put", key=b"a1", value=b"v")
        status = clients[0].call("Status")
        ids = [client.call("Status").header.member_id for client in clients]
        lead = ids.index(status.leader)
        c.nodes[lead].kill()
        for i, client in enumerate(clients):
            if i != lead:
                client.call("Put", key=b"a2", value=b"v", timeout_s=20 * SLOW)
                assert refusal(client.call, "Put", key=b"c") == "etcdserver: permission denied"
        for node in c.nodes:
            node.kill()
        c.start()
        for node in c.nodes:
            client = stack.enter_context(Client(node.endpoint))
            client.metadata = clients[0].metadata
            assert client.call("Range", key=b"a2", timeout_s=20 * SLOW).count == 1
            client.metadata = None
            assert refusal(client.call, "Range", key=b"a2") == "etcdserver: user name is empty"


@scenario
def a_new_member_knows_the_users(server):
    """From a snapshot: the entries that made them are gone from the log."""
    with Cluster(server, 1, (*FLAGS, "--snapshot-count=10")) as c, Client(c.nodes[0].endpoint) as first:
        users(first)
        first.login("root", "r")
        for i in range(20):
            first.call("Put", key=b"a%d" % (i % 10), value=b"x" * 1000000)
        node = c.add_node()
        first.call("MemberAdd", peerURLs=[node.peer_url], timeout_s=10 * SLOW)
        node.start()
        node.wait_ready()
        with Client(node.endpoint) as second:
            assert refusal(second.call, "Range", key=b"a1", serializable=True) == "etcdserver: user name is empty"
            second.metadata = first.metadata
            assert second.call("Range", key=b"a1", timeout_s=20 * SLOW).count == 1
            second.login("ann", "a")
            assert refusal(second.call, "Range", key=b"c") == "etcdserver: permission denied"


@scenario
def a_login_ends_when_it_is_not_used(server):
    with Cluster(server, 1, (*FLAGS, "--auth-token-ttl=3")) as c, Client(c.nodes[0].endpoint) as client:
        users(client)
        client.login("ann", "a")
        begin = time.monotonic()
        while time.monotonic() < begin + 6:
            client.call("Put", key=b"a", value=b"v")
            time.sleep(0.3)
        idle = Client(c.nodes[0].endpoint)
        with idle:
            idle.metadata = client.metadata
            time.sleep(3.5)  # nothing tells when nothing happens
            assert refusal(idle.call, "Range", key=b"a") == "etcdserver: invalid auth token"


@scenario
def web_tokens_need_no_memory(server):
    """Signed by one member, good at the others, and after all have been restarted."""
    need_tools()
    with Cluster(server, 3, FLAGS, start=False) as c:
        key = f"{c.folder}/jwt.key"
        subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key], check=True)
        for node in c.nodes:
            node.flags.append(f"--auth-token=jwt,sign-method=ES256,priv-key={key},ttl=10m")
        c.start()
        with Client(c.nodes[0].endpoint) as first:
            users(first)
            first.login("ann", "a")
            token = first.metadata
            assert token[0][1].count(".") == 2, token
        for node in c.nodes:
            node.kill()
        c.start()
        for node in c.nodes:
            with Client(node.endpoint) as client:
                client.metadata = token
                client.call("Put", key=b"a", value=b"v", timeout_s=20 * SLOW)
                assert refusal(client.call, "Put", key=b"c") == "etcdserver: permission denied"
                client.metadata = (("token", token[0][1][:-2]),)
                assert refusal(client.call, "Put", key=b"a") == "etcdserver: invalid auth token"
                client.login("root", "r")
                client.call("RoleAdd", name=node.name)  # users have changed: say again who you are
                client.metadata = token
                assert refusal(client.call, "Put", key=b"a") == "etcdserver: revision of auth store is old"
                client.login("ann", "a")
                token = client.metadata


@scenario
def names_in_certificates_are_users(server):
    need_tools()
    with Cluster(server, 1, FLAGS, start=False, scheme="https") as c:
        authority = Authority(c.folder, "right")
        secure(c, authority)
        c.start()
        node = c.nodes[0]
        root, ann, nobody = (authority.issue(name) for name in ("root", "ann", "nobody"))

        def ctl(pair, *args):
            done = etcdctl(node, authority, pair, *args)
            return done.stdout.strip() if done.returncode == 0 else done.stderr.strip().splitlines()[-1]

        for args in (("user", "add", "root", "--no-password"), ("user", "grant-role", "root", "root"),
                     ("user", "add", "ann", "--no-password"), ("role", "add", "app"),
                     ("role", "grant-permission", "app", "readwrite", "a"), ("user", "grant-role", "ann", "app"),
                     ("auth", "enable")):
            ctl(root, *args)
        assert ctl(ann, "put", "a", "1") == "OK"
        assert ctl(ann, "put", "b", "1") == "Error: etcdserver: permission denied"
        assert ctl(root, "put", "b", "1") == "OK"
        assert ctl(nobody, "get", "a") == "Error: etcdserver: permission denied"
        assert ctl(nobody, "--user=ann:x", "get", "a").startswith("Error: etcdserver: authentication failed")
        # The gateway may stand for others: its certificate is not theirs.
        node.tls.load_cert_chain(*ann)
        gateway = http.client.HTTPSConnection("localhost", node.client_port, context=node.tls, timeout=10)
        gateway.request("POST", "/v3/kv/range", body='{"key":"YQ=="}')
        answer = json.loads(gateway.getresponse().read())
        gateway.close()
        assert answer["message"] == "etcdserver: user name is empty", answer


@scenario
def failed_logins_are_in_the_log(server):
    """With the name, whatever it is, and without the password."""
    if is_etcd(server):
        return
    with Cluster(server, 1, FLAGS) as c, Client(c.nodes[0].endpoint) as client:
        node = c.nodes[0]
        users(client)
        for name in ("ann", "nobody", 'x"\n{"level":"error"}'):
            assert "authentication failed" in refusal(client.login, name, "hunter2")
        client.login("ann", "a")
        lines = [json.loads(line) for line in node.log_tail(1000).splitlines()]
        names = [line["user-name"] for line in lines if line["msg"].startswith("failed login")]
        assert names == ["ann", "nobody", 'x"\n{"level":"error"}'], names
        assert "hunter2" not in node.log_tail(1000)


@scenario
def the_revision_of_users_is_a_metric(server):
    def revision():
        with urllib.request.urlopen(node.client_url + "/metrics", timeout=30) as answer:
            return int(re.search(rb"^etcd_debugging_auth_revision (\d+)$", answer.read(), re.M)[1])

    with Cluster(server, 1, FLAGS) as c, Client(c.nodes[0].endpoint) as client:
        node = c.nodes[0]
        before = revision()
        users(client)
        changed = revision()
        client.login("root", "r")
        client.call("RoleAdd", name="other")
        assert before < changed == revision() - 1, (before, changed, revision())
