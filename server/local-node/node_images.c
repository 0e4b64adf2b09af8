#include "node_images.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/checksum.h"
#include "cluster/installed/content/images.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/node/kubelet/images/image_name.h"

#define RECORD     "/var/lib/containerd/keelson-images.json"
#define CTR_IMAGES "ctr", "--namespace=k8s.io", "images"

struct store {
    const char *folder;
    yyjson_mut_val *index;
    yyjson_mut_val *record;
    /* Without --local, ctr 2 shortens the names that it prints, and an export can exit with status
     * 0 before the end of its archive is written. For an older ctr this is a flag without effect.
     */
    const char *local;
};

static const char *folder_of(const struct cluster *c)
{
    return textf("%s/machines/.images", c->dir);
}

bool node_images_are_kept(const struct cluster *c)
{
    return files_exists(folder_of(c));
}

const char *node_images_full_name(const char *name)
{
    BUF(full);

    if (strspn(name, "./-") > 0 || strchr(name, '@') != NULL ||
        kubelet_image_name_fault(name) != NULL) {
        return NULL;
    }
    kubelet_image_name_full(name, &full);
    return text_take(&full).data;
}

static const char *archive_of(const struct store *s, const char *name)
{
    return textf("%s/%016llx.tar", s->folder,
                 (unsigned long long)checksum64(name, strlen(name), 0));
}

static const char *digest_of(yyjson_mut_val *images, const char *name)
{
    return json_str(kube_json_get(images, name), "");
}

static yyjson_mut_val *read_map(const char *path)
{
    yyjson_mut_val *map = json_parse(view_str(text_of(files_read(path))));

    return yyjson_mut_is_obj(map) ? map : jsonf("{}");
}

static bool save(const struct store *s)
{
    return files_write(textf("%s/index.json", s->folder), view_str(json_text(s->index)), 0600) &&
           files_write(RECORD, view_str(json_text(s->record)), 0600);
}

/* --- the runtime ------------------------------------------------------------------------------ */

/* {NAME: DIGEST}; NULL after an error. The columns are name, type and digest. */
static yyjson_mut_val *runtime_list(void)
{
    yyjson_mut_val *images = jsonf("{}");
    const char *output;

    if (!run_quietly(ARGS(CTR_IMAGES, "list"), &output)) {
        (void)fail("cannot list the node's images: %s", output);
        return NULL;
    }
    for (const char *line; text_next_line(&output, &line);) {
        const char *digest = strstr(line, " sha256:");

        if (digest != NULL) {
            json_set_str(images, text_of(view_make(line, strcspn(line, " "))),
                         text_of(view_make(digest + 1, strcspn(digest + 1, " "))));
        }
    }
    return images;
}

static bool runtime_remove(const char *name)
{
    return run_checked(ARGS(CTR_IMAGES, "remove", name));
}

static bool has_tag(yyjson_mut_val *images, const char *digest)
{
    JSON_EACH_KEY(key, images) {
        if (strstr(json_str(key, ""), "sha256:") == NULL &&
            text_is(json_str(yyjson_mut_obj_iter_get_val(key), ""), digest)) {
            return true;
        }
    }
    return false;
}

/* The runtime also holds each image by its hashes, which would keep every earlier build. */
static bool runtime_drop_untagged(yyjson_mut_val *before)
{
    yyjson_mut_val *now = runtime_list();
    bool ok = now != NULL;

    JSON_EACH_KEY(key, now) {
        const char *digest = json_str(yyjson_mut_obj_iter_get_val(key), "");

        if (has_tag(before, digest) && !has_tag(now, digest)) {
            ok = runtime_remove(json_str(key, "")) && ok;
        }
    }
    return ok;
}

/* A name of the image with this digest; NULL if there is none. */
static const char *name_of(yyjson_mut_val *images, const char *digest)
{
    JSON_EACH_KEY(key, images) {
        if (text_is(json_str(yyjson_mut_obj_iter_get_val(key), ""), digest)) {
            return json_str(key, "");
        }
    }
    return NULL;
}

