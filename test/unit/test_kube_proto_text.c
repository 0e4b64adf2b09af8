/* Text is encoded to the same bytes as its tree, or refused. */
#include "kube/object/codec/proto_text.h"

#include "base/rand.h"
#include "kube/object/codec/proto.h"
#include "kube_json_text.h"

/* True if the text was accepted. The copy lets sanitizers see a read beyond its end. */
static bool
compare(const struct kube_message *m, struct kvs_view json, struct kube_proto_memo *memo)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    void *copy = memcpy(kvs_malloc(json.len), json.data, json.len);
    yyjson_mut_doc *doc = NULL;
    bool is_json = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) == 0;
    BUF(got);
    BUF(want);
    bool accepted = kube_proto_from_text(&got, m, view_make(copy, json.len), is_json ? memo : NULL);

    if (is_json && ((accepted && kube_proto_encode_message(&want, m, doc->root) != 0) ||
                    !view_equal(buf_view(&got), buf_view(&want)))) {
        fail_msg("%s: %.*s", kube_string(m->name), (int)json.len, (const char *)json.data);
    }
    yyjson_mut_doc_free(doc);
    kvs_free(copy);
    return accepted;
}

static const char *const leaves[KUBE_TYPE_COUNT][4] = {
    [KUBE_TYPE_BOOL] = {"true", "false", "true", "false"},
    [KUBE_TYPE_INT32] = {"0", "-1", "128", "2147483647"},
    [KUBE_TYPE_INT64] = {"0", "-300", "1", "999999999999999999"},
    [KUBE_TYPE_STRING] = {"''", "'a'", "'\\'}\\n\\u00e9\\\\'", "'a longer \xc2\xa2 text, with ]'"},
    [KUBE_TYPE_BYTES] = {"''", "'YQ=='", "'AAEC'", "'\\/w=='"},
    [KUBE_TYPE_QUANTITY] = {"'0'", "'100m'", "'2Gi'", "'1e3'"},
    [KUBE_TYPE_INT_OR_STRING] = {"0", "-80", "'web'", "'5%'"},
    [KUBE_TYPE_TIME] = {"'2026-01-02T03:04:05Z'", "'1960-01-02T03:04:05+01:00'"},
    [KUBE_TYPE_MICRO_TIME] = {"'2026-01-02T03:04:05.000006Z'"},
    [KUBE_TYPE_DURATION] = {"'1s'", "'1h30m0s'"},
    [KUBE_TYPE_RAW] = {"'<'", "1", "true", "{'a':[]}"},
    [KUBE_TYPE_FIELDS_V1] = {"{}", "{'f:a':{'.':{},'k:{\\'b\\':\\'}\\\\\\'}':{}},'f:c':{}}"},
    [KUBE_TYPE_DOUBLE] = {"1", "-2", "0.5"},
};

/* NOLINTNEXTLINE(misc-no-recursion) */
static void invent(struct buf *to, struct rng *rng, const struct kube_message *m, unsigned depth)
{
    const char *comma = "";
    size_t shift = rng_below(rng, 2) * rng_below(rng, 64);

    buf_append_str(to, "{");
    for (size_t pos = 0; pos < m->n_flat && depth < 7; pos++) {
        const struct kube_field *f = kube_field_flat(m, (pos + shift) % m->n_flat);

        if (rng_below(rng, m->n_flat) >= 5) {
            continue;
        }
        buf_printf(to, "%s'%s':", comma, kube_field_name(f));
        comma = ",";
        buf_append(to, &" [{"[f->shape], f -> shape != KUBE_SHAPE_ONE);
        for (size_t n = f->shape == KUBE_SHAPE_ONE ? 1 : rng_below(rng, 3); n > 0; n--) {
            const char *leaf = leaves[f->type][rng_below(rng, 4)];

            buf_append_str(to, f->shape == KUBE_SHAPE_MAP ? "'key':" : "");
            if (f->type == KUBE_TYPE_MESSAGE) {
                invent(to, rng, kube_field_message(f), depth + 1);
            } else {
                buf_append_str(to, leaf == NULL ? "null" : leaf);
            }
            buf_append(to, ",", n > 1);
        }
        buf_append(to, &" ]}"[f->shape], f -> shape != KUBE_SHAPE_ONE);
    }
    buf_append_str(to, "}");
}

