"""Refusals of the change itself, and of the pods that controllers then ask for."""
from world import AGENT, APPLY, CLAIMS, DB, WEB, Change, cpu, rolling


def case_quota_of_pods(s):
    s.web(2)
    s.quota("pods: '3'", "pods: '2'")
    s.edit(WEB, "spec: {replicas: 5}")
    return Change(APPLY, f"pods {WEB}: 2/2 +1 -0 3/3, refused {WEB}: quota", "refused", "used: pods=3, limited: pods=3")


def case_quota_blocks_the_surge(s):
    s.web(2, container=cpu(1))
    s.quota("requests.cpu: '2'", "requests.cpu: '2'")
    s.edit_pods(WEB, container=cpu(1))
    return Change(APPLY, f"refused {WEB}: quota, fewest Service/web: none", "refused", "limited: requests.cpu=2")


def case_quota_is_freed_on_the_way(s):
    """In Kubernetes each refusal doubles the ReplicaSet's back-off, so a longer rollout can pause for minutes."""
    s.web(2, rolling(1, 1))
    s.quota("pods: '2'", "pods: '2'")
    s.edit_pods(WEB)
    return Change(APPLY, f"pods {WEB}: 2/2 +2 -2 2/2, fewest Service/web: 1")


def case_quota_of_secrets(s):
    s.make("Secret/first")
    s.quota("secrets: '2'", "secrets: '1'")
    s.edit("Secret/second")
    s.edit("Secret/third")
    return Change(APPLY, "created Secret/second: 1, refused Secret/third: quota", "refused", "limited: secrets=2")


def case_quota_of_storage(s):
    s.storage_class()
    s.app(DB, 1, CLAIMS)
    s.quota("requests.storage: 2Gi", "requests.storage: 1Gi")
    s.edit(DB, "spec: {replicas: 3}")
    return Change(APPLY, f"pods {DB}: 1/1 +1 -0 2/2, refused {DB}: quota", "refused", "limited: requests.storage=2Gi")


def case_limit_range_refuses(s):
    s.web(1)
    s.make("LimitRange/limits", "spec: {limits: [{type: Container, max: {cpu: '1'}}]}")
    s.edit_pods(WEB, container="resources: {limits: {cpu: '2'}}")
    return Change(APPLY, f"refused {WEB}: limitRange", "refused", "maximum cpu usage per Container is 1, but limit is 2")


def case_limit_range_defaults_do_not_fit(s):
    s.web(1)
    s.make("LimitRange/limits", "spec: {limits: [{type: Container, defaultRequest: {cpu: '3'}}]}")
    s.edit(WEB, "spec: {replicas: 3}")
    return Change(APPLY, f"pods {WEB}: 1/1 +2 -0 2/3, pending {WEB}: 1", "pending", "Insufficient cpu")


def enforce(s, level):
    s.patch("Namespace/", f"metadata: {{labels: {{pod-security.kubernetes.io/enforce: {level}}}}}")


def case_pod_security_refuses_a_daemon(s):
    enforce(s, "baseline")
    s.app(AGENT, 1)
    s.edit_pods(AGENT, "hostPID: true")
    return Change(APPLY, f"pods {AGENT}: 1/1 +0 -1 0/0, refused {AGENT}: podSecurity", "refused", "hostPID=true")


def case_pod_security_tightened_earlier(s):
    s.web(2, "strategy: {type: Recreate}")
    enforce(s, "restricted")
    s.edit_pods(WEB)
    return Change(APPLY, f"pods {WEB}: 2/2 +0 -2 0/0, refused {WEB}: podSecurity", "refused outage", "runAsNonRoot != true")


def policy(s, resource, expression):
    s.make("ConfigMap/rules", "data: {replicas: '3', image: 'app:1'}")
    s.make("ValidatingAdmissionPolicy/rules", "spec: {paramKind: {apiVersion: v1, kind: ConfigMap}}",
           f"spec: {{validations: [{{expression: '{expression}', message: against the rules}}]}}",
           "spec: {matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}, resourceRules: "
           f"[{{apiGroups: ['*'], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [{resource}]}}]}}}}")
    s.make("ValidatingAdmissionPolicyBinding/rules", "spec: {policyName: $NS-rules, validationActions: [Deny], "
           "paramRef: {name: rules, parameterNotFoundAction: Deny}}")


def case_policy_refuses_the_change(s):
    s.web(1)
    policy(s, "deployments", "object.spec.replicas <= int(params.data.replicas)")
    s.edit(WEB, "spec: {replicas: 4}")
    return Change(APPLY, f"refused {WEB}: policy", "refused", "against the rules")


def case_policy_refuses_pods(s):
    s.web(1)
    policy(s, "pods", "object.spec.containers.all(c, c.image == params.data.image)")
    s.edit_pods(WEB)
    return Change(APPLY, f"request {WEB}: configured, refused {WEB}: policy", "refused", "against the rules")


def case_missing_service_account(s):
    s.web(1)
    s.edit_pods(WEB, "serviceAccountName: robot")
    return Change(APPLY, f"refused {WEB}: other", "refused", 'serviceaccount "robot" not found')


def case_immutable_selector(s):
    s.web(1)
    s.edit(WEB, "spec: {selector: {matchLabels: {tier: front}}, template: {metadata: {labels: {tier: front}}}}")
    s.edit("Service/web", "spec: {selector: {tier: front}}")
    return Change(APPLY, f"refused {WEB}: invalid, endpoints Service/web: 1 to 0", "refused outage", "field is immutable")


def case_immutable_job_and_settings(s):
    s.app("Job/work", 1)
    s.make("ConfigMap/settings", "immutable: true, data: {a: b}")
    s.edit_pods("Job/work")
    s.edit("ConfigMap/settings", "data: {a: c}")
    return Change(APPLY, "refused Job/work: invalid, refused ConfigMap/settings: invalid", "refused", "field is immutable")


def case_node_port_is_taken(s):
    body = "spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}"
    s.make("Service/first", body)
    s.edit("Service/second", body)
    return Change(APPLY, "refused Service/second: invalid", "refused", "provided port is already allocated")
