/* The environment of a container, its command and its arguments.
 *
 *   services of the namespace  <  envFrom, in order  <  env, in order
 *
 * Sources further right take precedence. A variable keeps the position of its first definition;
 * service variables follow the container's own. Pure: the caller passes in all inputs. */
#ifndef KUBE_KUBELET_ENVIRONMENT_H
#define KUBE_KUBELET_ENVIRONMENT_H

#include "kube/node/kubelet/pod/downward.h"
#include "kube/node/kubelet/pod/lookup.h"
#include "kube/node/kubelet/pod/variables.h"
#include "kube/node/kubelet/warning.h"

struct kubelet_environment_needs {
    const struct kubelet_pod *pod;
    yyjson_mut_val *container;       /* of the pod */
    yyjson_mut_val *const *services; /* of all namespaces, or only the relevant ones */
    size_t n_services;
    struct kubelet_lookup objects;
    /* Reads the file of a fileKeyRef; gets `objects.ctx`. A missing file is empty. */
    int (*read_file)(void *ctx, yyjson_mut_val *reference, struct buf *to, struct buf *why);
};

struct kubelet_environment {
    struct kubelet_variables variables; /* items[0] to items[n - 1] */
    struct kubelet_warnings warnings;   /* about invalid variable names in envFrom */
};

/* Builds the environment; it borrows from the objects and `arena`. An error means
 * CreateContainerConfigError, with Kubernetes' message in `why`. */
KVS_MUST_USE int kubelet_environment(const struct kubelet_environment_needs *needs,
                                     struct arena *arena,
                                     struct kubelet_environment *ret_environment,
                                     struct buf *why);

struct kubelet_words {
    struct kvs_view *items;
    size_t n;
};

/* The container's "command" or "args", with references expanded. Errors as above. */
KVS_MUST_USE int kubelet_words(yyjson_mut_val *container,
                               const char *which,
                               const struct kubelet_variables *variables,
                               struct arena *arena,
                               struct kubelet_words *ret_words,
                               struct buf *why);

#endif
