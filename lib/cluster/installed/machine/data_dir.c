#include "cluster/installed/machine/data_dir.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/tree.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

bool data_dir_check_setting(const char *key, yyjson_mut_val *value)
{
    /* Names that would break the options of an overlay mount, or a line of a file. */
    return (*json_str(value, "") == '/' && strpbrk(json_str(value, ""), ",:\n") == NULL) ||
           fail("%s: %s is not an absolute path without commas and colons", key, json_text(value));
}

static bool leads_to(const char *path, const char *target)
{
    return text_is(files_resolve(path), files_resolve(target));
}

static bool is_plain_folder(const char *path)
{
    BUF(mounts);

    return *files_link_target(path) == '\0' && tree_mounts(path, &mounts) && mounts.len == 0;
}

static bool check_target(const char *dir)
{
    if (!is_plain_folder(HOST_DATA)) {
        return fail("dataDir: " HOST_DATA
                    " is a link or has mounts; remove those, or omit dataDir");
    }
    if (files_is_within(dir, files_resolve(HOST_DATA)) ||
        files_is_within(dir, files_resolve(HOST_KUBELET)) ||
        files_is_within(dir, files_resolve(HOST_ETC))) {
        return fail("dataDir: %s is inside a folder that Keelson uses; choose another", dir);
    }
    /* `reset` deletes what is there under the names of our folders. */
    JSON_EACH(name, files_list(dir)) {
        const char *path = textf("%s/%s", dir, json_str(name, ""));

        if (!(files_is_dir(path) && files_is_empty(path)) &&
            !json_has(jsonf("[\"backups\",\"images\",\"volumes\"]"), json_str(name, ""))) {
            return fail(
                "dataDir: %s contains %s; choose an empty or new folder, such as %s/keelson", dir,
                json_str(name, ""), dir);
        }
    }
    return !files_exists(dir) || files_is_dir(dir) || fail("dataDir: %s is not a folder", dir);
}

bool data_dir_choose(struct host *h, const struct given *given)
{
    const char *named = given->data_dir;
    const char *dir = files_resolve(named);
    bool is_there = leads_to(HOST_DATA, dir);

    if (*named == '\0' || (is_there && *files_link_target(HOST_DATA) == '\0')) {
        return true;
    }
    if (files_exists(HOST_MACHINE)) {
        return is_there ||
               fail("the data of this member is in %s. To move it, run keelson reset, and then "
                    "join, or on the only server restore, with the new dataDir",
                    files_resolve(HOST_DATA));
    }
    h->data_dir = dir;
    return disks_check_path(named) && (is_there || check_target(dir));
}

const char *data_dir_of(const struct host *h)
{
    return *h->data_dir != '\0' ? h->data_dir : HOST_DATA;
}

static bool redirect(const char *path, const char *target)
{
    if (leads_to(path, target)) {
        return true;
    }
    if (!is_plain_folder(path)) {
        return printf("%s stays where it is, since it is a link or has mounts.\n", path) > 0;
    }
    if (!files_make_dir(files_parent(target), 0755) || !files_make_dir(target, 0700)) {
        return false;
    }
    JSON_EACH(name, files_list(path)) {
        const char *from = textf("%s/%s", path, json_str(name, ""));
        const char *to = textf("%s/%s", target, json_str(name, ""));

        if (files_exists(to) && rmdir(to) != 0) {
            return fail("both %s and %s exist; move one of them away", from, to);
        }
        (void)printf("Moving %s to %s.\n", from, to);
        if (!run_checked(ARGS("mv", from, to))) {
            return false;
        }
    }
    return (rmdir(path) == 0 || errno == ENOENT ||
            fail("cannot remove %s: %s", path, strerror(errno))) &&
           files_make_dir(files_parent(path), 0755) && files_link(target, path);
}

bool data_dir_link(const struct host *h)
{
    const char *dir = h->data_dir;

    return *dir == '\0' ||
           (redirect(HOST_DATA, dir) && redirect(HOST_VOLUMES, textf("%s/volumes", dir)));
}

void data_dir_unlink(const struct host *h)
{
    const char *dir = h->data_dir;
    const char *volumes = textf("%s/volumes", dir);

    if (*dir != '\0' && leads_to(HOST_VOLUMES, volumes) && rmdir(volumes) == 0) {
        (void)unlink(HOST_VOLUMES);
    }
    if (*dir != '\0' && leads_to(HOST_DATA, dir) && files_is_empty(dir)) {
        (void)unlink(HOST_DATA);
    }
}
