"""Locks and elections of the server itself, with clients that wait, go away and follow."""
import base64
import json
import threading
import urllib.request

import grpc

from harness.api import Client
from harness.processes import Cluster, wait_until

from .gateway import post
from .scenario import SLOW, scenario


def b64(data):
    return base64.b64encode(data).decode()


class Waiting(threading.Thread):
    """A request that may take long."""

    def __init__(self, url, message):
        super().__init__(daemon=True)
        self.url, self.message, self.answer = url, message, None
        self.start()

    def run(self):
        self.answer = post(self.url, self.message)


@scenario
def locks_are_handed_on_in_order(server):
    """On three members; who goes away or whose lease ends is passed over."""
    with Cluster(server, 3) as c:
        urls = [node.client_url for node in c.nodes]
        with Client(c.nodes[0].endpoint) as client:
            for lease in range(1, 5):
                client.call("LeaseGrant", ID=lease, TTL=600)

            def keys():
                return [kv.key for kv in client.call("Range", key=b"l/", range_end=b"l0").kvs]

            status, body = post(urls[0] + "/v3/lock/lock", {"name": b64(b"l"), "lease": 1})
            assert status == 200 and base64.b64decode(json.loads(body)["key"]) == b"l/1", body
            waiting = []
            for lease in range(2, 5):
                waiting.append(Waiting(urls[lease % 3] + "/v3/lock/lock", {"name": b64(b"l"), "lease": lease}))
                wait_until(lambda: len(keys()) == lease, 10 * SLOW, "a key of the one that waits")
            client.call("LeaseRevoke", ID=3)
            assert all(w.answer is None for w in waiting)
            assert post(urls[1] + "/v3/lock/unlock", {"key": b64(b"l/1")})[0] == 200
            wait_until(lambda: waiting[0].answer, 10 * SLOW, "the second one's turn")
            assert waiting[0].answer[0] == 200 and waiting[2].answer is None
            post(urls[2] + "/v3/lock/unlock", {"key": b64(b"l/2")})
            wait_until(lambda: waiting[1].answer and waiting[2].answer, 10 * SLOW, "the others' turns")
            assert waiting[1].answer[0] != 200 and b"session is expired" in waiting[1].answer[1]
            assert waiting[2].answer[0] == 200 and keys() == [b"l/4"]


@scenario
def a_client_that_gives_up_leaves_the_queue(server):
    """The holder names no lease and gets one. The other's lease outlasts the test, but its key does not."""
    with Cluster(server, 1) as c, Client(c.nodes[0].endpoint) as client:
        def leases():
            return [kv.lease for kv in client.call("Range", key=b"l/", range_end=b"l0").kvs]

        assert post(c.nodes[0].client_url + "/v3/lock/lock", {"name": b64(b"l")})[0] == 200
        [granted] = leases()
        assert client.call("LeaseTimeToLive", ID=granted).grantedTTL == 60
        client.call("LeaseGrant", ID=2, TTL=600)
        waiting = client.channel.unary_unary("/v3lockpb.Lock/Lock").future(b"\x0a\x01l\x10\x02")  # name, lease
        wait_until(lambda: 2 in leases(), 10 * SLOW, "a key of the one that waits")
        waiting.cancel()
        wait_until(lambda: leases() == [granted], 10 * SLOW, "the end of that key")


@scenario
def an_election_has_no_answer_without_a_quorum(server):
    """The member forgets a question that was given up, and answers the next one when it can."""
    with Cluster(server, 2) as c, Client(c.nodes[0].endpoint) as client:
        def leader(timeout_s):
            try:
                return client.channel.unary_unary("/v3electionpb.Election/Leader")(b"\x0a\x01e", timeout=timeout_s)
            except grpc.RpcError as e:
                assert e.code().name in ("DEADLINE_EXCEEDED", "UNAVAILABLE"), e
                return None

        client.call("Put", key=b"e/1", value=b"proposal")
        c.nodes[1].kill()
        assert leader(0.2) is None
        c.nodes[1].start()
        assert wait_until(lambda: leader(5), 20 * SLOW, "an answer").endswith(b"proposal")


@scenario
def elections_are_observed(server):
    with Cluster(server, 1) as c:
        url = c.nodes[0].client_url
        with Client(c.nodes[0].endpoint) as client:
            client.call("LeaseGrant", ID=1, TTL=600)
            client.call("LeaseGrant", ID=2, TTL=600)
        request = urllib.request.Request(url + "/v3/election/observe", json.dumps({"name": b64(b"e")}).encode())

        def campaign(lease, value):
            return {"name": b64(b"e"), "lease": lease, "value": b64(value)}

        status, body = post(url + "/v3/election/campaign", campaign(1, b"a"))
        assert status == 200, body
        leader = json.loads(body)["leader"]
        second = Waiting(url + "/v3/election/campaign", campaign(2, b"b"))
        with urllib.request.urlopen(request, timeout=20 * SLOW) as seen:
            def value():
                return base64.b64decode(json.loads(seen.readline())["result"]["kv"]["value"])

            assert value() == b"a"
            assert post(url + "/v3/election/proclaim", {"leader": leader, "value": b64(b"a2")})[0] == 200
            assert value() == b"a2"
            assert post(url + "/v3/election/resign", {"leader": leader})[0] == 200
            assert value() == b"b"
        second.join(10 * SLOW)
        assert second.answer[0] == 200
