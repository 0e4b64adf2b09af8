"""ServiceCIDRs and IPAddresses: allocation, validation, and servers of other versions on the same store."""
import concurrent.futures

from access import Client, expect_none
from cases_api import expect
from harness.kube import STEP_S, ApiServer
from harness.processes import free_ports, wait_until

CIDRS, IPS = "/apis/networking.k8s.io/v1/servicecidrs", "/apis/networking.k8s.io/v1/ipaddresses"
SERVICES = "/api/v1/namespaces/default/services"
OUTSIDE, TAKEN = "the provided network does not match the current range", "provided IP is already allocated"


def service(name, ip="", **more):
    return {"metadata": {"name": name}, "spec": {"clusterIP": ip, "ports": [{"port": 80}], **more}}


def cidr(name, *ranges):
    return {"metadata": {"name": name}, "spec": {"cidrs": ranges}}


def reservation(ip):
    return {"metadata": {"name": ip}, "spec": {"parentRef": {"group": "example.com", "resource": "gateways", "name": "g"}}}


def restart(server, *flags, version=None):
    server.stop()
    server.version, server.flags = version, list(flags)
    return Client(server.start())


def expect_an_object_for_each_address(c):
    held = [(ip, s["metadata"]["name"]) for s in c.must("GET", SERVICES)["items"] for ip in s["spec"].get("clusterIPs", ())]
    listed = c.must("GET", f"{IPS}?labelSelector=ipaddress.kubernetes.io/managed-by%3Dipallocator.k8s.io")["items"]
    expect(sorted(held) == sorted((ip["metadata"]["name"], ip["spec"]["parentRef"]["name"]) for ip in listed), (held, listed))


