#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/resources/cgroup.h"
#include "kube/node/kubelet/driver/cgroups/slices.h"

#define CGROUPS "/sys/fs/cgroup"

enum { FILE_PATH_BYTES = PATH_BYTES + 384, STAT_BYTES = 8192, PROCS_BYTES = 1 << 20 };

int cgroup_tree_version(void)
{
    return access(CGROUPS "/cgroup.controllers", F_OK) == 0 ? 2 : 1;
}

/* If `name` is "", the result is the directory. */
static void
locate(const char *controller, const char *path, const char *name, char to[FILE_PATH_BYTES])
{
    (void)path_format(to, FILE_PATH_BYTES, CGROUPS "%s%s%s/%s",
                      cgroup_tree_version() == 1 ? "/" : "",
                      cgroup_tree_version() == 1 ? controller : "", path, name);
}

bool cgroup_tree_is_writable(void)
{
    char file[FILE_PATH_BYTES];

    locate("memory", "", "cgroup.procs", file);
    return access(file, W_OK) == 0;
}

bool cgroup_tree_exists(const char *path)
{
    char folder[FILE_PATH_BYTES];

    locate("memory", path, "", folder);
    return access(folder, F_OK) == 0;
}

bool cgroup_tree_has_controller(const char *name)
{
    char file[FILE_PATH_BYTES];
    BUF(names);

    locate(name, "", cgroup_tree_version() == 1 ? "cgroup.procs" : "cgroup.controllers", file);
    if (cgroup_tree_version() == 1) {
        return access(file, F_OK) == 0;
    }
    return folder_read(file, STAT_BYTES, &names) &&
           memmem(names.data, names.len, name, strlen(name)) != NULL;
}

bool cgroup_tree_has_unified_memory(void)
{
    return cgroup_tree_version() == 2 && cgroup_tree_has_controller("memory") &&
           cgroup_tree_is_writable();
}

int cgroup_tree_swap_version(const char *path)
{
    char file[FILE_PATH_BYTES];

    locate("memory", path,
           cgroup_tree_version() == 1 ? "memory.memsw.limit_in_bytes" : "memory.swap.max", file);
    return access(file, F_OK) == 0 ? cgroup_tree_version() : 0;
}

/* --- limits ----------------------------------------------------------------------------------- */

/* Returns errno. */
static int write_value(const char *file, const char *value)
{
    int fd = open(file, O_WRONLY | O_CLOEXEC);
    int err = fd < 0 || write(fd, value, strlen(value)) < 0 ? errno : 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return err;
}

/* In cgroup v2 each parent must enable the controller for its children. If one cannot, the
 * controller's files are missing, and the caller notices. The same holds for a hierarchy that v1
 * lacks. */
static int make_all(const char *controller, const char *path, struct kvs_error *error)
{
    char file[FILE_PATH_BYTES];
    char part[PATH_BYTES] = "";
    char enable[32];

    locate(controller, "", "cgroup.procs", file);
    if (access(file, F_OK) != 0) {
        return 0;
    }
    (void)snprintf(enable, sizeof enable, "+%s", controller);
    for (size_t len = 0; path[len] != '\0';) {
        if (cgroup_tree_version() == 2) {
            locate(controller, part, "cgroup.subtree_control", file);
            (void)write_value(file, enable);
        }
        len += 1 + strcspn(path + len + 1, "/");
        (void)path_format(part, sizeof part, "%.*s", (int)len, path);
        locate(controller, part, "", file);
        if (mkdir(file, 0755) != 0 && errno != EEXIST) {
            return folder_fail(error, file);
        }
    }
    return 0;
}

static int
set_limit(const char *path, const struct kubelet_cgroup_file *limit, struct kvs_error *error)
{
    char file[FILE_PATH_BYTES];
    int err;

    locate(limit->controller, path, limit->name, file);
    err = write_value(file, limit->value);
    if (err == ENOENT) {
        return error_set(error, KVS_E_UNSUPPORTED,
                         "%s is not enforced: the cgroup controller %s is not available",
                         limit->name, limit->controller);
    }
    if (err != 0) {
        return error_set(error, KVS_E_IO, "cannot write %s to %s: %s", limit->value, file,
                         strerror(err));
    }
    return 0;
}

/* Limits huge pages already when they are mapped: "hugetlb.2MB.rsvd.max", since Linux 5.7. */
static void limit_reservations(const char *path, const struct kubelet_cgroup_file *limit)
{
    const char *end = strrchr(limit->name, '.');
    char name[sizeof limit->name + 8];
    char file[FILE_PATH_BYTES];

    (void)snprintf(name, sizeof name, "%.*s.rsvd%s", (int)(end - limit->name), limit->name, end);
    locate(limit->controller, path, name, file);
    (void)write_value(file, limit->value);
}

/* The files are written with the systemd driver too: systemd rounds values and does not report
 * failures. */
