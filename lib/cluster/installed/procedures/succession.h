/* Keeps a cluster from going on beside one that was restored from its backup. The restored servers
 * keep trying the old addresses, and write `replacedBy` into the settings of an older cluster that
 * answers there. Its servers then bar themselves (standing.h). */
#ifndef CLUSTER_INSTALLED_SUCCESSION_H
#define CLUSTER_INSTALLED_SUCCESSION_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"

enum succession_mode {
    SUCCESSION_IF_GONE,  /* refuses while the old cluster answers */
    SUCCESSION_REPLACE,  /* stops it */
    SUCCESSION_SEPARATE, /* becomes another cluster, which never contacts it */
};

/* Turns a backup's settings and keys into those of the restored cluster, in memory. */
bool succession_prepare(struct cluster_state *cluster,
                        struct keys *keys,
                        enum succession_mode mode);
/* Once the restored cluster works: waits until the old one has stopped, and says what follows. */
bool succession_finish(const struct host *h, enum succession_mode mode);
/* One attempt to stop old servers. The agent repeats it, in a child process. */
bool succession_patrol(void);
void succession_diagnose(const struct host *h, yyjson_mut_val *findings);

bool succession_is_replaced(const struct cluster_state *cluster);
/* Whether `other` was restored after `cluster` was created or restored. */
bool succession_is_older(const struct cluster_state *cluster, const struct cluster_state *other);
/* Refuses settings that come from a cluster that was replaced. */
bool succession_may_follow(const struct host *h, const struct cluster_state *cluster);

#endif
