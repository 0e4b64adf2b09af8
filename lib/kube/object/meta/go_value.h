/* Up to 1.33, Kubernetes quotes invalid values in Go's syntax, and later as JSON. Validation writes
 * the former, which also has the types, and this converts it. Any thread. */
#ifndef KUBE_META_GO_VALUE_H
#define KUBE_META_GO_VALUE_H

#include "base/buf.h"

/* Appends ["a"] for []string{"a"}. Text in any other syntax is appended unchanged. */
void kube_go_value_to_json(struct kvs_view text, struct buf *out);

#endif
