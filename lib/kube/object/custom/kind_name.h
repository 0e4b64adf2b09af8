/* Validation of the names in a definition, and of the kinds of embedded objects. */
#ifndef KUBE_CUSTOM_KIND_NAME_H
#define KUBE_CUSTOM_KIND_NAME_H

#include "kube/object/meta/field_error.h"

/* Lowercases ASCII letters, as Go's strings.ToLower does for a valid kind. */
void kube_name_lower(struct buf *text);

/* Adds one error: `before`, followed by all `messages`. */
void kube_name_refuse(struct kube_errors *errors,
                      const struct kube_path *path,
                      struct kvs_view text,
                      const char *before,
                      const struct kube_name_messages *messages);

/* A DNS-1035 label; "" is invalid. */
void kube_name_check_label(struct kube_errors *errors,
                           const struct kube_path *path,
                           struct kvs_view text);

/* The same with letters of any case: "CronTab". */
void kube_name_check_kind(struct kube_errors *errors,
                          const struct kube_path *path,
                          struct kvs_view text);

#endif
