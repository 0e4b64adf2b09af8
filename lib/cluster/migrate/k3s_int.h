/* What the readers of a machine of k3s share. */
#ifndef CLUSTER_MIGRATE_K3S_INT_H
#define CLUSTER_MIGRATE_K3S_INT_H

#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/script/files.h"

struct k3s {
    struct origin *origin;
    yyjson_mut_val *options; /* options.h */
    const char *data;        /* its folder */
};

static inline bool k3s_is_on(const struct k3s *k, const char *name)
{
    return options_match("true, t, 1", options_lower(options_last(k->options, name, "")));
}

static inline bool k3s_has(const struct k3s *k, const char *path)
{
    return files_exists(origin_path(k->origin, path));
}

/* Sets a flag that has no value yet, unless `value` is "". */
static inline void k3s_suggest(yyjson_mut_val *flags, const char *name, const char *value)
{
    if (*value != '\0' && kube_json_get(flags, name) == NULL) {
        json_push(json_list(flags, name), value);
    }
}

/* Sets `options` from its variables, its files and its command line. Also sets `unit`,
 * `is_server` and the proxy in the origin. */
bool k3s_read_options(struct k3s *k);
/* The flags in an option such as kubelet-arg. `own` has k3s' values, to which NAME+= and NAME-=
 * add; it may be NULL. */
yyjson_mut_val *k3s_flags_in(const struct k3s *k, const char *name, yyjson_mut_val *own);

/* The kubelet, kube-proxy and the runtime of a running machine. */
bool k3s_read_node(const struct k3s *k);
bool k3s_read_registries(const struct k3s *k);
bool k3s_read_manifests(const struct k3s *k);
/* Shows each of its files to the ledger. */
void k3s_read_folders(const struct k3s *k);

#endif
