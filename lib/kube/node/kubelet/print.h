/* Formatted text in an arena. */
#ifndef KUBE_KUBELET_PRINT_H
#define KUBE_KUBELET_PRINT_H

#include "base/arena.h"

/* NUL-terminated behind its end. `data` is NULL if there is no memory. Any thread. */
struct kvs_view kubelet_print(struct arena *arena, const char *format, ...) KVS_PRINTF(2, 3);

/* For "%.*s". */
#define KUBELET_TEXT(view) (int)(view).len, (view).len > 0 ? (const char *)(view).data : ""

#endif
