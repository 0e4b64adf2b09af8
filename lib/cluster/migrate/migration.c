#include "cluster/migrate/migration.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/procedures/external_store.h"
#include "cluster/installed/procedures/join.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/migrate/handover.h"
#include "cluster/migrate/old_cluster.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/takeover.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"

#define RECORD HOST_DATA "/migration.json"

struct migration {
    struct join join; /* the first server uses only its task */
    struct host host;
    const struct migrate_flags *flags;
    struct settings_flags settings;
    yyjson_mut_val *origin;
    bool was_stopped; /* for --undo: the old installation was */
};

static struct migration *migration_of(const struct task *t)
{
    return container_of(t, struct migration, join.task);
}

static bool save(const struct migration *m, const char *step)
{
    json_push(json_list(m->origin, "steps"), step);
    return files_write(RECORD, view_str(json_text(m->origin)), 0600);
}

static bool is_past(const struct migration *m, const char *step)
{
    return json_has(json_find(m->origin, "steps"), step);
}

static bool has_external_store(yyjson_mut_val *origin)
{
    return json_find(origin, "settings.store") != NULL;
}

/* --- on every machine ------------------------------------------------------------------------- */

static bool is_first_attempt(const struct task *t)
{
    (void)t;
    return !files_exists(HOST_MACHINE);
}

static bool confirm(struct task *t)
{
    return t->is_dry_run || migration_of(t)->flags->yes || steps_ask() ||
           fail("nothing was changed; --yes continues without asking");
}

static bool record_plan(struct task *t)
{
    return save(migration_of(t), "confirmed");
}

static bool still_runs(const struct task *t)
{
    return !handover_has_begun(migration_of(t)->origin);
}

static bool is_not_cleared(const struct task *t)
{
    return !is_past(migration_of(t), "cleared");
}

/* Much time may have passed since the plan, so the first server checks the others again. */
static bool prepare_stop(struct task *t)
{
    const struct migration *m = migration_of(t);

    return handover_prepare(m->origin) && (is_past(m, "joining") || has_external_store(m->origin) ||
                                           old_cluster_depends_on_us(m->origin));
}

static bool stop_old(struct task *t)
{
    const struct migration *m = migration_of(t);

    return printf("Stopping %s.\n", json_str(m->origin, "unit")) > 0 && handover_stop(m->origin);
}

static bool clear_old(struct task *t)
{
    const struct migration *m = migration_of(t);

    return handover_clear(m->origin, t->host) &&
           enroll_restore_files(json_find(m->origin, "files")) && save(m, "cleared");
}

static const struct step stop_steps[] = {
    {"Save the old images, and check the other servers again", .run = prepare_stop,
     .applies = still_runs},
    {"Stop the old kubelet and control plane", .run = stop_old},
    {0},
};

/* Everything that could refuse the machine comes before the old programs stop. */
static const struct step takeover_steps[] = {
    {.parts = enroll_checks},
    {"Ask for confirmation", .run = confirm, .is_check = true, .applies = is_first_attempt},
    {"Record the plan", .run = record_plan, .applies = is_first_attempt},
    {.parts = enroll_begin},
    {.parts = stop_steps, .applies = is_not_cleared},
    {"Remove what would be in the way, and copy the old files", .run = clear_old,
     .applies = is_not_cleared},
    {0},
};

/* --- the first server ------------------------------------------------------------------------- */

static bool lacks_plan(const struct task *t)
{
    return !host_has_cluster(t->host);
}

static const struct given *gather_first(const struct migration *m)
{
    struct settings_flags settings = m->settings;

    settings.inherited = jsonf("{}");
    json_merge(settings.inherited, json_find(m->origin, "machine"));
    json_set(settings.inherited, "components", NULL);
    json_merge(settings.inherited, json_find(m->origin, "settings"));
    return settings_gather(&settings, NULL);
}

