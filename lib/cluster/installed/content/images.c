/* Each imported archive has a record, whose first line identifies the version of the file and whose
 * other lines are its images. */
#include "cluster/installed/content/images.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define OWN_ARCHIVE HOST_CURRENT "/share/keelson/images.tar"
#define RECORDS     HOST_GENERATED "/imported"
#define CTR_SPACE   "--namespace=k8s.io"

enum { SOCKET_MS = 15000, SHELL_WORDS = 5 };

/* The CRI cannot import images, so runtimes other than containerd need a program of the machine. */
static const struct loader {
    const char *runtime;
    const char *program;
    const char *flag; /* overrides the user's choice of a remote engine */
    const char *store;
} loaders[] = {{"cri-o", "podman", "--remote=false", "the storage of /etc/containers/storage.conf"},
               {"docker", "docker", "--host=unix:///var/run/docker.sock", "/var/run/docker.sock"}};

struct runtime {
    const struct host *host;
    const char *name;
    const struct loader *loader; /* NULL: ctr */
    const char *address;         /* the flag for ctr */
    yyjson_mut_val *images;      /* NULL until it is needed */
};

static const char *record_name(const char *archive)
{
    return textf("%016llx", (unsigned long long)checksum64(archive, strlen(archive), 0));
}

/* Warnings come before the error. */
static const char *last_line(const char *text)
{
    const char *end = strrchr(text, '\n');

    return end == NULL ? text : end + 1;
}

static bool runtime_open(struct runtime *runtime, const struct host *h)
{
    struct deadline deadline = deadline_in(SOCKET_MS);

    *runtime = (struct runtime){.host = h, .address = textf("--address=%s", runtime_socket(h))};
    while (!files_exists(runtime_socket(h))) {
        if (!deadline_pause(&deadline)) {
            return fail("cannot import images: the container runtime is not running");
        }
    }
    runtime->name = runtime_name(h);
    for (size_t i = 0; runtime->name != NULL && i < ARRAY_LEN(loaders); i++) {
        if (text_is(runtime->name, loaders[i].runtime)) {
            runtime->loader = &loaders[i];
        }
    }
    return runtime->name != NULL;
}

static bool runtime_can_import(const struct runtime *runtime)
{
    return runtime->loader != NULL || text_is(runtime->name, "containerd");
}

static yyjson_mut_val *list_with_ctr(const struct runtime *runtime)
{
    const char *const args[] = {
        host_program("ctr"), runtime->address, CTR_SPACE, "images", "list", "--quiet", NULL};
    yyjson_mut_val *images = jsonf("[]");
    const char *output;
    const char *image;

    /* If this fails, so does the import, which reports it. */
    (void)run_quietly(args, &output);
    while (text_next_line(&output, &image)) {
        json_push(images, image);
    }
    return images;
}

static bool runtime_has(struct runtime *runtime, const char *images)
{
    const char *image;

    if (runtime->images == NULL) {
        runtime->images =
            runtime->loader != NULL ? runtime_images(runtime->host) : list_with_ctr(runtime);
    }
    while (text_next_line(&images, &image)) {
        if (!json_has(runtime->images, image)) {
            return false;
        }
    }
    return true;
}

const char *images_decompressor(int fd)
{
    static const struct {
        const char *magic;
        const char *program;
    } formats[] = {
        {"\x1f\x8b", "gzip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\3757zXZ", "xz"}, {"BZh", "bzip2"}};
    char start[8] = "";

    (void)!pread(fd, start, sizeof start - 1, 0);
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        if (view_starts_with(view_str(start), formats[i].magic)) {
            return formats[i].program;
        }
    }
    return NULL;
}

static const char *decompressor_of(const char *archive)
{
    int fd = open(archive, O_RDONLY | O_CLOEXEC);
    const char *program = NULL;

    if (fd >= 0) {
        program = images_decompressor(fd);
        (void)close(fd);
    }
    return program;
}

/* Returns the images, each followed by a line end. NULL after an error. */
static const char *runtime_import(struct runtime *runtime, const char *archive)
{
    const struct loader *loader = runtime->loader;
    const char *decompressor = decompressor_of(archive);
    /* A machine may have no shell. podman needs one for the standard input, because it takes a
     * colon in a file's name for the start of a tag. */
    bool needs_shell = loader != NULL || decompressor != NULL;
    const char *script = decompressor == NULL ? "from=$1; shift; exec \"$@\" <\"$from\""
                                              : "from=$1; shift; \"$0\" -dc <\"$from\" | \"$@\"";
    const char *first = decompressor == NULL ? "sh" : decompressor;
    /* When it exits, podman 4.3 unmounts CRI-O's containers, so it gets a copy of the mounts.
     * Without --local, ctr 2 shortens the names that it prints. */
    const char *const *args =
        loader != NULL ? ARGS("/bin/sh", "-c", script, first, archive, "unshare", "-m",
                              loader->program, loader->flag, "load")
                       : ARGS("/bin/sh", "-c", script, first, archive, host_program("ctr"),
                              runtime->address, CTR_SPACE, "images", "import",
                              runtime_is_current() ? "--local" : "--no-unpack=false",
                              IMAGES_CTR_PLATFORM, needs_shell ? "-" : archive);
    const char *output;
    struct kvs_view images;
    struct kvs_view rest;
    const char *line;
    BUF(b);

    if (loader != NULL && !run_exists(loader->program)) {
        (void)fail("cannot import %s into %s: install the program %s", archive, runtime->name,
                   loader->program);
        return NULL;
    }
    if (decompressor != NULL && !run_exists(decompressor)) {
        (void)fail("cannot import %s: install %s, or decompress the file", archive, decompressor);
        return NULL;
    }
    if (!run_quietly(needs_shell ? args : args + SHELL_WORDS, &output)) {
        (void)fail("cannot import %s: %s; is it a complete image archive?", archive,
                   last_line(output));
        return NULL;
    }
    while (text_next_line(&output, &line)) {
        if (view_cut_prefix(view_str(line), loader != NULL ? "Loaded image: " : "unpacking ",
                            &rest) &&
            !view_starts_with(rest, "sha256:")) {
            buf_printf(&b, "%.*s\n", (int)strcspn(rest.data, " "), (const char *)rest.data);
        }
    }
    images = text_take(&b);
    if (images.len == 0) {
        (void)fail("cannot import %s: its images have no names; save them by name and tag",
                   archive);
        return NULL;
    }
    runtime->images = NULL;
    if (loader != NULL && !runtime_has(runtime, images.data)) {
        (void)fail("%s has loaded %s, but the runtime does not list its images; it must use %s",
                   loader->program, archive, loader->store);
        return NULL;
    }
    return images.data;
}

