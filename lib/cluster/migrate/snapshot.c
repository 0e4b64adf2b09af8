#include "cluster/migrate/snapshot.h"

#include "cluster/installed/procedures/restore.h"
#include "cluster/migrate/ledger.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/takeover.h"

/* The state is the origin, with the cluster's settings added. */
static bool write_store(struct restore *r)
{
    return takeover_store(r->task.host, r->source.archive.name);
}

static bool adapt_objects(struct restore *r, struct api *api)
{
    return takeover_objects(r->task.host, r->state, api);
}

/* Nothing stops the old cluster, so the new one must not contact its machines. */
bool snapshot_restore(const char *file,
                      const char *root,
                      struct settings_flags flags,
                      yyjson_mut_val *ignored,
                      bool is_dry_run)
{
    struct restore r = {.task.is_dry_run = is_dry_run,
                        .flags = &flags,
                        .mode = SUCCESSION_SEPARATE,
                        .source.archive.name = file,
                        .state = origin_read(root),
                        .write_store = write_store,
                        .adapt_objects = adapt_objects};
    struct host planned = host_blank();

    if (r.state == NULL) {
        return false;
    }
    origin_warn(r.state, "Volumes on the old machines, until you copy them to the same paths on "
                         "nodes of the same names.");
    json_set(r.state, "ignored", ignored);
    origin_print(r.state, true);
    if (!ledger_check(r.state)) {
        return false;
    }
    flags.inherited = json_find(r.state, "settings");
    r.given = settings_gather(&flags, NULL);
    if (r.given == NULL || !takeover_settings(&planned, r.state, r.given)) {
        return false;
    }
    json_set(r.state, "cluster", cluster_to_json(&planned.cluster));
    return restore_cluster(&r, json_str(r.state, "kind"));
}
