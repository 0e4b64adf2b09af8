#include "field_flags.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/edit.h"

enum { FIELD_NAME_MAX = 64 };

/* The type is that of the field, and the help text is its path. FLAG_LIST is reservedMemory. */
static const struct flag fields[N_FIELD_FLAGS] = {
    {"Fields of the KubeletConfiguration", "authentication-token-webhook-cache-ttl", FLAG_STRING,
     NULL, "2m", "authentication.webhook.cacheTTL"},
    {NULL, "authorization-webhook-cache-authorized-ttl", FLAG_STRING, NULL, "5m",
     "authorization.webhook.cacheAuthorizedTTL"},
    {NULL, "authorization-webhook-cache-unauthorized-ttl", FLAG_STRING, NULL, "30s",
     "authorization.webhook.cacheUnauthorizedTTL"},
    {NULL, "container-log-max-files", FLAG_I64, NULL, "5", "containerLogMaxFiles"},
    {NULL, "container-log-max-size", FLAG_STRING, NULL, "10Mi", "containerLogMaxSize"},
    {NULL, "cpu-cfs-quota-period", FLAG_STRING, NULL, "100ms", "cpuCFSQuotaPeriod"},
    {NULL, "cpu-manager-policy", FLAG_STRING, NULL, "none", "cpuManagerPolicy"},
    {NULL, "cpu-manager-reconcile-period", FLAG_STRING, NULL, "10s", "cpuManagerReconcilePeriod"},
    {NULL, "enforce-node-allocatable", FLAG_CSV, NULL, "pods", "enforceNodeAllocatable"},
    {NULL, "event-burst", FLAG_I64, NULL, "100", "eventBurst"},
    {NULL, "event-qps", FLAG_I64, NULL, "0", "eventRecordQPS"},
    {NULL, "image-gc-high-threshold", FLAG_I64, NULL, "85", "imageGCHighThresholdPercent"},
    {NULL, "image-gc-low-threshold", FLAG_I64, NULL, "80", "imageGCLowThresholdPercent"},
    {NULL, "logging-format", FLAG_STRING, NULL, "json", "logging.format"},
    {NULL, "max-open-files", FLAG_I64, NULL, "", "maxOpenFiles"},
    {NULL, "memory-manager-policy", FLAG_STRING, NULL, "None", "memoryManagerPolicy"},
    {NULL, "minimum-image-ttl-duration", FLAG_STRING, NULL, "2m", "imageMinimumGCAge"},
    {NULL, "node-status-max-images", FLAG_I64, NULL, "50", "nodeStatusMaxImages"},
    {NULL, "node-status-update-frequency", FLAG_STRING, NULL, "10s", "nodeStatusUpdateFrequency"},
    {NULL, "oom-score-adj", FLAG_I64, NULL, "", "oomScoreAdj"},
    {NULL, "pod-max-pids", FLAG_I64, NULL, "-1", "podPidsLimit"},
    {NULL, "reserved-cpus", FLAG_STRING, NULL, "", "reservedSystemCPUs"},
    {NULL, "reserved-memory", FLAG_LIST, NULL, "", "reservedMemory"},
    {NULL, "runtime-request-timeout", FLAG_STRING, NULL, "2m", "runtimeRequestTimeout"},
    {NULL, "sync-frequency", FLAG_STRING, NULL, "1m", "syncFrequency"},
    {NULL, "tls-cipher-suites", FLAG_CSV, NULL, "", "tlsCipherSuites"},
    {NULL, "tls-min-version", FLAG_STRING, NULL, "VersionTLS12", "tlsMinVersion"},
    {NULL, "v", FLAG_I64, NULL, "0", "logging.verbosity"},
};

void field_flags_add(struct flag_table *table, struct field_flags *f)
{
    for (size_t i = 0; i < N_FIELD_FLAGS; i++) {
        struct flag flag = fields[i];

        f->values[i] = NULL;
        flag.type = flag.type == FLAG_CSV || flag.type == FLAG_LIST ? FLAG_CSV : FLAG_STRING;
        flag.target = (void *)&f->values[i];
        flag_table_add(table, &flag, 1);
    }
}

/* "0:memory=1Gi;1:memory=2Gi". A repeated flag has a comma in place of the semicolon. */
static yyjson_mut_val *reservations_make(struct kube_edit *e, const char *text)
{
    yyjson_mut_val *list = yyjson_mut_arr(e->doc);

    while (*text != '\0') {
        const char *end = text + strcspn(text, ";,");
        yyjson_mut_val *item = edit_new(e);
        struct kvs_view size;
        char *rest;

        edit_int(e, item, "numaNode", strtoll(text, &rest, 10));
        if (rest == text || !view_cut_prefix(view_between(rest, end), ":memory=", &size)) {
            return NULL;
        }
        edit_text(e, edit_object(e, item, "limits"), "memory", size);
        edit_push(e, list, item);
        text = end + (*end != '\0');
    }
    return list;
}

/* NULL: it is malformed. */
static yyjson_mut_val *value_make(struct kube_edit *e, enum flag_type type, const char *text)
{
    int64_t number = 0;
    const struct flag as_number = {.type = FLAG_I64, .target = &number};
    yyjson_mut_val *value;
    struct kvs_view item;

    if (type == FLAG_I64 && flag_assign(&as_number, text) != 0) {
        return NULL;
    }
    if (type == FLAG_LIST) {
        value = reservations_make(e, text);
    } else if (type == FLAG_CSV) {
        value = yyjson_mut_arr(e->doc);
        while (view_next_item(&text, &item)) {
            edit_push(e, value, yyjson_mut_strncpy(e->doc, item.data, item.len));
        }
    } else {
        value =
            type == FLAG_I64 ? yyjson_mut_sint(e->doc, number) : yyjson_mut_strcpy(e->doc, text);
    }
    return value;
}

/* Creates the objects on the way. `path` is borrowed by the document. */
static void
field_set(struct kube_edit *e, yyjson_mut_val *object, const char *path, yyjson_mut_val *value)
{
    for (const char *dot; (dot = strchr(path, '.')) != NULL; path = dot + 1) {
        const char *name =
            yyjson_mut_get_str(yyjson_mut_strncpy(e->doc, path, (size_t)(dot - path)));

        object = edit_object(e, object, name);
    }
    edit_put(e, object, path, value);
}

int field_flags_merge(const struct field_flags *f,
                      yyjson_mut_doc *doc,
                      yyjson_mut_val *config,
                      struct kvs_error *error)
{
    struct kube_edit e = {.doc = doc};

    for (size_t i = 0; i < N_FIELD_FLAGS && !e.failed; i++) {
        yyjson_mut_val *value;

        if (f->values[i] == NULL) {
            continue;
        }
        value = value_make(&e, fields[i].type, f->values[i]);
        if (value == NULL) {
            return flag_invalid(error, fields[i].name, f->values[i],
                                fields[i].type == FLAG_LIST ? "must be NODE:memory=SIZE;..."
                                                            : "must be an integer");
        }
        field_set(&e, config, fields[i].help, value);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}
