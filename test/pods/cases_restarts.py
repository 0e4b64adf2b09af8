"""Restart policies and rules of single containers."""
from cases_flags import kubelet_with
from space import alone, container, equal

SHARED = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}


def rule(action, operator, *values):
    return {"action": action, "exitCodes": {"operator": operator, "values": list(values)}}


def exits(name, first, later, policy, *rules):
    return container(f"mkdir /v/{name} && exit {first}; exit {later}", name, restartPolicy=policy,
                     restartPolicyRules=rules, **SHARED)


def counts(status):
    return {one["name"]: one["restartCount"] for one in status.get("initContainerStatuses", []) + status["containerStatuses"]}


def case_container_policies(s):
    s.pod("never", exits("in", 42, 1, "Never", rule("Restart", "In", 41, 42)), exits("failure", 1, 0, "OnFailure"),
          exits("not-in", 0, 3, "Never", rule("Restart", "NotIn", 3)), restartPolicy="Never", volumes=[{"name": "v"}],
          initContainers=[exits("init", 5, 0, "Never", rule("Restart", "In", 5))])
    s.pod("always", container("true", restartPolicy="Never"))
    s.pod("init", container("true"), initContainers=[container("false", "init", restartPolicy="Never")])
    equal(counts(s.wait_phase("never", "Failed")), {"init": 1, "in": 1, "failure": 1, "not-in": 1})
    equal(counts(s.wait_phase("always", "Succeeded")), {"c": 0})
    equal(counts(s.wait_phase("init", "Failed")), {"init": 0, "c": 0})


@alone
def case_restart_all(s):
    """The sandbox and the volumes stay. A restart of the kubelet does not repeat it."""
    watcher = container("until rm /v/again; do sleep 0.2; done 2>&-; exit 88", "watcher", restartPolicy="Always",
                        restartPolicyRules=[rule("RestartAllContainers", "In", 88)], **SHARED)
    main = container("echo main >>/v/log; until [ -e /v/end ]; do sleep 0.2; done; cat /v/log", **SHARED,
                     lifecycle={"preStop": {"exec": {"command": ["sh", "-c", "echo hook >>/v/log"]}}})
    with kubelet_with(s, "--feature-gates=RestartAllContainersOnContainerExits=false"):
        s.wait(lambda: "RestartAll" not in str(s.node_status), "the node's features")
        s.pod("p", main, container("true", "done"), initContainers=[container("echo init >>/v/log", "init", **SHARED), watcher],
              restartPolicy="Never", volumes=[{"name": "v"}], terminationGracePeriodSeconds=3,
              nodeSelector={"kubernetes.io/hostname": s.cluster.nodes[0]})
        s.wait_event("p", "FailedScheduling", "1 node(s) didn't match Pod's required features")
    s.wait(lambda: s.container_status("p").get("ready") and "terminated" in s.container_status("p", "done")["state"], "the start")
    address = s.status("p")["podIP"]
    s.exec("p", "touch /v/again", check=False)
    s.wait(lambda: set(counts(s.status("p")).values()) == {1} and s.container_status("p")["ready"], "the restart")
    equal((s.status("p")["podIP"], s.condition("p", "AllContainersRestarting")["status"]), (address, "False"))
    equal(s.container_status("p", "watcher")["lastState"]["terminated"]["reason"], "RestartingAllContainers")
    # A restart counts from the container's creation, and a start that is cut short may count as another one.
    s.wait(lambda: "terminated" in s.container_status("p", "done")["state"], "the second run of done")
    s.cluster.restart("kubelet")
    s.cluster.on_node(f"cd /var/lib/kubelet/pods/{s.get('pods/p')['metadata']['uid']}/volumes/*empty-dir/v; touch end")
    equal(set(counts(s.wait_phase("p", "Succeeded")).values()), {1})
    equal(s.logs("p").split(), ["init", "main", "init", "main"])
