"""Disruption budgets and evictions."""

BUDGET = "PodDisruptionBudget/b"


def budget(s, spec):
    s.make(BUDGET, f"spec: {{selector: {{matchLabels: {{app: web}}}}, {spec}}}")
    s.wait(BUDGET, "status: {conditions: [{type: DisruptionAllowed}]}")


def owned_pods(s, owner, n):
    for i in range(n):
        s.pod(f"p{i}", meta=f"ownerReferences: [{s.owner(owner, 'controller: true')}]")
    s.running(n)


def case_budget_min_available(s):
    s.pod("one")
    s.pod("two")
    s.running(2)
    budget(s, "minAvailable: 1")
    s.look("one may go")
    s.evict("Pod/one")
    s.gone("Pod/one")
    s.status(BUDGET, "expectedPods: 1")
    s.evict("Pod/two")
    s.look("the other one may not")


def case_budget_max_unavailable(s):
    s.status(s.workload("Deployment/web", "replicas: 3"), "availableReplicas: 3")
    budget(s, "maxUnavailable: 34%")
    s.look("two may go")
    s.scale("Deployment/web", 2)
    s.some("Pod", 2)
    s.look("one may go")


def case_budget_of_several_controllers(s):
    s.workload("StatefulSet/web", "replicas: 2")
    s.workload("ReplicationController/old", "selector: {app: web, old: x}, template: {metadata: {labels: {app: web, old: x}}}")
    s.running(3)
    budget(s, "minAvailable: 50%")
    s.look("added up")


def case_budget_of_a_custom_resource(s):
    owned_pods(s, s.make("Herd/h", "spec: {replicas: 3}"), 2)
    budget(s, "maxUnavailable: 2")
    s.look("its scale counts")


def case_budget_of_a_controller_without_scale(s):
    s.status(s.workload("Job/web"), "ready: 1")
    budget(s, "maxUnavailable: 1")
    s.look("failed")


def case_budget_of_unmanaged_pods(s):
    s.pod("bare")
    s.running(1)
    budget(s, "maxUnavailable: 1")
    s.look("none is expected")


def case_budget_without_pods(s):
    budget(s, "minAvailable: 1")
    s.look("no pods")


def case_budget_without_limits(s):
    s.pod("one")
    s.running(1)
    budget(s, "")
    s.look("neither field")


def case_budget_follows_labels(s):
    s.pod("one")
    s.pod("two")
    s.running(2)
    budget(s, "minAvailable: 1")
    s.patch("Pod/two", "metadata: {labels: {app: other}}")
    s.patch("Pod/one", "metadata: {annotations: {look: again}}")
    s.status(BUDGET, "expectedPods: 1")
    s.look("one is left")


def case_budget_unhealthy_pod_eviction_policy(s):
    s.pod("one", image="unready:1")
    s.running(1)
    budget(s, "minAvailable: 1")
    s.evict("Pod/one")
    s.look("IfHealthyBudget")
    s.patch(BUDGET, "spec: {unhealthyPodEvictionPolicy: AlwaysAllow}")
    s.status(BUDGET, "expectedPods: 1")
    s.evict("Pod/one")
    s.gone("Pod/one")
    s.look("AlwaysAllow")


def case_budget_twice_for_one_pod(s):
    s.pod("one")
    s.running(1)
    budget(s, "minAvailable: 0")
    s.status(s.make("PodDisruptionBudget/second", "spec: {selector: {}, minAvailable: 0}"), "expectedPods: 1")
    s.evict("Pod/one")
    s.look("refused")


def case_disruption_condition_expires(s):
    s.status(s.pod("one"), "phase: Running")
    s.patch("Pod/one", "status: {conditions: [{type: DisruptionTarget, status: 'True', reason: EvictionByEvictionAPI, "
                       "lastTransitionTime: '2020-01-01T00:00:00Z'}]}", "status", "strategic-merge")
    s.condition("Pod/one", "DisruptionTarget", "False")
    s.look("the pod was not deleted after all")
