/* Where a webhook is called: a URL, or a service of the cluster. Configurations of webhooks and
 * definitions with a conversion webhook say it in the same way. */
#ifndef KUBE_CLIENT_CONFIG_H
#define KUBE_CLIENT_CONFIG_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

/* Adds what is wrong with `config`, which stands at `path`, in the words of apiserver's webhook
 * package. NULL is a configuration without members. Any thread that owns the tree. */
void kube_client_config_validate(yyjson_mut_val *config,
                                 const struct kube_path *path,
                                 struct kube_errors *errors);

#endif
