/* Formats and field names of a schema, shared by types and values. */
#ifndef KUBE_CEL_SCHEMA_INT_H
#define KUBE_CEL_SCHEMA_INT_H

#include "kube/object/custom/structural.h"

/* String formats that map to other CEL types. */
enum schema_format {
    SCHEMA_TEXT,
    SCHEMA_BYTES,
    SCHEMA_DURATION,
    SCHEMA_DATE,
    SCHEMA_DATE_TIME,
};

enum schema_format schema_format(const struct kube_node *node);

/* The field that an expression names; NULL if there is none. At the root of a resource `metadata`
 * has a fixed node. */
const struct kube_node *
schema_field(const struct kube_node *node, bool is_resource, struct kvs_view escaped);

/* The minimum size of a value in a request, in bytes. */
uint64_t schema_size_min(const struct kube_node *node);

enum { SCHEMA_REQUEST_MAX = 3 << 20 };

#endif
