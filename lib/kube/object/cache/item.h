/* One object as the cache keeps it: encoded once, as clients get it (with its resourceVersion), and
 * with what selectors look at beside it, so that lists and watches copy bytes and parse nothing.
 *
 * Items are immutable and counted; one thread. */
#ifndef KUBE_ITEM_H
#define KUBE_ITEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/object/cache/packed.h"
#include "kube/object/schema/resource.h"
#include "kube/object/select/label_selector.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

struct yyjson_mut_val;

struct kube_item_owner {
    struct kvs_view kind;
    struct kvs_view name;
    struct kvs_view uid;
    bool is_controller;
};

/* How an object of a custom resource is shown in one of its versions. */
struct kube_item_shape {
    struct kube_item_shape *next;
    const struct kube_resource *as;
    uint64_t definition;    /* the checksum of the one that it was made by */
    struct kube_item *item; /* NULL: as it is */
};

struct kube_item {
    unsigned refs;
    bool is_ready;             /* its condition Ready is True: pods, nodes */
    bool is_deleting;          /* has a deletionTimestamp */
    bool is_normal;            /* known to be in normal form, because this process wrote it */
    uint64_t revision;         /* resourceVersion; 0: it is not stored, and has none */
    struct kvs_view key;       /* below the resource's prefix: "namespace/name", or "name" */
    struct kvs_view namespace; /* empty if the resource has none */
    struct kvs_view name;
    struct kube_packed json;   /* kube_item_json */
    struct kube_packed proto;  /* kube_item_proto; made on demand */
    struct kube_item_row *row; /* the API server's row of a table, one allocation; made on demand */
    struct kube_item_shape *shapes;  /* of a custom resource: those that somebody has asked for */
    const struct kube_label *labels; /* in order of their names */
    size_t n_labels;
    const struct kube_item_fields *fields; /* kube_item_field */
    struct kvs_view uid;
    const struct kube_item_owner *owners; /* in the object's order */
    size_t n_owners;
    struct kube_item_owner owner; /* the controller among them; all empty if there is none */
};

/* From a stored value (JSON, or protobuf as kube-apiserver writes it) of `key` at `revision`.
 * Copies. KVS_E_MALFORMED if it is no object with metadata; KVS_E_NOMEM. */
KVS_MUST_USE int kube_item_new(const struct kube_resource *r,
                               struct kvs_view key,
                               struct kvs_view value,
                               uint64_t revision,
                               struct kube_item **ret_item);

/* True for the ConfigMaps and Secrets whose data no controller reads: all but those of kube-system
 * and kube-public, and kube-root-ca.crt. Any thread. */
bool kube_item_lean_lacks_data(const struct kube_resource *r,
                               struct kvs_view namespace,
                               struct kvs_view name);

/* As kube_item_new for a built-in resource, but usually without its managedFields, and without such
 * data. */
KVS_MUST_USE int kube_item_new_lean(const struct kube_resource *r,
                                    struct kvs_view key,
                                    struct kvs_view value,
                                    uint64_t revision,
                                    struct kube_item **ret_item);

/* All of an item but its text and revision, from the tree that is about to be stored. Any thread.
 * NULL if the tree is large, or out of memory. */
KVS_MUST_USE struct kube_item *
kube_item_draft(const struct kube_resource *r, struct kvs_view key, struct yyjson_mut_val *object);

/* The same object with another resourceVersion: what a deletion shows. KVS_E_NOMEM. */
KVS_MUST_USE int kube_item_at_revision(const struct kube_resource *r,
                                       const struct kube_item *item,
                                       uint64_t revision,
                                       struct kube_item **ret_item);

/* The object's text. Caches pack pods, and the view of a packed pod lasts only until a few others
 * have been viewed (packed.h): use it at once, or take kube_packed_share. */
static inline struct kvs_view kube_item_json(const struct kube_item *item)
{
    return kube_packed_view(&item->json);
}

/* Fills item->proto, the object as a protobuf message, unless that was done before. KVS_E_MALFORMED
 * if it does not fit its type; KVS_E_NOMEM. */
KVS_MUST_USE int kube_item_proto(struct kube_item *item);

/* How the item is shown as one of `r`, by the definition with that checksum; NULL: not known yet.
 */
const struct kube_item_shape *
kube_item_shape(const struct kube_item *item, const struct kube_resource *r, uint64_t definition);
/* Keeps that. Moves `shape`, also on error; NULL: as it is. KVS_E_NOMEM. */
KVS_MUST_USE int kube_item_set_shape(struct kube_item *item,
                                     const struct kube_resource *r,
                                     uint64_t definition,
                                     struct kube_item *shape);

struct kube_item *kube_item_ref(struct kube_item *item);
/* NULL is allowed. */
void kube_item_unref(struct kube_item *item);

/* False if the object has no such label. */
bool kube_item_label(const struct kube_item *item,
                     struct kvs_view name,
                     struct kvs_view *ret_value);
/* False if the resource knows no such field; a field that the object lacks is empty. */
bool kube_item_field(const struct kube_item *item,
                     struct kvs_view name,
                     struct kvs_view *ret_value);

/* True if an owner reference names `uid`; the controller's, if `controller_only`. */
bool kube_item_is_owned_by(const struct kube_item *item, struct kvs_view uid, bool controller_only);

#endif
