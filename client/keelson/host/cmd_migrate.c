/* keelson migrate: takes over this machine from k3s or kubeadm, or gives it back. */
#include "cmd_migrate.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/identity/token.h"
#include "cluster/migrate/handover.h"
#include "cluster/migrate/old_cluster.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/takeover.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cmd.h"

#define RECORD HOST_DATA "/migration.json"

struct migration {
    struct join_takeover takeover;
    const struct migrate_flags *flags;
    yyjson_mut_val *origin;
    bool is_only_shown; /* a dry run has found no obstacle */
};

static bool save(const struct migration *m, const char *step)
{
    json_push(json_list(m->origin, "steps"), step);
    return files_write(RECORD, view_str(json_text(m->origin)), 0600);
}

static bool is_past(const struct migration *m, const char *step)
{
    return json_has(json_find(m->origin, "steps"), step);
}

static bool confirm(struct migration *m)
{
    char answer[16] = "";

    if (m->flags->dry_run) {
        m->is_only_shown = true;
        (void)printf("Nothing was changed.\n");
        return false;
    }
    if (!m->flags->yes && isatty(STDIN_FILENO)) {
        (void)printf("Continue? [y/N] ");
        (void)fflush(stdout);
        (void)!fgets(answer, sizeof answer, stdin);
    }
    return m->flags->yes ||
           options_match("y, yes", options_lower(text_of(view_trim_space(view_str(answer))))) ||
           fail("nothing was changed; --yes continues without asking");
}

/* Everything that could refuse the machine comes before the old programs stop. */
static bool begin(struct migration *m, struct host *h)
{
    h->name = json_str(h->machine, "name");
    h->address = json_str(h->machine, "address");
    if (files_exists(HOST_MACHINE)) {
        return (!m->flags->dry_run || confirm(m)) && enroll_begin(h);
    }
    return preflight_check(h) && confirm(m) && save(m, "confirmed") && enroll_begin(h);
}

/* Much time may have passed since the plan, so the first server checks the others again. */
static bool stop_old(const struct migration *m)
{
    return (handover_has_begun(m->origin) ||
            (handover_prepare(m->origin) &&
             (is_past(m, "joining") || old_cluster_depends_on_us(m->origin)))) &&
           printf("Stopping %s.\n", json_str(m->origin, "unit")) > 0 && handover_stop(m->origin);
}

static bool make_room(struct migration *m, const struct host *h)
{
    if (is_past(m, "cleared")) {
        return true;
    }
    return stop_old(m) && handover_clear(m->origin, h) &&
           enroll_restore_files(json_find(m->origin, "files")) && save(m, "cleared");
}

/* --- the first server ------------------------------------------------------------------------- */

/* `peerAddress` records that the copy is complete. */
static bool copy_store(const struct migration *m, struct host *h)
{
    if (*json_str(h->machine, "peerAddress") != '\0') {
        return true;
    }
    (void)printf("Copying %s.\n", json_str(m->origin, "store"));
    if (!keys_save(json_find(m->origin, "keys")) ||
        !takeover_store(h, json_str(m->origin, "store"))) {
        return false;
    }
    json_set_str(h->machine, "peerAddress", h->address);
    return host_save(h);
}

static bool start_first(const struct migration *m, struct host *h)
{
    struct api *api;
    bool ok;

    (void)printf("Starting the control plane.\n");
    api = enroll_first_server(h) ? api_open(HOST_MASTER_CONF, HOST_LOCAL_API) : NULL;
    ok = api != NULL && takeover_objects(h, m->origin, api);
    api_close(api);
    if (!ok) {
        return fail("if a webhook is the cause, set its failurePolicy to Ignore; your kubeconfig "
                    "still works");
    }
    return printf("Starting the node.\n") > 0 && enroll_finish(h);
}

