"""Resource quotas and limit ranges."""

QUOTA = "ResourceQuota/q"


def quota(s, hard, more=""):
    s.make(QUOTA, f"spec: {{hard: {{{hard}}}, {more}}}")
    s.until("the first count", lambda: s.wait(QUOTA)["status"].get("used"))
    s.look("counted")  # by then admission knows the quota, too


def try_pod(s, name, resources=""):
    s.attempt(f"Pod/{name}", f"spec: {s.pod_spec(container=f'resources: {{{resources}}}')}")


def case_quota_of_compute_resources(s):
    quota(s, "requests.cpu: '1', limits.memory: 1Gi, pods: '5'")
    try_pod(s, "fits", "requests: {cpu: 600m}, limits: {memory: 256Mi}")
    try_pod(s, "too-much", "requests: {cpu: 600m}, limits: {memory: 1Gi}")
    try_pod(s, "silent")
    s.running(1)
    s.look("one fits")
    s.report("Pod/fits", exit_code=0)
    s.status(QUOTA, "used: {pods: '0'}")
    s.look("a finished pod uses nothing")


def case_quota_counts_what_exists(s):
    s.make("Secret/one")
    s.make("Secret/two")
    quota(s, "secrets: '1'")
    s.status(QUOTA, "used: {secrets: '2'}")
    s.attempt("Secret/three")
    s.look("above the limit")
    s.delete("Secret/one")
    s.patch(QUOTA, "spec: {hard: {secrets: '3', count/configmaps: '3'}}")
    s.status(QUOTA, "used: {secrets: '1', count/configmaps: '1'}")
    s.look("raised")


def case_quota_of_custom_resources(s):
    quota(s, "count/herds.example.com: '1'")
    s.attempt("Herd/one")
    s.attempt("Herd/two")
    s.look("one fits")
    s.delete("Herd/one")
    s.status(QUOTA, "used: {count/herds.example.com: '0'}")
    s.look("given back")


def case_quota_of_services(s):
    quota(s, "services: '5', services.nodeports: '2', services.loadbalancers: '0'")
    s.attempt("Service/ports", "spec: {type: NodePort, ports: [{name: a, port: 1}, {name: b, port: 2}]}")
    s.attempt("Service/balancer", "spec: {type: LoadBalancer, ports: [{port: 1}]}")
    s.look("node ports")
    s.patch("Service/ports", "spec: {type: ClusterIP}")
    s.status(QUOTA, "used: {services.nodeports: '0'}")
    s.look("given back")


def case_quota_of_storage(s):
    quota(s, "requests.storage: 5Gi, gold.storageclass.storage.k8s.io/requests.storage: 1Gi, persistentvolumeclaims: '3'")
    for name, size in (("''", "2Gi"), ("gold", "2Gi")):
        s.attempt(f"PersistentVolumeClaim/c{len(name)}", f"spec: {{storageClassName: {name}, accessModes: [ReadWriteOnce], "
                                                         f"resources: {{requests: {{storage: {size}}}}}}}")
    s.event("FailedBinding")
    s.look("one fits")


def case_quota_scopes(s):
    s.pod("best-effort")
    s.pod("limited", "activeDeadlineSeconds: 3600", container="resources: {requests: {cpu: 100m}}")
    s.running(2)
    for scope in ("BestEffort", "NotBestEffort", "Terminating", "NotTerminating"):
        s.status(s.make(f"ResourceQuota/{scope.lower()}", f"spec: {{hard: {{pods: '5'}}, scopes: [{scope}]}}"), "used: {pods: '1'}")
    s.look("one pod each")


def case_quota_scope_selector(s):
    s.make("PriorityClass/high", "value: 10")
    s.pod("plain")
    s.pod("high", "priorityClassName: $NS-high")
    s.running(2)
    quota(s, "pods: '5'", "scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [$NS-high]}]}")


def case_quota_counts_init_containers_and_extended_resources(s):
    size = "resources: {requests: {cpu: %s}, limits: {example.com/gpu: '1'}}"
    s.pod("p", f"schedulerName: none, initContainers: [{{name: side, image: 'i:1', restartPolicy: Always, {size % '100m'}}}, "
               f"{{name: once, image: 'i:1', {size % '500m'}}}]", container=size % "200m")
    quota(s, "cpu: '1', requests.example.com/gpu: '4'")


def case_limit_range(s):
    s.make("LimitRange/l", "spec: {limits: [{type: Container, default: {cpu: 500m}, defaultRequest: {cpu: 200m}, max: {cpu: '1'}, "
                           "min: {cpu: 100m}, maxLimitRequestRatio: {cpu: '3'}}]}")
    s.look("created")
    s.workload("ReplicaSet/web")
    try_pod(s, "large", "limits: {cpu: '2'}")
    try_pod(s, "small", "limits: {cpu: 50m}")
    try_pod(s, "uneven", "requests: {cpu: 100m}, limits: {cpu: '1'}")
    s.running(1)
    s.look("defaults and refusals")
