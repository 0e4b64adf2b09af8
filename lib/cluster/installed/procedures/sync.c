#include "cluster/installed/procedures/sync.h"

#include <stdlib.h>

#include "cluster/installed/content/addons.h"
#include "cluster/installed/content/apply.h"
#include "cluster/installed/content/backup.h"
#include "cluster/installed/content/images.h"
#include "cluster/installed/content/pod_tokens.h"
#include "cluster/installed/content/runtime_classes.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/identity/proxy_identity.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/drop_ins.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/procedures/barring.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/procedures/report.h"
#include "cluster/installed/procedures/steps.h"
#include "cluster/installed/services/fallback.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/object/json/lists.h"

enum { REGISTER_MS = 60000 };

struct sync {
    struct task task;
    const struct sync_options *options;
};

static const struct sync_options plain = {0};

static const struct sync_options *options_of(const struct task *t)
{
    return container_of(t, struct sync, task)->options;
}

bool sync_local(struct host *h, const struct sync_options *options)
{
    bool is_open;

    if (!standing_require(h) || !relocation_follow(h) || !families_follow_second(h) ||
        !services_write(h, options->renew)) {
        return false;
    }
    if (host_runs_store(h) && !text_is(h->peer_address, h->address) &&
        !(manager_start(COMPONENT_STORE) && members_follow_address(h))) {
        return false;
    }
    is_open = firewall_open(h);
    return services_update(h, COMPONENT_COUNT - 1, options->start) && is_open;
}

/* --- the machine ------------------------------------------------------------------------------ */

static bool is_server(const struct task *t)
{
    return t->host->is_server;
}

static bool is_worker(const struct task *t)
{
    return !t->host->is_server;
}

static bool is_new_worker(const struct task *t)
{
    return is_worker(t) && host_is_pending(t->host);
}

static bool verify_standing(struct task *t)
{
    return barring_verify(t->host);
}

/* So that its kube-proxy never has the node's key. */
static bool request_proxy_certificate(struct task *t, struct api *api)
{
    return proxy_identity_sync(t->host, api, false);
}

/* Newer settings may repair a component that fails with the saved ones. */
static bool apply_saved(struct task *t)
{
    const struct sync_options *options = options_of(t);

    return sync_local(t->host, options) ||
           !(options->start || options->renew || *standing_reason(t->host) != '\0');
}

/* The standing is verified again, because the cluster may not have answered the first time. */
static bool fetch_settings(struct task *t, struct api *api)
{
    struct api_response r = api_get(api, SHARED_CLUSTER);
    struct host *h = t->host;

    if (r.code == 0 || r.code >= 500) {
        return fail("cannot read the cluster's settings: %s", r.message);
    }
    if (!barring_verify(h) || !shared_fetch(h, api)) {
        return false;
    }
    if (h->is_server && !cluster_has_server(&h->cluster, h->name)) {
        return fail("this server was removed from the cluster; run keelson reset --force");
    }
    h->contact = "";
    return host_save(h);
}

static bool serve_cluster(struct task *t, struct api *api)
{
    struct host *h = t->host;
    const struct keys *keys;

    if (!shared_add_server(h, api) || !shared_fetch(h, api) || !roles_apply(api) ||
        !removal_serve(h, api) || !proxy_identity_sync(h, api, false)) {
        return false;
    }
    keys = keys_load();
    return keys != NULL && (!certificates_need_backdating(keys) ||
                            shared_change_keys(h, api, certificates_backdate, NULL));
}

static bool try_flags(struct task *t)
{
    return fallback_try_flags(t->host);
}

static bool apply_current(struct task *t)
{
    return nat_sync(t->host) && sync_local(t->host, &plain);
}

static bool node_has_address(yyjson_mut_val *node, const char *address)
{
    return kube_json_list_find(json_find(node, "status.addresses"), "address", view_str(address)) !=
           NULL;
}

static bool wait_registered(const struct host *h, struct api *api)
{
    struct deadline deadline = deadline_for(REGISTER_MS, "the kubelet to register the node");
    struct api_response r;

    do {
        r = api_get(api, textf("/api/v1/nodes/%s", h->name));
    } while (!node_has_address(r.body, host_node_address(h)) && deadline_pause(&deadline));
    return node_has_address(r.body, host_node_address(h)) ||
           fail("the kubelet has not registered the node %s at %s; see %s. %s", h->name, h->address,
                system_log_command(COMPONENT_KUBELET), r.message);
}

static bool request_certificates(struct task *t, struct api *api)
{
    bool renew = options_of(t)->renew;
    struct host *h = t->host;
    bool ok = certificates_request(h, api, "node", renew) && proxy_identity_sync(h, api, renew) &&
              wait_registered(h, api) && certificates_request(h, api, "kubelet", renew);

    return sync_local(h, &plain) && ok;
}

