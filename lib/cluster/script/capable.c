#include "cluster/script/capable.h"

#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/capability.h>

#include "base/attr.h"
#include "base/path.h"
#include "cluster/script/run.h"
#include "cluster/script/scratch.h"

/* Programs, and the packages of Debian that have them. */
static const struct {
    const char *program;
    const char *package;
} needs[] = {
    {"containerd", "containerd"}, {"runc", "runc"},   {"ip", "iproute2"},
    {"iptables", "iptables"},     {"mount", "mount"},
};

/* For ordinary users. */
static const struct {
    const char *program;
    const char *package;
} needs_of_users[] = {
    {"newuidmap", "uidmap"},
    {"slirp4netns", "slirp4netns"},
    {"rootlesskit", "rootlesskit"},
};

const char *capable_runtime(const char *bin)
{
    const char *slash = strrchr(bin, '/');
    const char *folder = textf("%.*s/libexec/keelson", slash == NULL ? 0 : (int)(slash - bin), bin);

    return access(textf("%s/containerd", folder), X_OK) == 0 ? folder : NULL;
}

unsigned capable_containerd_version(const char *ctr)
{
    const char *output;

    if (!run_quietly(ARGS(ctr, "--version"), &output)) {
        return 0;
    }
    return strstr(output, "/containerd/v") != NULL ? 2 : 1;
}

const char *capable_plugins(void)
{
    static const char *const folders[] = {"/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni"};
    char path[64];

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        (void)path_format(path, sizeof path, "%s/bridge", folders[i]);
        if (access(path, X_OK) == 0) {
            return folders[i];
        }
    }
    return NULL;
}

/* Containers within containers often may not. */
static bool may_make_namespaces(void)
{
    int first = geteuid() == 0 ? 0 : CLONE_NEWUSER;
    pid_t pid = fork();
    int status = 1;

    if (pid == 0) {
        _exit(unshare(first | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUTS) == 0 ? 0
                                                                                             : 1);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* Version 2, or a hierarchy of version 1; the folder that these are in is often read-only. */
bool capable_of_cgroups(void)
{
    return access("/sys/fs/cgroup/cgroup.procs", W_OK) == 0 ||
           access("/sys/fs/cgroup/memory/cgroup.procs", W_OK) == 0;
}

bool capable_is_guest(void)
{
    FILE *file = fopen("/proc/self/uid_map", "re");
    unsigned inside = 0;
    unsigned outside = 0;
    bool mapped =
        file != NULL && fscanf(file, "%u %u", &inside, &outside) == 2 && outside != inside;

    if (file != NULL) {
        (void)fclose(file);
    }
    return mapped;
}

bool capable_of_lower_scores(void)
{
    return !capable_is_guest() && prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE, 0, 0, 0) == 1;
}

static void add_missing(char *ret_missing, size_t size, const char *what)
{
    size_t len = strlen(ret_missing);

    (void)snprintf(ret_missing + len, size - len, "%s%s", len == 0 ? "" : ", ", what);
}

/* rootlesskit asks the same way. */
static bool has_user_ids(void)
{
    const struct passwd *user = getpwuid(geteuid()); /* there is one thread */
    const char *const args[] = {"getsubids", user == NULL ? "" : user->pw_name, NULL};

    return !run_exists(args[0]) || run_quietly(args, NULL);
}

/* Root lacks none of this. */
static void add_missing_of_users(char *ret_missing, size_t size)
{
    bool root_could = ret_missing[0] == '\0';
    char missing[128] = "";

    for (size_t i = 0; i < ARRAY_LEN(needs_of_users); i++) {
        if (!run_exists(needs_of_users[i].program)) {
            add_missing(missing, sizeof missing, needs_of_users[i].package);
        }
    }
    if (!has_user_ids()) {
        add_missing(missing, sizeof missing, "user ids in /etc/subuid");
    }
    if (access("/dev/net/tun", R_OK | W_OK) != 0) {
        add_missing(missing, sizeof missing, "access to /dev/net/tun");
    }
    if (missing[0] != '\0' && root_could) {
        add_missing(ret_missing, size, "root (sudo), or ");
        (void)strncat(ret_missing, missing, size - strlen(ret_missing) - 1);
    } else if (missing[0] != '\0') {
        add_missing(ret_missing, size, missing);
    }
}

bool capable_is_in_image(void)
{
    return access("/etc/keelson-image", F_OK) == 0;
}

/* An engine mounts /proc/sys read-only in every other container. */
static bool is_privileged_root(void)
{
    return geteuid() == 0 && may_make_namespaces() &&
           access("/proc/sys/net/ipv4/ip_forward", W_OK) == 0;
}

bool capable_of_containers(char *ret_missing, size_t size)
{
    bool is_user = geteuid() != 0;

    ret_missing[0] = '\0';
    if (capable_is_in_image() && !is_privileged_root()) { /* nothing can be installed there */
        add_missing(ret_missing, size, "this image to run as root and with --privileged");
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(needs); i++) {
        if (!run_exists(needs[i].program)) {
            add_missing(ret_missing, size, needs[i].package);
        }
    }
    if (!may_make_namespaces()) {
        add_missing(ret_missing, size, "permission to create namespaces");
    }
    if (!is_user && !capable_is_guest() && !capable_of_cgroups()) {
        add_missing(ret_missing, size, "a writable /sys/fs/cgroup");
    }
    if (is_user) {
        add_missing_of_users(ret_missing, size);
    }
    return ret_missing[0] == '\0';
}
