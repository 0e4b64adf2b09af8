#include "cgroup.h"

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "files.h"

#define CGROUPS "/sys/fs/cgroup"

enum { NUMBERS_BYTES = 32 };

static struct list slices = {&slices, &slices};

static bool is_unified(void)
{
    return access(CGROUPS "/cgroup.controllers", F_OK) == 0;
}

/* The path in a line of /proc/PID/cgroup, "4:cpu,cpuacct:/a/b", if it is that of `controller`. */
static bool path_in(struct kvs_view line, const char *controller, struct kvs_view *ret_path)
{
    const char *end = (const char *)line.data + line.len;
    const char *names = memchr(line.data, ':', line.len);
    const char *path = names != NULL ? memchr(names + 1, ':', (size_t)(end - names - 1)) : NULL;

    for (const char *name = names; name != NULL && name < path;) {
        const char *next = name + 1 + strcspn(name + 1, ",:");

        if (view_equal_str(view_between(name + 1, next), controller)) {
            *ret_path = view_between(path + 1, end);
            return true;
        }
        name = next;
    }
    return false;
}

/* A machine that is itself a container may have only a part of the hierarchy mounted. */
static char *find_folder(const char *lines, const char *controller)
{
    char folder[PATH_MAX];
    struct kvs_view path = {0};

    while (*lines != '\0' && !path_in(view_make(lines, strcspn(lines, "\n")), controller, &path)) {
        lines += strcspn(lines, "\n");
        lines += *lines == '\n';
    }
    while (path.len > 1) {
        const char *next = memchr((const char *)path.data + 1, '/', path.len - 1);

        if (path_format(folder, sizeof folder, CGROUPS "/%s%.*s", controller, PRINT_VIEW(path)) &&
            access(folder, F_OK) == 0) {
            return kvs_strdup(folder);
        }
        path =
            next != NULL ? view_skip(path, (size_t)(next - (const char *)path.data)) : view_str("");
    }
    return NULL;
}

const char *cgroup_read(const struct cgroup *g,
                        enum cgroup_controller controller,
                        const char *name,
                        struct buf *to)
{
    const char *folder = g->folders[g->is_unified ? CGROUP_MEMORY : controller];

    return folder != NULL ? files_read(folder, name, to) : files_read_fd(-1, to);
}

static uint64_t slice_kills(const struct cgroup *g)
{
    BUF(text);

    return files_number(files_read(g->slice, "memory.events", &text), "oom_kill");
}

/* Version 1 signals before the kill, and also when a parent runs out of memory or the cgroup is
 * removed. So the count decides there too, and is read again when a process has ended. False if the
 * cgroup is gone. */
static bool read_kills(struct cgroup *g)
{
    BUF(text);
    const char *lines = g->is_unified ? files_read_fd(g->oom.fd, &text)
                                      : cgroup_read(g, CGROUP_MEMORY, "memory.oom_control", &text);
    uint64_t n_kills = files_number(lines, "oom_kill");

    if (n_kills > g->n_kills) {
        g->n_kills = n_kills;
        g->killed(g);
    }
    return lines[0] != '\0';
}

/* After a kill in one container, keeps the others from taking it for theirs. */
static void account_for_kills(void)
{
    LIST_FOREACH(it, &slices)
    {
        struct cgroup *g = list_entry(it, struct cgroup, in_slices);
        uint64_t n = slice_kills(g);

        g->n_slice_kills = read_kills(g) ? n : g->n_slice_kills;
    }
}

/* systemd removes a cgroup as soon as it is empty. Then only its pod still has the count. */
void cgroup_check_kills(struct cgroup *g, bool was_killed)
{
    if (watch_is_open(&g->oom) && !read_kills(g) && was_killed && g->n_kills == 0 &&
        g->slice != NULL && slice_kills(g) > g->n_slice_kills) {
        g->n_kills = 1;
        g->killed(g);
    }
    if (g->n_kills > 0) {
        account_for_kills();
    }
}

static void check_again(struct timer *t)
{
    cgroup_check_kills(container_of(t, struct cgroup, after_signal), false);
}

static void oom_ready(struct watch *w)
{
    enum { KILL_MS = 500 };
    struct cgroup *g = container_of(w, struct cgroup, oom);
    eventfd_t n;

    if (!g->is_unified && eventfd_read(w->fd, &n) == 0) {
        timer_start(&g->after_signal, KILL_MS, check_again);
    }
    cgroup_check_kills(g, false);
}

