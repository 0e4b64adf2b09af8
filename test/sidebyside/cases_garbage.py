"""The garbage collector, and the end of a namespace."""

BLOCKS = "blockOwnerDeletion: true"
HOLD = "finalizers: [example.com/hold]"


def owned(s, ref, *owners, meta=""):
    return s.make(ref, f"metadata: {{ownerReferences: [{', '.join(owners)}], {meta}}}")


def release(s, ref):
    s.patch(ref, "metadata: {finalizers: null}")


def case_garbage_background(s):
    s.status(s.workload("Deployment/web"), "availableReplicas: 1")
    s.delete("Deployment/web")
    s.some("Pod", 0)
    s.look("all has gone")


def case_garbage_foreground(s):
    s.status(s.workload("Deployment/web"), "availableReplicas: 1")
    s.hold_pods()
    s.delete("Deployment/web", "Foreground")
    s.some("Pod", 1, "metadata: {deletionGracePeriodSeconds: 30}")
    s.look("the owners wait")
    s.hold_pods(False)
    s.gone("Deployment/web")
    s.look("all has gone")


def case_garbage_foreground_with_dependents_that_do_not_block(s):
    owner = s.make("ConfigMap/owner")
    blocking = owned(s, "ConfigMap/blocking", s.owner(owner, BLOCKS), meta=HOLD)
    free = owned(s, "ConfigMap/free", s.owner(owner))
    owned(s, "ConfigMap/held", s.owner(owner), meta=HOLD)
    s.look("created")
    s.delete(owner, "Foreground")
    s.gone(free)
    s.look("all are deleted at once")
    release(s, blocking)
    s.gone(owner)
    s.look("the owner waited for one")


def case_garbage_orphan(s):
    owner = s.make("ConfigMap/owner")
    owned(s, "Secret/dependent", s.owner(owner))
    owned(s, "Herd/dependent", s.owner(owner))
    s.look("created")
    s.delete(owner, "Orphan")
    s.gone(owner)
    s.look("orphaned")


def case_garbage_two_owners(s):
    first, second = s.make("ConfigMap/first"), s.make("Secret/second")
    dependent = owned(s, "ConfigMap/dependent", s.owner(first), s.owner(second))
    s.delete(first)
    s.look("one is left")
    s.delete(second)
    s.gone(dependent)
    s.look("none is")


def case_garbage_owner_of_another_uid(s):
    s.make("ConfigMap/owner")
    s.gone(owned(s, "ConfigMap/dependent", "{apiVersion: v1, kind: ConfigMap, name: owner, uid: other}"))
    s.look("collected")


def case_garbage_owner_of_an_unknown_kind(s):
    owned(s, "ConfigMap/dependent", "{apiVersion: unknown.example.com/v1, kind: Thing, name: t, uid: u}")
    s.look("kept")


def case_garbage_custom_owner(s):
    herd = s.make("Herd/owner")
    below = owned(s, "Herd/below", s.owner(herd))
    last = owned(s, "ConfigMap/last", s.owner(below))
    s.delete(herd)
    s.gone(last)
    s.look("collected")


def case_garbage_cluster_owner(s):
    role = s.make("ClusterRole/owner")
    dependent = owned(s, "ConfigMap/dependent", s.owner(role))
    s.delete(role)
    s.gone(dependent)
    s.look("collected")


def case_garbage_namespaced_owner_of_a_cluster_object(s):
    owner = s.make("ConfigMap/owner")
    owned(s, "ClusterRole/dependent", s.owner(owner))
    s.delete(owner)
    s.event("OwnerRefInvalidNamespace")
    s.look("kept")


def case_garbage_circle(s):
    one = s.make("ConfigMap/one")
    two = owned(s, "ConfigMap/two", s.owner(one, BLOCKS))
    s.patch(one, f"metadata: {{ownerReferences: [{s.owner(two, BLOCKS)}]}}")
    s.look("they own each other")
    s.delete(one, "Foreground")
    s.gone(one, two)
    s.look("both have gone")


def case_namespace_deletion(s):
    s.make("Secret/s")
    s.make("Herd/h")
    held = s.make("ConfigMap/held", f"metadata: {{{HOLD}}}")
    s.delete("Namespace/")
    s.condition("Namespace/", "NamespaceFinalizersRemaining")
    s.attempt("ConfigMap/late")
    s.look("a finalizer holds it")
    release(s, held)
    s.gone("Namespace/")
    s.look("gone")


def case_namespace_defaults_are_restored(s):
    for ref in ("ServiceAccount/default", "ConfigMap/kube-root-ca.crt"):
        s.delete(ref)
        s.wait(ref)
    s.look("restored")


def case_token_secret_goes_with_its_account(s):
    account = s.make("ServiceAccount/robot")
    secret = s.make("Secret/token", "type: kubernetes.io/service-account-token, "
                                    "metadata: {annotations: {kubernetes.io/service-account.name: robot}}")
    s.until("the token", lambda: "token" in s.wait(secret).get("data", {}))
    s.look("filled")
    s.delete(account)
    s.gone(secret)
    s.look("deleted")


def case_cluster_role_aggregation(s):
    rule = "rules: [{apiGroups: [''], resources: [%s], verbs: [get]}]"
    whole = s.make("ClusterRole/whole", "aggregationRule: {clusterRoleSelectors: [{matchLabels: {part-of: $NS}}]}")
    for name in ("pods", "secrets"):
        s.make(f"ClusterRole/{name}", "metadata: {labels: {part-of: $NS}}", rule % name)
    s.wait(whole, "rules: [{resources: [pods]}, {resources: [secrets]}]")
    s.look("both")
    s.delete("ClusterRole/pods")
    s.look("one")
