"""Admission with real requests: what pods get, quotas under contention, addresses of services."""
import collections
import concurrent.futures
import contextlib
import os
import subprocess

from cases_api import expect, refused
from harness.kube import ApiServer
from harness.processes import Cluster

CORE = "/api/v1/namespaces/default"
SERVICES = f"{CORE}/services"
MERGE = "application/merge-patch+json"


def pod(name):
    return {"metadata": {"name": name}, "spec": {"containers": [{"name": "c", "image": "i"}]}}


def service(name, **spec):
    return {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}], **spec}}


@contextlib.contextmanager
def serving(*servers):
    """Several API servers, stopped in order: a report of a sanitizer fails the case."""
    try:
        for one in servers:
            one.share_token_key().start()
        yield servers
        for one in servers:
            one.stop()
    finally:
        for one in servers:
            one.remove()


def case_pods_need_a_service_account(server):
    with serving(ApiServer(server.binary, flags=())) as (own,):
        refused(own.call("POST", f"{CORE}/pods", pod("a")), 403, "Forbidden",
                'pods "a" is forbidden: error looking up service account default/default: serviceaccount "default" not '
                "found")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:  # a pod may be quicker than the account
            early = pool.submit(own.call, "POST", f"{CORE}/pods", pod("a"))
            expect(own.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})[0] == 201, "account")
            code, made = early.result()
        expect(code == 201 and made["spec"]["serviceAccountName"] == "default"
               and made["spec"]["volumes"][0]["name"].startswith("kube-api-access-"), made)


def case_a_namespace_is_there_at_once(server):
    """What was acknowledged counts, also if the caches of the server do not show it yet."""
    for i in range(40):
        expect(server.call("POST", "/api/v1/namespaces", {"metadata": {"name": f"n{i}"}})[0] == 201, "namespace")
        server.create(f"/api/v1/namespaces/n{i}/configmaps", {"metadata": {"name": "a"}})


def make_quota(server, name, **hard):
    """As its controller would: with a status."""
    hard = {key.replace("_", "/"): str(value) for key, value in hard.items()}
    server.create(f"{CORE}/resourcequotas", {"metadata": {"name": name}, "spec": {"hard": hard}})
    status = {"status": {"hard": hard, "used": {key: "0" for key in hard}}}
    code, body = server.call("PATCH", f"{CORE}/resourcequotas/{name}/status", status, MERGE)
    expect(code == 200, body)


def case_quotas_are_exact(server):
    """Of many clients at a time as many succeed as there is room for, and the quota says so."""
    make_quota(server, "q", count_configmaps=20)

    def create(i):
        return server.call("POST", f"{CORE}/configmaps", {"metadata": {"name": f"c{i}"}})

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        answers = list(pool.map(create, range(40)))
    expect(collections.Counter(code for code, _ in answers) == {201: 20, 403: 20}, answers)
    last = next(body for code, body in answers if code == 403)
    expect(last["message"].endswith("is forbidden: exceeded quota: q, requested: count/configmaps=1, used: "
                                    "count/configmaps=20, limited: count/configmaps=20"), last)
    code, quota = server.call("GET", f"{CORE}/resourcequotas/q")
    expect(quota["status"]["used"] == {"count/configmaps": "20"}, quota)
    expect(any(e["manager"] == "kube-apiserver" and e["subresource"] == "status"
               for e in quota["metadata"]["managedFields"]), quota)
    server.create(f"{CORE}/secrets?dryRun=All", {"metadata": {"name": "s"}})


def case_a_refused_object_costs_nothing(server):
    make_quota(server, "q", services=2)
    made = server.create(SERVICES, service("a"))
    refused(server.call("POST", SERVICES, service("a")), 409, "AlreadyExists")
    refused(server.call("POST", SERVICES, service("b", clusterIP=made["spec"]["clusterIP"])), 422, "Invalid",
            "provided IP is already allocated")
    expect(server.call("POST", f"{SERVICES}?dryRun=All", service("b"))[0] == 201, "a dry run")
    quota = server.call("GET", f"{CORE}/resourcequotas/q")[1]
    expect(quota["status"]["used"] == {"services": "1"}, quota)


def case_addresses_come_back(server):
    """Of a range with one free address: it is lent again and again."""
    with serving(ApiServer(server.binary, flags=("--service-cluster-ip-range", "10.0.0.0/29",
                                                 "--service-node-port-range", "30000-30002"))) as (own,):
        for i in range(5):
            expect(own.call("POST", SERVICES, service(f"s{i}"))[0] == 201, "five are left beside the first")
        answer = own.call("POST", SERVICES, service("more"))
        expect(answer[0] == 500 and answer[1]["message"] ==
               "Internal error occurred: failed to allocate a serviceIP: range is full", answer)
        expect(own.call("DELETE", f"{SERVICES}/s0")[0] == 200, "delete")
        code, made = own.call("POST", SERVICES, service("more", type="NodePort"))
        expect(code == 201, made)
        name = {"spec": {"type": "ExternalName", "externalName": "a.example"}}
        code, body = own.call("PATCH", f"{SERVICES}/more", name, MERGE)
        expect(code == 200 and "clusterIP" not in body["spec"] and "nodePort" not in body["spec"]["ports"][0], body)
        code, body = own.call("POST", SERVICES, service("next", clusterIP=made["spec"]["clusterIP"], type="NodePort",
                                                        ports=[{"port": 1, "nodePort":
                                                                made["spec"]["ports"][0]["nodePort"]}]))
        expect(code == 201, body)


