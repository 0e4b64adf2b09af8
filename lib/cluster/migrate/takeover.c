#include "cluster/migrate/takeover.h"

#include <stdio.h>
#include <sys/stat.h>

#include "cluster/charts/charts.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/migrate/kine.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/random.h"
#include "cluster/script/run.h"
#include "etcd/bolt.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/balanced.h"

#define WORK           HOST_GENERATED "/kine"
#define STATIC_FILES   "https://%{KUBERNETES_API}%/static/"
#define BALANCER_LABEL "svccontroller.k3s.cattle.io/enablelb"
#define SQLITE_MAGIC   "SQLite format 3"

enum { HEAD_BYTES = 1 << 17 };

bool takeover_settings(struct host *h, struct origin *origin, const struct given *given)
{
    h->cluster = settings_defaults();
    families_set_ranges(h, given);

    if (origin_is_k3s(origin)) {
        h->cluster.server_label = "true";
    }
    return settings_merge(&h->cluster, given, true);
}

/* --- the store -------------------------------------------------------------------------------- */

static struct kvs_view head_of(const char *path)
{
    char *head = scratch_alloc(HEAD_BYTES);
    struct stat info;
    FILE *file = stat(path, &info) == 0 && S_ISREG(info.st_mode) ? fopen(path, "re") : NULL;
    size_t len = 0;

    if (file != NULL) {
        len = fread(head, 1, HEAD_BYTES, file);
        (void)fclose(file);
    }
    return view_make(head, len);
}

bool takeover_recognizes(const char *path)
{
    struct kvs_view head = head_of(path);

    return view_starts_with(head, SQLITE_MAGIC) || bolt_recognise(head) == 0;
}

bool takeover_store(const struct host *h, const char *path)
{
    const char *log = textf("%s-wal", files_resolve(path));
    bool ok;

    if (!view_starts_with(head_of(path), SQLITE_MAGIC)) {
        return enroll_restore_store(h, path,
                                    files_is_dir(path) ? ARGS(NULL) : ARGS(ENROLL_JUMP(path)));
    }
    ok = files_remove(WORK) && files_make_dir(WORK, 0700) &&
         run_checked(ARGS("cp", "--", path, (WORK "/db"))) &&
         (!files_exists(log) || run_checked(ARGS("cp", log, (WORK "/db-wal")))) &&
         kine_convert(WORK "/db", WORK "/snapshot") &&
         enroll_restore_store(h, WORK "/snapshot",
                              ARGS(ENROLL_JUMP(WORK "/snapshot"), "--skip-hash-check"));
    return files_remove(WORK) && ok;
}

/* --- objects ---------------------------------------------------------------------------------- */

static struct metav1_object_meta meta_of(yyjson_mut_val *object)
{
    return FIELD(JSON_AS(corev1_node, object), metadata);
}

static const char *path_of(const char *list, yyjson_mut_val *object)
{
    const char *space = text_of(FIELD_TEXT(meta_of(object), namespace));

    return textf("%s%s%s%s/%s", files_parent(list), *space != '\0' ? "/namespaces/" : "", space,
                 strrchr(list, '/'), text_of(FIELD_TEXT(meta_of(object), name)));
}

static bool remove_finalizers(struct api *api, const char *list, const char *patterns)
{
    yyjson_mut_val *items = api_get_items(api, list);
    bool ok = items != NULL;

    JSON_EACH(object, items) {
        yyjson_mut_val *old = FIELD(meta_of(object), finalizers).json;
        yyjson_mut_val *kept = jsonf("[]");

        JSON_EACH(name, old) {
            if (!options_match(patterns, json_str(name, ""))) {
                json_push(kept, json_str(name, ""));
            }
        }
        ok = ok && (yyjson_mut_arr_size(kept) == yyjson_mut_arr_size(old) ||
                    api_patch(api, path_of(list, object),
                              textf("{\"metadata\":{\"finalizers\":%s}}", json_text(kept))));
    }
    return ok;
}

/* Our controller leaves a service alone while it has addresses that another has written. */
static bool clear_addresses(struct api *api)
{
    yyjson_mut_val *services = api_get_items(api, "/api/v1/services");
    bool ok = services != NULL;

    JSON_EACH(object, services) {
        struct corev1_service service = JSON_AS(corev1_service, object);

        if (FIELD_IS_SET(service, status, loadBalancer, ingress) &&
            !FIELD_IS_SET(service, spec, loadBalancerClass)) {
            ok = ok && api_patch(api, textf("%s/status", path_of("/api/v1/services", object)),
                                 "{\"status\":{\"loadBalancer\":{\"ingress\":null}}}");
        }
    }
    return ok;
}

