/* Warnings about workloads: their pod templates, and names that pods inherit. */
#include <string.h>

#include "kube/object/kinds/pods/pod_warn.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/object_meta.h"

static const char in_pods[] = "Pod names and hostnames";

void pod_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    if (change->old == NULL) { /* pods are mostly updated by programs */
        warn_of_name(out, object, "the Pod's hostname");
        pod_warn_template(change, out, NULL, object);
    }
}

/* A change of metadata or status alone brings no warnings. */
static bool warns_of_spec(const struct kube_change *change, yyjson_mut_val *object)
{
    return change->old == NULL || kube_meta_generation(object) != kube_meta_generation(change->old);
}

static void warn_of_template(const struct kube_change *change,
                             yyjson_mut_val *object,
                             const struct kube_path *spec_path,
                             yyjson_mut_val *spec,
                             struct buf *out)
{
    struct kube_path path = kube_path_child(spec_path, "template");

    if (warns_of_spec(change, object)) {
        pod_warn_template(change, out, &path, kube_json_get(spec, "template"));
    }
}

void pod_template_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    warn_of_template(change, object, NULL, object, out);
}

void daemonset_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kube_path path = kube_path_root("spec");

    warn_of_template(change, object, &path, kube_json_get(object, "spec"), out);
}

void replicas_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    if (change->old == NULL) {
        warn_of_name(out, object, in_pods);
    }
    /* Kubernetes does not look at the new template of a ReplicationController. */
    if (change->old == NULL || change->resource->id != KUBE_RES_REPLICATION_CONTROLLER) {
        daemonset_warn(change, object, out);
    }
}

void statefulset_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char *const maps[] = {"requests", "limits"};
    struct kube_path path = kube_path_root("spec");
    struct kube_path list = kube_path_child(&path, "volumeClaimTemplates");
    yyjson_mut_val *spec = kube_json_get(object, "spec");

    daemonset_warn(change, object, out);
    JSON_EACH(claim, kube_json_get(spec, "volumeClaimTemplates")) {
        yyjson_mut_val *amounts = kube_json_get(kube_json_get(claim, "spec"), "resources");
        struct kube_path at = kube_path_index(&list, JSON_INDEX(claim));
        struct kube_path resources =
            kube_path_child(&at, change->old == NULL ? "resources" : "Spec.resources");

        for (size_t m = 0; m < ARRAY_LEN(maps); m++) {
            struct kube_path map = kube_path_child(&resources, maps[m]);

            warn_of_fraction(out, &map, kube_json_get(amounts, maps[m]), "storage");
        }
    }
    if (change_since(change, 33) &&
        kube_json_get_int(kube_json_get(object, "spec"), "revisionHistoryLimit", 0) < 0) {
        warn_say(out, "spec.revisionHistoryLimit: a negative value retains all historical "
                      "revisions; a value >= 0 is recommended");
    }
}

static void warn_of_job(const struct kube_change *change,
                        yyjson_mut_val *object,
                        const struct kube_path *path,
                        yyjson_mut_val *spec,
                        struct buf *out)
{
    enum { COMPLETIONS = 100000, PARALLELISM = 10000 };

    if (change->old == NULL) {
        warn_of_name(out, object, in_pods);
    }
    if (warns_of_spec(change, object) && kube_json_is(spec, "completionMode", "Indexed") &&
        kube_json_get_int(spec, "completions", 0) > COMPLETIONS &&
        kube_json_get_int(spec, "parallelism", 0) > PARALLELISM) {
        warn_at(out, path, NULL,
                "In Indexed Jobs with a number of completions higher than 10^5 and a parallelism "
                "higher than 10^4, Kubernetes might not be able to track completedIndexes when a "
                "big number of indexes fail");
    }
    warn_of_template(change, object, path, spec, out);
}

void job_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kube_path path = kube_path_root("spec");

    warn_of_job(change, object, &path, kube_json_get(object, "spec"), out);
}

void cronjob_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kube_path path = kube_path_root("spec");
    struct kube_path template = kube_path_child(&path, "jobTemplate");
    struct kube_path job = kube_path_child(&template, "spec");
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    struct kvs_view schedule = kube_json_get_str(spec, "schedule");

    warn_of_job(change, object, &job, kube_json_get(kube_json_get(spec, "jobTemplate"), "spec"),
                out);
    if (change->old != NULL && schedule.len > 0 &&
        memmem(schedule.data, schedule.len, "TZ", 2) != NULL) {
        warn_say(out, "cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, see "
                      "https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for "
                      "more details");
    }
}
