/* What definitions.c, which reads definitions, shares with lifetime.c, which frees them. */
#ifndef KUBE_CUSTOM_DEFINITIONS_INT_H
#define KUBE_CUSTOM_DEFINITIONS_INT_H

#include "base/list.h"
#include "base/map.h"
#include "kube/object/custom/custom.h"

/* An interned string; it lives as long as its definition. */
struct definition_text {
    struct definition_text *next; /* of the same checksum */
    char text[];
};

/* What the versions of one definition share. */
struct definition {
    struct list node;
    struct map texts; /* struct definition_text, by checksum */
    unsigned n_holds;
    bool is_deleted;
    char name[];
};

struct definition_version {
    struct kube_defined defined;
    struct definition *definition; /* NULL in a copy */
    struct rcbuf *json;            /* the definition; NULL: it no longer has this version */
    bool is_served;
    struct kube_custom_column *columns;
    struct kube_structural *schema; /* NULL: not compiled yet */
};

struct kube_definitions {
    struct kube_catalog *catalog;
    bool is_committed; /* the catalog has no deleted resource */
    struct list all;   /* struct definition.node */
    struct definition_version **versions;
    size_t n_versions;
};

static inline struct definition_version *version_of(const struct kube_defined *c)
{
    return container_of((struct kube_defined *)(uintptr_t)c, struct definition_version, defined);
}

/* Finds the definition that has this name now, or adds it. NULL if out of memory. */
struct definition *definition_named(struct kube_definitions *d, struct kvs_view name);

/* Frees everything that depends on the definition's JSON. */
void definition_version_forget(struct definition_version *v);

#endif