/* containerd lists each image by its name and also by its digests. */
static bool runtime_print(bool as_json)
{
    yyjson_mut_val *images = runtime_list();
    yyjson_mut_val *list = jsonf("[]");

    JSON_EACH_KEY(key, images) {
        const char *name = json_str(key, "");

        if (strstr(name, "sha256:") == NULL) {
            (void)yyjson_mut_arr_append(list,
                                        jsonf("{\"name\":%s,\"digest\":%s}", text_quoted(name),
                                              text_quoted(digest_of(images, name))));
        }
    }
    JSON_EACH(image, as_json ? NULL : list) {
        (void)puts(json_str(image, "name"));
    }
    return images != NULL && (!as_json || puts(json_text(list)) >= 0) && fflush(stdout) == 0;
}

/* --- following -------------------------------------------------------------------------------- */

static bool follow(struct store *s, yyjson_mut_val *present)
{
    bool ok = true;

    JSON_EACH_KEY(key, json_copy(s->record)) {
        const char *name = json_str(key, "");

        if (kube_json_get(s->index, name) != NULL) {
            continue;
        }
        if (kube_json_get(present, name) == NULL || runtime_remove(name)) {
            json_set(s->record, name, NULL);
        } else {
            ok = false;
        }
    }
    JSON_EACH_KEY(key, s->index) {
        const char *name = json_str(key, "");

        if (text_is(digest_of(s->record, name), digest_of(s->index, name)) &&
            kube_json_get(present, name) != NULL) {
            continue;
        }
        if (run_checked(
                ARGS(CTR_IMAGES, "import", s->local, IMAGES_CTR_PLATFORM, archive_of(s, name)))) {
            json_set_str(s->record, name, digest_of(s->index, name));
        } else {
            ok = fail("cannot import the kept image %s; load it again, or remove it", name);
        }
    }
    return save(s) && ok;
}

/* --- loading ---------------------------------------------------------------------------------- */

/* The names of the images in the archive on standard input; NULL after an error. */
static yyjson_mut_val *import_input(const struct store *s, const char *source)
{
    const char *decompressor = images_decompressor(STDIN_FILENO);
    yyjson_mut_val *names = jsonf("[]");
    const char *output;
    struct kvs_view rest;
    bool ok = run_quietly(
        ARGS("/bin/sh", "-c",
             decompressor != NULL ? "from=$1; shift; \"$0\" -dc <\"$from\" | \"$@\""
                                  : "from=$1; shift; exec \"$@\" <\"$from\"",
             decompressor != NULL ? decompressor : "sh", textf("/proc/%d/fd/0", (int)getpid()),
             CTR_IMAGES, "import", s->local, IMAGES_CTR_PLATFORM, "-"),
        &output);

    if (!ok) {
        (void)fail("cannot import %s: %s; is it %s?", source, output,
                   strstr(output, "filtered out") != NULL ? "built for this machine's architecture"
                                                          : "a complete image archive");
        return NULL;
    }
    for (const char *line; text_next_line(&output, &line);) {
        const char *name = view_cut_prefix(view_str(line), "unpacking ", &rest)
                               ? text_of(view_make(rest.data, strcspn(rest.data, " ")))
                               : "";

        /* ctr makes up "import-DATE:TAG" for an image that has only a tag. */
        if (view_starts_with(view_str(name), "import-") && strchr(name, '/') == NULL) {
            (void)runtime_remove(name);
        } else if (*name != '\0' && !json_has(names, name)) {
            json_push(names, name);
        }
    }
    return names;
}

/* Keeps the node's image `found` under `name`. */
static bool keep(struct store *s, const char *found, const char *name)
{
    const char *next = textf("%s/next.tar", s->folder);
    yyjson_mut_val *images;

    if ((!text_is(found, name) && !run_checked(ARGS(CTR_IMAGES, "tag", "--force", found, name))) ||
        (images = runtime_list()) == NULL) {
        return false;
    }
    if (!run_checked(ARGS(CTR_IMAGES, "export", s->local, IMAGES_CTR_PLATFORM, next, name)) ||
        (rename(next, archive_of(s, name)) != 0 && !fail("%s: %s", next, strerror(errno)))) {
        (void)unlink(next);
        return false;
    }
    json_set_str(s->index, name, digest_of(images, name));
    json_set_str(s->record, name, digest_of(images, name));
    (void)printf("Loaded %s.\n", name);
    return save(s);
}

