/* Field sets as text: which qualify, and that they mean the same as their trees. */
#include "test_base.h"

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/tree.h"
#include "kube/object/managed/field_text.h"

/* The set as an object's only entry has it; NULL if the object cannot be read. */
static yyjson_mut_val *read_set(yyjson_mut_doc *doc, const char *set)
{
    BUF(text);
    yyjson_mut_val *object;

    buf_printf(&text, "{\"metadata\":{\"managedFields\":[{\"fieldsV1\":%s}]},\"spec\":{}}", set);
    if (kube_field_text_read_object(doc, buf_view(&text), &object) != 0) {
        return NULL;
    }
    object = kube_json_get(kube_json_get(object, "metadata"), "managedFields");
    return kube_json_get(yyjson_mut_arr_get_first(object), "fieldsV1");
}

TEST(sets_are_read_and_written_as_text_if_they_qualify)
{
    static const struct {
        const char *set;
        bool qualifies;
    } cases[] = {
        {"{\"f:a\":{}}", true},
        {"{\"f:a\":{\".\":{},\"k:{\\\"n\\\":\\\"}}\\\\\\\\\\\"}\":{\"f:n\":{}}},\"f:b\":{}}", true},
        {"{}", false},
        {"{\"f:\xc3\xa4\":{}}", false},
        {"{\"f:\\n\":{}}", false},
    };
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct arena arena;

    arena_init(&arena, 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_val *fields = read_set(doc, cases[i].set);
        const struct kube_field_set *set;
        BUF(text);

        assert_int_equal(yyjson_mut_is_raw(fields), cases[i].qualifies);
        assert_int_equal(kube_field_set_read(&arena, doc, fields, &set), 0);
        assert_int_equal(kube_field_text_write(doc, set, &fields), 0);
        assert_int_equal(yyjson_mut_is_raw(fields), cases[i].qualifies);
        assert_int_equal(kube_json_write(&text, fields), 0);
        assert_string_equal((const char *)text.data, cases[i].set);
    }
    assert_null(read_set(doc, "{\"f:a\":{},}"));
    assert_null(read_set(doc, "{\"f:a\":{}\"f:b\":{}}"));
    assert_null(read_set(doc, "{\"f:\\x\":{}}"));
    arena_fini(&arena);
    yyjson_mut_doc_free(doc);
}

TEST(text_equals_its_tree_in_any_order)
{
    static const char *const others[] = {"{\"f:a\":{},\"f:b\":{}}",
                                         "{\"f:b\":{},\"f:a\":{}}",
                                         "{\"f:b\":{}, \"f:a\":{}}",
                                         "{\"f:a\":{},\"f:c\":{}}",
                                         "{\"f:a\":{}}",
                                         "{ \"f:a\":{}}"};
    enum { N_EQUAL = 3 };
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());

    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        yyjson_mut_val *a = read_set(doc, others[0]);
        yyjson_mut_val *b = read_set(doc, others[i]);
        bool equal = false;

        assert_int_equal(kube_json_equal(a, b), i < N_EQUAL);
        assert_int_equal(kube_tree_equal(b, a, &equal), 0);
        assert_int_equal(equal, i < N_EQUAL);
    }
    yyjson_mut_doc_free(doc);
}
