"""A member's store is written later than its log, so a crash leaves an older state than it has shown. No client may see that."""
import concurrent.futures
import contextlib

import grpc
from harness.api import Client, RpcError
from harness.load import leader_of
from harness.processes import Cluster, is_etcd, wait_until

from .readers import in_messages
from .scenario import SLOW, Skip, scenario
from .users import FLAGS, refusal, users

NO_ANSWER = ("UNAVAILABLE", "DEADLINE_EXCEEDED")


def wait_listening(client: Client) -> None:
    def answers() -> bool:
        try:
            client.call("HealthCheck")
            return True
        except RpcError:
            return False
    wait_until(answers, 20 * SLOW, "the client port")


def assert_unanswered(client: Client, method: str, timeout_s: float = 1, **fields) -> str:
    try:
        answer = client.call(method, timeout_s=timeout_s, **fields)
    except RpcError as e:
        assert e.code in NO_ANSWER, e
        return e.text
    raise AssertionError(f"{method} was answered: {answer}")


@contextlib.contextmanager
def stored_key(server: str):
    """Three members whose stores have the key "a"."""
    if is_etcd(server):
        raise Skip("etcd answers nothing at all before it has rejoined")
    with Cluster(server, 3, FLAGS) as c, Client(c.nodes[0].endpoint) as client:
        client.call("Put", key=b"a", value=b"old")
        for node in c.nodes:
            assert node.stop() == 0
        c.start()
        wait_listening(client)
        yield c, client


@scenario
def a_crashed_member_shows_no_older_state(server):
    with stored_key(server) as (c, client):
        deleted = client.call("DeleteRange", key=b"a").header.revision
        users(client)
        for node in c.nodes:
            node.kill()
        for end in c.nodes[0].stop, None:  # a stop in good order does not make up for the crash before it
            c.nodes[0].start()
            wait_listening(client)
            assert_unanswered(client, "Range", key=b"a", serializable=True)
            assert_unanswered(client, "Txn", success=[{"request_range": {"key": b"a", "serializable": True}}])
            assert_unanswered(client, "LeaseLeases")
            assert_unanswered(client, "UserList")
            assert end is None or end() == 0
        assert assert_unanswered(client, "Range", 60, key=b"a", serializable=True) == "etcdserver: request timed out"
        c.nodes[1].start()
        c.nodes[0].wait_ready()
        assert refusal(client.call, "Range", key=b"a", serializable=True) == "etcdserver: user name is empty"
        client.login("ann", "a")
        answer = client.call("Range", key=b"a", serializable=True)
        assert (answer.count, answer.header.revision) == (0, deleted), answer


@scenario
def a_crashed_member_alone_tells_its_state_and_gives_a_snapshot(server):
    with stored_key(server) as (c, client):
        for node in c.nodes:
            node.kill()
        c.nodes[0].start()
        wait_listening(client)
        assert client.call("Status").leader == 0
        assert len(client.call("MemberList").members) == 3
        assert b"old" in b"".join(message.blob for message in client.snapshot())
        client.metadata = (("hasleader", "true"),)
        assert refusal(client.call, "Range", key=b"a", serializable=True) == "etcdserver: no leader"


@scenario
def a_member_that_was_stopped_serves_reads_alone(server):
    with stored_key(server) as (c, client):
        client.call("Put", key=b"a", value=b"new")
        for node in c.nodes:
            assert node.stop() == 0
        c.nodes[0].start()
        wait_listening(client)
        assert client.call("Range", key=b"a", serializable=True).kvs[0].value == b"new"
        c.nodes[0].kill()
        c.nodes[0].start()
        wait_listening(client)
        assert_unanswered(client, "Range", key=b"a", serializable=True)


@scenario
def a_watch_from_now_has_no_events_from_before_the_crash(server):
    with stored_key(server) as (c, client):
        last = [client.call("Put", key=b"a", value=b"%d" % i).header.revision for i in range(30)][-1]
        for node in c.nodes:
            node.kill()
        c.nodes[0].start()
        wait_listening(client)
        with contextlib.closing(client.watch()) as watch:
            watch.create(key=b"a")
            assert_unanswered(client, "Range", key=b"a")  # meanwhile the member has received the watch
            c.nodes[1].start()
            assert watch.receive(30 * SLOW).header.revision == last
            client.call("Put", key=b"a", value=b"next", timeout_s=10 * SLOW)
            assert [event.kv.value for event in watch.receive(10 * SLOW).events] == [b"next"]


@scenario
def a_read_that_waits_for_entries_is_checked_against_them(server):
    """The request reaches a follower before the entry that turns authentication on, and its answer would be read after it."""
    if is_etcd(server):
        raise Skip("etcd has RangeStream from 3.7 on")
    with Cluster(server, 3, FLAGS) as c, concurrent.futures.ThreadPoolExecutor() as pool:
        leader = leader_of(c.nodes)
        follower = next(node for node in c.nodes if node is not leader)
        with Client(leader.endpoint) as first, Client(follower.endpoint) as late:
            assert follower.stop() == 0
            users(first)
            first.login("root", "r")
            first.call("Put", key=b"secret", value=b"v")
            others = [node for node in c.nodes if node is not follower]
            for node in others:
                node.pause()
            follower.start()
            wait_listening(late)
            reading = pool.submit(in_messages, late, key=b"secret")
            assert_unanswered(late, "Range", key=b"secret")
            for node in others:
                node.resume()
            error = reading.exception()
            assert isinstance(error, grpc.RpcError), reading.result()
            assert error.details() in ("etcdserver: user name is empty", "etcdserver: request timed out"), error