/* Podman saves "web:1" as "localhost/web:1". A file does not tell which of them the user means. */
static bool keep_from_file(struct store *s, const char *found)
{
    struct kvs_view rest;
    const char *other = view_cut_prefix(view_str(found), "localhost/", &rest)
                            ? node_images_full_name(text_of(rest))
                            : node_images_full_name(found);

    return keep(s, found, found) &&
           (other == NULL || text_is(other, found) || keep(s, found, other));
}

static bool load(struct store *s, yyjson_mut_val *before, const char *source, const char *name)
{
    yyjson_mut_val *names = import_input(s, source);
    const char *first = json_str(yyjson_mut_arr_get_first(names), "");
    bool ok = true;

    if (names == NULL) {
        return false;
    }
    if (*first == '\0') {
        return fail("%s has no image with a name; save images by name and tag, not by ID", source);
    }
    if (name != NULL) {
        first = json_has(names, name) ? name : first;
        return keep(s, first, name) &&
               (text_is(first, name) || kube_json_get(before, first) != NULL ||
                runtime_remove(first));
    }
    JSON_EACH(found, names) {
        ok = ok && keep_from_file(s, json_str(found, ""));
    }
    return ok;
}

/* ctr gives an image its name before it finds that a layer is missing or damaged. New names of
 * usable images stay, since the kubelet may have pulled them meanwhile. */
static void undo_load(struct store *s, yyjson_mut_val *before)
{
    yyjson_mut_val *now = runtime_list();
    const char *usable = "";

    (void)run_quietly(ARGS(CTR_IMAGES, "check", "--quiet"), &usable);
    JSON_EACH_KEY(key, now) {
        const char *name = json_str(key, "");
        const char *old = digest_of(before, name);

        if (text_is(digest_of(now, name), old) ||
            text_is(digest_of(now, name), digest_of(s->index, name)) ||
            (*old == '\0' && strstr(textf("\n%s\n", usable), textf("\n%s\n", name)) != NULL)) {
            continue;
        }
        if (name_of(now, old) != NULL) {
            (void)run_checked(ARGS(CTR_IMAGES, "tag", "--force", name_of(now, old), name));
        } else {
            (void)runtime_remove(name);
        }
    }
    now = runtime_list();
    if (now != NULL) {
        (void)follow(s, now);
    }
}

static bool remove_image(struct store *s, yyjson_mut_val *present, const char *name)
{
    if (kube_json_get(present, name) != NULL && !runtime_remove(name)) {
        return false;
    }
    json_set(s->index, name, NULL);
    json_set(s->record, name, NULL);
    return save(s) && files_remove(archive_of(s, name));
}

/* The lock is held until the process ends. */
static bool store_open(struct store *s, const struct cluster *c)
{
    const char *help = "";

    s->folder = folder_of(c);
    if (!files_make_dir(s->folder, 0700) || files_lock(textf("%s/lock", s->folder)) < 0) {
        return fail("cannot lock %s", s->folder);
    }
    s->index = read_map(textf("%s/index.json", s->folder));
    s->record = read_map(RECORD);
    (void)run_quietly(ARGS(CTR_IMAGES, "export", "--help"), &help);
    s->local = strstr(help, "--local") != NULL ? "--local" : "--all-platforms=false";
    return true;
}

int node_images_main(int argc, char **argv)
{
    static struct cluster c;
    yyjson_mut_val *before;
    struct store s;
    bool is_absent = false;
    bool ok;

    if (argc < 2 || !cluster_find(&c, &(struct cluster_options){.dir = argv[0]})) {
        (void)fail("run-images is an internal command; use keelson image");
        return 2;
    }
    if (text_is(argv[1], "list") && argc > 2) {
        return runtime_print(text_is(argv[2], "json")) ? 0 : 1;
    }
    if (!store_open(&s, &c) || (before = runtime_list()) == NULL) {
        return 1;
    }
    if (text_is(argv[1], "load") && argc > 2) {
        ok = load(&s, before, argv[2], argv[3]);
        if (!ok) {
            undo_load(&s, before);
        }
    } else if (text_is(argv[1], "remove") && argc > 2) {
        is_absent =
            kube_json_get(before, argv[2]) == NULL && kube_json_get(s.index, argv[2]) == NULL;
        ok = remove_image(&s, before, argv[2]);
    } else {
        ok = follow(&s, before) || text_is(argv[1], "start");
    }
    ok = runtime_drop_untagged(before) && ok;
    return !ok ? 1 : is_absent ? NODE_IMAGES_ABSENT : 0;
}
