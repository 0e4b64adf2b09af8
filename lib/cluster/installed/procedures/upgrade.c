#include "cluster/installed/procedures/upgrade.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/content/images.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/signature.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/state/system.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define UNPACKED HOST_PROGRAMS "/unpacked"
#define VERIFIED HOST_PROGRAMS "/verified"
#define SUMS     "share/doc/keelson/SHA256SUMS"

enum { TURN_MS = 600000, PEERS_MS = 30000, STABLE_MS = 5000 };

static struct upgrade *upgrade_of(const struct task *t)
{
    return container_of(t, struct upgrade, task);
}

/* --- the new programs ------------------------------------------------------------------------- */

/* busybox's tar may not recognize gzip by itself. GNU tar takes a colon before the first slash
 * for the end of a host name. */
static bool unpack(const char *archive)
{
    int fd = open(archive, O_RDONLY | O_CLOEXEC);
    const char *format = NULL;

    if (fd >= 0) {
        format = images_decompressor(fd);
        (void)close(fd);
    }
    return run_checked(ARGS("tar", format != NULL && text_is(format, "gzip") ? "-xzof" : "-xof",
                            *archive == '/' ? archive : textf("./%s", archive), "-C", (UNPACKED)));
}

static bool unpack_checked(const char *archive, const char *key)
{
    bool ok = files_remove(VERIFIED) &&
              (key == NULL || signature_copy_verified(archive, key, VERIFIED) != NULL) &&
              files_remove(UNPACKED) && files_make_dir(UNPACKED, 0700) &&
              unpack(key == NULL ? archive : VERIFIED);

    return files_remove(VERIFIED) && ok;
}

static const char *find_prefix(const char *source, const char *key)
{
    struct stat info;
    yyjson_mut_val *names;

    if (source == NULL && key != NULL) {
        (void)fail("installed programs cannot be verified; with --public-key, name an archive");
        return NULL;
    }
    if (source == NULL) {
        return programs_own();
    }
    if (key == NULL && stat(source, &info) == 0 && S_ISDIR(info.st_mode)) {
        return source;
    }
    if (view_ends_with(view_str(source), ".deb")) {
        (void)fail("install a package with apt, which then runs keelson upgrade");
        return NULL;
    }
    if (!unpack_checked(source, key)) {
        return NULL;
    }
    names = files_list(UNPACKED);
    if (yyjson_mut_arr_size(names) != 1) {
        (void)fail("%s is not an archive of Keelson", source);
        return NULL;
    }
    return textf(UNPACKED "/%s", json_str(yyjson_mut_arr_get_first(names), ""));
}

/* Archives have checksums; the copies of earlier versions do not. */
static bool is_intact(const char *prefix)
{
    static const char script[] = "cd \"$0\" && out=$(LC_ALL=C sha256sum -c " SUMS ") || "
                                 "{ echo \"$out\" | grep -v ': OK$'; exit 1; }";

    return !files_exists(textf("%s/" SUMS, prefix)) ||
           run_checked(ARGS("sh", "-c", script, prefix));
}

static bool check_programs(struct task *t)
{
    struct upgrade *u = upgrade_of(t);
    const char *source = u->options.source;
    const char *prefix = u->prefix = find_prefix(source, u->options.public_key);

    if (prefix == NULL ||
        !(files_exists(textf("%s/bin/keelson", prefix)) ||
          fail("%s is not an unpacked archive of Keelson", prefix)) ||
        !programs_check(prefix) || (source != NULL && !is_intact(prefix)) ||
        (u->id = programs_id(prefix)) == NULL) {
        return false;
    }
    if (u->options.public_key != NULL) {
        if (files_exists(textf(HOST_PROGRAMS "/%s", u->id)) && !programs_equal(prefix, u->id)) {
            return false;
        }
        (void)printf("Verified %s with the key %s.\n", source, u->options.public_key);
    }
    u->previous = *t->host->previous != '\0' ? t->host->previous : programs_current();
    u->is_needed = *t->host->previous != '\0' || !text_is(u->id, programs_current());
    return u->is_needed || printf("%s runs this version already.\n", t->host->name) > 0;
}

