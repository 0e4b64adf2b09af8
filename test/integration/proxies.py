"""kvstored gateway and grpc-proxy: clients that know one address, and members that come and go behind it."""
import os
import queue
import re
import socket
import subprocess
import urllib.error
import urllib.request

from harness.api import Client, RpcError, rpc
from harness.authority import Authority
from harness.load import Load, check_cluster, leader_of
from harness.processes import ETCD, Cluster, is_etcd, wait_until
from harness.proxy import Proxy
from harness.schema import MESSAGES

from .gateway import post
from .scenario import SLOW, Skip, scenario
from .secured import need_tools, secure


def answer(endpoint, method, **fields):
    """A new connection each time: who has lost one makes another."""
    with Client(endpoint) as client:
        try:
            return client.call(method, timeout_s=5 * SLOW, **fields)
        except RpcError as e:
            assert e.code in ("UNAVAILABLE", "DEADLINE_EXCEEDED"), e
            return None


@scenario
def a_gateway_finds_the_members_that_are_there(server):
    with Cluster(server, 3) as c, Proxy(server, "gateway", [n.client_url for n in c.nodes]) as gateway:
        large = os.urandom(1_000_000)
        with Client(gateway.endpoint) as client:
            for i in range(8):
                client.call("Put", key=b"k%d" % i, value=large, timeout_s=10 * SLOW)
            kvs = client.call("Range", key=b"k", range_end=b"l", timeout_s=10 * SLOW).kvs
            assert [kv.value == large for kv in kvs] == [True] * 8
        members = {answer(gateway.endpoint, "Status").header.member_id for _ in range(3)}
        assert len(members) == 3, "they do not take turns"
        c.nodes[1].kill()
        for _ in range(6):
            wait_until(lambda: answer(gateway.endpoint, "Put", key=b"x"), 20 * SLOW, "an answer")
        for node in c.nodes:
            node.kill()
        with socket.create_connection(("127.0.0.1", int(gateway.endpoint.split(":")[1])), 5 * SLOW) as alone:
            assert alone.recv(1) == b"", "nobody can have said that"
        c.start()
        wait_until(lambda: answer(gateway.endpoint, "Range", key=b"x"), 20 * SLOW, "an answer from those that failed")
        with Client(gateway.endpoint) as client:
            client.call("Put", key=b"y", timeout_s=10 * SLOW)
            assert gateway.stop() == 0, gateway.said()


def grpc_proxy(server, cluster, *flags):
    return Proxy(server, "grpc-proxy", [n.client_url for n in cluster.nodes], flags)


