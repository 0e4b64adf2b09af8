/* Packed values read back exactly, and similar pods take little memory. */
#include "kube/object/cache/packed.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/rand.h"
#include "base/view.h"
#include "kube/object/cache/cache.h"
#include "test_base.h"

static void append_random(struct buf *to, struct rng *rng, size_t n, unsigned alphabet)
{
    for (; n > 0; n--) {
        buf_append_u8(to, (uint8_t)rng_below(rng, alphabet));
    }
}

/* Pieces of `model`, moved and repeated, with new bytes between them. */
static struct rcbuf *vary(struct rng *rng, struct kvs_view model)
{
    struct rcbuf *bytes;
    BUF(text);

    for (size_t n = 1 + rng_below(rng, 6); n > 0; n--) {
        struct kvs_view rest = view_skip(model, rng_below(rng, 2) * rng_below(rng, model.len));

        append_random(&text, rng, rng_below(rng, 2) * rng_below(rng, 200), 256);
        buf_append(&text, rest.data, rest.len - rng_below(rng, 2) * rng_below(rng, rest.len));
    }
    append_random(&text, rng, rng_below(rng, 20), 256);
    bytes = rcbuf_copy(buf_view(&text));
    return bytes;
}

TEST(test_values_read_back)
{
    size_t n_packed = 0;
    struct rng rng;

    rng_init(&rng, 1);
    for (int round = 0; round < 500; round++) {
        struct kube_packer *packer = kube_packer_new();
        struct kube_packed values[KUBE_PACKED_VIEWS];
        struct rcbuf *expected[KUBE_PACKED_VIEWS];
        struct kvs_view views[KUBE_PACKED_VIEWS];
        struct kube_packed model;
        BUF(text);

        append_random(&text, &rng, round % 50 == 0 ? KUBE_PACKED_MAX : 200 + rng_below(&rng, 3000),
                      round % 4 == 0 ? 2 : 256);
        model = kube_packed_make(rcbuf_copy(buf_view(&text)));
        kube_packed_make_base(&model, packer);
        for (size_t i = 0; i < KUBE_PACKED_VIEWS; i++) {
            expected[i] = vary(&rng, buf_view(&text));
            values[i] = kube_packed_make(rcbuf_ref(expected[i]));
            n_packed += kube_packed_pack(&values[i], model.base);
            views[i] = kube_packed_view(&values[i]);
        }
        kube_packed_fini(&model);
        kube_packer_unref(packer);
        for (size_t i = 0; i < KUBE_PACKED_VIEWS; i++) {
            struct rcbuf *shared = kube_packed_share(&values[i]);

            assert_true(view_equal(views[i], rcbuf_view(expected[i])));
            kube_packed_fini(&values[i]);
            assert_true(view_equal(rcbuf_view(shared), rcbuf_view(expected[i])));
            rcbuf_unref(shared);
            rcbuf_unref(expected[i]);
        }
    }
    assert_in_range(n_packed, 1000, 1999);
}

/* The pods of unrelated workloads arrive in turn. */
TEST(test_pods_find_their_siblings)
{
    const struct kube_resource *pods = kube_resource_of(KUBE_RES_POD);
    struct kube_cache cache;
    size_t whole = 0;
    size_t kept = 0;

    assert_int_equal(kube_cache_init(&cache, pods, 8), 0);
    kube_cache_loaded(&cache, 1);
    for (unsigned i = 0; i < 1000; i++) {
        struct kube_item *item;
        BUF(text);
        struct rng rng;
        char key[32];

        (void)snprintf(key, sizeof key, "ns/w%u-%u", i % 20, i);
        rng_init(&rng, i % 20);
        buf_printf(&text, "{\"metadata\":{\"name\":\"%s\",\"uid\":\"%u\"},\"x\":\"", key + 3, i);
        while (text.len < 4000) {
            buf_printf(&text, "%llx", (unsigned long long)rng_next(&rng));
        }
        buf_append_str(&text, "\"}");
        assert_int_equal(kube_item_new(pods, view_str(key), buf_view(&text), 2 + i, &item), 0);
        assert_int_equal(kube_cache_apply_put(&cache, item), 0);
        whole += item->json.len;
        kept += item->json.bytes->len;
    }
    assert_true(kept < whole / 15);
    kube_cache_fini(&cache);
}
