/* A pod of a stateful set: its name, what follows from that, and its own claims of storage. */
#include "kube/control/controllers/workloads/statefulset_int.h"

#include <string.h>

#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define NAME_LABEL  "statefulset.kubernetes.io/pod-name"
#define INDEX_LABEL "apps.kubernetes.io/pod-index"

int64_t statefulset_ordinal(yyjson_mut_val *object, struct kvs_view pod_name)
{
    struct kvs_view name = kube_meta_name(object);
    const char *at = pod_name.data;
    int64_t ordinal = 0;

    if (pod_name.len < name.len + 2 || pod_name.len > name.len + 11 ||
        memcmp(at, name.data, name.len) != 0 || at[name.len] != '-') {
        return -1;
    }
    for (size_t i = name.len + 1; i < pod_name.len; i++) {
        if (at[i] < '0' || at[i] > '9') {
            return -1;
        }
        ordinal = ordinal * 10 + (at[i] - '0');
    }
    return ordinal;
}

static struct kvs_view pod_name(struct statefulset *set, int64_t ordinal)
{
    return sync_print(set->s, "%.*s-%lld", PRINT_VIEW(kube_meta_name(set->object)),
                      (long long)ordinal);
}

/* The verb with which an event begins. */
static const char *event_verb(struct control_sync *s, const char *verb)
{
    bool is_capital = kube_gates_minor(controllers_config(s)->gates) >= 35;

    return is_capital ? sync_print(s, "%c%s", verb[0] - 'a' + 'A', verb + 1).data : verb;
}

static struct kvs_view
pod_event(struct statefulset *set, const char *verb, struct kvs_view name, const char *how)
{
    return sync_print(set->s, "%s Pod %.*s in StatefulSet %.*s %s", event_verb(set->s, verb),
                      PRINT_VIEW(name), PRINT_VIEW(kube_meta_name(set->object)), how);
}

/* --- claims ----------------------------------------------------------------------------------- */

struct kvs_view
statefulset_claim_name(struct statefulset *set, yyjson_mut_val *template, int64_t ordinal)
{
    return sync_print(set->s, "%.*s-%.*s", PRINT_VIEW(kube_meta_name(template)),
                      PRINT_VIEW(pod_name(set, ordinal)));
}

int64_t statefulset_claim_ordinal(yyjson_mut_val *object, struct kvs_view claim_name)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(
        kube_json_get(kube_json_get(object, "spec"), "volumeClaimTemplates"));
    const char *text = claim_name.data;
    yyjson_mut_val *template;
    int64_t ordinal = -1;

    while (ordinal < 0 && (template = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct kvs_view prefix = kube_meta_name(template);

        if (claim_name.len > prefix.len && text[prefix.len] == '-' &&
            view_equal(view_make(text, prefix.len), prefix)) {
            ordinal = statefulset_ordinal(
                object, view_make(text + prefix.len + 1, claim_name.len - prefix.len - 1));
        }
    }
    return ordinal;
}

static struct control_effect *claim_create(struct statefulset *set,
                                           yyjson_mut_val *template,
                                           struct kvs_view name,
                                           int64_t ordinal)
{
    struct control_sync *s = set->s;
    yyjson_mut_val *claim = kube_json_copy(s->edit.doc, template);
    yyjson_mut_val *metadata = edit_object(&s->edit, claim, "metadata");
    yyjson_mut_val *labels = kube_json_get(kube_json_get(set->spec, "selector"), "matchLabels");
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(labels);
    struct kvs_view pod = pod_name(set, ordinal);
    struct control_effect *e;
    yyjson_mut_val *key;

    kube_json_remove(claim, "status");
    edit_text(&s->edit, metadata, "name", name);
    edit_text(&s->edit, metadata, "namespace", kube_meta_namespace(set->object));
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        edit_map(&s->edit, edit_object(&s->edit, metadata, "labels"), kube_json_str(key),
                 kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    }
    if (set->deletes_with_set) {
        edit_append(&s->edit, metadata, "ownerReferences",
                    owner_reference(s, &owner_statefulset, set->object));
    }
    e = control_create(s, "persistentvolumeclaims", kube_meta_namespace(set->object), claim);
    control_event_done(s, e, set->object, "SuccessfulCreate",
                       sync_print(s, "%s Claim %.*s Pod %.*s in StatefulSet %.*s success",
                                  event_verb(s, "create"), PRINT_VIEW(name), PRINT_VIEW(pod),
                                  PRINT_VIEW(kube_meta_name(set->object)))
                           .data);
    control_event_failed(
        s, e, set->object, "FailedCreate",
        sync_print(s, "%s Claim %.*s for Pod %.*s in StatefulSet %.*s failed error: %%M",
                   event_verb(s, "create"), PRINT_VIEW(name), PRINT_VIEW(pod),
                   PRINT_VIEW(kube_meta_name(set->object)))
            .data);
    control_subject(e, pod);
    return e;
}

