#include "cluster/local/kubeconfig.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "cluster/script/files.h"
#include "kube/access/pki/pki.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/lists.h"
#include "kube/object/json/ring.h"

enum { FILE_BYTES_MAX = 4 << 20 };

void kubeconfig_context(const struct cluster *c, char ret_name[CONTEXT_MAX])
{
    const char *home = getenv("HOME");
    size_t home_len = home == NULL ? 0 : strlen(home);
    const char *folder = strrchr(c->dir, '/') + 1;
    unsigned hash = 2166136261U; /* FNV-1a: folders of the same name are told apart */
    char *at;

    (void)snprintf(ret_name, CONTEXT_MAX, "keelson");
    if (home_len > 0 && strncmp(c->dir, home, home_len) == 0 &&
        strcmp(c->dir + home_len, "/.keelson") == 0) {
        return;
    }
    for (const char *from = c->dir; *from != '\0'; from++) {
        hash = (hash ^ (unsigned char)*from) * 16777619U;
    }
    folder += *folder == '.' ? 1 : 0;
    (void)snprintf(ret_name, CONTEXT_MAX, "keelson-%.40s-%04x", folder, hash & 0xffff);
    for (at = ret_name; *at != '\0'; at++) {
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", *at) ==
            NULL) {
            *at = '-';
        }
    }
}

/* --- trees ------------------------------------------------------------------------------------ */

/* {name: NAME, WHAT: value} in a list, in place of what has that name. */
static void config_put(struct kube_edit *e,
                       yyjson_mut_val *root,
                       const char *lists,
                       const char *name,
                       const char *what,
                       yyjson_mut_val *value)
{
    yyjson_mut_val *list = edit_list(e, root, lists);
    yyjson_mut_val *entry = kube_json_list_find(list, "name", view_str(name));

    if (entry == NULL) {
        entry = yyjson_mut_obj(e->doc);
        edit_text(e, entry, "name", view_str(name));
        edit_push(e, list, entry);
    }
    edit_copy(e, entry, what, value);
}

/* Copies the current context of `from` into `root`, under a name for all three parts of it. */
static void
config_add(struct kube_edit *e, yyjson_mut_val *root, const char *name, yyjson_mut_val *from)
{
    yyjson_mut_val *context =
        kube_json_get(kube_json_list_find(kube_json_get(from, "contexts"), "name",
                                          kube_json_get_str(from, "current-context")),
                      "context");
    yyjson_mut_val *cluster =
        kube_json_get(kube_json_list_find(kube_json_get(from, "clusters"), "name",
                                          kube_json_get_str(context, "cluster")),
                      "cluster");
    yyjson_mut_val *user = kube_json_get(kube_json_list_find(kube_json_get(from, "users"), "name",
                                                             kube_json_get_str(context, "user")),
                                         "user");
    yyjson_mut_val *fresh = yyjson_mut_obj(e->doc);

    edit_text(e, fresh, "cluster", view_str(name));
    edit_text(e, fresh, "user", view_str(name));
    edit_default_text(e, root, "apiVersion", "v1");
    edit_default_text(e, root, "kind", "Config");
    config_put(e, root, "clusters", name, "cluster", cluster);
    config_put(e, root, "users", name, "user", user);
    config_put(e, root, "contexts", name, "context", fresh);
    edit_text(e, root, "current-context", view_str(name));
}

/* Removes the entries of that name, if their cluster is the one of `from`. */
static bool
config_drop(struct kube_edit *e, yyjson_mut_val *root, const char *name, yyjson_mut_val *from)
{
    static const char *const lists[] = {"clusters", "users", "contexts"};
    const struct kvs_view view = view_str(name);
    yyjson_mut_val *ours = kube_json_list_find(kube_json_get(from, "clusters"), "name", view);
    yyjson_mut_val *entry;

    if (ours == NULL || !kube_json_equal(ours, kube_json_list_find(kube_json_get(root, "clusters"),
                                                                   "name", view))) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(root, lists[i]));

        while ((entry = yyjson_mut_arr_iter_next(&iter)) != NULL) {
            if (view_equal(kube_json_get_str(entry, "name"), view)) {
                ring_remove_item(&iter);
            }
        }
    }
    if (view_equal(kube_json_get_str(root, "current-context"), view)) {
        edit_text(e, root, "current-context", view_str(""));
    }
    return true;
}

/* --- files ------------------------------------------------------------------------------------ */

/* An empty object if `may_miss` and there is no file. NULL after an error. */
static yyjson_mut_val *config_read(const char *file, bool may_miss, struct kvs_error *error)
{
    yyjson_mut_val *root;
    BUF(text);

    if ((!may_miss || access(file, F_OK) == 0) &&
        text_file_read(file, FILE_BYTES_MAX, &text, error) != 0) {
        return NULL;
    }
    root = json_from_yaml(text_take(&text), error);
    if (root == NULL) {
        (void)error_set(error, KVS_E_MALFORMED, "%s: is not a kubeconfig: %s", file, error->msg);
    }
    return root;
}

/* Keeps the file's mode. When root changes a user's file, it keeps the owner too. */
static int config_replace(const char *file, struct kvs_view text, struct kvs_error *error)
{
    struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .concurrent = true};
    struct stat old;
    int reason;

    if (stat(file, &old) == 0) {
        options.mode = old.st_mode & 07777;
        options.set_owner = geteuid() == 0 && old.st_uid != 0;
        options.uid = old.st_uid;
        options.gid = old.st_gid;
    }
    reason = file_replace(file, text, &options);
    return reason == 0 ? 0 : error_set(error, KVS_E_IO, "%s: %s", file, strerror(reason));
}

enum config_change {
    CONFIG_WRITE, /* the file has the context and nothing else */
    CONFIG_ADD,
    CONFIG_DROP,
};

