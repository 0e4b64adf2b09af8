/* A machine's files and mounts, in memory. Functions fail as the kernel does: they return NULL or
 * -1, and set errno. Files are never freed, so a pointer to a removed one stays valid. */
#ifndef SIM_CLUSTER_NODE_FILES_H
#define SIM_CLUSTER_NODE_FILES_H

#include <errno.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"

enum sim_mount_kind { SIM_TMPFS, SIM_BIND, SIM_STAGED, SIM_PUBLISHED };

/* A bind mount has the type and device of its source, but does not show its contents. */
struct sim_mount {
    struct list node;
    enum sim_mount_kind kind;
    struct sim_file *point;
    dev_t device;
    const char *handle; /* of a CSI volume */
    uint64_t since_ms;
};

struct sim_file {
    const char *name;
    size_t name_len;
    struct sim_file *parent;
    struct sim_file *children;
    struct sim_file *sibling;
    struct sim_file *cover;  /* the root of what is mounted on it */
    struct sim_mount *mount; /* that it is in; NULL: the machine's disk */
    char *data;              /* its contents, or a link's target */
    size_t size;
    unsigned number;
    mode_t mode;
    uid_t owner;
    gid_t group;
    bool is_cgroup;
};

struct sim_files {
    struct arena arena;
    struct sim_file *root;
    struct sim_file *control; /* stands for every file of a cgroup; always empty */
    struct list mounts;
    struct buf tables[2]; /* sim_files_mount_table; empty: outdated */
    unsigned n_made;
};

/* The last name of a path, and its directory. */
struct sim_place {
    struct sim_file *folder; /* NULL: the path leads nowhere, and errno says why */
    struct kvs_view name;
    struct sim_file *file; /* NULL: there is none */
};

void sim_files_init(struct sim_files *fs);

/* A relative path starts at `from`. `follow` applies to a link at the end. */
struct sim_place
sim_files_walk(struct sim_files *fs, struct sim_file *from, const char *path, bool follow);
struct sim_file *sim_files_find(struct sim_files *fs, const char *path);
void sim_files_path(const struct sim_file *file, struct buf *to);

struct sim_file *sim_files_make(struct sim_files *fs, struct sim_place at, mode_t mode);
/* Finds the file, or creates it with its directories. */
struct sim_file *sim_files_ensure(struct sim_files *fs, const char *path, mode_t mode);
void sim_files_resize(struct sim_files *fs, struct sim_file *file, size_t size);
void sim_files_write(struct sim_files *fs, struct sim_file *file, size_t at, struct kvs_view data);
int sim_files_remove(struct sim_file *file, bool is_folder);
int sim_files_rename(struct sim_files *fs, struct sim_file *file, struct sim_place to);

struct sim_mount *
sim_files_mount(struct sim_files *fs, struct sim_file *point, enum sim_mount_kind kind);
void sim_files_unmount(struct sim_files *fs, struct sim_mount *mount);
/* The text of /proc/self/mountinfo, or of /proc/self/mounts. */
struct kvs_view sim_files_mount_table(struct sim_files *fs, bool is_info);

static inline bool sim_file_is_mount(const struct sim_file *file)
{
    return file != NULL && file->mount != NULL && file->mount->point->cover == file;
}

static inline dev_t sim_file_device(const struct sim_file *file)
{
    return file->mount != NULL ? file->mount->device : 1;
}

static inline int sim_errno(int number)
{
    errno = number;
    return -1;
}

#endif
