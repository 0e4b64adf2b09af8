/* The kubelet's state files: a device checkpoint or a list of CPUs that can be read is written so
 * that it reads back the same. The same input is also searched as an env file. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/cpu_set.h"
#include "kube/node/kubelet/devices/checkpoint.h"
#include "kube/node/kubelet/env_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool rewrite_checkpoint(struct kvs_view text, struct buf *to)
{
    struct device_inventory all;
    bool ok;

    inventory_init(&all);
    ok = device_checkpoint_read(text, &all) == 0;
    device_checkpoint_write(&all, to);
    inventory_fini(&all);
    return ok;
}

static bool rewrite_cpus(struct kvs_view text, struct buf *to)
{
    struct kubelet_cpus set;
    bool ok = kubelet_cpus_parse(text, &set);

    kubelet_cpus_print(&set, to);
    return ok;
}

static void fuzz(bool (*rewrite)(struct kvs_view text, struct buf *to), struct kvs_view text)
{
    struct buf first;
    struct buf second;

    buf_init(&first);
    buf_init(&second);
    if (rewrite(text, &first)) {
        kvs_assert(rewrite(buf_view(&first), &second));
        kvs_assert(view_equal(buf_view(&first), buf_view(&second)));
    }
    buf_fini(&first);
    buf_fini(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view value;

    (void)kubelet_env_file_find(view_make(data, size), view_str("A"), &value);
    kvs_assert(value.len == 0 || (size_t)((const uint8_t *)value.data - data) + value.len <= size);
    fuzz(rewrite_checkpoint, view_make(data, size));
    fuzz(rewrite_cpus, view_make(data, size));
    return 0;
}
