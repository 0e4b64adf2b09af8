/* Cron jobs: a job each time that a schedule says so.
 *
 * What runs is seen from the jobs that are there, what has been started from their names, which
 * hold the minute, and status.lastScheduleTime. So a time is used once, whoever crashes when.
 * Facts: Kubernetes 1.32. */
#include "kube/control/controllers/controllers.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/workloads/cronjob_time.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define SCHEDULED_AT "batch.kubernetes.io/cronjob-scheduled-timestamp"

struct cronjob_run {
    const struct kube_item *item;
    yyjson_mut_val *object;
    int64_t start_s;
    const char *end;                 /* "Complete", "Failed"; NULL: has not ended */
    struct control_effect *replaced; /* its deletion for the next job */
};

struct cronjob {
    struct control_sync *s;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *status; /* what it will be: a copy */
    struct cronjob_run *runs;
    size_t n_runs;
    struct kube_zone *zone;
    struct kube_cron cron;
    struct control_effect *created;     /* the next job; NULL: none */
    const struct kube_item *unrecorded; /* a job that the stored lastScheduleTime does not cover */
    struct control_effect *written;     /* the status */
};

/* --- the jobs that are there ------------------------------------------------------------------ */

static const char *run_end(yyjson_mut_val *job)
{
    yyjson_mut_val *status = kube_json_get(job, "status");

    if (condition_is(status, "Complete", "True")) {
        return "Complete";
    }
    return condition_is(status, "Failed", "True") ? "Failed" : NULL;
}

static int run_order(const void *left, const void *right)
{
    const struct cronjob_run *a = left;
    const struct cronjob_run *b = right;

    if (a->start_s != b->start_s) {
        return a->start_s < b->start_s ? -1 : 1;
    }
    return view_compare(a->item->name, b->item->name);
}

static bool cronjob_read_runs(struct cronjob *c)
{
    struct control_filter filter = {.namespace = kube_meta_namespace(c->object),
                                    .owner = kube_meta_uid(c->object)};
    struct kube_item **items = NULL;
    size_t n = control_find(c->s, "jobs", &filter, &items);

    c->runs = arena_calloc(c->s->arena, n + 1, sizeof *c->runs);
    if (c->runs == NULL) {
        c->s->edit.failed = true;
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *job = control_read(c->s, items[i]);

        c->runs[i] = (struct cronjob_run){
            .item = items[i],
            .object = job,
            .start_s = kube_json_get_time(kube_json_get(job, "status"), "startTime"),
            .end = run_end(job)};
    }
    c->n_runs = n;
    qsort(c->runs, n, sizeof *c->runs, run_order);
    return !c->s->edit.failed;
}

static struct cronjob_run *cronjob_find_run(const struct cronjob *c, struct kvs_view uid)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        if (view_equal(c->runs[i].item->uid, uid)) {
            return &c->runs[i];
        }
    }
    return NULL;
}

/* --- status.active ---------------------------------------------------------------------------- */

static yyjson_mut_val *run_reference(struct control_sync *s, const struct cronjob_run *run)
{
    yyjson_mut_val *reference = edit_new(&s->edit);

    edit_text(&s->edit, reference, "kind", VIEW_LITERAL("Job"));
    edit_text(&s->edit, reference, "namespace", run->item->namespace);
    edit_text(&s->edit, reference, "name", run->item->name);
    edit_text(&s->edit, reference, "uid", run->item->uid);
    edit_text(&s->edit, reference, "apiVersion", VIEW_LITERAL("batch/v1"));
    edit_text(&s->edit, reference, "resourceVersion", kube_meta_resource_version(run->object));
    return reference;
}

/* What was active and is not any more: users are told. The references that stay are kept as they
 * are, so that the status does not change with each change of a job. */
