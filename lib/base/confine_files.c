/* Landlock. Its rules hold for inodes, so a file that may be replaced needs one for its directory.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/confine_int.h"
#include "base/file.h"
#include "base/path.h"

/* The values of <linux/landlock.h>, which older distributions lack. */
enum { CALL_CREATE = 444, CALL_ADD_RULE = 445, CALL_RESTRICT = 446 };
enum { ASK_VERSION = 1, RULE_PATH_BENEATH = 1, SCOPE_SIGNAL = 2 };
enum {
    FS_EXECUTE = 1 << 0,
    FS_WRITE_FILE = 1 << 1,
    FS_READ_FILE = 1 << 2,
    FS_READ_DIR = 1 << 3,
    FS_MAKE_CHAR = 1 << 6,
    FS_MAKE_BLOCK = 1 << 11,
    FS_REFER = 1 << 13,    /* since version 2 */
    FS_TRUNCATE = 1 << 14, /* since version 3 */
    FS_ALL = (1 << 15) - 1,

    OF_FILES = FS_EXECUTE | FS_WRITE_FILE | FS_READ_FILE | FS_TRUNCATE,
    READ = FS_READ_FILE | FS_READ_DIR,
    RUN = READ | FS_EXECUTE,
    WRITE = FS_ALL & ~(FS_EXECUTE | FS_MAKE_CHAR | FS_MAKE_BLOCK),
};

struct rules {
    int fd;
    uint64_t handled;
    int err; /* the first */
    bool runs_programs;
};

/* For each path one byte of enum confine_access, and the path with its NUL. */
static struct buf allowed;
static bool allows_reads;

void confine_allow(const char *path, enum confine_access access)
{
    if (path != NULL && path[0] != '\0') {
        buf_append_u8(&allowed, (uint8_t)access);
        buf_append(&allowed, path, strlen(path) + 1);
    }
}

void confine_allow_reads(void)
{
    allows_reads = true;
}

void confine_note_read(const char *path)
{
    if (allows_reads) {
        confine_allow(path, CONFINE_READ);
    }
}

void confine_forget(void)
{
    allows_reads = false;
    buf_fini(&allowed);
    buf_init(&allowed);
}

/* False if the path does not exist. Any other obstacle is reported by whoever uses the path. */
static bool grant(struct rules *r, const char *path, uint64_t rights)
{
    struct __attribute__((packed)) {
        uint64_t rights;
        int32_t fd;
    } rule = {rights & r->handled, open(path, O_PATH | O_CLOEXEC)};
    struct stat info;

    if (rule.fd < 0) {
        return errno != ENOENT;
    }
    if (fstat(rule.fd, &info) != 0 || !S_ISDIR(info.st_mode)) {
        rule.rights &= OF_FILES;
    }
    /* EBADFD: a pipe or the like, which Landlock does not restrict. */
    if (syscall(CALL_ADD_RULE, r->fd, RULE_PATH_BENEATH, &rule, 0) != 0 && errno != EBADFD &&
        r->err == 0) {
        r->err = errno;
    }
    (void)close(rule.fd);
    return true;
}

/* False if the path is "/" or "." already. */
static bool cut_last_name(char *path)
{
    char *slash = strrchr(path, '/');

    if (strcmp(path, "/") == 0 || strcmp(path, ".") == 0) {
        return false;
    }
    if (slash == NULL) {
        memcpy(path, ".", 2);
    } else {
        slash[slash == path] = '\0';
    }
    return true;
}

static void grant_above(struct rules *r, const char *path, uint64_t rights)
{
    char above[PATH_MAX];

    if (!path_format(above, sizeof above, "%s", path)) {
        return;
    }
    while (cut_last_name(above) && !grant(r, above, rights)) {
    }
}

static bool is_link(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISLNK(info.st_mode);
}

/* Tools replace a file, a link to it (certbot), or a link to its directory (Secret volumes). */
static void grant_replaceable(struct rules *r, const char *path, uint64_t rights)
{
    char directory[PATH_MAX];
    char real[PATH_MAX];
    struct stat info;

    if (strncmp(path, "/dev/std", 8) == 0 || strncmp(path, "/dev/fd/", 8) == 0 ||
        (stat(path, &info) == 0 && !S_ISREG(info.st_mode) && !S_ISSOCK(info.st_mode))) {
        (void)grant(r, path, rights);
        return;
    }
    grant_above(r, path, rights);
    if (realpath(path, real) != NULL) {
        grant_above(r, real, rights);
    }
    if (!path_format(directory, sizeof directory, "%s", path)) {
        return;
    }
    if (rights == READ && cut_last_name(directory) && is_link(directory) &&
        realpath(directory, real) != NULL && strrchr(real, '/') != real) {
        grant_above(r, real, rights);
    }
}

