#include "cluster/local/saved.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/tree.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define INDEX "keelson-saved.json"
#define NODES "machines.tar"

enum { FORMAT = 1 };

static int64_t size_of(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISREG(info.st_mode) ? info.st_size : -1;
}

static bool copy_file(const char *from, const char *to, bool sync)
{
    errno = file_make_dirs(files_parent(to), 0700);
    if (errno == 0) {
        errno = file_copy(from, to, 0600, sync);
    }
    return errno == 0 || fail("cannot copy %s to %s: %s", from, to, strerror(errno));
}

/* The files of images and containers include devices and extended attributes, and in a rootless
 * cluster they belong to the user's subordinate IDs. */
static bool run_tar(const char *mode, const char *archive, const char *dir)
{
    const char *const args[] = {"rootlesskit",
                                "tar",
                                mode,
                                "--force-local",
                                "--numeric-owner",
                                "--same-permissions",
                                "--sparse",
                                "--xattrs",
                                "--xattrs-include=*",
                                "--xattrs-exclude=security.selinux",
                                "--xattrs-exclude=*.overlay.origin",
                                "--xattrs-exclude=*.overlay.uuid",
                                "--anchored",
                                "--no-wildcards-match-slash",
                                "--exclude=machines/*/var/log/*.log",
                                "--no-unquote",
                                textf("--file=%s", archive),
                                textf("--directory=%s", dir),
                                "machines",
                                NULL};
    const char *output;

    if (!run_quietly(geteuid() == 0 ? args + 1 : args, &output)) {
        const char *version = "";

        (void)run_quietly(ARGS("tar", "--version"), &version);
        return fail("cannot copy the files of the nodes%s: %.500s%s",
                    strstr(version, "GNU tar") == NULL ? ", which needs GNU tar" : "", output,
                    strstr(output, "Wrote only") != NULL ? "; is the disk full?" : "");
    }
    /* It only warns of attributes that it cannot set, but layers of images depend on them. */
    return strstr(output, "attribute") == NULL ||
           fail("cannot copy the files of the nodes: %.500s", output);
}

/* --- saving ----------------------------------------------------------------------------------- */

static bool has_nodes(const struct cluster *c)
{
    return c->saved.machines > 0;
}

bool saved_check(const struct cluster *c, const char *folder)
{
    BUF(mounts);

    if (c->saved.store_nodes > 1) {
        return fail("a cluster with --nodes %u cannot be saved: its store nodes remember each "
                    "other's ports, which its copies cannot share",
                    c->saved.store_nodes);
    }
    if (c->saved.is_unfinished_copy || size_of(textf("%s/store/store/data.mdb", c->dir)) < 0) {
        return fail("the cluster in %s has never started, so it has nothing to save", c->dir);
    }
    if (files_is_within(files_resolve(c->dir), folder) ||
        files_is_within(folder, files_resolve(textf("%s/machines", c->dir)))) {
        return fail("%s overlaps the cluster's own directory; choose another folder", folder);
    }
    if (has_nodes(c) && tree_mounts(textf("%s/machines", c->dir), &mounts) && mounts.len > 0) {
        return fail("%s is a mount point, which a copy would share; unmount it and try again",
                    (const char *)mounts.data);
    }
    if (tree_mounts(folder, &mounts) && mounts.len > 0) {
        return fail("%s is a mount point, which cannot be replaced; choose a folder inside it",
                    (const char *)mounts.data);
    }
    if (!files_exists(folder) || (files_is_dir(folder) && files_is_empty(folder))) {
        return true;
    }
    /* Only what an earlier save has written may be replaced. */
    JSON_EACH(path, files_is_dir(folder) ? files_tree(folder) : jsonf("[\"\"]")) {
        yyjson_mut_val *index = json_parse(files_read(files_join(folder, INDEX)));

        if (index == NULL ||
            (!yyjson_mut_equals_str(path, INDEX) &&
             kube_json_get(json_find(index, "files"), json_str(path, "")) == NULL)) {
            return fail("%s exists, and has other files than a saved cluster's", folder);
        }
    }
    return true;
}

/* The paths of the files that a start does not write anew. Certificates are left out: with a shared
 * CA, the kubeconfig of a stopped cluster would work for a copy that has taken its port. */
static yyjson_mut_val *lasting_files(const struct cluster *c)
{
    static const char *const folders[] = {"store", "keelson-history"};
    static const char *const files[] = {"pki/sa.key", "pki/sa.pub", "pki/" PLAN_LOCAL_ENCRYPTION,
                                        "program-variables"};
    yyjson_mut_val *paths = jsonf("[]");

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        JSON_EACH(item, files_tree(files_join(c->dir, folders[i]))) {
            const char *path = files_join(folders[i], json_str(item, ""));

            if (cluster_makes(path)) {
                json_push(paths, path);
            }
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (files_exists(files_join(c->dir, files[i]))) {
            json_push(paths, files[i]);
        }
    }
    return paths;
}

