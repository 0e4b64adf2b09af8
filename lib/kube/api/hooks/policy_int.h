/* The current policies and bindings, shared by the code that loads and the code that evaluates
 * them. */
#ifndef KUBE_API_POLICY_INT_H
#define KUBE_API_POLICY_INT_H

#include "kube/api/hooks/policy.h"
#include "kube/api/hooks/static_folders.h"

enum { SOURCE_POLICIES, SOURCE_BINDINGS, SOURCE_COUNT };

/* The part of the API that a policy or binding matches. */
struct policy_scope {
    struct kube_hooks taken;
    struct kube_hooks left_out;
};

struct api_policy {
    yyjson_mut_doc *doc;
    yyjson_mut_val *object;
    struct policy_scope scope;
    struct kube_cel_policy *compiled;
    bool is_static; /* it comes from a file, and so do its bindings */
};

struct api_binding {
    yyjson_mut_doc *doc;
    yyjson_mut_val *object;
    struct policy_scope scope;
    const struct api_policy *policy;
};

struct api_policies {
    struct kube_api *api;
    struct kube_cache *caches[SOURCE_COUNT];
    uint64_t ends[SOURCE_COUNT]; /* the caches' event positions at the last load */
    uint64_t generations[SOURCE_COUNT];
    const struct static_folder *files;
    uint64_t n_loads; /* of the files, at the last load */
    bool is_on;       /* their admission plugin */
    bool is_read;
    struct api_policy *policies;
    size_t n_policies;
    struct api_binding *bindings;
    size_t n_bindings;
};

/* True if evaluating the binding needs neither the authorizer nor a cache that is not loaded. */
bool policy_can_run_in_batch(const struct api_policies *p, const struct api_binding *binding);

bool policies_are_current(const struct api_policies *p);
/* Reloads them if something has changed. KVS_E_NOMEM. */
KVS_MUST_USE int policies_refresh(struct api_policies *p);

/* The version in which the binding's policy sees the request's objects; NULL: no match. */
const struct kube_resource *policy_version(const struct api_binding *binding,
                                           const struct kube_hook_request *request);

/* The paramKind of the binding's policy; NULL or null: it has no parameters. */
yyjson_mut_val *policy_param_kind(const struct api_binding *binding);
/* The resource of a kind; NULL if there is none. */
const struct kube_resource *policy_params_resource(const struct api_policies *p,
                                                   yyjson_mut_val *kind);

/* NULL if there is none. */
const struct api_policy *
policies_find(const struct api_policies *p, struct kvs_view name, bool is_static);

struct policy_params {
    struct kube_request *q; /* parameters are read into its document */
    int (*found)(void *ctx, yyjson_mut_val *params);
    void *ctx;
    const char *failure; /* out: why the binding cannot be evaluated; NULL: it can */
};

/* Calls `found` for each object that the binding's paramRef selects, or once with NULL if it has
 * none. Returns the first error of `found`. KVS_E_NOMEM. */
KVS_MUST_USE int policy_each_params(const struct api_policies *p,
                                    const struct api_binding *binding,
                                    struct policy_params *each);

#endif
