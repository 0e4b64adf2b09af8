#include "cluster/installed/services/grants.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/key_copies.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define CNI_STATE     "/var/lib/cni"
#define CNI_RECORDS   CNI_STATE "/networks" /* kube-proxy restores host ports from them */
#define IPTABLES_LOCK "/run/xtables.lock"

static bool changed(int result, const char *path)
{
    return result == 0 || fail("cannot change the owner or mode of %s: %s", path, strerror(errno));
}

static bool change_mode(const char *path, mode_t added, mode_t removed)
{
    struct stat info;
    mode_t mode;

    if (stat(path, &info) != 0) {
        return true;
    }
    mode = (info.st_mode | added) & ~removed;
    return mode == info.st_mode || changed(chmod(path, mode & ALLPERMS), path);
}

/* What the folder's mode has protected so far stays closed. */
static bool open_passage(const char *folder)
{
    struct stat info;
    bool ok = true;

    if (stat(folder, &info) != 0 || (info.st_mode & S_IXOTH) != 0) {
        return true;
    }
    JSON_EACH(name, files_list(folder)) {
        const char *path = textf("%s/%s", folder, json_str(name, ""));

        ok = ok && (*files_link_target(path) != '\0' || change_mode(path, 0, S_IRWXO));
    }
    return ok && change_mode(folder, S_IXOTH, 0);
}

/* They were copied with the administrator's umask, perhaps by an earlier release. */
static bool open_programs(void)
{
    bool ok = change_mode(HOST_PROGRAMS, S_IXOTH, 0);

    JSON_EACH(name, files_tree(HOST_CURRENT)) {
        const char *path = textf(HOST_CURRENT "/%s", json_str(name, ""));

        for (; ok && !text_is(path, HOST_PROGRAMS); path = files_parent(path)) {
            ok = change_mode(path, access(path, X_OK) == 0 ? S_IROTH | S_IXOTH : S_IROTH, 0);
        }
    }
    return ok;
}

/* fts notices a folder that is swapped for a link. Links keep their owner: see rights.c. */
static bool give_tree(const char *folder, struct account to, bool with_top)
{
    FTS *walk = fts_open((char *const *)ARGS(folder), FTS_PHYSICAL | FTS_COMFOLLOW, NULL);
    bool ok = walk != NULL && (!with_top || changed(chown(folder, to.uid, to.gid), folder));

    for (FTSENT *e; ok && (e = fts_read(walk)) != NULL;) {
        if (text_is(e->fts_path, SUPERVISED_LOGS) || text_is(e->fts_name, "lost+found")) {
            (void)fts_set(walk, e, FTS_SKIP);
        } else if ((e->fts_info == FTS_D || e->fts_info == FTS_F) && e->fts_level > 0 &&
                   e->fts_statp->st_uid != to.uid) {
            ok = changed(lchown(e->fts_accpath, to.uid, to.gid), e->fts_path);
        }
    }
    return walk != NULL ? fts_close(walk) == 0 && ok : changed(-1, folder);
}

static bool share_with_group(const char *path, struct account with, mode_t mode)
{
    struct stat info;

    return ((stat(path, &info) == 0 && info.st_gid == with.gid) ||
            changed(chown(path, (uid_t)-1, with.gid), path)) &&
           change_mode(path, mode, 0);
}

/* A service mesh replaces our file with one of root's, to which it has added itself. */
static bool give_network(const char *folder, struct account to)
{
    const char *file = textf("%s" HOST_CNI_FILE, folder);
    struct stat info;

    return files_make_dir(folder, 0755) && share_with_group(folder, to, S_IRWXG) &&
           (lstat(file, &info) != 0 || info.st_uid == to.uid || info.st_nlink > 1 ||
            changed(lchown(file, to.uid, to.gid), file)) &&
           files_make_dir(CNI_STATE, 0711) && change_mode(CNI_STATE, S_IXOTH, 0) &&
           files_make_dir(CNI_RECORDS, 0755) && change_mode(CNI_RECORDS, S_IXOTH, 0);
}

/* The sticky bit keeps the supervisor's logs from the API server. */
static bool give_logs(struct account to)
{
    return files_make_dir(system_has_systemd() ? HOST_LOGS : SUPERVISED_LOGS, 0700) &&
           share_with_group(HOST_LOGS, to, S_ISVTX | S_IRWXG) && give_tree(HOST_LOGS, to, false);
}

