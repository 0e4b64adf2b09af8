/* keelson logs: what all parts of a cluster have written, in the order of time.
 *
 * The control plane's parts write to the cluster's folder, those of nodes that run containers to
 * their own. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/path.h"
#include "commands.h"
#include "log_file.h"
#include "log_line.h"

enum { LOGS_MAX = 128, PART_MAX = CLUSTER_NAME_MAX + 64, EVENTS = 4096 };

struct source {
    struct log_file file;
    char part[PART_MAX]; /* as it is shown: "kube-proxy", or "minikube-m02/kube-proxy" */
};

struct logs {
    const struct cluster *cluster;
    const struct logs_wanted *wanted;
    struct source found[LOGS_MAX];
    size_t n;
    char known[1024]; /* parts that nobody asked for */
    int status;
};

/* --- which ------------------------------------------------------------------------------------ */

/* "kube-apiserver" is that, and so is "apiserver", as `keelson status` has it; "etcd" is every
 * member, or who has the store inside. */
static bool is_part(const struct cluster *c, const char *part, const char *word)
{
    size_t len = strlen(word);

    if (strcmp(word, "etcd") == 0 && cluster_embeds_store(c)) {
        word = "kube-apiserver";
        len = strlen(word);
    }
    part += strncmp(part, "kube-", 5) == 0 && strncmp(word, "kube-", 5) != 0 ? 5 : 0;
    return strncmp(part, word, len) == 0 &&
           (part[len] == '\0' ||
            (part[len] == '-' && part[len + 1] >= '0' && part[len + 1] <= '9'));
}

/* Each word names the part, the node, or both as they are shown. */
static bool is_wanted(const struct logs *l, const char *node, const char *part, const char *shown)
{
    for (size_t i = 0; i < 2 && l->wanted->words[i] != NULL; i++) {
        const char *word = l->wanted->words[i];

        if (strcmp(word, node) != 0 && strcmp(word, shown) != 0 &&
            !is_part(l->cluster, part, word)) {
            return false;
        }
    }
    return true;
}

static bool is_known(const struct logs *l, const char *path)
{
    for (size_t i = 0; i < l->n; i++) {
        if (strcmp(l->found[i].file.path, path) == 0) {
            return true;
        }
    }
    return false;
}

/* Takes `path`. */
static void logs_open(struct logs *l, char *path, const char *shown)
{
    struct source *source = &l->found[l->n];

    if (l->n == LOGS_MAX || is_known(l, path)) {
        free(path);
    } else if (!log_file_open(&source->file, path)) {
        (void)fprintf(stderr, "keelson: %s: %s\n", path, strerror(errno));
        l->status = 1;
        free(path);
    } else {
        (void)snprintf(source->part, sizeof source->part, "%s", shown);
        l->n++;
    }
}

static int is_log(const struct dirent *entry)
{
    return fnmatch("?*.log", entry->d_name, 0) == 0;
}

/* `prefix`: of the parts' names as they are shown. */
static void logs_find_in(struct logs *l, const char *folder, const char *node, const char *prefix)
{
    struct dirent **files = NULL;
    int n = scandir(folder, &files, is_log, alphasort); /* -1: not there, or not yet */

    for (int i = 0; i < n; i++) {
        char shown[PART_MAX];
        size_t before = strlen(prefix);
        size_t known = strlen(l->known);
        char *path = NULL;

        (void)snprintf(shown, sizeof shown, "%s%.*s", prefix, (int)strlen(files[i]->d_name) - 4,
                       files[i]->d_name);
        if (!is_wanted(l, node, shown + before, shown)) {
            (void)snprintf(l->known + known, sizeof l->known - known, " %s", shown);
        } else if (asprintf(&path, "%s/%s", folder, files[i]->d_name) > 0) {
            logs_open(l, path, shown);
        }
        free(files[i]);
    }
    free(files);
}

static void machine_logs(const struct cluster *c, unsigned i, char ret_folder[2 * CLUSTER_PATH_MAX])
{
    char name[CLUSTER_NAME_MAX];

    cluster_machine(c, i, name);
    (void)path_format(ret_folder, 2 * CLUSTER_PATH_MAX, "%s/machines/%s/var/log", c->dir, name);
}

/* Also those that have come since the last time. */
static void logs_find(struct logs *l)
{
    const struct cluster *c = l->cluster;
    char folder[2 * CLUSTER_PATH_MAX];
    char name[CLUSTER_NAME_MAX];
    char prefix[CLUSTER_NAME_MAX + 1] = "";

    l->known[0] = '\0';
    logs_find_in(l, c->log_dir, c->saved.name, "");
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, name);
        if (c->saved.machines > 1) {
            (void)snprintf(prefix, sizeof prefix, "%s/", name);
        }
        machine_logs(c, i, folder);
        logs_find_in(l, folder, name, prefix);
    }
}

/* --- printing --------------------------------------------------------------------------------- */

/* Where the last `n` lines of all begin: among the last `n` of each. Returns how many of these come
 * before them. */
static size_t logs_seek_last(struct logs *l, size_t n)
{
    size_t total = 0;

    for (size_t i = 0; i < l->n; i++) {
        total += log_file_seek_last(&l->found[i].file, n);
    }
    return total > n ? total - n : 0;
}

