#include "cluster/installed/procedures/teardown.h"

#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/path.h"
#include "base/tree.h"
#include "cluster/installed/identity/admin.h"
#include "cluster/installed/machine/boot.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/machine/labels.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/network/nat_device.h"
#include "cluster/installed/services/grants.h"
#include "cluster/installed/services/named_files.h"
#include "cluster/installed/services/units.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define POD_CGROUPS     "/sys/fs/cgroup/{,*/}kubepods{,.slice}"
#define RUNTIME_CGROUPS "/sys/fs/cgroup/{,*/}system.slice/keelson-{containerd,kubelet}.service"
#define OWN_CGROUPS     "/sys/fs/cgroup/{,*/}" BOOT_CGROUP
#define SHIM_SOCKETS    "/run/containerd/s"
#define CNI_RESULTS     "/var/lib/cni/results"
#define LOGIND_DROP_INS "/etc/systemd/logind.conf.d"
#define SHUTDOWN_DELAY  LOGIND_DROP_INS "/99-kubelet.conf"

enum { TERMINATE_MS = 2000, GRACE_MS = 30000, KILL_MS = 20000 };

const char *const teardown_own_paths[] = {HOST_STORE,     HOST_CONTAINERD, HOST_LOGS,
                                          HOST_GENERATED, HOST_PROGRAMS,   HOST_PKI,
                                          HOST_HISTORY,   HOST_DOWNLOADS,  NULL};

/* New entries in these are the kubelet's, except for volumes and the two that users provide. */
static const char *const kubelet_dirs[] = {HOST_KUBELET, "/var/log/pods", "/var/log/containers"};

/* Removed if they are empty and were not there before. */
static const char *const created_dirs[] = {
    HOST_VOLUMES,          HOST_KUBELET, "/var/log/pods",
    "/var/log/containers", CNI_RESULTS,  "/var/lib/cni/networks",
    "/var/lib/cni",        SHIM_SOCKETS, "/run/containerd",
    HOST_MANIFESTS,        HOST_ETC,     HOST_IMAGES,
    HOST_BACKUPS,          HOST_DATA,    LOGIND_DROP_INS};

yyjson_mut_val *teardown_find_existing(void)
{
    yyjson_mut_val *found = jsonf("[]");

    for (size_t i = 0; i < ARRAY_LEN(created_dirs); i++) {
        if (files_exists(created_dirs[i])) {
            json_push(found, created_dirs[i]);
        }
    }
    if (files_exists(SHUTDOWN_DELAY)) {
        json_push(found, SHUTDOWN_DELAY);
    }
    for (size_t i = 0; i < ARRAY_LEN(kubelet_dirs); i++) {
        JSON_EACH(name, files_list(kubelet_dirs[i])) {
            json_push(found, textf("%s/%s", kubelet_dirs[i], json_str(name, "")));
        }
    }
    return found;
}

/* --- processes -------------------------------------------------------------------------------- */

/* The cgroups that match, and all below them; parents first. */
static yyjson_mut_val *find_cgroups(const char *pattern)
{
    yyjson_mut_val *all = jsonf("[]");
    glob_t found;

    for (const char *level = textf("%s/", pattern); glob(level, GLOB_BRACE, NULL, &found) == 0;
         level = textf("%s*/", level)) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            json_push(all, found.gl_pathv[i]);
        }
        globfree(&found);
    }
    return all;
}

/* Returns whether there was a process. */
static bool signal_cgroups(const char *pattern, int signal)
{
    bool has_any = false;

    JSON_EACH(cgroup, find_cgroups(pattern)) {
        const char *at = text_of(files_read(textf("%s/cgroup.procs", json_str(cgroup, ""))));
        char *end;

        for (long pid = strtol(at, &end, 10); end != at; at = end, pid = strtol(at, &end, 10)) {
            if (pid > 1 && pid != getpid()) {
                has_any = kill((pid_t)pid, signal) == 0 || has_any;
            }
        }
    }
    return has_any;
}

