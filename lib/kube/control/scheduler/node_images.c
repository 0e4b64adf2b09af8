/* Which images are where: a pod is better off where its images are, and the more so the larger they
 * are and the more nodes have them. */
#include <stdlib.h>

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/scheduler_int.h"

static int image_get(struct sched *s, struct kvs_view name, struct sched_image **ret_image)
{
    struct sched_image *image = kube_keymap_get(&s->images, name);
    char *copy;

    if (image != NULL) {
        *ret_image = image;
        return 0;
    }
    image = kvs_calloc(1, sizeof *image);
    copy = kvs_strndup(name.len > 0 ? name.data : "", name.len);
    if (image == NULL || copy == NULL ||
        sched_keep(&s->images, view_make(copy, name.len), image) != 0) {
        kvs_free(image);
        kvs_free(copy);
        return KVS_E_NOMEM;
    }
    image->name = view_make(copy, name.len);
    *ret_image = image;
    return 0;
}

static void image_release(struct sched *s, struct sched_image *image)
{
    if (--image->n_nodes == 0) {
        (void)kube_keymap_remove(&s->images, image->name);
        kvs_free((void *)image->name.data);
        kvs_free(image);
    }
}

void sched_node_drop_images(struct sched *s, struct sched_node *n)
{
    for (size_t i = 0; i < n->n_images; i++) {
        image_release(s, n->images[i]);
    }
    kvs_free(n->images);
    n->images = NULL;
    n->n_images = 0;
}

static int compare_pointers(const void *a, const void *b)
{
    const struct sched_image *left = *(struct sched_image *const *)a;
    const struct sched_image *right = *(struct sched_image *const *)b;

    return left < right ? -1 : left > right;
}

static size_t names_count(yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *image;
    size_t n = 0;

    while ((image = yyjson_mut_arr_iter_next(&it)) != NULL) {
        n += yyjson_mut_arr_size(kube_json_get(image, "names"));
    }
    return n;
}

/* One image under all of its names. */
static int image_read(struct sched *s, struct sched_node *n, yyjson_mut_val *from)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(from, "names"));
    int64_t size = kube_json_get_int(from, "sizeBytes", 0);
    yyjson_mut_val *name;

    while ((name = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct sched_image *image;

        if (image_get(s, kube_json_str(name), &image) != 0) {
            return KVS_E_NOMEM;
        }
        image->size_bytes = size < 0 ? 0 : size > SCHED_AMOUNT_MAX ? SCHED_AMOUNT_MAX : size;
        image->n_nodes++;
        n->images[n->n_images++] = image;
    }
    return 0;
}

int sched_node_read_images(struct sched *s, struct sched_node *n, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    size_t count = names_count(list);
    yyjson_mut_val *from;

    sched_node_drop_images(s, n);
    s->epoch++;
    if (count == 0) {
        return 0;
    }
    n->images = kvs_calloc(count, sizeof(void *));
    if (n->images == NULL) {
        return KVS_E_NOMEM;
    }
    while ((from = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (image_read(s, n, from) != 0) {
            return KVS_E_NOMEM;
        }
    }
    qsort(n->images, n->n_images, sizeof(void *), compare_pointers);
    return 0;
}
