/* What the steps of a migration and of its way back share. */
#ifndef CLUSTER_MIGRATE_MIGRATION_INT_H
#define CLUSTER_MIGRATE_MIGRATION_INT_H

#include "cluster/installed/procedures/join.h"
#include "cluster/migrate/migration.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"

#define MIGRATION_RECORD HOST_DATA "/migration.json"

struct migration {
    struct join join; /* the first server uses only its task */
    struct host host;
    const struct migrate_flags *flags;
    struct settings_flags settings;
    struct origin *origin;
    int lock;
    bool was_stopped; /* for --undo: the old installation was */
};

static inline struct migration *migration_of(const struct task *t)
{
    return container_of(t, struct migration, join.task);
}

/* Writes the record, which has now reached this step. */
bool migration_save(const struct migration *m, const char *step);
bool migration_is_past(const struct migration *m, const char *step);
bool migration_confirm(struct task *t);

extern const struct step migration_undo_steps[];

#endif
