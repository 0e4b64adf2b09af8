/* Frames of lists, tokens of pages, conditions. */
#include "base/base64.h"
#include "kube/object/rest/list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/view.h"
#include "kube/object/json/json_member.h"
#include "kube/object/meta/condition.h"
#include "kube/object/rest/query.h"
#include "kube_json_text.h"

static void assert_text(const struct buf *is, const char *wanted)
{
    assert_false(is->failed);
    assert_int_equal(is->len, strlen(wanted));
    assert_memory_equal(is->data, wanted, is->len);
}

static void test_frame(void **state)
{
    const struct kube_resource *r =
        kube_resource_find(view_str("apps"), view_str("v1"), view_str("deployments"));
    const struct kube_list_facts last = {.revision = 7};
    const struct kube_list_facts page = {
        .revision = 7, .continue_token = view_str("abc"), .remaining = 3};
    struct buf text;

    (void)state;
    buf_init(&text);
    kube_list_begin(r, &last, &text);
    assert_text(&text, "{\"kind\":\"DeploymentList\",\"apiVersion\":\"apps/v1\",\"metadata\":"
                       "{\"resourceVersion\":\"7\"},\"items\":[");
    buf_clear(&text);
    kube_list_write_meta(&page, &text);
    assert_text(&text, "{\"resourceVersion\":\"7\",\"continue\":\"abc\",\"remainingItemCount\":3}");
    buf_fini(&text);
}

/* The token is the one that kube-apiserver 1.32 makes of the same place. */
static void test_tokens(void **state)
{
    static const char upstream[] =
        "eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MTIzNCwic3RhcnQiOiJuczEvYVx1MDAwMCJ9";
    const struct kube_continue written = {1234, view_make("ns1/a", 6)};
    struct kube_status status;
    struct kube_continue c;
    struct arena arena;
    struct buf text;

    (void)state;
    buf_init(&text);
    arena_init(&arena, 0);
    kube_status_init(&status);
    kube_continue_write(&written, &text);
    assert_text(&text, upstream);
    assert_int_equal(kube_continue_parse(&arena, buf_view(&text), &c, &status), 0);
    assert_int_equal(c.revision, 1234);
    assert_true(view_equal(c.start, written.start));
    kube_status_fini(&status);
    arena_fini(&arena);
    buf_fini(&text);
}

