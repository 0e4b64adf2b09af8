/* The seccomp filter. A denied call fails, and the kernel's audit log records it. */
#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/confine_int.h"

#if defined(__x86_64__) || defined(__aarch64__)

#ifdef __x86_64__
#define NATIVE AUDIT_ARCH_X86_64
#else
#define NATIVE AUDIT_ARCH_AARCH64
#endif

/* These numbers are the same on all architectures, and older headers lack them. */
enum { IO_URING_SETUP = 425, CLONE3 = 435, OPENAT2 = 437, FACCESSAT2 = 439, EPOLL_PWAIT2 = 441 };
enum { X32_CALLS = 0x40000000 };

#define ALLOW   SECCOMP_RET_ALLOW
#define DENY    (SECCOMP_RET_ERRNO | EPERM)
#define UNKNOWN (SECCOMP_RET_ERRNO | ENOSYS) /* a newer C library then uses an older call */

/* clang-format off */
static const uint32_t for_all[] = {
    SYS_read, SYS_write, SYS_epoll_pwait, SYS_futex, SYS_writev, SYS_readv, SYS_sendto,
    SYS_recvfrom, SYS_sendmsg, SYS_recvmsg, SYS_sendmmsg, SYS_recvmmsg, SYS_pread64, SYS_preadv,
    SYS_epoll_ctl, SYS_accept, SYS_accept4, SYS_close, SYS_shutdown, SYS_getsockopt, SYS_setsockopt,
    SYS_getsockname, SYS_getpeername, SYS_socketpair, SYS_sendfile, SYS_splice, SYS_mmap,
    SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_brk, SYS_mincore, SYS_membarrier,
    SYS_memfd_create, SYS_openat, SYS_fstat, SYS_newfstatat, SYS_statx, SYS_statfs, SYS_fstatfs,
    SYS_lseek, SYS_fcntl, SYS_faccessat, SYS_readlinkat, SYS_getdents64, SYS_getcwd, SYS_dup,
    SYS_dup3, SYS_pipe2, SYS_eventfd2, SYS_epoll_create1, SYS_ppoll, SYS_pselect6,
    SYS_timerfd_create, SYS_timerfd_settime, SYS_signalfd4, SYS_inotify_init1,
    SYS_inotify_add_watch, SYS_inotify_rm_watch, SYS_clock_gettime, SYS_clock_getres,
    SYS_clock_nanosleep, SYS_nanosleep, SYS_gettimeofday, SYS_getrandom, SYS_getpid, SYS_getppid,
    SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getrusage, SYS_times,
    SYS_getrlimit, SYS_prlimit64, SYS_sysinfo, SYS_uname, SYS_getcpu, SYS_sched_getaffinity,
    SYS_sched_yield, SYS_getpriority, SYS_prctl, SYS_rseq, SYS_set_robust_list, SYS_set_tid_address,
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigtimedwait, SYS_rt_sigpending,
    SYS_rt_sigsuspend, SYS_sigaltstack, SYS_tgkill, SYS_restart_syscall, SYS_wait4, SYS_exit,
    SYS_exit_group,
    SYS_sched_setaffinity, SYS_sched_setscheduler, SYS_sched_getscheduler, SYS_sched_getparam,
    OPENAT2, FACCESSAT2, EPOLL_PWAIT2,
#ifdef __x86_64__
    SYS_epoll_wait, SYS_poll, SYS_select, SYS_open, SYS_stat, SYS_lstat, SYS_access, SYS_readlink,
    SYS_getdents, SYS_dup2, SYS_pipe, SYS_time, SYS_pause, SYS_alarm, SYS_arch_prctl,
#endif
#ifdef __SANITIZE_ADDRESS__
    SYS_ptrace, /* the leak check stops the threads with it */
#endif
};

static const uint32_t for_connecting[] = {SYS_connect, SYS_bind, SYS_listen};

static const uint32_t for_servers[] = {
    SYS_pwrite64, SYS_pwritev, SYS_pwritev2, SYS_preadv2, SYS_fdatasync, SYS_fsync,
    SYS_sync_file_range, SYS_syncfs, SYS_msync, SYS_fallocate, SYS_ftruncate, SYS_fadvise64,
    SYS_readahead, SYS_copy_file_range, SYS_flock, SYS_mkdirat, SYS_unlinkat, SYS_renameat,
    SYS_renameat2, SYS_linkat, SYS_symlinkat, SYS_fchmod, SYS_fchown, SYS_utimensat, SYS_umask,
    SYS_mlock, SYS_mlock2, SYS_mlockall, SYS_munlock, SYS_setrlimit, SYS_setpriority, SYS_setitimer,
    SYS_kill,
#ifdef __x86_64__
    SYS_mkdir, SYS_rmdir, SYS_unlink, SYS_rename, SYS_link, SYS_symlink,
#endif
};

/* The system's programs may use any call, so those who run them get a list of denied ones. */
static const uint32_t for_none[] = {
    SYS_kexec_load, SYS_kexec_file_load, SYS_reboot, SYS_swapon, SYS_swapoff, SYS_acct,
    SYS_delete_module, SYS_process_vm_readv, SYS_process_vm_writev, SYS_perf_event_open,
    SYS_userfaultfd, SYS_settimeofday, SYS_clock_settime,
#ifndef __SANITIZE_ADDRESS__
    SYS_ptrace,
#endif
};
/* clang-format on */

static const uint32_t for_mounting[] = {SYS_mount, SYS_umount2, SYS_pivot_root, SYS_chroot,
                                        SYS_open_by_handle_at};

/* Libraries try these and do without. A filter cannot see what they are asked to do. */
static const uint32_t tried[] = {CLONE3, IO_URING_SETUP};