static bool write_pinned(void)
{
    BUF(pinned);

    JSON_EACH(name, files_list(RECORDS)) {
        struct kvs_view record = files_read(textf(RECORDS "/%s", json_str(name, "")));
        const char *images = record.data == NULL ? NULL : strchr(record.data, '\n');

        buf_append_str(&pinned, images == NULL ? "" : images + 1);
    }
    return files_write(HOST_PINNED, text_take(&pinned), 0644);
}

static bool sync_archive(struct runtime *runtime, const char *archive)
{
    const char *record = textf(RECORDS "/%s", record_name(archive));
    struct kvs_view recorded;
    const char *version;
    const char *images;
    struct stat info;

    if (stat(archive, &info) != 0) {
        return fail("cannot import %s: %s", archive, strerror(errno));
    }
    if (!S_ISREG(info.st_mode)) {
        return fail("cannot import %s: not a regular file", archive);
    }
    /* Taken before the import, so that a file that is still being written is imported again. */
    version = textf("%llu %lld %lld.%09ld\n", (unsigned long long)info.st_ino,
                    (long long)info.st_size, (long long)info.st_mtim.tv_sec, info.st_mtim.tv_nsec);
    if (view_cut_prefix(files_read(record), version, &recorded) &&
        runtime_has(runtime, recorded.data)) {
        return true;
    }
    images = runtime_import(runtime, archive);
    return images != NULL && files_write(record, view_str(textf("%s%s", version, images)), 0600) &&
           write_pinned();
}

static void import_old_archive(struct runtime *runtime, const char *name)
{
    const char *archive = textf(HOST_OLD_IMAGES "/%s", name);
    const char *kept = textf(HOST_IMAGES "/%s", name);
    const char *images;

    if (view_starts_with(view_str(name), IMAGES_OLD_PINNED)) {
        if (!files_make_dir(HOST_IMAGES, 0755) || rename(archive, kept) != 0) {
            (void)fail("warning: cannot move %s to " HOST_IMAGES ": %s", archive, strerror(errno));
        } else {
            (void)sync_archive(runtime, kept);
        }
    } else if ((images = runtime_import(runtime, archive)) != NULL &&
               runtime_has(runtime, images)) {
        (void)unlink(archive);
    } else {
        (void)fail("warning: its images must be pulled again; the file is kept");
    }
}

static bool import_old(struct runtime *runtime)
{
    JSON_EACH(name, files_list(HOST_OLD_IMAGES)) {
        import_old_archive(runtime, json_str(name, ""));
    }
    return !files_is_empty(HOST_OLD_IMAGES) || files_remove(HOST_OLD_IMAGES);
}

bool images_sync_own(const struct host *h)
{
    struct runtime runtime;

    if (!runtime_open(&runtime, h)) {
        return false;
    }
    if (!runtime_can_import(&runtime)) {
        (void)fail("warning: cannot import images into %s; the add-on dns needs " OWN_ARCHIVE,
                   runtime.name);
        return write_pinned();
    }
    return import_old(&runtime) && sync_archive(&runtime, OWN_ARCHIVE) && write_pinned();
}

bool images_sync(const struct host *h)
{
    yyjson_mut_val *current = jsonf("{\"%s\":\"\"}", record_name(OWN_ARCHIVE));
    struct runtime runtime;
    bool ok;

    if (!runtime_open(&runtime, h)) {
        return false;
    }
    if (!runtime_can_import(&runtime)) {
        return files_is_empty(HOST_IMAGES) ||
               fail("cannot import the archives in " HOST_IMAGES " into %s", runtime.name);
    }
    ok = sync_archive(&runtime, OWN_ARCHIVE);
    JSON_EACH(entry, files_list(HOST_IMAGES)) {
        const char *name = json_str(entry, "");
        const char *archive = textf(HOST_IMAGES "/%s", name);

        if (name[0] != '.') {
            json_set_str(current, record_name(archive), "");
            ok = sync_archive(&runtime, archive) && ok;
        }
    }
    JSON_EACH(name, files_list(RECORDS)) {
        if (kube_json_get_view(current, kube_json_str(name)) == NULL) {
            ok = files_remove(textf(RECORDS "/%s", json_str(name, ""))) && ok;
        }
    }
    return write_pinned() && ok;
}