static void cronjob_keep_active(struct cronjob *c, yyjson_mut_val *before)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(before);
    yyjson_mut_val *reference;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        const struct cronjob_run *run = cronjob_find_run(c, kube_json_get_str(reference, "uid"));
        struct kvs_view name = kube_json_get_str(reference, "name");

        if (run == NULL && c->s->stuck_ms > 0 &&
            kube_json_is(c->spec, "concurrencyPolicy", "Replace")) {
            continue; /* an earlier sync has replaced it, but has not written the status */
        }
        if (run == NULL) {
            control_event(c->s, c->object, "Normal", "MissingJob", "Active job went missing: %.*s",
                          PRINT_VIEW(name));
        } else if (run->end != NULL) {
            control_event(c->s, c->object, "Normal", "SawCompletedJob",
                          "Saw completed job: %.*s, condition: %s", PRINT_VIEW(name), run->end);
        } else {
            edit_append(&c->s->edit, c->status, "active",
                        kube_json_copy(c->s->edit.doc, reference));
        }
    }
}

static bool list_has(yyjson_mut_val *references, struct kvs_view uid)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(references);
    yyjson_mut_val *reference;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(reference, "uid"), uid)) {
            return true;
        }
    }
    return false;
}

static void cronjob_track(struct cronjob *c)
{
    yyjson_mut_val *before = kube_json_get(kube_json_get(c->object, "status"), "active");
    int64_t success_s = kube_json_get_time(c->status, "lastSuccessfulTime");
    struct kvs_view scheduled;

    kube_json_remove(c->status, "active");
    cronjob_keep_active(c, before);
    for (size_t i = 0; i < c->n_runs; i++) {
        const struct cronjob_run *run = &c->runs[i];
        int64_t end_s = kube_json_get_time(kube_json_get(run->object, "status"), "completionTime");

        if (run->end != NULL) {
            success_s = end_s > success_s ? end_s : success_s;
        } else if (list_has(before, run->item->uid)) {
            continue;
        } else if (kube_meta_annotation(run->object, VIEW_LITERAL(SCHEDULED_AT), &scheduled)) {
            edit_append(&c->s->edit, c->status, "active", run_reference(c->s, run));
        } else {
            control_event(c->s, c->object, "Warning", "UnexpectedJob",
                          "Saw a job that the controller did not create or forgot: %.*s",
                          PRINT_VIEW(run->item->name));
        }
    }
    if (success_s > 0) {
        edit_time(&c->s->edit, c->status, "lastSuccessfulTime", success_s);
    }
}

/* --- history ---------------------------------------------------------------------------------- */

static struct control_effect *cronjob_delete(struct cronjob *c, const struct kube_item *job)
{
    struct control_effect *e = control_delete_unchanged(c->s, "jobs", job, "Background");

    control_event_done(c->s, e, c->object, "SuccessfulDelete",
                       sync_print(c->s, "Deleted job %.*s", PRINT_VIEW(job->name)).data);
    control_event_failed(c->s, e, c->object, "FailedDelete", "Deleted job: %M");
    return e;
}

/* The oldest go first. */
static void cronjob_forget(struct cronjob *c, const char *end, int64_t limit)
{
    int64_t n = 0;

    for (size_t i = 0; i < c->n_runs; i++) {
        n += c->runs[i].end != NULL && strcmp(c->runs[i].end, end) == 0;
    }
    for (size_t i = 0; i < c->n_runs && n > limit; i++) {
        if (c->runs[i].end != NULL && strcmp(c->runs[i].end, end) == 0) {
            /* Its time would be used again if neither it nor the status were there. */
            (void)control_after(c->s, cronjob_delete(c, c->runs[i].item),
                                c->runs[i].item == c->unrecorded ? c->written : NULL);
            n--;
        }
    }
}

/* --- the next job ----------------------------------------------------------------------------- */

