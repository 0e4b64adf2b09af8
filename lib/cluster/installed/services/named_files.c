#include "cluster/installed/services/named_files.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/flag_paths.h"
#include "cluster/installed/state/record.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "kube/access/pki/pin.h"

/* A struct receipt for each path. */
#define RECEIVED HOST_GENERATED "/received-files"

/* Twice in base64, this fits into a Secret. */
enum { BYTES_MAX = 400 << 10 };

/* An entry of the cluster's `files`. */
struct named_file {
    const char *version;
    const char *component;
    yyjson_mut_val *content; /* in base64; that of a server's file is among the keys instead */
    bool is_public;
    bool is_on_trial;
};

/* What this machine last had in common with the cluster. */
struct receipt {
    const char *sum;
    bool was_created;
};

static const struct record_field file_fields[] = {
    RECORD_FIELD(struct named_file, version, RECORD_TEXT, "version"),
    RECORD_FIELD(struct named_file, component, RECORD_TEXT, "component"),
    RECORD_FIELD(struct named_file, content, RECORD_ANY, "content"),
    RECORD_FIELD(struct named_file, is_public, RECORD_BOOL, "public"),
    RECORD_FIELD(struct named_file, is_on_trial, RECORD_BOOL, "onTrial"),
    {0},
};

static const struct record_field receipt_fields[] = {
    RECORD_FIELD(struct receipt, sum, RECORD_TEXT, "sum"),
    RECORD_FIELD(struct receipt, was_created, RECORD_BOOL, "created"),
    {0},
};

static struct named_file file_at(yyjson_mut_val *files, const char *path)
{
    struct named_file file;

    (void)record_read(file_fields, kube_json_get(files, path), &file);
    return file;
}

static struct receipt receipt_at(yyjson_mut_val *received, const char *path)
{
    struct receipt receipt;

    (void)record_read(receipt_fields, kube_json_get(received, path), &receipt);
    return receipt;
}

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

    return content.data != NULL && text_is(receipt_at(received, path).sum, sum_of(content));
}

/* In base64; NULL if it is not known. `keys` is NULL on a worker. */
static const char *
content_of(const struct cluster_state *cluster, const struct keys *keys, const char *path)
{
    yyjson_mut_val *content = file_at(cluster->files, path).content;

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
    yyjson_mut_val *stored = kube_json_get(c->cluster->files, path);
    struct named_file file = file_at(c->cluster->files, path);
    const char *known = stored == NULL ? NULL : content_of(c->cluster, c->keys, path);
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
        file.version = text_hex(keys_random(8));
        file.is_public = (info.st_mode & S_IROTH) != 0;
    }
    file.is_on_trial = false;
    file.component = components[id].name;
    file.content = components[id].is_for_servers ? NULL : jsonf("%s", text_quoted(content));
    if (components[id].is_for_servers) {
        json_set_str(c->secrets, path, content);
    }
    json_set(c->files, path, record_write(file_fields, stored, &file));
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
static bool write_file(const char *path, struct kvs_view content, struct named_file file)
{
    gid_t group = file.is_public ? 0 : group_of(file.component);
    mode_t mask = umask(S_IWGRP | S_IWOTH);
    bool ok = files_make_dir(files_parent(path), 0755) &&
              files_write(path, content, file.is_public ? 0644 : 0600);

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
        struct named_file file = file_at(h->cluster.files, path);
        struct receipt receipt = receipt_at(received, path);
        bool is_new = !files_exists(path);

        if (base64 == NULL || content.data == NULL) {
            continue;
        }
        if (is_new || !view_equal(files_read(path), content)) {
            if (!is_new && (!is_as_received(received, path) || *files_link_target(path) != '\0')) {
                continue;
            }
            if (!write_file(path, content, file)) {
                ok = false;
                continue;
            }
        }
        if (!is_new && file.is_on_trial) {
            continue; /* it remains an edit, which the cluster's earlier file must not replace */
        }
        receipt.sum = sum_of(content);
        receipt.was_created = receipt.was_created || is_new;
        json_set(received, path,
                 record_write(receipt_fields, kube_json_get(received, path), &receipt));
    }
    return (kube_json_is_empty(received) ||
            files_write(RECEIVED, view_str(json_text(received)), 0600)) &&
           ok;
}

yyjson_mut_val *named_files_on_trial(yyjson_mut_val *files, yyjson_mut_val *before)
{
    yyjson_mut_val *marked = jsonf("{}");

    JSON_EACH_KEY(key, files) {
        const char *path = json_str(key, "");
        yyjson_mut_val *stored = yyjson_mut_obj_iter_get_val(key);
        struct named_file file = file_at(files, path);

        file.is_on_trial =
            file.is_on_trial || !kube_json_equal(stored, kube_json_get(before, path));
        json_set(marked, path, record_write(file_fields, stored, &file));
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

        if (!file_at(tried, path).is_on_trial || earlier == NULL || edit.data == NULL ||
            text_is(earlier, text_base64(edit))) {
            continue;
        }
        if (!files_write(textf("%s.rejected", path), edit, 0600) ||
            !write_file(files_resolve(path), text_from_base64(earlier),
                        file_at(before->files, path))) {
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
        if (receipt_at(received, json_str(key, "")).was_created &&
            is_as_received(received, json_str(key, ""))) {
            (void)unlink(json_str(key, ""));
        }
    }
}
