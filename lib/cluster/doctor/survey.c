/* Collects the answers that the checks judge. */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/timestamp.h"
#include "cluster/doctor/doctor_int.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/services/health.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"

enum { PATIENCE_MS = 2000, PATIENCE_MAX_MS = 10000, NAMES_MAX = 8 };

static unsigned patience_ms(void)
{
    double load = strtod(text_of(files_read("/proc/loadavg")), NULL);
    double ms = PATIENCE_MS * (1 + load / 2 / (double)sysconf(_SC_NPROCESSORS_ONLN));

    return ms < PATIENCE_MAX_MS ? (unsigned)ms : PATIENCE_MAX_MS;
}

const char *doctor_node_name(struct corev1_node node)
{
    return text_of(FIELD_TEXT(node, metadata, name));
}

int64_t doctor_age_s(struct field_time then)
{
    struct timestamp_scan scan;
    struct timestamp at;

    return timestamp_parse(view_str(json_str(then.json, "")), false, &at, &scan)
               ? time(NULL) - at.seconds
               : 0;
}

const char *doctor_names(yyjson_mut_val *names)
{
    const char *text = "";
    size_t n = 0;

    JSON_EACH(name, names) {
        if (n == NAMES_MAX) {
            return textf("%s and %zu more", text, yyjson_mut_arr_size(names) - n);
        }
        text = textf("%s%s%s", text, n++ == 0 ? "" : ", ", json_str(name, ""));
    }
    return text;
}

static void add_server(struct doctor *d, yyjson_mut_val *name, struct api_request requests[2])
{
    struct doctor_server *s = &d->servers[d->n_servers++];
    const char *host;

    s->name = json_str(name, "");
    s->address = json_str(yyjson_mut_obj_iter_get_val(name), "");
    s->is_here = d->host->is_server && text_is(s->name, d->host->name);
    host = s->is_here ? "127.0.0.1" : address_host(s->address);
    requests[0] = (struct api_request){.kubeconfig = HOST_NODE_CONF,
                                       .server = textf("https://%s:" HOST_API_PORT, host),
                                       .path = "/readyz"};
    requests[1] = (struct api_request){.kubeconfig = HOST_STORE_CONF,
                                       .server = textf("https://%s:" HOST_STORE_PORT, host),
                                       .path = host_runs_store(d->host) ? "/health" : NULL};
}

struct doctor doctor_survey(const struct host *h, enum doctor_depth depth)
{
    yyjson_mut_val *servers = h->cluster.servers;
    size_t n = COMPONENT_COUNT + 2 * yyjson_mut_obj_size(servers) + 1;
    struct api_request *requests = scratch_alloc(n * sizeof *requests);
    struct api_request *of_servers = requests + COMPONENT_COUNT;
    bool is_asked[COMPONENT_COUNT];
    struct doctor d = {.host = h,
                       .depth = depth,
                       .api = access_open(h),
                       .has_store_data = yyjson_mut_arr_size(files_list(HOST_STORE "/store")) > 0,
                       .patience_ms = patience_ms(),
                       .findings = jsonf("[]"),
                       .passed = jsonf("[]"),
                       .notes = jsonf("[]"),
                       .explained = jsonf("[]"),
                       .peers.json = jsonf("[]"),
                       .servers = scratch_alloc(n * sizeof *d.servers)};

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        is_asked[id] = depth != DOCTOR_SETUP && component_runs_on(id, h);
        if (is_asked[id]) {
            requests[id] = health_request(id);
        }
    }
    JSON_EACH_KEY(name, servers) {
        add_server(&d, name, &of_servers[2 * d.n_servers]);
    }
    requests[n - 1].path = "/api/v1/nodes";
    api_get_all(d.api, requests, n, d.patience_ms);

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        d.problems[id] =
            is_asked[id] ? health_judge(id, requests[id].response, d.patience_ms) : NULL;
    }
    for (size_t i = 0; i < d.n_servers; i++) {
        d.servers[i].api = of_servers[2 * i].response;
        d.servers[i].store = of_servers[2 * i + 1].response;
    }
    d.nodes = requests[n - 1].response;
    FIELD_EACH(node, JSON_AS(corev1_node_list, d.nodes.body), items) {
        d.node = text_is(doctor_node_name(node), h->name) ? node : d.node;
    }
    return d;
}
