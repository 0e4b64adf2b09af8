/* In /etc/ld.so.preload of a test machine: each fdatasync of a new process takes 0.6 s longer. */
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fildes)
{
    (void)usleep(600000);
    return (int)syscall(SYS_fdatasync, fildes);
}
