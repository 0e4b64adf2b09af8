/* The report on a node's kubelet, proxy and container runtime. */
#include <stdlib.h>
#include <unistd.h>

#include "cluster/installed/services/manager.h"
#include "cluster/installed/state/state.h"
#include "cluster/local/probe.h"
#include "cluster/plan/node_paths.h"
#include "cluster/script/files.h"
#include "site.h"
#include "tile.h"

struct node_tiles {
    yyjson_mut_val *kubelet;
    yyjson_mut_val *proxy;
    yyjson_mut_val *runtime;
};

/* A process on this machine, whose id is valid in the /proc below `root`. */
static void read_process(yyjson_mut_val *tile, const char *root, long pid)
{
    const char *resident = strchr(text_of(files_read(textf("%s/proc/%ld/statm", root, pid))), ' ');

    if (pid == 0) {
        tile_health(tile, false, "it is not running");
    } else if (resident != NULL) {
        tile_number(tile, "memoryBytes", strtod(resident, NULL) * getpagesize());
    }
}

static const char *count_requests(struct kvs_view page)
{
    static const char *const series[SERIES_MAX] = {CLIENT_SERIES};
    struct samples samples;

    samples_init(&samples, series);
    samples_feed(&samples, page);
    return textf("%.0f", samples.sums[0]);
}

/* Its metrics are on the node's loopback, in the namespace of the process `network` (0: ours).
 * This blocks the loop, so only a proxy that has just responded is asked. */
static void read_proxy_requests(yyjson_mut_val *tile, pid_t network)
{
    struct probe p = {.url = "127.0.0.1:10249",
                      .path = "/metrics",
                      .network = network,
                      .timeout_ms = 500,
                      .summarize = count_requests};

    if (kube_json_is(tile, "health", "ok")) {
        probe_start(&p);
        tile_number(tile, "requests", probe_finish(&p) == NULL ? strtod(p.summary, NULL) : -1);
    }
}

static void read_local(struct cluster *c, const char *node, const struct node_tiles *t)
{
    char name[CLUSTER_NAME_MAX];
    char folder[NODE_PATH_MAX];

    for (unsigned i = 1; c->saved.machines > 0 && i <= CLUSTER_MACHINES_MAX; i++) {
        cluster_machine(c, i, name);
        if (text_is(name, node)) {
            pid_t pid = cluster_machine_pid(c, i, NULL);
            const char *root = textf("/proc/%d/root", (int)pid);
            const char *state;

            node_folder(c->dir, name, folder);
            state = textf("%s" NODE_STATE, folder);
            read_process(t->kubelet, root, cluster_part_pid(c, state, "kubelet", NULL));
            read_process(t->proxy, root, cluster_part_pid(c, state, "kube-proxy", NULL));
            read_process(t->runtime, root, cluster_part_pid(c, state, "containerd", NULL));
            if (pid != 0) {
                read_proxy_requests(t->proxy, pid);
            }
        }
    }
}

static void read_unit(yyjson_mut_val *tile, enum component_id id)
{
    read_process(tile, "", manager_pid(id));
}

static void ask_node(struct report *r, const char *path, const struct node_tiles *t)
{
    static const char *const series[SERIES_MAX] = {MEMORY_SERIES, CLIENT_SERIES,
                                                   "kubelet_runtime_operations_total"};
    struct answer metrics =
        report_ask(r, (struct question){.path = textf("%s/proxy/metrics", path), .series = series});
    struct answer proxy = report_get(r, textf("%s:10256/proxy/livez", path));

    tile_metrics(t->kubelet, metrics);
    tile_number(t->runtime, "requests", metrics.sums[2]);
    /* No response is no failure: a cluster may have a firewall, or no kube-proxy. */
    if (proxy.ok || json_find(proxy.json, "lastUpdated") != NULL) {
        tile_health(t->proxy, proxy.ok, "its rules are out of date");
    } else {
        tile_unknown(t->proxy, proxy.problem);
    }
}

static void read_node(struct report *r, const char *path, const struct node_tiles *t)
{
    struct answer node = report_get(r, path);
    const char *unknown = node.problem;

    tile_unknown(t->kubelet, unknown);
    if (node.ok) {
        tile_ready(t->kubelet, node.json);
        unknown = kube_json_is(t->kubelet, "health", "ok") ? NULL : "the node is not ready";
    }
    if (view_starts_with(view_str(json_str(node.json, "status.nodeInfo.containerRuntimeVersion")),
                         "fakeRuntime:")) {
        unknown = "the node is simulated";
    }
    if (unknown == NULL) {
        tile_health(t->runtime, true, ""); /* the kubelet is not ready without it */
        ask_node(r, path, t);
        return;
    }
    tile_unknown(t->proxy, unknown);
    tile_unknown(t->runtime, unknown);
    if (strstr(json_str(t->kubelet, "reason"), "container runtime is down") != NULL) {
        tile_health(t->runtime, false, "the kubelet reports that it is down");
    }
}

void report_node(struct report *r)
{
    const char *name = text_of(report_param(r, "name"));
    yyjson_mut_val *body = jsonf("{\"components\":[]}");
    struct site *s = &r->dashboard->site;
    struct node_tiles t;
    struct host h;

    if (*name == '\0' || *name == '.' ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-")] != '\0') {
        report_fail(r, 400, "BadRequest", "`name` is not the name of a node");
        return;
    }
    t.kubelet = tile_add(json_find(body, "components"), "kubelet", name);
    t.proxy = tile_add(json_find(body, "components"), "proxy", name);
    t.runtime = tile_add(json_find(body, "components"), "runtime", name);
    read_node(r, textf("/api/v1/nodes/%s", name), &t);
    if (s->kind != SITE_OTHER && site_check(r, SITE_HEALTH).status == 200 && r->n_pending == 0) {
        if (s->kind == SITE_LOCAL) {
            read_local(&s->cluster, name, &t);
        } else if (host_load(&h) && text_is(h.name, name)) {
            read_unit(t.kubelet, COMPONENT_KUBELET);
            read_unit(t.proxy, COMPONENT_PROXY);
            read_unit(t.runtime, COMPONENT_CONTAINERD);
            read_proxy_requests(t.proxy, 0);
        }
    }
    report_reply(r, body);
}