static bool end_processes(const char *pattern, unsigned grace_ms)
{
    struct deadline deadline = deadline_in(grace_ms);

    (void)signal_cgroups(pattern, SIGTERM);
    while (signal_cgroups(pattern, 0) && deadline_pause(&deadline)) {
    }
    deadline = deadline_in(KILL_MS);
    while (signal_cgroups(pattern, SIGKILL)) {
        if (!deadline_pause(&deadline)) {
            return fail("some processes in the cgroups %s do not exit; reboot and repeat this",
                        pattern);
        }
    }
    return true;
}

static bool end_cgroups(const char *pattern, unsigned grace_ms)
{
    struct deadline deadline;
    yyjson_mut_val *cgroups;
    yyjson_mut_val *last;

    if (!end_processes(pattern, grace_ms)) {
        return false;
    }
    deadline = deadline_in(KILL_MS);
    cgroups = find_cgroups(pattern);
    while ((last = yyjson_mut_arr_remove_last(cgroups)) != NULL) {
        while (rmdir(json_str(last, "")) != 0 && errno == EBUSY && deadline_pause(&deadline)) {
        }
    }
    return true;
}

bool teardown_has_pods(void)
{
    return signal_cgroups(POD_CGROUPS, 0);
}

bool teardown_stop_pods(void)
{
    return end_cgroups(POD_CGROUPS, TERMINATE_MS);
}

bool teardown_end_pods(void)
{
    return end_processes(POD_CGROUPS, GRACE_MS);
}

/* --- mounts and files ------------------------------------------------------------------------- */

/* A disk that the user has mounted at `dir` itself stays. */
static bool unmount_below(const char *dir)
{
    yyjson_mut_val *list = jsonf("[]");
    yyjson_mut_val *last;
    BUF(points);
    struct kvs_view all;
    bool ok;

    dir = files_resolve(dir);
    ok = !files_exists(dir) || tree_mounts(dir, &points) ||
         fail("cannot list the mounts in %s", dir);
    all = text_take(&points);
    for (size_t at = 0; at < all.len; at += strlen((const char *)all.data + at) + 1) {
        json_push(list, (const char *)all.data + at);
    }
    while ((last = yyjson_mut_arr_remove_last(list)) != NULL) {
        const char *point = json_str(last, "");

        if (!text_is(point, dir) && umount2(point, MNT_DETACH) != 0 && errno != EINVAL &&
            errno != ENOENT) {
            ok = fail("cannot unmount %s: %s", point, strerror(errno));
        }
    }
    return ok;
}

bool teardown_end_service(const char *unit, const char *folder)
{
    return end_processes(textf("/sys/fs/cgroup/{,*/}system.slice/%s", unit), 0) &&
           unmount_below(folder) && files_clear(folder);
}

/* A stream socket that is in use answers EPROTOTYPE, and its owner sees no connection. */
static bool is_abandoned_socket(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_abandoned;

    if (fd < 0) {
        return false;
    }
    (void)path_format(address.sun_path, sizeof address.sun_path, "%s", path);
    is_abandoned =
        connect(fd, (struct sockaddr *)&address, sizeof address) != 0 && errno == ECONNREFUSED;
    (void)close(fd);
    return is_abandoned;
}

/* A sandbox gets its network before its directory. The result then names only its namespace. */
static bool is_our_result(const char *path, yyjson_mut_val *sandboxes)
{
    JSON_EACH(sandbox, sandboxes) {
        if (strstr(path, json_str(sandbox, "")) != NULL) {
            return true;
        }
    }
    return strstr(text_of(files_read(path)), "\"" HOST_RUN "/containerd/") != NULL;
}

/* containerd keeps these outside its directories, beside those of other runtimes. It has no record
 * of the socket of a shim that was starting or ending. */
static void remove_runtime_traces(void)
{
    yyjson_mut_val *sandboxes = files_list(HOST_CONTAINERD "/io.containerd.grpc.v1.cri/sandboxes");

    if (!files_exists(HOST_CONTAINERD)) {
        return;
    }
    JSON_EACH(name, files_list(SHIM_SOCKETS)) {
        const char *path = textf(SHIM_SOCKETS "/%s", json_str(name, ""));

        if (is_abandoned_socket(path)) {
            (void)unlink(path);
        }
    }
    JSON_EACH(name, files_list(CNI_RESULTS)) {
        const char *path = textf(CNI_RESULTS "/%s", json_str(name, ""));

        if (is_our_result(path, sandboxes)) {
            (void)unlink(path);
        }
    }
}

