/* The report on API servers, schedulers, controller managers and DNS. Components are asked directly
 * where site.h allows it. Otherwise their pods or leases tell their health. */
#include <time.h>

#include "cluster/installed/state/state.h"
#include "cluster/plan/paths.h"
#include "kube/object/text/timestamp.h"
#include "site.h"
#include "tile.h"

#define SYSTEM_PODS "/api/v1/namespaces/kube-system/pods"

static const char *const api_series[SERIES_MAX] = {MEMORY_SERIES, "apiserver_request_total"};
static const char *const manager_series[SERIES_MAX] = {MEMORY_SERIES, CLIENT_SERIES};

static const enum component_id managers[] = {COMPONENT_SCHEDULER, COMPONENT_CONTROLLERS};

/* `url` NULL: the API server of the kubeconfig. */
static void
ask_directly(struct report *r, yyjson_mut_val *tile, const char *url, const char *const *series)
{
    struct tls_context *tls = r->dashboard->site.control_tls;

    tile_probe(tile, report_ask(r, (struct question){url, tls,
                                                     series == api_series ? "/readyz" : "/healthz",
                                                     NULL, NULL}));
    tile_metrics(tile, report_ask(r, (struct question){url, tls, "/metrics", NULL, series}));
}

static struct answer system_pods(struct report *r, const char *label, const char *value)
{
    return report_get(r, textf(SYSTEM_PODS "?limit=16&labelSelector=%s%%3D%s", label, value));
}

/* `server` NULL: whoever holds the lease. */
static void ask_lease(struct report *r, yyjson_mut_val *tile, const char *kind, const char *server)
{
    struct answer lease = report_get(
        r, textf("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-%s", kind));
    yyjson_mut_val *spec = json_find(lease.json, "spec");
    struct kube_time renewed;

    if (!lease.ok) {
        tile_unknown(tile, lease.problem);
    } else if (server != NULL &&
               !view_starts_with(kube_json_get_str(spec, "holderIdentity"), textf("%s_", server))) {
        tile_unknown(tile, "it can only be checked on its own machine");
    } else {
        tile_health(tile,
                    kube_time_parse(kube_json_get_str(spec, "renewTime"), &renewed, NULL) == 0 &&
                        time(NULL) - renewed.seconds <=
                            kube_json_get_int(spec, "leaseDurationSeconds", 0),
                    textf("its lease was last renewed at %s", json_str(spec, "renewTime")));
    }
}

static void add_local(struct report *r, yyjson_mut_val *list, const struct cluster_saved *saved)
{
    const struct plan_settings ports = {.is_local = true, .local.port = saved->port};

    ask_directly(r, tile_add(list, "apiserver", saved->name), NULL, api_series);
    for (const enum component_id *m = managers; m < managers + ARRAY_LEN(managers); m++) {
        ask_directly(r, tile_add(list, components[*m].name, saved->name),
                     textf("https://127.0.0.1:%u", plan_port(&ports, *m, 0)), manager_series);
    }
}

static void add_installed(struct report *r, yyjson_mut_val *list, const struct host *h)
{
    JSON_EACH_KEY(key, h->cluster.servers) {
        const char *address = json_str(yyjson_mut_obj_iter_get_val(key), "");
        const char *name = json_str(key, "");

        ask_directly(r, tile_add(list, "apiserver", name),
                     textf("https://%s:" HOST_API_PORT, address), api_series);
        for (const enum component_id *m = managers; m < managers + ARRAY_LEN(managers); m++) {
            yyjson_mut_val *tile = tile_add(list, components[*m].name, name);

            if (text_is(name, h->name)) {
                ask_directly(r, tile, textf("https://127.0.0.1:%u", components[*m].port),
                             manager_series);
            } else {
                ask_lease(r, tile, components[*m].name, name);
            }
        }
    }
}

static void add_through_api(struct report *r, yyjson_mut_val *list)
{
    struct answer slice =
        report_get(r, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes");
    yyjson_mut_val *servers = json_find(slice.json, "endpoints");
    char address[NET_TEXT_MAX];
    yyjson_mut_val *tile =
        tile_add(list, "apiserver", net_addr_text(&r->dashboard->upstream.config.server, address));

    tile_probe(tile, report_get(r, "/readyz"));
    if (yyjson_mut_arr_size(servers) > 1) { /* each request may reach another one's metrics */
        json_set_str(tile, "name",
                     textf("%s (%zu servers)", address, yyjson_mut_arr_size(servers)));
    } else if (slice.status != 0) {
        ask_directly(r, tile, NULL, api_series);
    }
    for (const enum component_id *m = managers; m < managers + ARRAY_LEN(managers); m++) {
        struct answer pods = system_pods(r, "component", textf("kube-%s", components[*m].name));

        JSON_EACH(pod, json_find(pods.json, "items")) {
            tile_ready(tile_add(list, components[*m].name, json_str(pod, "metadata.name")), pod);
        }
        if (yyjson_mut_arr_size(json_find(pods.json, "items")) == 0) {
            ask_lease(r, tile_add(list, components[*m].name, textf("kube-%s", components[*m].name)),
                      components[*m].name, NULL);
        }
    }
}

static void add_dns(struct report *r, yyjson_mut_val *list)
{
    static const char *const series[SERIES_MAX] = {MEMORY_SERIES, "coredns_dns_requests_total"};
    struct answer pods = system_pods(r, "k8s-app", "kube-dns");

    JSON_EACH(pod, json_find(pods.json, "items")) {
        const char *name = json_str(pod, "metadata.name");
        yyjson_mut_val *tile = tile_add(list, "dns", name);

        tile_ready(tile, pod);
        if (kube_json_is(tile, "health", "ok")) {
            tile_metrics(
                tile, report_ask(r, (struct question){
                                        .path = textf(SYSTEM_PODS "/%s:9153/proxy/metrics", name),
                                        .series = series}));
        }
    }
    if (yyjson_mut_arr_size(json_find(pods.json, "items")) == 0) {
        tile_unknown(tile_add(list, "dns", "kube-dns"),
                     pods.ok ? "the cluster has no DNS pod" : pods.problem);
    }
}

void report_components(struct report *r)
{
    const struct site *s = &r->dashboard->site;
    yyjson_mut_val *body = jsonf("{\"components\":[]}");
    yyjson_mut_val *list = json_find(body, "components");
    unsigned status = site_check(r, SITE_HEALTH).status;
    struct host h;

    if (status == 200 && s->kind == SITE_LOCAL) {
        add_local(r, list, &s->cluster.saved);
    } else if (status == 200 && s->kind == SITE_INSTALLED && host_load(&h)) {
        add_installed(r, list, &h);
    } else if (status != 0) {
        add_through_api(r, list);
    }
    add_dns(r, list);
    report_reply(r, body);
}
