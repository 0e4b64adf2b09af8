/* YAML as files have it: in other encodings, with Windows' line ends, several documents in one. */
#include "kube_json_text.h"

#include "kube/object/json/yaml.h"

static void expect_json(struct kvs_view text, const char *json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error error = {0};
    yyjson_mut_val *value = NULL;

    if (kube_yaml_read_into(doc, text, &limits, &value, NULL, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    assert_json(value, json);
    yyjson_mut_doc_free(doc);
}

#define BYTES(text) view_make(text, sizeof(text) - 1)

TEST(encodings)
{
    expect_json(BYTES("\xef\xbb\xbf"
                      "a: 1\nb: 2\n"),
                "{'a':1,'b':2}");
    expect_json(BYTES("\xff\xfe"
                      "a\0:\0 \0\xe4\0\r\0\n\0b\0:\0 \0002\0"),
                "{'a':'\xc3\xa4','b':2}");
    expect_json(BYTES("\xfe\xff\0a\0:\0 \0001"), "{'a':1}");
    expect_json(BYTES("a: |\r\n  x\r\n  y\r\nb: 2\r\n"), "{'a':'x\\ny\\n','b':2}");
}

TEST(documents)
{
    static const struct {
        const char *text;
        const char *json[4]; /* of each document */
    } cases[] = {
        {"", {NULL}},
        {"a: 1", {"{'a':1}"}},
        {"a: 1\n---\nb: 2\n", {"{'a':1}", "{'b':2}"}},
        {"---\na: 1\n--- # two\nb: 2\n---", {"{'a':1}", "{'b':2}", "null"}},
        {"# a\n---\r\na: 1\r\n---\r\n---\nb: ---\n", {"null", "{'a':1}", "null", "{'b':'---'}"}},
        {"a: |\n  ---\n  x\n", {"{'a':'---\\nx\\n'}"}},
        {"---x", {"'---x'"}},
        {"---\n\xef\xbb\xbf" /* copied behind another */
         "a: 1\nb: 2\n",
         {"{'a':1,'b':2}"}},
        {"--- {a: 1}\n--- 2", {"{'a':1}", "2"}},
        {"{\"a\": \"}\"}\n{\"b\": 2}\n", {"{'a':'}'}", "{'b':2}"}},
        {" {\"a\":1}{\"b\":2}\n---\nc: 3", {"{'a':1}", "{'b':2}", "{'c':3}"}},
        {"{a: 1,\nb: {}}\n---\n{c: 3}", {"{'a':1,'b':{}}", "{'c':3}"}},
        {"a: 1\r---\rb: 2\r", {"{'a':1}", "{'b':2}"}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view stream = view_str(cases[i].text);
        struct kvs_view document;

        print_message("case %zu\n", i);
        for (size_t n = 0; n < ARRAY_LEN(cases[i].json) && cases[i].json[n] != NULL; n++) {
            assert_true(kube_yaml_next(&stream, &document));
            expect_json(document, cases[i].json[n]);
        }
        assert_false(kube_yaml_next(&stream, &document));
    }
}
