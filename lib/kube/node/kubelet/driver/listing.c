#include "kube/node/kubelet/driver/listing.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct listing_entry *)a)->name, ((const struct listing_entry *)b)->name);
}

/* Returns 0 or an errno. */
static int append_entries(DIR *directory, const char *prefix, struct buf *to)
{
    for (;;) {
        const struct dirent *found;

        errno = 0;
        found = readdir(directory);
        if (found == NULL) {
            return errno;
        }
        if (view_starts_with(view_str(found->d_name), prefix) && strcmp(found->d_name, ".") != 0 &&
            strcmp(found->d_name, "..") != 0) {
            struct listing_entry entry = {.is_directory = found->d_type == DT_DIR};

            (void)snprintf(entry.name, sizeof entry.name, "%s", found->d_name);
            buf_append(to, &entry, sizeof entry);
        }
    }
}

int listing_read(struct listing *l, const char *path, const char *prefix)
{
    DIR *directory;
    int err;

    *l = (struct listing){0};
    buf_init(&l->memory);
    directory = opendir(path);
    if (directory == NULL) {
        return errno;
    }
    err = append_entries(directory, prefix, &l->memory);
    (void)closedir(directory);
    if (err == 0 && l->memory.len > 0) {
        l->entries = (const void *)l->memory.data;
        l->n = l->memory.len / sizeof *l->entries;
        qsort(l->memory.data, l->n, sizeof *l->entries, by_name);
    }
    return err;
}

void listing_fini(struct listing *l)
{
    buf_fini(&l->memory);
}
