"""Endpoints and EndpointSlices."""
from scene import alone

WEB = "Service/web"
AUTO = "annotations: {service.kubernetes.io/topology-mode: Auto}"
ZONE = "topology.kubernetes.io/zone"


def service(s, spec="", meta=""):
    s.make(WEB, "spec: {selector: {app: web}, ports: [{port: 80}]}", f"spec: {{{spec}}}, metadata: {{{meta}}}")


def behind(s, *pods):
    for pod in pods:
        s.some("EndpointSlice", 1, f"endpoints: [{{targetRef: {{name: {pod}}}}}]")


def start(s, name, *spec, **more):
    s.status(s.pod(name, *spec, **more), "phase: Running")


def case_endpoints_follow_readiness(s):
    start(s, "one")
    start(s, "two", image="unready:1")
    start(s, "other", app="other")
    service(s, meta="labels: {team: a}")
    behind(s, "one", "two")
    s.look("one is ready")
    s.report("Pod/two", ready=True)
    s.report("Pod/one", exit_code=0)
    s.look("the other one is")


def case_endpoints_without_pods(s):
    service(s)
    s.some("EndpointSlice", 1)
    s.look("empty")
    s.delete(WEB)
    s.some("EndpointSlice", 0)
    s.gone("Endpoints/web")
    s.look("deleted")


def case_endpoints_of_terminating_pods(s):
    start(s, "one")
    service(s)
    behind(s, "one")
    s.hold_pods()
    s.delete("Pod/one")
    s.look("terminating")


def case_endpoints_publish_not_ready_addresses(s):
    start(s, "one", image="unready:1")
    service(s, "publishNotReadyAddresses: true")
    behind(s, "one")
    s.look("published")


def case_endpoints_named_ports(s):
    start(s, "one", container="ports: [{name: http, containerPort: 8080}, {name: dns, containerPort: 53, protocol: UDP}]")
    start(s, "two", container="ports: [{name: http, containerPort: 9090}]")
    service(s, "ports: [{name: a, port: 80, targetPort: http, appProtocol: http}, {name: b, port: 53, targetPort: dns, "
               "protocol: UDP}, {name: c, port: 1, targetPort: 2}]")
    behind(s, "one", "two")
    s.look("each has its own")


def case_endpoints_named_port_of_a_sidecar(s):
    start(s, "one", "initContainers: [{name: once, image: 'i:1', ports: [{name: setup, containerPort: 1}]}, "
                    "{name: side, image: 'i:1', restartPolicy: Always, ports: [{name: proxy, containerPort: 15001}]}]")
    service(s, "ports: [{name: a, port: 80, targetPort: proxy}, {name: b, port: 81, targetPort: setup}]")
    behind(s, "one")
    s.look("only the sidecar's")


def case_endpoints_headless_with_hostnames(s):
    start(s, "one", "hostname: first, subdomain: web")
    start(s, "two", "hostname: second, subdomain: elsewhere")
    service(s, "clusterIP: None, ports: []")
    behind(s, "one", "two")
    s.look("one has a name")


def case_endpoints_selector_changes(s):
    start(s, "one")
    start(s, "two", app="other")
    service(s)
    behind(s, "one")
    s.patch(WEB, "spec: {selector: {app: other}}")
    behind(s, "two")
    s.look("the other pod")
    s.patch("Pod/one", "metadata: {labels: {app: other}}")
    behind(s, "one")
    s.look("both")


def case_endpoints_external_name(s):
    start(s, "one")
    service(s, "type: ExternalName, externalName: example.com")
    s.look("none")


def case_endpoints_are_mirrored(s):
    service(s, "selector: null")
    s.make("Endpoints/web", "metadata: {labels: {team: a}, annotations: {note: x}}, subsets: [{ports: [{port: 80}], "
                            "addresses: [{ip: 192.0.2.1, hostname: h}, {ip: '2001:db8::1'}], "
                            "notReadyAddresses: [{ip: 192.0.2.2}]}]")
    s.some("EndpointSlice", 2)
    s.look("a slice for each family")
    s.patch("Endpoints/web", "metadata: {labels: {endpointslice.kubernetes.io/skip-mirror: 'true'}}")
    s.some("EndpointSlice", 0)
    s.look("skipped")


