/* One object: the call becomes a registry request, and its answer the reply. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_auth.h"
#include "kube/api/api_certificate.h"
#include "kube/api/users/decide.h"
#include "kube/api/hooks/hook.h"
#include "kube/api/api_plugins.h"
#include "kube/api/api_share.h"
#include "kube/api/api_unsafe.h"
#include "kube/access/auth/escalation.h"
#include "kube/object/rest/query.h"

struct api_object_call {
    bool may_create; /* known before the check */
    struct api_fresh fresh;
    struct api_call *call;
    struct kube_request request;
    uint64_t revision; /* that has to have been seen; 0: any */
    struct kube_job job;
    struct loop_job proto_job;
    struct buf encoded;
};

void api_request_init(struct api_call *c, struct kube_request *q)
{
    struct kvs_view content_type = {NULL, 0};

    kube_request_init(q);
    (void)rpc_call_header(c->call, "content-type", &content_type);
    q->arena = c->arena;
    q->route = &c->route;
    q->query = &c->query;
    q->media = kube_media_parse(content_type);
    if (q->media != KUBE_MEDIA_APPLY_PATCH) { /* other patches refuse any value */
        c->query.force = c->route.action == KUBE_ACTION_PATCH &&
                         kube_query_has(c->arena, rpc_http_query(c->call), "force");
    }
    (void)rpc_call_header(c->call, "user-agent", &q->user_agent);
    q->user = &c->user;
    q->body = rpc_call_request(c->call);
}

static void api_object_reply(struct api_object_call *o)
{
    struct kube_request *q = &o->request;
    struct api_shares *shares = api_share_start(o->call);

    api_audit_admission(o->call, q->admission.audit);
    api_reply_request(o->call, q);
    kube_request_fini(q);
    kvs_free(o);
    api_share_stop(shares);
}

static void api_object_make_yaml(struct kube_job *job)
{
    struct api_object_call *o = container_of(job, struct api_object_call, job);

    api_yaml(buf_view(&o->request.json), &o->encoded);
}

static void api_object_has_yaml(struct kube_job *job)
{
    struct api_object_call *o = container_of(job, struct api_object_call, job);

    o->call->encoded = &o->encoded;
    api_object_reply(o);
}

static void api_object_make_proto(struct loop_job *job)
{
    struct api_object_call *o = container_of(job, struct api_object_call, proto_job);

    if (!api_proto_object(buf_view(&o->request.json), &o->encoded)) {
        buf_fini(&o->encoded);
    }
}

static void api_object_has_proto(struct loop_job *job)
{
    struct api_object_call *o = container_of(job, struct api_object_call, proto_job);

    if (o->encoded.len > 0 && o->call->format == API_PROTO) { /* a timeout changes the format */
        o->call->encoded = &o->encoded;
    } else {
        buf_fini(&o->encoded);
    }
    api_object_reply(o);
}

/* Writing YAML takes many times as long as any other form. */
static void api_object_done(struct kube_request *q)
{
    struct api_object_call *o = container_of(q, struct api_object_call, request);
    const struct api_call *c = o->call;

    buf_init(&o->encoded);
    if (c->format == API_PROTO && !c->is_partial && q->status.code == 0 &&
        q->json.len < KUBE_LARGE_BYTES) {
        o->proto_job = (struct loop_job){.run = api_object_make_proto,
                                         .done = api_object_has_proto,
                                         .cost_us = kube_job_cost_us(q->json.len)};
        loop_job_post(c->api->loop, &o->proto_job);
        return;
    }
    if (c->text != API_YAML || c->format != API_JSON || c->is_partial || q->status.code != 0 ||
        q->json.len < KUBE_LARGE_BYTES) {
        api_object_reply(o);
        return;
    }
    o->job = (struct kube_job){.run = api_object_make_yaml, .done = api_object_has_yaml};
    api_share_submit(c, &o->job);
}

static void api_object_heard(struct kube_request *q, yyjson_mut_val *object)
{
    api_audit_heard(container_of(q, struct api_object_call, request)->call, object);
}

static int api_object_permit_unsafe(struct kube_request *q)
{
    return api_unsafe_permit(container_of(q, struct api_object_call, request)->call, q);
}

static struct kube_access create_access(const struct api_call *c)
{
    struct kube_access access = c->access;

    access.verb = VIEW_LITERAL("create");
    return access;
}

/* An update or apply that creates the object also needs the verb create. */
static int api_object_check_create(struct api_call *c, struct kube_status *status)
{
    const struct kube_access access = create_access(c);
    struct api_decision decision;
    struct buf reason;
    int err;

    buf_init(&reason);
    err = api_decide(c, &c->user, &access, &reason, &decision);
    if (err == 0 && !decision.allowed) {
        err = kube_access_forbidden(&access, &c->user, buf_view(&reason), c->arena, status);
        err = err == 0 ? KVS_E_INVALID : err;
    }
    buf_fini(&reason);
    return err;
}

