#include "cluster/installed/services/rights.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/services/accounts.h"
#include "cluster/installed/content/backup_settings.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/services/key_copies.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/units.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"

#define OUTPUT_FILES   " audit-log-path log-output log-outputs write-kubeconfig "
#define OUTPUT_FOLDERS " cert-dir cni-conf-dir data-dir history-dir wireguard-key-dir "
#define SOCKETS        " service-account-signing-endpoint udsName "

enum { CONFIG_BYTES_MAX = 1 << 20 };

struct study {
    enum component_id id;
    struct account account;
    struct rights rights;
    yyjson_mut_val *configs; /* files that may name further ones */
};

static bool is_among(const char *word, const char *words)
{
    return strstr(words, textf(" %s ", word)) != NULL;
}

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

static void add_config(struct study *s, const char *path)
{
    struct stat info;

    if (stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_size <= CONFIG_BYTES_MAX) {
        path = textf("%s/%s", files_resolve(files_parent(path)), basename(path));
        if (!json_has(s->configs, path)) {
            json_push(s->configs, path);
        }
    }
}

static void study_input(struct study *s, const char *path)
{
    const char *owned = owned_part(s, path);

    if (owned != NULL) {
        study_way(s, owned, PLAN_READS_ALL);
        return;
    }
    if (!files_exists(path)) {
        return;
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
    add_config(s, path);
}

/* A folder in /run is missing after a boot, until its service has started. If the unit says that it
 * was the server's, that is no reason to make the server root. */
static const char *formerly_owned_part(const struct study *s, const char *folder)
{
    const char *unit = files_exists(folder) ? "" : text_of(files_read(unit_path(s->id)));

    for (; strlen(folder) > 1; folder = files_parent(folder)) {
        if (!files_exists(folder) &&
            strstr(unit, textf("\nReadWritePaths=-%s\n", folder)) != NULL) {
            return folder;
        }
    }
    return NULL;
}

/* Files and sockets come and go, so their folder decides. */
static void study_output(struct study *s, const char *path, const char *folder)
{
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

static const char *path_from(const char *folder, const char *name)
{
    return *name == '/' ? name : textf("%s/%s", folder, name);
}

static void study_manifests(struct study *s, const char *folder)
{
    study_input(s, folder);
    JSON_EACH(name, files_list(folder)) {
        study_input(s, path_from(folder, json_str(name, "")));
    }
}

/* False if the setting is no socket. An abstract one has no permissions. */
static bool study_socket(struct study *s, const char *name, const char *value)
{
    struct kvs_view rest = view_str(value);
    bool is_socket = view_cut_prefix(rest, "unix:", &rest) ||
                     view_cut_prefix(rest, "unixs:", &rest) || is_among(name, SOCKETS);
    const char *path = textf("/%s", text_of(view_trim(rest, "/")));

    if (is_socket && path[1] != '@' && path[1] != '\0') {
        study_output(s, path, files_parent(path));
    }
    return is_socket;
}

/* Each format has its own fields for files, so any value that is a file's name counts. */
static void study_config(struct study *s, const char *config)
{
    yyjson_mut_val *pending = jsonf("[]");
    yyjson_mut_val *next = json_from_yaml(files_read(config), NULL);

    for (; next != NULL; next = yyjson_mut_arr_remove_first(pending)) {
        JSON_EACH_KEY(key, next) {
            yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
            const char *path = path_from(files_parent(config), json_str(value, ""));

            if (yyjson_mut_is_arr(value)) {
                json_extend(pending, value);
            } else if (yyjson_mut_is_obj(value)) {
                (void)yyjson_mut_arr_append(pending, yyjson_mut_val_mut_copy(json_doc(), value));
            } else if (text_is(json_str(key, ""), "staticManifestsDir") &&
                       *json_str(value, "") == '/') {
                study_manifests(s, path);
            } else if (!study_socket(s, json_str(key, ""), json_str(value, "")) &&
                       !files_is_dir(path)) {
                study_input(s, path);
            }
        }
    }
}

/* A server's working directory is "/". */
static void study_item(struct study *s, const char *flag, const char *value)
{
    const char *path = path_from("", value);

    if (*value == '\0' || study_socket(s, flag, value)) {
        return;
    }
    if (is_among(flag, OUTPUT_FILES)) {
        if (!is_among(value, " - default stdout stderr systemd/journal ")) {
            study_output(s, path, files_parent(path));
        }
    } else if (is_among(flag, OUTPUT_FOLDERS)) {
        study_output(s, path, path);
    } else if (text_is(flag, "cni-bin-dir")) {
        study_way(s, textf("%s/keelson-cni", path), PLAN_ROOT);
    } else if (key_copies_cover(path)) {
        /* Of our own files, only the one for encryption can name a file of the user's. */
        if (strstr(flag, "config") != NULL &&
            !(files_is_within(path, HOST_GENERATED) && view_ends_with(view_str(path), ".conf"))) {
            add_config(s, path);
        }
    } else if (text_is(flag, "create-manifests")) {
        study_manifests(s, path);
    } else if (!files_is_dir(path)) {
        study_input(s, path);
    }
}

/* Lists have such forms as "CERT,KEY:NAME" and "jwt,pub-key=FILE". */
static void study_flag(struct study *s, const char *flag, const char *value)
{
    bool has_pairs = is_among(flag, " auth-token tls-sni-cert-key ");

    if (!has_pairs && !view_starts_with(view_str(flag), "log-output") &&
        !view_ends_with(view_str(flag), "-urls") && !text_is(flag, "service-account-key-file")) {
        study_item(s, flag, value);
        return;
    }
    while (*value != '\0') {
        size_t len = strcspn(value, has_pairs ? ",:=" : ",");

        study_item(s, flag, text_of(view_make(value, len)));
        value += len + (value[len] != '\0');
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
         !files_is_within(path_from(HOST_STORE, target), HOST_STORE))) {
        json_push(folders, files_resolve(path_from(HOST_STORE, target)));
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
    struct study s = {.id = process->id, .configs = jsonf("[]")};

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
    JSON_EACH(item, process->args) {
        const char *flag = json_str(item, "") + strlen("--");
        const char *value = strchr(flag, '=');

        if (value != NULL) {
            study_flag(&s, text_of(view_between(flag, value)), value + 1);
        }
    }
    for (size_t i = 0; i < yyjson_mut_arr_size(s.configs); i++) {
        study_config(&s, json_str(yyjson_mut_arr_get(s.configs, i), ""));
    }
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
    bool hides = strstr(text_of(files_read(unit_path(id))), "\nInaccessiblePaths=") != NULL;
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
