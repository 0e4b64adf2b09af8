/* A folder of volumes as members of a tar archive: volumes/NAME/..., and then volumes.sha256. Pods
 * may change the trees meanwhile. False sets errno, as for streams. */
#ifndef CLUSTER_BACKUP_VOLUMES_H
#define CLUSTER_BACKUP_VOLUMES_H

#include "cluster/backup/tar.h"

bool volumes_pack(struct tar *t, const char *folder);
/* Adds the volumes that `folder` lacks, once all are verified. `folder` NULL: only verifies. */
bool volumes_unpack(struct tar *t, const char *folder);

#define VOLUMES_PREFIX "volumes/"
#define VOLUMES_SUM    "volumes.sha256"

enum { VOLUMES_SUM_LEN = 64 };

#endif