def case_no_address_twice(server):
    """Two servers on one store, a range with hardly more room than services, and many clients."""
    flags = ("--service-cluster-ip-range", "10.0.0.0/25", "--service-node-port-range", "30000-30099")
    with Cluster(os.path.join(os.path.dirname(server.binary), "kvstored"), 1) as cluster:
        url = cluster.nodes[0].client_url
        with serving(ApiServer(server.binary, url, flags), ApiServer(server.binary, url, flags)) as pair:
            def create(i):
                code, body = pair[i % 2].call("POST", SERVICES, service(f"s{i}", type="NodePort"))
                expect(code == 201, body)
                if i % 4 == 0:
                    expect(pair[1 - i % 2].call("DELETE", f"{SERVICES}/s{i}")[0] == 200, "delete")

            with concurrent.futures.ThreadPoolExecutor(12) as pool:
                list(pool.map(create, range(110)))
            found = pair[0].call("GET", SERVICES)[1]["items"]
            ips = [s["spec"]["clusterIP"] for s in found]
            ports = [p["nodePort"] for s in found for p in s["spec"]["ports"] if "nodePort" in p]
            expect(len(ips) == 83 and len(set(ips)) == 83, ips)
            expect(len(ports) == 82 and len(set(ports)) == 82, ports)


def case_missing_keys_of_addresses_are_made(server):
    """A store whose services were written by somebody else: their addresses are taken all the same."""
    folder = os.path.dirname(server.binary)
    with Cluster(os.path.join(folder, "kvstored"), 1) as cluster:
        url = cluster.nodes[0].client_url

        def kvctl(*words):
            return subprocess.run([os.path.join(folder, "kvctl"), "--endpoints", url, *words], check=True,
                                  capture_output=True, text=True).stdout

        one = ApiServer(server.binary, url)
        with serving(one):
            expect(one.call("POST", SERVICES, service("a", clusterIP="10.96.7.7"))[0] == 201, "create")
            expect("/registry/ranges/serviceips/10.96.7.7\ndefault/a\n" in kvctl("get", "--prefix", "/registry/ranges/"),
                   "a key of its own")
        kvctl("del", "--prefix", "/registry/ranges/")
        kvctl("put", "/registry/ranges/serviceips/10.96.8.8", "default/gone")
        other = ApiServer(server.binary, url)
        with serving(other):
            refused(other.call("POST", SERVICES, service("b", clusterIP="10.96.7.7")), 422, "Invalid",
                    "provided IP is already allocated")
            expect(other.call("POST", SERVICES, service("b", clusterIP="10.96.8.8"))[0] == 201, "nobody's")


def case_the_cluster_finds_its_servers(server):
    """The service kubernetes, and who is behind it."""
    code, body = server.call("GET", f"{SERVICES}/kubernetes")
    expect(code == 200 and body["spec"]["clusterIP"] == "10.96.0.1" and body["spec"]["ports"][0]["port"] == 443
           and body["metadata"]["labels"] == {"component": "apiserver", "provider": "kubernetes"}, body)
    watch = server.watch(f"{CORE}/endpoints?watch=true")
    with contextlib.closing(watch):
        event = watch.next()
        expect(event["object"]["subsets"][0]["ports"] ==
               [{"name": "https", "port": server.port, "protocol": "TCP"}], event)


def case_nothing_comes_after_the_end(server):
    """Clients create in a namespace while it is deleted: what is acknowledged later than that is nothing."""
    for i in range(8):
        expect(server.call("POST", "/api/v1/namespaces", {"metadata": {"name": f"n{i}"}})[0] == 201, "namespace")

        def create(k, root=f"/api/v1/namespaces/n{i}"):
            if k == 10:
                return server.call("DELETE", root)
            return server.call("POST", f"{root}/configmaps", {"metadata": {"name": f"c{k}"}})

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            answers = list(pool.map(create, range(30)))
        ended = int(answers[10][1]["metadata"]["resourceVersion"])
        made = [int(body["metadata"]["resourceVersion"]) for code, body in answers if code == 201]
        expect(answers[10][0] == 200 and all(revision < ended for revision in made), (ended, made))
        expect({code for code, _ in answers[:10] + answers[11:]} <= {201, 403}, answers)
