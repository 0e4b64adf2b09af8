/* Prepares a pod's claims: fetch and check each one, call the drivers, check the runtime. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/dra/dra_int.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"

struct job {
    struct pod *pod;
    struct dra *dra;
    size_t at;           /* in spec.resourceClaims */
    struct dra_use *use; /* of the pending call */
    dra_done_fn *done;
    void *ctx;
};

static void finish(struct job *j, const char *why)
{
    j->done(j->ctx, why);
    kvs_free(j);
}

static void KVS_PRINTF(2, 3) fail(struct job *j, const char *format, ...)
{
    char why[800] = "Failed to prepare dynamic resources: ";
    size_t len = strlen(why);
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why + len, sizeof why - len, format, args);
    va_end(args);
    finish(j, why);
}

static bool is_own(const struct job *j, const struct dra_use *u)
{
    return strcmp(u->text[DRA_POD], j->pod->worker->uid) == 0;
}

/* --- the runtime ------------------------------------------------------------------------------ */

/* A runtime without CDI would start the container without its devices, and the CRI does not tell.
 * containerd shows its setting, which is off by default in 1.7. */
static void runtime_known(void *ctx, const struct cri_result *result)
{
    struct job *j = ctx;
    const struct node_state *n = &j->pod->kubelet->node;
    const Cri__StatusResponse *status = result->answer;
    bool has_cdi = strcmp(n->runtime_name, "cri-o") == 0;

    if (status == NULL) {
        fail(j, "cannot ask the runtime about CDI: %s", result->text);
        return;
    }
    if (strcmp(n->runtime_name, "containerd") == 0) {
        const char *config = cri_text(cri_pairs_get(CRI_PAIRS(status, info), "config"));

        has_cdi = view_starts_with(view_trim(view_str(n->runtime_version), "v"), "1.")
                      ? strstr(config, "\"enableCDI\":true") != NULL
                      : strstr(config, "\"enableCDI\":false") == NULL;
    }
    if (has_cdi) {
        finish(j, NULL);
    } else {
        fail(j, "CDI devices need CRI-O, or containerd 1.7 or later with enable_cdi");
    }
}

static void check_runtime(struct job *j)
{
    LIST_FOREACH(it, &j->dra->uses)
    {
        const struct dra_use *u = list_entry(it, struct dra_use, node);

        for (size_t i = 0; is_own(j, u) && i < u->prepared->n_devices; i++) {
            if (u->prepared->devices[i]->n_cdi_device_ids > 0) {
                runtime_call(j->pod->kubelet, CRI_STATUS, &(Cri__StatusRequest){.verbose = true},
                             runtime_known, j);
                return;
            }
        }
    }
    finish(j, NULL);
}

/* --- drivers ---------------------------------------------------------------------------------- */

static void prepare_next(struct job *j);

/* False if the job has failed. */
static bool keep(struct job *j, Dra__Prepared *prepared)
{
    struct kvs_error error = {.msg = "the driver's response cannot be stored"};

    j->use->is_fresh = dra_use_set(j->use, prepared) && dra_save(j->dra, &error) == 0;
    if (!j->use->is_fresh) {
        fail(j, "%s", error.msg);
        return false;
    }
    return true;
}

static void driver_answered(void *ctx, const struct csi_result *result)
{
    struct job *j = ctx;
    const Dra__PrepareResponse *response = result->answer;
    Dra__Prepared *prepared = NULL;

    for (size_t i = 0; response != NULL && i < response->n_claims; i++) {
        if (strcmp(response->claims[i]->key, j->use->text[DRA_UID]) == 0) {
            prepared = response->claims[i]->value;
        }
    }
    if (response == NULL) {
        fail(j, "NodePrepareResources: rpc error: code = %s desc = %s",
             rpc_status_name(result->status), result->text);
    } else if (prepared == NULL) {
        fail(j, "NodePrepareResources skipped ResourceClaim %s", j->use->text[DRA_NAME]);
    } else if (prepared->error[0] != '\0') {
        fail(j, "NodePrepareResources failed for ResourceClaim %s: %s", j->use->text[DRA_NAME],
             prepared->error);
    } else if (keep(j, prepared)) {
        prepare_next(j);
    }
}