static bool write_files(const struct cluster *c, const char *to)
{
    yyjson_mut_val *index = jsonf("{\"format\":%d,\"rootless\":%s}", FORMAT,
                                  has_nodes(c) && geteuid() != 0 ? "true" : "false");
    yyjson_mut_val *paths = lasting_files(c);

    JSON_EACH(item, paths) {
        const char *path = json_str(item, "");

        if (!copy_file(files_join(c->dir, path), files_join(to, path), true)) {
            return false;
        }
    }
    if (has_nodes(c)) {
        json_push(paths, NODES);
        if (!files_write(files_join(to, NODES), view_str(""), 0600) ||
            !run_tar("--create", files_join(to, NODES), c->dir)) {
            return false;
        }
    }
    JSON_EACH(item, paths) {
        json_set(json_object(index, "files"), json_str(item, ""),
                 jsonf("%" PRId64, size_of(files_join(to, json_str(item, "")))));
    }
    json_set_str(index, "settings", cluster_settings_text(c));
    return files_write(files_join(to, INDEX), view_str(json_text(index)), 0600);
}

static bool publish(const char *next, const char *folder)
{
    if (rename(next, folder) != 0 &&
        renameat2(AT_FDCWD, next, AT_FDCWD, folder, RENAME_EXCHANGE) != 0) {
        return fail("cannot replace %s: %s", folder, strerror(errno));
    }
    return true;
}

bool saved_write(const struct cluster *c, const char *folder)
{
    const char *next = textf("%s.saving-%d", folder, (int)getpid());
    bool ok = files_make_dir(files_parent(folder), 0755) && files_make_dir(next, 0700) &&
              write_files(c, next) && publish(next, folder);

    return files_remove(next) && ok;
}

/* --- copying ---------------------------------------------------------------------------------- */

/* NULL after an error. A copy that lacked a file could start without its data. */
static yyjson_mut_val *read_index(const char *folder)
{
    struct kvs_view text = files_read(files_join(folder, INDEX));
    const char *reason = text.data == NULL ? strerror(errno) : "it is damaged";
    yyjson_mut_val *index = json_parse(text);
    yyjson_mut_val *files = json_find(index, "files");

    if (kube_json_get_int(index, "format", 0) > FORMAT) {
        (void)fail("%s was saved by a later release of Keelson", folder);
        return NULL;
    }
    if (kube_json_get(files, "store/store/data.mdb") == NULL) {
        (void)fail("%s is not a folder of keelson save: " INDEX ": %s", folder, reason);
        return NULL;
    }
    JSON_EACH_KEY(key, files) {
        const char *path = json_str(key, "");

        if (!text_is(path, NODES) && !cluster_makes(path)) {
            (void)fail("%s: %.100s is not a file of a cluster", folder, text_quoted(path));
            return NULL;
        }
        if (size_of(files_join(folder, path)) != kube_json_get_int(files, path, -2)) {
            (void)fail("%s is incomplete: %s is missing, or its size has changed", folder, path);
            return NULL;
        }
    }
    return index;
}

/* What would collide with the original or with other copies is not copied. */
static bool take_settings(struct cluster *c, const char *folder, yyjson_mut_val *index)
{
    struct cluster_saved *s = &c->saved;

    if (!cluster_settings_parse(json_str(index, "settings"), s) || s->store_nodes != 1) {
        return fail("%s: the settings in " INDEX " are damaged", folder);
    }
    if (s->machines > 0 && kube_json_get_bool(index, "rootless") != (geteuid() != 0)) {
        return fail("%s has the nodes of %s cluster, and only %s can start a copy", folder,
                    geteuid() == 0 ? "a rootless" : "root's",
                    geteuid() == 0 ? "an ordinary user" : "root");
    }
    if (c->options.machines == CLUSTER_NOT_GIVEN) {
        c->options.machines = s->machines; /* whatever this machine is capable of */
    }
    s->port = 0;
    s->store_port = 0;
    s->ports.n = 0;
    s->found[0] = '\0';
    s->is_unfinished_copy = true;
    json_set(s->config, "bindAddress", NULL);
    return true;
}

static bool copy_files(const struct cluster *c, const char *folder, yyjson_mut_val *files)
{
    JSON_EACH_KEY(key, files) {
        const char *path = json_str(key, "");

        if (text_is(path, NODES) ? !run_tar("--extract", files_join(folder, path), c->dir)
                                 : !copy_file(files_join(folder, path), files_join(c->dir, path),
                                              !c->options.is_throwaway)) {
            return false;
        }
    }
    return true;
}

/* The directory may have the user's own keys, which are not those of the saved cluster. */
static bool has_room(const struct cluster *c, yyjson_mut_val *files)
{
    JSON_EACH_KEY(key, files) {
        const char *name = text_is(json_str(key, ""), NODES) ? "machines" : json_str(key, "");

        if (files_exists(files_join(c->dir, name))) {
            return fail("%s/%s already exists, and the copy needs this name; choose another "
                        "directory with --dir",
                        c->dir, name);
        }
    }
    return true;
}

bool saved_copy(struct cluster *c, const char *folder)
{
    yyjson_mut_val *index = read_index(folder);
    yyjson_mut_val *files = json_find(index, "files");
    struct kvs_error error = {0};

    if (index == NULL || !has_room(c, files) || !take_settings(c, folder, index)) {
        return false;
    }
    if (cluster_claim(c, &error) != 0 || cluster_make_dir(c, &error) != 0 ||
        cluster_save(c, &error) != 0) {
        return fail("%s", error.msg);
    }
    if (!copy_files(c, folder, files)) {
        return false;
    }
    return kube_json_equal(index, json_parse(files_read(files_join(folder, INDEX)))) ||
           fail("%s was saved again while it was being copied; try again", folder);
}
