/* What a persistent volume is made of; an attachment may hold one that no object stands for. */
#ifndef KUBE_STRATEGY_VOLUME_H
#define KUBE_STRATEGY_VOLUME_H

#include "kube/object/kinds/check.h"

/* The specification of the volume `name`; with `is_inline` that of an attachment. */
void check_volume_spec(const struct check *spec, struct kvs_view name, bool is_inline);

/* Adds what is wrong with the one source that a volume has to have. */
void check_volume_source(const struct check *spec, struct kvs_view name);

/* The members that are sources, in the order in which they are judged; NULL at the end. */
const char *volume_source_name(size_t i);

/* "accessModes"; `missing` is said if there are none. */
void check_access_modes(const struct check *spec, const char *missing);
void check_volume_mode(const struct check *spec);
/* The amount `name` of a map has to be one, if it is there. */
void check_more_than_none(const struct check *map, struct kvs_view name);

#endif
