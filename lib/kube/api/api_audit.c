#include "kube/api/api_audit.h"

#include <stdio.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/access/audit/event.h"
#include "kube/object/json/yaml.h"
#include "kube/object/meta/object_meta.h"

/* A longer response is omitted from the log. */
enum { ANSWER_MAX = 64 << 20 };
/* Anybody can choose an ID, and the headers of a response have to stay small. */
enum { ECHOED_ID_MAX = 8 << 10 };

struct api_audit {
    struct audit_verdict verdict;
    struct audit_event event;
    struct kube_access access;
    struct kube_user user;
    struct kube_user impersonated;
    bool started;
    bool heard;
    bool is_partial; /* the response is incomplete */
    struct buf sources;
    struct buf status;
    struct buf request;
    struct buf response;
};

static struct kube_time audit_now(const struct api_call *c)
{
    const struct clock *clock = loop_clock(c->api->loop);
    uint64_t ns = clock->wall_ns(clock->ctx);

    return (struct kube_time){(int64_t)(ns / 1000000000), (int32_t)(ns % 1000000000)};
}

/* False: out of memory. */
static bool audit_write(const struct api_call *c, enum audit_stage stage, struct kube_time at)
{
    const struct kube_audit *log = &c->api->audit;
    struct buf line;

    if ((c->audit->verdict.omitted & 1u << stage) != 0) {
        return true;
    }
    buf_init(&line);
    audit_event_write(&c->audit->event, stage, at, &line);
    if (line.failed) {
        buf_fini(&line);
        return false;
    }
    log->write(log->ctx, buf_take(&line));
    return true;
}

/* --- start of a request ----------------------------------------------------------------------- */

/* Clients may set the audit ID, to find a request in several logs. */
int api_audit_assign_id(struct api_call *c)
{
    char text[KUBE_UID_TEXT_MAX];
    struct kvs_view id;

    if (!rpc_call_header(c->call, "audit-id", &id) || id.len == 0) {
        const uint64_t random[] = {rng_next(&c->api->audit_ids), rng_next(&c->api->audit_ids)};

        kube_uid_print((const uint8_t *)random, text);
        id = view_make(text, sizeof text - 1);
    }
    c->audit_id = arena_strndup(c->arena, id.data, id.len);
    if (c->audit_id == NULL) {
        return KVS_E_NOMEM;
    }
    return id.len > ECHOED_ID_MAX ? 0 : rpc_http_add_field(c->call, "audit-id", c->audit_id);
}

static struct kvs_view audit_uri(struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);
    struct kvs_view query = rpc_http_query(c->call);
    char *text;

    if (query.len == 0) {
        return path;
    }
    text = arena_alloc(c->arena, path.len + query.len + 1);
    if (text == NULL) {
        return path;
    }
    memcpy(text, path.data, path.len);
    text[path.len] = '?';
    memcpy(text + path.len + 1, query.data, query.len);
    return view_make(text, path.len + query.len + 1);
}

static struct kvs_view audit_header(struct api_call *c, const char *name)
{
    struct kvs_view value = {"", 0};

    (void)rpc_call_header(c->call, name, &value);
    return value;
}

static void audit_free(struct api_call *c)
{
    buf_fini(&c->audit->sources);
    buf_fini(&c->audit->status);
    buf_fini(&c->audit->request);
    buf_fini(&c->audit->response);
    c->audit = NULL;
}

static int audit_open(struct api_call *c,
                      const struct kube_access *access,
                      struct audit_verdict verdict,
                      bool is_known)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);
    struct api_audit *a = arena_calloc(c->arena, 1, sizeof *a);

    if (a == NULL) {
        return KVS_E_NOMEM;
    }
    buf_init(&a->sources);
    buf_init(&a->status);
    buf_init(&a->request);
    buf_init(&a->response);
    a->verdict = verdict;
    a->access = *access;
    a->user = c->user;
    audit_sources_write(audit_header(c, "x-forwarded-for"), audit_header(c, "x-real-ip"),
                        view_str(peer == NULL ? "" : peer->address), &a->sources);
    a->event = (struct audit_event){.level = verdict.level,
                                    .id = c->audit_id,
                                    .uri = audit_uri(c),
                                    .access = &a->access,
                                    .user = is_known ? &a->user : NULL,
                                    .sources = buf_view(&a->sources),
                                    .agent = audit_header(c, "user-agent"),
                                    .received = audit_now(c)};
    c->audit = a;
    if (a->sources.failed) {
        audit_free(c);
        return KVS_E_NOMEM;
    }
    return 0;
}

