/* Which controllers run: --controllers. */
#ifndef KUBE_CONTROLLERS_SELECTION_H
#define KUBE_CONTROLLERS_SELECTION_H

#include "kube/control/controllers/config.h"

enum { SELECTION_MAX = 64 };

/* The controllers with their configuration, ended by NULL. Points into itself: not to be copied. */
struct selection {
    struct controller copies[SELECTION_MAX];
    const struct controller *controllers[SELECTION_MAX + 1];
};

/* `names`: "*", or "*,-cronjob", or "deployment,replicaset", by the names of Kubernetes 1.32 ("x"
 * or "x-controller") or earlier ones. A few are not in "*", as there. Borrows `config`.
 * KVS_E_INVALID, with words in `error`. */
KVS_MUST_USE int selection_make(struct selection *s,
                                const char *names,
                                const struct controllers_config *config,
                                struct kvs_error *error);

/* The names for `names`, in turn; NULL after the last. */
const char *selection_name(size_t i);

/* The service account of the controller with this `name` (struct controller), in kube-system. Its
 * role is in the default policy. NULL: it has none, and is the program's own user. */
const char *selection_account(const char *name);

#endif
