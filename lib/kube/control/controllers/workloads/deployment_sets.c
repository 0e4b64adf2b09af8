/* The replica sets of a deployment: which one is of the present template, the revisions that
 * `kubectl rollout history` and `undo` read, and changes of their sizes. */
#include "kube/control/controllers/workloads/deployment_int.h"

#include <stdlib.h>
#include <string.h>

#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/template.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/number.h"

#define REVISION         "deployment.kubernetes.io/revision"
#define REVISION_HISTORY "deployment.kubernetes.io/revision-history"
#define DESIRED_REPLICAS "deployment.kubernetes.io/desired-replicas"
#define MAX_REPLICAS     "deployment.kubernetes.io/max-replicas"
#define ROLLBACK_TO      "deprecated.deployment.rollback.to"

enum { REVISION_HISTORY_MAX = 2000, COLLISIONS_MAX = 1000, SET_NAME_MAX = 253 };

/* --- annotations ------------------------------------------------------------------------------ */

static int64_t annotation_number(yyjson_mut_val *object, const char *key, int64_t absent)
{
    struct kvs_view text;
    int64_t number;

    return kube_meta_annotation(object, view_str(key), &text) && number_parse(text, &number)
               ? number
               : absent;
}

/* True if it was another one. */
static bool
annotate(struct control_sync *s, yyjson_mut_val *object, struct kvs_view key, struct kvs_view value)
{
    yyjson_mut_val *metadata = edit_object(&s->edit, object, "metadata");
    struct kvs_view old;

    if (kube_meta_annotation(object, key, &old) && view_equal(old, value)) {
        return false;
    }
    edit_map(&s->edit, edit_object(&s->edit, metadata, "annotations"), key, value);
    return true;
}

static bool
annotate_number(struct control_sync *s, yyjson_mut_val *object, const char *key, int64_t number)
{
    return annotate(s, object, view_str(key), sync_print(s, "%lld", (long long)number));
}

/* The deployment's annotations are its replica sets', too, but for those that are about the one
 * object. */
static bool annotation_is_shared(yyjson_mut_val *key)
{
    static const char *const own[] = {"kubectl.kubernetes.io/last-applied-configuration",
                                      REVISION,
                                      REVISION_HISTORY,
                                      DESIRED_REPLICAS,
                                      MAX_REPLICAS,
                                      ROLLBACK_TO};

    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (yyjson_mut_equals_str(key, own[i])) {
            return false;
        }
    }
    return true;
}

static bool copy_annotations(struct control_sync *s, yyjson_mut_val *from, yyjson_mut_val *to)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(kube_meta_annotations(from));
    yyjson_mut_val *key;
    bool changed = false;

    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        if (annotation_is_shared(key)) {
            changed = annotate(s, to, kube_json_str(key),
                               kube_json_str(yyjson_mut_obj_iter_get_val(key))) ||
                      changed;
        }
    }
    return changed;
}

/* --- reading ---------------------------------------------------------------------------------- */

static void
set_read(struct control_sync *s, const struct kube_item *item, struct deployment_set *set)
{
    yyjson_mut_val *object = control_read(s, item);
    yyjson_mut_val *status = kube_json_get(object, "status");

    set->object = object;
    set->name = item->name;
    set->size_before = kube_json_get_int(kube_json_get(object, "spec"), "replicas", 1);
    set->size.size = set->size_before;
    set->size.available = kube_json_get_int(status, "availableReplicas", 0);
    set->size.scale = annotation_number(object, MAX_REPLICAS, 0);
    set->created_s = kube_json_get_time(kube_meta_get(object), "creationTimestamp");
    set->revision = annotation_number(object, REVISION, 0);
    set->wanted = annotation_number(object, DESIRED_REPLICAS, -1);
    set->n_pods = kube_json_get_int(status, "replicas", 0);
    set->n_ready = kube_json_get_int(status, "readyReplicas", 0);
}

static int set_order(const void *left, const void *right)
{
    const struct deployment_set *a = left;
    const struct deployment_set *b = right;

    if (a->created_s != b->created_s) {
        return a->created_s < b->created_s ? -1 : 1;
    }
    return view_compare(a->name, b->name);
}