static bool is_not_upgrading(const struct task *t)
{
    return *t->host->previous == '\0' && !host_is_pending(t->host);
}

/* A command that was killed, or could not reach the API, would keep the others waiting. */
static bool release_lock(struct task *t, struct api *api)
{
    if (!t->host->is_server || health_problem(COMPONENT_APISERVER) == NULL) {
        lock_release(api, t->host->name, NULL);
    }
    return true;
}

static bool send_report(struct task *t, struct api *api)
{
    return wait_registered(t->host, api) && pod_tokens_wait(t->host) && report_send(t->host, api);
}

static const struct step machine_steps[] = {
    {"Verify that this machine is still the member", .run = verify_standing},
    {"Request kube-proxy's certificate", .call = request_proxy_certificate,
     .applies = is_new_worker},
    {"Apply the saved settings", .run = apply_saved},
    {"Fetch the cluster's settings", .call = fetch_settings},
    {"Update the cluster's roles and its list of servers", .call = serve_cluster,
     .applies = is_server},
    {"Try the cluster's flags", .run = try_flags},
    {"Apply the cluster's settings", .run = apply_current},
    {"Renew the certificates that are due", .call = request_certificates, .applies = is_worker},
    {"Give up a turn that was left behind", .call = release_lock, .applies = is_not_upgrading},
    {"Report to the cluster", .call = send_report},
    {0},
};

bool sync_machine(struct host *h, const struct sync_options *options)
{
    struct sync s = {{h, .is_quiet = true}, options};

    return steps_run(&s.task, machine_steps);
}

/* --- the command ------------------------------------------------------------------------------ */

static bool sync_content(struct host *h, bool is_current)
{
    struct api *api = is_current ? access_open(h) : NULL;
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

static bool is_dry_run(const struct task *t)
{
    return t->is_dry_run;
}

static bool starts(const struct task *t)
{
    return options_of(t)->start;
}

static bool is_complete(const struct task *t)
{
    return !starts(t);
}

/* While an upgrade runs, only its own child gets the machine's lock. */
static bool has_unfinished_upgrade(const struct task *t)
{
    return *t->host->previous != '\0' && getenv(HOST_LOCK_HELD) == NULL;
}

static bool is_asked_to_upgrade(const struct task *t)
{
    const struct host *h = t->host;

    return is_complete(t) && text_is(h->cluster.upgrade.node, h->name) &&
           !text_is(h->cluster.upgrade.id, h->last_upgrade.request);
}

static bool check_files(struct task *t)
{
    return services_check(t->host);
}

static bool start_upgrade(struct task *t)
{
    (void)t;
    return manager_run_apart("run-upgrade");
}

static bool resume_upgrade(struct task *t)
{
    return start_upgrade(t) && fail("an upgrade was interrupted; it now ends or goes back");
}

static bool wait_healthy(struct task *t, struct api *api)
{
    return services_wait(t->host) && health_wait_node(t->host, api);
}

static bool apply_content(struct task *t)
{
    return sync_content(t->host, true);
}

/* A mistake in a file is reported now, and not at the next restart. */
static bool check_next_start(struct task *t)
{
    bool ok = services_check(t->host);

    return (!fallback_is_active(t->host) ||
            fail("this machine keeps its earlier flags, because a component was unhealthy with the "
                 "cluster's; %s has the cause",
                 system_log_command(COMPONENT_AGENT))) &&
           ok;
}

static const struct step first_steps[] = {
    {"Check the components' flags and files", .run = check_files, .is_check = true,
     .applies = is_dry_run},
    {"End the upgrade that was interrupted", .run = resume_upgrade,
     .applies = has_unfinished_upgrade},
    {.parts = machine_steps},
    {"Wait until this machine is healthy", .call = wait_healthy, .applies = starts},
    {"Start the upgrade that a server has asked for", .run = start_upgrade,
     .applies = is_asked_to_upgrade},
    {0},
};

static const struct step content_steps[] = {
    {"Import images, apply add-ons and manifests, and take a backup if one is due",
     .run = apply_content},
    {0},
};

bool sync_run(const struct sync_options *options)
{
    struct host h;
    struct sync s = {{&h, options->is_dry_run, .is_quiet = true}, options};
    bool ok;

    if (!standing_open(&h, false)) {
        return false;
    }
    if (options->is_dry_run) {
        return steps_run(&s.task,
                         (const struct step[]){{.parts = first_steps},
                                               {.parts = content_steps, .applies = is_complete},
                                               {0}});
    }
    ok = steps_run(&s.task, first_steps);
    if (options->start || *standing_reason(&h) != '\0' || *h.previous != '\0') {
        return ok;
    }
    /* Images and backups need no API server, so they go on after a failure. */
    if (ok) {
        ok = steps_run(&s.task, content_steps);
    } else {
        (void)sync_content(&h, false);
    }
    return check_next_start(&s.task) && ok;
}
