/* Volume sources: about thirty, each a member of a pod's volume or of a persistent volume. Most can
 * be either, with nearly the same rules. */
#ifndef KUBE_STRATEGY_SOURCE_H
#define KUBE_STRATEGY_SOURCE_H

#include "kube/object/kinds/check.h"

struct pod_rules;

struct source_owner {
    const struct pod_rules *pod; /* NULL: it is a persistent volume ... */
    struct kvs_view volume;      /* ... of this name */
};

/* Checks that `volume` has exactly one source, and validates it. */
void check_sources(const struct check *volume, const struct source_owner *owner);

/* For the table in source_check.c: checks beyond the required members. */
typedef void source_fn(const struct check *source, const struct source_owner *owner);

/* source_disk.c */
source_fn source_nfs, source_iscsi, source_fibre_channel, source_glusterfs, source_flocker,
    source_quobyte, source_partition, source_cinder, source_azure_file, source_azure_disk,
    source_storage_os;
/* pod_source.c */
source_fn source_empty_dir, source_git_repo, source_files, source_downward, source_projected,
    source_ephemeral, source_image;

#endif