/* Splits the sets for the maths: the current one and the others. */
static void deployment_arrange(struct deployment *d)
{
    d->rolling.n_old = 0;
    d->rolling.current = d->current == NULL ? NULL : &d->current->size;
    for (size_t i = 0; i < d->n_sets; i++) {
        d->sets[i].size.age = i;
        if (&d->sets[i] != d->current) {
            d->rolling.old[d->rolling.n_old++] = &d->sets[i].size;
        }
    }
}

bool deployment_read_sets(struct deployment *d, struct kube_item **items, size_t n)
{
    struct control_sync *s = d->s;
    yyjson_mut_val **templates = arena_calloc(s->arena, n + 1, sizeof(void *));
    size_t current;

    d->sets = arena_calloc(s->arena, n + 1, sizeof *d->sets);
    d->rolling.old = arena_calloc(s->arena, n + 1, sizeof(void *));
    if (d->sets == NULL || d->rolling.old == NULL || templates == NULL) {
        s->edit.failed = true;
        return false;
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        set_read(s, items[i], &d->sets[i]);
    }
    d->n_sets = n;
    qsort(d->sets, n, sizeof *d->sets, set_order);
    for (size_t i = 0; i < n; i++) {
        templates[i] = template_of(d->sets[i].object);
    }
    current = template_find(s, template_of(d->object), templates, n);
    d->current = current < n ? &d->sets[current] : NULL;
    deployment_arrange(d);
    return !s->edit.failed;
}

/* --- the current set -------------------------------------------------------------------------- */

static int64_t deployment_next_revision(const struct deployment *d)
{
    int64_t latest = 0;

    for (size_t i = 0; i < d->n_sets; i++) {
        if (&d->sets[i] != d->current && d->sets[i].revision > latest) {
            latest = d->sets[i].revision;
        }
    }
    return saturate_add(latest, 1);
}

/* Revisions that a set has had before: of a template that came back. The oldest go when the text
 * becomes too long. */
static void set_remember_revision(struct control_sync *s, struct deployment_set *set)
{
    struct kvs_view history = {NULL, 0};
    const char *comma;

    (void)kube_meta_annotation(set->object, VIEW_LITERAL(REVISION_HISTORY), &history);
    while (history.len > REVISION_HISTORY_MAX) {
        comma = memchr(history.data, ',', history.len);
        if (comma == NULL) {
            history.len = 0;
            break;
        }
        history =
            view_make(comma + 1, history.len - (size_t)(comma + 1 - (const char *)history.data));
    }
    (void)annotate(s, set->object, VIEW_LITERAL(REVISION_HISTORY),
                   sync_print(s, "%.*s%s%lld", PRINT_VIEW(history), history.len > 0 ? "," : "",
                              (long long)set->revision));
}

static void set_mark(struct deployment *d, struct deployment_set *set)
{
    int64_t revision = deployment_next_revision(d);

    set->is_changed = copy_annotations(d->s, d->object, set->object) || set->is_changed;
    if (set->revision >= revision) {
        return;
    }
    if (set->revision > 0) {
        set_remember_revision(d->s, set);
    }
    set->revision = revision;
    set->is_changed = annotate_number(d->s, set->object, REVISION, revision) || set->is_changed;
}

void deployment_mark_current(struct deployment *d)
{
    struct deployment_set *set = d->current;
    yyjson_mut_val *spec = kube_json_get(set->object, "spec");
    int64_t min_ready_s = kube_json_get_int(d->spec, "minReadySeconds", 0);

    set_mark(d, set);
    if (kube_json_get_int(spec, "minReadySeconds", 0) != min_ready_s) {
        edit_count(&d->s->edit, spec, "minReadySeconds", min_ready_s);
        set->is_changed = true;
    }
    deployment_say_found(d, "FoundNewReplicaSet",
                         sync_print(d->s, "Found new replica set \"%.*s\"", PRINT_VIEW(set->name)));
}

/* A name that is free, from the hash of the template. */
static struct kvs_view deployment_pick_name(struct deployment *d, char hash[TEMPLATE_HASH_MAX])
{
    struct control_sync *s = d->s;
    int64_t first = kube_json_get_int(d->status, "collisionCount", 0);
    struct kvs_view name = {NULL, 0};

    for (int64_t i = first; i < first + COLLISIONS_MAX; i++) {
        if (!template_hash(s, kube_json_get(d->spec, "template"), i, hash)) {
            break;
        }
        name = kube_meta_name(d->object);
        if (name.len + 1 + strlen(hash) > SET_NAME_MAX) {
            name.len = SET_NAME_MAX - 1 - strlen(hash);
        }
        name = sync_print(s, "%.*s-%s", PRINT_VIEW(name), hash);
        if (control_item(s->control, "replicasets", kube_meta_namespace(d->object), name) == NULL) {
            edit_count(&s->edit, d->status, "collisionCount", i);
            break;
        }
    }
    return name;
}

