/* Volumes on disk: what readers see, and what is left when the writer is killed. */
#include "kube_json_text.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "kube/node/kubelet/pod/atomic_dir.h"
#include "kube_expect.h"

#define FILE_OF(name, text, bits)                                                                  \
    {                                                                                              \
        .path = {(name), sizeof(name) - 1}, .content = {(text), sizeof(text) - 1}, .mode = (bits), \
        .owner = -1                                                                                \
    }
#define PAYLOAD(list)                                                                              \
    {                                                                                              \
        .files = (list), .n = ARRAY_LEN(list), .group = -1                                         \
    }

static struct kubelet_file old_files[] = {FILE_OF("a", "old", 0644),
                                          FILE_OF("conf/x/deep", "old", 0600),
                                          FILE_OF("gone/file", "old", 0644)};
static struct kubelet_file new_files[] = {
    FILE_OF("a", "new!", 0640), FILE_OF("conf/x/deep", "new", 0600), FILE_OF("later", "", 0444)};
static const struct kubelet_payload old_payload = PAYLOAD(old_files);
static const struct kubelet_payload new_payload = PAYLOAD(new_files);
static const struct kubelet_payload no_payload = {.group = -1};

/* --- a folder of one's own -------------------------------------------------------------------- */

static char folder[64];

static int make_folder(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, "/tmp/kubelet-volume-XXXXXX");
    return mkdtemp(folder) == NULL ? -1 : 0;
}

/* An empty payload leaves ..data and an empty version. */
static int remove_folder(void **state)
{
    char link[128];
    char version[64] = {0};
    char path[160];
    BUF(why);
    bool changed;
    int err;

    (void)state;
    err = atomic_dir_write(folder, &no_payload, (struct kube_time){0}, &changed, &why);
    (void)snprintf(link, sizeof link, "%s/..data", folder);
    if (err != 0 || readlink(link, version, sizeof version - 1) < 0 || unlink(link) != 0) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "%s/%s", folder, version);
    return rmdir(path) != 0 ? -1 : rmdir(folder);
}

static int write_volume(const struct kubelet_payload *payload, int64_t now, bool *ret_changed)
{
    BUF(why);
    int err;

    err = atomic_dir_write(folder, payload, (struct kube_time){.seconds = now}, ret_changed, &why);
    if (err != 0) {
        print_message("%.*s\n", (int)why.len, (const char *)why.data);
    }
    return err;
}

static void read_text(const char *name, char ret_text[32])
{
    char path[256];
    int fd;
    ssize_t n;

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    n = fd < 0 ? -1 : read(fd, ret_text, 31);
    ret_text[n > 0 ? n : 0] = '\0';
    if (fd < 0) {
        (void)snprintf(ret_text, 32, "-");
    } else {
        (void)close(fd);
    }
}

/* Content and mode of what a container finds. */
static bool holds(const struct kubelet_payload *payload)
{
    for (size_t i = 0; i < payload->n; i++) {
        const struct kubelet_file *file = &payload->files[i];
        char path[256];
        char text[32];
        struct stat st;

        read_text(file->path.data, text);
        (void)snprintf(path, sizeof path, "%s/%s", folder, (const char *)file->path.data);
        if (!view_equal_str(file->content, text) || stat(path, &st) != 0 ||
            (st.st_mode & 07777) != file->mode) {
            return false;
        }
    }
    return true;
}

static size_t count_names(const char *start)
{
    DIR *names = opendir(folder);
    const struct dirent *entry;
    size_t n = 0;

    assert_non_null(names);
    while ((entry = readdir(names)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            n += strncmp(entry->d_name, start, strlen(start)) == 0 ? 1 : 0;
        }
    }
    (void)closedir(names);
    return n;
}

/* --- writing ---------------------------------------------------------------------------------- */

TEST_WITH(written_and_replaced, make_folder, remove_folder)
{
    bool changed = false;

    assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
    assert_true(changed);
    assert_true(holds(&old_payload));
    assert_int_equal(count_names(""), 5); /* a, conf, gone, ..data and one version */
    assert_int_equal(write_volume(&new_payload, 2, &changed), 0);
    assert_true(changed);
    assert_true(holds(&new_payload));
    assert_int_equal(count_names(""), 5); /* a, conf, later, ..data and one version */
    assert_int_equal(count_names("gone"), 0);
    assert_int_equal(write_volume(&no_payload, 3, &changed), 0);
    assert_true(changed);
    assert_int_equal(count_names(""), 2);
}

TEST_WITH(nothing_changed, make_folder, remove_folder)
{
    char before[64] = {0};
    char after[64] = {0};
    char path[128];
    struct stat st[2];
    bool changed = true;

    (void)snprintf(path, sizeof path, "%s/..data", folder);
    assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
    assert_true(readlink(path, before, sizeof before - 1) > 0);
    assert_string_equal(before, "..1970_01_01_00_00_01.000000000");
    assert_int_equal(stat(folder, &st[0]), 0);
    assert_int_equal(write_volume(&old_payload, 2, &changed), 0);
    assert_false(changed);
    assert_int_equal(stat(folder, &st[1]), 0);
    assert_true(readlink(path, after, sizeof after - 1) > 0);
    assert_string_equal(before, after);
    assert_memory_equal(&st[0].st_mtim, &st[1].st_mtim, sizeof st[0].st_mtim);
}

