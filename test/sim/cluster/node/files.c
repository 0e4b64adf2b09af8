#include "files.h"

#include <string.h>

#include "../sim.h"
#include "base/assert.h"
#include "base/view.h"

enum { LINKS_MAX = 40 };

static void set_name(struct sim_files *fs, struct sim_file *file, struct kvs_view name)
{
    file->name = arena_strndup(&fs->arena, name.data, name.len);
    file->name_len = name.len;
    kvs_assert(file->name != NULL);
}

static struct sim_file *file_new(struct sim_files *fs, struct kvs_view name, mode_t mode)
{
    struct sim_file *file = arena_calloc(&fs->arena, 1, sizeof *file);

    kvs_assert(file != NULL);
    set_name(fs, file, name);
    file->number = ++fs->n_made;
    file->mode = mode;
    file->parent = file;
    return file;
}

void sim_files_init(struct sim_files *fs)
{
    *fs = (struct sim_files){0};
    arena_init(&fs->arena, 0);
    list_init(&fs->mounts);
    fs->root = file_new(fs, view_str(""), S_IFDIR | 0755);
    fs->control = file_new(fs, view_str(""), S_IFREG | 0644);
}

/* --- paths ------------------------------------------------------------------------------------ */

static struct sim_file *
child_of(struct sim_files *fs, struct sim_file *folder, struct kvs_view name)
{
    const char *text = name.data;
    struct sim_file *file = folder->children;

    if (name.len <= 2 && text[0] == '.' && text[name.len - 1] == '.') {
        return name.len == 1 ? folder : folder->parent;
    }
    if (folder->is_cgroup && memchr(text, '.', name.len) != NULL) {
        return fs->control;
    }
    while (file != NULL && (file->name_len != name.len || file->name[0] != text[0] ||
                            memcmp(file->name, text, name.len) != 0)) {
        file = file->sibling;
    }
    while (file != NULL && file->cover != NULL) {
        file = file->cover;
    }
    return file;
}

static struct sim_place
walk(struct sim_files *fs, struct sim_file *from, const char *path, bool follow, unsigned n_links)
{
    struct sim_place at = {.file = path[0] == '/' ? fs->root : from};

    kvs_assert(n_links < LINKS_MAX);
    at.folder = at.file;
    while (*path != '\0') {
        if (at.file == NULL && path[strspn(path, "/")] != '\0') {
            at.folder = NULL;
            break;
        }
        if (*path == '/') {
            path++;
            continue;
        }
        if (at.file == NULL || !S_ISDIR(at.file->mode)) {
            errno = ENOTDIR;
            return (struct sim_place){0};
        }
        at.folder = at.file;
        at.name = view_make(path, (size_t)(strchrnul(path, '/') - path));
        at.file = child_of(fs, at.folder, at.name);
        path += at.name.len;
        if (at.file != NULL && S_ISLNK(at.file->mode) && (follow || *path != '\0')) {
            at = walk(fs, at.folder, at.file->data, true, n_links + 1);
        }
    }
    if (at.file == NULL) {
        errno = ENOENT;
    }
    return at;
}

struct sim_place
sim_files_walk(struct sim_files *fs, struct sim_file *from, const char *path, bool follow)
{
    return walk(fs, from, path, follow, 0);
}

struct sim_file *sim_files_find(struct sim_files *fs, const char *path)
{
    return walk(fs, NULL, path, true, 0).file;
}

void sim_files_path(const struct sim_file *file, struct buf *to)
{
    if (file->parent->parent != file->parent) {
        sim_files_path(file->parent, to);
    }
    buf_append_u8(to, '/');
    buf_append(to, file->name, file->name_len);
}

/* --- changes ---------------------------------------------------------------------------------- */

static void attach(struct sim_file *file, struct sim_file *folder)
{
    file->parent = folder;
    file->sibling = folder->children;
    folder->children = file;
}

static void detach(struct sim_file *file)
{
    struct sim_file **link = &file->parent->children;

    while (*link != file) {
        link = &(*link)->sibling;
    }
    *link = file->sibling;
}

static void forget_tables(struct sim_files *fs)
{
    buf_clear(&fs->tables[0]);
    buf_clear(&fs->tables[1]);
}

struct sim_file *sim_files_make(struct sim_files *fs, struct sim_place at, mode_t mode)
{
    struct sim_file *file;

    if (at.file != NULL) {
        errno = EEXIST;
    }
    if (at.file != NULL || at.folder == NULL) {
        return NULL;
    }
    file = file_new(fs, at.name, mode);
    file->mount = at.folder->mount;
    file->is_cgroup = at.folder->is_cgroup;
    attach(file, at.folder);
    return file;
}

