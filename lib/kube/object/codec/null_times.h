/* Releases that served Kubernetes 1.32 stored `creationTimestamp: null` in the metadata of
 * templates. The normal form has no such member, but stored objects are served unchanged. Pure; any
 * thread. */
#ifndef KUBE_NULL_TIMES_H
#define KUBE_NULL_TIMES_H

#include "kube/object/json/json.h"

/* Searches an object's JSON without parsing it. */
bool kube_null_times_occur(struct kvs_view json);

/* Adds or removes that member in all templates of a built-in object; leaves custom ones alone.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_null_times_set(yyjson_mut_doc *doc, yyjson_mut_val *object, bool present);

#endif
