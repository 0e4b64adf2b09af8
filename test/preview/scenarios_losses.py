"""Nodes that stop sending heartbeats. Pods that are made before Node/b run on Node/a."""
from world import AGENT, APART, DB, SPREAD, USES_CLAIM, WEB, Change, cpu

LOSE = "lose $NS-a"
HASTY = "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 3}]"


def case_pods_move(s):
    s.web(2, pod=HASTY)
    s.budget("web", "minAvailable: 2", 2)
    s.node("b")
    return Change(LOSE, f"pods {WEB}: 2/2 +2 -2 2/2, nodes {WEB}: b b, fewest Service/web: 0", "outage", loses="a")


def case_statefulset_is_not_replaced(s):
    s.app(DB, 1, pod=HASTY)
    s.service("db", 1)
    s.node("b")
    return Change(LOSE, f"pods {DB}: 1/1 +0 -1 0/0, terminating Pod/db-0: 1, fewest Service/db: 0", "outage lost", loses="a")


def case_daemon_stays(s):
    s.node("a")
    s.node("b")
    s.app(AGENT, 2)
    s.service("agent", 2)
    return Change(LOSE, f"pods {AGENT}: 2/2 +0 -0 1/2, fewest Service/agent: 1", loses="a")


def case_volume_is_on_the_node(s):
    s.local_volume("a")
    s.claim()
    s.app(WEB, 1, pod=f"{HASTY}, {USES_CLAIM}")
    s.node("b")
    return Change(LOSE, f"pods {WEB}: 1/1 +1 -1 0/1, pending {WEB}: 1", "pending", loses="a")


def case_zone(s):
    for node, zone in ("ax", "bx", "cy"):
        s.node(node, zone=zone)
    s.web(3, pod=f"{HASTY}, {APART}")
    s.node("d", zone="y")
    return Change("lose --zone $NS-x", f"pods {WEB}: 3/3 +2 -2 2/3, pending {WEB}: 1, nodes {WEB}: d, fewest Service/web: 1",
                  "pending", "anti-affinity", "a b")


def case_zone_still_counts_for_spread(s):
    s.node("a")
    s.node("b", zone="y")
    s.web(2, pod=f"{HASTY}, {SPREAD}")
    return Change("lose --zone $NS-x", f"pods {WEB}: 2/2 +1 -1 1/2, pending {WEB}: 1", "pending", "topology spread", "a")


def large_and_small(s):
    """Really losing a node cannot be undone, so each node has a scenario of its own."""
    s.node("a", cpu=1)
    s.app("Deployment/small", 1, pod=HASTY, container=cpu(1))
    s.node("b")
    s.app("Deployment/large", 1, pod=HASTY, container=cpu(3))


def case_each_small_node(s):
    large_and_small(s)
    return Change("lose --each", "pods Deployment/small: 1/1 +1 -1 1/1, nodes Deployment/small: b", loses="a")


def case_each_large_node(s):
    large_and_small(s)
    return Change("lose --each", "pods Deployment/large: 1/1 +1 -1 0/1, pending Deployment/large: 1", "pending", loses="b")
