/* The resources that CustomResourceDefinitions add: a catalog that follows the definitions.
 *
 *     definition (JSON) --put--> struct kube_defined, one for each version that is served
 *                                  `.resource` in the catalog: routes, caches, responses
 *                                  `kube_custom_schema`: compiled on first use
 *
 * A struct kube_defined and its strings outlive changes of the definition, and its deletion while
 * they are held (lifetime.h). Its other members change with the definition. One thread. */
#ifndef KUBE_CUSTOM_H
#define KUBE_CUSTOM_H

#include "base/attr.h"
#include "base/rcbuf.h"
#include "kube/object/custom/structural.h"
#include "kube/object/schema/catalog.h"

/* Keeps a definition until its objects are deleted. */
#define KUBE_DEFINITIONS_FINALIZER "customresourcecleanup.apiextensions.k8s.io"

struct kube_definitions;

/* A column of kubectl get, after the name. */
struct kube_custom_column {
    const char *name;
    const char *type; /* "integer", "number", "string", "boolean", "date" */
    const char *format;
    const char *description;
    const char *path; /* ".spec.replicas" */
    unsigned priority;
};

/* The paths of an object's replica counts. */
struct kube_custom_scale {
    const char *spec_path; /* ".spec.replicas"; NULL: there is no scale */
    const char *status_path;
    const char *selector_path; /* "" for none */
};

/* A custom resource in one version. */
struct kube_defined {
    struct kube_resource resource; /* .custom is `custom` */
    struct kube_custom custom;
    const struct kube_definitions *of;        /* holds the other versions */
    uint64_t checksum;                        /* of the whole definition */
    bool is_named;                            /* all of the definition's names are accepted */
    bool has_webhook;                         /* a conversion webhook */
    const char *warning;                      /* of a deprecated version; NULL: none */
    const struct kube_custom_column *columns; /* until the definition changes */
    size_t n_columns;
    const char *selectable; /* selectable fields besides metadata: "spec.a,spec.b" */
    struct kube_custom_scale scale;
    void *keeper; /* for the code that stores the objects; not touched here */
    /* Compiled from the schema by another module, and freed with it. NULL: not compiled yet. */
    void *rules;
    void (*free_rules)(void *rules);
};

/* `r` is a custom resource. */
static inline struct kube_defined *kube_defined_of(const struct kube_resource *r)
{
    return container_of((struct kube_resource *)(uintptr_t)r, struct kube_defined, resource);
}

/* NULL if out of memory. */
KVS_MUST_USE struct kube_definitions *kube_definitions_new(void);
void kube_definitions_free(struct kube_definitions *d); /* NULL is allowed */

/* Adds or updates a definition. `json` is the whole object; a reference to it is kept. A definition
 * whose names are not accepted is treated as absent. KVS_E_MALFORMED, KVS_E_NOMEM: the resource is
 * then unchanged. */
KVS_MUST_USE int kube_definitions_put(struct kube_definitions *d, struct rcbuf *json);
/* Harmless if there is no such definition. */
void kube_definitions_remove(struct kube_definitions *d, struct kvs_view name);

/* Brings the catalog up to date; once after any number of changes. KVS_E_NOMEM. */
KVS_MUST_USE int kube_definitions_commit(struct kube_definitions *d);
const struct kube_catalog *kube_definitions_catalog(const struct kube_definitions *d);

/* The i-th version among all custom resources, served or not; NULL after the last. */
struct kube_defined *kube_definitions_at(const struct kube_definitions *d, size_t i);

/* The version that an object's apiVersion names, served or not; NULL if the definition has no such
 * version. */
struct kube_defined *kube_custom_version(const struct kube_defined *c, struct kvs_view api_version);

/* The definition's spec.conversion.webhook, as the root of a document that the caller frees.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_custom_webhook(const struct kube_defined *c, yyjson_mut_doc **ret_doc);

/* The compiled schema; valid until the definition changes. KVS_E_NOMEM, KVS_E_INVALID. */
KVS_MUST_USE int kube_custom_schema(const struct kube_defined *c,
                                    const struct kube_structural **ret_schema);

/* A copy that changes of the definition do not affect, and that one other thread may use. It
 * compiles its own schema and cannot look up other versions. Created and freed on the definitions'
 * thread. NULL if out of memory. */
KVS_MUST_USE struct kube_defined *kube_custom_copy(const struct kube_defined *c);
void kube_custom_copy_free(struct kube_defined *c); /* NULL is allowed */

/* The schema as written in the definition, for OpenAPI; NULL if it has none. The caller frees
 * `ret_doc`. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_custom_source(const struct kube_defined *c, yyjson_doc **ret_doc, yyjson_val **ret_schema);

/* False while the first use of a custom resource's schema or rules has yet to compile them. */
static inline bool kube_resource_is_compiled(const struct kube_resource *r)
{
    return r->custom == NULL || kube_defined_of(r)->free_rules != NULL;
}

#endif
