"""Extenders: what they are asked, and what comes of their answers."""
import base64
import contextlib
import http.server
import json
import re
import ssl
import threading

from harness.https_server import QuietHandler
from harness.kube import STEP_S
from placement_world import MERGE, PODS


class Extender:
    """Serves its functions by their verbs. Each returns the answer, bytes, or a status code."""

    def __init__(self, tls=None, **verbs):
        self.verbs = verbs
        self.asked = []
        outer = self

        class Handler(QuietHandler):
            def do_POST(self):  # noqa: N802
                asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                verb = self.path.removeprefix("/x/")
                outer.asked.append((verb, asked))
                answer = verbs[verb](asked)
                data = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
                with contextlib.suppress(OSError):  # the scheduler has given up
                    self.send_response(answer if isinstance(answer, int) else 200)
                    self.send_header("Content-Length", str(len(data)))
                    self.end_headers()
                    self.wfile.write(data)

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}/x/"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def config(self, resource=None, **more):
        managed = {"managedResources": [{"name": resource, "ignoredByScheduler": True}]} if resource else {}
        return {"urlPrefix": self.url, **{f"{verb}Verb": verb for verb in self.verbs}, **managed, **more}

    def last(self, verb, pod):
        return [asked for v, asked in self.asked if v == verb and name_of(asked) == pod][-1]


def name_of(asked):
    return asked["Pod"]["metadata"]["name"] if "Pod" in asked else asked["PodName"]


def without_ports(w):
    w.lines[:] = [re.sub(r"127\.0\.0\.1:\d+(/x)/*", r"HOST\1/", line) for line in w.lines]


def nodes(w, **more):
    for name in "abc":
        w.node(name, **more)


def case_extender_filters(w):
    def whole(asked):
        items = asked["Nodes"]["items"]
        return {"nodes": {"items": [n for n in items if "good" in n["metadata"]["labels"]]},
                "failedNodes": {n["metadata"]["name"]: "not good" for n in items if "good" not in n["metadata"]["labels"]}}

    answers = {"one": {"NodeNames": ["b"]}, "none": {}, "error": {"Error": "out of order"}, "status": 503,
               "stranger": {"NodeNames": ["z"]},
               "reasons": {"NodeNames": [], "FailedNodes": {"a": "busy", "b": "busy"},
                           "FailedAndUnresolvableNodes": {"b": "wrong", "c": "wrong"}}}
    nodes(w)
    with Extender(filter=lambda asked: answers[name_of(asked)]) as names, Extender(filter=whole) as objects:
        w.start(extenders=[names.config("example.com/names", nodeCacheCapable=True), objects.config("example.com/objects")])
        for name in answers:
            w.place(name, asks={"example.com/names": "1"})
        asked = names.last("filter", "one")
        w.say(f"{sorted(asked)} {sorted(asked['NodeNames'])} {asked['Nodes']}")
        w.place("unconcerned", nodeSelector={"kubernetes.io/hostname": "a"})
        w.place("waits", asks={"example.com/objects": "1"}, keep=True)
        w.call("PATCH", "/api/v1/nodes/c", {"metadata": {"labels": {"good": "yes"}}}, MERGE)
        w.arrives("waits")
        w.place("one", asks={"example.com/names": "1", "example.com/objects": "1"})
        w.say(f"the second is asked about {[n['metadata']['name'] for n in objects.last('filter', 'one')['Nodes']['items']]}")
        w.say(f"asked: {sorted({name_of(asked) for _, asked in names.asked + objects.asked})}")
    without_ports(w)


