#include "cluster/installed/services/members.h"

#include "cluster/installed/identity/access.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/services/manager.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

#define PORTS_ADVICE                                                                               \
    "Ports " HOST_STORE_PORT " and " HOST_PEER_PORT                                                \
    " must be open between servers; keelson init on a server prints the commands that its "        \
    "firewall lacks"

enum { CALL_MS = 3000, CHANGE_MS = 60000, MOVE_MS = 20000 };

static struct api *store_open(const char *address)
{
    struct api *api =
        api_open(HOST_STORE_CONF, textf("https://%s:" HOST_STORE_PORT, address_host(address)));

    if (api != NULL) {
        api_set_timeout(api, CALL_MS);
    }
    return api;
}

static struct api_response call_at(const char *address, const char *verb, const char *body)
{
    struct api_response r = {.message = "the store's certificates cannot be used"};
    struct api *api = store_open(address);

    if (api != NULL) {
        r = api_once(api, "POST", textf("/v3/cluster/member/%s", verb), body);
        api_close(api);
    }
    return r;
}

/* Asks the other servers first: this one may be a learner, stopped or cut off. */
static struct api_response call(const struct host *h, const char *verb, const char *body)
{
    struct api_response best = {.message = "no other server is known"};

    JSON_EACH_KEY(name, h->cluster.servers) {
        if (!best.ok && !yyjson_mut_equals_str(name, h->name)) {
            struct api_response r =
                call_at(json_str(yyjson_mut_obj_iter_get_val(name), ""), verb, body);

            best = r.code != 0 || best.code == 0 ? r : best;
        }
    }
    if (best.code == 0 && !files_is_empty(HOST_STORE)) {
        best = call_at("127.0.0.1", verb, body);
    }
    return best;
}

static struct api_response list(const struct host *h)
{
    return call(h, "list", "{\"linearizable\":true}");
}

static const char *peer_url(const char *address)
{
    return textf("https://%s:" HOST_PEER_PORT, address_host(address));
}

/* A member has no name until it has started. */
static yyjson_mut_val *find(struct api_response r, const char *name, const char *address)
{
    JSON_EACH(member, kube_json_get(r.body, "members")) {
        if (kube_json_is(member, "name", name) ||
            (kube_json_is(member, "name", "") &&
             json_has(kube_json_get(member, "peerURLs"), peer_url(address)))) {
            return member;
        }
    }
    return NULL;
}

static const char *id_of(yyjson_mut_val *member)
{
    return textf("\"ID\":%s", json_text(kube_json_get(member, "ID")));
}

static bool save_initial(struct host *h, struct api_response r)
{
    yyjson_mut_val *own = find(r, h->name, h->address);
    const char *all = "";

    JSON_EACH(member, kube_json_get(r.body, "members")) {
        const char *name = member == own ? h->name : json_str(member, "name");

        all = textf("%s%s%s=%s", all, *all == '\0' ? "" : ",",
                    *name != '\0' ? name : json_str(member, "ID"),
                    json_str(yyjson_mut_arr_get_first(kube_json_get(member, "peerURLs")), ""));
    }
    h->initial_store.members = all;
    h->initial_store.state = "existing";
    h->peer_address = h->address;
    return host_save(h);
}

bool members_check_reach(const struct host *h)
{
    yyjson_mut_val *stores = direct_servers(&h->cluster, h->name, HOST_STORE_PORT);

    return yyjson_mut_arr_size(direct_reachable(stores, NULL)) > 0 ||
           fail("cannot reach the store at %s. " PORTS_ADVICE, text_joined(stores, " or "));
}

bool members_add(struct host *h)
{
    struct deadline deadline = deadline_for(CHANGE_MS, "the store to admit this server");
    struct api_response r;

    /* The store admits one learner at a time, so this waits for other joining servers. */
    do {
        yyjson_mut_val *own;

        r = list(h);
        own = find(r, h->name, h->address);
        if (own != NULL && !kube_json_is(own, "name", "") && files_is_empty(HOST_STORE)) {
            return fail("the store already has a member named %s; run keelson remove %s on a "
                        "server, then repeat this command",
                        h->name, h->name);
        }
        if (own != NULL) {
            return save_initial(h, r);
        }
        if (r.ok && !files_clear(HOST_STORE)) { /* of a member that has been removed */
            return false;
        }
        if (r.ok) {
            r = call(h, "add",
                     textf("{\"peerURLs\":[\"%s\"],\"isLearner\":true}", peer_url(h->address)));
        }
    } while (r.ok || deadline_pause(&deadline));
    return fail("cannot add this server to the store: %s. Remove a server that is lost or has "
                "failed to join with keelson remove. " PORTS_ADVICE,
                r.message);
}

