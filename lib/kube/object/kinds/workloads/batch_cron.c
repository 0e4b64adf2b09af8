/* Validation of CronJobs. */
#include <stdio.h>
#include <string.h>

#include "base/search.h"
#include "kube/object/kinds/workloads/batch_int.h"
#include "kube/object/text/cron.h"
#include "kube/object/text/zone.h"

static void check_schedule(const struct check *spec)
{
    struct kvs_view schedule = kube_json_get_str(spec->object, "schedule");
    struct kube_cron cron;
    BUF(why);
    int err;

    if (!check_required(spec, "schedule")) {
        return;
    }
    err = kube_cron_parse(schedule, &cron, &why);
    if (err == 0) {
        kube_cron_fini(&cron);
    } else if (err == KVS_E_INVALID) {
        buf_append_u8(&why, 0);
    }
    if (why.failed || err == KVS_E_NOMEM) {
        spec->errors->failed = true;
    } else if (err != 0) {
        check_say(spec, "schedule", kube_bad_string(schedule), (const char *)why.data);
    }
    if (!view_contains(schedule, "TZ")) {
        return;
    }
    /* Schedules that name a time zone were once valid; stored ones stay valid. */
    if (!view_contains(pod_text(spec->old, "schedule"), "TZ")) {
        check_say(spec, "schedule", kube_bad_string(schedule),
                  "cannot use TZ or CRON_TZ in schedule, use timeZone field instead");
    } else if (kube_json_is_set(kube_json_get(spec->object, "timeZone"))) {
        check_say(spec, "schedule", kube_bad_string(schedule),
                  "cannot use both timeZone field and TZ or CRON_TZ in schedule");
    }
}

static void check_time_zone(const struct check *spec)
{
    yyjson_mut_val *value = kube_json_get(spec->object, "timeZone");
    struct kvs_view name = kube_json_str(value);
    struct kube_zone *zone = NULL;
    char why[160];
    int err;

    if (!yyjson_mut_is_str(value) ||
        (spec->old != NULL && check_equal(spec, value, kube_json_get(spec->old, "timeZone")))) {
        return;
    }
    if (name.len == 0) {
        check_say(spec, "timeZone", kube_bad_string(view_str("")),
                  "timeZone must be nil or non-empty string");
        return;
    }
    if (name.len == strlen("Local") && strncasecmp(name.data, "Local", name.len) == 0) {
        check_say(spec, "timeZone", kube_bad_string(name),
                  "timeZone must be an explicit time zone as defined in "
                  "https://www.iana.org/time-zones");
        return;
    }
    err = kube_zone_open(name, &zone, NULL);
    if (err == KVS_E_NOMEM) {
        spec->errors->failed = true;
    } else if (err != 0) {
        (void)snprintf(why, sizeof why, "unknown time zone %.*s", (int)name.len,
                       (const char *)name.data);
        check_say(spec, "timeZone", kube_bad_string(name), why);
    }
    kube_zone_close(zone);
}

/* The server generates the selectors of a CronJob's jobs. */
static void check_job_template(const struct check *spec)
{
    static const char *const unset[] = {"nil", "false"};
    struct kube_path template_path;
    struct kube_path path;
    struct kube_path manual;
    struct check template;
    struct check job;
    struct buf text;

    check_enter(spec, "jobTemplate", &template_path, &template);
    check_enter(&template, "spec", &path, &job);
    job_check_spec(&job);
    if (kube_json_is_set(kube_json_get(job.object, "selector"))) {
        buf_init(&text);
        check_print_selector(&text, kube_json_get(job.object, "selector"));
        check_say_text(&job, "selector", &text, "`selector` will be auto-generated");
    }
    if (kube_json_get_bool(job.object, "manualSelector")) {
        manual = kube_path_child(&path, "manualSelector");
        kube_errors_not_supported(spec->errors, &manual, kube_bad_bool(true), unset,
                                  ARRAY_LEN(unset));
    }
}

/* A job's name is the CronJob's name plus the scheduled minute. */
static void check_name_fits(yyjson_mut_val *object, struct kube_errors *errors)
{
    enum { LONGEST = 52 };
    struct kvs_view name = pod_text(kube_json_get(object, "metadata"), "name");
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, "name");

    if (name.len > LONGEST) {
        kube_errors_invalid(errors, &path, kube_bad_string(name),
                            "must be no more than 52 characters");
    }
}

void cronjob_validate(const struct kube_change *change,
                      yyjson_mut_val *object,
                      struct kube_errors *errors)
{
    static const char *const policies[] = {"Allow", "Forbid", "Replace"};
    struct kube_path path;
    struct check spec = job_enter(change, object, errors, &path);

    check_schedule(&spec);
    check_not_negative(&spec, "startingDeadlineSeconds");
    check_time_zone(&spec);
    check_required_one_of(&spec, "concurrencyPolicy", policies, ARRAY_LEN(policies));
    check_job_template(&spec);
    check_not_negative(&spec, "successfulJobsHistoryLimit");
    check_not_negative(&spec, "failedJobsHistoryLimit");
    if (change->old == NULL) {
        check_name_fits(object, errors);
    }
}
