#include "manage.h"

#include <stdio.h>
#include <time.h>

#include "cluster/installed/content/addons.h"
#include "cluster/installed/content/apply.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/services/fallback.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/procedures/rotation.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/services/manager.h"
#include "cluster/plan/paths.h"

enum { DAY_S = 24 * 3600 };

static struct api *open_as_server(struct host *h)
{
    return host_load(h) && host_require(h, true) ? sync_open_api(h) : NULL;
}

static bool close_with(struct api *api, bool ok)
{
    api_close(api);
    return ok;
}

bool manage_create_token(bool for_server, int64_t ttl_s, const struct flag_list *nodes)
{
    struct host h;
    struct api *api = open_as_server(&h);
    yyjson_mut_val *claims = jsonf("[]");
    bool ok = api != NULL;
    const char *command;

    for (size_t i = 0; ok && i < nodes->n; i++) {
        ok = token_claim_worker(&h, api, nodes->items[i], claims);
    }
    command = ok ? token_create(&h, api, for_server, ttl_s, claims) : NULL;
    return close_with(api, command != NULL && printf("%s\n", command) > 0);
}

bool manage_list_tokens(void)
{
    struct host h;
    struct api *api = open_as_server(&h);

    return close_with(api, api != NULL && token_print_all(api));
}

bool manage_delete_token(const char *id)
{
    struct host h;
    struct api *api = open_as_server(&h);

    return close_with(api, api != NULL && token_delete(api, id));
}

bool manage_list_addons(void)
{
    struct host h;
    struct api *api = open_as_server(&h);

    h.cluster = api == NULL ? NULL : shared_get_cluster(api);
    return close_with(api, h.cluster != NULL && addons_print(&h, api));
}

bool manage_set_addon(const char *name, bool is_enabled)
{
    bool needs_definitions = is_enabled && text_is(name, "gateway");
    yyjson_mut_val *given = jsonf("{}");
    struct api *api;
    struct host h;

    json_set(json_object(given, "addons"), name, yyjson_mut_bool(json_doc(), is_enabled));
    if (!addons_check(kube_json_get(given, "addons")) || !host_lock()) {
        return false;
    }
    api = open_as_server(&h);
    if (api != NULL && needs_definitions) {
        (void)apply_folder(&h, api, HOST_MANIFESTS); /* the user may have just put them there */
    }
    return close_with(api,
                      api != NULL && shared_merge(&h, api, given) &&
                          addons_sync(&h, api, !needs_definitions) &&
                          sync_local(&h, &(struct sync_options){0}) &&
                          printf("%s is %s.\n", name, is_enabled ? "enabled" : "disabled") > 0);
}

bool manage_list_certificates(void)
{
    struct host h;

    if (!host_load(&h)) {
        return false;
    }
    (void)printf("%-26s %-21s %s\n", "NAME", "EXPIRES", "DAYS LEFT");
    JSON_EACH(entry, certificates_list(&h)) {
        int64_t expires_s = kube_json_get_int(entry, "expires", 0);

        (void)printf("%-26s %-21s %lld\n", json_str(entry, "name"),
                     expires_s == 0 ? "unreadable" : text_time(expires_s),
                     expires_s < time(NULL) ? 0 : (long long)(expires_s - time(NULL)) / DAY_S);
    }
    return true;
}

bool manage_renew_certificates(void)
{
    struct host h;

    return host_begin(&h, false) && sync_machine(&h, &(struct sync_options){.renew = true}) &&
           services_wait(&h) && printf("Renewed the certificates of %s.\n", h.name) > 0;
}

bool manage_rotate_authorities(void)
{
    struct host h;
    struct api *api =
        host_begin(&h, true) && rotation_replace_authorities(&h) ? sync_open_api(&h) : NULL;

    /* A token names the old CA, but the API server would still accept its secret. */
    return close_with(
        api, api != NULL && token_delete_all(api) &&
                 printf("Replace all copies of " HOST_ADMIN ", and take a new backup.\n") > 0);
}

bool manage_list_encryption(void)
{
    struct host h;
    yyjson_mut_val *keys = host_load(&h) && host_require(&h, true) ? keys_load() : NULL;
    const char *use = "encrypts Secrets (secretbox)";

    if (json_find(keys, "inherited.encrypts") != NULL ||
        json_find(keys, "inherited.whole") != NULL) {
        return printf("The keys from before the migration encrypt Secrets.\n") > 0;
    }
    if (json_find(keys, "inherited.providers") != NULL) {
        (void)printf("Secrets from before the migration stay as they are until keelson secrets "
                     "rotate-key.\n");
    }
    JSON_EACH(key, kube_json_get(keys, "encryption")) {
        (void)printf("%s %s\n", json_str(key, "name"), use);
        use = "only decrypts; run keelson secrets rotate-key to finish the rotation";
    }
    return keys != NULL;
}

bool manage_rotate_encryption(void)
{
    struct host h;

    return host_begin(&h, true) && rotation_replace_encryption(&h);
}

bool manage_sync(bool start)
{
    struct api *api;
    struct host h;

    if (!host_begin(&h, false)) {
        return false;
    }
    if (!start) {
        bool ok = sync_machine(&h, &(struct sync_options){0});

        ok = *standing_reason(&h) == '\0' && sync_content(&h, ok) && ok;
        return (!fallback_is_active(&h) ||
                fail("this machine keeps its earlier flags, because a component was unhealthy with "
                     "the cluster's; %s has the cause",
                     manager_log_command(COMPONENT_AGENT))) &&
               ok;
    }
    if (!sync_machine(&h, &(struct sync_options){.start = true}) || !services_wait(&h)) {
        return false;
    }
    api = sync_open_api(&h);
    return close_with(api, api != NULL && health_wait_node(&h, api));
}
