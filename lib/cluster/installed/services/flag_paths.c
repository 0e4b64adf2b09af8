#include "cluster/installed/services/flag_paths.h"

#include <sys/stat.h>

#include "cluster/installed/services/key_copies.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

#define OUTPUT_FILES   " audit-log-path log-output log-outputs write-kubeconfig "
#define OUTPUT_FOLDERS " cert-dir cni-conf-dir data-dir history-dir wireguard-key-dir "
#define SOCKETS        " service-account-signing-endpoint udsName "

enum { CONFIG_BYTES_MAX = 1 << 20 };

static bool is_among(const char *word, const char *words)
{
    return strstr(words, textf(" %s ", word)) != NULL;
}

static void add_config(struct flag_paths *p, const char *path)
{
    struct stat info;

    if (stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_size <= CONFIG_BYTES_MAX) {
        path = textf("%s/%s", files_resolve(files_parent(path)), basename(path));
        if (!json_has(p->configs, path)) {
            json_push(p->configs, path);
        }
    }
}

static void visit_input(struct flag_paths *p, const char *path)
{
    if (p->input(p, path)) {
        add_config(p, path);
    }
}

static void visit_manifests(struct flag_paths *p, const char *folder)
{
    visit_input(p, folder);
    JSON_EACH(name, files_list(folder)) {
        visit_input(p, files_join(folder, json_str(name, "")));
    }
}

/* False if the setting is no socket. An abstract one has no permissions. */
static bool visit_socket(struct flag_paths *p, const char *name, const char *value)
{
    struct kvs_view rest = view_str(value);
    bool is_socket = view_cut_prefix(rest, "unix:", &rest) ||
                     view_cut_prefix(rest, "unixs:", &rest) || is_among(name, SOCKETS);
    const char *path = textf("/%s", text_of(view_trim(rest, "/")));

    if (is_socket && path[1] != '@' && path[1] != '\0') {
        p->output(p, path, files_parent(path));
    }
    return is_socket;
}

/* Each format has its own fields for files, so any value that is a file's name counts. */
static void visit_config(struct flag_paths *p, const char *config)
{
    yyjson_mut_val *pending = jsonf("[]");
    yyjson_mut_val *next = json_from_yaml(files_read(config), NULL);

    for (; next != NULL; next = yyjson_mut_arr_remove_first(pending)) {
        JSON_EACH_KEY(key, next) {
            yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
            const char *path = files_join(files_parent(config), json_str(value, ""));

            if (yyjson_mut_is_arr(value)) {
                json_extend(pending, value);
            } else if (yyjson_mut_is_obj(value)) {
                (void)yyjson_mut_arr_append(pending, json_copy(value));
            } else if (text_is(json_str(key, ""), "staticManifestsDir") &&
                       *json_str(value, "") == '/') {
                visit_manifests(p, path);
            } else if (!visit_socket(p, json_str(key, ""), json_str(value, "")) &&
                       !files_is_dir(path)) {
                visit_input(p, path);
            }
        }
    }
}

/* A server's working directory is "/". */
static void visit_item(struct flag_paths *p, const char *flag, const char *value)
{
    const char *path = files_join("", value);

    if (*value == '\0' || visit_socket(p, flag, value)) {
        return;
    }
    if (is_among(flag, OUTPUT_FILES)) {
        if (!is_among(value, " - default stdout stderr systemd/journal ")) {
            p->output(p, path, files_parent(path));
        }
    } else if (is_among(flag, OUTPUT_FOLDERS)) {
        p->output(p, path, path);
    } else if (key_copies_cover(path)) {
        /* Of our own files, only the one for encryption can name a file of the user's. */
        if (strstr(flag, "config") != NULL &&
            !(files_is_within(path, HOST_GENERATED) && view_ends_with(view_str(path), ".conf"))) {
            add_config(p, path);
        }
    } else if (text_is(flag, "create-manifests")) {
        visit_manifests(p, path);
    } else if (!files_is_dir(path)) {
        visit_input(p, path);
    }
}

/* Lists have such forms as "CERT,KEY:NAME" and "jwt,pub-key=FILE". */
static void visit_flag(struct flag_paths *p, const char *flag, const char *value)
{
    bool has_pairs = is_among(flag, " auth-token tls-sni-cert-key ");

    if (!has_pairs && !view_starts_with(view_str(flag), "log-output") &&
        !view_ends_with(view_str(flag), "-urls") && !text_is(flag, "service-account-key-file")) {
        visit_item(p, flag, value);
        return;
    }
    while (*value != '\0') {
        size_t len = strcspn(value, has_pairs ? ",:=" : ",");

        visit_item(p, flag, text_of(view_make(value, len)));
        value += len + (value[len] != '\0');
    }
}

void flag_paths_visit(struct flag_paths *paths, yyjson_mut_val *args)
{
    paths->configs = jsonf("[]");
    JSON_EACH(item, args) {
        const char *flag = json_str(item, "") + strlen("--");
        const char *value = strchr(flag, '=');

        if (value != NULL) {
            visit_flag(paths, text_of(view_between(flag, value)), value + 1);
        }
    }
    for (size_t i = 0; i < yyjson_mut_arr_size(paths->configs); i++) {
        visit_config(paths, json_str(yyjson_mut_arr_get(paths->configs, i), ""));
    }
}

const char *flag_paths_value(yyjson_mut_val *args, const char *flag)
{
    struct kvs_view value = view_str("");

    JSON_EACH(item, args) {
        (void)view_cut_prefix(kube_json_str(item), textf("--%s=", flag), &value);
    }
    return text_of(value);
}
