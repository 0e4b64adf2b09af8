/* Reading a configuration: config.c has its frame and the rules, config_provider.c the providers.
 */
#ifndef KUBE_SEAL_CONFIG_INT_H
#define KUBE_SEAL_CONFIG_INT_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"
#include "kube/storage/encryption/config.h"

struct config_reader {
    struct seal_config *config;
    struct kube_errors errors;
    struct seal_provider **end; /* of the list of providers */
    bool failed;                /* out of memory */
};

/* Members that are not in `known`, which ends with NULL, are errors. False: it is no object. */
bool config_look_at(struct config_reader *r,
                    yyjson_mut_val *object,
                    const struct kube_path *at,
                    const char *const *known);

/* A member that is a list of at least one; `ret_n` 0: there is none, and that has been told. */
yyjson_mut_val *config_list(struct config_reader *r,
                            yyjson_mut_val *object,
                            const struct kube_path *at,
                            size_t *ret_n);

/* A copy that ends with a 0 byte; "" if there is no memory. */
struct kvs_view config_copy(struct config_reader *r, struct kvs_view text);

/* NULL if that has been told, or there is no memory. */
struct seal_provider *
config_provider(struct config_reader *r, yyjson_mut_val *value, const struct kube_path *at);

/* What is wrong with names in a list of resources. */
void config_check_resources(struct config_reader *r,
                            const struct kvs_view *names,
                            size_t n,
                            const struct kube_path *at);

/* "deployments.apps" taken apart at its first dot. */
void config_split(struct kvs_view name, struct seal_rule *to);

#endif
