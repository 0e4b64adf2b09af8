#include "cluster/installed/content/apply.h"

#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>

#include "base/text_file.h"
#include "cluster/installed/content/addons.h"
#include "cluster/installed/content/apply_run.h"
#include "cluster/installed/content/manifest.h"
#include "cluster/script/files.h"

/* A directory that is being read, and those above it. */
struct ancestor {
    const struct ancestor *up;
    struct stat info;
};

static void unreadable(struct apply_set *set, const char *path, const char *why)
{
    set->is_incomplete = true;
    (void)fail("%s: %s", path, why);
}

static bool is_manifest(const char *name)
{
    const char *suffix = strrchr(name, '.');

    return suffix != NULL && (strcasecmp(suffix, ".yaml") == 0 || strcasecmp(suffix, ".yml") == 0 ||
                              strcasecmp(suffix, ".json") == 0);
}

static void read_file(struct apply_set *set, const char *path)
{
    struct kvs_error error = {0};
    BUF(text);

    if (text_file_read(path, MANIFEST_BYTES_MAX, &text, &error) != 0) {
        set->is_incomplete = true;
        (void)fail("%s", error.msg);
    } else if (text.len == 0) {
        /* What a full disk or an interrupted copy leaves behind. */
        unreadable(set, path, "the file is empty; remove it to delete its objects");
    } else {
        apply_parse(set, path, buf_view(&text));
    }
}

static void read_dir(struct apply_set *set, const char *path, const struct ancestor *self)
{
    DIR *dir = opendir(path);

    /* files_list does not tell an unreadable directory from an empty one. */
    if (dir == NULL) {
        unreadable(set, path, strerror(errno));
        return;
    }
    (void)closedir(dir);
    for (const struct ancestor *a = self->up; a != NULL; a = a->up) {
        if (a->info.st_dev == self->info.st_dev && a->info.st_ino == self->info.st_ino) {
            unreadable(set, path, "the link points to a folder that contains it");
            return;
        }
    }
    JSON_EACH(entry, files_list(path)) {
        const char *name = json_str(entry, "");
        const char *below = textf("%s/%s", path, name);
        struct ancestor next = {.up = self};

        if (name[0] == '.' || name[0] == '#' || view_ends_with(view_str(name), "~")) {
            continue;
        }
        if (stat(below, &next.info) != 0) {
            unreadable(set, below, strerror(errno));
        } else if (S_ISDIR(next.info.st_mode)) {
            read_dir(set, below, &next);
        } else if (is_manifest(name) && !S_ISREG(next.info.st_mode)) {
            unreadable(set, below, "not a regular file");
        } else if (is_manifest(name)) {
            read_file(set, below);
        }
    }
}

static bool has_charts(const struct apply_set *set)
{
    for (const struct apply_item *item = set->first; item != NULL; item = item->next) {
        if (kube_json_is(item->object, "apiVersion", "helm.cattle.io/v1")) {
            return true;
        }
    }
    return false;
}

bool apply_folder(struct host *h, struct api *api, const char *folder)
{
    struct apply_set set = {.name = "manifests",
                            .holder = h->name,
                            .holder_id = h->id,
                            .members = h->cluster.servers,
                            .has_user_data = true};
    struct ancestor top = {0};
    bool ok;

    if (!files_exists(folder)) {
        return true; /* unlike an empty folder, this prunes nothing */
    }
    if (stat(folder, &top.info) != 0) {
        return fail("%s: %s", folder, strerror(errno));
    }
    read_dir(&set, folder, &top);
    ok = !has_charts(&set) || addons_offer_helm(h, api);
    return apply_run(&set, api) && ok;
}
