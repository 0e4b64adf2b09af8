"""Drains. Pods that are made before Node/b run on Node/a."""
from world import AGENT, CLAIMS, DB, WEB, Change, cpu

DRAIN = "drain $NS-a"


def case_without_a_budget(s):
    s.web(2, pod="volumes: [{name: scratch, emptyDir: {}}]")
    s.node("b")
    s.app(AGENT, 2)
    return Change(DRAIN, f"pods {WEB}: 2/2 +2 -2 2/2, evicted {WEB}: 2, nodes {WEB}: b b, fewest Service/web: 0", "outage")


def case_budget_paces(s):
    s.web(3)
    s.budget("web", "maxUnavailable: 1", 3)
    s.node("b")
    return Change(DRAIN, f"pods {WEB}: 3/3 +3 -3 3/3, fewest Service/web: 2")


def case_budget_blocks(s):
    s.web(2)
    s.app("Deployment/other", 1)
    s.budget("web", "minAvailable: 100%", 2)
    s.node("b")
    return Change(DRAIN, "blocks PodDisruptionBudget/web: 2, pods Deployment/other: 1/1 +1 -1 1/1", "budget")


def case_budget_blocks_when_room_runs_out(s):
    s.web(3, container=cpu(1))
    s.budget("web", "minAvailable: 2", 3)
    s.node("b", cpu=1)
    return Change(DRAIN, f"pods {WEB}: 3/3 +2 -2 2/3, pending {WEB}: 1, blocks PodDisruptionBudget/web: 1, fewest Service/web: 2",
                  "budget pending", "Insufficient cpu")


def case_local_volume(s):
    s.local_volume("a")
    s.app(DB, 1, CLAIMS)
    s.node("b")
    return Change(DRAIN, f"pods {DB}: 1/1 +1 -1 0/1, pending {DB}: 1", "pending")


def case_network_volume(s):
    s.storage_class()
    s.app(DB, 1, CLAIMS)
    s.node("b")
    return Change(DRAIN, f"pods {DB}: 1/1 +1 -1 1/1, nodes {DB}: b")


def case_bare_pod_and_job(s):
    s.condition(s.pod("bare"), "Ready")
    s.app("Job/work", 1)
    s.node("b")
    return Change(DRAIN, "evicted Pod/bare: 1, pods Job/work: 1/1 +1 -1 1/1, nodes Job/work: b", "lost")


def case_two_nodes(s):
    s.node("a")
    s.node("b")
    s.app(WEB, 2, container=cpu(3))
    s.node("c")
    return Change(f"{DRAIN} $NS-b", f"pods {WEB}: 2/2 +2 -2 1/2, pending {WEB}: 1, nodes {WEB}: c", "pending")