def case_extender_fails(w):
    """Ignorable ones are asked last, and count for nothing if they fail; a pod is tried again after an error."""
    release = threading.Event()
    fails = {"late": lambda: release.wait(STEP_S) and {}, "garbage": lambda: b"{", "status": lambda: 500,
             "fine": lambda: {"NodeNames": []}}
    nodes(w)
    with Extender(filter=lambda asked: fails[name_of(asked)]()) as flaky, \
            Extender(filter=lambda asked: {"NodeNames": ["c"]}) as sure, \
            Extender(filter=lambda asked: release.wait(STEP_S) and {"NodeNames": ["b"]}) as slow:
        w.start(extenders=[flaky.config("example.com/a", ignorable=True, httpTimeout="1s", nodeCacheCapable=True),
                           sure.config("example.com/b", nodeCacheCapable=True),
                           slow.config("example.com/slow", httpTimeout="1s", nodeCacheCapable=True)])
        for name in fails:
            w.place(name, asks={"example.com/a": "1", "example.com/b": "1"})
        w.say(f"the ignorable one is asked about {flaky.last('filter', 'fine')['NodeNames']}")
        w.place("slow", asks={"example.com/slow": "1"}, keep=True)
        release.set()
        w.arrives("slow")
    without_ports(w)


def case_extender_scores(w):
    """The plugins prefer a by 200 points."""
    def prefers(node, score):
        return lambda asked: 500 if name_of(asked) == "broken" else [{"host": node, "score": score}, {"host": "z", "score": 10}]

    nodes(w)
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [
        {"weight": 1, "preference": {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}}]}}
    with Extender(prioritize=prefers("b", 9)) as weak, Extender(prioritize=prefers("b", 3)) as weaker, \
            Extender(prioritize=prefers("c", 7)) as strong:
        w.start(extenders=[weak.config("example.com/weak", weight=2), weaker.config("example.com/weaker", weight=1),
                           strong.config("example.com/strong", weight=3)])
        for name, asks in (("weak", ["weak"]), ("sum", ["weak", "weaker"]), ("strong", ["weak", "strong"]), ("broken", ["strong"])):
            w.place(name, asks={f"example.com/{resource}": "1" for resource in asks}, affinity=affinity)


def case_extender_binds(w):
    def bind(asked):
        if asked["PodName"] == "refused" and not willing:
            return {"Error": "not now"}
        w.make(f"{PODS}/{asked['PodName']}/binding", asked["PodName"], {"uid": asked["PodUID"]}, target={"name": "b"})
        return {}

    willing = False
    nodes(w)
    how = {"asks": {"example.com/a": "1"}, "nodeSelector": {"kubernetes.io/hostname": "a"}}
    with Extender(bind=bind) as x:
        w.start(extenders=[x.config("example.com/a")])
        w.place("elsewhere", keep=True, **how)
        w.say(w.event("elsewhere", "Scheduled")["message"])
        w.say(str({**x.last("bind", "elsewhere"), "PodUID": None}))
        w.place("unconcerned", nodeSelector=how["nodeSelector"])
        w.place("refused", keep=True, **how)
        willing = True
        w.arrives("refused")
        w.delete("refused")
        willing = False
        w.start(extenders=[x.config("example.com/a", ignorable=True)])
        w.place("refused", **how)


def case_extender_takes_its_time(w):
    """A binding fails, a node goes and the scheduler stops, each while a question is open."""
    def bind(asked):
        if not go_on.is_set() and has_asked.wait(STEP_S):
            return {"Error": "not now"}
        w.make(f"{PODS}/{asked['PodName']}/binding", asked["PodName"], target={"name": asked["Node"]})
        return {}

    def slowly(_):
        has_asked.set()
        go_on.wait(STEP_S)
        return {"NodeNames": ["b"]}

    has_asked, go_on = threading.Event(), threading.Event()
    nodes(w)
    with Extender(bind=bind) as binder, Extender(filter=slowly) as slow:
        w.start(extenders=[binder.config("example.com/bind", httpTimeout="1m"),
                           slow.config("example.com/slow", httpTimeout="10m", nodeCacheCapable=True)])
        w.pod("first", asks={"example.com/bind": "1", "cpu": "4"}, nodeSelector={"kubernetes.io/hostname": "a"})
        w.until("the binding", lambda: binder.asked)
        w.pod("second", asks={"example.com/slow": "1"})
        w.say("first: " + w.until("the refusal", lambda: w.outcome("first")))
        w.call("DELETE", "/api/v1/nodes/c")
        go_on.set()
        w.arrives("second")
        w.arrives("first")
        has_asked.clear()
        go_on.clear()
        w.pod("third", asks={"example.com/slow": "1"})
        w.until("the question", has_asked.is_set)
        w.stop_scheduler()
        go_on.set()


