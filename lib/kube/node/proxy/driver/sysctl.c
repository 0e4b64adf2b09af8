#include "kube/node/proxy/driver/sysctl.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"

enum { VALUE_MAX = 32, PATH_MAX_LEN = 128 };

static int sysctl_fail(const char *name, struct kvs_error *error)
{
    int why = errno;

    return error_set(error, why == ENOENT ? KVS_E_NOT_FOUND : KVS_E_UNAVAILABLE, "/proc/sys/%s: %s",
                     name, strerror(why));
}

int sysctl_get(const char *name, uint64_t *ret_value, struct kvs_error *error)
{
    char path[PATH_MAX_LEN];
    char text[VALUE_MAX] = "";
    int fd;

    if (!path_format(path, sizeof path, "/proc/sys/%s", name)) {
        return sysctl_fail(name, error);
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, text, sizeof text - 1) < 0) {
        (void)sysctl_fail(name, error);
    } else {
        *ret_value = strtoull(text, NULL, 10);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return text[0] == '\0' ? KVS_E_NOT_FOUND : 0;
}

int sysctl_set(const char *name, uint64_t value, struct kvs_error *error)
{
    char path[PATH_MAX_LEN];
    char text[VALUE_MAX];
    uint64_t now;
    int err = sysctl_get(name, &now, error);
    ssize_t n;
    int fd;

    if (err != 0 || now == value) {
        return err;
    }
    if (!path_format(path, sizeof path, "/proc/sys/%s", name)) {
        return sysctl_fail(name, error);
    }
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return sysctl_fail(name, error);
    }
    n = snprintf(text, sizeof text, "%" PRIu64 "\n", value);
    err = write(fd, text, (size_t)n) == n ? 0 : sysctl_fail(name, error);
    (void)close(fd);
    return err;
}

static bool sysctl_is(const char *name, uint64_t value)
{
    struct kvs_error ignored;
    uint64_t now;

    return sysctl_get(name, &now, &ignored) == 0 && now == value;
}

/* When forwarding begins, the kernel deletes the routes from advertisements and ignores further
 * ones, except where accept_ra is 2. The entry "default" covers interfaces that appear later. */
static int sysctl_keep_advertisements(struct kvs_error *error)
{
    DIR *interfaces = opendir("/proc/sys/net/ipv6/conf");
    const struct dirent *entry;
    int err = 0;

    if (interfaces == NULL) {
        return sysctl_fail("net/ipv6/conf", error);
    }
    while (err == 0 && (entry = readdir(interfaces)) != NULL) {
        char accepts[64];
        char forwards[64];

        (void)path_format(accepts, sizeof accepts, "net/ipv6/conf/%s/accept_ra", entry->d_name);
        (void)path_format(forwards, sizeof forwards, "net/ipv6/conf/%s/forwarding", entry->d_name);
        if (sysctl_is(accepts, 1) && sysctl_is(forwards, 0)) {
            err = sysctl_set(accepts, 2, error);
        }
    }
    (void)closedir(interfaces);
    return err;
}

int sysctl_forward(bool is_six, struct kvs_error *error)
{
    const char *name = is_six ? "net/ipv6/conf/all/forwarding" : "net/ipv4/ip_forward";
    int err = is_six && sysctl_is(name, 0) ? sysctl_keep_advertisements(error) : 0;

    return err != 0 ? err : sysctl_set(name, 1, error);
}