int api_audit_begin(struct api_call *c, bool is_known)
{
    const struct audit_policy *policy = c->api->audit.policy;
    struct audit_verdict verdict;
    struct kube_access access;
    int err;

    if (policy == NULL) {
        return 0;
    }
    err = kube_access_parse(c->arena, rpc_http_method(c->call), rpc_call_path(c->call),
                            rpc_http_query(c->call), &access);
    if (err != 0) {
        return err == KVS_E_NOMEM ? err : 0; /* an invalid path is rejected and not audited */
    }
    verdict = audit_policy_judge(policy, is_known ? &c->user : NULL, &access);
    if (verdict.level == AUDIT_NONE) {
        return 0;
    }
    err = audit_open(c, &access, verdict, is_known);
    if (err == 0 && is_known && !audit_write(c, AUDIT_RECEIVED, c->audit->event.received)) {
        audit_free(c);
        err = KVS_E_NOMEM;
    }
    return err;
}

/* --- request details -------------------------------------------------------------------------- */

void api_audit_impersonated(struct api_call *c, const char *constraint)
{
    if (c->audit != NULL) {
        c->audit->impersonated = c->user;
        c->audit->event.constraint = constraint;
        c->audit->event.impersonated = &c->audit->impersonated;
    }
}

void api_audit_decided(struct api_call *c, bool allowed, struct kvs_view reason)
{
    if (c->audit != NULL) {
        c->audit->event.decision = allowed ? "allow" : "forbid";
        if (arena_copy(c->arena, reason, &c->audit->event.reason) != 0) {
            c->audit->event.reason = view_make("", 0);
        }
    }
}

void api_audit_admission(struct api_call *c, struct kvs_view members)
{
    if (c->audit != NULL) {
        c->audit->event.admission = members;
    }
}

void api_audit_violations(struct api_call *c, struct kvs_view json)
{
    if (c->audit != NULL &&
        (json.len == 0 || arena_copy(c->arena, json, &c->audit->event.violations) != 0)) {
        c->audit->event.violations = view_make("", 0);
    }
}

void api_audit_policy_annotations(struct api_call *c, struct kvs_view members)
{
    if (c->audit != NULL &&
        (members.len == 0 || arena_copy(c->arena, members, &c->audit->event.of_policies) != 0)) {
        c->audit->event.of_policies = view_make("", 0);
    }
}

void api_audit_issued(struct api_call *c, const char *id)
{
    if (c->audit != NULL) {
        (void)snprintf(c->audit->event.issued_id, sizeof c->audit->event.issued_id, "JTI=%s", id);
    }
}

/* Records the object's name, namespace, UID and version, in case the URL lacks them. */
static void audit_note_metadata(struct api_call *c, yyjson_mut_val *metadata)
{
    struct audit_event *e = &c->audit->event;
    const struct {
        const char *name;
        struct kvs_view *to;
    } members[] = {{"name", &e->name},
                   {"namespace", &e->namespace},
                   {"uid", &e->uid},
                   {"resourceVersion", &e->resource_version}};

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        struct kvs_view text = kube_json_get_str(metadata, members[i].name);

        if (text.len == 0 || arena_copy(c->arena, text, members[i].to) != 0) {
            *members[i].to = view_make("", 0);
        }
    }
}

static void audit_keep(struct api_audit *a, struct kvs_view json, struct buf *to)
{
    buf_clear(to);
    a->is_partial = false;
    if (a->verdict.omits_managed_fields) {
        audit_object_write(json, to);
    } else {
        buf_append_view(to, json);
    }
}

