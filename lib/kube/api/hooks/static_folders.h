/* Admission from files: follows the staticManifestsDir of each plugin. A folder is taken as a whole
 * or not at all, so its last valid contents stay in force. Loop thread; a worker reads. */
#ifndef KUBE_API_STATIC_FOLDERS_H
#define KUBE_API_STATIC_FOLDERS_H

#include "kube/access/admission/config.h"
#include "kube/api/api_int.h"
#include "kube/api/hooks/static_set.h"

struct static_folder {
    struct static_set set;
    uint64_t n_loads;
    uint64_t n_failures;
    const char *path; /* NULL: the plugin has none */
    struct buf seen;  /* the files at the last look, or why they could not be read */
};

/* Sets api->static_folders if `config` (may be NULL) names any. KVS_E_NOMEM, or another error that
 * is described in `error`. `config` outlives the loop. */
KVS_MUST_USE int static_folders_open(struct kube_api *api,
                                     const struct kube_admission_config *config,
                                     struct kvs_error *error);
void static_folders_free(struct static_folders *all); /* NULL is allowed, also below */

/* Lives as long as `all`. It is empty if the plugin has no folder. */
const struct static_folder *static_folders_of(const struct static_folders *all,
                                              enum kube_plugin plugin);

void static_folders_metrics(const struct static_folders *all, struct buf *to);

#endif
