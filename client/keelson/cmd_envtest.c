/* keelson envtest: a folder of links with the names that controller-runtime's envtest looks for. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/file.h"
#include "base/path.h"
#include "commands.h"
#include "local_flags.h"

static int envtest_fail(const char *path)
{
    (void)fprintf(stderr, "keelson: %s: %s\n", path, strerror(errno));
    return 1;
}

/* One for each installation, so that two builds do not change each other's links. */
static bool envtest_default_folder(const char *bin, char ret_folder[PATH_MAX])
{
    const char *cache = getenv("XDG_CACHE_HOME");
    bool has_cache = cache != NULL && cache[0] == '/';
    const char *base = has_cache ? cache : getenv("HOME");

    if (base == NULL || base[0] == '\0') {
        return false;
    }
    (void)path_format(ret_folder, PATH_MAX, "%s%s/keelson/envtest-%08x", base,
                      has_cache ? "" : "/.cache", (unsigned)checksum64(bin, strlen(bin), 0));
    return true;
}

/* Replaces a link at once, since tests may be running; never anything else. */
static int envtest_link(const char *folder, const char *name, const char *target)
{
    char path[PATH_MAX + 32];
    char temporary[sizeof path + 32];
    struct stat st;

    if (!path_format(path, sizeof path, "%s/%s", folder, name)) {
        return envtest_fail(path);
    }
    (void)snprintf(temporary, sizeof temporary, "%s.%ld", path, (long)getpid());
    if (lstat(path, &st) == 0 && !S_ISLNK(st.st_mode)) {
        errno = EEXIST;
        return envtest_fail(path);
    }
    return symlink(target, temporary) == 0 && rename(temporary, path) == 0 ? 0 : envtest_fail(path);
}

static int
envtest_link_program(const char *folder, const char *name, const char *bin, const char *program)
{
    char target[PATH_MAX + 32];

    if (!path_format(target, sizeof target, "%s/%s", bin, program)) {
        return envtest_fail(target);
    }
    if (access(target, X_OK) != 0) {
        (void)fprintf(stderr, "keelson: envtest needs %s; install or build %s\n", target, program);
        return 1;
    }
    return envtest_link(folder, name, target);
}

/* Only tests that call kubectl need it. */
static int envtest_link_kubectl(const char *folder)
{
    const char *at = getenv("PATH");

    while (at != NULL && *at != '\0') {
        size_t len = strcspn(at, ":");
        char candidate[PATH_MAX];
        char target[PATH_MAX];

        (void)path_format(candidate, sizeof candidate, "%.*s/kubectl", (int)len, at);
        if (access(candidate, X_OK) == 0 && realpath(candidate, target) != NULL) {
            return envtest_link(folder, "kubectl", target);
        }
        at += len + (at[len] == ':');
    }
    (void)fputs("keelson: warning: no kubectl in the PATH; tests that run it will fail\n", stderr);
    return 0;
}

/* `dir` NULL: in the user's cache. */
static int cmd_envtest(const char *bin, const char *dir)
{
    char wanted[PATH_MAX];
    char folder[PATH_MAX];

    if (dir != NULL) {
        (void)path_format(wanted, sizeof wanted, "%s", dir);
    } else if (!envtest_default_folder(bin, wanted)) {
        (void)fputs("keelson: HOME is not set; specify a directory with --dir\n", stderr);
        return 1;
    }
    errno = file_make_dirs(wanted, 0777);
    if (errno != 0 || realpath(wanted, folder) == NULL) {
        return envtest_fail(wanted);
    }
    if (envtest_link_program(folder, "etcd", bin, "kvstored") != 0 ||
        envtest_link_program(folder, "kube-apiserver", bin, "kube-apiserver") != 0 ||
        envtest_link_kubectl(folder) != 0) {
        return 1;
    }
    (void)printf("%s\n", folder);
    return 0;
}

static int run_envtest(const char *const *words, size_t n_words)
{
    int status;
    struct cluster *c = local_cluster(NO_CLUSTER_NEEDED, &status);

    (void)words;
    (void)n_words;
    return c != NULL ? cmd_envtest(c->bin, local_given.options.dir) : status;
}

static const struct flag flags[] = {LOCAL_FLAGS};

const struct subcommand envtest_command = {
    .name = "envtest",
    .summary = "print a directory for KUBEBUILDER_ASSETS",
    .description =
        "Prints a directory with links named etcd, kube-apiserver and kubectl, for tests "
        "that use controller-runtime's envtest. It is below ~/.cache/keelson unless "
        "--dir is given. No cluster is needed.",
    LOCAL_SHOWING(flags, "dir"),
    .run = run_envtest};
