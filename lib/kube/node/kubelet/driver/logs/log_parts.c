/* Older parts of logs take up little room, and in the end none. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/view.h"
#include "gzip/file.h"
#include "kube/node/kubelet/driver/logs/log_files.h"

enum { NAME_BYTES = 300 };

/* Files beside a log whose names are its name, a dot and more: scandir has no context. */
static char prefix[NAME_BYTES];

static int is_part(const struct dirent *entry)
{
    return strncmp(entry->d_name, prefix, strlen(prefix)) == 0;
}

/* The oldest first: their names sort by time. Ended with parts_free. */
static int parts_list(const char *log, char folder[PATH_BYTES], struct dirent ***ret_parts)
{
    const char *name = strrchr(log, '/');

    (void)snprintf(folder, PATH_BYTES, "%.*s", (int)(name - log), log);
    (void)snprintf(prefix, sizeof prefix, "%s.", name + 1);
    return scandir(folder, ret_parts, is_part, alphasort);
}

static void parts_free(struct dirent **parts, int n)
{
    for (int i = 0; i < n; i++) {
        free(parts[i]); /* NOLINT: scandir's own */
    }
    if (n >= 0) {
        free(parts); /* NOLINT: likewise */
    }
}

void parts_remove(const char *log, unsigned keep)
{
    char folder[PATH_BYTES];
    struct dirent **parts;
    int n = parts_list(log, folder, &parts);

    for (int i = 0; i < n; i++) {
        char path[PATH_BYTES + NAME_BYTES];

        (void)snprintf(path, sizeof path, "%s/%s", folder, parts[i]->d_name);
        if ((unsigned)(n - i) > keep || view_ends_with(view_str(path), ".tmp")) {
            (void)unlink(path); /* tried again at the next rotation */
        }
    }
    parts_free(parts, n);
}

/* --- compressing ------------------------------------------------------------------------------ */

/* On a worker thread: a part may have many megabytes. */
struct compressing {
    struct loop_work work;
    char path[PATH_BYTES + NAME_BYTES];
};

static void compress_run(struct loop_work *work)
{
    const struct compressing *c = container_of(work, struct compressing, work);

    (void)gzip_file(c->path, false); /* retried at the next rotation */
}

static void compress_done(struct loop_work *work)
{
    kvs_free(container_of(work, struct compressing, work));
}

static void compress_begin(struct kubelet *k, const char *folder, const char *name)
{
    struct compressing *c = kvs_calloc(1, sizeof *c);

    if (c == NULL) {
        return; /* at the next rotation */
    }
    c->work = (struct loop_work){.run = compress_run, .done = compress_done};
    (void)snprintf(c->path, sizeof c->path, "%s/%s", folder, name);
    if (loop_work_submit(k->loop, &c->work) != 0) {
        kvs_free(c);
    }
}

void parts_compress(struct kubelet *k, const char *log)
{
    char folder[PATH_BYTES];
    struct dirent **parts;
    int n = parts_list(log, folder, &parts);

    for (int i = 0; i + 1 < n; i++) {
        if (!view_ends_with(view_str(parts[i]->d_name), ".gz") &&
            !view_ends_with(view_str(parts[i]->d_name), ".tmp")) {
            compress_begin(k, folder, parts[i]->d_name);
        }
    }
    parts_free(parts, n);
}
