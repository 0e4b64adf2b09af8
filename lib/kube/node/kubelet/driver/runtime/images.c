/* Image garbage collection. When the image file system is nearly full, images that no container
 * uses are removed, least recently used first. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/images/image_name.h"
#include "kube/node/kubelet/driver/runtime/pulls.h"

enum { LOOK_EVERY_MS = 5 * 60 * 1000, SOON_MS = 10 * 1000 };
enum { PINNED_BYTES_MAX = 1 << 20 };

/* Ends a pass. If images_reclaim was called meanwhile, the next pass starts at once. */
static void look_again(struct kubelet *k, uint64_t after_ms)
{
    struct images_state *s = &k->images;
    void (*done)(struct kubelet * k) = s->all ? s->reclaimed : NULL;

    kvs_assert(s->busy);
    s->busy = false;
    if (done != NULL) {
        s->all = false;
        s->reclaimed = NULL;
    }
    if (k->stopping) {
        return;
    }
    loop_timer_start(&s->timer, s->reclaimed != NULL ? 1 : after_ms);
    if (done != NULL) {
        done(k);
    }
}

/* --- removing --------------------------------------------------------------------------------- */

static void remove_next(struct kubelet *k);

static void image_removed(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    struct kubelet_image *image = k->images.removing;

    if (k->stopping) {
        return;
    }
    image->used_ms = k->images.now_ms; /* not picked again in this pass */
    if (result->status == RPC_OK) {
        log_info(k->log, "removed unused image", LOG_STR("image", image->id),
                 LOG_U64("bytes", image->size_bytes));
        k->images.freed_bytes += image->size_bytes;
    } else {
        log_warn(k->log, "cannot remove unused image", LOG_STR("image", image->id),
                 LOG_STR("why", result->text));
    }
    remove_next(k);
}

static void remove_next(struct kubelet *k)
{
    struct images_state *s = &k->images;
    int64_t max_age_ms = k->settings.image_max_age_ms;
    char text[200];

    s->removing = s->freed_bytes < s->excess_bytes
                      ? kubelet_images_next(&s->known, k->settings.image_min_age_ms, s->now_ms)
                      : NULL;
    /* Use before the kubelet started is not known. */
    if (s->removing == NULL && max_age_ms > 0 && s->now_ms - max_age_ms > k->node.began_ms) {
        s->removing = kubelet_images_unused(&s->known, s->now_ms - max_age_ms);
    }
    if (s->removing != NULL) {
        runtime_call(k, CRI_REMOVE_IMAGE, CRI_IMAGE(s->removing->id), image_removed, k);
        return;
    }
    if (s->freed_bytes < s->excess_bytes && !s->all) {
        (void)snprintf(
            text, sizeof text,
            "Failed to garbage collect required amount of images. Attempted to free %llu "
            "bytes, but only found %llu bytes eligible to free.",
            (unsigned long long)s->excess_bytes, (unsigned long long)s->freed_bytes);
        node_event(k, true, "FreeDiskSpaceFailed", text);
    }
    look_again(k, max_age_ms > 0 && max_age_ms < LOOK_EVERY_MS ? SOON_MS : LOOK_EVERY_MS);
}

/* --- listing ---------------------------------------------------------------------------------- */

static void file_system_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ImageFsInfoResponse *fs = result->answer;
    struct statvfs st;

    if (fs == NULL || fs->n_image_filesystems == 0 || k->stopping ||
        statvfs(fs->image_filesystems[0]->fs_id->mountpoint, &st) != 0) {
        failure_note(k, "ImageGCFailed", "images",
                     "cannot measure the runtime's image file system");
        look_again(k, SOON_MS);
        return;
    }
    k->images.freed_bytes = 0;
    k->images.excess_bytes =
        k->images.all
            ? UINT64_MAX
            : kubelet_images_excess((uint64_t)st.f_blocks * st.f_frsize,
                                    (uint64_t)st.f_bavail * st.f_frsize,
                                    k->settings.image_high_percent, k->settings.image_low_percent);
    remove_next(k);
}

/* True if a container uses the image, even one that has exited. The runtime's lists do not show the
 * sandbox image as used. */
static bool is_used(const struct kubelet *k, const Cri__Image *image)
{
    for (size_t i = 0; i < k->images.n_used; i++) {
        if (cri_image_is_named(image, k->images.used[i])) {
            return true;
        }
    }
    return image->pinned || cri_image_is_named(image, k->options.sandbox_image);
}

/* Appends the full names of the images in --pinned-images-file, each with its NUL. False if the
 * file exists but cannot be read. */
