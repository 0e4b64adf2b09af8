/* A resized pod's sizes, in memory and on disk. */
#include <errno.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/file.h"
#include "kube/node/kubelet/driver/resize/resize_int.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/object/meta/object_meta.h"

yyjson_mut_val *resize_pod_with(const struct pod *p, yyjson_mut_val *sizes, struct arena *arena)
{
    yyjson_alc alc = kube_json_arena(arena);
    struct kube_edit e = {.doc = kube_json_new(&alc)};
    yyjson_mut_val *pod = kube_json_copy(e.doc, pod_object(p));

    kubelet_sizes_apply(&e, pod, sizes);
    kvs_assert(!e.failed);
    return pod;
}

void resize_show(struct pod *p)
{
    ARENA(arena);

    kubelet_worker_show_resources(p->worker, &p->kubelet->settings.gates, pod_object(p),
                                  p->resize != NULL ? resize_pod_with(p, p->resize->actual, &arena)
                                                    : pod_object(p));
}

int resize_save(const struct resize *r, struct kvs_error *error)
{
    char path[PATH_BYTES];
    BUF(text);
    int err;

    buf_printf(&text, "{\"generation\":%lld,\"done\":%s,\"allocated\":", (long long)r->generation,
               r->phase == RESIZE_DONE ? "true" : "false");
    err = kube_json_write(&text, r->allocated);
    buf_append_str(&text, ",\"actual\":");
    err = err != 0 ? err : kube_json_write(&text, r->actual);
    buf_append_str(&text, "}\n");
    kvs_assert(err == 0);
    folder_path(r->pod, path, "/");
    err = folder_make(path, 0750, error);
    if (err == 0) {
        folder_path(r->pod, path, "/sizes.json");
        errno =
            file_replace(path, buf_view(&text), &(struct file_options){.mode = 0600, .sync = true});
        err = errno != 0 ? folder_fail(error, path) : 0;
    }
    return err;
}

static bool is_sizes(yyjson_mut_val *list, size_t n)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    size_t objects = 0;

    while (yyjson_mut_is_obj(yyjson_mut_arr_iter_next(&it))) {
        objects++;
    }
    return objects == n && it.max == n;
}

/* False if there is no usable file. */
static bool load(struct resize *r)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    size_t n = yyjson_mut_arr_size(r->wanted);
    yyjson_mut_val *root = NULL;
    char path[PATH_BYTES];
    BUF(text);
    bool ok;

    folder_path(r->pod, path, "/sizes.json");
    ok = folder_read(path, KUBE_JSON_BYTES_MAX, &text) &&
         kube_json_read_into(r->edit.doc, buf_view(&text), &limits, &root, NULL) == 0 &&
         is_sizes(kube_json_get(root, "allocated"), n) &&
         is_sizes(kube_json_get(root, "actual"), n);
    if (ok) {
        r->allocated = kube_json_get(root, "allocated");
        r->actual = kube_json_get(root, "actual");
        r->generation = kube_json_get_int(root, "generation", 0);
        r->is_unsure = !kube_json_get_bool(root, "done");
        r->phase = r->is_unsure ? RESIZE_WIDEN : RESIZE_DONE;
    }
    return ok;
}

static void retry(struct loop_timer *t)
{
    pod_step(container_of(t, struct resize, timer)->pod);
}

/* Keeps state only for a pod that is or was resized. After a restart, a later generation may have
 * left a condition that has to be removed. */
static void begin(struct pod *p, yyjson_mut_val *old)
{
    struct resize r = {.pod = p, .edit.doc = kube_json_new(kube_json_heap())};
    int64_t generation = kube_meta_generation(pod_object(p));
    bool is_loaded;

    r.wanted = kubelet_sizes_of(&r.edit, pod_object(p));
    is_loaded = old == NULL && load(&r);
    if (!is_loaded) {
        r.allocated = r.actual = old != NULL ? kubelet_sizes_of(&r.edit, old)
                                             : kubelet_sizes_reported(&r.edit, pod_object(p));
    }
    kvs_assert(!r.edit.failed);
    if (!is_loaded && !(old == NULL && generation > 1) &&
        !kubelet_sizes_differ(r.wanted, r.allocated)) {
        yyjson_mut_doc_free(r.edit.doc);
        return;
    }
    p->resize = kvs_malloc(sizeof r);
    *p->resize = r;
    p->has_cgroup = p->has_cgroup || r.phase != RESIZE_DONE; /* its limits must not be set early */
    loop_timer_init(p->kubelet->loop, &p->resize->timer, retry);
}

/* A new document each time, since documents do not free what is replaced in them. */
static void take_wanted(struct resize *r)
{
    struct kube_edit object = {.doc = r->pod->doc};
    yyjson_mut_doc *before = r->edit.doc;

    r->edit.doc = kube_json_new(kube_json_heap());
    r->wanted = kubelet_sizes_of(&r->edit, pod_object(r->pod));
    r->allocated = kube_json_copy(r->edit.doc, r->allocated);
    r->actual = kube_json_copy(r->edit.doc, r->actual);
    yyjson_mut_doc_free(before);
    kubelet_sizes_apply(&object, pod_object(r->pod), r->allocated);
    kvs_assert(r->wanted != NULL && r->allocated != NULL && r->actual != NULL && !object.failed);
}

void resize_see(struct pod *p, yyjson_mut_val *old)
{
    if (p->resize == NULL && p->file == NULL && admit_has_begun(p)) {
        begin(p, old);
    }
    if (p->resize != NULL) {
        take_wanted(p->resize);
    }
    resize_show(p);
}

void resize_free(struct pod *p)
{
    if (p->resize != NULL) {
        loop_timer_stop(&p->resize->timer);
        yyjson_mut_doc_free(p->resize->edit.doc);
        kvs_free(p->resize);
    }
}