bool members_withdraw(struct host *h)
{
    struct api_response r = list(h);
    yyjson_mut_val *own = find(r, h->name, h->address);

    if (!r.ok || (own != NULL && !kube_json_get_bool(own, "isLearner"))) {
        return false;
    }
    manager_stop(COMPONENT_STORE);
    if (own != NULL && !members_remove_server(h, h->name)) {
        return false;
    }
    h->peer_address = h->initial_store.members = h->initial_store.state = "";
    return host_save(h) && files_clear(HOST_STORE);
}

bool members_promote(const struct host *h)
{
    struct deadline deadline = deadline_for(CHANGE_MS, "this server's store to catch up");
    struct api_response r;

    do {
        yyjson_mut_val *own;

        r = list(h);
        own = find(r, h->name, h->address);
        if (own != NULL && !kube_json_get_bool(own, "isLearner")) {
            return true;
        }
        if (own != NULL) {
            r = call(h, "promote", textf("{%s}", id_of(own)));
        }
    } while (deadline_pause(&deadline));
    return fail("this server's store did not catch up: %s. See %s; port " HOST_PEER_PORT
                " must be open between servers",
                r.message, system_log_command(COMPONENT_STORE));
}

bool members_may_vote(const struct host *h)
{
    return host_runs_store(h) && cluster_count_servers(&h->cluster) > 1 &&
           !files_is_empty(HOST_STORE);
}

bool members_wait_for_quorum(const struct host *h)
{
    struct deadline deadline = deadline_in(MOVE_MS);
    struct api_response r;

    do {
        r = list(h);
    } while (!r.ok && deadline_pause(&deadline));
    return r.ok || fail("the store has no quorum: %s", r.message);
}

bool members_follow_address(struct host *h)
{
    struct deadline deadline = deadline_in(MOVE_MS);
    struct api_response r;
    yyjson_mut_val *own;

    if (text_is(h->peer_address, h->address)) {
        return true;
    }
    do {
        r = list(h);
        own = find(r, h->name, h->peer_address);
        if (own != NULL) {
            /* A request that seems to fail may still take effect. */
            h->peer_address = "unknown";
            if (!host_save(h)) {
                return false;
            }
            r = call(h, "update",
                     textf("{%s,\"peerURLs\":[\"%s\"]}", id_of(own), peer_url(h->address)));
        }
    } while (!r.ok && deadline_pause(&deadline));
    if (!r.ok || own == NULL) {
        return fail("cannot give the store this server's new address: %s",
                    r.ok ? "it is not a member" : r.message);
    }
    h->peer_address = h->address;
    return host_save(h);
}

bool members_remove_server(const struct host *h, const char *name)
{
    struct deadline deadline = deadline_in(MOVE_MS);
    struct api_response r;

    if (!cluster_has_own_store(&h->cluster)) {
        return true;
    }
    do {
        yyjson_mut_val *member;

        r = list(h);
        member =
            find(r, name,
                 text_is(name, h->name) ? h->address : cluster_server_address(&h->cluster, name));
        if (member != NULL) {
            r = call(h, "remove", textf("{%s}", id_of(member)));
        }
    } while (!r.ok && deadline_pause(&deadline));
    return r.ok || fail("cannot remove %s from the store: %s", name, r.message);
}

bool members_is_healthy(const struct host *h, const char *name)
{
    struct api *api;
    bool ok;

    if (!cluster_has_own_store(&h->cluster)) {
        return access_server_is_ready(h, name);
    }
    api = store_open(cluster_server_address(&h->cluster, name));
    ok = api != NULL && api_once(api, "GET", "/health", NULL).ok;

    api_close(api);
    return ok;
}
