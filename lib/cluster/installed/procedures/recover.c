#include "cluster/installed/procedures/recover.h"

#include <stdio.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/procedures/remove.h"
#include "cluster/installed/procedures/restore.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

struct recovery {
    struct task task;
    bool is_confirmed;
    struct backup_source source;
    yyjson_mut_val *state;       /* of the backup */
    struct cluster_state before; /* likewise */
};

static struct recovery *recovery_of(const struct task *t)
{
    return container_of(t, struct recovery, task);
}

static bool is_first_attempt(const struct task *t)
{
    return !host_is_pending(t->host);
}

static bool lacks_new_store(const struct task *t)
{
    return !t->host->recovery.has_store;
}

/* The names of the other servers, as a JSON list. */
static yyjson_mut_val *others_of(const struct cluster_state *cluster, const char *own)
{
    yyjson_mut_val *names = jsonf("[]");

    JSON_EACH_KEY(name, cluster->servers) {
        if (!yyjson_mut_equals_str(name, own)) {
            json_push(names, json_str(name, ""));
        }
    }
    return names;
}

static bool check_store(struct task *t)
{
    const struct host *h = t->host;

    if (!cluster_has_own_store(&h->cluster)) {
        return fail("this cluster's store is external, so its operator must bring back the quorum");
    }
    return !files_is_empty(HOST_STORE) ||
           fail("the store's data is gone from " HOST_STORE
                "; run this on a server that has it, or restore a backup");
}

/* Two clusters would otherwise go on, until this one has stopped the other. */
static bool check_quorum_is_lost(struct task *t)
{
    const struct host *h = t->host;
    yyjson_mut_val *others = others_of(&h->cluster, h->name);
    yyjson_mut_val *running =
        direct_reachable(direct_servers(&h->cluster, h->name, HOST_STORE_PORT), NULL);

    if (health_problem(COMPONENT_STORE) == NULL) {
        t->is_done = yyjson_mut_arr_size(others) == 0;
        return t->is_done
                   ? printf(
                         "This is the only server, and its store works. Nothing has changed.\n") > 0
                   : fail("the store has its quorum; keelson remove NAME removes a server that is "
                          "lost");
    }
    JSON_EACH(name, others) {
        if (members_is_healthy(h, json_str(name, ""))) {
            return fail(
                "the store on %s has a quorum, so only this server is cut off; see keelson doctor",
                json_str(name, ""));
        }
    }
    return yyjson_mut_arr_size(running) == 0 ||
           fail("the store at %s still runs, and may have newer data than this one. Stop Keelson "
                "on all servers but the one that you choose, with %s",
                text_joined(running, " and "), system_command("stop", MANAGER_ALL));
}

static bool confirm(struct task *t)
{
    return steps_confirm(
        t, recovery_of(t)->is_confirmed,
        textf("This gives up the servers %s for good. If they are only cut off from this one, "
              "their newer data is lost, and they are stopped when it reaches them.",
              text_joined(others_of(&t->host->cluster, t->host->name), ", ")));
}

static bool take_backup(struct task *t)
{
    struct host *h = t->host;
    const char *path = backup_write_last(h, "recover");

    if (path == NULL) {
        return false;
    }
    (void)printf("Wrote the backup %s.\n", path);
    h->pending = "recover";
    h->recovery.backup = path;
    return host_save(h);
}

static bool read_backup(struct task *t)
{
    struct recovery *r = recovery_of(t);

    r->source.archive = (struct archive){t->host->recovery.backup, .skips_volumes = true};
    r->state = backup_source_read(&r->source);
    return r->state != NULL &&
           (cluster_from_json(&r->before, kube_json_get(r->state, "cluster")) == NULL ||
            fail("the backup's settings are damaged"));
}

/* The old servers are refused from now on, and are stopped if they return. */
static bool replace_store(struct task *t)
{
    struct recovery *r = recovery_of(t);
    struct keys *keys = keys_from_json(kube_json_get(r->state, "keys"), "the backup");
    struct host *h = t->host;

    h->cluster = cluster_copy(&r->before);
    json_set(h->cluster.server_ids, h->name, NULL); /* this machine stays */
    if (keys == NULL || !succession_prepare(&h->cluster, keys, SUCCESSION_REPLACE)) {
        return false;
    }
    json_set_str(h->cluster.servers, h->name, h->address);
    h->peer_address = h->address;
    if (!keys_save(keys) || !host_save(h) || !restore_store(h, &r->source, r->state)) {
        return false;
    }
    h->recovery.has_store = true;
    return host_save(h);
}

/* The agent does not run yet. */
static bool remove_lost_servers(struct task *t)
{
    struct api *api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    bool ok = api != NULL && restore_release_leases(api);

    JSON_EACH(name, others_of(&recovery_of(t)->before, t->host->name)) {
        ok = ok && removal_revoke(t->host, api, json_str(name, "")) &&
             remove_node(api, json_str(name, ""));
    }
    api_close(api);
    return ok;
}

static bool end(struct task *t)
{
    t->host->recovery = host_blank().recovery;
    t->host->pending = "";
    return host_save(t->host);
}

static const struct step first_steps[] = {
    {"Check that this server has the store's data", .run = check_store, .is_check = true},
    {"Check that no other server runs", .run = check_quorum_is_lost, .is_check = true},
    {"Ask for confirmation", .run = confirm, .is_check = true},
    {"Take a backup of this server's store", .run = take_backup},
    {0},
};

static const struct step steps[] = {
    {.parts = first_steps, .applies = is_first_attempt},
    {"Verify that backup", .run = read_backup},
    {"Replace the store with one that has only this member", .run = replace_store,
     .applies = lacks_new_store},
    {.parts = enroll_first_server},
    {"Remove the lost servers", .run = remove_lost_servers},
    {.parts = enroll_node},
    {"Record the success", .run = end},
    {0},
};

bool recover_run(bool is_confirmed, bool is_dry_run)
{
    struct host h;
    struct recovery r = {.task = {&h, .is_dry_run = is_dry_run}, .is_confirmed = is_confirmed};

    if (!host_lock() || !disks_check(COMPONENT_COUNT) || !host_load(&h) ||
        !(text_is(h.pending, "recover") ? standing_require(&h)
                                        : standing_require_ready(&h, true)) ||
        !steps_run(&r.task, steps)) {
        return false;
    }
    if (!is_dry_run && !r.task.is_done) {
        (void)printf("%s is now the only server. Workers that reach it follow by themselves.\n"
                     "If a former server returns, run keelson reset on it. keelson token create "
                     "--control-plane prints the command that adds a server.\n",
                     h.name);
    }
    return true;
}
