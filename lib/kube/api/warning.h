/* Formats a request's warnings as header fields: "Warning: 299 - "text"". Callers append the texts
 * to a buffer, each ended by a 0 byte. */
#ifndef KUBE_WARNING_H
#define KUBE_WARNING_H

#include "base/arena.h"
#include "base/view.h"

enum { KUBE_WARNINGS_MAX = 100 };

/* Sets the fields' values, in `arena`, without duplicates, and returns their number. As in
 * kube-apiserver, if the texts have more than 4096 characters in total, each is cut to 256, and
 * those after 4096 are dropped. Out of memory drops warnings and never fails the request. */
size_t kube_warnings_print(struct kvs_view texts,
                           struct arena *arena,
                           const char *ret_values[KUBE_WARNINGS_MAX]);

#endif
