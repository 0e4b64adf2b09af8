/* Each case runs in a child, because confinement cannot be undone. */
#include "test_base.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/confine.h"
#include "base/program.h"
#include "base/text_file.h"
#include "base/tree.h"
#include "base/view.h"

enum { IO_URING_SETUP = 425, LANDLOCK_CREATE = 444, LANDLOCK_RESTRICT = 446 };

static char top[32];
static int other_side;

static int shell(const char *script)
{
    struct kvs_error error;

    return program_run((const char *const[]){"/bin/sh", "-ec", script, NULL}, view_str(""), NULL,
                       &error);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(top, sizeof top, "/tmp/keelson-confine-XXXXXX");
    return mkdtemp(top) == NULL || chdir(top) != 0 ||
           shell("mkdir -p own other live archive sets/1 logs; touch own/key other/key archive/1 "
                 "sets/1/key;"
                 "ln -s ../archive/1 live/key; ln -s 1 sets/now; chmod -R a+rwX .") != 0;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") != 0 || tree_remove(top) != 0;
}

static bool opens(const char *path, int flags)
{
    return close(open(path, flags, 0600)) == 0;
}

static bool has_applied(const char *expected)
{
    char text[CONFINE_TEXT_MAX];

    return confine_describe(getpid(), text) && strcmp(text, expected) == 0;
}

/* Has the parent, which is not confined, run a script. */
static void outside(const char *script)
{
    char done;

    kvs_assert(write(other_side, script, strlen(script) + 1) > 0 &&
               read(other_side, &done, 1) == 1);
}

static void in_child(void (*run)(void))
{
    char script[256];
    int status;
    pid_t pid;

    if (syscall(LANDLOCK_CREATE, NULL, 0, 1) < 2) {
        skip();
    }
    pid = confine_fork("confined", SOCK_SEQPACKET, &other_side);
    if (pid == 0) {
        run();
        _exit(0);
    }
    while (read(other_side, script, sizeof script) > 0) {
        assert_int_equal(shell(script), 0);
        assert_int_equal(write(other_side, "", 1), 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(close(other_side), 0);
}

#define CASE(name)                                                                                 \
    static void name##_run(void);                                                                  \
    TEST_WITH(name, setup, teardown)                                                               \
    {                                                                                              \
        in_child(name##_run);                                                                      \
    }                                                                                              \
    static void name##_run(void)

CASE(replaced_files_stay_readable)
{
    BUF(text);

    confine_prepare();
    kvs_assert(text_file_read("own/key", 10, &text, NULL) == 0);
    confine_allow("live/key", CONFINE_READ);
    confine_allow("sets/now/key", CONFINE_READ);
    confine_allow("logs/later/key", CONFINE_READ);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == 0);
    outside(
        "mkdir sets/2 logs/later; touch new archive/2 sets/2/key logs/later/key; mv new own/key;"
        "ln -sf ../archive/2 live/key; ln -sfn 2 sets/now");
    kvs_assert(opens("own/key", O_RDONLY) && opens("live/key", O_RDONLY));
    kvs_assert(opens("sets/now/key", O_RDONLY) && opens("logs/later/key", O_RDONLY));
    kvs_assert(!opens("own/key", O_WRONLY) && !opens("other/key", O_RDONLY));
    kvs_assert(has_applied("no-new-privileges,landlock,seccomp"));
}

CASE(an_early_loop_gets_no_io_uring)
{
    confine_prepare();
    kvs_assert(syscall(IO_URING_SETUP, 0, NULL) < 0 && errno == ENOSYS);
}

CASE(only_outputs_are_writable)
{
    confine_allow("data/a", CONFINE_STATE);
    confine_allow("logs/log", CONFINE_OUTPUT);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == 0);
    kvs_assert(opens("logs/log", O_WRONLY | O_CREAT) && rename("logs/log", "data/a/log") == 0);
    kvs_assert(!opens("data/b", O_WRONLY | O_CREAT) && unlink("other/key") != 0);
    kvs_assert(link("other/key", "logs/key") != 0 && shell(":") != 0);
}

CASE(a_child_has_no_rights)
{
    confine_allow("own/key", CONFINE_READ);
    confine_unprivileged("test", CONFINE_ANSWERS);
    kvs_assert(geteuid() != 0 && socket(AF_INET, SOCK_STREAM, 0) < 0);
    kvs_assert(!opens("own/key", O_RDONLY) && !opens("/etc/passwd", O_RDONLY));
}

CASE(a_child_that_connects_resolves_names)
{
    struct addrinfo *found;

    confine_unprivileged("test", CONFINE_CONNECTS);
    kvs_assert(socket(AF_INET, SOCK_STREAM, 0) >= 0 && socket(AF_UNIX, SOCK_STREAM, 0) < 0);
    kvs_assert(getaddrinfo("localhost", NULL, NULL, &found) == 0);
}

CASE(programs_inherit_the_rules)
{
    kvs_assert(confine_self("test", CONFINE_NETWORK, NULL) == 0);
    kvs_assert(shell("/bin/cat /etc/passwd") == 0 && shell("/bin/cat other/key") != 0);
    kvs_assert(chroot("/") != 0);
}

static void make_fail(unsigned call, unsigned reason)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, call, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | reason), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
    struct sock_fprog program = {ARRAY_LEN(code), code};

    kvs_assert(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0);
    kvs_assert(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &program) == 0);
}

CASE(without_landlock_it_runs_and_says_so)
{
    make_fail(LANDLOCK_CREATE, EOPNOTSUPP);
    kvs_assert(dup2(open("said", O_WRONLY | O_CREAT, 0600), STDERR_FILENO) >= 0);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == 0);
    kvs_assert(has_applied("no-new-privileges,seccomp") && shell(":") != 0);
    outside("grep -q 'Landlock is not available' said");
}

CASE(without_seccomp_it_runs)
{
    make_fail(SYS_seccomp, ENOSYS);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == 0);
    kvs_assert(has_applied("no-new-privileges,landlock") && shell(":") != 0);
}

CASE(another_failure_is_an_error)
{
    make_fail(LANDLOCK_RESTRICT, E2BIG);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == KVS_E_IO);
}

#ifndef __SANITIZE_THREAD__
static void *wait_for_ever(void *ctx)
{
    (void)pause();
    return ctx;
}

CASE(a_running_thread_is_an_error)
{
    pthread_t thread;

    kvs_assert(pthread_create(&thread, NULL, wait_for_ever, NULL) == 0);
    kvs_assert(confine_self("test", CONFINE_SERVER, NULL) == KVS_E_IO);
}
#endif
