/* Validation of a persistent volume's spec, which a VolumeAttachment may also hold inline. */
#ifndef KUBE_STRATEGY_VOLUME_H
#define KUBE_STRATEGY_VOLUME_H

#include "kube/object/kinds/check.h"

/* The spec of the volume `name`; with `is_inline` that of an attachment. */
void check_volume_spec(const struct check *spec, struct kvs_view name, bool is_inline);

/* Checks that a volume has exactly one source, and validates it. */
void check_volume_source(const struct check *spec, struct kvs_view name);

/* The members that are sources, in the order in which they are checked; NULL at the end. */
const char *volume_source_name(size_t i);

/* "accessModes"; `missing` is the message if there are none. */
void check_access_modes(const struct check *spec, const char *missing);
void check_volume_mode(const struct check *spec);
/* The quantity `name` of a map must be positive, if it is set. */
void check_more_than_none(const struct check *map, struct kvs_view name);

#define ATTRIBUTES_CLASS "volumeAttributesClassName"

/* True if an update changes that member, which needs the feature gate. */
bool check_attributes_change(const struct check *spec, yyjson_mut_val *old);
strategy_check_fn attributes_class_validate;
void csi_driver_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

#endif