static bool is_needed(const struct task *t)
{
    return upgrade_of(t)->is_needed;
}

/* An upgrade that was interrupted may have left the machine unhealthy. */
static bool is_forced(const struct task *t)
{
    return upgrade_of(t)->options.force || *t->host->previous != '\0';
}

static bool is_careful(const struct task *t)
{
    return is_needed(t) && !is_forced(t);
}

static bool has_peers_to_mind(const struct task *t)
{
    return is_careful(t) && t->host->is_server;
}

static bool only_looks_at_peers(const struct task *t)
{
    return has_peers_to_mind(t) && t->is_dry_run;
}

static bool unless_forced(const struct task *t, bool ok)
{
    return ok || is_forced(t) ||
           fail("nothing was changed; keelson upgrade --force continues anyway");
}

/* This command may be of another version than the programs that run, and only theirs knows their
 * flags. Releases before 0.5.0 have no such check. */
static bool check_next_start(void)
{
    const char *keelson = host_program("keelson");
    const char *help;

    if (!run_quietly(ARGS(keelson, "sync", "--help"), &help)) {
        return fail("cannot run %s: %s", keelson, help);
    }
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    return strstr(help, "--dry-run") == NULL || run_checked(ARGS(keelson, "sync", "--dry-run"));
}

static bool check_health(struct task *t)
{
    return unless_forced(t, services_wait(t->host) && check_next_start());
}

static bool wait_for_peers(struct task *t)
{
    struct deadline deadline = deadline_in(PEERS_MS);
    const struct host *h = t->host;

    JSON_EACH_KEY(key, h->cluster.servers) {
        const char *name = yyjson_mut_get_str(key);

        deadline.what = textf("the server %s", name);
        while (!members_is_healthy(h, name) || !access_server_is_ready(h, name)) {
            if (!deadline_pause(&deadline)) {
                return unless_forced(t, fail("the %s on %s is not healthy, so restarting this one "
                                             "could stop the cluster",
                                             host_runs_store(h) && !members_is_healthy(h, name)
                                                 ? "store"
                                                 : "API server",
                                             name));
            }
        }
    }
    return true;
}

const struct step upgrade_checks[] = {
    {"Verify the new programs", .run = check_programs, .is_check = true},
    {"Check that this machine is healthy", .run = check_health, .is_check = true,
     .applies = is_careful},
    {"Check that the other servers are healthy", .run = wait_for_peers, .is_check = true,
     .applies = only_looks_at_peers},
    {0},
};

/* --- the change ------------------------------------------------------------------------------- */

static bool copy_programs(struct task *t)
{
    const struct upgrade *u = upgrade_of(t);
    const char *id = programs_stage(u->prefix);

    return id != NULL &&
           (text_is(id, u->id) || fail("%s has changed while it was read", u->prefix)) &&
           (u->options.public_key == NULL || programs_equal(u->prefix, id)) &&
           files_remove(UNPACKED) &&
           run_checked(ARGS(textf(HOST_PROGRAMS "/%s/bin/keelson", id), "version"));
}

static bool take_turn(struct task *t, struct api *api)
{
    const char *obstacle = lock_take(t->host, api, "upgrade", is_forced(t) ? 0 : TURN_MS);

    return unless_forced(t, obstacle == NULL ||
                                fail("cannot take the cluster's upgrade lock: %s", obstacle));
}

static void end_turn(struct task *t)
{
    struct api *api = access_open(t->host);

    if (api != NULL && t->host->is_server && health_problem(COMPONENT_APISERVER) != NULL) {
        lock_abandon(t->host, api);
    } else if (api != NULL) {
        lock_release(api, t->host->name, "upgrade");
    }
    api_close(api);
}

static bool is_server(const struct task *t)
{
    return t->host->is_server;
}

static bool take_backup(struct task *t)
{
    const char *backup = backup_write_kind(t->host, "upgrade", true);

    return unless_forced(t, backup != NULL && printf("Wrote the backup %s.\n", backup) > 0);
}

