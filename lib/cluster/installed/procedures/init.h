/* `keelson init`: creates a cluster, or changes the settings of an existing one. */
#ifndef CLUSTER_INSTALLED_INIT_H
#define CLUSTER_INSTALLED_INIT_H

#include "cluster/installed/procedures/settings.h"

struct init_options {
    const char *token; /* from `keelson token generate`; may be NULL */
    int64_t token_ttl_s;
    /* The addresses of all servers, with commas between them; may be NULL. Only the first creates
     * the cluster, and the others join it. */
    const char *servers;
    uint64_t wait_ms;
    bool is_dry_run;
    const struct settings_flags *settings;
};

/* `ret_has_changed`: the settings of an existing cluster are now different. */
bool init_run(const struct init_options *options, bool *ret_has_changed);

#endif