static yyjson_mut_val *
deployment_new_object(struct deployment *d, struct kvs_view name, const char *hash)
{
    struct control_sync *s = d->s;
    struct kvs_view label = VIEW_LITERAL(TEMPLATE_HASH_LABEL);
    yyjson_mut_val *object = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, object, "metadata");
    yyjson_mut_val *spec = edit_object(&s->edit, object, "spec");
    yyjson_mut_val *template;
    yyjson_mut_val *selector;

    edit_copy(&s->edit, spec, "template", kube_json_get(d->spec, "template"));
    template = edit_object(&s->edit, edit_object(&s->edit, spec, "template"), "metadata");
    edit_map(&s->edit, edit_object(&s->edit, template, "labels"), label, view_str(hash));
    edit_copy(&s->edit, spec, "selector", kube_json_get(d->spec, "selector"));
    selector = edit_object(&s->edit, edit_object(&s->edit, spec, "selector"), "matchLabels");
    edit_map(&s->edit, selector, label, view_str(hash));
    edit_count(&s->edit, spec, "minReadySeconds", kube_json_get_int(d->spec, "minReadySeconds", 0));

    edit_text(&s->edit, metadata, "name", name);
    edit_text(&s->edit, metadata, "namespace", kube_meta_namespace(d->object));
    edit_copy(&s->edit, metadata, "labels", kube_json_get(template, "labels"));
    edit_append(&s->edit, metadata, "ownerReferences",
                owner_reference(s, &owner_deployment, d->object));
    return object;
}

void deployment_create_current(struct deployment *d)
{
    struct deployment_set *set = &d->sets[d->n_sets];
    char hash[TEMPLATE_HASH_MAX] = "";
    struct kvs_view name = deployment_pick_name(d, hash);

    *set = (struct deployment_set){.name = name, .is_new = true};
    set->object = deployment_new_object(d, name, hash);
    set->size.size = d->is_rolling ? rolling_next_size(&d->rolling) : d->rolling.wanted;
    set_mark(d, set);
    d->current = set;
    d->n_sets++;
    deployment_arrange(d);
    if (d->s->refusal.len > 0) {
        deployment_say_refused(d);
    } else if (!d->s->is_overlapping) {
        deployment_say_found(
            d, "NewReplicaSetCreated",
            sync_print(d->s, "Created new replica set \"%.*s\"", PRINT_VIEW(name)));
    }
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The size of each set follows from those of the others. */
#define SIZES VIEW_LITERAL("sizes")

static void set_create(struct deployment *d, struct deployment_set *set)
{
    struct control_sync *s = d->s;
    struct control_effect *e =
        control_create(s, "replicasets", kube_meta_namespace(d->object), set->object);

    if (set->size.size > 0) {
        control_event_done(s, e, d->object, "ScalingReplicaSet",
                           sync_print(s, "Scaled up replica set %.*s from 0 to %lld",
                                      PRINT_VIEW(set->name), (long long)set->size.size)
                               .data);
    }
    control_event_failed(
        s, e, d->object, "ReplicaSetCreateError",
        sync_print(s, "Failed to create new replica set \"%.*s\": %%M", PRINT_VIEW(set->name))
            .data);
    control_subject(e, SIZES);
    d->created = e;
}

static void set_update(struct deployment *d, struct deployment_set *set)
{
    struct control_sync *s = d->s;
    struct control_effect *e = control_update(s, "replicasets", NULL, set->object);

    if (set->size.size != set->size_before) {
        control_subject(control_after(s, e, d->created), SIZES);
        control_event_done(s, e, d->object, "ScalingReplicaSet",
                           sync_print(s, "Scaled %s replica set %.*s from %lld to %lld",
                                      set->size.size > set->size_before ? "up" : "down",
                                      PRINT_VIEW(set->name), (long long)set->size_before,
                                      (long long)set->size.size)
                               .data);
    }
}

void deployment_write_sets(struct deployment *d)
{
    struct control_sync *s = d->s;

    /* The new one is last in the list, and nothing gives way before it exists. */
    for (size_t i = d->n_sets; i-- > 0 && !s->edit.failed;) {
        struct deployment_set *set = &d->sets[i];
        bool is_sized = set->is_new || set->size.size != set->size_before;

        if (is_sized) {
            edit_int(&s->edit, kube_json_get(set->object, "spec"), "replicas", set->size.size);
        }
        if (is_sized || set->is_rescaled) {
            set->is_changed =
                annotate_number(s, set->object, DESIRED_REPLICAS, d->rolling.wanted) ||
                set->is_changed;
            set->is_changed = annotate_number(s, set->object, MAX_REPLICAS,
                                              d->rolling.wanted + d->rolling.surge) ||
                              set->is_changed;
        }
        if (set->is_new) {
            set_create(d, set);
        } else if (is_sized || set->is_changed) {
            set_update(d, set);
        }
    }
}

/* --- history ---------------------------------------------------------------------------------- */

static void
deployment_restore(struct deployment *d, yyjson_mut_val *object, const struct deployment_set *set)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(kube_meta_annotations(object));
    yyjson_mut_val *key;

    edit_copy(&d->s->edit, kube_json_get(object, "spec"), "template", template_of(set->object));
    kube_json_remove(kube_meta_labels(template_of(object)), TEMPLATE_HASH_LABEL);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        if (annotation_is_shared(key)) {
            (void)yyjson_mut_obj_iter_remove(&iter);
        }
    }
    (void)copy_annotations(d->s, set->object, object);
}

