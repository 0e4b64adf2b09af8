/* zlib reads back what the API server compresses. */
#include "kube/api/gzip.h"

#include <zlib.h>

#include "base/rand.h"
#include "base/view.h"
#include "test_base.h"

static void invent(struct buf *to, struct rng *rng)
{
    size_t len = rng_below(rng, UINT64_C(1) << rng_below(rng, 20));
    uint64_t alphabet = UINT64_C(1) << rng_below(rng, 9);
    size_t period = 1 + rng_below(rng, 60000);

    assert_non_null(buf_reserve(to, len));
    for (; to->len < len; to->len++) {
        to->data[to->len] =
            to->len < period ? (uint8_t)rng_below(rng, alphabet) : to->data[to->len - period];
    }
}

/* Returns how many bytes came before the last block. */
static size_t read_back(const struct buf *coded, const struct buf *want)
{
    enum { GZIP_ONLY = 16 + MAX_WBITS, IN_LAST_BLOCK = 64 };
    BUF(got);
    z_stream z = {.next_in = coded->data,
                  .avail_in = (uInt)coded->len,
                  .next_out = buf_reserve(&got, want->len + 1),
                  .avail_out = (uInt)want->len + 1};
    int status = inflateInit2(&z, GZIP_ONLY);
    size_t early = 0;

    while (status == Z_OK) {
        status = inflate(&z, Z_BLOCK);
        early = (z.data_type & IN_LAST_BLOCK) != 0 ? early : z.total_out;
    }
    assert_int_equal(status, Z_STREAM_END);
    assert_int_equal(z.avail_in, 0);
    assert_true(view_equal(view_make(got.data, z.total_out), buf_view(want)));
    assert_int_equal(inflateEnd(&z), Z_OK);
    return early;
}

TEST(test_pieces_read_back)
{
    struct rng rng;

    rng_init(&rng, 1);
    for (int round = 0; round < 100; round++) {
        struct gzip *g = gzip_new();
        BUF(all);
        BUF(coded);

        for (int left = round % 8; left >= 0; left--) {
            BUF(piece);

            invent(&piece, &rng);
            buf_append_view(&all, buf_view(&piece));
            gzip_write(g, buf_view(&piece), left == 0, &coded);
        }
        gzip_free(g);
        (void)read_back(&coded, &all);
    }
}

TEST(test_last_block_of_a_member_is_empty)
{
    struct rng rng;

    rng_init(&rng, 2);
    for (int round = 0; round < 300; round++) {
        BUF(data);
        BUF(coded);

        invent(&data, &rng);
        gzip_member(buf_view(&data), &coded);
        assert_int_equal(read_back(&coded, &data), data.len);
    }
}
