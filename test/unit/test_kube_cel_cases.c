/* Values, costs and estimates in the environments of Kubernetes. */
#include "cel_cases.h"
#include "kube/object/cel/authorizer.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/device.h"
#include "kube_json_text.h"

static void repeat_question(void *ctx,
                            const struct kube_cel_check *check,
                            struct arena *arena,
                            struct kube_cel_decision *ret_decision)
{
    const struct kvs_view parts[] = {check->resource, check->sub, check->name, check->fields};
    BUF(text);

    (void)ctx;
    if (view_equal_str(check->verb, "fail")) {
        ret_decision->error = view_str("no answer");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        buf_append_view(&text, parts[i]);
        buf_append_str(&text, ";");
    }
    ret_decision->allowed = true;
    ret_decision->reason = view_str(arena_strndup(arena, (char *)text.data, text.len));
}

TEST(kubernetes)
{
    const struct kube_cel_authorizer authorizer = {.decide = repeat_question};
    struct cel_fixture f;

    cel_fixture_init_with(&f, kube_cel_env_new());
    assert_int_equal(kube_cel_add_authorizer(f.env), 0);
    f.variables[5] = kube_cel_authorizer_value(&f.types, &authorizer);
    expect_answers(&f, CEL_CASES "/kubernetes", 80);
    cel_fixture_fini(&f);
}

TEST(attributes_of_a_device_are_counted_by_domain)
{
    static const char text[] =
        "['a.io', 'b.io', 'c.io'].map(d, device.attributes[d].size()) == [2, 1, 0]";
    yyjson_mut_doc *doc =
        doc_of("{'attributes':{'x':{'int':1},'b.io/x':{'int':2},'a.io/y':{'int':3}}}");
    struct kube_cel_devices *devices = kube_cel_devices_new();
    uint64_t cost = 0;
    bool matches = false;
    BUF(why);

    assert_int_equal(kube_cel_devices_match(devices, view_str(text), view_str("a.io"),
                                            yyjson_mut_doc_get_root(doc), &cost, &matches, &why),
                     0);
    assert_true(matches);
    kube_cel_devices_free(devices);
    yyjson_mut_doc_free(doc);
}