bool deployment_roll_back(struct deployment *d)
{
    struct control_sync *s = d->s;
    int64_t revision = annotation_number(d->object, ROLLBACK_TO, -1);
    const struct deployment_set *set = NULL;
    yyjson_mut_val *object;

    if (revision < 0) {
        return false;
    }
    revision = revision == 0 ? deployment_next_revision(d) - 1 : revision;
    for (size_t i = 0; i < d->n_sets && revision > 0; i++) {
        set = d->sets[i].revision == revision ? &d->sets[i] : set;
    }
    object =
        control_get(s, "deployments", kube_meta_namespace(d->object), kube_meta_name(d->object));
    kube_json_remove(kube_meta_annotations(object), ROLLBACK_TO);
    if (set != NULL && set != d->current) {
        deployment_restore(d, object, set);
        control_event_done(s, control_update(s, "deployments", NULL, object), object,
                           "DeploymentRollback",
                           sync_print(s, "Rolled back to revision %lld", (long long)revision).data);
        return true;
    }
    control_event(
        s, object, "Warning",
        set == NULL ? "DeploymentRollbackRevisionNotFound" : "DeploymentRollbackTemplateUnchanged",
        "Not rolled back: the revision %s", set == NULL ? "does not exist" : "is the current one");
    (void)control_update(s, "deployments", NULL, object);
    return true;
}

static int revision_order(const void *left, const void *right)
{
    const struct deployment_set *a = *(struct deployment_set *const *)left;
    const struct deployment_set *b = *(struct deployment_set *const *)right;

    return a->revision != b->revision ? (a->revision < b->revision ? -1 : 1) : set_order(a, b);
}

static bool set_is_idle(const struct deployment_set *set)
{
    int64_t seen = kube_json_get_int(kube_json_get(set->object, "status"), "observedGeneration", 0);

    return set->n_pods == 0 && set->size_before == 0 && set->size.size == 0 &&
           kube_meta_generation(set->object) <= seen;
}

void deployment_forget(struct deployment *d)
{
    struct control_sync *s = d->s;
    int64_t limit = kube_json_get_int(d->spec, "revisionHistoryLimit", INT32_MAX);
    struct deployment_set **old = arena_calloc(s->arena, d->n_sets + 1, sizeof(void *));
    size_t n = 0;

    if (old == NULL) {
        s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < d->n_sets; i++) {
        if (&d->sets[i] != d->current && !kube_meta_is_deleting(d->sets[i].object)) {
            old[n++] = &d->sets[i];
        }
    }
    qsort(old, n, sizeof(void *), revision_order);
    for (size_t i = 0; (int64_t)i < (int64_t)n - limit; i++) {
        if (set_is_idle(old[i])) {
            (void)control_delete_unchanged(s, "replicasets",
                                           control_item(s->control, "replicasets",
                                                        kube_meta_namespace(d->object),
                                                        old[i]->name),
                                           NULL);
        }
    }
}
