#include "cluster/installed/services/rights.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/flag_paths.h"
#include "cluster/installed/services/key_copies.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"

struct study {
    struct flag_paths paths;
    enum component_id id;
    struct account account;
    struct rights rights;
};

static bool is_within_any(const char *path, yyjson_mut_val *folders)
{
    JSON_EACH(folder, folders) {
        if (files_is_within(path, json_str(folder, ""))) {
            return true;
        }
    }
    return false;
}

static void need(struct study *s, enum plan_level level, const char *cause, const char *remedy)
{
    /* Its folders are among those that would be hidden. */
    level = s->id == COMPONENT_PROXY ? PLAN_ROOT : level;
    if (level > s->rights.unit.level) {
        s->rights.unit.level = level;
        s->rights.cause = cause;
        s->rights.remedy = remedy;
    }
}

/* `wanted` has bits of S_IRWXO. A missing file is for the server to report. */
static bool permits(const struct study *s, const char *path, mode_t wanted)
{
    struct stat info;

    return stat(path, &info) != 0 || info.st_uid == s->account.uid ||
           (info.st_mode >> (info.st_gid == s->account.gid ? 3 : 0) & wanted) == wanted;
}

/* The topmost part of the path that belongs to the server; NULL if none does. */
static const char *owned_part(const struct study *s, const char *path)
{
    const char *owned = NULL;
    struct stat info;

    for (; strlen(path) > 1; path = files_parent(path)) {
        owned = stat(path, &info) == 0 && info.st_uid == s->account.uid ? path : owned;
    }
    return owned;
}

static void study_way(struct study *s, const char *path, enum plan_level otherwise)
{
    for (; strlen(path) > 1; path = files_parent(path)) {
        const char *at = files_parent(files_resolve(path));

        for (at = permits(s, files_parent(path), S_IXOTH) ? at : files_parent(path); strlen(at) > 1;
             at = files_parent(at)) {
            if (!permits(s, at, S_IXOTH)) {
                need(s, otherwise, textf("its user cannot enter %s", at),
                     textf("chmod o+x %s; keelson sync", shell_word(at)));
            }
        }
    }
}

static bool study_input(struct flag_paths *paths, const char *path)
{
    struct study *s = container_of(paths, struct study, paths);
    const char *owned = owned_part(s, path);

    if (owned != NULL) {
        study_way(s, owned, PLAN_READS_ALL);
        return false;
    }
    if (!files_exists(path)) {
        return false;
    }
    JSON_EACH(hidden, s->rights.unit.hidden) {
        if (files_is_within(files_resolve(path), files_resolve(json_str(hidden, "")))) {
            need(s, PLAN_ROOT, textf("it reads %s, which is private to root", path),
                 "name a copy in another folder");
        }
    }
    study_way(s, path, PLAN_READS_ALL);
    if (!permits(s, path, files_is_dir(path) ? S_IROTH | S_IXOTH : S_IROTH)) {
        need(s, PLAN_READS_ALL, textf("its user cannot read %s", path),
             textf("chgrp %u %s; chmod g+rX %s; keelson sync", s->account.gid, shell_word(path),
                   shell_word(path)));
    }
    return true;
}

/* A folder in /run is missing after a boot, until its service has started. If the unit says that it
 * was the server's, that is no reason to make the server root. */
static const char *formerly_owned_part(const struct study *s, const char *folder)
{
    const char *unit = files_exists(folder) ? "" : text_of(files_read(system_unit_path(s->id)));

    for (; strlen(folder) > 1; folder = files_parent(folder)) {
        if (!files_exists(folder) &&
            strstr(unit, textf("\nReadWritePaths=-%s\n", folder)) != NULL) {
            return folder;
        }
    }
    return NULL;
}