/* The permissions that depend on the object (kube/object/kinds/operation.h). */
static int api_object_check(struct kube_request *q, yyjson_mut_val *old)
{
    const struct api_object_call *o = container_of(q, struct api_object_call, request);
    struct api_call *c = o->call;
    int err = kube_escalation_check(c->api->auth->authorizer, &c->user, c->route.resource,
                                    c->route.namespace, c->route.name, q->object, old, &q->status);

    if (err == 0 && old == NULL && !o->may_create) {
        err = api_object_check_create(c, &q->status);
    }
    return err == 0 ? api_certificate_check(c, q, old) : err;
}

/* Authorizers run only on the loop. */
static bool api_object_prepare_check(struct kube_request *q, bool is_new)
{
    struct api_object_call *o = container_of(q, struct api_object_call, request);
    struct api_call *c = o->call;

    o->may_create = c->route.action == KUBE_ACTION_CREATE;
    if (is_new && !o->may_create && !api_decisions_ask(c->api)) {
        const struct kube_access access = create_access(c);
        struct api_decision decision;

        o->may_create = api_decide(c, &c->user, &access, NULL, &decision) == 0 && decision.allowed;
    }
    return (!is_new || o->may_create) &&
           c->route.resource->id != KUBE_RES_CERTIFICATE_SIGNING_REQUEST &&
           strcmp(c->route.resource->group, "rbac.authorization.k8s.io") != 0;
}

static void api_object_too_large(struct api_call *c)
{
    struct kube_status status;

    kube_status_init(&status);
    kube_status_too_large(&status, API_BODY_MAX);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

static void api_object_submit(struct api_object_call *o)
{
    struct api_call *c = o->call;
    int err = kube_registry_submit(c->api->registry, &o->request);

    if (err != 0) {
        kube_request_fini(&o->request);
        kvs_free(o);
        api_fail(c);
    }
}

/* The client wants the object at least as new as the revision that it names. */
static void api_object_is_fresh(struct api_fresh *f)
{
    struct api_object_call *o = container_of(f, struct api_object_call, fresh);

    if (f->status == 0) {
        api_object_submit(o);
        return;
    }
    if (f->status == KVS_E_FUTURE_REV) {
        kube_status_future(&o->request.status, o->revision, f->cache->revision);
    } else {
        kube_status_store(&o->request.status, f->status);
    }
    api_object_done(&o->request);
}

/* Of what is read, or found to be deleted. False: it is none, and the status says so. */
static bool api_object_revision(struct api_object_call *o)
{
    const struct api_call *c = o->call;

    return (c->route.action != KUBE_ACTION_GET &&
            c->route.action != KUBE_ACTION_DELETECOLLECTION) ||
           kube_revision_parse(c->query.resource_version, &o->revision, &o->request.status) == 0;
}

/* `check` cannot wait for an authorization webhook, so its questions are asked beforehand; the call
 * remembers the answers. API_WAITS; KVS_E_NOMEM. */
static int api_object_prepare(struct api_call *c)
{
    struct kube_access access = create_access(c);
    struct api_decision decision;
    struct kube_request q;
    bool may_create;

    if (!api_decisions_ask(c->api)) {
        return 0;
    }
    api_request_init(c, &q);
    may_create = kube_request_may_create(&q);
    kube_request_fini(&q);
    return may_create ? api_decide(c, &c->user, &access, NULL, &decision)
                      : api_certificate_prepare(c);
}

void api_object(struct api_call *c)
{
    struct kube_cache *cache = kube_registry_cache(c->api->registry, c->route.resource);
    struct api_object_call *o;
    int err;

    c->go_on = api_object;
    err = api_object_prepare(c);
    if (err == API_WAITS) {
        return;
    }
    c->go_on = NULL;
    if (err != 0) {
        api_fail(c);
        return;
    }

    if (rpc_call_request(c->call).len > API_BODY_MAX) {
        api_object_too_large(c);
        return;
    }
    if (api_plugins_provision(c, api_object)) {
        return;
    }
    o = kvs_malloc(sizeof *o);
    if (o == NULL) {
        api_fail(c);
        return;
    }
    o->call = c;
    o->revision = 0;
    o->may_create = false;
    api_request_init(c, &o->request);
    o->request.cb = api_object_done;
    o->request.check = api_object_check;
    o->request.prepare_check = api_object_prepare_check;
    o->request.permit_unsafe = api_object_permit_unsafe;
    o->request.heard = c->audit == NULL ? NULL : api_object_heard;
    api_share_pace(c, &o->request);
    api_audit_patch(c);
    api_hooks_ask(c, &o->request);
    api_plugins_ask(c, &o->request);
    if (!api_object_revision(o)) {
        api_object_done(&o->request);
    } else if (cache != NULL && o->revision > cache->revision) {
        api_fresh_start(&o->fresh, c->api->registry, cache, o->revision, api_object_is_fresh);
    } else {
        api_object_submit(o);
    }
}
