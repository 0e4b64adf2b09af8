#include "kube/api/upkeep/writer.h"

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/custom/lifetime.h"

enum { NOT_FOUND = 404, CONFLICT = 409 };

static void writer_end(struct kube_writer *w, bool ok)
{
    w->busy = false;
    kube_resource_release(w->route.resource);
    w->cb(w, ok);
}

static void writer_fresh(struct api_fresh *f)
{
    writer_end(container_of(f, struct kube_writer, fresh), f->status == 0);
}

static void writer_done(struct kube_request *q)
{
    struct kube_writer *w = container_of(q, struct kube_writer, request);
    bool ok = q->status.code == 0 || q->status.code == CONFLICT || q->status.code == NOT_FOUND;

    if (!ok) {
        buf_append_u8(&q->status.message, 0);
        log_warn(w->log, "cannot write to the API; trying again", LOG_STR("object", w->what),
                 LOG_I64("status", q->status.code),
                 LOG_STR("reason", q->status.message.failed
                                       ? "out of memory"
                                       : (const char *)q->status.message.data));
    }
    kube_request_fini(q);
    buf_fini(&w->body);
    arena_fini(&w->arena);
    /* Objects of a collection may wait for their finalizers. */
    if (!ok || w->closing || w->route.action == KUBE_ACTION_DELETECOLLECTION) {
        writer_end(w, false);
        return;
    }
    api_fresh_start(&w->fresh, w->registry, kube_registry_cache(w->registry, w->route.resource), 0,
                    writer_fresh);
}

void kube_writer_start(struct kube_writer *w,
                       const struct kube_resource *resource,
                       enum kube_action action,
                       enum kube_subresource sub,
                       struct kvs_view name,
                       yyjson_mut_val *object)
{
    int err = 0;

    kvs_assert(!w->busy);
    arena_init(&w->arena, 0);
    buf_init(&w->body);
    kube_request_init(&w->request);
    w->route = (struct kube_route){.kind = KUBE_ROUTE_RESOURCE,
                                   .group = view_str(resource->group),
                                   .version = view_str(resource->version),
                                   .resource = kube_resource_hold(resource),
                                   .sub = sub,
                                   .action = action};
    w->query = (struct kube_query){.grace_period_s = -1, .force = action == KUBE_ACTION_PATCH};
    if (w->manager != NULL) {
        w->query.field_manager = view_str(w->manager);
    }
    if (object != NULL) {
        err = kube_json_write(&w->body, object);
    }
    if (err == 0) {
        err = arena_copy(&w->arena, name, &w->route.name);
    }
    if (err == 0 && w->namespace.len > 0) {
        err = arena_copy(&w->arena, w->namespace, &w->route.namespace);
    }
    w->request.arena = &w->arena;
    w->request.route = &w->route;
    w->request.query = &w->query;
    w->request.media = object == NULL                ? KUBE_MEDIA_NONE
                       : action == KUBE_ACTION_PATCH ? KUBE_MEDIA_APPLY_PATCH
                                                     : KUBE_MEDIA_JSON;
    w->request.body = buf_view(&w->body);
    w->request.user_agent = view_str("kube-apiserver");
    w->request.cb = writer_done;
    w->busy = true;
    if (err == 0) {
        err = kube_registry_submit(w->registry, &w->request);
    }
    if (err != 0) {
        kube_status_internal(&w->request.status, "%s", kvs_strerror(err));
        writer_done(&w->request);
    }
}
