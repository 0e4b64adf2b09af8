/* A lean item lacks its own managedFields and the data that no controller reads, and nothing else.
 */
#include "kube/object/cache/item.h"

#include "base/search.h"
#include "base/view.h"
#include "test_base.h"

#define HEAD     "{\"metadata\":{\"name\":\"a\",\"uid\":\"u\""
#define VERSION  ",\"resourceVersion\":\"7\""
#define MANAGED  ",\"managedFields\":[{\"manager\":\"]},\\\"\",\"fieldsV1\":{\"f:spec\":{}}}]"
#define TEMPLATE ",\"spec\":{\"template\":{\"metadata\":{\"name\":\"t\"" MANAGED "}}}}"
#define ESCAPED  ",\"annotations\":{\"a\":\"\\u00e4\\n,\\\"managedFields\\\":[]\"}"

static void expect_lean(const char *stored, const char *expected)
{
    struct kube_item *item;
    BUF(text);

    assert_int_equal(kube_item_new_lean(kube_resource_of(KUBE_RES_DEPLOYMENT), view_str("ns/a"),
                                        view_str(stored), 7, &item),
                     0);
    buf_append_view(&text, kube_item_json(item));
    buf_append_u8(&text, 0);
    assert_string_equal((const char *)text.data, expected);
    kube_item_unref(item);
}

TEST(test_they_are_cut_from_any_place)
{
    expect_lean(HEAD MANAGED "}}", HEAD VERSION "}}");
    expect_lean(HEAD MANAGED "},\"spec\":{}}", HEAD VERSION "},\"spec\":{}}");
    expect_lean(HEAD MANAGED ESCAPED "}}", HEAD VERSION ESCAPED "}}");
    expect_lean(HEAD ESCAPED MANAGED "}" TEMPLATE, HEAD VERSION ESCAPED "}" TEMPLATE);
}

TEST(test_all_else_stays)
{
    expect_lean(HEAD ESCAPED "}" TEMPLATE, HEAD VERSION ESCAPED "}" TEMPLATE);
    expect_lean(HEAD MANAGED " },\"spec\":{}}", HEAD VERSION MANAGED " },\"spec\":{}}");
    expect_lean(HEAD MANAGED "}, \"spec\":{}}", HEAD VERSION MANAGED "}, \"spec\":{}}");
    expect_lean(HEAD ",\"managedFields\":null}}", HEAD VERSION ",\"managedFields\":null}}");
}

static void expect_data(enum kube_resource_id id, const char *space, const char *name, bool is_kept)
{
    struct kube_item *item;
    struct kvs_view json;
    BUF(stored);

    buf_printf(&stored,
               "{\"metadata\":{\"name\":\"%s\",\"namespace\":\"%s\",\"uid\":\"u\"" MANAGED "},"
               "\"data\":{\"a\":\"text\"},\"binaryData\":{\"b\":\"bits\"},\"type\":\"t\"}",
               name, space);
    assert_int_equal(
        kube_item_new_lean(kube_resource_of(id), view_str("ns/a"), buf_view(&stored), 7, &item), 0);
    json = kube_item_json(item);
    assert_int_equal(view_contains(json, "text"), is_kept);
    assert_int_equal(view_contains(json, "bits"), is_kept);
    assert_true(view_contains(json, VERSION) && view_contains(json, "\"type\":\"t\""));
    assert_false(view_contains(json, "managedFields"));
    kube_item_unref(item);
}

TEST(test_only_data_that_controllers_read_stays)
{
    expect_data(KUBE_RES_CONFIG_MAP, "ns", "a", false);
    expect_data(KUBE_RES_SECRET, "ns", "a", false);
    expect_data(KUBE_RES_CONFIG_MAP, "ns", "kube-root-ca.crt", true);
    expect_data(KUBE_RES_CONFIG_MAP, "kube-public", "cluster-info", true);
    expect_data(KUBE_RES_SECRET, "kube-system", "bootstrap-token-abcdef", true);
    expect_data(KUBE_RES_CONTROLLER_REVISION, "ns", "a", true);
}
