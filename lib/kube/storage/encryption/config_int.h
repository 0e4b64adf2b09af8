/* Shared by the parsers of a configuration: config.c for the file and its rules, config_provider.c
 * for providers. */
#ifndef KUBE_ENCRYPTION_CONFIG_INT_H
#define KUBE_ENCRYPTION_CONFIG_INT_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"
#include "kube/storage/encryption/config.h"

struct config_reader {
    struct seal_config *config;
    struct kube_errors errors;
    struct seal_provider **end; /* of the list of providers */
    bool failed;                /* out of memory */
};

/* Reports the fields that are not in the NULL-terminated `known`. False: not an object. */
bool config_look_at(struct config_reader *r,
                    yyjson_mut_val *object,
                    const struct kube_path *at,
                    const char *const *known);

/* Returns a field that must be a non-empty list. `ret_n` 0: it is not, and the error is
 * recorded. */
yyjson_mut_val *config_list(struct config_reader *r,
                            yyjson_mut_val *object,
                            const struct kube_path *at,
                            size_t *ret_n);

/* A NUL-terminated copy; "" if out of memory. */
struct kvs_view config_copy(struct config_reader *r, struct kvs_view text);

/* NULL after a recorded error, or if out of memory. */
struct seal_provider *
config_provider(struct config_reader *r, yyjson_mut_val *value, const struct kube_path *at);

/* Validates the names in a list of resources. */
void config_check_resources(struct config_reader *r,
                            const struct kvs_view *names,
                            size_t n,
                            const struct kube_path *at);

/* Splits "deployments.apps" at its first dot. */
void config_split(struct kvs_view name, struct seal_rule *to);

#endif