static void grant_allowed(struct rules *r, const char *path, enum confine_access access)
{
    switch (access) {
    case CONFINE_READ:
    case CONFINE_OUTPUT:
        grant_replaceable(r, path, access == CONFINE_READ ? READ : WRITE);
        break;
    case CONFINE_WRITE:
        if (!grant(r, path, WRITE)) {
            grant_above(r, path, WRITE);
        }
        break;
    case CONFINE_STATE:
        if (file_make_dirs(path, 0700) == 0) {
            (void)grant(r, path, WRITE);
            grant_above(r, path, FS_READ_DIR); /* an fsync there makes the name durable */
        }
        break;
    case CONFINE_RUN:
        (void)grant(r, path, RUN);
        break;
    }
}

/* Libraries that are loaded on demand lie beside those that are loaded already. */
static int grant_library(struct dl_phdr_info *library, size_t size, void *ctx)
{
    struct rules *r = ctx;

    (void)size;
    if (strchr(library->dlpi_name, '/') != NULL) {
        grant_above(r, library->dlpi_name, READ);
        if (r->runs_programs && library->dlpi_addr == getauxval(AT_BASE)) {
            (void)grant(r, library->dlpi_name, RUN); /* the dynamic loader */
        }
    }
    return 0;
}

static void grant_system(struct rules *r, enum confine_profile profile)
{
    static const char *const programs[] = {"/usr", "/lib", "/lib64", "/bin", "/sbin", "/nix/store"};
    static const char *const variables[] = {"SSL_CERT_FILE", "SSL_CERT_DIR", "OPENSSL_CONF",
                                            "TZDIR", "ZONEINFO"};

    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        (void)grant(r, programs[i], profile == CONFINE_NETWORK ? RUN : READ);
    }
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const char *path = getenv(variables[i]);

        if (path != NULL && path[0] != '\0') {
            grant_replaceable(r, path, READ);
        }
    }
    (void)dl_iterate_phdr(grant_library, r);
    (void)grant(r, "/proc/self/exe", r->runs_programs ? RUN : READ);
    (void)grant(r, "/proc", READ);
    (void)grant(r, "/sys", READ);
    (void)grant(r, "/dev/null", WRITE);
    (void)grant(r, "/dev/urandom", READ);
    if (profile != CONFINE_ANSWERS) {
        /* A rule for resolv.conf or hosts alone would end when a DHCP client replaces the file. */
        grant_replaceable(r, "/etc/resolv.conf", READ);
        (void)grant(r, "/var/lib/ca-certificates", READ);
    }
}

/* Threads that run already would stay free. */
static bool has_other_threads(void)
{
#ifdef __SANITIZE_THREAD__
    return false; /* it has one of its own */
#else
    struct stat info;

    return stat("/proc/self/task", &info) == 0 && info.st_nlink > 3; /* with "." and ".." */
#endif
}

int confine_files(enum confine_profile profile)
{
    long version = syscall(CALL_CREATE, NULL, 0, ASK_VERSION);
    struct rules r = {.handled = version < 3 ? FS_ALL & ~FS_TRUNCATE : FS_ALL,
                      .runs_programs = profile >= CONFINE_RESTARTS};
    const uint64_t attributes[] = {r.handled, 0, version < 6 ? 0 : SCOPE_SIGNAL};

    /* Version 1 forbids every move between directories, which the store needs. */
    if (version < 2) {
        return ENOSYS;
    }
    if (allowed.failed) {
        return ENOMEM;
    }
    if (has_other_threads()) {
        return EBUSY;
    }
    r.fd = (int)syscall(CALL_CREATE, attributes, sizeof attributes, 0);
    if (r.fd < 0) {
        return errno;
    }
    grant_system(&r, profile);
    for (size_t at = 0; at < allowed.len;) {
        const char *path = (const char *)allowed.data + at + 1;

        grant_allowed(&r, path, (enum confine_access)allowed.data[at]);
        at += strlen(path) + 2;
    }
    if (r.err == 0 && syscall(CALL_RESTRICT, r.fd, 0) != 0) {
        r.err = errno;
    }
    (void)close(r.fd);
    return r.err;
}