static bool plan_first(struct task *t)
{
    const struct migration *m = migration_of(t);
    struct host *h = t->host;
    const struct given *given;

    if (!old_cluster_examine(m->origin)) {
        return false;
    }
    origin_print(m->origin, true);
    json_merge(h->components, json_find(m->origin, "machine.components"));
    given = gather_first(m);
    if (given == NULL || !settings_place(h, given, NULL) ||
        !takeover_settings(h, m->origin, given) || !families_place(h, given)) {
        return false;
    }
    if (!json_has(json_find(m->origin, "nodes"), h->name)) {
        return fail("the cluster has no node %s; give its name with --name", h->name);
    }
    if (has_external_store(m->origin) != !cluster_has_own_store(&h->cluster)) {
        return fail("store: a migration cannot move the cluster to another store");
    }
    return has_external_store(m->origin) ? external_store_check_content(given, true)
                                         : old_cluster_depends_on_us(m->origin);
}

/* `peer_address` records that the copy is complete. */
static bool lacks_store(const struct task *t)
{
    return *t->host->peer_address == '\0';
}

static bool lacks_own_store(const struct task *t)
{
    return lacks_store(t) && cluster_has_own_store(&t->host->cluster);
}

static bool copy_keys(struct task *t)
{
    const struct migration *m = migration_of(t);
    struct keys *keys = keys_from_json(json_find(m->origin, "keys"), RECORD);
    const struct given *given =
        has_external_store(m->origin) ? gather_first(m) : given_from_json(NULL);

    if (keys == NULL || given == NULL) {
        return false;
    }
    external_store_take_credentials(keys, given);
    return keys_save(keys);
}

static bool copy_store(struct task *t)
{
    const char *store = json_str(migration_of(t)->origin, "store");

    (void)printf("Copying %s.\n", store);
    if (!takeover_store(t->host, store)) {
        return false;
    }
    t->host->peer_address = t->host->address;
    return host_save(t->host);
}

/* The agent does not run yet. */
static bool adapt_objects(struct task *t)
{
    struct api *api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    bool ok = api != NULL && takeover_objects(t->host, migration_of(t)->origin, api);

    api_close(api);
    return ok || fail("if a webhook is the cause, set its failurePolicy to Ignore; your kubeconfig "
                      "still works");
}

static const struct step first_steps[] = {
    {"Examine the old cluster", .run = plan_first, .is_check = true, .applies = lacks_plan},
    {.parts = takeover_steps},
    {"Copy the keys", .run = copy_keys, .applies = lacks_store},
    {"Copy the store", .run = copy_store, .applies = lacks_own_store},
    {.parts = enroll_first_server},
    {"Remove what only the old controllers would act on", .run = adapt_objects},
    {.parts = enroll_node},
    {.parts = enroll_end},
    {0},
};

static bool migrate_first(struct migration *m)
{
    if (!kube_json_get_bool(m->origin, "controlPlane") || is_past(m, "joining")) {
        origin_print(m->origin, false);
        return m->flags->dry_run ? printf("Nothing was changed.\n") > 0
                                 : fail("this machine needs the command that keelson migrate "
                                        "prints on the first server");
    }
    for (size_t i = 0; i < m->flags->stopped.n; i++) {
        json_extend(json_list(m->origin, "stopped"), address_split(m->flags->stopped.items[i]));
    }
    return enroll_open(&m->host, "migrate", true) && steps_run(&m->join.task, first_steps);
}

static bool print_invitations(const struct host *h)
{
    struct api *api = access_open(h);
    yyjson_mut_val *nodes = api == NULL ? NULL : api_get_items(api, "/api/v1/nodes");
    const char *server = nodes == NULL ? NULL : token_create(api, true, TOKEN_DEFAULT_S, NULL);
    const char *worker = server == NULL
                             ? NULL
                             : token_create(api, false, TOKEN_DEFAULT_S, token_claim_vacant(nodes));

    api_close(api);
    return worker != NULL &&
           printf("\nRun this now on each other server, one at a time:\n\n  keelson migrate %s "
                  "--token %s\n\n"
                  "And then on each worker:\n\n  keelson migrate %s --token %s\n\n",
                  h->address, server, h->address, worker) > 0;
}

/* --- the other machines ----------------------------------------------------------------------- */

static bool check_same_cluster(struct task *t)
{
    const struct migration *m = migration_of(t);
    const char *ours = t->host->cluster.trust.cluster;
    const char *end = strstr(ours, "-----END");

    if (end == NULL || strstr(text_of(files_read(json_str(m->origin, "ca"))),
                              text_of(view_between(ours, end))) == NULL) {
        return fail("that server has another CA than %s, so it belongs to another cluster",
                    json_str(m->origin, "ca"));
    }
    json_push(json_list(m->origin, "steps"), "joining");
    /* Servers that share an external store can go back in any order. */
    json_set(m->origin, "peers",
             has_external_store(m->origin) ? jsonf("[]")
                                           : address_split(address_without_port(t->host->contact)));
    return true;
}