/* One thing is different in each. */
TEST_WITH(small_changes_count, make_folder, remove_folder)
{
    static struct kubelet_file content[] = {FILE_OF("a", "olD", 0644),
                                            FILE_OF("conf/x/deep", "old", 0600),
                                            FILE_OF("gone/file", "old", 0644)};
    static struct kubelet_file longer[] = {FILE_OF("a", "old ", 0644),
                                           FILE_OF("conf/x/deep", "old", 0600),
                                           FILE_OF("gone/file", "old", 0644)};
    static struct kubelet_file mode[] = {FILE_OF("a", "old", 0644),
                                         FILE_OF("conf/x/deep", "old", 0400),
                                         FILE_OF("gone/file", "old", 0644)};
    static struct kubelet_file less[] = {FILE_OF("a", "old", 0644),
                                         FILE_OF("conf/x/deep", "old", 0600)};
    static struct kubelet_file more[] = {
        FILE_OF("a", "old", 0644), FILE_OF("conf/x/deep", "old", 0600),
        FILE_OF("gone/again", "old", 0644), FILE_OF("gone/file", "old", 0644)};
    static const struct kubelet_payload cases[] = {PAYLOAD(content), PAYLOAD(longer), PAYLOAD(mode),
                                                   PAYLOAD(less), PAYLOAD(more)};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        bool changed = false;

        assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
        assert_int_equal(write_volume(&cases[i], 1, &changed), 0); /* in the same second */
        assert_true(changed);
        assert_true(holds(&cases[i]));
    }
}

/* A folder that another volume is mounted on, and files of others. */
TEST_WITH(others_stay, make_folder, remove_folder)
{
    char mount[128];
    char link[128];
    bool changed;

    (void)snprintf(mount, sizeof mount, "%s/conf", folder);
    (void)snprintf(link, sizeof link, "%s/link", folder);
    assert_int_equal(mkdir(mount, 0755), 0);
    assert_int_equal(symlink("/nowhere", link), 0);
    assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
    assert_int_equal(write_volume(&no_payload, 2, &changed), 0);
    assert_int_equal(rmdir(mount), 0);
    assert_int_equal(unlink(link), 0);
}

TEST_WITH(group_of_the_pod, make_folder, remove_folder)
{
    static struct kubelet_file files[] = {FILE_OF("x/a", "1", 0640)};
    const struct kubelet_payload payload = {.files = files, .n = 1, .group = getgid()};
    static const char *const folders[] = {"", "/..data/", "/x"};
    bool changed;

    assert_int_equal(write_volume(&payload, 1, &changed), 0);
    assert_true(holds(&payload));
    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        char path[128];
        struct stat st;

        (void)snprintf(path, sizeof path, "%s%s", folder, folders[i]);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 02550, 02550);
        assert_int_equal(st.st_gid, getgid());
    }
    assert_int_equal(write_volume(&payload, 2, &changed), 0);
    assert_false(changed);
}

TEST_WITH(refused, make_folder, remove_folder)
{
    static const char *const paths[] = {"",     "/etc/x", "..", "../x",   "a/../../x",
                                        "a//b", "a/./b",  "a/", "..data", "."};
    BUF(why);
    bool changed;

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct kubelet_file file = {.path = view_str(paths[i]), .mode = 0644, .owner = -1};
        const struct kubelet_payload payload = {.files = &file, .n = 1, .group = -1};

        assert_int_equal(atomic_dir_write(folder, &payload, (struct kube_time){0}, &changed, &why),
                         KVS_E_INVALID);
        buf_clear(&why);
    }
    assert_int_equal(
        atomic_dir_write("/nowhere/at/all", &old_payload, (struct kube_time){0}, &changed, &why),
        KVS_E_IO);
    assert_text(&why, "open /nowhere/at/all/: No such file or directory");
}

/* A file where another path needs a folder: nothing of it shows, the old files stay. */
TEST_WITH(failure_leaves_the_old, make_folder, remove_folder)
{
    static struct kubelet_file files[] = {FILE_OF("a", "1", 0644), FILE_OF("a/b", "2", 0644),
                                          FILE_OF("c", "3", 0644)};
    static const struct kubelet_payload payload = PAYLOAD(files);
    bool changed;

    assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
    assert_int_equal(write_volume(&payload, 2, &changed), KVS_E_IO);
    assert_true(holds(&old_payload));
    assert_int_equal(count_names(""), 5);
}

/* --- killed ----------------------------------------------------------------------------------- */

/* Steps that change something on disk: -Wl,--wrap leads them here. */
static int steps_left; /* the process ends before the next step when none is left; < 0: never */
static int steps_done;

