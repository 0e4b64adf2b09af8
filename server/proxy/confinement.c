#include "confinement.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"

/* A rule needs its path to exist. If that cannot be made, whoever uses it reports the failure. */
static void allow_folder(const char *path, enum confine_access how)
{
    (void)file_make_dirs(path, 0755);
    if (access(path, F_OK) == 0) {
        confine_allow(path, how);
    }
}

/* iptables, ipset and modprobe. The legacy iptables locks a file. */
static void allow_programs(void)
{
    const char *lock = getenv("XTABLES_LOCKFILE");
    char folder[PATH_MAX];
    int fd;

    for (const char *at = getenv("PATH"); at != NULL && *at != '\0'; at += *at == ':') {
        size_t len = strcspn(at, ":");

        if (path_format(folder, sizeof folder, "%.*s", (int)len, at)) {
            confine_allow(folder, CONFINE_RUN);
        }
        at += len;
    }
    lock = lock != NULL && lock[0] != '\0' ? lock : "/run/xtables.lock";
    fd = open(lock, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)close(fd);
        confine_allow(lock, CONFINE_WRITE);
    }
}

/* keelson-cni restores host ports from its records. In its folder it may be a link, or a script
 * that names it as the interpreter. */
static void allow_plugin(const char *folder)
{
    char path[PATH_MAX];
    FILE *script;

    if (!path_format(path, sizeof path, "%s/keelson-cni", folder)) {
        return;
    }
    confine_allow(folder, CONFINE_RUN);
    confine_allow(path, CONFINE_RUN);
    script = fopen(path, "re");
    if (script != NULL) {
        if (fscanf(script, "#!%255s", path) == 1) {
            confine_allow(path, CONFINE_RUN);
        }
        (void)fclose(script);
    }
    allow_folder("/var/lib/cni/networks", CONFINE_READ);
}

int proxy_confine(const struct proxy_process_options *o, struct kvs_error *error)
{
    const struct proxy_network_settings *network = &o->settings->network;

    /* It stays open: once procfs has dropped a directory from its cache, it makes a new inode. */
    if (open("/proc/sys/net", O_PATH | O_CLOEXEC) < 0) {
        return error_errno(error, "/proc/sys/net");
    }
    confine_allow("/proc/sys/net", CONFINE_WRITE);
    allow_programs();
    if (o->cni_folder != NULL) {
        allow_folder(o->cni_folder, CONFINE_WRITE);
        /* The other usual folders are below /usr. */
        allow_plugin(network->plugin_folder != NULL ? network->plugin_folder : "/opt/cni/bin");
    }
    if (network->shares_mtu) { /* where runtimes mount the namespaces of pods */
        allow_folder("/run/netns", CONFINE_READ);
        if (access("/run/docker", F_OK) == 0) {
            allow_folder("/run/docker/netns", CONFINE_READ);
        }
    }
    if (network->mode == POD_NETWORK_WIREGUARD) {
        confine_allow(network->key_folder, CONFINE_STATE);
    }
    return confine_self("kube-proxy", CONFINE_NETWORK, error);
}
