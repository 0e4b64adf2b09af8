/* What a schema says of formats and names, for types and values. */
#ifndef KUBE_CEL_SCHEMA_INT_H
#define KUBE_CEL_SCHEMA_INT_H

#include "kube/object/custom/structural.h"

/* Formats of texts that have a type of their own. */
enum schema_format {
    SCHEMA_TEXT,
    SCHEMA_BYTES,
    SCHEMA_DURATION,
    SCHEMA_DATE,
    SCHEMA_DATE_TIME,
};

enum schema_format schema_format(const struct kube_node *node);

/* The field that an expression names; NULL if there is none. At the root of a resource `metadata`
 * is a node of its own. */
const struct kube_node *
schema_field(const struct kube_node *node, bool is_resource, struct kvs_view escaped);

/* Bytes that a value takes in a request at least. */
uint64_t schema_size_min(const struct kube_node *node);

enum { SCHEMA_REQUEST_MAX = 3 << 20 };

#endif
