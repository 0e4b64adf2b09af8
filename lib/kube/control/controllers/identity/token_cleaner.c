/* Cleans up token secrets that Kubernetes before 1.24 generated (kube/access/auth/secret_token.h).
 * One that is unused for the clean-up period is marked as invalid, and deleted after another such
 * period.
 *
 * Runs once a day and not on changes, so a user who removes the mark has time to use the token. */
#include <string.h>

#include "base/rcbuf.h"
#include "kube/access/auth/secret_token.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/kinds/pods/pod_reference.h"
#include "kube/object/meta/object_meta.h"

/* False also if `day` is no date. */
static bool day_ended_by(struct kvs_view day, int64_t cutoff_s)
{
    int64_t begin_s;

    return kube_token_day_parse(day, &begin_s) && begin_s + KUBE_TOKEN_DAY_S <= cutoff_s;
}

static bool secret_is_generated(struct control_sync *s, yyjson_mut_val *secret)
{
    yyjson_mut_val *notes = kube_meta_annotations(secret);
    struct kvs_view uid = kube_json_get_str(notes, "kubernetes.io/service-account.uid");
    yyjson_mut_val *account =
        control_get(s, "serviceaccounts", kube_meta_namespace(secret),
                    kube_json_get_str(notes, "kubernetes.io/service-account.name"));

    return account != NULL && (uid.len == 0 || view_equal(uid, kube_meta_uid(account))) &&
           kube_token_is_generated(account, kube_meta_name(secret));
}

static bool secret_is_in_a_pod(struct control_sync *s, yyjson_mut_val *secret)
{
    const struct control_filter filter = {.namespace = kube_meta_namespace(secret)};
    struct kvs_view name = kube_meta_name(secret);
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &filter, &pods);

    for (size_t i = 0; i < n; i++) {
        struct kvs_view json = kube_item_json(pods[i]);

        if (memmem(json.data, json.len, name.data, name.len) != NULL &&
            pod_refers_to(control_read(s, pods[i]), POD_SECRET, name)) {
            return true;
        }
    }
    return false;
}

static bool secret_is_unused(struct control_sync *s, yyjson_mut_val *secret, int64_t cutoff_s)
{
    struct kvs_view day;

    return kube_json_get_time(kube_meta_get(secret), "creationTimestamp") < cutoff_s &&
           (!kube_meta_label(secret, VIEW_LITERAL(KUBE_TOKEN_LAST_USED), &day) ||
            day_ended_by(day, cutoff_s)) &&
           secret_is_generated(s, secret) && !secret_is_in_a_pod(s, secret);
}

static void secret_mark(struct control_sync *s, yyjson_mut_val *secret)
{
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, patch, "metadata");
    char text[KUBE_TIME_TEXT_MAX];

    edit_text(&s->edit, edit_object(&s->edit, metadata, "labels"), KUBE_TOKEN_INVALID_SINCE,
              kube_token_day(sync_now_s(s), text));
    edit_text(&s->edit, metadata, "resourceVersion", kube_meta_resource_version(secret));
    (void)control_patch(s, "secrets", NULL, kube_meta_namespace(secret), kube_meta_name(secret),
                        patch);
}

static void secret_clean(struct control_sync *s, const struct kube_item *item, int64_t cutoff_s)
{
    yyjson_mut_val *secret = control_read(s, item);
    struct kvs_view marked = kube_json_get_str(kube_meta_labels(secret), KUBE_TOKEN_INVALID_SINCE);
    int64_t marked_s;

    if (item->is_deleting || !secret_is_unused(s, secret, cutoff_s)) {
        return;
    }
    if (!kube_token_day_parse(marked, &marked_s)) {
        secret_mark(s, secret);
    } else if (day_ended_by(marked, cutoff_s)) {
        (void)control_delete_unchanged(s, "secrets", item, NULL);
    }
}

static void cleaner_sync(struct control_sync *s, struct kvs_view key)
{
    const struct control_filter filter = {.field = "type", .value = VIEW_LITERAL(KUBE_TOKEN_TYPE)};
    int64_t cutoff_s = sync_now_s(s) - (int64_t)controllers_config(s)->token_clean_up_s;
    yyjson_mut_val *tracking = control_get(s, "configmaps", VIEW_LITERAL("kube-system"),
                                           VIEW_LITERAL(KUBE_TOKEN_TRACKING));
    struct kube_item **secrets;
    size_t n;

    (void)key;
    if (!day_ended_by(kube_json_get_str(kube_json_get(tracking, "data"), "since"), cutoff_s)) {
        return; /* a secret without a label may have been used */
    }
    n = control_find(s, "secrets", &filter, &secrets);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        secret_clean(s, secrets[i], cutoff_s);
    }
}

static const struct control_watch cleaner_watches[] = {
    {"secrets", control_map_none},
    {"serviceaccounts", control_map_none},
    {"pods", control_map_none},
    {"configmaps", control_map_none},
    {NULL, NULL},
};

const struct controller controller_token_cleaner = {
    .name = "legacy-service-account-token-cleaner",
    .watches = cleaner_watches,
    .sync = cleaner_sync,
    .period_ms = UINT64_C(1000) * KUBE_TOKEN_DAY_S,
};
