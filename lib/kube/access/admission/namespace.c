/* NamespaceLifecycle: nothing is created where there is no namespace, or none for long; the
 * namespaces that a cluster cannot do without stay. */
#include "base/attr.h"
#include "kube/access/admission/admission_int.h"

static void namespace_is_missing(struct kube_admission *a, struct kvs_view namespace)
{
    const struct kube_resource *namespaces =
        kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces"));

    kube_status_not_found(a->status, namespaces, namespace);
    a->stale = true;
    a->err = KVS_E_INVALID;
}

/* Controllers know by the cause that trying again is useless. */
static void namespace_is_ending(struct kube_admission *a, struct kvs_view namespace)
{
    const char *name = admit_text(a, namespace);
    struct kube_cause *cause = arena_calloc(a->arena, 1, sizeof *cause);
    struct buf message;

    buf_init(&message);
    buf_printf(&message, "namespace %s is being terminated", name);
    if (cause == NULL || message.failed ||
        arena_copy(a->arena, buf_view(&message), &cause->message) != 0) {
        a->edit.failed = true;
    } else {
        admit_forbid(
            a, "unable to create new content in namespace %s because it is being terminated", name);
        cause->reason = "NamespaceTerminating";
        cause->field = view_str("metadata.namespace");
        a->status->causes = cause;
        a->status->n_causes = 1;
    }
    buf_fini(&message);
}

static void namespace_keep(struct kube_admission *a)
{
    static const char *const kept[] = {"default", "kube-system", "kube-public"};

    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        if (view_equal_str(a->route->name, kept[i])) {
            admit_forbid(a, "this namespace may not be deleted");
            return;
        }
    }
}

void admit_namespace(struct kube_admission *a)
{
    struct kvs_view namespace = a->route->namespace;
    const struct kube_item *found;
    struct kvs_view phase;

    if (a->operation == KUBE_OPERATION_DELETE && admit_is(a, KUBE_RES_NAMESPACE)) {
        namespace_keep(a);
    }
    if (a->operation != KUBE_OPERATION_CREATE || namespace.len == 0) {
        return;
    }
    found = admit_get(a, KUBE_RES_NAMESPACE, view_str(""), namespace);
    if (found == NULL) {
        namespace_is_missing(a, namespace);
    } else if (kube_item_field(found, view_str("status.phase"), &phase) &&
               view_equal_str(phase, "Terminating")) {
        namespace_is_ending(a, namespace);
    }
}

yyjson_mut_val *admit_own_namespace(struct kube_admission *a)
{
    yyjson_mut_val *found = admit_find(a, KUBE_RES_NAMESPACE, view_str(""), a->route->namespace);

    if (found == NULL && !a->edit.failed) {
        namespace_is_missing(a, a->route->namespace);
    }
    return found;
}

/* NamespaceExists. Deletions pass, so that objects of a lost namespace can be removed. */
void admit_namespace_exists(struct kube_admission *a)
{
    if (a->operation != KUBE_OPERATION_DELETE && a->route->namespace.len > 0) {
        (void)admit_own_namespace(a);
    }
}