def case_endpoints_are_restored(s):
    start(s, "one")
    service(s)
    behind(s, "one")
    s.delete(s.some("EndpointSlice", 1)[0])
    s.delete("Endpoints/web")
    behind(s, "one")
    s.wait("Endpoints/web")
    s.look("restored")


def case_endpoints_traffic_distribution(s):
    s.node("a", labels=f"{ZONE}: a")
    start(s, "one")
    start(s, "two", image="unready:1")
    service(s, "trafficDistribution: PreferClose")
    behind(s, "one", "two")
    s.look("a hint for the ready one")


def in_zones(s, cpus, zones):
    for zone, cpu in cpus.items():
        s.node(zone, labels=f"{ZONE}: {zone}", cpu=cpu)
    for i, zone in enumerate(zones):
        s.pod(f"p{i}", f"nodeName: $NS-{zone}")
    s.running(len(zones))


@alone
def case_topology_mode_auto(s):
    in_zones(s, {"a": 4, "b": 4}, "ab")
    service(s, meta=AUTO)
    s.event("TopologyAwareHintsEnabled")
    s.look("each serves its zone")
    s.node("c", labels=f"{ZONE}: c")
    s.patch(WEB, "metadata: {labels: {look: again}}")
    s.event("TopologyAwareHintsDisabled")
    s.look("too few for three zones")


@alone
def case_topology_mode_auto_lends_endpoints(s):
    in_zones(s, {"a": 4, "b": 4}, "aaab")
    service(s, meta=AUTO)
    s.event("TopologyAwareHintsEnabled")
    # Which endpoint is lent is open.
    hinted = s.wait(s.some("EndpointSlice", 1)[0])["endpoints"]
    s.answers["zone and hint"] = sorted(f"{e['zone']} {e['hints']['forZones'][0]['name']}" for e in hinted)
    s.patch(WEB, "metadata: {annotations: {service.kubernetes.io/topology-mode: Disabled}}")
    s.event("TopologyAwareHintsDisabled")
    s.look("one was lent, and now there are no hints")


@alone
def case_topology_mode_auto_avoids_overload(s):
    in_zones(s, {"a": 4, "b": 4}, "aab")
    service(s, "trafficDistribution: PreferClose", AUTO)
    s.event("TopologyAwareHintsDisabled")
    s.look("no hints")


def case_endpoints_when_the_selector_is_removed(s):
    start(s, "one")
    service(s)
    behind(s, "one")
    s.wait("Endpoints/web", "subsets: [{}]")
    s.patch(WEB, "spec: {selector: null}")
    s.some("EndpointSlice", 1, "metadata: {ownerReferences: [{kind: Endpoints}]}")
    s.look("what was there is mirrored")


def case_endpoints_when_a_selector_is_added(s):
    start(s, "one")
    service(s, "selector: null")
    s.make("Endpoints/web", "subsets: [{ports: [{port: 80}], addresses: [{ip: 192.0.2.1}]}]")
    s.some("EndpointSlice", 1)
    s.patch(WEB, "spec: {selector: {app: web}}")
    behind(s, "one")
    s.look("the mirror has gone")


def case_endpoints_follow_ports_and_labels(s):
    start(s, "one")
    s.pod("waiting", image="pending:1")
    service(s, meta="labels: {old: x}")
    behind(s, "one")
    s.patch(WEB, "metadata: {labels: {old: null, new: x}}, spec: {ports: [{name: new, port: 81, protocol: SCTP}]}")
    s.some("EndpointSlice", 1, "ports: [{port: 81}]")
    s.look("changed")
