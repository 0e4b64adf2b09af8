/* Helpers for controllers that read bootstrap token Secrets. */
#ifndef KUBE_CONTROLLERS_BOOTSTRAP_H
#define KUBE_CONTROLLERS_BOOTSTRAP_H

#include "kube/access/auth/bootstrap_secret.h"
#include "kube/control/runner/control.h"

#define BOOTSTRAP_NAMESPACE "kube-system"

static inline bool bootstrap_is_token(const struct kube_item *secret)
{
    struct kvs_view type;

    return view_equal_str(secret->namespace, BOOTSTRAP_NAMESPACE) &&
           kube_item_field(secret, VIEW_LITERAL("type"), &type) &&
           view_equal_str(type, KUBE_BOOTSTRAP_SECRET_TYPE);
}

/* False after a failure. */
static inline bool bootstrap_read(struct control_sync *s,
                                  const struct kube_item *secret,
                                  struct kube_bootstrap_secret *ret_token)
{
    yyjson_mut_val *object = control_read(s, secret);

    s->edit.failed = s->edit.failed || kube_bootstrap_secret_read(s->arena, object, ret_token) != 0;
    return !s->edit.failed;
}

#endif
