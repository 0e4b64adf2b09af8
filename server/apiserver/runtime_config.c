#include "runtime_config.h"

#include <err.h>
#include <stdio.h>

#include "base/view.h"
#include "flags/flags.h"
#include "kube/object/schema/resource.h"
#include "unserved_versions.h"

/* The more specific key wins, whatever the order of the list. Keys of versions that this server
 * lacks come last, when it is known what is served in their place. */
enum rank { RANK_ALL, RANK_LEVEL, RANK_VERSION, RANK_RESOURCE, RANK_UNSERVED, RANK_COUNT };

struct setting {
    char key[2 * KUBE_API_VERSION_MAX]; /* of the core group: "/v1", "/v1/pods" */
    enum rank rank;
    bool on;
};

static bool is(const struct setting *s, const char *key)
{
    return strcmp(s->key, key) == 0;
}

static int setting_read(struct kvs_view item, struct setting *s, struct kvs_error *error)
{
    const struct flag value = {.type = FLAG_BOOL, .target = &s->on};
    char text[KUBE_API_VERSION_MAX];
    const char *key = text;
    const char *slash;
    char *equals;

    (void)snprintf(text, sizeof text, "%.*s", (int)item.len, (const char *)item.data);
    equals = strchr(text, '=');
    s->on = true;
    if (equals != NULL) {
        if (equals[1] != '\0' && flag_assign(&value, equals + 1) != 0) {
            return flag_invalid(error, "runtime-config", text, "use true or false");
        }
        *equals = '\0';
    }
    key += strncmp(key, "api/v1", 6) == 0 ? 4 : 0;
    (void)snprintf(s->key, sizeof s->key, "%s%s",
                   strncmp(key, "v1", 2) == 0 && (key[2] == '\0' || key[2] == '/') ? "/" : "", key);
    slash = strchr(s->key, '/');
    if (slash == NULL) {
        return flag_invalid(error, "runtime-config", text,
                            "use GROUP/VERSION, GROUP/VERSION/RESOURCE or api/all");
    }
    s->rank = strchr(slash + 1, '/') != NULL ? RANK_RESOURCE : RANK_VERSION;
    if (is(s, "api/all")) {
        s->rank = RANK_ALL;
    } else if (is(s, "api/ga") || is(s, "api/beta") || is(s, "api/alpha")) {
        s->rank = RANK_LEVEL;
    } else if (s->on && unserved_version_is_known(s->key)) {
        s->rank = RANK_UNSERVED;
    }
    return 0;
}

static bool setting_covers(const struct setting *s, const struct kube_resource *r)
{
    char key[sizeof s->key];

    if (s->rank < RANK_VERSION) {
        /* All that Kubernetes itself serves are GA; metrics.k8s.io is an add-on's there. */
        return (is(s, "api/all") || is(s, "api/ga")) && strcmp(r->group, "metrics.k8s.io") != 0;
    }
    (void)snprintf(key, sizeof key, "%s/%s%s%s", r->group, r->version,
                   s->rank == RANK_RESOURCE ? "/" : "", s->rank == RANK_RESOURCE ? r->plural : "");
    return is(s, key);
}

static int setting_apply(const struct setting *s,
                         const struct kube_gates *gates,
                         bool *hidden,
                         struct kvs_error *error)
{
    bool found = false;

    if (s->rank == RANK_UNSERVED) {
        return unserved_version_enable(s->key, gates, hidden, error);
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (setting_covers(s, r)) {
            hidden[i] = !s->on;
            found |= kube_resource_is_enabled(r, gates) || kube_resource_is_enabled(r, NULL);
        }
    }
    if (s->on && s->rank < RANK_VERSION && !is(s, "api/ga")) {
        warnx("warning: --runtime-config %s: this server has no alpha or beta APIs to enable",
              s->key);
    } else if (s->on && !found) {
        return flag_invalid(error, "runtime-config", s->key, "this API is not supported");
    }
    return 0;
}

int runtime_config_read(const char *text,
                        const struct kube_gates *gates,
                        bool *hidden,
                        struct kvs_error *error)
{
    const struct kube_resource *namespaces =
        kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces"));

    for (enum rank rank = 0; rank < RANK_COUNT; rank++) {
        const char *list = text;
        struct kvs_view item;

        while (view_next_item(&list, &item)) {
            struct setting s = {.rank = RANK_COUNT};

            if (item.len > 0 &&
                (setting_read(item, &s, error) != 0 ||
                 (s.rank == rank && setting_apply(&s, gates, hidden, error) != 0))) {
                return KVS_E_INVALID;
            }
        }
    }
    return hidden[kube_resource_index(namespaces)]
               ? flag_invalid(error, "runtime-config", text, "namespaces of v1 cannot be disabled")
               : 0;
}
