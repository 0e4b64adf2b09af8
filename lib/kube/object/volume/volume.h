/* Summaries of PersistentVolumes and PersistentVolumeClaims, and whether they match. Shared by the
 * binding controller and the scheduler, which must agree. The rules are Kubernetes'. Any thread. */
#ifndef KUBE_VOLUME_VOLUME_H
#define KUBE_VOLUME_VOLUME_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/attr.h"
#include "kube/object/json/json.h"
#include "kube/object/select/label_selector.h"
#include "kube/object/text/quantity.h"

/* Annotations by which components coordinate on claims and volumes. */
#define VOLUME_BIND_COMPLETED      "pv.kubernetes.io/bind-completed"
#define VOLUME_BOUND_BY_CONTROLLER "pv.kubernetes.io/bound-by-controller"
#define VOLUME_PROVISIONED_BY      "pv.kubernetes.io/provisioned-by"
#define VOLUME_SELECTED_NODE       "volume.kubernetes.io/selected-node"
/* The provisioner of a storage class whose volumes are created by hand. */
#define VOLUME_NO_PROVISIONER "kubernetes.io/no-provisioner"

/* Volumes that are directories of a node: their provisioner and their location. */
#define VOLUME_DIRECTORY_PROVISIONER "keelson.io/node-directory"
#define VOLUME_DIRECTORIES           "/var/lib/kubelet/provisioned"

struct volume_face {
    struct arena arena; /* of all below */
    struct kvs_view name;
    struct kvs_view storage_class; /* empty: none */
    struct kvs_view attributes;    /* volumeAttributesClassName; empty: none */
    struct kube_quantity size;
    unsigned modes; /* access modes, as bits defined in face.c */
    bool is_block;
    bool is_available;
    bool is_deleting;
    bool has_claim; /* refers to a claim, which may not refer back */
    struct kvs_view claim_namespace;
    struct kvs_view claim_name;
    struct kvs_view claim_uid; /* empty: any claim of that name */
    struct kube_label *labels;
    size_t n_labels;
};

struct claim_face {
    struct arena arena; /* of all below but the selector */
    struct kvs_view namespace;
    struct kvs_view name;
    struct kvs_view uid;
    struct kvs_view storage_class; /* empty: none */
    bool has_class;                /* the class is set, possibly to "" */
    struct kvs_view attributes;    /* volumeAttributesClassName; empty: none */
    struct kube_quantity size;
    unsigned modes;
    bool is_block;
    bool is_deleting;
    bool is_bound;          /* by the controller, permanently */
    struct kvs_view volume; /* that it wants or has; empty: any */
    struct kvs_view node;   /* the node that the scheduler selected; empty: none */
    bool has_selector;
    struct kube_label_selector selector;
};

/* Copies what it needs of the object. KVS_E_NOMEM. */
KVS_MUST_USE int volume_face_new(yyjson_mut_val *volume, struct volume_face **ret_face);
void volume_face_free(struct volume_face *v); /* NULL is allowed, here and below */
KVS_MUST_USE int claim_face_new(yyjson_mut_val *claim, struct claim_face **ret_face);
void claim_face_free(struct claim_face *c);

/* The volume refers to this claim: by uid, or so far only by name. */
bool volume_is_of(const struct volume_face *v, const struct claim_face *c);

/* Why the volume cannot be bound to the claim, in Kubernetes' words; NULL if it can. Selectors are
 * ignored, as for a volume that the claim requests by name. */
const char *volume_refuses(const struct volume_face *v, const struct claim_face *c);

/* The volume is free and matches the claim. */
bool volume_suits(const struct volume_face *v, const struct claim_face *c);

/* The volume already refers to the claim, and may be used for it. */
bool volume_holds(const struct volume_face *v, const struct claim_face *c);

#endif