int cgroup_tree_apply(const char *path,
                      bool systemd,
                      const struct kubelet_machine *machine,
                      const struct kubelet_resources *limits,
                      struct kvs_error *error)
{
    struct kubelet_cgroup_file files[KUBELET_CGROUP_FILES_MAX];
    size_t n = kubelet_cgroup_files(machine, limits, cgroup_tree_version(), files);
    int err =
        systemd ? slices_apply(strrchr(path, '/') + 1, limits, cgroup_tree_version(), error) : 0;
    bool lacking = false;

    for (size_t i = 0; i < n && err == 0; i++) {
        err = make_all(files[i].controller, path, error);
        if (err == 0) {
            err = set_limit(path, &files[i], error);
        }
        if (err == 0 && strcmp(files[i].controller, "hugetlb") == 0) {
            limit_reservations(path, &files[i]);
        }
        if (err == KVS_E_UNSUPPORTED) {
            lacking = true;
            err = 0;
        }
    }
    return err == 0 && lacking ? KVS_E_UNSUPPORTED : err;
}

/* --- removal ---------------------------------------------------------------------------------- */

static void kill_processes(const char *folder)
{
    char file[FILE_PATH_BYTES + sizeof "cgroup.procs"];
    char *end;
    BUF(text);

    (void)path_format(file, sizeof file, "%scgroup.procs", folder);
    (void)folder_read(file, STAT_BYTES, &text);
    buf_append_u8(&text, 0);
    for (const char *at = (const char *)text.data;; at = end + 1) {
        long pid = strtol(at, &end, 10);

        if (*end != '\n') { /* the last number may be cut off */
            return;
        }
        if (pid > 0) { /* 0: in another PID namespace */
            (void)kill((pid_t)pid, SIGKILL);
        }
    }
}

static bool remove_folder(const char *folder);

/* Removes `path` from each directory in `parent`. */
static bool remove_in_each(const char *parent, const char *path)
{
    DIR *dir = opendir(parent);
    const struct dirent *entry;
    char folder[FILE_PATH_BYTES];
    bool ok = true;

    if (dir == NULL) {
        return true;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (entry->d_type == DT_DIR && entry->d_name[0] != '.') {
            ok = path_format(folder, sizeof folder, "%s%s%s/", parent, entry->d_name, path) &&
                 remove_folder(folder) && ok;
        }
    }
    (void)closedir(dir);
    return ok;
}

/* `folder` ends with a slash. False if it was in use; a later call finds it empty. */
static bool remove_folder(const char *folder)
{
    if (rmdir(folder) == 0 || errno != EBUSY) {
        return true;
    }
    kill_processes(folder);
    (void)remove_in_each(folder, "");
    return false;
}

/* The runtime creates the cgroup in every hierarchy. If it is interrupted while it creates a
 * container, it leaves that container's cgroup behind. */
int cgroup_tree_remove(const char *path, bool systemd, struct kvs_error *error)
{
    enum { TRIES = 100, PAUSE_US = 10000 };
    char folder[FILE_PATH_BYTES];
    int err = 0;

    locate("systemd", path, "", folder);
    if (systemd && access(folder, F_OK) == 0) {
        err = slices_stop(strrchr(path, '/') + 1, error);
    }
    for (int i = 0; i < TRIES; i++) {
        if (cgroup_tree_version() == 1 ? remove_in_each(CGROUPS "/", path)
                                       : remove_folder(folder)) {
            return err;
        }
        (void)usleep(PAUSE_US);
    }
    return error_set(error, KVS_E_IO, "the processes in %s do not end", strrchr(path, '/') + 1);
}

static bool find_container(const char *pod_path, const char *id, char path[PATH_BYTES])
{
    char folder[FILE_PATH_BYTES];
    const struct dirent *entry;
    DIR *dir;

    path[0] = '\0';
    locate("memory", pod_path, "", folder);
    dir = opendir(folder);
    if (dir == NULL) {
        return false;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (kubelet_usage_is_cgroup_of(entry->d_name, id)) {
            (void)path_format(path, PATH_BYTES, "%s/%s", pod_path, entry->d_name);
        }
    }
    (void)closedir(dir);
    return path[0] != '\0';
}

int cgroup_tree_kill_container(const char *pod_path, const char *id, struct kvs_error *error)
{
    char path[PATH_BYTES];

    return find_container(pod_path, id, path) ? cgroup_tree_remove(path, false, error) : 0;
}

/* --- usage ------------------------------------------------------------------------------------ */

/* The number after the first `key` of the file. */
static uint64_t
read_number(const char *controller, const char *path, const char *name, const char *key)
{
    char file[FILE_PATH_BYTES];
    const char *at = NULL;
    BUF(text);

    locate(controller, path, name, file);
    if (folder_read(file, STAT_BYTES, &text)) {
        buf_append_u8(&text, 0);
        at = strstr((const char *)text.data, key);
    }
    return at != NULL ? strtoull(at + strlen(key), NULL, 10) : 0;
}