/* Once any node has ServiceLB's label, only those where it is true serve. */
static bool exclude_nodes(struct api *api)
{
    yyjson_mut_val *labelled = api_get_items(api, "/api/v1/nodes?labelSelector=" BALANCER_LABEL);
    yyjson_mut_val *others =
        kube_json_is_empty(labelled)
            ? labelled
            : api_get_items(api, "/api/v1/nodes?labelSelector=" BALANCER_LABEL "!%3Dtrue");
    bool ok = others != NULL;

    JSON_EACH(node, others) {
        ok = ok && api_patch(api, path_of("/api/v1/nodes", node),
                             "{\"metadata\":{\"labels\":{\"" KUBE_NOT_BALANCED_LABEL "\":\"\"}}}");
    }
    return ok;
}

static bool replace_balancer(struct api *api)
{
    yyjson_mut_val *sets = api_get_items(
        api, "/apis/apps/v1/daemonsets?labelSelector=svccontroller.k3s.cattle.io/svcname");
    bool ok = sets != NULL;

    JSON_EACH(set, sets) {
        ok = ok && api_delete(api, path_of("/apis/apps/v1/daemonsets", set));
    }
    return ok && exclude_nodes(api) && clear_addresses(api) &&
           remove_finalizers(api, "/api/v1/services",
                             "service.kubernetes.io/load-balancer-cleanup, svccontroller.k3s.*");
}

/* k3s serves its own charts from a folder. Whoever wrote the object must not get other files. */
static void embed_chart(struct origin *origin, yyjson_mut_val *spec, yyjson_mut_val *patch)
{
    struct kvs_view name;

    if (*json_str(spec, "chartContent") == '\0' &&
        view_cut_prefix(view_str(json_str(spec, "chart")), STATIC_FILES, &name) &&
        strstr(text_of(name), "..") == NULL) {
        const char *path = textf("%s/server/static/%s", origin->data_dir, text_of(name));

        json_set_str(json_object(patch, "spec"), "chartContent",
                     text_base64(files_read(origin_path(origin, path))));
    }
}

static bool inherit_chart(struct origin *origin, struct api *api, yyjson_mut_val *chart)
{
    yyjson_mut_val *notes = FIELD(meta_of(chart), annotations).json;
    struct api_response job =
        api_get(api, textf("/apis/batch/v1/namespaces/%s/jobs/helm-install-%s",
                           text_of(FIELD_TEXT(meta_of(chart), namespace)),
                           text_of(FIELD_TEXT(meta_of(chart), name))));
    bool is_installed =
        job.code == 404 || FIELD_IS_SET(JSON_AS(batchv1_job, job.body), status, completionTime);
    yyjson_mut_val *patch = jsonf("{\"metadata\":{\"annotations\":{\"" CHARTS_MANAGED_BY
                                  "\":null,\"" CHARTS_INPUT "\":\"%s\"}}}",
                                  is_installed ? CHARTS_INHERITED : "");

    if (!options_match("helm-controller, k3s",
                       text_of(kube_json_get_str(notes, CHARTS_MANAGED_BY)))) {
        return true;
    }
    if (!job.ok && job.code != 404) {
        return fail("cannot read the Job of a chart: %s", job.message);
    }
    embed_chart(origin, json_find(chart, "spec"), patch);
    return api_patch(api, path_of(CHARTS_API "/helmcharts", chart), json_text(patch));
}

static bool inherit_charts(struct origin *origin, struct api *api)
{
    yyjson_mut_val *charts;

    if (api_get(api,
                "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/helmcharts.helm.cattle.io")
            .code == 404) {
        return true;
    }
    charts = api_get_items(api, CHARTS_API "/helmcharts");
    JSON_EACH(chart, charts) {
        if (!inherit_chart(origin, api, chart)) {
            return false;
        }
    }
    return charts != NULL &&
           remove_finalizers(api, CHARTS_API "/helmcharts", "wrangler.cattle.io/*");
}

static bool check_fit(const struct host *h, struct api *api)
{
    const char *range = h->cluster.service_cidr;
    struct api_response r = api_get(api, "/api/v1/namespaces/default/services/kubernetes");
    const char *address = text_of(FIELD_TEXT(JSON_AS(corev1_service, r.body), spec, clusterIP));

    if (r.ok && !text_is(address, plan_service_address(range, 1))) {
        return fail(
            "the service kubernetes has the address %s, so the old cluster's serviceCIDR is not %s",
            address, range);
    }
    return api_get_items(api, "/api/v1/secrets") != NULL ||
           fail("the old server's encryption keys may not belong to this data");
}

bool takeover_objects(const struct host *h, struct origin *origin, struct api *api)
{
    yyjson_mut_val *addons = h->cluster.addons;

    if (!check_fit(h, api)) {
        return false;
    }
    return !origin_is_k3s(origin) ||
           (remove_finalizers(api, "/api/v1/nodes",
                              "wrangler.cattle.io/node, wrangler.cattle.io/managed-etcd-*") &&
            (!kube_json_get_bool(json_find(origin->settings, "addons"), "load-balancer") ||
             replace_balancer(api)) &&
            (!plan_has_addon(addons, "helm") || inherit_charts(origin, api)));
}