static const struct step other_steps[] = {
    {.parts = join_checks},
    {"Check that it is the cluster of this machine", .run = check_same_cluster, .is_check = true},
    {.parts = takeover_steps},
    {.parts = join_changes},
    {0},
};

static bool migrate_other(struct migration *m, const char *server)
{
    bool is_server = kube_json_get_bool(m->origin, "controlPlane");
    bool ok;

    if (!files_exists(HOST_MACHINE)) {
        origin_print(m->origin, false);
    } else if (!is_past(m, "joining")) {
        return fail("this is the first server; repeat keelson migrate without an address");
    }
    m->settings.inherited = json_find(m->origin, "machine");
    m->join.options =
        (struct join_options){server, m->flags->token, is_server, .settings = &m->settings};
    m->join.takes_over = true;
    ok = enroll_open(&m->host, "migrate", is_server) && steps_run(&m->join.task, other_steps);
    api_close(m->join.api);
    return ok;
}

/* --- only stopping ---------------------------------------------------------------------------- */

static bool check_stop(struct task *t)
{
    const struct migration *m = migration_of(t);

    if (files_exists(HOST_MACHINE) || !kube_json_get_bool(m->origin, "controlPlane")) {
        return fail("--stop is for a server that is not migrated yet");
    }
    if (has_external_store(m->origin)) {
        return fail("with an external etcd, no server needs to be stopped beforehand");
    }
    (void)printf("This stops its control plane and kubelet. Its pods keep running, but leave their "
                 "services after a minute, and are replaced after five more.\n");
    return programs_check(programs_own()) &&
           (is_past(m, "joining") || old_cluster_find_peers(m->origin));
}

static bool record_stop(struct task *t)
{
    return save(migration_of(t), "joining");
}

static bool stop(struct migration *m)
{
    static const struct step steps[] = {
        {"Check that this is an old server", .run = check_stop, .is_check = true},
        {"Ask for confirmation", .run = confirm, .is_check = true},
        {"Record that this server will join", .run = record_stop},
        {.parts = stop_steps},
        {0},
    };

    return steps_run(&m->join.task, steps) &&
           (m->flags->dry_run || printf("Now run keelson migrate on the first server, with "
                                        "--stopped and this machine's address.\n") > 0);
}

/* --- going back ------------------------------------------------------------------------------- */

static bool check_undo(struct task *t)
{
    struct migration *m = migration_of(t);
    const char *store = json_str(m->origin, "store");

    m->was_stopped = handover_has_begun(m->origin);
    if (is_past(m, "joining") && m->was_stopped && !old_cluster_may_return(m->origin)) {
        return false;
    }
    if (*store != '\0' && (files_is_dir(store) ? files_is_empty(store) : !files_exists(store))) {
        return fail("the old data in %s is gone, so this server cannot go back", store);
    }
    (void)printf("This gives the machine back to %s, and restarts its pods. %s Begin with the "
                 "first server, and end with the workers.\n",
                 json_str(m->origin, "kind"),
                 has_external_store(m->origin) ? "The objects in etcd and the data in volumes stay."
                                               : "Changes to the cluster's objects since the "
                                                 "migration are lost; the data in volumes stays.");
    (void)host_peek(t->host);
    return true;
}

static bool runs_keelson(const struct task *t)
{
    return !is_first_attempt(t);
}

static bool has_working_cluster(const struct task *t)
{
    return t->host->is_server && host_has_cluster(t->host) && !host_is_pending(t->host);
}

static bool was_only_stopped(const struct task *t)
{
    return migration_of(t)->was_stopped && !host_has_cluster(t->host) && !runs_keelson(t);
}

/* Neither a broken cluster nor a full disk may prevent the way back. */
static bool record_undo(struct task *t)
{
    struct host *h = t->host;

    (void)save(migration_of(t), "undoing");
    if (has_working_cluster(t)) {
        const char *path = backup_write_last(h, "reset");

        (void)printf("The present state is %s%s.\n", path != NULL ? "in " : "not saved",
                     path != NULL ? path : "");
    }
    if (host_has_cluster(h)) {
        h->pending = "migrate --undo";
        (void)host_save(h);
    }
    return true;
}

