/* keelson status on a member: checks each component, the node, the other servers and the dates. */
#include <stdio.h>
#include <time.h>

#include "cluster/installed/addons.h"
#include "cluster/installed/backup.h"
#include "cluster/installed/certificates.h"
#include "cluster/installed/fallback.h"
#include "cluster/installed/health.h"
#include "cluster/installed/members.h"
#include "cluster/installed/programs.h"
#include "cluster/installed/relocation.h"
#include "cluster/installed/standing.h"
#include "cluster/installed/sync.h"
#include "cluster/installed/units.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cmd.h"
#include "cluster/installed/manager.h"
#include "flags/release.h"

enum { CALL_MS = 3000, DAY_S = 24 * 3600, CERTIFICATE_WARNING_DAYS = 30, CA_WARNING_DAYS = 365 };

/* `problem` NULL: `good` is printed. */
static bool print_line(const char *name, const char *good, const char *problem)
{
    (void)printf("%s: %s\n", name, problem != NULL ? problem : good);
    return problem == NULL;
}

static bool print_components(const struct host *h)
{
    bool ok = true;

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            const char *problem = health_problem(id);

            ok = print_line(components[id].name, "Running",
                            problem == NULL ? NULL
                                            : textf("Unhealthy (%s); see %s", problem,
                                                    manager_log_command(id))) &&
                 ok;
        }
    }
    return ok;
}

static bool print_node(const struct host *h)
{
    struct api_response r = {.message = "no credentials"};
    struct api *api = sync_open_api(h);
    const char *problem = NULL;

    if (api != NULL) {
        api_set_timeout(api, CALL_MS);
        r = api_once(api, "GET", textf("/api/v1/nodes/%s", h->name), NULL);
        api_close(api);
    }
    if (!health_node_is_ready(r.body)) {
        problem = r.ok ? "NotReady" : textf("Unknown (%s)", r.message);
    }
    JSON_EACH(condition, json_find(r.body, "status.conditions")) {
        if (problem == NULL && kube_json_is(condition, "status", "True") &&
            !kube_json_is(condition, "type", "Ready")) {
            problem = textf("Ready, but %s", json_str(condition, "type"));
        }
    }
    return print_line("node", "Ready", problem);
}

/* Another server's failure is shown, but is not this machine's. */
static void print_servers(const struct host *h)
{
    JSON_EACH_KEY(key, kube_json_get(h->cluster, "servers")) {
        const char *name = yyjson_mut_get_str(key);

        if (!text_is(name, h->name)) {
            (void)print_line(textf("store on %s", name),
                             members_is_healthy(h, name) ? "Running" : "Unreachable or unhealthy",
                             NULL);
        }
    }
}

/* Problems of the cluster, which a server shows although they are not its own. */
static void print_cluster(const struct host *h)
{
    struct api *api = sync_open_api(h);
    struct api_response r;

    if (api == NULL) {
        return;
    }
    api_set_timeout(api, CALL_MS);
    r = api_once(api, "GET", "/api/v1/nodes?labelSelector=" FALLBACK_LABEL, NULL);
    JSON_EACH(node, kube_json_get(r.body, "items")) {
        if (!text_is(json_str(node, "metadata.name"), h->name)) {
            (void)printf("flags: not applied on %s; see keelson status there\n",
                         json_str(node, "metadata.name"));
        }
    }
    if (r.ok) {
        addons_print_problems(h, api);
    }
    api_close(api);
}

static bool print_certificates(const struct host *h)
{
    const char *problem = NULL;
    int64_t first_s = INT64_MAX;

    JSON_EACH(entry, certificates_list(h)) {
        int64_t expires_s = kube_json_get_int(entry, "expires", 0);
        int64_t days = (expires_s - time(NULL)) / DAY_S;

        first_s = expires_s < first_s ? expires_s : first_s;
        if (days <
            (kube_json_get_bool(entry, "authority") ? CA_WARNING_DAYS : CERTIFICATE_WARNING_DAYS)) {
            problem = textf("%s is missing, has expired or expires soon; see keelson certs",
                            json_str(entry, "name"));
        }
    }
    return print_line("certificates", textf("valid until %.10s", text_time(first_s)), problem);
}

bool cmd_host_is_member(void)
{
    return files_exists(HOST_MACHINE) || files_exists(UNITS_TARGET);
}

bool cmd_host_status(void)
{
    struct kvs_view problems = view_trim_space(files_read(HOST_PROBLEMS));
    struct host h;
    bool ok;

    relocation_warn();
    programs_delegate();
    if (!host_load(&h)) {
        return false;
    }
    (void)printf("%s %s at %s\n", h.is_server ? "server" : "worker", h.name, h.address);
    if (*json_str(h.machine, "pending") != '\0') {
        return fail("keelson %s has not finished", json_str(h.machine, "pending"));
    }
    (void)printf("version: %s (%s)\n", release_version(), programs_current());
    if (!standing_require(&h)) {
        return false;
    }
    ok = print_components(&h);
    ok = print_node(&h) && ok;
    ok = print_certificates(&h) && ok;
    if (fallback_is_active(&h)) {
        ok = print_line("flags", NULL,
                        textf("not applied; see %s", manager_log_command(COMPONENT_AGENT)));
    }
    if (h.is_server) {
        int64_t last_s = backup_last_scheduled_s(&h);

        print_servers(&h);
        print_cluster(&h);
        (void)print_line("last scheduled backup", last_s == 0 ? "none" : text_time(last_s), NULL);
    }
    return print_line("sync", "no errors",
                      problems.len == 0 ? NULL : textf("failed\n%s", text_of(problems))) &&
           ok;
}
