#include "kube/storage/registry/direct.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"

#define ALLOWED "direct writes allowed; disabled plugins: "
#define REFUSED "direct writes refused; setting: "

enum { TEXT_MAX = 1024 };

void kube_direct_announce(const char *setting, uint64_t plugins, struct buf *to)
{
    if (setting != NULL) {
        buf_printf(to, REFUSED "%s", setting);
        return;
    }
    buf_append_str(to, ALLOWED);
    for (unsigned i = 0; i < KUBE_PLUGIN_COUNT; i++) {
        if ((KUBE_PLUGINS_DEFAULT & ~plugins & KUBE_PLUGIN_BIT(i)) != 0) {
            buf_printf(to, "%s,", kube_plugin_name(i));
        }
    }
}

/* --- API servers ------------------------------------------------------------------------------ */

/* False if `value` does not start with `head`, or the rest is too long. */
static bool text_after(struct kvs_view value, const char *head, char ret_text[TEXT_MAX])
{
    size_t len = strlen(head);

    if (value.len < len || value.len - len >= TEXT_MAX || memcmp(value.data, head, len) != 0) {
        return false;
    }
    memcpy(ret_text, (const char *)value.data + len, value.len - len);
    ret_text[value.len - len] = '\0';
    return true;
}

/* Sets the enabled plugins, or appends why the server does not allow direct writes. */
static void server_read(struct kvs_view value, uint64_t *ret_plugins, struct buf *to_reason)
{
    struct kvs_error ignored = {0};
    char text[TEXT_MAX];

    *ret_plugins = KUBE_PLUGINS_DEFAULT;
    if (text_after(value, REFUSED, text)) {
        buf_printf(to_reason, "an API server runs with %s", text);
    } else if (!text_after(value, ALLOWED, text) ||
               kube_plugins_disable(text, ret_plugins, &ignored) != 0) {
        buf_append_str(to_reason,
                       "an API server runs a different release, so its rules are unknown");
    }
}

static void
servers_read(const struct kube_store_list *servers, uint64_t *ret_plugins, struct buf *to_reason)
{
    if (servers->n == 0) {
        buf_append_str(to_reason, "no API server is running, so the cluster's rules are unknown");
    }
    for (size_t i = 0; i < servers->n && to_reason->len == 0; i++) {
        uint64_t plugins;

        server_read(servers->kvs[i].value, &plugins, to_reason);
        if (to_reason->len == 0 && i > 0 && plugins != *ret_plugins) {
            buf_append_str(to_reason, "the API servers have different admission plugins");
        }
        *ret_plugins = plugins;
    }
}

/* --- webhooks and policies -------------------------------------------------------------------- */

/* Looks at resource names only: groups, operations and selectors could only narrow the match. */
static bool rules_may_match(yyjson_mut_val *rules, const char *plural)
{
    size_t i, n, j, m;
    yyjson_mut_val *rule;
    yyjson_mut_val *name;

    yyjson_mut_arr_foreach(rules, i, n, rule)
    {
        yyjson_mut_val *names = kube_json_get(rule, "resources");

        yyjson_mut_arr_foreach(names, j, m, name)
        {
            struct kvs_view text = kube_json_str(name);
            const char *slash = text.len > 0 ? memchr(text.data, '/', text.len) : NULL;

            text.len = slash != NULL ? (size_t)(slash - (const char *)text.data) : text.len;
            if (view_equal_str(text, "*") || view_equal_str(text, plural)) {
                return true;
            }
        }
    }
    return false;
}

/* `item` is a webhook configuration or a policy. Also true if it cannot be parsed. */
static bool item_may_match(const struct kube_item *item, const char *plural)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object = NULL;
    bool matches =
        doc == NULL || kube_json_read_into(doc, kube_item_json(item), &limits, &object, NULL) != 0;

    if (!matches) {
        yyjson_mut_val *webhooks = kube_json_get(object, "webhooks");
        yyjson_mut_val *policy = kube_json_get(kube_json_get(object, "spec"), "matchConstraints");

        matches = rules_may_match(kube_json_get(policy, "resourceRules"), plural);
        JSON_EACH(webhook, webhooks) {
            matches = matches || rules_may_match(kube_json_get(webhook, "rules"), plural);
        }
    }
    yyjson_mut_doc_free(doc);
    return matches;
}

static void hooks_read(struct kube_registry *r, const char *plural, struct buf *to_reason)
{
    static const char *const sources[] = {
        "mutatingwebhookconfigurations", "validatingwebhookconfigurations",
        "mutatingadmissionpolicies", "validatingadmissionpolicies"};
    const struct kvs_view all = VIEW_LITERAL("");

    for (size_t i = 0; i < ARRAY_LEN(sources) && to_reason->len == 0; i++) {
        const struct kube_cache *cache =
            kube_registry_cache(r, kube_resource_find(view_str("admissionregistration.k8s.io"),
                                                      view_str("v1"), view_str(sources[i])));
        struct kube_keymap_at at = kube_cache_seek(cache, all);
        const struct kube_item *item;

        if (!cache->loaded) {
            buf_printf(to_reason, "%s are not loaded", sources[i]);
        }
        while (to_reason->len == 0 && (item = kube_cache_next(cache, &at, all)) != NULL) {
            if (item_may_match(item, plural)) {
                buf_printf(to_reason, "%s \"%.*s\" has a rule for %s", cache->resource->kind,
                           (int)item->key.len, (const char *)item->key.data, plural);
            }
        }
    }
}

bool kube_direct_allows(struct kube_registry *r,
                        const struct kube_store_list *servers,
                        const struct kube_resource *resource,
                        struct kube_status *ret_status)
{
    uint64_t plugins = KUBE_PLUGINS_DEFAULT;
    BUF(reason);
    bool allows;

    servers_read(servers, &plugins, &reason);
    hooks_read(r, resource->plural, &reason);
    allows = reason.len == 0 && !reason.failed;
    if (allows) {
        kube_admission_config_init(&r->direct);
        r->direct.plugins = plugins;
        r->admission = &r->direct;
    } else {
        buf_append_str(&reason, "; add --kubeconfig, so that writes go through an API server");
        kube_status_unavailable(ret_status, buf_view(&reason));
    }
    return allows;
}
