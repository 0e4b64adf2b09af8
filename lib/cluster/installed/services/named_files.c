#include "cluster/installed/services/named_files.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/flag_paths.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "kube/access/pki/pin.h"

/* {PATH: {sum, created}}: what this machine last had in common with the cluster. */
#define RECEIVED HOST_GENERATED "/received-files"

/* Twice in base64, this fits into a Secret. */
enum { BYTES_MAX = 400 << 10 };

struct search {
    struct flag_paths paths;
    bool is_for_servers;
    yyjson_mut_val *recorded;
    yyjson_mut_val *found;
};

/* These belong to the operating system or to us, and differ between machines. */
static bool may_distribute(const char *path)
{
    static const char *const excluded[] = {"/bin",     "/dev",       "/etc/pki", "/etc/ssl", "/lib",
                                           "/proc",    "/run",       "/sbin",    "/sys",     "/usr",
                                           "/var/run", (HOST_ADMIN), HOST_DATA};

    for (size_t i = 0; i < ARRAY_LEN(excluded); i++) {
        if (files_is_within(path, excluded[i])) {
            return false;
        }
    }
    return *path == '/' && strstr(path, "/../") == NULL && strstr(path, "//") == NULL &&
           strstr(path, "/./") == NULL && !view_ends_with(view_str(path), "resolv.conf");
}

static bool add_input(struct flag_paths *paths, const char *path)
{
    struct search *s = container_of(paths, struct search, paths);
    struct stat info;
    bool is_here = stat(path, &info) == 0 && S_ISREG(info.st_mode);

    if (!may_distribute(path) || json_has(s->found, path) ||
        !(is_here || kube_json_get(s->recorded, path) != NULL)) {
        return false;
    }
    /* Every node can read the files of a node's components, and so must get no key of another. */
    if (!s->is_for_servers && strstr(text_of(files_read(path)), "PRIVATE KEY") != NULL) {
        return false;
    }
    json_push(s->found, path);
    return s->is_for_servers;
}

static void skip_output(struct flag_paths *paths, const char *path, const char *folder)
{
    (void)paths;
    (void)path;
    (void)folder;
}

static yyjson_mut_val *paths_of(const struct cluster_state *cluster, enum component_id id)
{
    struct search s = {{.input = add_input, .output = skip_output},
                       components[id].is_for_servers,
                       cluster->files,
                       jsonf("[]")};
    yyjson_mut_val *args = jsonf("[]");

    user_flags_push(args, "--", kube_json_get(cluster->components, components[id].name));
    flag_paths_visit(&s.paths, args);
    return s.found;
}

static const char *sum_of(struct kvs_view content)
{
    uint8_t hash[KUBE_PKI_PIN_BYTES];

    kube_pki_hash(content, hash);
    return text_hex(view_make(hash, sizeof hash));
}

static yyjson_mut_val *read_received(void)
{
    yyjson_mut_val *received = json_parse(files_read(RECEIVED));

    return yyjson_mut_is_obj(received) ? received : jsonf("{}");
}

static bool is_as_received(yyjson_mut_val *received, const char *path)
{
    struct kvs_view content = files_read(path);

    return content.data != NULL &&
           kube_json_is(kube_json_get(received, path), "sum", sum_of(content));
}

/* In base64; NULL if it is not known. `keys` is NULL on a worker. */
static const char *
content_of(const struct cluster_state *cluster, const struct keys *keys, const char *path)
{
    yyjson_mut_val *content = kube_json_get(kube_json_get(cluster->files, path), "content");

    return yyjson_mut_get_str(content != NULL || keys == NULL ? content
                                                              : kube_json_get(keys->files, path));
}

struct collection {
    const struct cluster_state *cluster;
    const struct keys *keys;
    yyjson_mut_val *files;
    yyjson_mut_val *secrets;
    size_t n_bytes;
};

static bool collect_file(struct collection *c, enum component_id id, const char *path)
{
    yyjson_mut_val *entry = json_copy(kube_json_get(c->cluster->files, path));
    const char *known = entry == NULL ? NULL : content_of(c->cluster, c->keys, path);
    const char *content = known;
    struct stat info = {0};

    /* A copy that this machine has received may be older than the cluster's. It is no edit. */
    if (known == NULL || (files_exists(path) && !is_as_received(read_received(), path))) {
        struct kvs_view local = stat(path, &info) == 0 && info.st_size <= BYTES_MAX
                                    ? files_read(path)
                                    : view_make(NULL, 0);

        if (local.data == NULL && info.st_size <= BYTES_MAX) {
            return fail("cannot read %s: %s", path, strerror(errno));
        }
        content = local.data == NULL ? NULL : text_base64(local);
    }
    if (content == NULL || c->n_bytes + strlen(content) / 4 * 3 > BYTES_MAX) {
        (void)fail("warning: %s is not distributed, since the files that flags name exceed %d KiB; "
                   "copy it to the other machines yourself",
                   path, BYTES_MAX >> 10);
        return true;
    }
    c->n_bytes += strlen(content) / 4 * 3;
    if (known == NULL || !text_is(content, known)) {
        entry = jsonf("{\"version\":\"%s\",\"public\":%s}", text_hex(keys_random(8)),
                      (info.st_mode & S_IROTH) != 0 ? "true" : "false");
    }
    json_set(entry, "onTrial", NULL);
    json_set_str(entry, "component", components[id].name);
    if (components[id].is_for_servers) {
        json_set(entry, "content", NULL);
        json_set_str(c->secrets, path, content);
    } else {
        json_set_str(entry, "content", content);
    }
    json_set(c->files, path, entry);
    return true;
}

