/* Names that a definition gives to its resource, and objects within objects have, too. */
#ifndef KUBE_CUSTOM_KIND_NAME_H
#define KUBE_CUSTOM_KIND_NAME_H

#include "kube/object/meta/field_error.h"

/* Makes ASCII letters small, as Go's strings.ToLower makes a valid kind. */
void kube_name_lower(struct buf *text);

/* Adds one error with all that a grammar says of a text, behind `before`. */
void kube_name_refuse(struct kube_errors *errors,
                      const struct kube_path *path,
                      struct kvs_view text,
                      const char *before,
                      const struct kube_name_messages *messages);

/* A DNS-1035 label; "" is none. */
void kube_name_check_label(struct kube_errors *errors,
                           const struct kube_path *path,
                           struct kvs_view text);

/* The same with letters of any case: "CronTab". */
void kube_name_check_kind(struct kube_errors *errors,
                          const struct kube_path *path,
                          struct kvs_view text);

#endif
