/* What a cluster makes in its folder, by name: no more than that is ever deleted.
 *
 * The folder may be somebody's project. What was there before the cluster is listed in its settings
 * and stays, as do all names that are not in these tables, and what lies behind a symbolic link. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "cluster/local/cluster.h"
#include "cluster/script/files.h"

enum { NAMES_MAX = 32, NAME_LEN_MAX = 32 };

#define HEX4    "[0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define HEX16   HEX4 HEX4 HEX4 HEX4
#define SEGMENT HEX16 ".wal"
#define OF_PARTS(end)                                                                              \
    "etcd-[1-5]" end, "kube-apiserver" end, "kube-controller-manager" end, "kube-scheduler" end,   \
        "kubelet" end, "hollow-nodes" end, "node-[1-9]" end, "dns-relay" end, "port-[1-8]" end,    \
        "addons" end, "registries" end, "resume" end

/* Patterns of files; a folder comes before the one that it is in. */
struct made {
    const char *folder;
    const char *names[NAMES_MAX];
};

static const struct made made[] = {
    {"logs", {OF_PARTS(".log")}},
    {"run",
     {OF_PARTS(".pid"), "lock", "pause", "notify", "dns-relay.conf", "hollow-nodes.token",
      "kubelet.sock"}},
    {"manifests",
     {"etcd.yaml", "kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"}},
    {"addons",
     {"coredns.yaml", "kube-dns.yaml", "kube-proxy.yaml", "kubeadm-config.yaml",
      "kubelet-config.yaml", "node.yaml", "node-roles.yaml", "storage.yaml"}},
    {"keelson-history", {HEX16 ".main", HEX16 ".owned"}},
    {"pki/store", {"ca.crt", "ca.key", "server.crt", "server.key", "client.crt", "client.key"}},
    {"pki",
     {"ca.crt",
      "ca.key",
      "apiserver.crt",
      "apiserver.key",
      "apiserver-kubelet-client.crt",
      "apiserver-kubelet-client.key",
      "admin.crt",
      "admin.key",
      "admin.conf",
      "front-proxy-ca.crt",
      "front-proxy-ca.key",
      "front-proxy-client.crt",
      "front-proxy-client.key",
      "kube-proxy.crt",
      "kube-proxy.key",
      "kube-proxy.conf",
      "kubelet-*.crt",
      "kubelet-*.key",
      "kubelet-*.conf",
      "sa.key",
      "sa.pub",
      PLAN_LOCAL_ENCRYPTION,
      "scheduler.crt",
      "scheduler.key",
      "scheduler.conf",
      "controller-manager.crt",
      "controller-manager.key",
      "controller-manager.conf"}},
    {"", {"env", "kubeconfig", "merged", "settings", "program-variables"}},
};

/* The data of store nodes, and what each has (docs/internals/format.md). */
static const char *const stores[] = {"store", "etcd-1", "etcd-2", "etcd-3", "etcd-4", "etcd-5"};
static const struct made made_in_store[] = {
    {"/store",
     {"data.mdb", "data.mdb.damaged", "lock.mdb", "levels", "levels.part", "verify", "migrate.part",
      "repair.part", "shrink.part", "data.mdb.sums", "sums.part", "diverged", "stopped"}},
    {"/wal/damaged", {SEGMENT}},
    {"/wal/repair.part", {"lock", "spare", SEGMENT}},
    {"/wal/repair.ready", {"lock", "spare", SEGMENT}},
    {"/wal", {"lock", "spare", "members", "members.part", SEGMENT}},
    {"", {"lock", "snapshot.part"}},
};

/* --- going through them ----------------------------------------------------------------------- */

/* One that is there: the file `name` in the folder `at`, or the folder `name`. */
struct made_entry {
    int at;
    const char *name;
    const char *path; /* below the cluster's folder, which is "." itself */
    bool is_folder;
};

typedef int (*made_fn)(void *ctx, const struct made_entry *entry);

/* A folder below another, none of whose names is a link. -1: there is none. */
static int made_open(int root, const char *folder)
{
    int fd = fcntl(root, F_DUPFD_CLOEXEC, 0);

    while (fd >= 0 && *folder != '\0') {
        size_t len = strcspn(folder, "/");
        char name[NAME_LEN_MAX];
        int next;

        (void)snprintf(name, sizeof name, "%.*s", (int)len, folder);
        next = openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        (void)close(fd);
        fd = next;
        folder += len + (folder[len] == '/');
    }
    return fd;
}

