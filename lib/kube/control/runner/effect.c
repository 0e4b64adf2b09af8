/* What a sync orders, encoded at once: its trees may change afterwards. */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/runner/attempt.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/custom/lifetime.h"
#include "kube/object/meta/object_meta.h"

/* Ten years. Users' times can overflow a nanosecond count, and syncing early is harmless. */
#define AGAIN_MAX_MS UINT64_C(315360000000)

static struct control_run *effect_run(struct control_sync *s)
{
    return s->inner;
}

static struct kvs_view effect_keep(struct control_sync *s, struct buf *text)
{
    struct kvs_view kept = {"", 0};

    if (text->failed || arena_copy(s->arena, buf_view(text), &kept) != 0) {
        s->edit.failed = true;
    }
    buf_fini(text);
    return kept;
}

/* --- paths ------------------------------------------------------------------------------------ */

/* Names of roles may have characters that mean something in a URL. */
static void effect_append_name(struct buf *to, struct kvs_view name)
{
    const unsigned char *bytes = name.data;

    for (size_t i = 0; i < name.len; i++) {
        if (bytes[i] <= ' ' || strchr("?#%+", bytes[i]) != NULL || bytes[i] >= 0x7f) {
            buf_printf(to, "%%%02X", bytes[i]);
        } else {
            buf_append_u8(to, bytes[i]);
        }
    }
}

struct kvs_view control_path(struct control_sync *s,
                             const struct kube_resource *r,
                             const char *sub,
                             struct kvs_view namespace,
                             struct kvs_view name)
{
    struct buf path;

    buf_init(&path);
    buf_printf(&path, r->group[0] == '\0' ? "/api/%s%s" : "/apis/%s/%s",
               r->group[0] == '\0' ? r->version : r->group, r->group[0] == '\0' ? "" : r->version);
    if (r->namespaced && namespace.len > 0) {
        buf_append_str(&path, "/namespaces/");
        effect_append_name(&path, namespace);
    }
    buf_printf(&path, "/%s", r->plural);
    if (name.len > 0) {
        buf_append_str(&path, "/");
        effect_append_name(&path, name);
    }
    if (sub != NULL) {
        buf_printf(&path, "/%s", sub);
    }
    return effect_keep(s, &path);
}

/* --- the list of effects ---------------------------------------------------------------------- */