struct filter {
    struct sock_filter code[512];
    unsigned short n;
};

static void emit(struct filter *f, uint16_t code, uint32_t value, size_t if_true, size_t if_false)
{
    kvs_assert(f->n < ARRAY_LEN(f->code));
    f->code[f->n++] = (struct sock_filter){code, (uint8_t)if_true, (uint8_t)if_false, value};
}

static void load(struct filter *f, size_t offset)
{
    emit(f, BPF_LD | BPF_W | BPF_ABS, (uint32_t)offset, 0, 0);
}

static void end_with(struct filter *f, uint32_t action)
{
    emit(f, BPF_RET, action, 0, 0);
}

static void end_if(struct filter *f, uint16_t test, uint32_t value, uint32_t action)
{
    emit(f, BPF_JMP | test, value, 0, 1);
    end_with(f, action);
}

static void end_if_among(struct filter *f, const uint32_t *values, size_t n, uint32_t action)
{
    for (size_t i = 0; i < n; i++) {
        end_if(f, BPF_JEQ, values[i], action);
    }
}

/* For `call`, loads the lower half of an argument. `tests` times end_if and one end_with follow. */
static void look_into(struct filter *f, uint32_t call, size_t argument, size_t tests)
{
    emit(f, BPF_JMP | BPF_JEQ, call, 0, 2 * tests + 2);
    load(f, offsetof(struct seccomp_data, args) + argument * sizeof(uint64_t));
}

static void write_allowed(struct filter *f, enum confine_profile profile)
{
    static const uint32_t families[] = {AF_INET, AF_INET6, AF_NETLINK, AF_UNIX};
    static const uint32_t typing[] = {TIOCSTI, TIOCLINUX};

    end_if_among(f, for_all, ARRAY_LEN(for_all), ALLOW);
    end_if_among(f, tried, ARRAY_LEN(tried), ALLOW); /* see write_quietly_denied */
    look_into(f, SYS_clone, 0, 1);
    end_if(f, BPF_JSET,
           CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWIPC | CLONE_NEWUTS |
               CLONE_NEWCGROUP,
           DENY);
    end_with(f, ALLOW);
    look_into(f, SYS_ioctl, 1, ARRAY_LEN(typing));
    end_if_among(f, typing, ARRAY_LEN(typing), DENY);
    end_with(f, ALLOW);
    if (profile >= CONFINE_CONNECTS) {
        end_if_among(f, for_connecting, ARRAY_LEN(for_connecting), ALLOW);
        look_into(f, SYS_socket, 0, ARRAY_LEN(families));
        end_if_among(f, families, ARRAY_LEN(families), ALLOW);
        end_with(f, DENY);
    }
    if (profile >= CONFINE_SERVER) {
        end_if_among(f, for_servers, ARRAY_LEN(for_servers), ALLOW);
    }
    end_if(f, BPF_JEQ, SYS_execve, profile == CONFINE_RESTARTS ? ALLOW : DENY);
    end_with(f, UNKNOWN);
}

static void write_denied(struct filter *f, enum confine_profile profile)
{
    end_if(f, BPF_JGE, X32_CALLS, UNKNOWN);
    end_if_among(f, for_none, ARRAY_LEN(for_none), DENY);
    if (profile != CONFINE_MOUNTS) {
        end_if_among(f, for_mounting, ARRAY_LEN(for_mounting), DENY);
    }
    end_with(f, ALLOW);
}

/* A second filter, so that the log has only the denials that are worth a look. */
static void write_quietly_denied(struct filter *f, enum confine_profile profile)
{
    end_if_among(f, tried, ARRAY_LEN(tried), UNKNOWN);
    if (profile == CONFINE_CONNECTS) { /* the resolver looks for nscd */
        look_into(f, SYS_socket, 0, 1);
        end_if(f, BPF_JEQ, AF_UNIX, DENY);
        end_with(f, ALLOW);
    }
    end_with(f, ALLOW);
}

static int install(void (*write_rules)(struct filter *, enum confine_profile),
                   enum confine_profile profile,
                   unsigned long flags)
{
    struct filter f = {0};

    load(&f, offsetof(struct seccomp_data, arch));
    emit(&f, BPF_JMP | BPF_JEQ, NATIVE, 1, 0);
    end_with(&f, UNKNOWN);
    load(&f, offsetof(struct seccomp_data, nr));
    write_rules(&f, profile);
    /* Without SPEC_ALLOW, kernels before 5.16 turn on mitigations that slow the whole process. */
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags | SECCOMP_FILTER_FLAG_SPEC_ALLOW,
                &(struct sock_fprog){f.n, f.code}) != 0) {
        return errno;
    }
    return 0;
}

void confine_deny_io_uring(void)
{
    if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0) {
        (void)install(write_quietly_denied, CONFINE_SERVER, 0);
    }
}

int confine_calls(enum confine_profile profile)
{
    int err;

    /* Only a kernel that would take a filter with these flags looks at the filter's address. */
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                SECCOMP_FILTER_FLAG_LOG | SECCOMP_FILTER_FLAG_SPEC_ALLOW, NULL) == 0 ||
        errno != EFAULT) {
        return ENOSYS;
    }
    if (profile >= CONFINE_NETWORK) {
        return install(write_denied, profile, SECCOMP_FILTER_FLAG_LOG);
    }
    err = install(write_quietly_denied, profile, 0);
    return err != 0 ? err : install(write_allowed, profile, SECCOMP_FILTER_FLAG_LOG);
}

#else

void confine_deny_io_uring(void)
{
}

int confine_calls(enum confine_profile profile)
{
    (void)profile;
    return ENOSYS;
}

#endif
