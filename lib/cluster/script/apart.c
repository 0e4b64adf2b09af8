#include "cluster/script/apart.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/script/deadline.h"

/* False if the end has not come in time. */
static bool read_to_end(int fd, unsigned timeout_ms, struct buf *to)
{
    uint64_t until_ms = deadline_now_ms() + timeout_ms;

    for (uint64_t now_ms; (now_ms = deadline_now_ms()) < until_ms;) {
        char chunk[4096];
        ssize_t got;

        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)(until_ms - now_ms)) <= 0) {
            continue;
        }
        if ((got = read(fd, chunk, sizeof chunk)) <= 0) {
            return got == 0;
        }
        buf_append(to, chunk, (size_t)got);
    }
    return false;
}

const char *apart_call(const char *(*work)(void *ctx), void *ctx, unsigned timeout_ms)
{
    int status = 1;
    int ends[2];
    pid_t child;
    BUF(text);

    (void)fflush(stdout);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return NULL;
    }
    if ((child = fork()) == 0) {
        _exit(file_write_all(ends[1], view_str(work(ctx))) == 0 ? 0 : 1);
    }
    (void)close(ends[1]);
    if (child > 0 && read_to_end(ends[0], timeout_ms, &text)) {
        (void)waitpid(child, &status, 0);
    } else if (child > 0) {
        (void)kill(child, SIGKILL); /* it may never leave the kernel, so nobody waits for it */
    }
    (void)close(ends[0]);
    return status == 0 ? text_take(&text).data : NULL;
}
