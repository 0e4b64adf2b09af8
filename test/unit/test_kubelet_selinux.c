/* The label with which a volume is mounted. test/pods/cases_selinux.py has the effects. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/pod/selinux_label.h"

#define OPTIONS(text) "'securityContext':{'seLinuxOptions':{" text "}}"
#define LEVEL(level)  OPTIONS("'level':'" level "'")
#define MOUNTS        "'volumeMounts':[{'name':'v'}]"
#define SPEC(context) "{" context ",'containers':[{" MOUNTS "}]}"
#define ONE_POD       "{'accessModes':['ReadWriteOncePod']}"
#define INVALID       "failed to construct SELinux label: invalid user or level"

TEST(labels)
{
    static const struct {
        const char *spec;
        const char *volume;
        const char *expected;
    } cases[] = {
        {SPEC(LEVEL("s0:c1,c2")), ONE_POD, "u:r:t:s0:c1,c2"},
        {SPEC(LEVEL("s1")), "{'accessModes':['ReadWriteOnce']}", ""},
        {SPEC(OPTIONS("'user':'x','role':'y','type':'z','level':'s1'")), ONE_POD, "x:r:t:s1"},
        {SPEC(OPTIONS("'type':'spc_t'")), ONE_POD, ""},
        {SPEC("'securityContext':{'seLinuxOptions':{'level':'s1'},"
              "'seLinuxChangePolicy':'Recursive'}"),
         ONE_POD, ""},
        {"{" LEVEL("s1") ",'containers':[{},{" MOUNTS "," LEVEL("s2") "}]}", ONE_POD, "u:r:t:s2"},
        {"{'containers':[{" MOUNTS "," LEVEL("s2") "},{" MOUNTS "}]}", ONE_POD, "u:r:t:s2"},
        {SPEC(LEVEL("s1") ",'initContainers':[{" MOUNTS "," LEVEL("s2") "}]"), ONE_POD,
         "multiple SELinux labels found: u:r:t:s2,u:r:t:s1"},
        {SPEC(LEVEL("s0\\u0022,suid")), ONE_POD, INVALID},
        {SPEC(OPTIONS("'user':'a:b','level':'s0'")), ONE_POD, INVALID},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *spec = doc_of(cases[i].spec);
        yyjson_mut_doc *volume = doc_of(cases[i].volume);
        struct kvs_error error = {0};
        struct kvs_view label = {0};
        ARENA(arena);
        int err;

        err = kubelet_selinux_label(NULL, spec->root, view_str("v"), volume->root,
                                    view_str("u:r:t:s0"), &arena, &label, &error);
        assert_string_equal(err != 0 ? error.msg
                                     : arena_printf(&arena, "%.*s", PRINT_VIEW(label)).data,
                            cases[i].expected);
        yyjson_mut_doc_free(spec);
        yyjson_mut_doc_free(volume);
    }
}

TEST(settings)
{
    struct kvs_view text = view_str("# file = a\n\nro_file=b\n file = \"c\" \r\nlast=d");

    assert_true(view_equal_str(kubelet_selinux_setting(text, "file"), "c"));
    assert_true(view_equal_str(kubelet_selinux_setting(text, "last"), "d"));
    assert_int_equal(kubelet_selinux_setting(text, "none").len, 0);
}
