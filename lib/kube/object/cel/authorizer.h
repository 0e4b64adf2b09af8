/* The variable `authorizer`: expressions check whether a user may do something.
 *
 *   authorizer.group('apps').resource('deployments').namespace('x').check('create').allowed()
 *   authorizer.requestResource.check('custom-verb').allowed()
 *
 * Any thread, if `decide` allows it. */
#ifndef KUBE_CEL_AUTHORIZER_H
#define KUBE_CEL_AUTHORIZER_H

#include "cel/env.h"

/* An authorization request; strings that were not given are empty. */
struct kube_cel_check {
    struct kvs_view account; /* the service account to check; empty: the request's user */
    struct kvs_view account_namespace;
    struct kvs_view verb;
    bool is_resource;
    struct kvs_view path; /* of a non-resource request */
    struct kvs_view group;
    struct kvs_view resource;
    struct kvs_view sub;
    struct kvs_view namespace;
    struct kvs_view name;
    struct kvs_view fields; /* a field selector */
    struct kvs_view labels; /* a label selector */
};

struct kube_cel_decision {
    bool allowed;
    struct kvs_view reason;
    struct kvs_view error; /* why no decision was made; empty: no error */
};

struct kube_cel_authorizer {
    /* The decision's strings live in `arena`. */
    void (*decide)(void *ctx,
                   const struct kube_cel_check *check,
                   struct arena *arena,
                   struct kube_cel_decision *ret_decision);
    void *ctx;
    struct kube_cel_check request; /* of `authorizer.requestResource` */
};

/* Adds the variable and its methods. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_add_authorizer(struct cel_env *env);

/* The variable's value, in `arena`; borrows `authorizer`. Null for NULL, and if out of memory. */
struct cel_value kube_cel_authorizer_value(struct arena *arena,
                                           const struct kube_cel_authorizer *authorizer);

#endif