/* The new version may have changed the state, so it is read again. */
static bool record(struct host *h, const char *previous, const char *problem)
{
    if (!host_load(h)) {
        return false;
    }
    h->previous = previous;
    h->last_upgrade.problem = problem;
    return host_save(h);
}

/* Each version writes its own units and knows its own health checks. */
static bool activate(const char *id)
{
    (void)signal(SIGHUP, SIG_IGN); /* a lost terminal must not prevent the way back */
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    return programs_switch(id) && run_checked(ARGS(host_program("keelson"), "sync", "--start"));
}

static bool switch_programs(struct task *t)
{
    const struct upgrade *u = upgrade_of(t);

    return record(t->host, u->previous, "it was interrupted") && activate(u->id);
}

static bool return_to(struct host *h, const char *previous, const char *problem)
{
    return activate(previous)
               ? record(h, "", problem)
               : fail("the upgrade failed, and the previous version is not healthy either; see "
                      "keelson status. If the store's format has changed, restore the backup");
}

static void go_back(struct task *t)
{
    (void)(return_to(t->host, upgrade_of(t)->previous, "the new version was not healthy") &&
           fail("the new version is not healthy; %s runs the previous version again",
                t->host->name));
}

/* A program may pass its first health check and crash soon after. */
static bool watch(struct task *t)
{
    struct deadline deadline = deadline_in(STABLE_MS);
    const char *before = services_describe(t->host);

    while (deadline_pause(&deadline)) {
    }
    return text_is(before, services_describe(t->host)) ||
           fail("a component of the new version exited; see %s", system_log_command(MANAGER_ALL));
}

static void warn_of_rights(const struct host *h)
{
    yyjson_mut_val *notes = jsonf("[]");

    rights_explain(h, notes, NULL);
    JSON_EACH(note, notes) {
        (void)fail("warning: %s", json_str(note, ""));
    }
}

static bool finish(struct task *t)
{
    const char *previous = upgrade_of(t)->previous;

    if (!record(t->host, "", "")) {
        return false;
    }
    end_turn(t);
    programs_prune(previous);
    (void)printf("Upgraded %s. To go back: keelson upgrade " HOST_PROGRAMS "/%s\n", t->host->name,
                 previous);
    warn_of_rights(t->host);
    return true;
}

static const struct step switch_steps[] = {
    {"Restart the components with the new programs", .run = switch_programs, .undo = go_back},
    {"See that they stay up", .run = watch},
    {"Record the success", .run = finish},
    {0},
};

const struct step upgrade_changes[] = {
    {"Copy the new programs", .run = copy_programs},
    {"Wait for this machine's turn", .call = take_turn, .undo = end_turn},
    {"Wait until the other servers are healthy", .run = wait_for_peers,
     .applies = has_peers_to_mind},
    {"Take a backup", .run = take_backup, .applies = is_server},
    {.parts = switch_steps},
    {0},
};

bool upgrade_run_steps(struct upgrade *u, const struct step *steps)
{
    bool ok = steps_run(&u->task, steps);

    return files_remove(UNPACKED) && ok;
}

bool upgrade_run(const struct upgrade_options *options)
{
    static const struct step steps[] = {
        {.parts = upgrade_checks}, {.parts = upgrade_changes, .applies = is_needed}, {0}};
    struct host h;
    struct upgrade u = {.task = {&h, .is_dry_run = options->is_dry_run}, .options = *options};

    if (!standing_open(&h, false)) {
        return false;
    }
    relocation_warn();
    return upgrade_run_steps(&u, steps);
}

bool upgrade_resume(struct host *h)
{
    struct upgrade u = {.task.host = h, .id = programs_current(), .previous = h->previous};
    /* It had not switched yet, or was on its way back. */
    bool ok = text_is(u.id, u.previous) ? return_to(h, u.previous, "it was interrupted")
                                        : steps_run(&u.task, switch_steps);

    end_turn(&u.task);
    return ok;
}