/* A failed allocation still gives the caller something to hang events on. */
static struct control_effect *effect_add(struct control_sync *s,
                                         enum control_method method,
                                         const char *verb,
                                         const struct kube_resource *resource,
                                         struct kvs_view path,
                                         yyjson_mut_val *body)
{
    struct control_run *r = effect_run(s);
    struct control_effect *e = arena_calloc(s->arena, 1, sizeof *e);
    struct buf text;

    if (e == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    buf_init(&text);
    if (body != NULL && kube_json_write(&text, body) != 0) {
        s->edit.failed = true;
    }
    e->run = r;
    e->method = method;
    e->verb = verb;
    e->subject = control_subject_id(path, 0);
    list_init(&e->node);
    e->resource = kube_resource_hold(resource);
    e->path = path;
    e->body = effect_keep(s, &text);
    *r->effects_end = e;
    r->effects_end = &e->next;
    if (r->explain != NULL) {
        buf_printf(r->explain, "%s %.*s%s%.*s\n", verb, (int)path.len, (const char *)path.data,
                   e->body.len > 0 ? " " : "", (int)e->body.len, (const char *)e->body.data);
    }
    return e;
}

static void effect_default_text(
    struct control_sync *s, yyjson_mut_val *object, const char *name, const char *a, const char *b)
{
    struct buf text;
    struct kvs_view kept;

    if (kube_json_get_str(object, name).len > 0) {
        return;
    }
    buf_init(&text);
    buf_printf(&text, "%s%s%s", a, a[0] == '\0' ? "" : "/", b);
    kept = effect_keep(s, &text);
    if (!s->edit.failed &&
        !yyjson_mut_obj_add_strncpy(s->edit.doc, object, name, kept.data, kept.len)) {
        s->edit.failed = true;
    }
}

struct control_effect *control_create(struct control_sync *s,
                                      const char *resource,
                                      struct kvs_view namespace,
                                      yyjson_mut_val *object)
{
    const struct kube_resource *r = control_named(s->control, resource);
    struct kvs_view name = kube_meta_name(object);
    struct control_effect *e;

    effect_default_text(s, object, "apiVersion", r->group, r->version);
    effect_default_text(s, object, "kind", "", r->kind);
    e = effect_add(s, CONTROL_CREATE, "POST", r,
                   control_path(s, r, NULL, namespace, view_make("", 0)), object);
    if (e != NULL) {
        e->subject = control_subject_id(
            name.len > 0 ? name : kube_meta_text(object, "generateName"), e->subject);
        e->run->created_bytes += e->body.len;
    }
    return e;
}

static bool
update_erases_data(struct control_sync *s, const struct kube_resource *r, yyjson_mut_val *object)
{
    const struct kube_cache *cache;

    if (r == NULL ||
        !kube_item_lean_lacks_data(r, kube_meta_namespace(object), kube_meta_name(object))) {
        return false;
    }
    cache = kube_client_cache(s->control->options.client, r);
    return cache != NULL && cache->is_lean;
}

struct control_effect *control_update(struct control_sync *s,
                                      const char *resource,
                                      const char *sub,
                                      yyjson_mut_val *object)
{
    const struct kube_resource *r = control_named(s->control, resource);

    kvs_assert(sub != NULL || !update_erases_data(s, r, object));
    return effect_add(s, CONTROL_UPDATE, "PUT", r,
                      control_path(s, r, sub, kube_meta_namespace(object), kube_meta_name(object)),
                      object);
}

struct control_effect *control_patch(struct control_sync *s,
                                     const char *resource,
                                     const char *sub,
                                     struct kvs_view namespace,
                                     struct kvs_view name,
                                     yyjson_mut_val *patch)
{
    const struct kube_resource *r = control_named(s->control, resource);

    return effect_add(s, CONTROL_PATCH, "PATCH", r, control_path(s, r, sub, namespace, name),
                      patch);
}

static yyjson_mut_val *
effect_delete_options(struct control_sync *s, struct kvs_view uid, const char *propagation)
{
    yyjson_mut_val *options = edit_new(&s->edit);

    edit_text(&s->edit, edit_object(&s->edit, options, "preconditions"), "uid", uid);
    if (propagation != NULL) {
        edit_text(&s->edit, options, "propagationPolicy", view_str(propagation));
    }
    return options;
}

struct control_effect *control_delete(struct control_sync *s,
                                      const char *resource,
                                      struct kvs_view namespace,
                                      struct kvs_view name,
                                      struct kvs_view uid,
                                      int64_t grace_s,
                                      const char *propagation)
{
    const struct kube_resource *r = control_named(s->control, resource);
    yyjson_mut_val *options = effect_delete_options(s, uid, propagation);

    if (grace_s >= 0) {
        edit_int(&s->edit, options, "gracePeriodSeconds", grace_s);
    }
    return effect_add(s, CONTROL_DELETE, "DELETE", r, control_path(s, r, NULL, namespace, name),
                      options);
}

struct control_effect *control_delete_unchanged(struct control_sync *s,
                                                const char *resource,
                                                const struct kube_item *item,
                                                const char *propagation)
{
    const struct kube_resource *r = control_named(s->control, resource);
    yyjson_mut_val *options = effect_delete_options(s, item->uid, propagation);
    char version[24];

    (void)snprintf(version, sizeof version, "%" PRIu64, item->revision);
    edit_text(&s->edit, kube_json_get(options, "preconditions"), "resourceVersion",
              view_str(version));
    return effect_add(s, CONTROL_DELETE, "DELETE", r,
                      control_path(s, r, NULL, item->namespace, item->name), options);
}

struct control_effect *
control_request(struct control_sync *s, const char *method, const char *path, yyjson_mut_val *body)
{
    struct kvs_view kept = {"", 0};

    if (arena_copy(s->arena, view_str(path), &kept) != 0) {
        s->edit.failed = true;
    }
    return effect_add(s, CONTROL_REQUEST, method, NULL, kept, body);
}

void control_ask(struct control_sync *s, const char *path)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, path);
    (void)effect_add(s, CONTROL_ASK, "GET", NULL, effect_keep(s, &text), NULL);
}

void control_consult(struct control_sync *s, const char *subject, yyjson_mut_val *arguments)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, subject);
    (void)effect_add(s, CONTROL_CONSULT, "ASK", NULL, effect_keep(s, &text), arguments);
}

const struct control_answer *control_find_answer(const struct control_sync *s, const char *path)
{
    const struct control_answer *answer = s->answer;

    while (answer != NULL && strcmp(answer->path, path) != 0) {
        answer = answer->next;
    }
    return answer;
}

const struct control_answer *control_answer(struct control_sync *s, const char *path)
{
    const struct control_answer *answer = control_find_answer(s, path);
    const struct control_effect *e = effect_run(s)->effects;

    while (e != NULL && (e->method != CONTROL_ASK || !view_equal_str(e->path, path))) {
        e = e->next;
    }
    if (answer == NULL && e == NULL) {
        control_ask(s, path);
    }
    return answer;
}

const struct control_answer *
control_attempt_patch(struct control_sync *s, struct kvs_view path, yyjson_mut_val *patch)
{
    const char *text = arena_strndup(s->arena, path.data, path.len);
    const struct control_answer *answer = control_find_answer(s, text);

    if (answer == NULL) {
        (void)effect_add(s, CONTROL_ASK, "PATCH", NULL, view_str(text), patch);
    }
    return answer;
}