static bool print_invitations(const struct host *h)
{
    struct api *api = sync_open_api(h);
    yyjson_mut_val *nodes = api == NULL ? NULL : api_get_items(api, "/api/v1/nodes");
    const char *server = nodes == NULL ? NULL : token_create(h, api, true, TOKEN_DEFAULT_S, NULL);
    const char *worker =
        server == NULL ? NULL
                       : token_create(h, api, false, TOKEN_DEFAULT_S, token_claim_vacant(nodes));

    api_close(api);
    return worker != NULL &&
           printf(
               "\nRun this now on each other server, one at a time:\n\n  keelson migrate %s %s\n\n"
               "And then on each worker:\n\n  keelson migrate %s %s\n\n",
               h->address, strstr(server, "--token"), h->address, strstr(worker, "--token")) > 0;
}

static bool plan_first(struct migration *m, struct host *h, struct settings_flags settings)
{
    yyjson_mut_val *given;

    if (!old_cluster_examine(m->origin)) {
        return false;
    }
    origin_print(m->origin, true);
    settings.inherited = jsonf("{}");
    json_merge(settings.inherited, json_find(m->origin, "machine"));
    json_set(settings.inherited, "components", NULL);
    json_merge(settings.inherited, json_find(m->origin, "settings"));
    json_set(h->machine, "components", json_find(m->origin, "machine.components"));
    given = settings_gather(&settings, NULL);
    return given != NULL && settings_place(h->machine, given, NULL) &&
           takeover_settings(h, m->origin, given) && families_place(h, given) &&
           (json_has(json_find(m->origin, "nodes"), json_str(h->machine, "name")) ||
            fail("the cluster has no node %s; give its name with --name",
                 json_str(h->machine, "name"))) &&
           old_cluster_depends_on_us(m->origin);
}

static bool migrate_first(struct migration *m, const struct settings_flags *settings)
{
    struct host h;

    if (!kube_json_get_bool(m->origin, "controlPlane") || is_past(m, "joining")) {
        origin_print(m->origin, false);
        return m->flags->dry_run ? confirm(m)
                                 : fail("this machine needs the command that keelson migrate "
                                        "prints on the first server");
    }
    for (size_t i = 0; i < m->flags->stopped.n; i++) {
        json_extend(json_list(m->origin, "stopped"), address_split(m->flags->stopped.items[i]));
    }
    return enroll_open(&h, "migrate", true) &&
           (h.cluster != NULL || plan_first(m, &h, *settings)) && begin(m, &h) &&
           make_room(m, &h) && copy_store(m, &h) && start_first(m, &h);
}

/* --- the other machines ----------------------------------------------------------------------- */

static bool begin_join(struct join_takeover *takeover, struct host *h)
{
    struct migration *m = container_of(takeover, struct migration, takeover);
    const char *ours = json_str(h->cluster, "trust.cluster");
    const char *end = strstr(ours, "-----END");

    if (end == NULL || strstr(text_of(files_read(json_str(m->origin, "ca"))),
                              text_of(view_between(ours, end))) == NULL) {
        return fail("that server has another CA than %s, so it belongs to another cluster",
                    json_str(m->origin, "ca"));
    }
    json_push(json_list(m->origin, "steps"), "joining");
    json_set(m->origin, "peers",
             address_split(address_without_port(json_str(h->machine, "contact"))));
    return begin(m, h) && make_room(m, h) && printf("Joining the cluster.\n") > 0;
}

static bool migrate_other(struct migration *m, const char *server, struct settings_flags settings)
{
    if (!files_exists(HOST_MACHINE)) {
        origin_print(m->origin, false);
    } else if (!is_past(m, "joining")) {
        return fail("this is the first server; repeat keelson migrate without an address");
    }
    settings.inherited = json_find(m->origin, "machine");
    m->takeover.begin = begin_join;
    return cmd_join(server, m->flags->token, kube_json_get_bool(m->origin, "controlPlane"),
                    &settings, &m->takeover);
}

