#include "cluster/installed/procedures/report.h"

#include <stdlib.h>

#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/services/fallback.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/printable.h"

/* An earlier release leaves it as it is. That shows once it has reported a newer generation. */
#define REPORT "keelson.io/report"

enum { PROBLEM_BYTES_MAX = 2000 };

static const char *report_text(const struct host *h)
{
    bool is_upgrading = *h->previous != '\0';
    yyjson_mut_val *report = jsonf("{\"generation\":%lld}", h->cluster.generation);

    json_set_str(report, "programs", programs_current());
    json_set_str(report, "request", is_upgrading ? "" : h->last_upgrade.request);
    json_set_str(
        report, "problem",
        text_valid(view_str(textf("%.*s", PROBLEM_BYTES_MAX, h->last_upgrade.problem))).data);
    return json_text(report);
}

bool report_send(const struct host *h, struct api *api)
{
    yyjson_mut_val *notes =
        jsonf("{\"" KUBE_PROXIES_SHARED "\":%s}", files_exists(HOST_PROXY_PAIR) ? "null" : "\"\"");
    yyjson_mut_val *labels =
        jsonf("{\"" FALLBACK_LABEL "\":%s}", fallback_is_active(h) ? "\"\"" : "null");

    json_set_str(notes, SHARED_MACHINE, h->id);
    json_set_str(notes, STANDING_ADOPTIONS, textf("%lld", h->adoptions));
    json_set_str(notes, SHARED_GENERATION, textf("%+lld", h->cluster.generation));
    json_set_str(notes, REPORT, report_text(h));
    if (h->is_server) {
        json_set_str(labels, "node-role.kubernetes.io/control-plane", h->cluster.server_label);
    }
    return api_patch(api, textf("/api/v1/nodes/%s", h->name),
                     textf("{\"metadata\":{\"annotations\":%s,\"labels\":%s}}", json_text(notes),
                           json_text(labels)));
}

struct report report_read(yyjson_mut_val *node)
{
    yyjson_mut_val *report = json_parse(view_str(access_annotation(node, REPORT)));
    long long generation = strtoll(access_annotation(node, SHARED_GENERATION), NULL, 10);

    return (struct report){.is_current = kube_json_get_int(report, "generation", -1) == generation,
                           .generation = generation,
                           .programs = text_printable(json_str(report, "programs")),
                           .request = text_printable(json_str(report, "request")),
                           .problem = text_printable(json_str(report, "problem"))};
}