struct control_effect *
control_after(struct control_sync *s, struct control_effect *e, struct control_effect *needed)
{
    struct control_run *r = effect_run(s);
    struct control_dependent *d;

    if (e == NULL || needed == NULL) {
        return e;
    }
    kvs_assert(e != needed && e->run == r && needed->run == r);
    kvs_assert(e->dependents == NULL); /* so there is no cycle */
    d = arena_calloc(s->arena, 1, sizeof *d);
    if (d == NULL) {
        s->edit.failed = true;
        return e;
    }
    *d = (struct control_dependent){needed->dependents, e};
    needed->dependents = d;
    e->n_needed++;
    if (r->explain != NULL) {
        buf_printf(r->explain, "after %s %.*s\n", needed->verb, PRINT_VIEW(needed->path));
    }
    return e;
}

void control_subject(struct control_effect *e, struct kvs_view subject)
{
    if (e != NULL) {
        e->subject = control_subject_id(subject, 0);
    }
}

void control_again(struct control_sync *s, uint64_t after_ms)
{
    struct control_run *r = effect_run(s);

    after_ms = after_ms < AGAIN_MAX_MS ? after_ms : AGAIN_MAX_MS;
    if (after_ms == 0) {
        r->has_more = true;
    } else if (after_ms < r->again_ms) {
        r->again_ms = after_ms;
    }
    if (r->explain != NULL) {
        buf_printf(r->explain, "again %" PRIu64 "\n", after_ms);
    }
}

void control_retry(struct control_sync *s, uint64_t after_ms)
{
    effect_run(s)->worker->n_retries++;
    control_again(s, after_ms);
}

void control_queue(struct control_sync *s, struct kvs_view key)
{
    struct control_run *r = effect_run(s);

    if (r->explain != NULL) {
        buf_printf(r->explain, "queue %.*s\n", key.len == 0 ? 1 : (int)key.len,
                   key.len == 0 ? "-" : (const char *)key.data);
    } else if (control_queue_add(r->worker, key) != 0) {
        s->edit.failed = true;
    }
}

/* --- events ----------------------------------------------------------------------------------- */

static struct kvs_view effect_copy(struct control_sync *s, struct kvs_view text)
{
    struct kvs_view kept = {"", 0};

    if (text.len > 0 && arena_copy(s->arena, text, &kept) != 0) {
        s->edit.failed = true;
    }
    return kept;
}

static struct control_event effect_event(struct control_sync *s,
                                         yyjson_mut_val *about,
                                         const char *type,
                                         const char *reason,
                                         struct kvs_view message)
{
    struct control_ref ref = control_ref_of(about);

    ref.api_version = effect_copy(s, ref.api_version);
    ref.kind = effect_copy(s, ref.kind);
    ref.namespace = effect_copy(s, ref.namespace);
    ref.name = effect_copy(s, ref.name);
    ref.uid = effect_copy(s, ref.uid);
    ref.resource_version = effect_copy(s, ref.resource_version);
    return (struct control_event){
        .about = ref, .type = view_str(type), .reason = view_str(reason), .message = message};
}

static void
effect_explain_event(struct control_run *r, const char *when, const struct control_event *e)
{
    if (r->explain != NULL) {
        buf_printf(r->explain, "event%s %s %s %.*s\n", when, (const char *)e->type.data,
                   (const char *)e->reason.data, (int)e->message.len,
                   (const char *)e->message.data);
    }
}

void control_event(struct control_sync *s,
                   yyjson_mut_val *about,
                   const char *type,
                   const char *reason,
                   const char *format,
                   ...)
{
    struct control_run *r = effect_run(s);
    struct control_said *said = arena_calloc(s->arena, 1, sizeof *said);
    char text[1024];
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (said == NULL || len < 0) {
        s->edit.failed = true;
        return;
    }
    len = len < (int)sizeof text ? len : (int)sizeof text - 1;
    said->event =
        effect_event(s, about, type, reason, effect_copy(s, view_make(text, (size_t)len)));
    *r->said_end = said;
    r->said_end = &said->next;
    effect_explain_event(r, "", &said->event);
}

static void effect_notice(struct control_sync *s,
                          struct control_effect *e,
                          bool if_failed,
                          const struct control_event *event)
{
    if (e == NULL) {
        return; /* s->edit.failed */
    }
    kvs_assert(e->run == effect_run(s));
    kvs_assert(e->n_notices < CONTROL_EVENTS_MAX);
    e->notices[e->n_notices++] = (struct control_notice){.if_failed = if_failed, .event = *event};
    effect_explain_event(effect_run(s), if_failed ? " if failed" : " if done", event);
}

void control_event_done(struct control_sync *s,
                        struct control_effect *e,
                        yyjson_mut_val *about,
                        const char *reason,
                        const char *text)
{
    const struct control_event event =
        effect_event(s, about, "Normal", reason, effect_copy(s, view_str(text)));

    effect_notice(s, e, false, &event);
}

void control_event_failed(struct control_sync *s,
                          struct control_effect *e,
                          yyjson_mut_val *about,
                          const char *reason,
                          const char *text)
{
    const struct control_event event =
        effect_event(s, about, "Warning", reason, effect_copy(s, view_str(text)));

    effect_notice(s, e, true, &event);
}