/* A descriptor that becomes ready when memory runs out; -1 if there is none. */
static int open_oom(const struct cgroup *g)
{
    const char *folder = g->folders[CGROUP_MEMORY];
    char numbers[NUMBERS_BYTES];
    char path[PATH_MAX];
    int control;
    int fd;

    (void)path_format(path, sizeof path, "%s/%s", folder,
                      g->is_unified ? "memory.events" : "memory.oom_control");
    control = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (g->is_unified || control < 0) {
        return control;
    }
    fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    (void)snprintf(numbers, sizeof numbers, "%d %d", fd, control);
    if (!files_write(folder, "cgroup.event_control", view_str(numbers))) {
        files_close(&fd);
    }
    files_close(&control);
    return fd;
}

/* As in .../kubepods-burstable-podUID.slice/cri-containerd-ID.scope. */
static void find_slice(struct cgroup *g)
{
    char *parent = kvs_strdup(g->folders[CGROUP_MEMORY]);

    *strrchr(parent, '/') = '\0';
    if (view_ends_with(view_str(parent), ".slice") &&
        strstr(strrchr(parent, '/'), "-pod") != NULL) {
        g->slice = parent;
        g->n_slice_kills = slice_kills(g);
        list_push_back(&slices, &g->in_slices);
    } else {
        kvs_free(parent);
    }
}

/* A runtime that cannot make cgroups leaves the container among unrelated processes. */
static bool is_shared_with_shim(const char *lines)
{
    BUF(own);

    return strcmp(lines, files_read("/proc/self", "cgroup", &own)) == 0;
}

void cgroup_open(struct cgroup *g, pid_t pid, void (*killed)(struct cgroup *g))
{
    static const char *const names[CGROUP_CONTROLLERS] = {"memory", "cpu", "cpuacct", "pids",
                                                          "blkio"};
    char process[NUMBERS_BYTES];
    const char *lines;
    BUF(text);
    int fd;

    *g = (struct cgroup){.is_unified = is_unified(), .killed = killed};
    (void)path_format(process, sizeof process, "/proc/%d", (int)pid);
    lines = files_read(process, "cgroup", &text);
    for (size_t i = 0; i < (g->is_unified ? 1 : CGROUP_CONTROLLERS); i++) {
        g->folders[i] = find_folder(lines, g->is_unified ? "" : names[i]);
    }
    if (g->folders[CGROUP_MEMORY] != NULL && !is_shared_with_shim(lines) &&
        (fd = open_oom(g)) >= 0) {
        watch_open(&g->oom, fd, oom_ready);
        if (g->is_unified) {
            find_slice(g);
        }
    } else {
        warnx("OOM kills of process %d are not reported: it has no memory cgroup", (int)pid);
    }
}

void cgroup_close(struct cgroup *g)
{
    watch_close(&g->oom);
    timer_stop(&g->after_signal);
    if (g->slice != NULL) {
        list_remove(&g->in_slices);
        kvs_free(g->slice);
    }
    for (size_t i = 0; i < CGROUP_CONTROLLERS; i++) {
        kvs_free(g->folders[i]);
    }
}

static bool join(const char *hierarchy, const char *path, pid_t pid)
{
    char number[NUMBERS_BYTES];
    char folder[PATH_MAX];

    (void)snprintf(number, sizeof number, "%d", (int)pid);
    return path_format(folder, sizeof folder, CGROUPS "/%s/%s", hierarchy, path) &&
           files_write(folder, "cgroup.procs", view_str(number));
}

bool cgroup_join(const char *path, pid_t pid)
{
    const struct dirent *entry;
    bool has_joined = false;
    DIR *hierarchies;

    if (is_unified()) {
        return join("", path, pid);
    }
    hierarchies = opendir(CGROUPS);
    if (hierarchies == NULL) {
        return false;
    }
    while ((entry = readdir(hierarchies)) != NULL) {
        if (entry->d_type == DT_DIR && entry->d_name[0] != '.' && join(entry->d_name, path, pid)) {
            has_joined = true;
        }
    }
    (void)closedir(hierarchies);
    errno = ENOENT;
    return has_joined;
}