static bool made_matches(const char *name, const char *const *patterns)
{
    while (*patterns != NULL && fnmatch(*patterns, name, 0) != 0) {
        patterns++;
    }
    return *patterns != NULL;
}

static bool made_has(const struct made *m, const char *folder, const char *path)
{
    const char *name = strrchr(path, '/');

    return name == NULL ? *folder == '\0' && made_matches(path, m->names)
                        : text_is(text_of(view_between(path, name)), folder) &&
                              made_matches(name + 1, m->names);
}

bool cluster_makes(const char *path)
{
    bool is_made = false;

    for (size_t i = 0; i < ARRAY_LEN(made); i++) {
        is_made = is_made || made_has(&made[i], made[i].folder, path);
    }
    for (size_t s = 0; s < ARRAY_LEN(stores); s++) {
        for (const struct made *m = made_in_store; m < made_in_store + ARRAY_LEN(made_in_store);
             m++) {
            is_made = is_made || made_has(m, textf("%s%s", stores[s], m->folder), path);
        }
    }
    return is_made;
}

static bool made_is_one(int at, const char *name, const char *const *patterns)
{
    struct stat info;

    return made_matches(name, patterns) && fstatat(at, name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
           (S_ISREG(info.st_mode) || S_ISSOCK(info.st_mode));
}

static int
made_each_in(int root, const char *folder, const char *const *patterns, made_fn fn, void *ctx)
{
    int at = made_open(root, folder);
    DIR *dir = at < 0 ? NULL : fdopendir(at);
    const struct dirent *entry;
    int err = 0;

    if (dir == NULL) {
        return 0; /* this cluster has none, or it is a link */
    }
    while (err == 0 && (entry = readdir(dir)) != NULL) {
        char path[NAME_LEN_MAX + sizeof entry->d_name];

        if (made_is_one(at, entry->d_name, patterns)) {
            (void)path_format(path, sizeof path, "%s%s%s", folder, *folder == '\0' ? "" : "/",
                              entry->d_name);
            err = fn(ctx, &(struct made_entry){at, entry->d_name, path, false});
        }
    }
    (void)closedir(dir);
    if (err == 0 && *folder != '\0') {
        err = fn(ctx, &(struct made_entry){root, folder, folder, true});
    }
    return err;
}

/* All that are there, files before their folders; ends when `fn` fails. */
static int made_each(const struct cluster *c, made_fn fn, void *ctx)
{
    int root = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char folder[NAME_LEN_MAX];
    int err = 0;

    if (root < 0) {
        return 0;
    }
    for (size_t s = 0; err == 0 && s < sizeof stores / sizeof stores[0]; s++) {
        for (size_t i = 0; err == 0 && i < sizeof made_in_store / sizeof made_in_store[0]; i++) {
            (void)path_format(folder, sizeof folder, "%s%s", stores[s], made_in_store[i].folder);
            err = made_each_in(root, folder, made_in_store[i].names, fn, ctx);
        }
    }
    for (size_t i = 0; err == 0 && i < sizeof made / sizeof made[0]; i++) {
        err = made_each_in(root, made[i].folder, made[i].names, fn, ctx);
    }
    (void)close(root);
    return err != 0 ? err : fn(ctx, &(struct made_entry){AT_FDCWD, c->dir, ".", true});
}

/* --- what was there before -------------------------------------------------------------------- */

struct finder {
    char *found;
    struct timespec before; /* 0: at any time */
};

static bool finder_wants(const struct finder *f, const struct made_entry *entry)
{
    const struct timespec *t = &f->before;
    struct stat info;

    return t->tv_sec == 0 ||
           (strncmp(entry->path, "pki/", 4) == 0 && !entry->is_folder &&
            fstatat(entry->at, entry->name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
            (info.st_mtim.tv_sec < t->tv_sec ||
             (info.st_mtim.tv_sec == t->tv_sec && info.st_mtim.tv_nsec < t->tv_nsec)));
}

static int finder_add(void *ctx, const struct made_entry *entry)
{
    const struct finder *f = ctx;
    size_t len = strlen(f->found);

    if (finder_wants(f, entry)) {
        (void)snprintf(f->found + len, CLUSTER_FOUND_MAX - len, "%s\n", entry->path);
    }
    return 0;
}

void cluster_find_older(const struct cluster *c, char ret_found[CLUSTER_FOUND_MAX])
{
    struct finder f = {.found = ret_found};
    char first[CLUSTER_PATH_MAX]; /* of the files that a cluster makes in pki/ */
    struct stat info;

    (void)path_format(first, sizeof first, "%s/store/ca.key", c->pki_dir);
    ret_found[0] = '\0';
    if (stat(first, &info) == 0) {
        f.before = info.st_mtim;
        (void)made_each(c, finder_add, &f);
    }
}

static bool is_empty_folder(const char *path)
{
    struct dirent **entries = NULL;
    int n = scandir(path, &entries, NULL, NULL);

    for (int i = 0; i < n; i++) {
        free(entries[i]);
    }
    free(entries);
    return n == 2; /* "." and ".." */
}

static int refuse_taken(const char *path, struct kvs_error *error)
{
    return error_set(error, KVS_E_INVALID,
                     "%s already exists, and the cluster needs this name; choose another "
                     "directory with --dir",
                     path);
}

/* Unlike deletion this follows links, as the cluster's programs do. The user's certificates and
 * keys are only read; every other file would be overwritten. */
static int claim_files(const struct cluster *c, const struct made *m, struct kvs_error *error)
{
    static const char *const only_read[] = {"*.crt", "*.key", "*.pub", NULL};
    const char *folder = textf("%s/%s", c->dir, m->folder);

    JSON_EACH(entry, files_list(folder)) {
        const char *name = yyjson_mut_get_str(entry);

        if (made_matches(name, m->names) && !made_matches(name, only_read)) {
            return refuse_taken(textf("%s/%s", folder, name), error);
        }
    }
    return 0;
}

int cluster_claim(struct cluster *c, struct kvs_error *error)
{
    /* These are written anew, or all that is in them is used; the others can be shared. */
    static const char *const alone[] = {
        "env",    "kubeconfig", "merged", "settings", "manifests", "addons",           "store",
        "etcd-1", "etcd-2",     "etcd-3", "etcd-4",   "etcd-5",    "program-variables"};
    struct finder f = {.found = c->saved.found};
    char path[CLUSTER_PATH_MAX];
    struct stat info;

    for (size_t i = 0; i < sizeof alone / sizeof alone[0]; i++) {
        (void)path_format(path, sizeof path, "%s/%s", c->dir, alone[i]);
        if (lstat(path, &info) == 0 && !is_empty_folder(path)) {
            return refuse_taken(path, error);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(made); i++) {
        if (made[i].folder[0] != '\0' && claim_files(c, &made[i], error) != 0) {
            return KVS_E_INVALID;
        }
    }
    (void)made_each(c, finder_add, &f);
    return 0;
}

/* --- deleting --------------------------------------------------------------------------------- */

struct remover {
    const struct cluster *cluster;
    struct kvs_error *error;
};

static bool was_found(const char *found, const char *path)
{
    size_t len = strlen(path);

    while (*found != '\0') {
        size_t line = strcspn(found, "\n");

        if (line == len && memcmp(found, path, len) == 0) {
            return true;
        }
        found += line + (found[line] == '\n');
    }
    return false;
}

static int remover_remove(void *ctx, const struct made_entry *entry)
{
    const struct remover *r = ctx;

    /* A folder that is not empty stays. */
    if (was_found(r->cluster->saved.found, entry->path) ||
        unlinkat(entry->at, entry->name, entry->is_folder ? AT_REMOVEDIR : 0) == 0 ||
        entry->is_folder) {
        return 0;
    }
    return error_set(r->error, KVS_E_IO, "%s/%s: %s", r->cluster->dir, entry->path,
                     strerror(errno));
}

void cluster_remove_file(const struct cluster *c, const char *path)
{
    if (!was_found(c->saved.found, path)) {
        (void)unlink(textf("%s/%s", c->dir, path));
    }
}

int cluster_remove(const struct cluster *c, struct kvs_error *error)
{
    struct remover r = {c, error};
    int err = cluster_remove_machines(c, error);

    return err != 0 ? err : made_each(c, remover_remove, &r);
}