static struct source *logs_first(struct logs *l, bool all)
{
    struct source *first = NULL;

    for (size_t i = 0; i < l->n; i++) {
        struct source *source = &l->found[i];

        if (log_file_next(&source->file, all) &&
            (first == NULL || source->file.time_ns < first->file.time_ns)) {
            first = source;
        }
    }
    return first;
}

/* All that is there; an unfinished line only if `all` is true. */
static void logs_print(struct logs *l, size_t skip, bool all)
{
    struct source *source;
    struct buf text;

    buf_init(&text);
    while ((source = logs_first(l, all)) != NULL) {
        buf_clear(&text);
        if (l->wanted->raw) {
            buf_append_view(&text, source->file.line);
            buf_append_u8(&text, '\n');
        } else {
            log_line_show(&text, source->file.time_ns, source->part, source->file.line);
        }
        if (skip > 0) {
            skip--;
        } else if (!l->wanted->only_problems || !log_line_is_routine(source->file.line)) {
            (void)fwrite(text.data, 1, text.len, stdout);
        }
        log_file_take(&source->file);
    }
    buf_fini(&text);
    (void)fflush(stdout);
}

/* --- following -------------------------------------------------------------------------------- */

/* Folders in which logs are, and those in which such folders come and go. */
static bool logs_watch(const struct cluster *c, int events)
{
    const unsigned what = IN_MODIFY | IN_CREATE | IN_MOVED_TO | IN_DELETE | IN_ONLYDIR;
    char folder[2 * CLUSTER_PATH_MAX];

    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        machine_logs(c, i, folder);
        for (char *end = strchr(folder + strlen(c->dir) + 1, '/'); end != NULL;
             end = strchr(end + 1, '/')) {
            char part[2 * CLUSTER_PATH_MAX];

            (void)path_format(part, sizeof part, "%.*s", (int)(end - folder), folder);
            (void)inotify_add_watch(events, part, what);
        }
        (void)inotify_add_watch(events, folder, what);
    }
    return inotify_add_watch(events, c->dir, what) >= 0 &&
           inotify_add_watch(events, c->log_dir, what) >= 0;
}

/* Waits until something has been written. False: the cluster has been deleted. */
static bool logs_await(struct logs *l, int events)
{
    _Alignas(struct inotify_event) char bytes[EVENTS];
    ssize_t len = read(events, bytes, sizeof bytes);
    unsigned seen = 0;
    bool is_there;

    for (ssize_t at = 0; at < len;) {
        const struct inotify_event *event = (const struct inotify_event *)(bytes + at);

        seen |= event->mask;
        at += (ssize_t)sizeof *event + event->len;
    }
    if ((seen & (IN_CREATE | IN_MOVED_TO | IN_DELETE | IN_Q_OVERFLOW)) == 0) {
        return len > 0;
    }
    is_there = logs_watch(l->cluster, events);
    for (size_t i = 0; i < l->n; i++) {
        log_file_refresh(&l->found[i].file);
    }
    logs_find(l);
    return is_there;
}

static void logs_follow(struct logs *l, int events, size_t skip)
{
    do {
        logs_print(l, skip, false);
        skip = 0;
    } while (logs_await(l, events));
}

static int logs_show(struct logs *l, int events)
{
    const char *const *words = l->wanted->words;
    size_t skip;

    logs_find(l);
    if (l->n == 0) {
        (void)fprintf(stderr, "keelson: no logs of %s%s%s found; available:%s\n",
                      words[0] == NULL ? "any component" : words[0],
                      words[0] == NULL || words[1] == NULL ? "" : " ",
                      words[0] == NULL || words[1] == NULL ? "" : words[1], l->known);
        return 1;
    }
    skip = l->wanted->last == LOGS_ALL ? 0 : logs_seek_last(l, (size_t)l->wanted->last);
    if (l->wanted->follow) {
        logs_follow(l, events, skip);
    } else {
        logs_print(l, skip, true);
    }
    return l->status;
}

int cmd_logs(const struct cluster *c, const struct logs_wanted *wanted)
{
    struct logs *l = calloc(1, sizeof *l);
    int events = wanted->follow ? inotify_init1(IN_CLOEXEC) : -1;
    bool watches = events >= 0 && logs_watch(c, events); /* before reading: nothing is missed */
    int status = 1;

    if (l == NULL || (wanted->follow && !watches)) {
        (void)fprintf(stderr, "keelson: cannot follow %s: %s%s\n", c->log_dir, strerror(errno),
                      errno == EMFILE   ? "; raise the sysctl fs.inotify.max_user_instances"
                      : errno == ENOSPC ? "; raise the sysctl fs.inotify.max_user_watches"
                                        : "");
    } else {
        l->cluster = c;
        l->wanted = wanted;
        status = logs_show(l, events);
        for (size_t i = 0; i < l->n; i++) {
            log_file_close(&l->found[i].file);
            free(l->found[i].file.path);
        }
    }
    free(l);
    if (events >= 0) {
        (void)close(events);
    }
    return status;
}