static bool stop(struct migration *m)
{
    if (files_exists(HOST_MACHINE) || !kube_json_get_bool(m->origin, "controlPlane")) {
        return fail("--stop is for a server that is not migrated yet");
    }
    (void)printf(
        "This stops its control plane and kubelet. Its pods keep running, but leave their services "
        "after a minute, and are replaced after five more.\n");
    return programs_check(programs_own()) &&
           (is_past(m, "joining") || old_cluster_find_peers(m->origin)) && confirm(m) &&
           save(m, "joining") && stop_old(m) &&
           printf("Now run keelson migrate on the first server, with --stopped and this machine's "
                  "address.\n") > 0;
}

/* --- going back ------------------------------------------------------------------------------- */

static bool leave(struct migration *m, bool was_stopped)
{
    struct host h = {0};

    if (host_load(&h) && h.is_server && !enroll_is_pending(&h)) {
        const char *path = backup_write_last(&h); /* a broken cluster must not prevent this */

        (void)printf("The present state is %s%s.\n", path != NULL ? "in " : "not saved",
                     path != NULL ? path : "");
    }
    if (h.cluster != NULL) {
        json_set_str(h.machine, "pending", "migrate --undo");
        (void)host_save(&h); /* nor must a full disk */
    }
    JSON_EACH_KEY(name, json_find(m->origin, "files")) {
        const char *path = textf(HOST_ETC "/%s", json_str(name, ""));

        if (yyjson_mut_equals_str(yyjson_mut_obj_iter_get_val(name),
                                  text_base64(files_read(path)))) {
            (void)unlink(path);
        }
    }
    return teardown_run(&h, was_stopped ? TEARDOWN_HAND_BACK : TEARDOWN_UNSTARTED);
}

static bool undo(struct migration *m)
{
    const char *store = json_str(m->origin, "store");
    bool was_stopped = handover_has_begun(m->origin);

    if (is_past(m, "joining") && was_stopped && !old_cluster_may_return(m->origin)) {
        return false;
    }
    if (*store != '\0' && (files_is_dir(store) ? files_is_empty(store) : !files_exists(store))) {
        return fail("the old data in %s is gone, so this server cannot go back", store);
    }
    (void)printf("This gives the machine back to %s, and restarts its pods. Changes to the "
                 "cluster's objects since the "
                 "migration are lost; the data in volumes stays. Begin with the first server, and "
                 "end with the workers.\n",
                 json_str(m->origin, "kind"));
    if (!confirm(m)) {
        return false;
    }
    (void)save(m, "undoing");
    /* A pod that has seen our revisions would wait for the old store to reach them. */
    return (files_exists(HOST_MACHINE) ? leave(m, was_stopped)
                                       : !was_stopped || teardown_end_pods()) &&
           handover_resume(m->origin) && files_remove(RECORD) &&
           printf("%s is starting.\n", json_str(m->origin, "unit")) > 0;
}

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

static bool migrate(struct migration *m, const char *server, const struct settings_flags *settings)
{
    yyjson_mut_val *machine = json_parse(files_read(HOST_MACHINE));
    struct host h;

    if (is_past(m, "undoing") || (machine == NULL && is_past(m, "cleared"))) {
        return fail("this machine is between two installations; run keelson migrate --undo");
    }
    if ((machine == NULL || *json_str(machine, "pending") != '\0') &&
        !(server == NULL ? migrate_first(m, settings) : migrate_other(m, server, *settings))) {
        return files_exists(RECORD) && !m->flags->dry_run &&
               fail("repeat this command to continue, or go back with keelson migrate --undo");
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

bool cmd_migrate(const char *server,
                 const struct migrate_flags *flags,
                 const struct settings_flags *settings)
{
    struct migration m = {.flags = flags};
    bool ok;

    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (!host_lock() || !load(&m)) {
        return false;
    }
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    ok = flags->undo ? undo(&m) : flags->stop ? stop(&m) : migrate(&m, server, settings);
    return ok || m.is_only_shown;
}