static void audit_keep_request(struct api_audit *a, yyjson_mut_val *object)
{
    BUF(json);

    if (kube_json_write(&json, object) == 0 && !json.failed) {
        audit_keep(a, buf_view(&json), &a->request);
    }
}

void api_audit_heard(struct api_call *c, yyjson_mut_val *object)
{
    struct api_audit *a = c->audit;

    if (a == NULL || a->heard) {
        return;
    }
    a->heard = true;
    audit_note_metadata(c, kube_json_get(object, "metadata"));
    if (a->verdict.level >= AUDIT_REQUEST) {
        audit_keep_request(a, object);
    }
}

void api_audit_patch(struct api_call *c)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    yyjson_mut_val *patch;

    if (c->audit == NULL || c->audit->verdict.level < AUDIT_REQUEST ||
        c->route.action != KUBE_ACTION_PATCH) {
        return;
    }
    doc = kube_json_new(kube_json_heap());
    if (doc != NULL && /* JSON is YAML, too */
        kube_yaml_read_into(doc, rpc_call_request(c->call), &limits, &patch, NULL, NULL) == 0) {
        audit_keep_request(c->audit, patch);
    }
    yyjson_mut_doc_free(doc);
}

bool api_audit_wants_answer(const struct api_call *c)
{
    return c->audit != NULL && c->audit->verdict.level == AUDIT_REQUEST_RESPONSE;
}

void api_audit_answer(struct api_call *c, struct kvs_view json)
{
    static const char status[] = "{\"kind\":\"Status\"";
    bool is_status = json.len >= sizeof status && memcmp(json.data, status, sizeof status - 1) == 0;

    if (c->audit != NULL && is_status) {
        buf_clear(&c->audit->status);
        buf_append_view(&c->audit->status, json);
    }
    if (api_audit_wants_answer(c)) {
        audit_keep(c->audit, json, &c->audit->response);
    }
}

void api_audit_piece(struct api_call *c, struct kvs_view json)
{
    struct buf *to = &c->audit->response;

    c->audit->is_partial = true;
    if (to->len + json.len > ANSWER_MAX) {
        to->failed = true;
    } else {
        buf_append_view(to, json);
    }
}

void api_audit_pieces_end(struct api_call *c)
{
    struct api_audit *a = c->audit;
    struct buf whole = a->response;

    a->is_partial = false;
    if (a->verdict.omits_managed_fields && !whole.failed) {
        buf_init(&a->response);
        audit_object_write(buf_view(&whole), &a->response);
        buf_fini(&whole);
    }
}

/* --- responses -------------------------------------------------------------------------------- */

/* An object is omitted if memory ran out for it; the line is still logged. */
static struct kvs_view audit_whole(const struct buf *json)
{
    return json->failed ? view_make(NULL, 0) : buf_view(json);
}

static void audit_answered(struct api_call *c, enum audit_stage stage, unsigned code)
{
    struct api_audit *a = c->audit;
    BUF(status);

    audit_status_write(audit_whole(&a->status), code, &status);
    a->event.status = audit_whole(&status);
    a->event.request_object = audit_whole(&a->request);
    a->event.response_object = a->is_partial ? view_make(NULL, 0) : audit_whole(&a->response);
    if (!audit_write(c, stage, audit_now(c))) {
        log_error(c->api->log, "out of memory; an audit event was dropped",
                  LOG_STR("audit-id", a->event.id));
    }
}

void api_audit_start(struct api_call *c, unsigned code)
{
    if (c->audit != NULL && !c->audit->started && kube_access_is_long(&c->audit->access)) {
        c->audit->started = true;
        audit_answered(c, AUDIT_STARTED, code);
    }
}

void api_audit_end(struct api_call *c, unsigned code)
{
    if (c->audit == NULL) {
        return;
    }
    if (c->audit->event.user == NULL) { /* the only event of an unauthenticated request */
        audit_answered(c, AUDIT_STARTED, code);
    } else {
        api_audit_start(c, code);
        audit_answered(c, AUDIT_COMPLETE, code);
    }
    audit_free(c);
}
