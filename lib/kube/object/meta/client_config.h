/* Where a webhook is called: a URL, or a service of the cluster. Shared by webhook configurations
 * and definitions with a conversion webhook. */
#ifndef KUBE_CLIENT_CONFIG_H
#define KUBE_CLIENT_CONFIG_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

/* Validates `config`, which is at `path`, with the messages of apiserver's webhook package. NULL is
 * an empty configuration. Any thread that owns the tree. */
void kube_client_config_validate(yyjson_mut_val *config,
                                 const struct kube_path *path,
                                 struct kube_errors *errors);

#endif