/* Only the legacy iptables takes this lock, for which it has to read the file. */
static bool share_iptables_lock(struct account with)
{
    const char *version = "";
    int fd;

    if (!run_quietly(ARGS("iptables", "--version"), &version) ||
        strstr(version, "nf_tables") != NULL) {
        return true;
    }
    fd = open(IPTABLES_LOCK, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    return changed(fd < 0 ? -1 : close(fd), IPTABLES_LOCK) &&
           share_with_group(IPTABLES_LOCK, with, S_IRGRP);
}

static bool grant(const struct plan_process *process, bool is_starting)
{
    const struct rights rights = rights_of(process);
    struct account to;
    bool ok = true;

    if (rights.unit.level >= PLAN_ROOT) {
        return true;
    }
    to = account_of(process->id);
    if (rights.unit.level == PLAN_READS_ALL) { /* its unit can hide only what exists */
        ok = files_make_dir(HOST_BACKUPS, 0700) && files_make_dir(HOST_KUBELET, 0750);
    }
    JSON_EACH(item, rights.folders) {
        const char *folder = json_str(item, "");

        if (text_is(folder, plan_cni_conf(true)) || text_is(folder, plan_cni_conf(false))) {
            ok = ok && give_network(folder, to);
        } else if (is_starting && text_is(folder, HOST_LOGS)) {
            ok = ok && give_logs(to);
        } else if (is_starting) {
            ok = ok && files_make_dir(folder, 0700) && give_tree(folder, to, true);
        }
    }
    return ok && key_copies_write(process, is_starting) &&
           (!is_starting || process->id != COMPONENT_PROXY || share_iptables_lock(to));
}

/* A folder that we create for the audit log is the API server's, so that it need not be root. */
static bool make_audit_folder(const struct host *h)
{
    const char *log = user_flags_get(host_flags(h), COMPONENT_APISERVER, "audit-log-path");
    const char *folder = log != NULL && *log == '/' ? files_parent(log) : "/";
    const struct account to = account_of(COMPONENT_APISERVER);
    mode_t mask;
    bool ok;

    if (files_exists(folder) || to.uid == 0 || !disks_check_path(folder)) {
        return true;
    }
    mask = umask(S_IWGRP | S_IWOTH);
    ok = files_make_dir(files_parent(folder), 0755) && files_make_dir(folder, 0700);
    (void)umask(mask);
    return ok && changed(chown(folder, to.uid, to.gid), folder);
}

bool grants_write(const struct host *h)
{
    const struct plan_settings settings = host_plan_settings(h);
    const struct plan plan = plan_make(&settings);
    bool ok =
        (plan_find(&plan, COMPONENT_CONTAINERD) == NULL || files_make_dir(HOST_CONTAINERD, 0700)) &&
        open_passage(HOST_DATA) && open_passage(HOST_GENERATED) && open_passage(HOST_CNI) &&
        open_passage(HOST_CNI "/bin") && open_programs();

    /* The API server opens this folder when it starts. What is in it is no secret. */
    ok = ok && change_mode(HOST_DOWNLOADS, S_IROTH | S_IXOTH, 0) &&
         (!h->is_server || make_audit_folder(h));
    for (size_t i = 0; ok && i < plan.n_processes; i++) {
        ok = grant(&plan.processes[i], false);
    }
    return ok;
}

bool grants_before_start(const char *component)
{
    struct plan_settings settings;
    struct plan plan;
    struct host h;

    if (!host_load(&h)) {
        return false;
    }
    settings = host_plan_settings(&h);
    plan = plan_make(&settings);
    for (size_t i = 0; i < plan.n_processes; i++) {
        if (text_is(components[plan.processes[i].id].name, component)) {
            return grant(&plan.processes[i], true);
        }
    }
    return true;
}

static void withdraw(const char *path, enum component_id id)
{
    gid_t group = account_of(id).gid;
    struct stat info;

    if (group != 0 && stat(path, &info) == 0 && info.st_gid == group) {
        (void)(changed(chown(path, 0, 0), path) && change_mode(path, 0, S_ISVTX | S_IWGRP));
    }
}

void grants_withdraw(void)
{
    withdraw(HOST_STORE, COMPONENT_STORE);
    withdraw(HOST_LOGS, COMPONENT_APISERVER);
    withdraw(HOST_HISTORY, COMPONENT_APISERVER);
    withdraw(USUAL_CNI_CONF, COMPONENT_PROXY);
    withdraw(IPTABLES_LOCK, COMPONENT_PROXY);
}
