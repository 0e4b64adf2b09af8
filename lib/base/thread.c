#include "base/thread.h"

#include <signal.h>

#include "kvstore/err.h"

int thread_start(pthread_t *ret_thread, const pthread_attr_t *attr, void *(*run)(void *), void *arg)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};
    sigset_t blocked;
    sigset_t before;
    int err;

    (void)sigfillset(&blocked);
    for (size_t i = 0; i < ARRAY_LEN(faults); i++) {
        (void)sigdelset(&blocked, faults[i]);
    }
    (void)pthread_sigmask(SIG_SETMASK, &blocked, &before);
    err = pthread_create(ret_thread, attr, run, arg);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return err == 0 ? 0 : KVS_E_AGAIN;
}