static yyjson_mut_val *cronjob_job(struct cronjob *c, struct kvs_view name, int64_t at_s)
{
    static const char *const kept[] = {"labels", "annotations"};
    struct control_sync *s = c->s;
    yyjson_mut_val *template = kube_json_get(c->spec, "jobTemplate");
    yyjson_mut_val *from = kube_json_get(template, "metadata");
    yyjson_mut_val *job = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, job, "metadata");
    char text[CRONJOB_TIME_TEXT_MAX];

    edit_text(&s->edit, metadata, "name", name);
    edit_text(&s->edit, metadata, "namespace", kube_meta_namespace(c->object));
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        if (kube_json_is_set(kube_json_get(from, kept[i]))) {
            edit_copy(&s->edit, metadata, kept[i], kube_json_get(from, kept[i]));
        }
    }
    cronjob_time_print(c->zone, at_s, text);
    edit_map(&s->edit, edit_object(&s->edit, metadata, "annotations"), VIEW_LITERAL(SCHEDULED_AT),
             view_str(text));
    edit_append(&s->edit, metadata, "ownerReferences",
                owner_reference(s, &owner_cronjob, c->object));
    edit_copy(&s->edit, job, "spec", kube_json_get(template, "spec"));
    return job;
}

/* True if what runs now allows another job; ends it, if it is to be replaced. */
static bool cronjob_make_room(struct cronjob *c)
{
    yyjson_mut_val *active = kube_json_get(c->status, "active");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(active);
    yyjson_mut_val *reference;

    if (yyjson_mut_arr_size(active) == 0) {
        return true;
    }
    if (kube_json_is(c->spec, "concurrencyPolicy", "Forbid")) {
        control_event(c->s, c->object, "Normal", "JobAlreadyActive",
                      "Not starting job because prior execution is running and concurrency policy "
                      "is Forbid");
        return false;
    }
    if (kube_json_is(c->spec, "concurrencyPolicy", "Replace")) {
        while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
            struct cronjob_run *run = cronjob_find_run(c, kube_json_get_str(reference, "uid"));

            run->replaced = cronjob_delete(c, run->item);
        }
        kube_json_remove(c->status, "active");
    }
    return true;
}

static void cronjob_start(struct cronjob *c, int64_t at_s)
{
    struct control_sync *s = c->s;
    struct kvs_view namespace = kube_meta_namespace(c->object);
    struct kvs_view name =
        sync_print(s, "%.*s-%lld", PRINT_VIEW(kube_meta_name(c->object)), (long long)(at_s / 60));
    struct control_effect *e;

    c->unrecorded = control_item(s->control, "jobs", namespace, name);
    if (c->unrecorded == NULL) {
        if (!cronjob_make_room(c)) {
            return;
        }
        e = control_create(s, "jobs", namespace, cronjob_job(c, name, at_s));
        control_event_done(s, e, c->object, "SuccessfulCreate",
                           sync_print(s, "Created job %.*s", PRINT_VIEW(name)).data);
        control_event_failed(s, e, c->object, "FailedCreate", "Error creating job: %M");
        for (size_t i = 0; i < c->n_runs; i++) {
            (void)control_after(s, e, c->runs[i].replaced);
        }
        if (!kube_json_is(c->spec, "concurrencyPolicy", "Allow")) {
            control_subject(e, VIEW_LITERAL("the only job"));
        }
        c->created = e;
    }
    edit_time(&s->edit, c->status, "lastScheduleTime", at_s);
}

/* --- the schedule ----------------------------------------------------------------------------- */

/* False, and users are told, if it cannot be read; ended by the caller otherwise. */
static bool cronjob_read_schedule(struct cronjob *c)
{
    struct kvs_view schedule = kube_json_get_str(c->spec, "schedule");
    struct kvs_view zone = kube_json_get_str(c->spec, "timeZone");
    struct buf why;
    int err;

    if (schedule.len > 0 && memmem(schedule.data, schedule.len, "TZ", 2) != NULL) {
        control_event(c->s, c->object, "Warning", "UnsupportedSchedule",
                      "The schedule \"%.*s\" names a time zone; use spec.timeZone instead",
                      PRINT_VIEW(schedule));
    }
    buf_init(&why);
    err = kube_zone_open(zone, &c->zone, &why);
    if (err == KVS_E_INVALID) {
        control_event(c->s, c->object, "Warning", "UnknownTimeZone", "invalid timeZone: %.*s",
                      (int)why.len, (const char *)why.data);
    } else if (err == 0) {
        err = kube_cron_parse(schedule, &c->cron, &why);
        if (err == KVS_E_INVALID) {
            control_event(c->s, c->object, "Warning", "UnparseableSchedule",
                          "unparseable schedule: \"%.*s\" : %.*s", PRINT_VIEW(schedule),
                          (int)why.len, (const char *)why.data);
        }
        if (err != 0) {
            kube_zone_close(c->zone);
        }
    }
    c->s->edit.failed = c->s->edit.failed || err == KVS_E_NOMEM;
    buf_fini(&why);
    return err == 0;
}