static const struct kube_item *
claim_item(struct statefulset *set, yyjson_mut_val *template, int64_t ordinal)
{
    return control_item(set->s->control, "persistentvolumeclaims", kube_meta_namespace(set->object),
                        statefulset_claim_name(set, template, ordinal));
}

/* True if an earlier pod of this name owns it: the garbage collector is about to act on it. */
static bool claim_is_stale(const struct kube_item *claim, struct kvs_view pod)
{
    for (size_t i = 0; i < claim->n_owners; i++) {
        if (view_equal_str(claim->owners[i].kind, "Pod") &&
            view_equal(claim->owners[i].name, pod)) {
            return true;
        }
    }
    return false;
}

enum { CLAIM_GONE_MS = 2000 }; /* how often such a claim is looked at */

/* False if a new pod would get a claim that is about to go. */
static bool claims_are_usable(struct statefulset *set, int64_t ordinal)
{
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_json_get(set->spec, "volumeClaimTemplates"));
    struct kvs_view pod = pod_name(set, ordinal);
    yyjson_mut_val *template;

    while ((template = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        const struct kube_item *claim = claim_item(set, template, ordinal);

        if (claim == NULL) {
            continue;
        }
        if (claim_is_stale(claim, pod) || claim->is_deleting) {
            control_again(set->s, CLAIM_GONE_MS);
        }
        if (claim_is_stale(claim, pod)) {
            return false;
        }
        if (claim->is_deleting) {
            control_event(set->s, set->object, "Warning", "FailedCreate",
                          "%.*s pvc %.*s is being deleted",
                          PRINT_VIEW(pod_event(set, "create", pod, "failed error:")),
                          PRINT_VIEW(claim->name));
            return false;
        }
        statefulset_report_conflict(set, claim, NULL);
    }
    return true;
}

void statefulset_create_claims(struct statefulset *set,
                               int64_t ordinal,
                               struct control_effect **ret_effects)
{
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_json_get(set->spec, "volumeClaimTemplates"));
    yyjson_mut_val *template;

    while ((template = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (claim_item(set, template, ordinal) == NULL) {
            struct control_effect *e = claim_create(
                set, template, statefulset_claim_name(set, template, ordinal), ordinal);

            if (ret_effects != NULL) {
                *ret_effects++ = e;
            }
        }
    }
}

/* --- the pod ---------------------------------------------------------------------------------- */

/* Volumes of claims come first, and replace those of the template that are called the same. */
static void pod_put_volumes(struct statefulset *set, yyjson_mut_val *spec, int64_t ordinal)
{
    struct control_sync *s = set->s;
    yyjson_mut_val *claims = kube_json_get(set->spec, "volumeClaimTemplates");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(claims);
    yyjson_mut_val *volumes = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *item;
    yyjson_mut_val *volume;

    if (yyjson_mut_arr_size(claims) == 0) {
        return;
    }
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        volume = edit_new(&s->edit);
        edit_text(&s->edit, volume, "name", kube_meta_name(item));
        edit_text(&s->edit, edit_object(&s->edit, volume, "persistentVolumeClaim"), "claimName",
                  statefulset_claim_name(set, item, ordinal));
        (void)yyjson_mut_arr_append(volumes, volume);
    }
    iter = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        yyjson_mut_arr_iter names = yyjson_mut_arr_iter_with(claims);
        bool is_claimed = false;

        while ((volume = yyjson_mut_arr_iter_next(&names)) != NULL) {
            is_claimed =
                is_claimed || view_equal(kube_meta_name(volume), kube_json_get_str(item, "name"));
        }
        if (!is_claimed && !yyjson_mut_arr_append(volumes, kube_json_copy(s->edit.doc, item))) {
            s->edit.failed = true;
        }
    }
    edit_put(&s->edit, spec, "volumes", volumes);
}