static bool read_pinned(const struct kubelet *k, struct buf *to)
{
    const char *path = k->options.pinned_images;
    struct kvs_error error = {0};
    char *rest = NULL;
    BUF(text);
    bool ok;

    if (path == NULL || (access(path, F_OK) != 0 && errno == ENOENT)) {
        return true;
    }
    ok = text_file_read(path, PINNED_BYTES_MAX, &text, &error) == 0;
    buf_append_u8(&text, 0);
    for (char *line = ok ? strtok_r((char *)text.data, "\r\n", &rest) : NULL; line != NULL;
         line = strtok_r(NULL, "\r\n", &rest)) {
        char *name = line + strspn(line, " \t");

        name[view_trim_space(view_make(name, strcspn(name, "#"))).len] = '\0';
        if (strncmp(name, "sha256:", 7) == 0) {
            buf_append(to, name, strlen(name) + 1);
        } else if (kubelet_image_name_fault(name) == NULL) {
            kubelet_image_name_full(name, to);
        } else if (*name != '\0') {
            log_warn(k->log, "--pinned-images-file has an invalid image name",
                     LOG_STR("image", name));
        }
    }
    if (!ok) {
        log_warn(k->log, "no image is removed: cannot read --pinned-images-file",
                 LOG_STR("reason", error.msg));
    }
    return ok;
}

/* The runtime's list of containers does not show the images that they mount. */
static void pin_volumes(const struct kubelet *k, struct buf *to)
{
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        for (size_t i = 0; p->stage < POD_RELEASED && i < p->worker->n_containers; i++) {
            for (const char *at = p->worker->containers[i].volume_images; *at != '\0';
                 at += strlen(at) + 1) {
                if (kubelet_image_name_fault(at + 1) == NULL) {
                    kubelet_image_name_full(at + 1, to);
                }
            }
        }
    }
}

static bool is_pinned(const struct buf *pinned, const Cri__Image *image)
{
    const char *names = (const char *)pinned->data;

    for (size_t at = 0; at < pinned->len; at += strlen(names + at) + 1) {
        if (cri_image_is_named(image, names + at)) {
            return true;
        }
    }
    return false;
}

static void images_listed(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ListImagesResponse *list = result->answer;
    BUF(pinned);
    bool keep_all;

    pin_volumes(k, &pinned);
    keep_all = !read_pinned(k, &pinned);
    for (size_t i = 0; list != NULL && i < list->n_images; i++) {
        const Cri__Image *image = list->images[i];

        kubelet_images_see(&k->images.known, image->id, image->size,
                           keep_all || is_used(k, image) || is_pinned(&pinned, image),
                           k->images.now_ms);
    }
    arena_fini(&k->images.arena);
    if (list == NULL || k->stopping) {
        look_again(k, SOON_MS);
        return;
    }
    kubelet_images_end(&k->images.known);
    pulls_sweep(k, list, k->images.now_ms);
    runtime_call(k, CRI_IMAGE_FS, NULL, file_system_known, k);
}

/* Under disk pressure, removes a container of a terminated pod. Its log is lost. */
static bool remove_container(struct kubelet *k, const Cri__Container *c)
{
    const struct pod *p = pods_find(k, cri_pairs_get(CRI_PAIRS(c, labels), CRI_POD_NAMESPACE),
                                    cri_pairs_get(CRI_PAIRS(c, labels), CRI_POD_NAME),
                                    cri_pairs_get(CRI_PAIRS(c, labels), CRI_POD_UID));

    if (!k->images.all || c->state != CRI_EXITED || p == NULL || !p->worker->over ||
        !kubelet_worker_is_stopped(p->worker)) {
        return false;
    }
    rotation_remove(p, cri_pairs_get(CRI_PAIRS(c, labels), CRI_CONTAINER_NAME),
                    c->metadata->attempt);
    runtime_call(k, CRI_REMOVE, CRI_CONTAINER(c->id), NULL, NULL);
    return true;
}

/* Records the containers' images, for use when the images are listed. */
static void containers_listed(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ListContainersResponse *list = result->answer;
    struct images_state *s = &k->images;

    if (list == NULL || k->stopping) {
        look_again(k, SOON_MS);
        return;
    }
    arena_init(&s->arena, 0);
    s->now_ms = kubelet_now_ms(k);
    s->used = arena_calloc(&s->arena, 2 * list->n_containers + 1, sizeof *s->used);
    s->n_used = 0;
    for (size_t i = 0; i < list->n_containers; i++) {
        bool removed = remove_container(k, list->containers[i]);
        const char *const names[] = {list->containers[i]->image->image,
                                     list->containers[i]->image_ref};

        for (size_t j = 0; j < ARRAY_LEN(names) && !removed; j++) {
            s->used[s->n_used++] = arena_strndup(&s->arena, names[j], strlen(names[j]));
        }
    }
    runtime_call(k, CRI_LIST_IMAGES, NULL, images_listed, k);
}

static void look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, images.timer);

    kvs_assert(!k->images.busy);
    k->images.busy = true;
    k->images.all = k->images.reclaimed != NULL;
    runtime_call(k, CRI_LIST_CONTAINERS, NULL, containers_listed, k);
}

void images_reclaim(struct kubelet *k, void (*done)(struct kubelet *k))
{
    k->images.reclaimed = done;
    if (!k->images.busy) {
        loop_timer_start(&k->images.timer, 1);
    }
}

void images_open(struct kubelet *k)
{
    loop_timer_init(k->loop, &k->images.timer, look);
    loop_timer_start(&k->images.timer, SOON_MS);
}

void images_close(struct kubelet *k)
{
    loop_timer_stop(&k->images.timer);
}
