/* LD_PRELOAD for a server: while somebody else holds a lock on the file $KEELSON_STALL, its disk
 * does not answer. While that file holds a byte, syncs fail with it as errno. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((visibility("default"))) int fdatasync(int fd);

int fdatasync(int fd)
{
    const char *path = getenv("KEELSON_STALL");
    int gate = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    unsigned char error = 0;

    if (gate >= 0) {
        (void)flock(gate, LOCK_SH);
        error = read(gate, &error, 1) == 1 ? error : 0;
        (void)close(gate);
    }
    if (error != 0) {
        errno = error;
        return -1;
    }
    return (int)syscall(SYS_fdatasync, fd);
}
