/* keelson join: adds this machine to a cluster, or reconnects a member. */
#include <stdio.h>

#include "cluster/doctor/doctor.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/network/contact.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/network/network.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/procedures/succession.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/unread.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cmd.h"

enum { SERVERS_MAX = 7 };

struct join {
    struct host host;
    const char *contact;
    struct join_takeover *takeover;
    bool has_token;
    struct token token;
    struct api *api; /* to `contact`, as the token or as the node */
};

static bool check_role(const struct join *j, bool as_server)
{
    const struct host *h = &j->host;

    if (h->is_server != as_server && (as_server || enroll_is_pending(h))) {
        return fail("this machine is a %s; run keelson reset to change its role",
                    h->is_server ? "server" : "worker");
    }
    if (!j->has_token) {
        return !enroll_is_pending(h) || fail("--token is required; keelson token create on a "
                                             "server prints the whole command");
    }
    return !as_server || j->token.key != NULL ||
           fail("this token is for workers; run keelson token create --control-plane on a server");
}

static yyjson_mut_val *fetch_cluster(const struct join *j)
{
    yyjson_mut_val *cluster;
    struct api_response r = api_once(j->api, "GET", "/version", NULL);

    if (removal_is_reported(r)) {
        (void)fail(KUBE_REMOVED_MESSAGE "; run keelson reset first");
        return NULL;
    }
    if (r.code == 401 && j->has_token) {
        (void)fail("the token has expired or was deleted; run keelson token create on a server");
        return NULL;
    }
    if (r.code == 0) {
        (void)fail("cannot connect to %s: %s. The clocks of both machines must be right.%s",
                   j->contact, r.message,
                   j->has_token ? " " CONTACT_MTU_HINT
                                : " If the cluster's CA has changed, or an older backup was "
                                  "restored, join with a token. " FIREWALL_ON_SERVER);
        return NULL;
    }
    cluster = shared_get_cluster(j->api);
    if (cluster != NULL && j->host.cluster != NULL &&
        !text_is(json_str(cluster, "id"), json_str(j->host.cluster, "id"))) {
        (void)fail("this machine belongs to another cluster; run keelson reset first");
        return NULL;
    }
    if (j->host.is_server && !enroll_is_pending(&j->host) &&
        succession_is_older(j->host.cluster, cluster)) {
        (void)fail("this server is from before the restore; run keelson reset --force first");
        return NULL;
    }
    return cluster != NULL && succession_may_follow(&j->host, cluster) ? cluster : NULL;
}

/* A machine may take the place of a worker that is gone, and keeps its labels and volumes. */
static bool check_name(const struct join *j)
{
    const struct host *h = &j->host;
    const char *name = json_str(h->machine, "name");
    yyjson_mut_val *servers = kube_json_get(h->cluster, "servers");
    struct api_response r = api_get(j->api, textf("/api/v1/nodes/%s", name));
    yyjson_mut_val *owner =
        kube_json_get(json_find(r.body, "metadata.annotations"), SHARED_MACHINE);

    if (!r.ok && r.code != 404) {
        return fail("cannot read the node %s: %s", name, r.message);
    }
    if (files_exists(HOST_MACHINE)) {
        return true;
    }
    if (j->takeover != NULL && !r.ok) {
        return fail("the cluster has no node %s; give its name with --name", name);
    }
    if (kube_json_get(servers, name) != NULL ||
        (j->takeover == NULL && health_node_is_ready(r.body) &&
         !yyjson_mut_equals_str(owner, ""))) {
        return fail("the cluster already has a node named %s; choose another name with --name, or "
                    "run keelson remove %s on a server if that machine is gone%s",
                    name, name,
                    kube_json_get(servers, name) != NULL
                        ? ""
                        : ". To replace a worker with a token of --allow-node, turn it off and "
                          "wait until it is NotReady");
    }
    if (!h->is_server) { /* the cluster would refuse it too, but only after the machine has changed
                          */
        return !r.ok || token_may_become(j->api, r.body);
    }
    return yyjson_mut_obj_size(servers) < SERVERS_MAX ||
           fail("the cluster already has %d servers; join as a worker", SERVERS_MAX);
}

/* The server is registered before it reads the keys again, so that a rotation either waits for it
 * or has already stored its key. */
static bool register_server(struct host *h)
{
    struct api *api;
    bool ok;

    if (!services_write(h, false) || !services_update(h, COMPONENT_CONTAINERD, true) ||
        !services_restart(COMPONENT_AGENT, h)) {
        return false;
    }
    api = sync_open_api(h);
    ok = api != NULL && shared_set_server(h, api, h->name, h->address) && shared_fetch(h, api);
    api_close(api);
    return ok;
}

