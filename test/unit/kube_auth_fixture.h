/* Caches as an API server has them, filled with Kubernetes' default policy and what a test adds. */
#ifndef KUBE_AUTH_FIXTURE_H
#define KUBE_AUTH_FIXTURE_H

#include "kube_json_text.h"

#include <stdio.h>

#include "kube/access/auth/authorizer.h"
#include "kube/access/auth/policy.h"
#include "kube/object/meta/object_meta.h"

#define RBAC "rbac.authorization.k8s.io"

enum { WINDOW = 16, GROUPS_MAX = 8 };

struct fixture {
    struct kube_cache roles, cluster_roles, role_bindings, cluster_role_bindings;
    struct kube_cache pods, claims, volumes, attachments, accounts, secrets, nodes;
    struct kube_authorizer *authorizer;
    uint64_t revision;
};

static inline struct kube_cache *fixture_cache(struct fixture *f, const char *plural)
{
    const struct {
        const char *plural;
        struct kube_cache *cache;
    } caches[] = {
        {"roles", &f->roles},
        {"clusterroles", &f->cluster_roles},
        {"rolebindings", &f->role_bindings},
        {"clusterrolebindings", &f->cluster_role_bindings},
        {"pods", &f->pods},
        {"persistentvolumeclaims", &f->claims},
        {"persistentvolumes", &f->volumes},
        {"volumeattachments", &f->attachments},
        {"serviceaccounts", &f->accounts},
        {"secrets", &f->secrets},
        {"nodes", &f->nodes},
    };

    for (size_t i = 0; i < sizeof caches / sizeof caches[0]; i++) {
        if (strcmp(caches[i].plural, plural) == 0) {
            return caches[i].cache;
        }
    }
    fail_msg("no cache of %s", plural);
    return NULL;
}

static inline void fixture_key(yyjson_mut_val *object, char key[256])
{
    struct kvs_view namespace = kube_meta_namespace(object);
    struct kvs_view name = kube_meta_name(object);

    (void)snprintf(key, 256, "%.*s%s%.*s", (int)namespace.len,
                   namespace.len == 0 ? "" : (const char *)namespace.data,
                   namespace.len == 0 ? "" : "/", (int)name.len, (const char *)name.data);
}

/* Writes an object, as the feed does with an event. */
static inline void fixture_put(struct fixture *f, const char *plural, yyjson_mut_val *object)
{
    struct kube_cache *cache = fixture_cache(f, plural);
    struct kube_item *item;
    struct buf json;
    char key[256];

    buf_init(&json);
    fixture_key(object, key);
    assert_int_equal(kube_json_write(&json, object), 0);
    assert_int_equal(
        kube_item_new(cache->resource, view_str(key), buf_view(&json), ++f->revision, &item), 0);
    assert_int_equal(kube_cache_apply_put(cache, item), 0);
    kube_cache_wake(cache);
    buf_fini(&json);
}

static inline void fixture_add(struct fixture *f, const char *plural, const char *quoted)
{
    yyjson_mut_doc *doc = doc_of(quoted);

    fixture_put(f, plural, yyjson_mut_doc_get_root(doc));
    yyjson_mut_doc_free(doc);
}

static inline void fixture_remove(struct fixture *f, const char *plural, const char *key)
{
    struct kube_cache *cache = fixture_cache(f, plural);

    assert_int_equal(kube_cache_apply_delete(cache, view_str(key), ++f->revision), 0);
    kube_cache_wake(cache);
}

static inline void fixture_open_cache(struct kube_cache *c, const char *group, const char *plural)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(group), view_str("v1"), view_str(plural));

    assert_non_null(r);
    assert_int_equal(kube_cache_init(c, r, WINDOW), 0);
    kube_cache_loaded(c, 1);
}

static inline void fixture_add_policy(struct fixture *f)
{
    struct kube_policy_name name;

    for (size_t n = 0; kube_policy_at(n, &name); n++) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *object = kube_policy_build(n, NULL, doc);

        assert_non_null(object);
        fixture_put(f, name.resource, object);
        yyjson_mut_doc_free(doc);
    }
}

static inline void fixture_open(struct fixture *f)
{
    struct kube_authorizer_caches caches;

    *f = (struct fixture){.revision = 1};
    fixture_open_cache(&f->roles, RBAC, "roles");
    fixture_open_cache(&f->cluster_roles, RBAC, "clusterroles");
    fixture_open_cache(&f->role_bindings, RBAC, "rolebindings");
    fixture_open_cache(&f->cluster_role_bindings, RBAC, "clusterrolebindings");
    fixture_open_cache(&f->pods, "", "pods");
    fixture_open_cache(&f->claims, "", "persistentvolumeclaims");
    fixture_open_cache(&f->volumes, "", "persistentvolumes");
    fixture_open_cache(&f->attachments, "storage.k8s.io", "volumeattachments");
    fixture_open_cache(&f->accounts, "", "serviceaccounts");
    fixture_open_cache(&f->secrets, "", "secrets");
    fixture_open_cache(&f->nodes, "", "nodes");
    fixture_add_policy(f);
    caches = (struct kube_authorizer_caches){
        .rbac = {&f->roles, &f->cluster_roles, &f->role_bindings, &f->cluster_role_bindings},
        .pods = &f->pods,
        .volumes = &f->volumes,
        .attachments = &f->attachments};
    assert_int_equal(kube_authorizer_new(&caches, &f->authorizer), 0);
}

static inline void fixture_close(struct fixture *f)
{
    static const char *const all[] = {"roles",
                                      "clusterroles",
                                      "rolebindings",
                                      "clusterrolebindings",
                                      "pods",
                                      "persistentvolumeclaims",
                                      "persistentvolumes",
                                      "volumeattachments",
                                      "serviceaccounts",
                                      "secrets",
                                      "nodes"};

    kube_authorizer_free(f->authorizer);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        kube_cache_fini(fixture_cache(f, all[i]));
    }
}

/* "alice devs ops": a user and groups, with blanks between. */
struct someone {
    struct kube_user user;
    struct kvs_view groups[GROUPS_MAX];
};

static inline const struct kube_user *someone(struct someone *s, const char *words)
{
    size_t len = strcspn(words, " ");

    s->user = (struct kube_user){.name = view_make(words, len), .groups = s->groups};
    while (words[len] != '\0') {
        words += len + 1;
        len = strcspn(words, " ");
        assert_true(s->user.n_groups < GROUPS_MAX);
        s->groups[s->user.n_groups++] = view_make(words, len);
    }
    return &s->user;
}

#endif