static void test_bad_tokens(void **state)
{
    static const struct {
        const char *token; /* before base64, if `json` */
        bool json;
        const char *why;
    } cases[] = {
        {"?", false, "illegal base64 data"},
        {"a", false, "illegal base64 data"},
        {"{", true, "unexpected end of JSON input"},
        {"{\"v\":\"v2\",\"rv\":1,\"start\":\"a\"}", true, "does not recognize"},
        {"{\"v\":\"meta.k8s.io/v1\",\"rv\":0,\"start\":\"a\"}", true, "start resourceVersion"},
        {"{\"v\":\"meta.k8s.io/v1\",\"rv\":-2,\"start\":\"a\"}", true, "start resourceVersion"},
        {"{\"v\":\"meta.k8s.io/v1\",\"rv\":1}", true, "start key empty"},
        {"[]", true, "does not recognize"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_status status;
        struct kube_continue c;
        struct arena arena;
        char token[256];

        arena_init(&arena, 0);
        kube_status_init(&status);
        (void)snprintf(token, sizeof token, "%s", cases[i].token);
        if (cases[i].json) {
            token[base64_size(strlen(cases[i].token))] = '\0';
            base64_encode(token, view_str(cases[i].token));
        }
        token[strcspn(token, "=")] = '\0';
        assert_int_equal(kube_continue_parse(&arena, view_str(token), &c, &status), KVS_E_INVALID);
        assert_int_equal(status.code, 400);
        buf_append_u8(&status.message, 0);
        if (strstr((const char *)status.message.data, cases[i].why) == NULL) {
            fail_msg("%s: %s", cases[i].token, (const char *)status.message.data);
        }
        kube_status_fini(&status);
        arena_fini(&arena);
    }
}

/* The time of the last transition is kept while the status stays. */
static void test_conditions(void **state)
{
    static const struct {
        struct kube_condition set;
        const char *now;
        const char *conditions;
    } steps[] = {
        {{.type = "Ready", .status = "False", .reason = "R", .message = VIEW_LITERAL("m")},
         "1",
         "[{'lastTransitionTime':'1','type':'Ready','status':'False','reason':'R','message':'m'}]"},
        {{.type = "Ready", .status = "False"},
         "2",
         "[{'lastTransitionTime':'1','type':'Ready','status':'False'}]"},
        {{.type = "Ready", .status = "True"},
         "3",
         "[{'lastTransitionTime':'3','type':'Ready','status':'True'}]"},
        {{.type = "Other", .status = "True", .generation = 4},
         "5",
         "[{'lastTransitionTime':'3','type':'Ready','status':'True'},"
         "{'lastTransitionTime':'5','type':'Other','status':'True','observedGeneration':4}]"},
    };
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object = yyjson_mut_obj(doc);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct kube_json_limits limits = kube_json_limits_default();
        struct buf text = text_of(steps[i].conditions);
        yyjson_mut_val *wanted;

        assert_int_equal(kube_condition_set(doc, object, &steps[i].set, view_str(steps[i].now)), 0);
        assert_int_equal(kube_json_read_into(doc, buf_view(&text), &limits, &wanted, NULL), 0);
        assert_true(
            kube_json_equal(kube_json_get(kube_json_get(object, "status"), "conditions"), wanted));
        buf_fini(&text);
    }
    assert_true(kube_condition_is_true(object, "Other"));
    assert_false(kube_condition_is_true(object, "None"));
    yyjson_mut_doc_free(doc);
}

static void test_options(void **state)
{
    static const struct {
        const char *query;
        const char *refusal; /* NULL: they go together */
    } cases[] = {
        {"", NULL},
        {"resourceVersion=5&resourceVersionMatch=Exact", NULL},
        {"resourceVersion=0&resourceVersionMatch=NotOlderThan", NULL},
        {"resourceVersionMatch=Exact", "forbidden unless resourceVersion is provided"},
        {"resourceVersion=0&resourceVersionMatch=Exact", "forbidden for resourceVersion \"0\""},
        {"resourceVersion=5&resourceVersionMatch=x", "Unsupported value: \"x\""},
        {"resourceVersion=5&resourceVersionMatch=Exact&continue=a", "when continue is provided"},
        {"sendInitialEvents=true", "sendInitialEvents is forbidden for list"},
        {"watch=true&resourceVersion=5", NULL},
        {"watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan", NULL},
        {"watch=true&sendInitialEvents=true", "requires setting resourceVersionMatch"},
        {"watch=true&resourceVersionMatch=NotOlderThan", "unless sendInitialEvents is provided"},
        {"watch=true&sendInitialEvents=true&resourceVersionMatch=Exact",
         "supported values: \"NotOlderThan\""},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_status status;
        struct kube_query query;
        struct arena arena;
        int err;

        arena_init(&arena, 0);
        kube_status_init(&status);
        assert_int_equal(kube_query_parse(&arena, view_str(cases[i].query), &query, &status), 0);
        err = kube_list_options_check(&query, &status);
        buf_append_u8(&status.message, 0);
        if (cases[i].refusal == NULL
                ? err != 0
                : err != KVS_E_INVALID ||
                      strstr((const char *)status.message.data, cases[i].refusal) == NULL) {
            fail_msg("%s: %d %s", cases[i].query, err, (const char *)status.message.data);
        }
        kube_status_fini(&status);
        arena_fini(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_frame),      cmocka_unit_test(test_tokens),
        cmocka_unit_test(test_bad_tokens), cmocka_unit_test(test_conditions),
        cmocka_unit_test(test_options),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