static bool leave(struct task *t)
{
    const struct migration *m = migration_of(t);

    JSON_EACH_KEY(name, json_find(m->origin, "files")) {
        const char *path = textf(HOST_ETC "/%s", json_str(name, ""));

        if (yyjson_mut_equals_str(yyjson_mut_obj_iter_get_val(name),
                                  text_base64(files_read(path)))) {
            (void)unlink(path);
        }
    }
    return teardown_run(t->host, m->was_stopped ? TEARDOWN_HAND_BACK : TEARDOWN_UNSTARTED);
}

/* A pod that has seen our revisions would wait for the old store to reach them. */
static bool end_pods(struct task *t)
{
    (void)t;
    return teardown_end_pods();
}

static bool start_old(struct task *t)
{
    const struct migration *m = migration_of(t);

    return handover_resume(m->origin) && files_remove(RECORD) &&
           printf("%s is starting.\n", json_str(m->origin, "unit")) > 0;
}

static const struct step undo_steps[] = {
    {"Check that the old installation can return", .run = check_undo, .is_check = true},
    {"Ask for confirmation", .run = confirm, .is_check = true},
    {"Record that, and take a backup on a server", .run = record_undo},
    {"Stop the pods", .run = end_pods, .applies = was_only_stopped},
    {"Stop the pods, and remove Keelson's components", .run = leave, .applies = runs_keelson},
    {"Start the old installation", .run = start_old},
    {0},
};

/* --- the command ------------------------------------------------------------------------------ */

static bool load(struct migration *m)
{
    if (files_exists(RECORD)) {
        m->origin = json_parse(files_read(RECORD));
        return kube_json_get_int(m->origin, "format", 0) == 1 ||
               fail(RECORD " is damaged, or from a later release");
    }
    if (m->flags->undo || files_exists(HOST_MACHINE)) {
        return fail("this machine %s",
                    m->flags->undo ? "was not migrated; if it has joined later, use keelson reset"
                                   : "already runs Keelson");
    }
    m->origin = origin_read(NULL);
    return m->origin != NULL &&
           printf("This machine is a %s of %s.\n",
                  kube_json_get_bool(m->origin, "controlPlane") ? "server" : "worker",
                  json_str(m->origin, "kind")) > 0;
}

static bool migrate(struct migration *m, const char *server)
{
    bool is_member = files_exists(HOST_MACHINE);
    struct host h;

    if (is_past(m, "undoing") || (!is_member && is_past(m, "cleared"))) {
        return fail("this machine is between two installations; run keelson migrate --undo");
    }
    if (!is_member || !host_peek(&h) || host_is_pending(&h)) {
        if (!(server == NULL ? migrate_first(m) : migrate_other(m, server))) {
            return files_exists(RECORD) && !m->flags->dry_run &&
                   fail("repeat this command to continue, or go back with keelson migrate --undo");
        }
        if (m->flags->dry_run) {
            return true;
        }
    }
    if (!host_load(&h) ||
        (server == NULL && !m->flags->dry_run &&
         yyjson_mut_arr_size(json_find(m->origin, "nodes")) > 1 && !print_invitations(&h))) {
        return false;
    }
    (void)printf("%s runs Keelson. Check the cluster with keelson doctor once all machines do.\n"
                 "keelson migrate --undo goes back. Do not run %s, which would delete data that is "
                 "in use.\n",
                 h.name, origin_is_k3s(m->origin) ? "k3s' uninstall script" : "kubeadm reset");
    return true;
}

bool migration_run(const char *server,
                   const struct migrate_flags *flags,
                   const struct settings_flags *settings)
{
    struct migration m = {.host = host_blank(), .flags = flags, .settings = *settings};

    m.join.task = (struct task){&m.host, .is_dry_run = flags->dry_run};
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (!host_lock() || !load(&m)) {
        return false;
    }
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    if (flags->undo) {
        return steps_run(&m.join.task, undo_steps);
    }
    return flags->stop ? stop(&m) : migrate(&m, server);
}
