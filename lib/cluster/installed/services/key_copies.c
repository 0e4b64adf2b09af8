#include "cluster/installed/services/key_copies.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/installed/services/accounts.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

#define COPIES    HOST_RUN "/keys"
#define PATH_ENDS " ,:}\"\n"

const char *key_copies_folder(enum component_id id)
{
    return textf(COPIES "/%s", components[id].name);
}

/* Our folders in there have no dot in their names. */
bool key_copies_cover(const char *path)
{
    return (text_is(files_parent(path), HOST_PKI) || text_is(files_parent(path), HOST_GENERATED)) &&
           strchr(basename(path), '.') != NULL && strpbrk(path, PATH_ENDS) == NULL;
}

static const char *copy_of(enum component_id id, const char *original)
{
    return textf("%s/%s", key_copies_folder(id), basename(original));
}

/* Adds the paths that it has replaced to `originals`. */
static const char *redirect(enum component_id id, const char *text, yyjson_mut_val *originals)
{
    const char *done = "";

    for (const char *at; (at = strstr(text, HOST_DATA "/")) != NULL;) {
        const char *path = text_of(view_make(at, strcspn(at, PATH_ENDS)));
        bool is_copied = key_copies_cover(path) && at > text && strchr("=, ", at[-1]) != NULL;

        if (is_copied && !json_has(originals, path)) {
            json_push(originals, path);
        }
        done =
            textf("%s%.*s%s", done, (int)(at - text), text, is_copied ? copy_of(id, path) : path);
        text = at + strlen(path);
    }
    return textf("%s%s", done, text);
}

static yyjson_mut_val *redirect_args(const struct plan_process *process, yyjson_mut_val *originals)
{
    yyjson_mut_val *args = jsonf("[]");

    JSON_EACH(item, process->args) {
        json_push(args, redirect(process->id, json_str(item, ""), originals));
    }
    return args;
}

yyjson_mut_val *key_copies_args(const struct plan_process *process)
{
    return redirect_args(process, jsonf("[]"));
}

/* A unit can hide the folders of the others only if they exist when it starts. */
static bool make_folders(enum component_id own)
{
    const char *folder = key_copies_folder(own);
    bool ok = true;

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        ok = ok && (!component_has_account(id) || files_make_dir(key_copies_folder(id), 0700));
    }
    return ok && ((chown(folder, 0, account_of(own).gid) == 0 && chmod(folder, 0750) == 0) ||
                  fail("cannot change %s: %s", folder, strerror(errno)));
}

static bool write_copies(const struct plan_process *process)
{
    const struct account account = account_of(process->id);
    const struct file_options options = {.mode = 0400,
                                         .exact_mode = true,
                                         .set_owner = true,
                                         .uid = account.uid,
                                         .gid = account.gid};
    yyjson_mut_val *originals = jsonf("[]");

    (void)redirect_args(process, originals);
    for (size_t i = 0; i < yyjson_mut_arr_size(originals); i++) {
        const char *original = json_str(yyjson_mut_arr_get(originals, i), "");
        const char *copy = copy_of(process->id, original);
        struct kvs_view content = files_read(original);
        int err;

        if (content.data == NULL) {
            (void)fail("warning: cannot read %s: %s", original, strerror(errno));
            continue;
        }
        if (view_ends_with(view_str(original), ".conf")) {
            content = view_str(redirect(process->id, content.data, originals));
        }
        err = files_exists(copy) && view_equal(files_read(copy), content)
                  ? 0
                  : file_replace(copy, content, &options);
        if (err != 0) {
            return fail("cannot write %s: %s", copy, strerror(err));
        }
    }
    return true;
}

bool key_copies_write(const struct plan_process *process, bool is_starting)
{
    const char *folder = key_copies_folder(process->id);
    bool ok;
    int lock;

    if (!is_starting && !files_exists(folder)) {
        return true;
    }
    if (!files_make_dir(COPIES, 0711) || chmod(HOST_RUN, 0711) != 0 || chmod(COPIES, 0711) != 0) {
        return fail("cannot prepare " COPIES ": %s", strerror(errno));
    }
    lock = files_lock(COPIES "/lock"); /* a server may start during a sync */
    if (lock < 0) {
        return false;
    }
    ok = !is_starting || make_folders(process->id);
    JSON_EACH(name, is_starting ? files_list(folder) : NULL) {
        ok = ok && files_remove(textf("%s/%s", folder, json_str(name, "")));
    }
    ok = ok && write_copies(process);
    (void)close(lock);
    return ok;
}
