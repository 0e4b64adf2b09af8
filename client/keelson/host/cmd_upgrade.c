/* keelson upgrade: replaces the programs of this machine, and goes back if they are not healthy. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/machine/signature.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/content/images.h"
#include "cmd.h"

#define UNPACKED HOST_PROGRAMS "/unpacked"
#define VERIFIED HOST_PROGRAMS "/verified"
#define SUMS     "share/doc/keelson/SHA256SUMS"

enum { TURN_MS = 600000, PEERS_MS = 30000, STABLE_MS = 5000 };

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
              (key == NULL || signature_copy_verified(archive, key, VERIFIED)) &&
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

static const char *stage(const char *source, const char *key)
{
    const char *prefix = find_prefix(source, key);
    bool ok = prefix != NULL &&
              (files_exists(textf("%s/bin/keelson", prefix)) ||
               fail("%s is not an unpacked archive of Keelson", prefix)) &&
              programs_check(prefix) && (source == NULL || is_intact(prefix));
    const char *id = ok ? programs_stage(prefix) : NULL;

    ok = id != NULL && (key == NULL || programs_equal(prefix, id));
    if (!files_remove(UNPACKED) || !ok ||
        !run_checked(ARGS(textf(HOST_PROGRAMS "/%s/bin/keelson", id), "version"))) {
        return NULL;
    }
    if (key != NULL) {
        (void)printf("Verified %s with the key %s.\n", source, key);
    }
    return id;
}

/* Each version writes its own units and knows its own health checks. */
static bool activate(const char *id)
{
    return programs_switch(id) && run_checked(ARGS(host_program("keelson"), "sync", "--start"));
}

static const char *process_ids(const struct host *h)
{
    const char *ids = "";

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            ids = textf("%s %d", ids, (int)manager_pid(id));
        }
    }
    return ids;
}

/* A program may pass its first health check and crash soon after. */
static bool stays_up(const struct host *h)
{
    struct deadline deadline = deadline_in(STABLE_MS);
    const char *before = process_ids(h);

    while (deadline_pause(&deadline)) {
    }
    return text_is(before, process_ids(h)) ||
           fail("a component of the new version exited; see %s", manager_log_command(MANAGER_ALL));
}

static bool peers_are_healthy(const struct host *h)
{
    struct deadline deadline = deadline_in(PEERS_MS);

    JSON_EACH_KEY(key, kube_json_get(h->cluster, "servers")) {
        const char *name = yyjson_mut_get_str(key);

        while (!members_is_healthy(h, name)) {
            if (!deadline_pause(&deadline)) {
                return fail("the store on %s is not healthy, so restarting this one could stop the "
                            "cluster",
                            name);
            }
        }
    }
    return true;
}

static bool prepare(const struct host *h, struct api *api, bool force)
{
    const char *reason = "";
    const char *backup;
    bool ok = (force || services_wait(h)) &&
              (lock_take(api, h->name, "upgrade", force ? 0 : TURN_MS, &reason) ||
               fail("cannot take the cluster's upgrade lock: %s", reason)) &&
              (force || !h->is_server || peers_are_healthy(h));

    if (h->is_server && (ok || force)) {
        backup = backup_write_kind(h, "upgrade", true);
        ok = backup != NULL && printf("Wrote the backup %s.\n", backup) > 0;
    }
    return ok || force || fail("nothing was changed; keelson upgrade --force continues anyway");
}

/* The new version may have changed the state, so it is read again. */
static bool set_previous(struct host *h, const char *id)
{
    if (!host_load(h)) {
        return false;
    }
    json_set(h->machine, "previous", id == NULL ? NULL : jsonf("%s", text_quoted(id)));
    return host_save(h);
}

static bool replace(struct host *h, const char *id, const char *previous)
{
    (void)signal(SIGHUP, SIG_IGN); /* a lost terminal must not prevent the way back */
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    if (!set_previous(h, previous)) {
        return false;
    }
    if (activate(id) && stays_up(h)) {
        programs_prune(previous);
        (void)printf("Upgraded %s. To go back: keelson upgrade " HOST_PROGRAMS "/%s\n", h->name,
                     previous);
        return set_previous(h, NULL);
    }
    if (!activate(previous)) {
        return fail("the upgrade failed, and the previous version is not healthy either; see "
                    "keelson status. If the store's format has changed, restore the backup");
    }
    (void)set_previous(h, NULL);
    return fail("the new version is not healthy; %s runs the previous version again", h->name);
}

static void warn_of_rights(const struct host *h)
{
    yyjson_mut_val *notes = jsonf("[]");

    rights_explain(h, notes, NULL);
    JSON_EACH(note, notes) {
        (void)fail("warning: %s", json_str(note, ""));
    }
}

bool cmd_upgrade(const char *source, const char *public_key, bool force)
{
    const char *previous;
    const char *id;
    struct api *api;
    struct host h;
    bool ok;

    if (!host_begin(&h, false)) {
        return false;
    }
    relocation_warn();
    id = stage(source, public_key);
    if (id == NULL) {
        return false;
    }
    previous = json_str(h.machine, "previous"); /* of an upgrade that was interrupted */
    if (*previous == '\0' && text_is(id, programs_current())) {
        return printf("%s runs this version already.\n", h.name) > 0;
    }
    api = sync_open_api(&h);
    ok = api != NULL && prepare(&h, api, force || *previous != '\0') &&
         replace(&h, id, *previous != '\0' ? previous : programs_current());
    if (ok) {
        warn_of_rights(&h);
    }
    if (api != NULL) {
        lock_release(api, h.name, "upgrade");
    }
    api_close(api);
    return ok;
}