static void step(void)
{
    if (steps_left == 0) {
        _exit(1);
    }
    steps_left--;
    steps_done++;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker wants these names. */
int __real_mkdirat(int fd, const char *path, mode_t mode);
int __wrap_mkdirat(int fd, const char *path, mode_t mode);
int __real_symlinkat(const char *target, int fd, const char *path);
int __wrap_symlinkat(const char *target, int fd, const char *path);
int __real_renameat(int from, const char *old, int to, const char *new);
int __wrap_renameat(int from, const char *old, int to, const char *new);
int __real_unlinkat(int fd, const char *path, int flags);
int __wrap_unlinkat(int fd, const char *path, int flags);
int __real_fchmod(int fd, mode_t mode);
int __wrap_fchmod(int fd, mode_t mode);
ssize_t __real_write(int fd, const void *data, size_t len);
ssize_t __wrap_write(int fd, const void *data, size_t len);

int __wrap_mkdirat(int fd, const char *path, mode_t mode)
{
    step();
    return __real_mkdirat(fd, path, mode);
}

int __wrap_symlinkat(const char *target, int fd, const char *path)
{
    step();
    return __real_symlinkat(target, fd, path);
}

int __wrap_renameat(int from, const char *old, int to, const char *new)
{
    step();
    return __real_renameat(from, old, to, new);
}

int __wrap_unlinkat(int fd, const char *path, int flags)
{
    step();
    return __real_unlinkat(fd, path, flags);
}

int __wrap_fchmod(int fd, mode_t mode)
{
    step();
    return __real_fchmod(fd, mode);
}

ssize_t __wrap_write(int fd, const void *data, size_t len)
{
    step();
    return __real_write(fd, data, len);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* Writes in a process that ends after `steps`; true if it came to its end. */
static bool write_until(const struct kubelet_payload *payload, int64_t now, int steps)
{
    bool changed;
    int status;
    pid_t child = fork();

    if (child == 0) {
        steps_left = steps;
        _exit(write_volume(payload, now, &changed) == 0 ? 0 : 2);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    return WEXITSTATUS(status) == 0;
}

/* After each step: a reader has all of the old or all of the new, and the next writer finishes,
 * whether he has the same files to write or others. */
TEST_WITH(killed_after_each_step, make_folder, remove_folder)
{
    static const struct kubelet_payload *const next[] = {&new_payload, &old_payload, &no_payload};
    bool done = false;
    int steps = 0;

    for (; !done; steps++) {
        for (size_t i = 0; i < ARRAY_LEN(next); i++) {
            bool changed;

            assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
            done = write_until(&new_payload, 2, steps);
            assert_true(holds(&old_payload) || holds(&new_payload));
            assert_int_equal(write_volume(next[i], 3, &changed), 0);
            assert_true(holds(next[i]));
            assert_int_equal(count_names(".."), 2); /* ..data and one version */
            assert_int_equal(count_names(""), 2 + next[i]->n);
        }
    }
    assert_true(steps > 20);
}

/* The first write of all, twice. */
TEST_WITH(killed_from_the_start, make_folder, remove_folder)
{
    bool done = false;
    int steps = 0;

    for (; !done; steps++) {
        bool changed;

        assert_int_equal(remove_folder(NULL), 0);
        assert_int_equal(mkdir(folder, 0755), 0);
        done = write_until(&old_payload, 1, steps);
        (void)write_until(&old_payload, 1, steps / 2);
        assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
        assert_true(holds(&old_payload));
        assert_int_equal(count_names(""), 5);
    }
    assert_true(steps > 15);
}

/* Somebody who reads while versions change sees files of one version only. */
TEST_WITH(readers_see_one_version, make_folder, remove_folder)
{
    bool changed;
    int status;
    pid_t child;

    assert_int_equal(write_volume(&old_payload, 1, &changed), 0);
    child = fork();
    if (child == 0) {
        for (int i = 0; i < 200; i++) {
            if (write_volume(i % 2 == 0 ? &new_payload : &old_payload, i, &changed) != 0) {
                _exit(2);
            }
        }
        _exit(0);
    }
    while (waitpid(child, &status, WNOHANG) == 0) {
        char path[128];
        char first[32] = {0};
        char second[32] = {0};
        int fd;
        int file;

        /* As programs do that follow the volume: open ..data once, read below it. */
        (void)snprintf(path, sizeof path, "%s/..data", folder);
        fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_true(fd >= 0 || errno == ENOENT); /* the version went between link and folder */
        if (fd < 0) {
            continue;
        }
        file = openat(fd, "a", O_RDONLY | O_CLOEXEC);
        if (file >= 0) {
            assert_true(read(file, first, sizeof first - 1) > 0);
            (void)close(file);
            file = openat(fd, "conf/x/deep", O_RDONLY | O_CLOEXEC);
        }
        if (file >= 0) {
            assert_true(read(file, second, sizeof second - 1) > 0);
            (void)close(file);
            assert_memory_equal(first, second, 3);
        }
        (void)close(fd);
    }
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

int main(void)
{
    steps_left = -1;
    return tests_run(NULL, NULL);
}
