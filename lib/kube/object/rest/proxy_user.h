/* The identity of kube-proxy on a machine of an installed cluster. */
#ifndef KUBE_REST_PROXY_USER_H
#define KUBE_REST_PROXY_USER_H

#include "base/view.h"
#include "kube/object/rest/user.h"

#define KUBE_PROXY_USER  "keelson:proxy:" /* and the node's name */
#define KUBE_PROXY_GROUP "keelson:proxies"

static inline bool kube_user_proxy(const struct kube_user *user, struct kvs_view *ret_node)
{
    return view_cut_prefix(user->name, KUBE_PROXY_USER, ret_node) && ret_node->len > 0 &&
           kube_user_in(user, KUBE_PROXY_GROUP);
}

#endif