bool cgroup_tree_is_protected(const char *path)
{
    return read_number("memory", path, "memory.min", "") > 0;
}

uint64_t cgroup_tree_processes(const char *path)
{
    return read_number("pids", path, "pids.current", "");
}

uint64_t cgroup_tree_working_bytes(const char *path)
{
    bool v1 = cgroup_tree_version() == 1;
    uint64_t used =
        read_number("memory", path, v1 ? "memory.usage_in_bytes" : "memory.current", "");
    uint64_t cache = read_number("memory", path, "memory.stat",
                                 v1 ? "\ntotal_inactive_file " : "\ninactive_file ");

    return used > cache ? used - cache : 0;
}

uint64_t cgroup_tree_container_bytes(const char *pod_path, const char *id)
{
    char path[PATH_BYTES];

    return find_container(pod_path, id, path) ? cgroup_tree_working_bytes(path) : 0;
}

/* No limit reads as 0 in version 2 ("max"), and as a huge number in version 1. */
void cgroup_tree_drop_lower(const char *path, struct kubelet_resources *limits)
{
    bool v1 = cgroup_tree_version() == 1;
    uint64_t quota = read_number("cpu", path, v1 ? "cpu.cfs_quota_us" : "cpu.max", "");
    uint64_t memory = read_number("memory", path, v1 ? "memory.limit_in_bytes" : "memory.max", "");

    if (quota == 0 || quota > (uint64_t)limits->cpu_quota_us) {
        limits->cpu_quota_us = limits->cpu_period_us = 0;
    }
    if (memory == 0 || memory > (uint64_t)limits->memory_bytes) {
        limits->memory_bytes = 0;
        limits->memory_qos.is_set = false;
    }
}

static void read_file(void *path, const char *controller, const char *name, struct buf *to)
{
    char file[FILE_PATH_BYTES];

    locate(controller, path, name, file);
    (void)folder_read(file, strcmp(name, "cgroup.procs") == 0 ? PROCS_BYTES : STAT_BYTES, to);
}

void cgroup_tree_pressure(const char *path, struct kubelet_psi ret[KUBELET_PSI_COUNT])
{
    if (cgroup_tree_version() == 2) {
        kubelet_usage_pressure(read_file, (void *)(uintptr_t)path, ret);
    }
}

static struct kubelet_io *name_devices(struct kubelet_io *first)
{
    for (struct kubelet_io *io = first; io != NULL; io = io->next) {
        char target[FILE_PATH_BYTES] = "";
        char link[FILE_PATH_BYTES];

        (void)path_format(link, sizeof link, "/sys/dev/block/%s", io->device);
        if (readlink(link, target, sizeof target - 1) > 0) {
            (void)snprintf(io->device, sizeof io->device, "/dev/%.32s", basename(target));
        }
    }
    return first;
}

void cgroup_tree_measure(const char *path,
                         int64_t at_ms,
                         bool with_pressure,
                         struct kubelet_container_usage *to)
{
    kubelet_usage_cgroup(cgroup_tree_version(), read_file, (void *)(uintptr_t)path, &to->cgroup);
    (void)kubelet_usage_of_cgroup(&to->cgroup, at_ms, &to->usage);
    if (with_pressure) {
        cgroup_tree_pressure(path, to->pressure);
    }
}

/* Runtimes name container cgroups differently, so this searches the pod's cgroup for them. */
void cgroup_tree_measure_pod(struct kubelet_pod_usage *pod,
                             int64_t at_ms,
                             bool with_io,
                             bool with_pressure,
                             struct arena *arena)
{
    struct kubelet_container_usage whole = {0};
    char path[PATH_BYTES];

    cgroup_tree_measure(pod->cgroup_path, at_ms, with_pressure, &whole);
    pod->usage = whole.usage;
    pod->cgroup = whole.cgroup;
    memcpy(pod->pressure, whole.pressure, sizeof pod->pressure);
    for (size_t i = 0; i < pod->n_containers; i++) {
        struct kubelet_container_usage *c = &pod->containers[i];

        if (find_container(pod->cgroup_path, c->id, path)) {
            cgroup_tree_measure(path, at_ms, with_pressure, c);
            c->io =
                with_io
                    ? name_devices(kubelet_usage_io(cgroup_tree_version(), read_file, path, arena))
                    : NULL;
        }
    }
}

bool cgroup_tree_own_path(char ret_path[PATH_BYTES])
{
    const char *prefix = cgroup_tree_version() == 2 ? "\n0::" : ":memory:";
    const char *at;
    BUF(text);

    buf_append_u8(&text, '\n');
    (void)folder_read("/proc/self/cgroup", STAT_BYTES, &text);
    buf_append_u8(&text, 0);
    at = strstr((const char *)text.data, prefix);
    at = at != NULL ? at + strlen(prefix) : "";
    return at[0] == '/' && path_format(ret_path, PATH_BYTES, "%.*s", (int)strcspn(at, "\n"), at);
}
