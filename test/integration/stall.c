/* LD_PRELOAD for a server: while somebody else holds a lock on the file $KEELSON_STALL, its disk
 * does not answer. While that file holds a byte, syncs fail with it as errno; from 128 on,
 * the next sync raises the signal of that number minus 128. Text after the byte is a pattern for
 * the paths that it applies to. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((visibility("default"))) int fdatasync(int fd);

enum { SIGNAL_BASE = 128, GATE = 900 };

/* A server cannot open the file once it has confined itself, also not after it has restarted. */
__attribute__((constructor)) static void open_gate(void)
{
    const char *path = getenv("KEELSON_STALL");

    if (path != NULL && fcntl(GATE, F_GETFD) < 0 &&
        dup2(open(path, O_RDWR | O_CLOEXEC), GATE) < 0) {
        abort();
    }
}

static bool path_matches(int fd, const char *pattern)
{
    char name[32];
    char path[PATH_MAX] = "";

    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    return readlink(name, path, sizeof path - 1) > 0 && fnmatch(pattern, path, 0) == 0;
}

int fdatasync(int fd)
{
    const char *only = getenv("KEELSON_STALL_ONLY"); /* a pattern; other files pass the gate */
    unsigned char error = 0;

    if ((only == NULL || path_matches(fd, only)) && flock(GATE, LOCK_SH) == 0) {
        char order[64] = "";

        if (pread(GATE, order, sizeof order - 1, 0) > 0 &&
            (order[1] == '\0' || path_matches(fd, order + 1))) {
            error = (unsigned char)order[0];
        }
        (void)flock(GATE, LOCK_UN);
        if (error >= SIGNAL_BASE && ftruncate(GATE, 0) == 0) {
            if (error == SIGNAL_BASE + SIGABRT) {
                abort(); /* also in a thread that blocks the signal */
            }
            (void)raise(error - SIGNAL_BASE);
        }
    }
    if (error != 0) {
        errno = error;
        return -1;
    }
    return (int)syscall(SYS_fdatasync, fd);
}
