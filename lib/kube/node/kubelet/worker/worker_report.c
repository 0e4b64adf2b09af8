/* Keeps the stored status equal to the worker's: after failed reports, and after others' writes. */
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/worker/worker_int.h"

enum { HTTP_NOT_FOUND = 404, HTTP_TOO_MANY_REQUESTS = 429 };

static bool is_applied(yyjson_mut_val *patch, yyjson_mut_val *stored);

static bool is_in_list(yyjson_mut_val *item, yyjson_mut_val *stored)
{
    JSON_EACH(other, stored) {
        if (is_applied(item, other)) {
            return true;
        }
    }
    return false;
}

static bool has_items(yyjson_mut_val *patch, yyjson_mut_val *stored)
{
    JSON_EACH(item, patch) {
        if (is_in_list(item, stored) == kube_json_is(item, "$patch", "delete")) {
            return false;
        }
    }
    return true;
}

/* An API server drops these if their feature gates are off. */
static bool is_dropped(const char *name, yyjson_mut_val *stored)
{
    return (strcmp(name, "observedGeneration") == 0 || strcmp(name, "resources") == 0 ||
            strcmp(name, "allocatedResources") == 0 ||
            strcmp(name, "allocatedResourcesStatus") == 0) &&
           kube_json_get(stored, name) == NULL;
}

static bool has_members(yyjson_mut_val *patch, yyjson_mut_val *stored)
{
    JSON_EACH_KEY(key, patch) {
        const char *name = yyjson_mut_get_str(key);
        bool is_directive = name[0] == '$';

        if (!is_directive && !is_dropped(name, stored) &&
            !is_applied(yyjson_mut_obj_iter_get_val(key), kube_json_get(stored, name))) {
            return false;
        }
    }
    return true;
}

/* Whether `stored` has all that `patch` says. It may have more: others' conditions, qosClass. */
static bool is_applied(yyjson_mut_val *patch, yyjson_mut_val *stored)
{
    if (yyjson_mut_is_obj(patch)) {
        return has_members(patch, stored);
    }
    if (yyjson_mut_is_arr(patch)) {
        return has_items(patch, stored);
    }
    if (!kube_json_is_set(stored)) {
        return yyjson_mut_is_null(patch);
    }
    return kube_json_equal(patch, stored);
}

static bool is_scheduled(yyjson_mut_val *status)
{
    return kube_json_is(worker_find_condition(status, VIEW_LITERAL("PodScheduled")), "status",
                        "True");
}

void kubelet_worker_reconcile(struct kubelet_worker *w,
                              yyjson_mut_val *status,
                              const char *runtime,
                              const char *host_ip,
                              int64_t now_ms)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    BUF(patch);

    w->scheduled_known = is_scheduled(status);
    if (w->changed) {
        return;
    }
    kubelet_worker_print_status(w, w->uid, runtime, host_ip, &patch);
    if (kube_json_read(buf_view(&patch), &limits, kube_json_heap(), &doc, NULL) == 0 &&
        is_applied(kube_json_get(yyjson_mut_doc_get_root(doc), "status"), status)) {
        w->report_ms = KUBELET_NEVER;
    } else if (w->report_ms == KUBELET_NEVER) {
        w->report_ms = now_ms + WORKER_SYNC_MS; /* the watch may only lag behind our own report */
    }
    yyjson_mut_doc_free(doc);
}

void kubelet_worker_reported(struct kubelet_worker *w, unsigned code, int64_t now_ms)
{
    if (code == 0 || code >= 500 || code == HTTP_TOO_MANY_REQUESTS) {
        w->report_ms = now_ms + WORKER_SYNC_MS;
    } else if (code >= 400 && code != HTTP_NOT_FOUND) {
        w->report_ms = now_ms + worker_back_off(&w->refusals);
    } else if (!w->deleting) { /* else it may be the deletion that is refused */
        w->refusals = 0;
    }
}

bool kubelet_worker_is_reported(const struct kubelet_worker *w)
{
    return !w->changed && w->report_ms == KUBELET_NEVER;
}
