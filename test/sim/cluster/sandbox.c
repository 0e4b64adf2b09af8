#include "sandbox.h"

#include <err.h>
#include <execinfo.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "sim.h"

SIM_REPLACES(clock_gettime);
SIM_REPLACES(time);
SIM_REPLACES(getrandom);
SIM_REPLACES(RAND_bytes);

int __wrap_clock_gettime(clockid_t id, struct timespec *ret_time)
{
    const struct sim_process *p = sim_current();
    uint64_t ms = id == CLOCK_REALTIME ? sim_wall_ms() + (uint64_t)(p != NULL ? p->skew_ms : 0)
                                       : sim_now_ms();

    *ret_time = (struct timespec){(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};
    return 0;
}

time_t __wrap_time(time_t *ret_time)
{
    struct timespec now;

    (void)__wrap_clock_gettime(CLOCK_REALTIME, &now);
    if (ret_time != NULL) {
        *ret_time = now.tv_sec;
    }
    return now.tv_sec;
}

ssize_t __wrap_getrandom(void *to, size_t len, unsigned flags)
{
    (void)flags;
    for (size_t i = 0; i < len; i++) {
        ((uint8_t *)to)[i] = (uint8_t)rng_next(sim_rng());
    }
    return (ssize_t)len;
}

int __wrap_RAND_bytes(unsigned char *to, int len)
{
    return __wrap_getrandom(to, (size_t)len, 0) == len;
}

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define ANSWER(how) BPF_STMT(BPF_RET | BPF_K, (how))
#define ALLOW(name) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##name, 0, 1), ANSWER(SECCOMP_RET_ALLOW)

/* clang-format off */
static struct sock_filter filter[] = {
    LOAD(nr),
    ALLOW(brk), ALLOW(mmap), ALLOW(munmap), ALLOW(mremap), ALLOW(mprotect), ALLOW(madvise),
    ALLOW(write), ALLOW(writev), ALLOW(exit_group), ALLOW(clone), ALLOW(wait4), ALLOW(futex),
    ALLOW(set_robust_list), ALLOW(setitimer), ALLOW(getpid), ALLOW(gettid), ALLOW(tgkill),
    ALLOW(rt_sigaction), ALLOW(rt_sigprocmask), ALLOW(rt_sigreturn), ALLOW(sigaltstack),
    ALLOW(sysinfo), /* for qsort */
#if defined(__SANITIZE_ADDRESS__) || defined(SIM_COVERAGE)
    /* For reports: the sanitizers read the program's symbols, and gcov updates its files. */
    ALLOW(clock_gettime), ALLOW(sched_yield), ALLOW(read), ALLOW(close), ALLOW(lseek),
    ALLOW(fcntl), ALLOW(fstat), ALLOW(newfstatat), ALLOW(ioctl), ALLOW(pipe2),
#ifdef SIM_COVERAGE
    ALLOW(openat),
#endif
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_openat, 0, 3),
    LOAD(args[2]),
    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, O_ACCMODE | O_CREAT | O_TRUNC, 1, 0),
    ANSWER(SECCOMP_RET_ALLOW),
    ANSWER(SECCOMP_RET_ERRNO | 1),
#else
    ANSWER(SECCOMP_RET_TRAP),
#endif
};
/* clang-format on */

static void sandbox_violated(int signum, siginfo_t *info, void *context)
{
    void *frames[32];

    (void)signum;
    (void)context;
    backtrace_symbols_fd(frames, backtrace(frames, ARRAY_LEN(frames)), STDERR_FILENO);
    sim_fail("sandbox", "system call %d would reach the real machine", info->si_syscall);
}

/* These libraries read files when they are first used. */
static void sandbox_load_libraries(void)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    void *frame;

    (void)setenv("TZ", "UTC0", 1);
    tzset();
    (void)backtrace(&frame, 1);
    (void)EVP_Digest("", 0, digest, NULL, EVP_sha256(), NULL);
    (void)__real_RAND_bytes(digest, 1);
}

void sandbox_enter(void)
{
    const struct sock_fprog program = {ARRAY_LEN(filter), filter};
    const struct sigaction action = {.sa_sigaction = sandbox_violated, .sa_flags = SA_SIGINFO};

    sandbox_load_libraries();
    if (sigaction(SIGSYS, &action, NULL) != 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) {
        err(2, "cannot install the system call filter");
    }
}

void sandbox_exit(int status)
{
    (void)fflush(stdout);
#ifdef SIM_COVERAGE
    exit(status);
#else
    _exit(status);
#endif
}
