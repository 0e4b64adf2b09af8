/* Members of JSON objects, for those who put objects together anew. */
#ifndef KUBE_JSON_MEMBER_H
#define KUBE_JSON_MEMBER_H

#include "kube/object/json/json.h"

struct kube_member {
    yyjson_mut_val *key;
    yyjson_mut_val *value;
    size_t at; /* place in the text */
};

struct kvs_view kube_member_name(const struct kube_member *m);

/* Sorts an object's members by name, or with `keep_order` leaves them as they are; of members of
 * one name the last one stays, and `found` is told of the others. KVS_E_NOMEM. */
KVS_MUST_USE int kube_json_sort_members(yyjson_mut_val *object,
                                        bool keep_order,
                                        const struct kube_json_path *path,
                                        kube_json_found_fn *found,
                                        void *ctx);

/* Makes a value a string that is copied into the document. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_json_set_text(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view text);

#endif