/* Files and sockets come and go, so their folder decides. */
static void study_output(struct flag_paths *paths, const char *path, const char *folder)
{
    struct study *s = container_of(paths, struct study, paths);
    const char *owned = owned_part(s, folder);

    if (is_within_any(folder, s->rights.folders) || files_is_within(path, "/dev/fd") ||
        text_is(folder, "/dev")) {
        return;
    }
    owned = owned != NULL ? owned : formerly_owned_part(s, folder);
    if (owned == NULL) {
        need(s, PLAN_ROOT, textf("it writes to %s", path),
             textf("keep that in a folder of its own, give both to the user %u, and run keelson "
                   "sync",
                   s->account.uid));
    } else {
        study_way(s, owned, PLAN_ROOT);
        json_push(s->rights.unit.writable, owned);
    }
}

/* Operators move parts of the store to other disks. The store could make such a link too. */
static void add_linked_part(yyjson_mut_val *folders, const char *path)
{
    int fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    char target[PATH_MAX] = "";
    struct stat info;

    if (fd < 0) {
        return;
    }
    if (fstat(fd, &info) == 0 && info.st_uid == 0 &&
        readlinkat(fd, "", target, sizeof target - 1) > 0 &&
        (view_starts_with(view_str(target), "../") ||
         !files_is_within(files_join(HOST_STORE, target), HOST_STORE))) {
        json_push(folders, files_resolve(files_join(HOST_STORE, target)));
    }
    (void)close(fd);
}

static yyjson_mut_val *own_folders(const struct plan_process *process)
{
    static const char *const of_proxy[] = {"--cni-conf-dir=" USUAL_CNI_CONF,
                                           "--cni-conf-dir=" HOST_CNI "/net.d",
                                           "--wireguard-key-dir=" HOST_GENERATED "/wireguard"};
    yyjson_mut_val *folders = jsonf("[]");

    if (process->id == COMPONENT_STORE) {
        json_push(folders, HOST_STORE);
        add_linked_part(folders, HOST_STORE "/store");
        add_linked_part(folders, HOST_STORE "/wal");
        add_linked_part(folders, HOST_STORE "/member");
    } else if (process->id == COMPONENT_APISERVER) {
        json_push(folders, HOST_LOGS);
        json_push(folders, HOST_HISTORY);
    }
    for (size_t i = 0; i < ARRAY_LEN(of_proxy); i++) {
        if (json_has(process->args, of_proxy[i])) {
            json_push(folders, strchr(of_proxy[i], '/'));
        }
    }
    return folders;
}

static yyjson_mut_val *secrets_of_others(enum component_id own)
{
    yyjson_mut_val *paths =
        jsonf("[\"" HOST_PKI "\",\"" HOST_GENERATED "\",\"" HOST_BACKUPS "\",\"" HOST_KUBELET
              "\",\"" HOST_ADMIN "\",\"" BACKUP_CREDENTIALS "\"]");

    if (own != COMPONENT_STORE) {
        json_push(paths, HOST_STORE);
    }
    if (own != COMPONENT_APISERVER) {
        json_push(paths, HOST_HISTORY);
    }
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (id != own && component_has_account(id)) {
            json_push(paths, key_copies_folder(id));
        }
    }
    return paths;
}

struct rights rights_of(const struct plan_process *process)
{
    struct study s = {{.input = study_input, .output = study_output}, .id = process->id};
    const char *plugins = flag_paths_value(process->args, "cni-bin-dir");

    if (!component_has_account(s.id)) {
        return (struct rights){.unit.level = PLAN_UNLIMITED};
    }
    s.account = account_of(s.id);
    s.rights.folders = own_folders(process);
    s.rights.unit = (struct plan_rights){PLAN_OWN_FILES, jsonf("[]"), secrets_of_others(s.id)};
    json_extend(s.rights.unit.writable, s.rights.folders);
    if (s.account.uid == 0) {
        need(&s, PLAN_ROOT, "its user is not in /etc/passwd",
             textf("useradd --system --user-group %s; keelson sync", components[s.id].unit));
        return s.rights;
    }
    study_way(&s, host_program(components[s.id].program), PLAN_ROOT);
    JSON_EACH(folder, s.rights.folders) {
        study_way(&s, json_str(folder, ""), PLAN_ROOT);
    }
    if (*plugins != '\0') {
        study_way(&s, textf("%s/keelson-cni", files_join("", plugins)), PLAN_ROOT);
    }
    flag_paths_visit(&s.paths, process->args);
    return s.rights;
}