def figure(url, name):
    """The sum of a metric's series."""
    with urllib.request.urlopen(url, timeout=30) as page:
        return sum(float(v) for v in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", page.read().decode(), re.M))


@scenario
def streams_through_a_grpc_proxy_outlive_members(server):
    """Each member ends in turn, one in order and two not; no client notices more than writes that fail."""
    if is_etcd(server):
        raise Skip("etcd's proxy cuts slow watches")
    with Cluster(server, 3) as c, grpc_proxy(server, c) as proxy, Client(proxy.endpoint) as client:
        client.call("LeaseGrant", ID=7, TTL=600)
        renewals = client.keepalive()
        watches = [client.watch() for _ in range(4)]
        for watch in watches:
            watch.create(key=b"load/", range_end=b"load0")
            assert watch.receive(30 * SLOW).created
        with Load([proxy.endpoint]) as load:
            for end, node in zip(("stop", "kill", "kill"), c.nodes):
                load.wait_acks(200)
                getattr(node, end)()
                renewals.keep_alive(7)
                assert renewals.receive(30 * SLOW).TTL == 600
                load.wait_acks(200)
                node.start()
                node.wait_ready()
            leader_of(c.nodes)
            load.wait_acks(50)
            load.stop()
            history = check_cluster(c, load)
            for watch in watches:
                events = []
                while len(events) < len(history):
                    events += [(e.kv.mod_revision, e.kv.key, e.kv.value) for e in watch.receive(30 * SLOW).events]
                assert events == history, "a watch has a gap, or something twice"
                watch.close()
        renewals.close()
        assert proxy.stop() == 0, proxy.said()
    return f"{len(load.acks)} writes, {load.errors.total()} failed"


@scenario
def a_member_that_hangs_is_left(server):
    """Its machine still takes connections. Reads are put to others, and the member is none until it speaks again."""
    if is_etcd(server):
        raise Skip("etcd's proxy sends no pings")
    with Cluster(server, 3) as c, grpc_proxy(server, c) as proxy:
        clients = [Client(proxy.endpoint) for _ in range(12)]
        for client in clients:  # each has its member from now on
            client.call("Put", key=b"a", value=b"1")
        leader = leader_of(c.nodes)
        hangs = next(node for node in c.nodes if node is not leader)
        hangs.pause()
        for client in clients:
            assert client.call("Range", key=b"a", timeout_s=60 * SLOW).count == 1
        for client in clients:
            client.call("Put", key=b"a", value=b"2", timeout_s=60 * SLOW)
            client.close()
        hangs.resume()


@scenario
def a_member_sends_an_event_once(server):
    """Twenty clients watch the same keys, from different revisions: one watch is left at the member."""
    watchers = 20
    with Cluster(server, 1) as c, grpc_proxy(server, c) as proxy:
        metrics = c.nodes[0].client_url + "/metrics"
        clients = [Client(proxy.endpoint) for _ in range(watchers)]
        first = clients[0].call("Put", key=b"k1", value=b"before").header.revision
        streams = [client.watch() for client in clients]
        for i, stream in enumerate(streams):
            stream.create(key=b"k", range_end=b"l", start_revision=first if i % 2 else 0)
            assert stream.receive(10 * SLOW).created
            if i % 2:
                assert [e.kv.value for e in stream.receive(10 * SLOW).events] == [b"before"]

        def shared():
            clients[0].call("Put", key=b"other", value=b"x")
            return figure(metrics, "etcd_debugging_mvcc_watcher_total") == 1
        if not is_etcd(server):
            wait_until(shared, 20 * SLOW, "one watch for all")
        for n in range(3):
            clients[n].call("Put", key=b"k%d" % n, value=b"after")
        for stream in streams:
            seen = []
            while len(seen) < 3:
                seen += [e.kv.key for e in stream.receive(10 * SLOW).events]
            assert seen == [b"k0", b"k1", b"k2"], seen
        streams[0].progress()
        if not is_etcd(server):
            answer = streams[0].receive(10 * SLOW)
            assert answer.watch_id == -1 and answer.header.revision >= first + 3, answer
            assert figure(f"http://{proxy.endpoint}/proxy/metrics", "etcd_grpc_proxy_events_coalescing_total") >= 3 * (watchers - 1)
            assert figure(f"http://{proxy.endpoint}/metrics", "etcd_server_has_leader") == 1
        for client, stream in zip(clients, streams):
            stream.close()
            client.close()
        wait_until(lambda: figure(metrics, "etcd_debugging_mvcc_watcher_total") == 0, 20 * SLOW, "the end of the watch")


@scenario
def a_client_that_does_not_read_holds_nobody_up(server):
    """It has the rest when it does."""
    puts, value = 60, os.urandom(100_000)
    if is_etcd(server):
        raise Skip("etcd's proxy ends its stream")
    with Cluster(server, 1) as c, grpc_proxy(server, c) as proxy, Client(proxy.endpoint) as writer:
        with Client(proxy.endpoint) as slow, Client(proxy.endpoint) as quick:
            create = MESSAGES["WatchRequest"](create_request=MESSAGES["WatchCreateRequest"](key=b"k"))
            unread = slow.channel.stream_stream(
                "/etcdserverpb.Watch/Watch", request_serializer=lambda m: m.SerializeToString(),
                response_deserializer=MESSAGES["WatchResponse"].FromString)(once_and_open([create]), timeout=300)
            assert next(unread).created
            reader = quick.watch()
            reader.create(key=b"k")
            assert reader.receive(10 * SLOW).created
            for n in range(puts):
                writer.call("Put", key=b"k", value=b"%d " % n + value, timeout_s=10 * SLOW)
            seen = []
            while len(seen) < puts:
                seen += [int(e.kv.value.split(b" ")[0]) for e in reader.receive(10 * SLOW).events]
            assert seen == list(range(puts)), seen
            late = []
            while len(late) < puts:
                late += [int(e.kv.value.split(b" ")[0]) for e in next(unread).events]
            assert late == list(range(puts)), late
            unread.cancel()
            reader.close()


@scenario
def a_watch_whose_login_is_refused_can_be_resumed(server):
    """The stream ends as it would at a member, so that the client logs in again; the watch is not canceled."""
    if is_etcd(server):
        raise Skip("behind etcd's proxy the watch falls silent")
    with Cluster(server, 1, ["--bcrypt-cost=4"]) as c, grpc_proxy(server, c) as proxy, Client(proxy.endpoint) as client:
        client.call("UserAdd", name="root", password="r")
        client.call("UserGrantRole", user="root", role="root")
        # First the stream has no login, then one that is void.
        for method, fields in (("AuthEnable", {}), ("UserChangePassword", {"name": "root", "password": "r"})):
            watch = client.watch()
            watch.create(key=b"k")
            assert not watch.receive(10 * SLOW).canceled
            client.call(method, **fields)
            c.nodes[0].stop()
            c.start()
            try:
                raise AssertionError(f"the stream goes on with {watch.receive(30 * SLOW)}")
            except RpcError as e:
                assert e.code == "UNAVAILABLE" and "login" in e.text, e
            refused = client.watch()  # a new watch is refused as ever
            refused.create(key=b"k")
            assert refused.receive(10 * SLOW).canceled
            refused.close()
            client.login("root", "r")
        revision = client.call("Put", key=b"k", value=b"v").header.revision
        watch = client.watch()
        watch.create(key=b"k", start_revision=revision)
        assert watch.receive(10 * SLOW).created and watch.receive(10 * SLOW).events[0].kv.value == b"v"
        watch.close()


def once_and_open(messages):
    """Sends these, and keeps the client's side of a stream open until the call is canceled."""
    yield from messages
    yield from iter(queue.Queue().get, None)


@scenario
def a_grpc_proxy_with_a_namespace(server):
    """Clients see their keys without it; who asks the member sees all of it, and locks are in it, too."""
    with Cluster(server, 1) as c, Client(c.nodes[0].endpoint) as direct:
        direct.call("Put", key=b"outside", value=b"1")
        with grpc_proxy(server, c, "--namespace", "team/") as proxy, Client(proxy.endpoint) as client:
            client.call("Put", key=b"a", value=b"2")
            assert [kv.key for kv in client.call("Range", key=b"\0", range_end=b"\0").kvs] == [b"a"]
            assert [kv.key for kv in direct.call("Range", key=b"\0", range_end=b"\0").kvs] == [b"outside", b"team/a"]
            stream = client.watch()
            stream.create(key=b"", range_end=b"\0", start_revision=1)
            assert stream.receive(10 * SLOW).created
            assert [e.kv.key for e in stream.receive(10 * SLOW).events] == [b"a"]
            stream.close()
            if is_etcd(server):
                return  # there locks are outside
            lease = client.call("LeaseGrant", TTL=600).ID
            renewals = client.keepalive()
            renewals.keep_alive(lease)
            renewals.half_close()
            assert renewals.receive(10 * SLOW).TTL == 600 and renewals.receive(10 * SLOW) is None, "an answer, then the end"
            # LockRequest: name, lease; LockResponse: header, key
            name, number = b"\x0a\x04lock", b""
            left = lease
            while left > 127:
                number, left = number + bytes([left & 127 | 128]), left >> 7
            lock = client.channel.unary_unary("/v3lockpb.Lock/Lock")
            key = b"lock/%x" % lease
            assert lock(name + b"\x10" + number + bytes([left]), timeout=10 * SLOW).endswith(b"\x12" + bytes([len(key)]) + key)
            assert direct.call("Range", key=b"team/" + key).count == 1
            client.channel.unary_unary("/v3lockpb.Lock/Unlock")(b"\x0a" + bytes([len(key)]) + key, timeout=10 * SLOW)
            assert direct.call("Range", key=b"team/" + key).count == 0


@scenario
def a_grpc_proxy_between_two_kinds_of_tls(server):
    """A client shows its certificate to the proxy, the proxy its own to the members, and nobody is a user by that."""
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        inner, outer = Authority(c.folder, "inner"), Authority(c.folder, "outer")
        secure(c, inner)
        c.start()
        # A user by the name in its certificate would be root. etcd's proxy refuses to have a name.
        crt, key = inner.issue("root")
        own_crt, own_key = outer.issue("proxy")
        flags = ["--cacert", inner.ca, "--cert", crt, "--key", key, "--cert-file", own_crt, "--key-file", own_key,
                 "--trusted-ca-file", outer.ca]
        if is_etcd(server):
            raise Skip("etcd's proxy has no certificate with a name")
        with grpc_proxy(server, c, *flags) as proxy:
            def ctl(*args, pair=outer.issue("client")):
                return subprocess.run(
                    ["etcdctl", "--endpoints", "https://" + proxy.endpoint, "--cacert", outer.ca, "--dial-timeout", "4s",
                     *(["--cert", pair[0], "--key", pair[1]] if pair else []), *args],
                    env={"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}, capture_output=True, text=True, timeout=30 * SLOW)

            assert ctl("put", "a", "1").stdout == "OK\n"
            assert ctl("get", "a", pair=None).returncode != 0, "no certificate was needed"
            for args in (("user", "add", "root:r"), ("user", "grant-role", "root", "root"), ("auth", "enable")):
                assert ctl(*args).returncode == 0, args
            denied = ctl("get", "a")
            assert denied.returncode != 0 and "user name is empty" in denied.stderr, denied
            assert ctl("--user", "root:r", "get", "a", "--print-value-only").stdout == "1\n"


@scenario
def proxies_of_two_kinds_know_each_other(server):
    """Entries have the form of etcd's, so that one can take the other's place."""
    def members(endpoint):
        with Client(endpoint) as client:
            return {m.clientURLs[0] for m in client.call("MemberList", timeout_s=10 * SLOW).members}

    if not os.path.exists(ETCD):
        raise Skip("etcd is not installed")
    with Cluster(server, 1) as c:
        endpoints = [n.endpoint for n in c.nodes]
        ours, theirs = (Proxy(binary, "grpc-proxy", endpoints) for binary in (server, ETCD))
        for proxy in (ours, theirs):
            proxy.argv += ["--advertise-client-url", proxy.endpoint, "--resolver-prefix", "proxies", "--resolver-ttl", "5"]
        with ours:
            with theirs:
                for proxy in (ours, theirs):
                    wait_until(lambda: members(proxy.endpoint) == {ours.endpoint, theirs.endpoint}, 20 * SLOW,
                               f"both in the list of {proxy.endpoint}")
            wait_until(lambda: members(ours.endpoint) == {ours.endpoint}, 20 * SLOW, "the end of the other's entry")


@scenario
def a_grpc_proxy_that_cannot_register_serves(server):
    """A full store grants no lease. The proxy lists itself meanwhile, and registers when there is room."""
    if is_etcd(server):
        raise Skip("etcd's proxy has another log")
    with Cluster(server, 1) as c, Client(c.nodes[0].endpoint) as direct:
        direct.call("LeaseGrant", ID=7, TTL=600)
        direct.call("Alarm", action=rpc.AlarmRequest.ACTIVATE, memberID=1, alarm=rpc.NOSPACE)
        proxy = grpc_proxy(server, c, "--resolver-prefix", "proxies", "--resolver-ttl", "600")
        proxy.argv += ["--advertise-client-url", proxy.endpoint]
        with proxy, Client(proxy.endpoint) as client:
            wait_until(lambda: re.search("cannot register.*space exceeded", proxy.said()), 20 * SLOW, "a warning")
            assert [m.clientURLs[0] for m in client.call("MemberList").members] == [proxy.endpoint]
            assert [post(f"http://{proxy.endpoint}{path}", {})[0] for path in ("/health", "/none")] == [405, 404]
            # An unknown field of 128 KiB fills the queue to the member, so the stream is paused after each message.
            renewals = client.keepalive()
            for _ in range(3):
                renewals.send(rpc.LeaseKeepAliveRequest.FromString(b"\x08\x07\x7a\x80\x80\x08" + bytes(128 << 10)))
                assert renewals.receive(10 * SLOW).TTL == 600
            renewals.close()
            direct.call("Alarm", action=rpc.AlarmRequest.DEACTIVATE, memberID=1, alarm=rpc.NOSPACE)
            wait_until(lambda: direct.call("Range", key=f"proxies/{proxy.endpoint}".encode()).count, 20 * SLOW, "its entry")


@scenario
def a_grpc_proxy_without_members(server):
    """Calls wait a while, then say what is wrong; health says so at once; all is well when a member comes."""
    with Cluster(server, 1) as c, grpc_proxy(server, c) as proxy, Client(proxy.endpoint) as client:
        client.call("Put", key=b"a", value=b"1")
        c.nodes[0].kill()
        if not is_etcd(server):
            watch, renewals = client.watch(), client.keepalive()
            watch.create(key=b"a")
            renewals.keep_alive(7)
            for ask in lambda timeout_s: client.call("Range", timeout_s, key=b"a"), watch.receive, renewals.receive:
                try:
                    ask(60 * SLOW)
                    raise AssertionError("who answered?")
                except RpcError as e:
                    assert e.code == "UNAVAILABLE" and c.nodes[0].endpoint in e.text, e
        try:
            urllib.request.urlopen(f"http://{proxy.endpoint}/health", timeout=30)
            raise AssertionError("a cluster without members is healthy")
        except urllib.error.HTTPError as e:
            assert e.code == 503 and b'"health":"false"' in e.read()
        c.nodes[0].start()
        c.nodes[0].wait_ready()
        assert client.call("Range", key=b"a", timeout_s=30 * SLOW).count == 1


@scenario
def flags_that_a_grpc_proxy_refuses(server):
    if is_etcd(server):
        raise Skip("it has them")
    for flags, words in ((("--experimental-leasing-prefix", "x"), "reads are always answered by the cluster"),
                         (("--experimental-serializable-ordering",), "a client stays with one member"),
                         (("--discovery-srv", "example.com"), "--endpoints"),
                         (("--resolver-prefix", "x"), "--resolver-ttl"),
                         (("--endpoints", "127.0.0.1:23790"), "--listen-addr"),
                         (("--trusted-ca-file", "ca.crt"), "--cert-file"),
                         (("--no-such-flag",), "no-such-flag")):
        done = subprocess.run([server, "grpc-proxy", "start", *flags], capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and words in done.stderr, (flags, done)
