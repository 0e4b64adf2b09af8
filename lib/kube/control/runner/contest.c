/* Two writers that disagree about an object would overwrite each other as fast as they can. A
 * controller notices that when its updates keep changing an object to the same result, or when it
 * keeps creating the same object. It then waits longer and longer before the next write. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"

enum { REPEATS_FREE = 5, DOUBLINGS_MAX = 6, MS_IN_NS = 1000000 };
#define SECOND_NS UINT64_C(1000000000)
/* A contest is over if no update is needed for so long. */
#define PEACE_NS (5 * SECOND_NS)

/* A controller's recent updates of one object. Times are monotonic. */
struct control_contest {
    uint64_t id;
    uint64_t result; /* a hash of the object after the last update; 0: not computed */
    uint64_t revision;
    uint64_t free_ns; /* no update is sent before this time */
    unsigned repeats; /* updates in a row with the result of the one before */
};

/* The same content for a new owner of the same name, such as a namespace, is another creation. */
static uint64_t creation_id(const struct control_effect *e, uint64_t id)
{
    const struct control_worker *w = e->run->worker;
    const char *created = e->resource->plural;

    if (strcmp(created, "pods") == 0 || strcmp(created, "persistentvolumeclaims") == 0 ||
        strcmp(created, "volumeattachments") == 0) {
        return 0; /* they are replaced in ordinary work */
    }
    for (const struct control_watch *at = w->controller->watches; at->resource != NULL; at++) {
        const struct kube_cache *cache =
            strcmp(at->resource, "*") == 0 ? NULL : control_cache(w->control, at->resource);
        const struct kube_item *owner =
            cache == NULL ? NULL : kube_cache_get(cache, e->run->key->text);

        id = owner == NULL ? id : control_subject_id(owner->uid, id);
    }
    return control_subject_id(e->body, id);
}

static uint64_t contest_id(const struct control_effect *e)
{
    const struct control_worker *w = e->run->worker;
    uint64_t id = control_subject_id(e->path, (uint64_t)(w - w->control->workers));

    if (e->method == CONTROL_CREATE) {
        return creation_id(e, id);
    }
    return e->method == CONTROL_UPDATE || e->method == CONTROL_PATCH ? id : 0;
}

/* These differ between two updates that say the same. */
static bool is_volatile(struct kvs_view name)
{
    return view_equal_str(name, "resourceVersion") || view_equal_str(name, "managedFields") ||
           view_equal_str(name, "generation") || view_equal_str(name, "timeAdded") ||
           view_ends_with(name, "Time") || view_ends_with(name, "-time");
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth */
static uint64_t hash_value(yyjson_mut_val *value, uint64_t hash)
{
    const uint64_t plain[] = {yyjson_mut_get_type(value), yyjson_mut_is_true(value),
                              yyjson_mut_get_uint(value)};

    hash = control_subject_id(kube_json_str(value), checksum64(plain, sizeof plain, hash));
    JSON_EACH(item, value) {
        hash = hash_value(item, hash);
    }
    JSON_EACH_KEY(key, value) {
        if (!is_volatile(kube_json_str(key))) {
            hash = hash_value(yyjson_mut_obj_iter_get_val(key), hash_value(key, hash));
        }
    }
    return hash;
}

static void
contest_report(const struct control_effect *e, yyjson_mut_val *object, uint64_t pause_ns)
{
    const struct control_worker *w = e->run->worker;
    struct control_event event = {.about = control_ref_of(object),
                                  .type = view_str("Warning"),
                                  .reason = view_str("UpdatesUndone")};
    char text[1024];

    (void)snprintf(text, sizeof text, "%.*s", PRINT_VIEW(e->path));
    log_warn(w->control->options.log, "another writer keeps undoing an update; backing off",
             LOG_STR("component", w->controller->name), LOG_STR("resource", text),
             LOG_DURATION("pause", pause_ns));
    (void)snprintf(text, sizeof text,
                   "Another writer keeps undoing the updates of %s, which now waits up to %d s "
                   "between them. Turn one of the two off.",
                   w->controller->name, 1 << DOUBLINGS_MAX);
    event.message = view_str(text);
    control_events_post(w->events, &event);
}

static void
contest_follow(struct control_contest *t, const struct control_effect *e, uint64_t now_ns)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *object;
    uint64_t result;

    if (kube_json_read_into(e->run->sync.edit.doc, e->call.json, &limits, &object, NULL) != 0) {
        return;
    }
    if (!view_ends_with(e->path, "/status")) {
        kube_json_remove(object, "status"); /* another controller follows the contest there */
    }
    result = e->method == CONTROL_CREATE ? t->id : hash_value(object, 0);
    t->repeats = result == t->result ? t->repeats + 1 : 0;
    t->result = result;
    t->revision = e->call.revision;
    t->free_ns = now_ns;
    if (t->repeats >= REPEATS_FREE) {
        unsigned doublings = t->repeats - REPEATS_FREE;

        t->free_ns += SECOND_NS << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX);
        contest_report(e, object, t->free_ns - now_ns);
    }
}

static struct control_contest *contest_find(const struct control_effect *e)
{
    return e->contest != 0 ? map_get(&e->run->worker->control->contests, e->contest) : NULL;
}

void control_contests_expire(struct control *c, uint64_t now_ns)
{
    struct map old = c->contests;
    struct control_contest *t;

    if (now_ns < c->expiry_ns) {
        return;
    }
    c->expiry_ns = now_ns + PEACE_NS;
    map_init(&c->contests);
    for (size_t at = 0; (t = map_next(&old, &at)) != NULL;) {
        if (now_ns > t->free_ns + PEACE_NS || map_put(&c->contests, t->id, t) != 0) {
            kvs_free(t);
        }
    }
    map_fini(&old);
}

void control_contest_note(const struct control_effect *e)
{
    struct control *c = e->run->worker->control;
    uint64_t now_ns = clock_ns(c->options.clock);
    struct control_contest *t = contest_find(e);

    if (t != NULL && e->call.revision != t->revision) { /* otherwise it has changed nothing */
        t->result = now_ns <= t->free_ns + PEACE_NS ? t->result : 0;
        contest_follow(t, e, now_ns);
    } else if (t == NULL && e->contest != 0 && (t = kvs_malloc(sizeof *t)) != NULL) {
        control_contests_expire(c, now_ns);
        *t = (struct control_contest){
            .id = e->contest, .revision = e->call.revision, .free_ns = now_ns};
        if (map_put(&c->contests, t->id, t) != 0) {
            kvs_free(t);
        }
    }
}

void control_contest_hold(struct control_run *r)
{
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        const struct control_contest *t;

        e->contest = contest_id(e);
        t = contest_find(e);
        if (t != NULL && t->free_ns > r->begin_ns) {
            control_send_drop(e);
            control_again(&r->sync, (t->free_ns - r->begin_ns) / MS_IN_NS + 1);
        }
    }
}
