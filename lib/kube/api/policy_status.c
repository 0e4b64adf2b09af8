/* Passes over the policies, one write at a time, so that a policy whose status cannot be written
 * does not hold up the others. */
#include "kube/api/policy_status.h"

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/api_follow.h"
#include "kube/api/writer.h"
#include "kube/cel/policy_check.h"
#include "kube/meta/object_meta.h"

/* Definitions reach the catalog a little after their cache. */
enum { SETTLE_MS = 50, RETRY_MS = 1000 };

struct kube_policy_status {
    const struct kube_resource *resource;
    struct api_follow policies;
    struct loop_timer timer;
    struct kube_writer writer;
    uint64_t done;          /* the revision up to which all have their status */
    uint64_t begun;         /* the revision at which this pass began */
    struct kube_item *last; /* that this pass has written; NULL: it begins */
    bool failed;            /* some write of this pass */
    struct loop_task closing_task;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* NULL if the status is up to date. The resourceVersion ties it to the specification. */
static yyjson_mut_val *
status_make(struct kube_policy_status *s, struct kube_edit *e, yyjson_mut_val *policy)
{
    int64_t generation = kube_meta_generation(policy);
    yyjson_mut_val *metadata;
    yyjson_mut_val *object;
    yyjson_mut_val *status;

    if (generation <= kube_json_get_int(kube_json_get(policy, "status"), "observedGeneration", 0)) {
        return NULL;
    }
    object = edit_new(e);
    edit_text(e, object, "apiVersion", VIEW_LITERAL("admissionregistration.k8s.io/v1"));
    edit_text(e, object, "kind", view_str(s->resource->kind));
    metadata = edit_object(e, object, "metadata");
    edit_text(e, metadata, "name", kube_meta_name(policy));
    edit_text(e, metadata, "resourceVersion", kube_meta_resource_version(policy));
    status = edit_object(e, object, "status");
    edit_int(e, status, "observedGeneration", generation);
    if (kube_cel_policy_check(kube_json_get(policy, "spec"),
                              kube_registry_catalog(s->writer.registry), e,
                              edit_object(e, status, "typeChecking")) != 0) {
        e->failed = true;
    }
    return object;
}

static void status_mind(struct kube_policy_status *s, struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_edit e = {0};
    yyjson_mut_val *object;

    if (kube_json_read(rcbuf_view(item->json), &limits, kube_json_heap(), &e.doc, NULL) != 0) {
        s->failed = true;
        return;
    }
    object = status_make(s, &e, yyjson_mut_doc_get_root(e.doc));
    s->failed = s->failed || e.failed;
    if (object != NULL && !e.failed) {
        kube_item_unref(s->last);
        s->last = kube_item_ref(item);
        kube_writer_start(&s->writer, s->resource, KUBE_ACTION_PATCH, KUBE_SUB_STATUS, item->name,
                          object);
    }
    yyjson_mut_doc_free(e.doc);
}

static void status_look(struct loop_timer *t)
{
    struct kube_policy_status *s = container_of(t, struct kube_policy_status, timer);
    const struct kube_cache *cache = s->policies.cache;
    struct kube_keymap_at at = {0};
    struct kube_item *item;

    if (s->last == NULL) {
        s->begun = cache->revision;
        s->failed = !cache->loaded;
    } else {
        at = kube_keymap_seek(&cache->objects, s->last->key);
    }
    while (!s->writer.busy && (item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL) {
        if (item->revision > s->done && (s->last == NULL || !view_equal(item->key, s->last->key))) {
            status_mind(s, item);
        }
    }
    if (s->writer.busy) {
        return;
    }
    s->done = s->failed ? s->done : s->begun;
    if (s->failed || s->last != NULL) { /* policies may have changed during the writes */
        loop_timer_start(&s->timer, s->failed ? RETRY_MS : SETTLE_MS);
    }
    kube_item_unref(s->last);
    s->last = NULL;
}

static void status_free(struct kube_policy_status *s)
{
    void (*cb)(void *ctx) = s->close_cb;
    void *ctx = s->close_ctx;

    kube_item_unref(s->last);
    kvs_free(s);
    cb(ctx);
}

static void status_written(struct kube_writer *w, bool ok)
{
    struct kube_policy_status *s = container_of(w, struct kube_policy_status, writer);

    if (w->closing) {
        status_free(s);
        return;
    }
    s->failed = s->failed || !ok;
    loop_timer_start(&s->timer, 0);
}

static void status_wake(struct api_follow *f)
{
    struct kube_policy_status *s = container_of(f, struct kube_policy_status, policies);

    if (!s->writer.busy && !s->timer.active) {
        loop_timer_start(&s->timer, SETTLE_MS);
    }
}

int kube_policy_status_open(struct kube_registry *registry,
                            struct log *log,
                            struct kube_policy_status **ret_status)
{
    struct kube_policy_status *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->resource = kube_resource_find(view_str("admissionregistration.k8s.io"), view_str("v1"),
                                     view_str("validatingadmissionpolicies"));
    s->writer = (struct kube_writer){.registry = registry,
                                     .log = log,
                                     .what = "the status of a ValidatingAdmissionPolicy",
                                     .manager = "validatingadmissionpolicy-status",
                                     .cb = status_written};
    loop_timer_init(kube_registry_loop(registry), &s->timer, status_look);
    api_follow_open(&s->policies, registry, kube_registry_cache(registry, s->resource),
                    status_wake);
    s->done = s->policies.cache->revision; /* a start alone changes no stored policy */
    *ret_status = s;
    return 0;
}

static void status_closed(struct loop_task *t)
{
    status_free(container_of(t, struct kube_policy_status, closing_task));
}

void kube_policy_status_close(struct kube_policy_status *s, void (*cb)(void *ctx), void *ctx)
{
    s->writer.closing = true;
    s->close_cb = cb;
    s->close_ctx = ctx;
    loop_timer_stop(&s->timer);
    api_follow_close(&s->policies);
    if (!s->writer.busy) { /* else its callback frees all */
        loop_task_init(&s->closing_task, status_closed);
        loop_task_post(kube_registry_loop(s->writer.registry), &s->closing_task);
    }
}
