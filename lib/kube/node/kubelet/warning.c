/* A list of events. */
#include "kube/node/kubelet/warning.h"

int kubelet_warn(struct kubelet_warnings *to,
                 struct arena *arena,
                 const char *reason,
                 struct kvs_view message)
{
    struct kubelet_warning *warning = arena_calloc(arena, 1, sizeof *warning);

    if (warning == NULL || arena_copy(arena, message, &warning->message) != 0) {
        return KVS_E_NOMEM;
    }
    warning->reason = reason;
    if (to->last == NULL) {
        to->first = warning;
    } else {
        to->last->next = warning;
    }
    to->last = warning;
    return 0;
}
