/* Ambiguous spellings in the fields that hold an IP address or a CIDR range, such as 010.0.0.1 and
 * 10.0.0.1/8. They get a warning from 1.33 on, and are refused with StrictIPCIDRValidation. Values
 * that cannot be parsed at all are left to the kind's own validation. */
#ifndef KUBE_KINDS_IP_FIELDS_H
#define KUBE_KINDS_IP_FIELDS_H

#include "kube/object/kinds/strategy.h"

/* Values that `change->old` already has stay valid, at any position. */
void ip_fields_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors);
void ip_fields_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

/* The strict check of one new value, whatever the gate is. */
void ip_fields_need_unambiguous(struct kube_errors *errors,
                                const struct kube_path *path,
                                struct kvs_view text,
                                bool is_range);

/* For fields that have always allowed only the canonical spelling. */
void ip_fields_need_canonical(struct kube_errors *errors,
                              const struct kube_path *path,
                              struct kvs_view text,
                              bool is_range);

#endif