/* Changes the file `to` by the current context of the file `from`. */
static int config_change(const char *to,
                         const char *name,
                         const char *from,
                         enum config_change change,
                         struct kvs_error *error)
{
    struct kube_edit edit = {.doc = json_doc()};
    yyjson_mut_val *root = change == CONFIG_WRITE ? jsonf("{}") : config_read(to, true, error);
    yyjson_mut_val *source = root == NULL ? NULL : config_read(from, false, error);

    if (source == NULL) {
        return KVS_E_INVALID;
    }
    if (change != CONFIG_DROP) {
        config_add(&edit, root, name, source);
    } else if (!config_drop(&edit, root, name, source)) {
        return 0;
    }
    return edit.failed ? error_set(error, KVS_E_NOMEM, "out of memory")
                       : config_replace(to, json_to_yaml(root), error);
}

int kubeconfig_write(const struct cluster *c, struct kvs_error *error)
{
    char name[CONTEXT_MAX];

    kubeconfig_context(c, name);
    return config_change(c->kubeconfig, name, c->admin_config, CONFIG_WRITE, error);
}

/* --- the user's ------------------------------------------------------------------------------- */

/* As kubectl chooses: of the files in KUBECONFIG the first that exists, else the last. The
 * cluster's own does not count. */
static void user_choose_file(const struct cluster *c, char ret_file[CLUSTER_PATH_MAX])
{
    const char *home = getenv("HOME");
    const char *list = getenv("KUBECONFIG");

    ret_file[0] = '\0';
    while (list != NULL && *list != '\0') {
        size_t len = strcspn(list, ":");
        char file[CLUSTER_PATH_MAX];

        (void)path_format(file, sizeof file, "%.*s", (int)len, list);
        list += len + (list[len] == ':');
        if (len == 0 || strcmp(file, c->kubeconfig) == 0) {
            continue;
        }
        (void)path_format(ret_file, CLUSTER_PATH_MAX, "%s", file);
        if (access(file, F_OK) == 0) {
            return;
        }
    }
    if (ret_file[0] == '\0') {
        (void)path_format(ret_file, CLUSTER_PATH_MAX, "%s/.kube/config", home == NULL ? "" : home);
    }
}

/* Behind links, which stay links. */
static void user_file(const struct cluster *c, char ret_file[CLUSTER_PATH_MAX])
{
    char *real;

    user_choose_file(c, ret_file);
    real = realpath(ret_file, NULL);
    if (real != NULL) {
        (void)path_format(ret_file, CLUSTER_PATH_MAX, "%s", real);
        free(real);
    }
}

/* kubectl takes the same lock when it changes the file. */
static int user_change(const struct cluster *c,
                       const char *file,
                       enum config_change change,
                       struct kvs_error *error)
{
    char lock[CLUSTER_PATH_MAX + 8];
    char name[CONTEXT_MAX];
    int err;
    int fd;

    kubeconfig_context(c, name);
    (void)path_format(lock, sizeof lock, "%s.lock", file);
    fd = open(lock, O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return error_set(
            error, KVS_E_IO, "%s: %s", lock,
            errno == EEXIST ? "another program is changing the kubeconfig; if not, delete this file"
                            : strerror(errno));
    }
    err = config_change(file, name, c->kubeconfig, change, error);
    (void)close(fd);
    (void)unlink(lock);
    return err;
}

int kubeconfig_merge(const struct cluster *c,
                     char ret_file[CLUSTER_PATH_MAX],
                     struct kvs_error *error)
{
    char *slash;

    user_file(c, ret_file);
    slash = strrchr(ret_file, '/');
    if (slash != NULL) {
        *slash = '\0';
        (void)mkdir(ret_file, 0700); /* there already, or the next step fails and says why */
        *slash = '/';
    }
    if (files_put(textf("%s/merged", c->dir), view_str(ret_file), 0644, error) != 0) {
        return KVS_E_IO;
    }
    return user_change(c, ret_file, CONFIG_ADD, error);
}

/* The user's file that has the cluster's context; empty if there is none. The supervisor calls
 * this repeatedly, so it uses no scratch memory. */
static void merged_file(const struct cluster *c, char ret_file[CLUSTER_PATH_MAX])
{
    char note[CLUSTER_PATH_MAX];
    FILE *file;

    (void)path_format(note, sizeof note, "%s/merged", c->dir);
    ret_file[0] = '\0';
    file = fopen(note, "re");
    if (file != NULL) {
        ret_file[fread(ret_file, 1, CLUSTER_PATH_MAX - 1, file)] = '\0';
        (void)fclose(file);
    }
}

int kubeconfig_forget(const struct cluster *c, struct kvs_error *error)
{
    char user[CLUSTER_PATH_MAX];

    merged_file(c, user);
    return *user != '\0' && access(user, F_OK) == 0 ? user_change(c, user, CONFIG_DROP, error) : 0;
}

void kubeconfig_follow(const struct cluster *c, int64_t *changed_ns)
{
    char cert[CLUSTER_PATH_MAX];
    char user[CLUSTER_PATH_MAX];
    struct stat st;
    int64_t now_ns;

    (void)path_format(cert, sizeof cert, "%s/admin.crt", c->pki_dir);
    now_ns =
        stat(cert, &st) != 0 ? 0 : (int64_t)st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec;
    if (now_ns == *changed_ns) {
        return;
    }
    merged_file(c, user);
    if (kube_pki_refresh_kubeconfig(c->kubeconfig, cert, NULL) == 0 &&
        kube_pki_refresh_kubeconfig(user, cert, NULL) == 0) {
        *changed_ns = now_ns; /* otherwise the next call tries again */
    }
}
