#include "cluster/migrate/snapshot.h"

#include "cluster/installed/procedures/restore.h"
#include "cluster/migrate/ledger.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/takeover.h"

struct snapshot {
    struct restore restore;
    struct origin *origin;
};

static bool write_store(struct restore *r)
{
    return takeover_store(r->task.host, r->source.archive.name);
}

static bool adapt_objects(struct restore *r, struct api *api)
{
    return takeover_objects(r->task.host, container_of(r, struct snapshot, restore)->origin, api);
}

/* Nothing stops the old cluster, so the new one must not contact its machines. */
bool snapshot_restore(const char *file,
                      const char *root,
                      struct settings_flags flags,
                      yyjson_mut_val *ignored,
                      bool is_dry_run)
{
    struct snapshot s = {.restore = {.task.is_dry_run = is_dry_run,
                                     .flags = &flags,
                                     .mode = SUCCESSION_SEPARATE,
                                     .source.archive.name = file,
                                     .write_store = write_store,
                                     .adapt_objects = adapt_objects},
                         .origin = origin_read(root)};
    struct restore *r = &s.restore;
    struct host planned = host_blank();

    if (s.origin == NULL) {
        return false;
    }
    origin_warn(s.origin, "Volumes on the old machines, until you copy them to the same paths on "
                          "nodes of the same names.");
    json_extend(s.origin->ignored, ignored);
    origin_print(s.origin, true);
    if (!ledger_check(s.origin)) {
        return false;
    }
    flags.inherited = s.origin->settings;
    r->given = settings_gather(&flags, NULL);
    if (r->given == NULL || !takeover_settings(&planned, s.origin, r->given)) {
        return false;
    }
    /* With the cluster's settings, the origin has what a restore reads from a backup. */
    r->state = origin_to_json(s.origin);
    json_set(r->state, "cluster", cluster_to_json(&planned.cluster));
    return restore_cluster(r, s.origin->kind);
}