def case_upstream134_service_cidrs(server):
    c = Client(server)
    default = c.must("GET", f"{CIDRS}/kubernetes")
    expect((default["spec"]["cidrs"], default["status"]["conditions"][0]["status"]) == (["10.96.0.0/16"], "True"), default)
    expect_none(c.wrong_answers(None, [
        ("POST", SERVICES, service("a", "10.200.0.9"), 422, f'["10.200.0.9"]: failed to allocate IP 10.200.0.9: {OUTSIDE}'),
        ("POST", f"{SERVICES}?dryRun=All", service("b", "10.96.0.8"), 201, ""),
        ("GET", f"{IPS}/10.96.0.8", None, 404, ""),
        ("POST", CIDRS, cidr("more"), 422, "at least one CIDR required"),
        ("POST", CIDRS, cidr("more", "10.200.0.1/24"), 422, "must not have bits set beyond the prefix length"),
        ("POST", CIDRS, cidr("more", "FD00::/64"), 422, 'must be in canonical form ("fd00::/64")'),
        ("POST", CIDRS, cidr("more", "10.1.0.0/24", "10.2.0.0/24"), 422, "no more than one IP for each IP family"),
        ("POST", CIDRS, cidr("more", "10.128.0.0/9"), 201, ""),
        ("PATCH", f"{CIDRS}/more", cidr("more", "10.1.0.0/24"), 422, "spec.cidrs[0]: Invalid value"),
        ("PATCH", f"{CIDRS}/more", cidr("more", "10.128.0.0/9", "fd00::/64"), 200, ""),
        ("PATCH", f"{CIDRS}/more", cidr("more", "10.128.0.0/9"), 422, "field is immutable"),
        ("POST", IPS, reservation("10.200.0.07"), 422, "must not have leading 0s"),
        ("POST", IPS, reservation("10.200.0.7"), 201, ""),
        ("PATCH", f"{IPS}/10.200.0.7", {"spec": {"parentRef": {"name": "h"}}}, 422, "field is immutable")]))
    wait_until(lambda: c.call("POST", SERVICES, service("a", "10.200.0.9"))[0] == 201, STEP_S, "the new range being used")
    made = c.must("GET", f"{IPS}/10.200.0.9")
    expect(made["spec"] == {"parentRef": {"resource": "services", "namespace": "default", "name": "a"}}, made)
    expect(made["metadata"]["labels"]["ipaddress.kubernetes.io/ip-family"] == "IPv4", made)
    for path, cell in ((f"{IPS}/10.200.0.9", "services/default/a"), (f"{IPS}/10.200.0.7", "gateways.example.com/g"),
                       (f"{CIDRS}/more", "10.128.0.0/9,fd00::/64")):
        table = server.call("GET", path, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
        expect(table["rows"][0]["cells"][1] == cell, table)
    expect_none(c.wrong_answers(None, [
        ("POST", SERVICES, service("b", "10.200.0.9"), 422, TAKEN),
        ("POST", SERVICES, service("b", "10.200.0.7"), 422, TAKEN),
        ("POST", SERVICES, service("b", "10.128.0.0"), 422, OUTSIDE),
        ("POST", SERVICES, service("b", "10.255.255.255"), 422, OUTSIDE),
        ("DELETE", f"{SERVICES}/a", None, 200, ""),
        ("POST", SERVICES, service("b", "10.200.0.9"), 201, ""),
        ("PATCH", f"{SERVICES}/b", {"spec": {"type": "ExternalName", "externalName": "example.com"}}, 200, ""),
        ("GET", f"{IPS}/10.200.0.9", None, 404, ""),
        ("PATCH", f"{CIDRS}/more", {"metadata": {"finalizers": ["example.com/hold"]}}, 200, ""),
        ("DELETE", f"{CIDRS}/more", None, 200, "")]))
    wait_until(lambda: c.call("DELETE", f"{SERVICES}/c") and c.wrong_answers(
        None, [("POST", SERVICES, service("c", "10.200.0.9"), 422, OUTSIDE)]) == [], STEP_S, "the range closing")


def case_service_cidrs_extend_a_full_range(server):
    c = restart(server, "--service-cluster-ip-range=10.96.0.0/30")
    expect("differs from --service-cluster-ip-range" in server.log_text(), server.log_text())
    c.must("DELETE", f"{CIDRS}/kubernetes")
    wait_until(lambda: c.call("GET", f"{CIDRS}/kubernetes")[0] == 200, STEP_S, "the default being created again")
    c = restart(server, "--service-cluster-ip-range=10.96.0.0/30,fd00:96::/112")
    expect(c.must("GET", f"{CIDRS}/kubernetes")["spec"]["cidrs"] == ["10.96.0.0/30", "fd00:96::/112"], "a second family")
    c.must("POST", SERVICES, service("last", ipFamilies=["IPv6", "IPv4"], ipFamilyPolicy="RequireDualStack"))
    full = [("POST", SERVICES, service("full"), 500, "range is full")]
    expect_none(c.wrong_answers(None, full))
    c.must("POST", CIDRS, cidr("empty", "10.199.0.0/32"))
    c.must("POST", CIDRS, cidr("more", "10.200.0.0/29", "fd00:200::/64"))
    c.must("POST", IPS, reservation("10.200.0.3"))
    given = {c.must("POST", SERVICES, service(f"s{i}"))["spec"]["clusterIP"] for i in range(5)}
    expect(given == {f"10.200.0.{i}" for i in (1, 2, 4, 5, 6)}, given)
    expect_none(c.wrong_answers(None, full))
    c.must("POST", SERVICES, service("six", "fd00:200::1:2:3:4"))
    expect_an_object_for_each_address(c)


def case_service_cidrs_beside_an_older_server(server):
    def fill(api):
        c = Client(api)
        return [c.must("POST", SERVICES, service(f"s{api.port}-{i}"))["spec"]["clusterIP"] for i in range(6)]

    store, small = f"https://127.0.0.1:{free_ports(1)[0]}", "--service-cluster-ip-range=10.96.0.0/28"
    old = restart(server, small, f"--store-listen={store}", version="1.32")
    old.must("POST", SERVICES, service("before", "10.96.0.2"))
    pki = f"{server.pki}/store"
    newer = ApiServer(server.binary, store, (small, f"--etcd-cafile={pki}/ca.crt", f"--etcd-certfile={pki}/client.crt",
                                             f"--etcd-keyfile={pki}/client.key"))
    newer.pki = server.pki
    try:
        new = Client(newer.start())
        expect_an_object_for_each_address(new)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            given = sum(pool.map(fill, (server, newer)), [])
        expect(set(given) == {f"10.96.0.{i}" for i in range(3, 15)}, given)
        new.must("POST", CIDRS, cidr("more", "10.200.0.0/24"))
        new.must("POST", SERVICES, service("added", "10.200.0.9"))
        old.must("PATCH", f"{SERVICES}/added", {"metadata": {"labels": {"still": "valid"}}})
        # What a server of an earlier release leaves behind when it deletes services.
        for ip in (given[0], "10.200.0.10", "10.200.0.11"):
            left = reservation(ip)
            left["metadata"]["labels"] = {"ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"}
            new.must("POST", IPS, left)
        new.must("POST", SERVICES, service("again", "10.200.0.10"))
        newer.stop()
        expect_an_object_for_each_address(Client(newer.start()))
        newer.stop()
    finally:
        newer.remove()
