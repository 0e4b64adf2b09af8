/* ImageLocality: better where the pod's images are, in as far as they are large. An image that few
 * nodes have counts for less, or all of its pods would go there. */
#include <stdlib.h>

#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"

#define IMAGES_LEAST ((int64_t)23 << 20)   /* all images together that are worth a thought */
#define IMAGES_MOST  ((int64_t)1000 << 20) /* for each container */

static bool images_has(const struct sched_node *n, const struct sched_image *image)
{
    size_t low = 0;
    size_t high = n->n_images;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (n->images[middle] == image) {
            return true;
        }
        if (n->images[middle] < image) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

static int64_t images_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_class *class = c->class;
    size_t count = kube_gates_minor(c->sched->gates) >= 37 ? class->n_images : class->n_containers;
    int64_t most = IMAGES_MOST * (int64_t)count;
    int64_t sum = 0;

    for (size_t i = 0; n->n_images > 0 && i < class->n_images && sum < most; i++) {
        const struct sched_image *image = kube_keymap_get(&c->sched->images, class->images[i]);

        if (image != NULL && images_has(n, image)) {
            double spread = (double)image->n_nodes / (double)c->sched->n_order;

            sum += (int64_t)((double)image->size_bytes * spread);
        }
    }
    sum = sum < IMAGES_LEAST ? IMAGES_LEAST : sum;
    sum = sum > most ? most : sum;
    return most > IMAGES_LEAST ? 100 * (sum - IMAGES_LEAST) / (most - IMAGES_LEAST) : 0;
}

const struct sched_plugin sched_plugin_images = {
    .shared = true,
    .score = images_score,
};
