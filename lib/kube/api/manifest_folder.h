/* The names of the manifests in a folder, in order. Blocking; any thread. */
#ifndef KUBE_API_MANIFEST_FOLDER_H
#define KUBE_API_MANIFEST_FOLDER_H

#include <stdbool.h>

#include "base/attr.h"
#include "kvstore/err.h"

enum { MANIFEST_FILES_MAX = 256 };

/* All zero is empty. */
struct manifest_folder {
    char *names[MANIFEST_FILES_MAX];
    int n;
};

/* KVS_E_IO and KVS_E_TOO_LONG are described in `error`. KVS_E_NOMEM. Needs fini in any case. */
KVS_MUST_USE int manifest_folder_list(struct manifest_folder *f,
                                      const char *path,
                                      bool (*is_manifest)(const char *name),
                                      struct kvs_error *error);
void manifest_folder_fini(struct manifest_folder *f);

#endif