static const char *level_text(enum plan_level level)
{
    return level == PLAN_ROOT ? "runs as root" : "may read other users' files";
}

const char *rights_obstacle(enum component_id id, const struct rights *rights)
{
    return rights->cause == NULL
               ? NULL
               : textf("The %s %s, because %s. To end that: %s", components[id].description,
                       level_text(rights->unit.level), rights->cause, rights->remedy);
}

const char *rights_exposed(enum component_id id)
{
    bool hides = strstr(text_of(files_read(system_unit_path(id))), "\nInaccessiblePaths=") != NULL;
    pid_t pid = hides ? manager_pid(id) : 0;

    JSON_EACH(item, pid != 0 ? secrets_of_others(id) : NULL) {
        const char *path = json_str(item, "");
        struct stat ours;
        struct stat seen;

        if (stat(path, &ours) == 0 &&
            stat(textf("/proc/%ld/root%s", (long)pid, files_resolve(path)), &seen) == 0 &&
            ours.st_dev == seen.st_dev && ours.st_ino == seen.st_ino) {
            return path;
        }
    }
    return NULL;
}

/* `otherwise` if it is not running. */
static enum plan_level running_level(enum component_id id, enum plan_level otherwise)
{
    const char *status = text_of(files_read(textf("/proc/%ld/status", (long)manager_pid(id))));
    const char *capabilities = strstr(status, "\nCapPrm:");

    if (capabilities == NULL) {
        return otherwise;
    }
    if (strstr(status, "\nUid:\t0\t") != NULL) {
        return PLAN_ROOT;
    }
    return (strtoull(capabilities + strlen("\nCapPrm:"), NULL, 16) >> CAP_DAC_READ_SEARCH & 1) != 0
               ? PLAN_READS_ALL
               : PLAN_OWN_FILES;
}

static const char *explain(const struct plan_process *process, yyjson_mut_val *findings)
{
    const struct rights rights = rights_of(process);
    const char *name = components[process->id].description;
    enum plan_level level = running_level(process->id, rights.unit.level);
    const char *exposed = level == PLAN_READS_ALL ? rights_exposed(process->id) : NULL;

    if (level < rights.unit.level) {
        const struct finding lack = {
            .id = "rights-missing",
            .cause = textf("The %s lacks rights that it needs, because %s.", name, rights.cause),
            .fix = textf("To end that: %s", rights.remedy)};

        if (findings == NULL) {
            return textf("%s %s", lack.cause, lack.fix);
        }
        finding_add(findings, lack);
        return NULL;
    }
    if (level > rights.unit.level) {
        return textf("The %s still %s, which it no longer needs. To end that: keelson sync", name,
                     level_text(level));
    }
    if (exposed != NULL) {
        return textf(
            "The %s can read %s, which is newer than its process. To end that: keelson sync", name,
            exposed);
    }
    return rights_obstacle(process->id, &rights);
}

void rights_explain(const struct host *h, yyjson_mut_val *notes, yyjson_mut_val *findings)
{
    const struct plan_settings settings = host_plan_settings(h);
    const struct plan plan = plan_make(&settings);

    for (size_t i = 0; i < plan.n_processes; i++) {
        const struct plan_process *process = &plan.processes[i];
        const char *note = component_has_account(process->id) ? explain(process, findings) : NULL;

        if (note != NULL) {
            json_push(notes, note);
        }
    }
}
