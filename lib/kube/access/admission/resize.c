/* PodResizeValidator: refuses a resize that the pod's node could never apply. */
#include "kube/access/admission/admission_int.h"
#include "kube/object/pod/amounts.h"

/* Clients tell the two refusals apart by this cause. */
static void add_cause(struct kube_admission *a, const char *reason)
{
    struct kube_status *s = a->status;

    s->causes = arena_calloc(&s->arena, 1, sizeof *s->causes);
    if (s->causes != NULL) {
        s->causes[0].reason = reason;
        s->n_causes = 1;
    }
}

/* `scale` is that of the numbers in the message. */
static void append_excess(struct buf *to,
                          const struct kube_amounts *requests,
                          const struct kube_amounts *allocatable,
                          const char *name,
                          int scale)
{
    const struct kube_amount *wanted = kube_amounts_find(requests, view_str(name));
    const struct kube_amount *found = kube_amounts_find(allocatable, view_str(name));
    const struct kube_quantity most = found != NULL ? found->value : (struct kube_quantity){0};

    if (wanted != NULL && kube_quantity_compare(&wanted->value, &most) > 0) {
        buf_printf(to, "%s%s, requested: %lld, allocatable: %lld", to->len > 0 ? "; " : "", name,
                   (long long)kube_quantity_scaled(&wanted->value, scale),
                   (long long)kube_quantity_scaled(&most, scale));
    }
}

static void check_capacity(struct kube_admission *a, yyjson_mut_val *node)
{
    const struct kube_amounts requests = kube_amounts_of_pod(a->arena, a->object, "requests", true);
    const struct kube_amounts allocatable =
        kube_amounts_read(a->arena, kube_json_get(kube_json_get(node, "status"), "allocatable"));
    BUF(excess);

    append_excess(&excess, &requests, &allocatable, "cpu", -3);
    append_excess(&excess, &requests, &allocatable, "memory", 0);
    if (requests.failed || allocatable.failed || excess.failed) {
        a->err = KVS_E_NOMEM;
    } else if (excess.len > 0) {
        admit_forbid_stale(a, "node didn't have enough allocatable resources: %.*s",
                           PRINT_VIEW(buf_view(&excess)));
        add_cause(a, "NodeCapacity");
    }
}

void admit_resize_fits(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    struct kvs_view name = kube_json_get_str(spec, "nodeName");
    yyjson_mut_val *node;
    yyjson_mut_val *system;

    if (a->route->sub != KUBE_SUB_RESIZE || name.len == 0 || kube_gates_minor(a->gates) < 36 ||
        kube_json_equal(spec, kube_json_get(a->old, "spec"))) {
        return;
    }
    node = admit_find(a, KUBE_RES_NODE, view_str(""), name);
    system =
        kube_json_get(kube_json_get(kube_json_get(node, "metadata"), "labels"), "kubernetes.io/os");
    if (node == NULL) {
        if (a->err == 0) {
            admit_forbid_stale(a, "node \"%s\" not found", admit_text(a, name));
        }
    } else if (system != NULL && !yyjson_mut_equals_str(system, "linux")) {
        admit_forbid(a, "pod resize is only supported on linux nodes, node \"%s\" is \"%s\"",
                     admit_text(a, name), admit_text(a, kube_json_str(system)));
        add_cause(a, "UnsupportedPlatform");
    } else {
        check_capacity(a, node);
    }
}
