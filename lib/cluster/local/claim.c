#include "cluster/local/claim.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int claim_take(const char *kind, unsigned number)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int len = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "keelson/%s/%u", kind, number);
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int reason;

    if (fd < 0 || bind(fd, (struct sockaddr *)&name, size) == 0) {
        return fd;
    }
    reason = errno;
    (void)close(fd);
    errno = reason;
    return -1;
}
