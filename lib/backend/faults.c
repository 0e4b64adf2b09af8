#include "backend/faults.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backend/calls.h"

enum { WATCHED_MAX = 4096 };

/* The handler follows `backend` only for an address in its map, which is then in use. */
struct watched {
    struct backend *backend;
    _Atomic uintptr_t begin;
    _Atomic size_t bytes; /* 0: the entry is free */
};

/* Global because a handler has no argument. The handler takes no lock. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    size_t n_watched;
    size_t os_page_bytes;
    bool is_set;
    struct sigaction before;
    struct watched maps[WATCHED_MAX];
} faults;

static bool fault_mend(uint8_t *address)
{
    for (size_t i = 0; i < WATCHED_MAX; i++) {
        const struct watched *w = &faults.maps[i];
        size_t bytes = w->bytes;

        if ((uintptr_t)address - w->begin < bytes) {
            (void)backend_set_damaged(w->backend,
                                      "the file is too short, or the disk cannot read it");
            call_escape();
            return mmap(address - (uintptr_t)address % faults.os_page_bytes, faults.os_page_bytes,
                        PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED;
        }
    }
    return false;
}

static void fault_pass_on(int number, siginfo_t *info, void *context)
{
    struct sigaction before = faults.before;
    bool is_ignored = before.sa_handler == SIG_IGN;

    if (before.sa_handler == SIG_DFL || (is_ignored && info->si_code > 0)) {
        (void)signal(number, SIG_DFL);
        (void)raise(number);
        return;
    }
    if (((unsigned)before.sa_flags & SA_RESETHAND) != 0) {
        faults.before.sa_handler = SIG_DFL;
    }
    if (!is_ignored && (before.sa_flags & SA_SIGINFO) != 0) {
        before.sa_sigaction(number, info, context);
    } else if (!is_ignored) {
        before.sa_handler(number);
    }
}

static void on_fault(int number, siginfo_t *info, void *context)
{
    int saved_errno = errno;

    if (info->si_code <= 0 || !fault_mend(info->si_addr)) {
        fault_pass_on(number, info, context);
    }
    errno = saved_errno;
}

static struct watched *watched_by(const struct backend *b)
{
    for (size_t i = 0; i < WATCHED_MAX; i++) {
        if (faults.maps[i].backend == b) {
            return &faults.maps[i];
        }
    }
    return NULL;
}

/* A program that restores what it had saved earlier removes our handler with that. */
static bool handler_is_removed(void)
{
    struct sigaction now;

    return sigaction(SIGBUS, NULL, &now) == 0 &&
           (now.sa_handler == SIG_DFL || now.sa_handler == faults.before.sa_handler);
}

int faults_watch(struct backend *b)
{
    const struct sigaction ours = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    struct watched *w;

    (void)pthread_mutex_lock(&lock);
    if (!faults.is_set || handler_is_removed()) {
        faults.os_page_bytes = (size_t)sysconf(_SC_PAGESIZE);
        faults.is_set = sigaction(SIGBUS, &ours, &faults.before) == 0;
    }
    w = watched_by(NULL);
    if (w != NULL) {
        w->backend = b;
        w->begin = (uintptr_t)b->map.base;
        w->bytes = b->map.bytes;
        faults.n_watched++;
    }
    (void)pthread_mutex_unlock(&lock);
    return w != NULL ? 0 : KVS_E_NOMEM;
}

void faults_unwatch(struct backend *b)
{
    struct sigaction now;
    struct watched *w;

    (void)pthread_mutex_lock(&lock);
    w = watched_by(b);
    if (w != NULL) {
        w->bytes = 0;
        w->backend = NULL;
        faults.n_watched--;
    }
    /* A handler that was set after ours may call ours, and stays. */
    if (faults.n_watched == 0 && sigaction(SIGBUS, NULL, &now) == 0 &&
        now.sa_sigaction == on_fault) {
        faults.is_set = sigaction(SIGBUS, &faults.before, NULL) != 0;
    }
    (void)pthread_mutex_unlock(&lock);
}

void faults_unblock(void)
{
    static _Thread_local bool is_unblocked;
    sigset_t bus;

    if (!is_unblocked) {
        (void)sigemptyset(&bus);
        (void)sigaddset(&bus, SIGBUS);
        is_unblocked = pthread_sigmask(SIG_UNBLOCK, &bus, NULL) == 0;
    }
}