TEST(test_random_objects_of_all_kinds)
{
    static const char damage[] = "\"\\{}[],: -0.ex";
    struct kube_proto_memo memo = {0};
    size_t n_accepted = 0;
    struct rng rng;

    rng_init(&rng, 1);
    for (size_t i = 0; i < 3000; i++) {
        const struct kube_message *m = kube_kind_message(kube_kind_at(i % kube_n_kinds()));
        BUF(quoted);
        BUF(text);

        invent(&quoted, &rng, m, 0);
        buf_append_u8(&quoted, 0);
        text = text_of((char *)quoted.data);
        n_accepted += compare(m, buf_view(&text), NULL);
        assert_false(compare(m, view_make(text.data, 1 + rng_below(&rng, text.len - 1)), NULL));
        (void)compare(m, buf_view(&text), &memo);
        for (int round = 0; round < 8; round++) {
            uint8_t *at = text.data + rng_below(&rng, text.len);
            uint8_t was = *at;

            *at = (uint8_t)damage[rng_below(&rng, sizeof damage - 1)];
            (void)compare(m, buf_view(&text), &memo);
            *at = was;
        }
    }
    assert_in_range(n_accepted, 2500, 2999);
    kube_proto_memo_fini(&memo);
}

TEST(test_unusual_text_is_left_to_the_tree)
{
    static const char *const cases[] = {
        "{'name':'a','name':null}",
        "{'n\\u0061me':'a'}",
        "{'generation':9223372036854775808}",
        "{'generation':1e2}",
        "{'generation':-0}",
        "{'labels':{'a':null}}",
        "{'managedFields':[{'fieldsV1':{'\\u003c':{}}}]}",
        "{'managedFields':[{'fieldsV1':{'a': {}}}]}",
        "{'managedFields':[{'fieldsV1':{'a':1.0}}]}",
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(text);

        text = text_of(cases[i]);
        assert_false(compare(message_of(META "ObjectMeta"), buf_view(&text), NULL));
    }
}

/* The two fields have the same text, and the rounds differ only after the part that is hashed. */
TEST(test_memo_tells_values_apart_and_is_bounded)
{
    const struct kube_message *m = message_of(CORE "Container");
    struct kube_proto_memo memo = {0};

    for (int i = 0; i < 200; i++) {
        BUF(text);
        BUF(found);

        buf_printf(&text, "{\"command\":[\"%20000d\"]}", i);
        assert_true(compare(m, buf_view(&text), &memo));
        assert_int_equal(kube_proto_memo_find(&memo, kube_field_named(m, view_str("command")),
                                              view_skip(buf_view(&text), 11), &found),
                         20004);
        buf_clear(&text);
        buf_printf(&text, "{\"args\":[\"%20000d\"]}", i);
        assert_true(i % 2 == 0 || compare(m, buf_view(&text), &memo));
        assert_true(memo.bytes.capacity <= KUBE_PROTO_MEMO_BYTES);
    }
    kube_proto_memo_fini(&memo);
}

/* Empty containers are larger in protobuf, so the buffers have to grow. */
TEST(test_lack_of_memory_spoils_nothing)
{
    static const struct kvs_allocator failing = {countdown_realloc, countdown_free, NULL};
    const struct kube_message *m = message_of(CORE "Pod");
    bool has_failed = true;
    BUF(text);
    BUF(want);

    buf_append_str(&text, "{\"spec\":{\"containers\":[{\"name\":\"\\n\"}");
    while (text.len < 400) {
        buf_append_str(&text, ",{}");
    }
    buf_append_str(&text, "]}}");
    assert_true(kube_proto_from_text(&want, m, buf_view(&text), NULL));
    kvs_alloc_set(&failing);
    for (size_t n = 1; has_failed; n++) {
        struct kube_proto_memo memo = {0};
        BUF(got);

        alloc_countdown = n;
        assert_true(!kube_proto_from_text(&got, m, buf_view(&text), &memo) ||
                    view_equal(buf_view(&got), buf_view(&want)));
        has_failed = alloc_countdown == 0;
        alloc_countdown = 0;
        assert_true(compare(m, buf_view(&text), &memo));
        kube_proto_memo_fini(&memo);
    }
    kvs_alloc_set(NULL);
}
