/* In /etc/ld.so.preload of a test machine: each sync takes longer by the milliseconds in
 * /etc/sync-delay, which may change at any time. Go programs are not affected. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static const uint32_t none;
static const volatile uint32_t *delay_ms = &none;

__attribute__((constructor)) static void map_delay(void)
{
    int fd = open("/etc/sync-delay", O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        void *mapped = mmap(NULL, sizeof none, PROT_READ, MAP_SHARED, fd, 0);

        delay_ms = mapped != MAP_FAILED ? mapped : &none;
        (void)close(fd);
    }
}

int fdatasync(int fildes)
{
    (void)usleep(*delay_ms * 1000);
    return (int)syscall(SYS_fdatasync, fildes);
}

int fsync(int fd)
{
    (void)usleep(*delay_ms * 1000);
    return (int)syscall(SYS_fsync, fd);
}