def case_extender_preempts(w):
    def preempt(asked):
        name = name_of(asked)
        if name == "more":
            return {"NodeNameToMetaVictims": {"c": {"Pods": [{"UID": uids["c1"]}, {"UID": uids["c0"]}]}}}
        return {"nothing": {}, "broken": 500, "empty": {"NodeNameToMetaVictims": {"a": {"Pods": []}}},
                "stranger": {"NodeNameToMetaVictims": {"a": {"Pods": [{"UID": "u"}]}}}}[name]

    nodes(w, has={"cpu": "2"})
    uids = {f"{node}{i}": w.pod(f"{node}{i}", asks={"cpu": "1"}, nodeName=node,
                                priority=2 * "abc".index(node) + i)["metadata"]["uid"]
            for node in "abc" for i in range(2)}
    with Extender(preempt=preempt) as x:
        w.start(extenders=[x.config()])
        for name in ("nothing", "broken", "empty", "stranger"):
            w.place(name, priority=10)
        victims = x.last("preempt", "nothing")["NodeNameToVictims"]
        w.say(str({node: ([p["metadata"]["name"] for p in v["Pods"]], v["NumPDBViolations"])
                   for node, v in sorted(victims.items())}))
        w.place("more", priority=10, keep=True)
        w.victims(2)
        w.delete("c0")
        w.arrives("more")
    without_ports(w)


def case_extender_with_tls(w):
    def data(name):
        with open(f"{w.api.pki}/{name}", "rb") as f:
            return base64.b64encode(f.read()).decode()

    pki = w.api.pki
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{pki}/apiserver.crt", f"{pki}/apiserver.key")
    tls.load_verify_locations(f"{pki}/ca.crt")
    tls.verify_mode = ssl.CERT_REQUIRED
    client = {"certFile": f"{pki}/admin.crt", "keyFile": f"{pki}/admin.key"}
    ways = {"files": {"tlsConfig": {**client, "caFile": f"{pki}/ca.crt"}, "enableHTTPS": True},
            "data": {"tlsConfig": {"certData": data("admin.crt"), "keyData": data("admin.key"), "caData": data("ca.crt")}},
            "name": {"tlsConfig": {**client, "caFile": f"{pki}/ca.crt", "serverName": "kubernetes.default"}},
            "wrong-name": {"tlsConfig": {**client, "caFile": f"{pki}/ca.crt", "serverName": "other.example.com"}},
            "wrong-ca": {"tlsConfig": {**client, "caFile": f"{pki}/front-proxy-ca.crt"}, "enableHTTPS": True},
            "no-ca": {"tlsConfig": client}, "no-client": {"tlsConfig": {"caFile": f"{pki}/ca.crt"}},
            "insecure": {"tlsConfig": {**client, "insecure": True}}, "enabled": {"tlsConfig": client, "enableHTTPS": True}}
    nodes(w)
    with Extender(tls, filter=lambda asked: {"NodeNames": ["b"]}) as x:
        w.start(extenders=[x.config(f"example.com/{name}", nodeCacheCapable=True, **way) for name, way in ways.items()])
        for name in ways:
            w.place(name, asks={f"example.com/{name}": "1"})
    w.lines[:] = [line.split(': Post "')[0] for line in w.lines]  # the rest is the TLS library's