bool named_files_collect(struct cluster_state *cluster, struct keys *keys)
{
    struct collection c = {cluster, keys, jsonf("{}"), jsonf("{}"), 0};

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        JSON_EACH(path, paths_of(cluster, id)) {
            if (!collect_file(&c, id, json_str(path, ""))) {
                return false;
            }
        }
    }
    cluster->files = c.files;
    keys->files = c.secrets;
    return true;
}

static gid_t group_of(const char *component)
{
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (text_is(component, components[id].name) && component_has_account(id)) {
            return account_of(id).gid;
        }
    }
    return 0;
}

/* Its server can read it without further rights. */
static bool write_file(const char *path, struct kvs_view content, yyjson_mut_val *entry)
{
    bool is_public = kube_json_get_bool(entry, "public");
    gid_t group = is_public ? 0 : group_of(json_str(entry, "component"));
    mode_t mask = umask(S_IWGRP | S_IWOTH);
    bool ok = files_make_dir(files_parent(path), 0755) &&
              files_write(path, content, is_public ? 0644 : 0600);

    (void)umask(mask);
    return ok && (group == 0 || (chown(path, 0, group) == 0 && chmod(path, 0640) == 0) ||
                  fail("cannot change the owner or mode of %s: %s", path, strerror(errno)));
}

bool named_files_write(const struct host *h)
{
    const struct keys *keys = h->is_server ? keys_load() : NULL;
    yyjson_mut_val *received = read_received();
    bool ok = keys != NULL || !h->is_server;

    JSON_EACH_KEY(key, ok ? h->cluster.files : NULL) {
        const char *path = json_str(key, "");
        const char *base64 = may_distribute(path) ? content_of(&h->cluster, keys, path) : NULL;
        struct kvs_view content = text_from_base64(base64 != NULL ? base64 : "");
        bool is_new = !files_exists(path);

        if (base64 == NULL || content.data == NULL) {
            continue;
        }
        if (is_new || !view_equal(files_read(path), content)) {
            if (!is_new && (!is_as_received(received, path) || *files_link_target(path) != '\0')) {
                continue;
            }
            if (!write_file(path, content, yyjson_mut_obj_iter_get_val(key))) {
                ok = false;
                continue;
            }
        }
        if (!is_new && kube_json_get_bool(yyjson_mut_obj_iter_get_val(key), "onTrial")) {
            continue; /* it remains an edit, which the cluster's earlier file must not replace */
        }
        json_set_str(json_object(received, path), "sum", sum_of(content));
        if (is_new) {
            json_set(json_object(received, path), "created", jsonf("true"));
        }
    }
    return (kube_json_is_empty(received) ||
            files_write(RECEIVED, view_str(json_text(received)), 0600)) &&
           ok;
}

yyjson_mut_val *named_files_on_trial(yyjson_mut_val *files, yyjson_mut_val *before)
{
    yyjson_mut_val *marked = json_copy(files);

    JSON_EACH_KEY(key, marked) {
        yyjson_mut_val *entry = yyjson_mut_obj_iter_get_val(key);

        if (!kube_json_equal(entry, kube_json_get(before, json_str(key, "")))) {
            json_set(entry, "onTrial", jsonf("true"));
        }
    }
    return marked;
}

bool named_files_revert(yyjson_mut_val *tried,
                        const struct cluster_state *before,
                        const struct keys *keys)
{
    JSON_EACH_KEY(key, tried) {
        const char *path = json_str(key, "");
        const char *earlier = content_of(before, keys, path);
        struct kvs_view edit = files_read(path);

        if (!kube_json_get_bool(yyjson_mut_obj_iter_get_val(key), "onTrial") || earlier == NULL ||
            edit.data == NULL || text_is(earlier, text_base64(edit))) {
            continue;
        }
        if (!files_write(textf("%s.rejected", path), edit, 0600) ||
            !write_file(files_resolve(path), text_from_base64(earlier),
                        kube_json_get(before->files, path))) {
            return false;
        }
        (void)fail("%s has its earlier content again; yours is in %s.rejected", path, path);
    }
    return true;
}

const char *named_files_versions(const struct host *h, enum component_id id)
{
    yyjson_mut_val *paths = paths_of(&h->cluster, id);
    const struct keys *keys = h->is_server && !kube_json_is_empty(paths) ? keys_load() : NULL;
    const char *versions = "";

    JSON_EACH(path, paths) {
        const char *content = content_of(&h->cluster, keys, json_str(path, ""));

        versions = textf("%s%s", versions, content == NULL ? "" : sum_of(view_str(content)));
    }
    return versions;
}

void named_files_explain(const struct host *h, yyjson_mut_val *notes)
{
    const struct keys *keys = h->is_server ? keys_load() : NULL;

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        JSON_EACH(item, h->is_server || !components[id].is_for_servers ? paths_of(&h->cluster, id)
                                                                       : NULL) {
            const char *path = json_str(item, "");
            const char *content = content_of(&h->cluster, keys, path);

            if (content == NULL || !text_is(content, text_base64(files_read(path)))) {
                json_push(notes, textf("%s %s. keelson init on a server gives that server's file "
                                       "to the other machines and to the backups.",
                                       path,
                                       content == NULL
                                           ? "is not part of the cluster's settings"
                                           : "differs from the file in the cluster's settings"));
            }
        }
    }
}

void named_files_remove(void)
{
    yyjson_mut_val *received = read_received();

    JSON_EACH_KEY(key, received) {
        if (kube_json_get_bool(yyjson_mut_obj_iter_get_val(key), "created") &&
            is_as_received(received, json_str(key, ""))) {
            (void)unlink(json_str(key, ""));
        }
    }
}