static void cronjob_run_due(struct cronjob *c)
{
    struct control_sync *s = c->s;
    int64_t now_s = sync_now_s(s);
    int64_t deadline_s = kube_json_get_int(c->spec, "startingDeadlineSeconds", -1);
    int64_t after_s = kube_json_get_time(c->status, "lastScheduleTime");
    bool missed_many;
    int64_t at_s;

    if (after_s == 0) {
        after_s = kube_json_get_time(kube_meta_get(c->object), "creationTimestamp");
    }
    if (deadline_s >= 0 && now_s - deadline_s > after_s) {
        after_s = now_s - deadline_s;
    }
    if (!cronjob_time_last(&c->cron, c->zone, after_s, now_s, &at_s, &missed_many)) {
        return;
    }
    if (missed_many) {
        control_event(s, c->object, "Warning", "TooManyMissedTimes",
                      "too many missed start times. Set or decrease .spec.startingDeadlineSeconds "
                      "or check clock skew");
    }
    cronjob_start(c, at_s);
}

static void cronjob_schedule(struct cronjob *c)
{
    int64_t next_s;

    if (kube_json_get_bool(c->spec, "suspend") || !cronjob_read_schedule(c)) {
        return;
    }
    cronjob_run_due(c);
    if (kube_cron_next(&c->cron, c->zone, sync_now_s(c->s), &next_s) == 0) {
        sync_again_at(c->s, next_s);
    } else {
        control_event(c->s, c->object, "Warning", "InvalidSchedule",
                      "invalid schedule: %.*s : it names no date that exists",
                      PRINT_VIEW(kube_json_get_str(c->spec, "schedule")));
    }
    kube_cron_fini(&c->cron);
    kube_zone_close(c->zone);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void cronjob_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct cronjob c = {.s = s};
    yyjson_mut_val *tracked;

    control_split_key(key, &namespace, &name);
    c.object = control_get(s, "cronjobs", namespace, name);
    if (c.object == NULL) {
        return;
    }
    c.spec = kube_json_get(c.object, "spec");
    c.status = kube_json_copy(s->edit.doc, kube_json_get(c.object, "status"));
    if (!yyjson_mut_is_obj(c.status)) {
        c.status = edit_new(&s->edit);
    }
    if (!cronjob_read_runs(&c)) {
        return;
    }
    cronjob_track(&c);
    if (kube_meta_is_deleting(c.object)) {
        (void)status_update(s, "cronjobs", c.object, c.status);
        return;
    }
    tracked = kube_json_copy(s->edit.doc, c.status);
    cronjob_schedule(&c);
    /* What is known of the other jobs does not wait long for the new one; the next sync finds it.
     */
    if (c.created != NULL && tracked != NULL && control_is_stuck(s)) {
        c.written = status_update(s, "cronjobs", c.object, tracked);
    }
    if (c.written == NULL) {
        c.written = control_after(s, status_update(s, "cronjobs", c.object, c.status), c.created);
    }
    cronjob_forget(&c, "Complete", kube_json_get_int(c.spec, "successfulJobsHistoryLimit", 3));
    cronjob_forget(&c, "Failed", kube_json_get_int(c.spec, "failedJobsHistoryLimit", 1));
}

static void
cronjob_map_job(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    control_map_owner(m, owner_cronjob.kind, old, now);
}

static const struct control_watch cronjob_watches[] = {
    {"cronjobs", control_map_self},
    {"jobs", cronjob_map_job},
    {NULL, NULL},
};

const struct controller controller_cronjob = {
    .name = "cronjob-controller",
    .watches = cronjob_watches,
    .sync = cronjob_sync,
    .may_overlap = true,
};
