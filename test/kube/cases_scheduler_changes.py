"""What 1.37 changes in the scheduler without a gate."""
from next_release import upgraded
from resource_claims import DRIVER, FULL, PODS, cel, exactly, plain, same

WITH_PORT = [{"name": "c", "image": "i", "ports": [{"containerPort": 80, "hostPort": 80}]}]


def case_scheduler_messages_of_137(server):
    with upgraded(server) as c:
        c.slice("p", plain(1))
        c.pod("low", containers=WITH_PORT, nodeName="n1")
        c.pod("high", containers=WITH_PORT, nodeSelector={"rack": "n1"}, priorityClassName="system-node-critical")
        c.schedule()
        assert c.event("high", "FailedScheduling").endswith(
            ". preemption: found a potential placement for pod on node n1, preempting 1 victims")
        assert f"#0 on device {DRIVER}/p/d0: CEL runtime error: no such key: typo. consider using" in c.ask(
            "typo", exactly(selectors=cel("A.typo")))


def case_scheduler_fixes_of_137(server):
    with upgraded(server) as c:
        c.slice("p", [{**device, "allowMultipleAllocations": True, "capacity": {"lanes": {"value": "1"}}} for device in plain(2)])
        c.pod("gated", containers=WITH_PORT, schedulingGates=[{"name": "later"}], priorityClassName="system-node-critical")
        c.must("PATCH", f"{PODS}/gated/status", {"status": {"nominatedNodeName": "n1"}})
        c.pod("low", containers=WITH_PORT, nodeSelector={"rack": "n1"})
        c.schedule()
        assert "free ports" in c.outcome("low")
        same(c.ask("one"), "r=d0")
        same(c.ask("all", exactly(allocationMode="All")), FULL)
