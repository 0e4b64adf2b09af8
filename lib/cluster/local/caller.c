#include "cluster/local/caller.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/script/files.h"

static bool matches(const char *name, const char *const patterns[], int flags)
{
    while (*patterns != NULL && fnmatch(*patterns, name, flags) != 0) {
        patterns++;
    }
    return *patterns != NULL;
}

/* --- variables -------------------------------------------------------------------------------- */

static bool is_for_the_cluster(const char *name)
{
    return matches(name, ARGS("KEELSON_*", "HOLLOW_*", "PATH", "HOME", "USER", "LOGNAME"), 0) ||
           matches(name, ARGS("HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"), FNM_CASEFOLD) ||
           /* These say where this machine keeps something. */
           matches(name, ARGS("SSL_CERT_*", "OPENSSL_*", "TZDIR", "XDG_STATE_HOME", "XTABLES_*"),
                   0) ||
           /* These are for the loader, for emulators and for instrumented builds. */
           matches(name, ARGS("LD_*", "QEMU_*", "*SAN_OPTIONS", "LLVM_PROFILE_FILE"), 0);
}

static void keep_absolute_path(void)
{
    char *rest = (char *)textf("%s", getenv("PATH"));
    yyjson_mut_val *kept = jsonf("[]");

    for (const char *folder; (folder = strsep(&rest, ":")) != NULL;) {
        if (*folder != '\0') {
            json_push(kept, *folder == '/' ? folder : files_resolve(folder));
        }
    }
    (void)setenv("PATH", text_joined(kept, ":"), 1);
}

static void forget_variables(void)
{
    yyjson_mut_val *names = jsonf("[]");

    for (char **at = environ; *at != NULL; at++) {
        json_push(names, text_of(view_make(*at, strcspn(*at, "="))));
    }
    JSON_EACH(item, names) {
        const char *name = json_str(item, "");

        if (matches(name, ARGS("KUBELET_*"), 0)) {
            (void)fail("warning: $%s is not passed to the kubelet; use --extra-config", name);
        }
        if (!is_for_the_cluster(name)) {
            (void)unsetenv(name);
        }
    }
    keep_absolute_path();
}

/* --- limits ----------------------------------------------------------------------------------- */

struct limit {
    int resource;
    rlim_t wanted;
    rlim_t needed; /* less than this gets a warning */
    const char *name;
};

/* Only root may raise a hard limit. */
static void limit_reset(const struct limit *l)
{
    struct rlimit now;
    struct rlimit next;

    if (getrlimit(l->resource, &now) != 0) {
        return;
    }
    next = (struct rlimit){l->wanted, now.rlim_max > l->wanted ? now.rlim_max : l->wanted};
    if (setrlimit(l->resource, &next) == 0) {
        return;
    }
    now.rlim_cur = now.rlim_max;
    (void)setrlimit(l->resource, &now);
    if (now.rlim_max < l->needed) {
        (void)fail("warning: the cluster inherits a hard limit on %s, which may stop it", l->name);
    }
}

static void forget_limits(void)
{
    static const struct limit limits[] = {
        {RLIMIT_NOFILE, 1 << 20, 1024, "open files (ulimit -n)"},
        {RLIMIT_NPROC, RLIM_INFINITY, 256, "processes (ulimit -u)"},
        {RLIMIT_STACK, 8 << 20, 8 << 20, "the stack (ulimit -s)"},
        {RLIMIT_MEMLOCK, 8 << 20, 0, "locked memory (ulimit -l)"},
        {RLIMIT_AS, RLIM_INFINITY, RLIM_INFINITY, "virtual memory (ulimit -v)"},
        {RLIMIT_DATA, RLIM_INFINITY, RLIM_INFINITY, "the data segment (ulimit -d)"},
        {RLIMIT_FSIZE, RLIM_INFINITY, RLIM_INFINITY, "the size of files (ulimit -f)"},
        {RLIMIT_CPU, RLIM_INFINITY, RLIM_INFINITY, "CPU time (ulimit -t)"}};

    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        limit_reset(&limits[i]);
    }
}

/* --- the rest --------------------------------------------------------------------------------- */

/* An ignored SIGHUP stays so, or nohup would not work with --foreground. The supervisor resets it
 * for its parts. */
static void forget_signals(void)
{
    sigset_t none;

    for (int signum = 1; signum < NSIG; signum++) {
        struct sigaction now;

        if (signum != SIGHUP && sigaction(signum, NULL, &now) == 0 && now.sa_handler == SIG_IGN) {
            (void)signal(signum, SIG_DFL);
        }
    }
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
}

void caller_forget(void)
{
    (void)umask(022);
    forget_signals();
    forget_limits();
    forget_variables();
}

/* All that this program opens is closed by exec, and what it has inherited cannot have been. */
static void each_inherited(bool closes)
{
    JSON_EACH(name, files_list("/proc/self/fd")) {
        int fd = (int)strtol(json_str(name, ""), NULL, 10);

        if (fd > STDERR_FILENO && fcntl(fd, F_GETFD) == 0) {
            (void)(closes ? close(fd) : fcntl(fd, F_SETFD, FD_CLOEXEC));
        }
    }
}

void caller_close_descriptors(void)
{
    each_inherited(true);
}

void caller_keep_descriptors(void)
{
    each_inherited(false);
}

const char *caller_anchor(const char *flag, const char *value)
{
    const char *const *of_paths = ARGS("*file", "*config", "*[-_]dir", "*[-_]path", "resolv-conf");
    struct stat info;

    if (*value == '\0' || *value == '/' || text_is(value, "-") || strchr(value, '=') != NULL ||
        matches(flag, ARGS("*runtime[-_]config", "*profile"), FNM_CASEFOLD)) {
        return value;
    }
    if (matches(flag, of_paths, FNM_CASEFOLD) ||
        (strpbrk(value, "./") != NULL && stat(value, &info) == 0 && S_ISREG(info.st_mode))) {
        return files_join(files_resolve("."), value);
    }
    return value;
}
