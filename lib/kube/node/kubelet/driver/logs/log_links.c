/* Log collectors watch one directory, and parse pod, namespace and container from the names of its
 * links. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/driver/logs/log_files.h"

enum { FILE_NAME_MAX = 255 };

/* The directory "containers" next to the log directory. */
static void links_folder(const struct kubelet *k, char path[PATH_BYTES])
{
    const char *logs = k->options.log_dir;
    size_t len = strlen(logs);

    while (len > 1 && logs[len - 1] == '/') {
        len--;
    }
    while (len > 0 && logs[len - 1] != '/') {
        len--;
    }
    (void)path_format(path, PATH_BYTES, "%.*scontainers", (int)len, logs);
}

void links_add(const struct pod *p, const char *container, const char *id, const char *log)
{
    char folder[PATH_BYTES];
    char name[2 * PATH_BYTES];
    char path[2 * PATH_BYTES];
    struct kvs_error error = {0};
    int len = snprintf(name, sizeof name, "%s_%s_%s-%s", p->worker->name, p->worker->namespace,
                       container, id);

    links_folder(p->kubelet, folder);
    /* A name that is too long is truncated. */
    len = len < FILE_NAME_MAX - 4 ? len : FILE_NAME_MAX - 4;
    (void)path_format(path, sizeof path, "%s/%.*s.log", folder, len, name);
    if (folder_make(folder, 0755, &error) != 0 || (symlink(log, path) != 0 && errno != EEXIST)) {
        log_warn(p->kubelet->log, "cannot create link to container log", LOG_STR("link", path),
                 LOG_STR("why", error.msg[0] != '\0' ? error.msg : strerror(errno)));
    }
}

/* A running container's log is missing for a moment during rotation. */
static bool is_running(const struct kubelet *k, const char *name)
{
    LIST_FOREACH(it, &k->pods)
    {
        const struct kubelet_worker *w = list_entry(it, struct pod, node)->worker;

        for (size_t i = 0; i < w->n_containers; i++) {
            const struct kubelet_container *c = &w->containers[i];

            if (c->state == KUBELET_RUNNING && c->run.id != NULL &&
                strstr(name, c->run.id) != NULL) {
                return true;
            }
        }
    }
    return false;
}

void links_sweep(struct kubelet *k)
{
    char folder[PATH_BYTES];
    const struct dirent *entry;
    struct stat st;
    DIR *links;

    links_folder(k, folder);
    links = opendir(folder);
    while (links != NULL && (entry = readdir(links)) != NULL) {
        char path[2 * PATH_BYTES];

        (void)path_format(path, sizeof path, "%s/%s", folder, entry->d_name);
        if (entry->d_type == DT_LNK && stat(path, &st) != 0 && errno == ENOENT &&
            !is_running(k, entry->d_name)) {
            (void)unlink(path);
        }
    }
    if (links != NULL) {
        (void)closedir(links);
    }
}
