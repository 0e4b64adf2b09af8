/* Which of a cluster's volumes a backup of this machine has, and why it lacks the others. Scratch
 * memory. */
#ifndef CLUSTER_BACKUP_CLAIMS_H
#define CLUSTER_BACKUP_CLAIMS_H

#include <stdio.h>

#include "cluster/backup/volumes.h"
#include "cluster/script/api.h"

/* A claim or a volume with the value "false" is not saved. */
#define CLAIMS_WANTED "keelson.io/backup"

struct backup_claims_search {
    struct api *api; /* NULL: it cannot be reached */
    const char *node;
    const char *folder;   /* of the volumes that are always saved */
    const char *own_data; /* Keelson's folder, which no volume may include */
    bool saves_volumes;
    const char *(*missing_disk)(const char *path); /* as in volumes.h */
    /* NULL on a server. A worker may read only the volumes that its pods use, so it remembers them
     * in this file. */
    const char *memory;
};

struct backup_claims {
    struct volumes volumes;
    /* Of {name, path, note} if it is saved, and else {name, reason, isAbsent}. The last is true if
     * its folder should be here. */
    yyjson_mut_val *list;
    const char *unseen; /* why the list may be incomplete; NULL if it is complete */
};

/* Prints nothing. */
struct backup_claims backup_claims_find(const struct backup_claims_search *s);
/* Stores them in a backup's cluster.json, and reads them from there. `list` is NULL if the backup
 * has none. */
void backup_claims_record(const struct backup_claims *c, yyjson_mut_val *state);
struct backup_claims backup_claims_recorded(yyjson_mut_val *state);
/* One line for each claim. */
void backup_claims_print(const struct backup_claims *c, FILE *to);

#endif