struct sim_file *sim_files_ensure(struct sim_files *fs, const char *path, mode_t mode)
{
    struct sim_file *file = fs->root;

    while (path[0] == '/' && path[1] != '\0') {
        struct sim_place at = {.folder = file, .name = view_make(path + 1, strcspn(path + 1, "/"))};

        path += 1 + at.name.len;
        file = child_of(fs, at.folder, at.name);
        if (file == NULL) {
            file = sim_files_make(fs, at, *path == '\0' ? mode : S_IFDIR | 0755);
        }
    }
    return file;
}

/* Only a tmpfs holds files of the kubelet's own. */
static void check_is_own(const struct sim_file *file)
{
    struct buf path = {0};

    if (file->mount != NULL && file->mount->kind != SIM_TMPFS) {
        sim_files_path(file, &path);
        sim_fail("removed-through-mount", "%.*s is a user's data", PRINT_VIEW(buf_view(&path)));
    }
}

void sim_files_resize(struct sim_files *fs, struct sim_file *file, size_t size)
{
    check_is_own(file);
    if (size > file->size) {
        char *data = arena_calloc(&fs->arena, size + 1, 1);

        kvs_assert(data != NULL);
        if (file->size > 0) {
            memcpy(data, file->data, file->size);
        }
        file->data = data;
    }
    file->size = size;
}

void sim_files_write(struct sim_files *fs, struct sim_file *file, size_t at, struct kvs_view data)
{
    if (file == fs->control || data.len == 0) {
        return;
    }
    if (at + data.len > file->size) {
        sim_files_resize(fs, file, at + data.len);
    }
    memcpy(file->data + at, data.data, data.len);
}

int sim_files_remove(struct sim_file *file, bool is_folder)
{
    if (file == NULL) {
        return -1;
    }
    if (S_ISDIR(file->mode) != is_folder) {
        return sim_errno(is_folder ? ENOTDIR : EISDIR);
    }
    if (sim_file_is_mount(file)) {
        return sim_errno(EBUSY);
    }
    if (file->children != NULL) {
        return sim_errno(file->is_cgroup ? EBUSY : ENOTEMPTY);
    }
    check_is_own(file);
    detach(file);
    return 0;
}

int sim_files_rename(struct sim_files *fs, struct sim_file *file, struct sim_place to)
{
    if (file == NULL || to.folder == NULL) {
        return -1;
    }
    if (file->mount != to.folder->mount) {
        return sim_errno(sim_file_is_mount(file) ? EBUSY : EXDEV);
    }
    if (to.file != NULL && to.file != file && sim_files_remove(to.file, S_ISDIR(file->mode)) != 0) {
        return -1;
    }
    detach(file);
    set_name(fs, file, to.name);
    attach(file, to.folder);
    if (file->children != NULL) {
        forget_tables(fs); /* mounts may have moved with it */
    }
    return 0;
}

/* --- mounts ----------------------------------------------------------------------------------- */

struct sim_mount *
sim_files_mount(struct sim_files *fs, struct sim_file *point, enum sim_mount_kind kind)
{
    struct sim_mount *mount = arena_alloc(&fs->arena, sizeof *mount);
    struct sim_file *root = file_new(fs, view_str(point->name), point->mode);

    kvs_assert(mount != NULL && point->cover == NULL);
    *mount = (struct sim_mount){
        .kind = kind, .point = point, .device = root->number, .since_ms = sim_now_ms()};
    list_push_back(&fs->mounts, &mount->node);
    root->parent = point->parent;
    root->mount = mount;
    point->cover = root;
    if (kind != SIM_TMPFS && S_ISDIR(root->mode)) { /* something for check_is_own to protect */
        (void)sim_files_make(fs, sim_files_walk(fs, root, "users-data", false), S_IFREG | 0644);
    }
    forget_tables(fs);
    return mount;
}

void sim_files_unmount(struct sim_files *fs, struct sim_mount *mount)
{
    mount->point->cover = NULL;
    list_remove(&mount->node);
    forget_tables(fs);
}

struct kvs_view sim_files_mount_table(struct sim_files *fs, bool is_info)
{
    struct buf *to = &fs->tables[is_info];

    if (to->len == 0) {
        buf_append_str(to, is_info ? "1 1 0:1 / / rw - sim sim rw\n" : "sim / sim rw\n");
        LIST_FOREACH(it, &fs->mounts)
        {
            buf_append_str(to, is_info ? "2 1 0:2 / " : "sim ");
            sim_files_path(list_entry(it, struct sim_mount, node)->point, to);
            buf_append_str(to, is_info ? " rw - sim sim rw\n" : " sim rw\n");
        }
    }
    return buf_view(to);
}
