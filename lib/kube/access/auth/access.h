/* What is asked for, in the words of authorization: a verb on a resource, or on a path. Read from
 * the URL alone, so that who may not ask learns nothing about what exists.
 *
 *     GET /api/v1/namespaces/x/pods/p/log    get pods/log "p" in x
 *     GET /api/v1/pods?watch=1               watch pods in all namespaces
 *     GET /version                           get the path /version
 *
 * Pure; any thread. */
#ifndef KUBE_AUTH_ACCESS_H
#define KUBE_AUTH_ACCESS_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/rest/user.h"
#include "kube/object/rest/route.h"
#include "kube/object/rest/status.h"

struct kube_access {
    struct kvs_view verb; /* "list", "impersonate"; of a path the method in lower case */
    bool is_resource;
    struct kvs_view path;             /* if it is no resource */
    struct kvs_view group;            /* and if it is one: */
    struct kvs_view version;          /* "*" if any */
    struct kvs_view resource;         /* "pods" */
    struct kvs_view sub;              /* "log"; empty: the object itself */
    struct kvs_view namespace;        /* empty: cluster scope, or all */
    struct kvs_view name;             /* empty: any */
    bool every_name;                  /* a permission to grant: only rules without names cover it */
    struct kvs_view fields;           /* the field selector of a list or watch, as it came */
    struct kvs_view labels;           /* and its label selector */
    const struct kube_query *options; /* of a collection that is read or deleted, as far as they can
                                         be read; NULL: none */
};

/* From a request as it came. What is returned borrows from `arena` and the arguments. KVS_E_INVALID
 * if the path cannot be decoded; KVS_E_NOMEM. */
KVS_MUST_USE int kube_access_parse(struct arena *arena,
                                   struct kvs_view method,
                                   struct kvs_view path,
                                   struct kvs_view query,
                                   struct kube_access *ret_access);

/* Those that go on for as long as somebody reads: watches, streams, logs and proxies. */
bool kube_access_is_long(const struct kube_access *access);

/* Appends `User "alice" cannot list resource "pods" in API group "" in the namespace "x"`. */
void kube_access_refusal(const struct kube_access *access,
                         const struct kube_user *user,
                         struct buf *to);

/* The whole answer: 403, with `reason` behind the text above if it is not empty. `arena` lives as
 * long as `status`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_access_forbidden(const struct kube_access *access,
                                       const struct kube_user *user,
                                       struct kvs_view reason,
                                       struct arena *arena,
                                       struct kube_status *status);

#endif
