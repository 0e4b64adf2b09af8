/* The process of a pod's sandbox: it keeps the pod's namespaces, and ends when it is told to. Where
 * it is the pod's first process, it also takes over those that lost their parent.
 *
 * Each pod has one, and a C library would take four times its memory. So the kernel enters main
 * directly, and main must not return. */
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/system_call.h"

#define BIT_OF(signum) ((uint64_t)1 << ((signum)-1))

int main(void)
{
    static const uint64_t awaited = BIT_OF(SIGTERM) | BIT_OF(SIGINT) | BIT_OF(SIGCHLD);
    long signum = 0;

    (void)SYSCALL(SYS_rt_sigprocmask, SIG_BLOCK, (uintptr_t)&awaited, 0, sizeof awaited);
    while (signum != SIGTERM && signum != SIGINT) {
        signum = SYSCALL(SYS_rt_sigtimedwait, (uintptr_t)&awaited, 0, 0, sizeof awaited);
        while (SYSCALL(SYS_wait4, (uintptr_t)-1, 0, WNOHANG) > 0) {
        }
    }
    return (int)SYSCALL(SYS_exit_group, 0);
}