static bool begin(struct join *j)
{
    return j->takeover != NULL ? j->takeover->begin(j->takeover, &j->host) : enroll_begin(&j->host);
}

static bool join_server(struct join *j)
{
    yyjson_mut_val *keys = token_get_keys(j->api, &j->token);
    struct host *h = &j->host;

    return keys != NULL && begin(j) && keys_save(keys) && register_server(h) && members_add(h) &&
           services_write(h, false) && services_restart(COMPONENT_STORE, h) && members_promote(h);
}

static bool join_worker(struct join *j)
{
    return begin(j) && certificates_request(&j->host, j->api, "node", false);
}

static bool reconnect(struct join *j)
{
    struct host *h = &j->host;

    return relocation_apply_given(h) && host_save(h) &&
           (h->is_server || certificates_request(h, j->api, "node", false)) &&
           sync_local(h, &(struct sync_options){.start = true});
}

static bool check_flags(const struct host *h, const struct flag_list *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
            if (components[id].is_for_servers && !h->is_server &&
                text_is(user_flags_component(changes->items[i]), components[id].name) &&
                strchr(changes->items[i], '=') != NULL) {
                return fail("--extra-config %s: a worker runs no %s", changes->items[i],
                            components[id].description);
            }
        }
    }
    return true;
}

static bool join(struct join *j, const struct settings_flags *flags)
{
    struct host *h = &j->host;
    yyjson_mut_val *given = settings_gather(flags, h->machine);
    const char *peer = address_without_port(j->contact);

    if (given == NULL || !check_flags(h, &flags->extra_config) ||
        !settings_place(h->machine, given, peer)) {
        return false;
    }
    if (enroll_is_pending(h) && text_is(peer, json_str(h->machine, "address"))) {
        return fail("%s is this machine's own address. If the server has it too, give the server "
                    "another one with keelson init --address, which prints new join commands",
                    peer);
    }
    j->api = j->has_token ? contact_open(j->contact, &j->token)
                          : api_open(HOST_NODE_CONF, textf("https://%s", j->contact));
    h->cluster = j->api == NULL ? NULL : fetch_cluster(j);
    if (h->cluster == NULL || !families_place(h, given) || !check_name(j) ||
        !network_check_room(h, j->api) || !unread_check(h, given, flags->config)) {
        return false;
    }
    if (h->is_server && !enroll_is_pending(h) &&
        kube_json_get(kube_json_get(h->cluster, "servers"), h->name) == NULL) {
        return fail("this server was removed from the cluster; run keelson reset --force first");
    }
    /* A member only gets a warning: its file may be older than changes that were made on a server.
     */
    if (!settings_match(h->cluster, given) && enroll_is_pending(h)) {
        return false;
    }
    if (kube_json_get(given, "components") != NULL) {
        json_set(h->machine, "components", kube_json_get(given, "components"));
    }
    json_set_str(h->machine, "contact", j->contact);
    if (!nat_detect(h, j->api, j->has_token ? &j->token : NULL)) {
        return false;
    }
    if (!enroll_is_pending(h)) {
        user_flags_warn_of_registration(&flags->extra_config);
        return reconnect(j);
    }
    return removal_admit(h, j->api) && (h->is_server ? join_server(j) : join_worker(j));
}

bool cmd_join(const char *server,
              const char *token,
              bool as_server,
              const struct settings_flags *flags,
              struct join_takeover *takeover)
{
    struct join j = {
        .contact = contact_resolve(server), .takeover = takeover, .has_token = token != NULL};
    size_t n_servers;
    bool ok = j.contact != NULL && (token == NULL || token_parse(token, &j.token)) &&
              enroll_open(&j.host, takeover != NULL ? "migrate" : "join", as_server) &&
              check_role(&j, as_server) && join(&j, flags);

    api_close(j.api);
    if (!ok || !enroll_finish(&j.host)) {
        return false;
    }
    if (takeover != NULL) {
        return true; /* the checks would find the machines that are still to come */
    }
    n_servers = yyjson_mut_obj_size(kube_json_get(j.host.cluster, "servers"));
    (void)printf("The %s %s is running at %s.\n", j.host.is_server ? "server" : "worker",
                 j.host.name, j.host.address);
    if (j.host.is_server && n_servers % 2 == 0) {
        (void)printf("Add another server: %zu tolerate no more failures than %zu.\n", n_servers,
                     n_servers - 1);
    }
    return doctor_check_setup(&j.host);
}