/* True if the use is prepared. Otherwise the job has failed, or waits for the driver. */
static bool prepare_use(struct job *j, struct dra_use *u)
{
    j->use = u;
    LIST_FOREACH(it, &j->dra->uses)
    {
        const struct dra_use *other = list_entry(it, struct dra_use, node);

        if (other->is_unpreparing && dra_use_shares(u, other)) {
            fail(j, "ResourceClaim %s is still being unprepared", u->text[DRA_NAME]);
            return false;
        }
        if (other->is_fresh && dra_use_shares(u, other)) {
            return keep(j, other->prepared);
        }
    }
    if (!dra_call(u, "NodePrepareResources", driver_answered, j)) {
        fail(j, "DRA driver %s is not registered", u->text[DRA_DRIVER]);
    }
    return false;
}

/* What an earlier kubelet prepared holds as long as the sandbox does: the machine may have been
 * restarted otherwise. */
static void prepare_next(struct job *j)
{
    bool has_sandbox = j->pod->worker->sandbox == KUBELET_SANDBOX_READY;

    LIST_FOREACH(it, &j->dra->uses)
    {
        struct dra_use *u = list_entry(it, struct dra_use, node);

        if (is_own(j, u) && !u->is_fresh && !(has_sandbox && u->prepared != NULL) &&
            !prepare_use(j, u)) {
            return;
        }
    }
    check_runtime(j);
}

/* --- claims ----------------------------------------------------------------------------------- */

static void fetch_next(struct job *j);

/* The claim for extended resources follows those of the spec. */
static yyjson_mut_val *entry_of(const struct pod *p, size_t at)
{
    yyjson_mut_val *entries = kube_json_get(kube_json_get(pod_object(p), "spec"), "resourceClaims");

    return at == yyjson_mut_arr_size(entries) ? kube_claim_extended_status(pod_object(p))
                                              : yyjson_mut_arr_get(entries, at);
}

static struct kvs_view name_of(yyjson_mut_val *entry)
{
    return kube_json_is(entry, "name", "") ? VIEW_LITERAL(KUBE_CLAIM_EXTENDED)
                                           : kube_json_get_str(entry, "name");
}

/* The entry, or its status if the claim is made from a template. NULL: it is not made yet. */
static yyjson_mut_val *reference_of(const struct job *j)
{
    yyjson_mut_val *entry = entry_of(j->pod, j->at);
    yyjson_mut_val *status = kube_json_get(pod_object(j->pod), "status");

    return kube_json_get(entry, "resourceClaimName") != NULL
               ? entry
               : kube_json_list_find(kube_json_get(status, "resourceClaimStatuses"), "name",
                                     kube_json_get_str(entry, "name"));
}

/* `driver` empty: any. */
static bool has_use(const struct job *j, struct kvs_view driver)
{
    yyjson_mut_val *entry = entry_of(j->pod, j->at);

    LIST_FOREACH(it, &j->dra->uses)
    {
        const struct dra_use *u = list_entry(it, struct dra_use, node);

        if (is_own(j, u) && view_equal_str(name_of(entry), u->text[DRA_ENTRY]) &&
            (driver.len == 0 || view_equal_str(driver, u->text[DRA_DRIVER]))) {
            return true;
        }
    }
    return false;
}

/* NULL if the pod may use the claim. The text may be in `error`. */
static const char *find_fault(const struct job *j, yyjson_mut_val *claim, struct kvs_error *error)
{
    yyjson_mut_val *status = kube_json_get(claim, "status");
    const char *uid = j->pod->worker->uid;

    if (reference_of(j) != entry_of(j->pod, j->at) &&
        !kube_json_is(kube_meta_controller(claim), "uid", uid)) {
        return "it was not created for this pod";
    }
    if (kube_json_list_find(kube_json_get(status, "reservedFor"), "uid", view_str(uid)) == NULL) {
        return "it is not reserved for this pod";
    }
    LIST_FOREACH(it, &j->dra->uses)
    {
        const struct dra_use *u = list_entry(it, struct dra_use, node);

        if (view_equal_str(kube_meta_name(claim), u->text[DRA_NAME]) &&
            view_equal_str(kube_meta_namespace(claim), u->text[DRA_NAMESPACE]) &&
            !view_equal_str(kube_meta_uid(claim), u->text[DRA_UID])) {
            error_set(error, KVS_E_INVALID,
                      "old ResourceClaim with same name %s and different UID %s still exists",
                      u->text[DRA_NAME], u->text[DRA_UID]);
            return error->msg;
        }
    }
    return kube_json_get(status, "allocation") == NULL ? "it is not allocated" : NULL;
}

