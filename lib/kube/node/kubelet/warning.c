/* A list of events. */
#include "base/must.h"
#include "kube/node/kubelet/warning.h"

void kubelet_warn(struct kubelet_warnings *to,
                  struct arena *arena,
                  const char *reason,
                  struct kvs_view message)
{
    struct kubelet_warning *warning = arena_calloc(arena, 1, sizeof *warning);

    warning->message = arena_dup(arena, message);
    warning->reason = reason;
    if (to->last == NULL) {
        to->first = warning;
    } else {
        to->last->next = warning;
    }
    to->last = warning;
}
