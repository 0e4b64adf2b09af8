/* The fieldPath of a validation rule: ".spec.size", ".labels['a.b']". Any thread. */
#ifndef KUBE_CEL_FIELD_PATH_H
#define KUBE_CEL_FIELD_PATH_H

#include "base/buf.h"
#include "kube/object/custom/structural.h"

/* Appends the path as errors show it, relative to `node`: ".spec.size", ".labels[a.b]". False if it
 * is malformed or the schema has no such field. Sets `to->failed` if out of memory. */
bool kube_cel_field_path(const struct kube_node *node, struct kvs_view path, struct buf *to);

#endif