/* Only the driver can release a use. With one of an absent driver, the pod could not be deleted. */
static int add_use(struct dra *d, const struct kvs_view text[DRA_TEXTS], struct kvs_error *error)
{
    const struct dra_use *u = dra_use_new(d, text);

    if (dra_find_driver(d, u->text[DRA_DRIVER]) == NULL) {
        return error_set(error, KVS_E_INVALID, "DRA driver %s is not registered",
                         u->text[DRA_DRIVER]);
    }
    return 0;
}

/* Adds a use for each of the claim's drivers, or none. */
static int add_uses(struct job *j, yyjson_mut_val *claim, struct kvs_error *error)
{
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(yyjson_mut_ptr_get(claim, "/status/allocation/devices/results"));
    struct kvs_view text[DRA_TEXTS] = {[DRA_POD] = view_str(j->pod->worker->uid),
                                       [DRA_ENTRY] = name_of(entry_of(j->pod, j->at)),
                                       [DRA_NAMESPACE] = kube_meta_namespace(claim),
                                       [DRA_NAME] = kube_meta_name(claim),
                                       [DRA_UID] = kube_meta_uid(claim)};
    const struct list *last = j->dra->uses.prev;
    yyjson_mut_val *result;
    int err = 0;

    while (err == 0 && (result = yyjson_mut_arr_iter_next(&it)) != NULL) {
        text[DRA_DRIVER] = kube_json_get_str(result, "driver");
        if (!has_use(j, text[DRA_DRIVER])) {
            err = add_use(j->dra, text, error);
        }
    }
    err = err != 0 ? err : dra_save(j->dra, error);
    while (err != 0 && j->dra->uses.prev != last) {
        dra_use_free(list_entry(j->dra->uses.prev, struct dra_use, node));
    }
    return err;
}

static void claim_fetched(void *ctx, const struct kube_call *call)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct job *j = ctx;
    struct kvs_view name = kube_json_get_str(reference_of(j), "resourceClaimName");
    struct kvs_error error = {0};
    yyjson_mut_doc *doc = NULL;
    const char *fault;

    if (!kube_call_is_ok(call) ||
        kube_json_read(call->json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        fail(j, "cannot fetch ResourceClaim %.*s: HTTP status %u", PRINT_VIEW(name),
             (unsigned)call->code);
        return;
    }
    fault = find_fault(j, yyjson_mut_doc_get_root(doc), &error);
    if (fault == NULL && add_uses(j, yyjson_mut_doc_get_root(doc), &error) != 0) {
        fault = error.msg;
    }
    yyjson_mut_doc_free(doc);
    if (fault != NULL) {
        fail(j, "ResourceClaim %.*s: %s", PRINT_VIEW(name), fault);
        return;
    }
    j->at++;
    fetch_next(j);
}

static void fetch_next(struct job *j)
{
    for (; entry_of(j->pod, j->at) != NULL; j->at++) {
        struct kvs_view name = kube_json_get_str(reference_of(j), "resourceClaimName");
        struct buf path;
        struct buf body;

        if (reference_of(j) == NULL) {
            fail(j, "a ResourceClaim of the pod is not created yet");
            return;
        }
        if (name.len > 0 && !has_use(j, view_str(""))) {
            buf_init(&path);
            buf_init(&body);
            buf_printf(&path, DRA_API "/namespaces/%s/resourceclaims/%.*s",
                       j->pod->worker->namespace, PRINT_VIEW(name));
            api_send(j->pod->kubelet, "GET", NULL, &path, &body, claim_fetched, j);
            return;
        }
    }
    prepare_next(j);
}

void dra_prepare(struct pod *p, dra_done_fn *done, void *ctx)
{
    struct job *j;

    if (entry_of(p, 0) == NULL) {
        done(ctx, NULL);
        return;
    }
    j = kvs_malloc(sizeof *j);
    *j = (struct job){.pod = p, .dra = p->kubelet->dra, .done = done, .ctx = ctx};
    fetch_next(j);
}