static bool remove_kubelet_files(yyjson_mut_val *found, bool delete_volumes)
{
    bool ok = unmount_below(HOST_KUBELET "/pods") && unmount_below(HOST_KUBELET "/plugins");

    for (size_t i = 0; ok && i < ARRAY_LEN(kubelet_dirs); i++) {
        JSON_EACH(name, files_list(kubelet_dirs[i])) {
            const char *path = textf("%s/%s", kubelet_dirs[i], json_str(name, ""));

            if (!json_has(found, path) && !text_is(path, HOST_VOLUMES) &&
                !text_is(path, HOST_KUBELET "/pods") &&
                !text_is(path, HOST_KUBELET "/config.json") &&
                !text_is(path, HOST_KUBELET "/seccomp")) {
                ok = files_remove(path) && ok;
            }
        }
    }
    return ok && files_clear(HOST_KUBELET "/pods") &&
           (!delete_volumes || files_clear(HOST_VOLUMES));
}

/* The kubelet writes this file. logind keeps the longer delay until its next start. */
static void remove_shutdown_delay(yyjson_mut_val *found)
{
    if (!json_has(found, SHUTDOWN_DELAY)) {
        (void)unlink(SHUTDOWN_DELAY);
    }
}

static bool remove_network(bool has_proxy)
{
    const char *proxy = has_proxy ? programs_find(HOST_CURRENT, "kube-proxy") : NULL;

    JSON_EACH(result, files_list(CNI_RESULTS)) { /* of pods that ended under another network */
        if (view_starts_with(kube_json_str(result), "pods-")) {
            (void)unlink(textf(CNI_RESULTS "/%s", json_str(result, "")));
        }
    }
    return (proxy == NULL || run_checked(ARGS(proxy, "--cleanup"))) && nat_device_remove() &&
           files_remove("/var/lib/cni/networks/pods") && cni_folders_remove();
}

bool teardown_run(const struct host *h, enum teardown_mode mode)
{
    bool has_run = mode != TEARDOWN_UNSTARTED;
    bool hands_back = mode == TEARDOWN_HAND_BACK || !has_run;
    yyjson_mut_val *found = h->found;
    bool ok = units_remove() &&
              (hands_back ? !has_run || teardown_end_pods() : teardown_stop_pods()) &&
              end_cgroups(RUNTIME_CGROUPS, 0) && end_cgroups(OWN_CGROUPS, 0) && units_reload();

    /* Until the shims had ended, they could finish the start of a container. */
    if (!ok || (!hands_back && !end_cgroups(POD_CGROUPS, 0))) {
        return false;
    }
    if (!hands_back && !runtime_is_ours(h) && !runtime_remove_pods(h)) {
        (void)fail(
            "warning: stopped pods may remain in that runtime; crictl rmp --all removes them");
    }
    firewall_close(h);
    named_files_remove();
    remove_shutdown_delay(found);
    grants_withdraw();
    labels_remove();
    remove_runtime_traces();
    runtime_withdraw_socket();
    boot_unmount_run();
    ok = unmount_below(HOST_RUN) && unmount_below(HOST_CONTAINERD) &&
         (hands_back || remove_kubelet_files(found, mode == TEARDOWN_ALL)) &&
         remove_network(!hands_back || (has_run && component_runs_on(COMPONENT_PROXY, h))) &&
         files_clear(HOST_RUN) && admin_remove();
    for (size_t i = 0; ok && teardown_own_paths[i] != NULL; i++) {
        ok = files_clear(teardown_own_paths[i]);
    }
    if (!ok || !files_remove(DISKS_RECORD) || !files_remove(HOST_MACHINE) ||
        !files_remove(HOST_CLUSTER)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(created_dirs); i++) {
        data_dir_unlink(h); /* each may make room for the other */
        if (!json_has(found, created_dirs[i])) {
            (void)rmdir(created_dirs[i]);
        }
    }
    return true;
}
