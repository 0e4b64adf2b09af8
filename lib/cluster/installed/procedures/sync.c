#include "cluster/installed/procedures/sync.h"

#include <stdio.h>

#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/content/addons.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/content/apply.h"
#include "cluster/installed/content/backup.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/machine/drop_ins.h"
#include "cluster/installed/services/fallback.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/content/images.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/identity/proxy_identity.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/content/runtime_classes.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/object/json/lists.h"

enum { REGISTER_MS = 60000 };

static const struct sync_options plain = {0};

struct api *sync_open_api(const struct host *h)
{
    return api_open(h->is_server ? HOST_MASTER_CONF : HOST_NODE_CONF, NULL);
}

bool sync_local(struct host *h, const struct sync_options *options)
{
    if (!standing_require(h) || !relocation_follow(h) || !families_follow_second(h) ||
        !services_write(h, options->renew)) {
        return false;
    }
    if (h->is_server && !text_is(json_str(h->machine, "peerAddress"), h->address) &&
        !(manager_start(COMPONENT_STORE) && members_follow_address(h))) {
        return false;
    }
    bool is_open = firewall_open(h);

    return services_update(h, COMPONENT_COUNT - 1, options->start) && is_open;
}

static bool wait_for_api(struct api *api)
{
    struct api_response r = api_get(api, SHARED_CLUSTER);

    return (r.code != 0 && r.code < 500) ||
           fail("cannot read the cluster's settings: %s", r.message);
}

/* The standing is verified again, because the cluster may not have answered the first time. */
static bool sync_settings(struct host *h)
{
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && wait_for_api(api) && standing_verify(h) && shared_fetch(h, api);

    if (ok && h->is_server &&
        kube_json_get(kube_json_get(h->cluster, "servers"), h->name) == NULL) {
        ok = fail("this server was removed from the cluster; run keelson reset --force");
    }
    if (ok && h->is_server) {
        ok = shared_set_server(h, api, h->name, h->address) && shared_fetch(h, api) &&
             roles_apply(api) && removal_serve(h, api) && proxy_identity_sync(h, api, false) &&
             (!certificates_need_backdating(keys_load()) ||
              shared_change_keys(h, api, certificates_backdate, NULL));
    }
    api_close(api);
    if (ok) {
        json_set(h->machine, "contact", NULL);
    }
    return ok && host_save(h);
}

static bool node_has_address(yyjson_mut_val *node, const char *address)
{
    return kube_json_list_find(json_find(node, "status.addresses"), "address", view_str(address)) !=
           NULL;
}

static bool wait_registered(const struct host *h, struct api *api)
{
    struct deadline deadline = deadline_in(REGISTER_MS);
    struct api_response r;

    do {
        r = api_get(api, textf("/api/v1/nodes/%s", h->name));
    } while (!node_has_address(r.body, nat_node_address(h)) && deadline_pause(&deadline));
    return node_has_address(r.body, nat_node_address(h)) ||
           fail("the kubelet has not registered the node %s at %s; see %s. %s", h->name, h->address,
                manager_log_command(COMPONENT_KUBELET), r.message);
}

static bool sync_worker_certificates(struct host *h, bool renew)
{
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && certificates_request(h, api, "node", renew) &&
              proxy_identity_sync(h, api, renew) && wait_registered(h, api) &&
              certificates_request(h, api, "kubelet", renew);

    api_close(api);
    return sync_local(h, &plain) && ok;
}

/* Tells a rotation on any server that this machine has applied the generation. */
static bool report(const struct host *h)
{
    const char *role = textf(",\"node-role.kubernetes.io/control-plane\":%s",
                             text_quoted(json_str(h->cluster, "serverLabel")));
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && wait_registered(h, api) &&
              api_patch(api, textf("/api/v1/nodes/%s", h->name),
                        textf("{\"metadata\":{\"annotations\":{\"" SHARED_MACHINE "\":\"%s\","
                              "\"" STANDING_ADOPTIONS "\":\"%lld\","
                              "\"" KUBE_PROXIES_SHARED "\":%s,"
                              "\"" SHARED_GENERATION "\":\"%+lld\"},\"labels\":{\"" FALLBACK_LABEL
                              "\":%s%s}}}",
                              json_str(h->machine, "id"), json_decimal(h->machine, "adoptions"),
                              files_exists(HOST_PROXY_PAIR) ? "null" : "\"\"",
                              (long long)kube_json_get_int(h->cluster, "generation", 0),
                              fallback_is_active(h) ? "\"\"" : "null", h->is_server ? role : ""));

    api_close(api);
    return ok;
}

/* So that its kube-proxy never has the node's key. */
static bool prepare_new_worker(const struct host *h)
{
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && proxy_identity_sync(h, api, false);

    api_close(api);
    return ok;
}

bool sync_machine(struct host *h, const struct sync_options *options)
{
    bool is_new_worker = !h->is_server && *json_str(h->machine, "pending") != '\0';

    if (!standing_verify(h) || (is_new_worker && !prepare_new_worker(h))) {
        return false;
    }
    /* Newer settings may repair a component that fails with the present ones. */
    if (!sync_local(h, options) &&
        (options->start || options->renew || *standing_reason(h) != '\0')) {
        return false;
    }
    return sync_settings(h) && fallback_try_flags(h) && nat_sync(h) && sync_local(h, &plain) &&
           (h->is_server || sync_worker_certificates(h, options->renew)) && report(h);
}

bool sync_content(struct host *h, bool is_current)
{
    struct api *api = is_current ? sync_open_api(h) : NULL;
    bool ok = images_sync(h);

    ok = cni_folders_apply_mtu(h) && ok;
    ok = drop_ins_check() && ok;
    if (api != NULL && h->is_server) {
        ok = apply_folder(h, api, HOST_MANIFESTS) && ok; /* add-ons may need its definitions */
        ok = addons_sync(h, api, false) && ok;
    }
    ok = (api == NULL || runtime_classes_sync(h, api)) && ok;
    api_close(api);
    return (!h->is_server || backup_if_due(h)) && ok;
}
