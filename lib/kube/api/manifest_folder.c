#include "kube/api/manifest_folder.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"

static int name_order(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int manifest_folder_list(struct manifest_folder *f,
                         const char *path,
                         bool (*is_manifest)(const char *name),
                         struct kvs_error *error)
{
    DIR *dir = opendir(path);
    const struct dirent *entry;
    int err = 0;

    if (dir == NULL) {
        return error_errno(error, path);
    }
    while (err == 0 && (entry = readdir(dir)) != NULL) {
        if (!is_manifest(entry->d_name)) {
            continue;
        }
        if (f->n == MANIFEST_FILES_MAX) {
            err = error_set(error, KVS_E_TOO_LONG, "%s: more than %d files", path, f->n);
            break;
        }
        f->names[f->n] = kvs_strdup(entry->d_name);
        err = f->names[f->n] == NULL ? KVS_E_NOMEM : 0;
        f->n += err == 0;
    }
    (void)closedir(dir);
    qsort(f->names, (size_t)f->n, sizeof f->names[0], name_order);
    return err;
}

void manifest_folder_fini(struct manifest_folder *f)
{
    while (f->n > 0) {
        kvs_free(f->names[--f->n]);
    }
}
