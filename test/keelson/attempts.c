/* LD_PRELOAD for a server: at SIGUSR2 it tries what its confinement forbids, with the file
 * $KEELSON_FOREIGN, and prints each errno. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static char *foreign;

static int errno_of(int result)
{
    return result < 0 ? errno : 0;
}

static void attempt(int signal_number)
{
    int before = errno;
    char line[128];
    int len =
        snprintf(line, sizeof line,
                 "attempts: read=%d write=%d chmod=%d unshare=%d packet=%d signal=%d run=%d\n",
                 errno_of(open(foreign, O_RDONLY)), errno_of(open(foreign, O_WRONLY)),
                 errno_of(chmod(foreign, 0700)), errno_of(unshare(CLONE_FS)),
                 errno_of(socket(AF_PACKET, SOCK_RAW, 0)), errno_of(kill(getppid(), 0)),
                 errno_of(execv("/bin/true", (char *[]){foreign, NULL})));

    (void)signal_number;
    (void)!write(STDERR_FILENO, line, (size_t)len);
    errno = before;
}

__attribute__((constructor)) static void set_up(void)
{
    foreign = getenv("KEELSON_FOREIGN");
    (void)sigaction(SIGUSR2, &(struct sigaction){.sa_handler = attempt, .sa_flags = SA_RESTART},
                    NULL);
}
