/* What the shim reads: containerd's frames and messages, a bundle's JSON, the URI of a logger, and
 * the files of a cgroup. Every reader gets the whole input. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "shim/files.h"
#include "shim/logger.h"
#include "shim/mounts.h"
#include "shim/runc.h"
#include "shim/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_frame(struct kvs_view input)
{
    struct wire_frame frame;
    int len = wire_read_frame(input, &frame);
    BUF(again);

    if (len > 0) {
        wire_put_frame(&again, &frame);
        kvs_assert(again.len == (size_t)len && (size_t)len <= input.len);
        kvs_assert(memcmp(again.data, input.data, WIRE_HEAD_BYTES - 1) == 0);
    }
}

static void read_mount(struct kvs_view input)
{
    struct mount_plan plan;

    if (mounts_plan(input, &plan) == NULL) {
        kvs_assert(plan.data.len <= 4096 && strlen((char *)plan.data.data) + 1 == plan.data.len);
        kvs_assert((plan.uid_map == NULL) == (plan.gid_map == NULL));
        kvs_assert(plan.layers == NULL || view_ends_with(view_str(plan.layers), "/"));
    }
    mounts_plan_fini(&plan);
}

static void read_json(struct kvs_view input)
{
    struct runc_config config;
    BUF(process);
    BUF(again);

    (void)!runc_read_config(input, &config);
    kvs_free(config.group);
    if (runc_write_process(input, true, &process)) {
        kvs_assert(runc_write_process(buf_view(&process), true, &again));
        kvs_assert(view_equal(buf_view(&process), buf_view(&again)));
    }
}

static void read_text(struct kvs_view input)
{
    char *text = wire_text(input);
    size_t n_ends = 0;
    BUF(words);
    size_t n_words = logger_words(text, &words);

    for (size_t i = 0; i < words.len; i++) {
        n_ends += words.data[i] == 0;
    }
    kvs_assert(n_words == 0 || n_words == n_ends);
    (void)files_number(text, "");
    (void)files_number(text, "oom_kill");
    kvs_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view input = view_make(size > 0 ? (const void *)data : "", size);
    struct runc options;

    read_frame(input);
    read_mount(input);
    read_json(input);
    read_text(input);
    (void)!runc_init(&options, input);
    runc_fini(&options);
    return 0;
}
