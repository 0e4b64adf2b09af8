#include "cluster/installed/procedures/succession.h"

#include <time.h>

#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

/* The address of an old server that still answered in the last attempt. */
#define RUNNING HOST_RUN "/old-server"

enum { STOP_MS = 60000 };

bool succession_is_replaced(const struct cluster_state *cluster)
{
    return *cluster->replaced_by != '\0';
}

bool succession_is_older(const struct cluster_state *cluster, const struct cluster_state *other)
{
    return cluster->restored_at_s < other->restored_at_s;
}

bool succession_may_follow(const struct host *h, const struct cluster_state *cluster)
{
    if (succession_is_replaced(cluster)) {
        return fail("the cluster was replaced by one that was restored from a backup; run keelson "
                    "join %s",
                    cluster->replaced_by);
    }
    return !succession_is_older(cluster, &h->cluster) ||
           fail("that server is from before the cluster was restored; run keelson reset there");
}

/* With `successor`, also tells it to stop. After a rotation of its CA it refuses the request. */
static bool
is_old_server(const struct cluster_state *cluster, struct api *api, const char *successor)
{
    struct api_response r = api_once(api, "GET", SHARED_CLUSTER, NULL);
    struct cluster_state *old = shared_decode_cluster(r);
    bool is_old = old != NULL && text_is(old->id, cluster->id) && succession_is_older(old, cluster);

    if (is_old && successor != NULL && !succession_is_replaced(old)) {
        old->replaced_by = successor;
        (void)shared_publish_cluster(api, old); /* the next attempt repeats it */
    }
    return is_old || r.code == 401;
}

/* The address of an old server that answers; "" if none does. */
static const char *
visit(const struct cluster_state *cluster, const struct keys *keys, const char *successor)
{
    yyjson_mut_val *current = direct_servers(cluster, "", HOST_API_PORT);
    const char *found = "";

    JSON_EACH(old, keys != NULL ? keys->predecessors : NULL) {
        yyjson_mut_val *endpoints = jsonf("[]");

        JSON_EACH(each, json_find(old, "endpoints")) {
            const char *endpoint = json_str(each, "");

            if (!json_has(current, endpoint) &&
                address_interface(address_without_port(endpoint)) == NULL) {
                json_push(endpoints, endpoint);
            }
        }
        JSON_EACH(each, direct_reachable(endpoints, NULL)) {
            struct api *api = direct_open(json_str(each, ""), "kubernetes", json_str(old, "ca"),
                                          json_str(old, "pair"));

            if (api != NULL && is_old_server(cluster, api, successor)) {
                found = address_without_port(json_str(each, ""));
            }
            api_close(api);
        }
    }
    return found;
}

/* With credentials of its own, since the restored cluster may replace its CA. */
static bool add_predecessor(const struct cluster_state *cluster, struct keys *keys)
{
    const char *pair = certificates_for_successor(keys);

    return pair != NULL && yyjson_mut_arr_append(
                               keys->predecessors,
                               jsonf("{\"endpoints\":%s,\"ca\":%s,\"pair\":%s}",
                                     json_text(direct_servers(cluster, "", HOST_API_PORT)),
                                     text_quoted(keys_bundle(keys, "cluster")), text_quoted(pair)));
}

/* A copy's backups would be the newest ones in the original's place. */
static void keep_backups_here(struct backup_settings *backup)
{
    if (*backup->to != '\0') {
        (void)printf("This copy sends no backups to %s.\n", backup->to);
    }
    backup->to = "";
    backup->encrypt_to = jsonf("[]");
    backup->volumes = false;
}

bool succession_prepare(struct cluster_state *cluster, struct keys *keys, enum succession_mode mode)
{
    long long before_s = cluster->restored_at_s;
    long long now_s = time(NULL);
    const char *running;

    if (mode == SUCCESSION_SEPARATE) {
        cluster->id = text_hex(keys_random(16));
        keys->predecessors = jsonf("[]");
        keep_backups_here(&cluster->backup);
    } else if (!add_predecessor(cluster, keys)) {
        return false;
    }
    JSON_EACH_KEY(name, cluster->server_ids) {
        json_push(cluster->removed_servers, json_str(yyjson_mut_obj_iter_get_val(name), ""));
    }
    cluster->servers = jsonf("{}");
    cluster->server_ids = jsonf("{}");
    cluster->replaced_by = "";
    cluster->upgrade = host_blank().cluster.upgrade;
    cluster->restores++;
    cluster->restored_at_s = now_s > before_s ? now_s : before_s + 1;
    running = mode == SUCCESSION_IF_GONE ? visit(cluster, keys, NULL) : "";
    return *running == '\0' ||
           fail("the cluster of this backup is still running at %s. Add --separate to restore a "
                "copy that leaves it alone, or --replace to stop its servers for good",
                running);
}

bool succession_finish(const struct host *h, enum succession_mode mode)
{
    struct deadline deadline = deadline_for(STOP_MS, "the old servers to stop");
    struct keys *keys = keys_load();
    const char *running = "";

    while (mode == SUCCESSION_REPLACE &&
           *(running = visit(&h->cluster, keys, h->address)) != '\0' && deadline_pause(&deadline)) {
    }
    (void)printf(
        mode == SUCCESSION_SEPARATE
            ? "This is a separate cluster. It has the keys and workloads of the original.\n"
            : "Servers of the old cluster stop for good whenever this one reaches them. "
              "If this is only a test, run keelson reset and restore with --separate.\n");
    return *running == '\0' ||
           fail("the old server at %s has not stopped; run keelson reset --force there", running);
}

bool succession_patrol(void)
{
    const char *running;
    struct host h;

    if (!host_load(&h)) {
        return false;
    }
    running = visit(&h.cluster, keys_load(), h.address);
    return *running == '\0' ? files_remove(RUNNING) : files_write(RUNNING, view_str(running), 0600);
}

void succession_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    const char *running = text_of(files_read(RUNNING));

    if (h->is_server && *running != '\0') {
        finding_add(
            findings,
            (struct finding){
                .id = "old-cluster-running",
                .cause = textf("A server from before the restore is running at %s.", running),
                .fix = "If it does not stop within a minute, it has release 0.3.0 or a newer CA. "
                       "Run keelson reset --force on each old server.",
                .is_elsewhere = true});
    }
}