static void pod_create(struct statefulset *set, int64_t ordinal, struct kvs_view name)
{
    struct control_sync *s = set->s;
    const struct revision *r =
        ordinal < set->first + set->partition ? set->stable : set->history.current;
    yyjson_mut_val *pod = template_pod(s, &owner_statefulset, set->object, history_template(r));
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *labels = edit_object(&s->edit, metadata, "labels");
    struct control_effect **claims = arena_calloc(s->arena, set->n_claims + 1, sizeof(void *));
    struct control_effect *e;

    if (pod == NULL || claims == NULL) {
        s->edit.failed = s->edit.failed || claims == NULL;
        return;
    }
    edit_text(&s->edit, metadata, "name", name);
    template_generate_name(s, pod, kube_meta_name(set->object));
    edit_map(&s->edit, labels, VIEW_LITERAL(NAME_LABEL), name);
    edit_map(&s->edit, labels, VIEW_LITERAL(INDEX_LABEL),
             sync_print(s, "%lld", (long long)ordinal));
    edit_map(&s->edit, labels, VIEW_LITERAL(REVISION_LABEL), r->name);
    edit_text(&s->edit, spec, "hostname", name);
    edit_text(&s->edit, spec, "subdomain", kube_json_get_str(set->spec, "serviceName"));
    pod_put_volumes(set, spec, ordinal);
    statefulset_create_claims(set, ordinal, claims);
    e = control_create(s, "pods", kube_meta_namespace(set->object), pod);
    control_subject(control_after(s, e, r->created), name);
    for (size_t i = 0; i < set->n_claims; i++) {
        (void)control_after(s, e, claims[i]);
    }
    control_event_done(s, e, set->object, "SuccessfulCreate",
                       pod_event(set, "create", name, "successful").data);
    control_event_failed(s, e, set->object, "FailedCreate",
                         pod_event(set, "create", name, "failed error: %M").data);
}

bool statefulset_create_pod(struct statefulset *set, int64_t ordinal)
{
    struct kvs_view name = pod_name(set, ordinal);

    if (!control_may_create(set->s, name)) {
        return !control_was_refused(set->s, name);
    }
    if (claims_are_usable(set, ordinal)) {
        pod_create(set, ordinal, name);
    }
    return true;
}

void statefulset_report_update(struct statefulset *set,
                               struct control_effect *e,
                               const struct kube_item *pod)
{
    control_event_done(set->s, e, set->object, "SuccessfulUpdate",
                       pod_event(set, "update", pod->name, "successful").data);
    control_event_failed(set->s, e, set->object, "FailedUpdate",
                         pod_event(set, "update", pod->name, "failed error: %M").data);
}

bool statefulset_mend_pod(struct statefulset *set, const struct pod *pod, int64_t ordinal)
{
    struct control_sync *s = set->s;
    yyjson_mut_val *patch;
    yyjson_mut_val *labels;
    struct kvs_view name;

    if (kube_item_label(pod->item, VIEW_LITERAL(NAME_LABEL), &name) &&
        view_equal(name, pod->item->name)) {
        return false;
    }
    patch = edit_new(&s->edit);
    labels = edit_object(&s->edit, edit_object(&s->edit, patch, "metadata"), "labels");
    edit_map(&s->edit, labels, VIEW_LITERAL(NAME_LABEL), pod->item->name);
    edit_map(&s->edit, labels, VIEW_LITERAL(INDEX_LABEL),
             sync_print(s, "%lld", (long long)ordinal));
    edit_text(&s->edit, kube_meta_get(patch), "uid", pod->item->uid);
    statefulset_report_update(
        set, control_patch(s, "pods", NULL, pod->item->namespace, pod->item->name, patch),
        pod->item);
    return true;
}

struct control_effect *statefulset_delete_pod(struct statefulset *set, const struct pod *pod)
{
    struct control_sync *s = set->s;
    const struct kube_item *item = pod->item;
    struct control_effect *e;

    e = control_delete_unchanged(s, "pods", item, NULL);
    control_subject(e, item->name);
    for (size_t i = 0; i < set->n_claims; i++) {
        (void)control_after(s, e, set->handovers[(size_t)(pod - set->pods) * set->n_claims + i]);
    }
    control_event_done(s, e, set->object, "SuccessfulDelete",
                       pod_event(set, "delete", item->name, "successful").data);
    control_event_failed(s, e, set->object, "FailedDelete",
                         pod_event(set, "delete", item->name, "failed error: %M").data);
    return e;
}
