/* What reaches a container runtime, byte for byte, and what is made of its answers. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/cri/config.h"
#include "kube/node/kubelet/cri/cri.h"
#include "kube/node/kubelet/cri/method.h"
#include "loop/loop.h"

#define POD(metadata, spec)                                                                        \
    "{'metadata':{'name':'p','namespace':'n','uid':'u'" metadata "},'spec':{" spec "}}"
#define WITH(context)  "'containers':[{'name':'c','securityContext':{" context "}}]"
#define OF_POD(field)  "'securityContext':{" field "},"
#define APPARMOR(type) "'appArmorProfile':{'type':" type "}"
#define ANNOTATED(text)                                                                            \
    ",'annotations':{'container.apparmor.security.beta.kubernetes.io/c':'" text "'}"

/* The security context of the first container is packed into `to`. */
static int pack_security(const char *pod_text, struct buf *to, struct kvs_error *error)
{
    const struct cri_confinement node = {.root_dir = "/k", .apparmor = true, .strict_groups = true};
    yyjson_mut_doc *doc = doc_of(pod_text);
    yyjson_mut_val *pod = yyjson_mut_doc_get_root(doc);
    yyjson_mut_val *containers = kube_json_get(kube_json_get(pod, "spec"), "containers");
    Cri__LinuxContainerSecurityContext *context;
    ARENA(arena);
    int err;

    err = cri_container_security(&node, pod, yyjson_mut_arr_get_first(containers), NULL, &arena,
                                 &context, error);
    if (err == 0) {
        pbc_pack(to, &cri__linux_container_security_context__descriptor, context);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

/* In octal: the tag, the length, the content. This machine may have neither AppArmor nor SELinux to
 * show their effect. */
TEST(security_on_the_wire)
{
    static const struct {
        const char *pod;
        struct kvs_view bytes;
    } cases[] = {
        {POD("", WITH("'seccompProfile':{'type':'RuntimeDefault'}")), VIEW_LITERAL("\172\0")},
        {POD("", WITH("")), VIEW_LITERAL("\152\35/sys/devices/virtual/powercap")},
        {POD("", WITH("'runAsUser':0")), VIEW_LITERAL("\52\0")},
        {POD("", WITH("'runAsGroup':0")), VIEW_LITERAL("\142\0")},
        {POD("", WITH(APPARMOR("'RuntimeDefault'"))), VIEW_LITERAL("\202\1\0")},
        {POD("", WITH(APPARMOR("'RuntimeDefault'"))), VIEW_LITERAL("\112\17runtime/default")},
        {POD("", OF_POD(APPARMOR("'Localhost','localhostProfile':'x'")) WITH("")),
         VIEW_LITERAL("\202\1\5\10\2\22\1x")},
        {POD(ANNOTATED("localhost/y"), OF_POD(APPARMOR("'Unconfined'")) WITH("")),
         VIEW_LITERAL("\202\1\5\10\2\22\1y")},
        {POD(ANNOTATED("localhost/y"), WITH("")), VIEW_LITERAL("\112\13localhost/y")},
        {POD(ANNOTATED("localhost/y"), WITH(APPARMOR("'Unconfined'"))),
         VIEW_LITERAL("\202\1\2\10\1")},
        {POD("",
             OF_POD("'seLinuxOptions':{'user':'u','role':'r','type':'t','level':'l'}") WITH("")),
         VIEW_LITERAL("\42\14\12\1u\22\1r\32\1t\42\1l")},
        {POD("", OF_POD("'seLinuxOptions':{'user':'u'}") WITH("'seLinuxOptions':{'type':'t'}")),
         VIEW_LITERAL("\42\3\32\1t")},
        {POD("", OF_POD("'supplementalGroupsPolicy':'Strict'") WITH("")), VIEW_LITERAL("\210\1\1")},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_error error = {0};
        BUF(wire);

        print_message("%s\n", cases[i].pod);
        assert_int_equal(pack_security(cases[i].pod, &wire, &error), 0);
        assert_non_null(memmem(wire.data, wire.len, cases[i].bytes.data, cases[i].bytes.len));
    }
}

TEST(refusals)
{
    static const struct {
        const char *pod;
        const char *why;
    } cases[] = {
        {POD("", "'hostUsers':false," WITH("'procMount':'Unmasked'")), "user namespaces"},
        {POD(ANNOTATED("localhost/a\\u0000b"), WITH("")), "NUL byte"},
        {POD(ANNOTATED("localhost/"), WITH("")), "empty"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_error error = {0};

        assert_int_equal(pack_security(cases[i].pod, NULL, &error), KVS_E_INVALID);
        assert_non_null(strstr(error.msg, cases[i].why));
    }
}

#define RUNTIME_READY "\12\20\12\14RuntimeReady\20\1"
#define NETWORK_READY "\12\20\12\14NetworkReady\20\1"

TEST(only_two_conditions_count)
{
    static const struct {
        struct kvs_view answer;
        const char *why;
    } cases[] = {
        {VIEW_LITERAL("\12\62" RUNTIME_READY "\12\14\12\12NoWarnings" NETWORK_READY), ""},
        {VIEW_LITERAL("\12\50" RUNTIME_READY "\12\24\12\14NetworkReady\32\1r\42\1m"),
         "container runtime network not ready: NetworkReady=false reason:r message:m"},
        {VIEW_LITERAL("\12\22" NETWORK_READY),
         "container runtime not ready: RuntimeReady is not reported"},
        {VIEW_LITERAL(""), "container runtime not ready: RuntimeReady is not reported"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const Cri__StatusResponse *status;
        ARENA(arena);
        char why[200] = "";

        status = pbc_unpack(&arena, &cri__status_response__descriptor, cases[i].answer);
        assert_non_null(status);
        cri_why_not_ready(status, why, sizeof why);
        assert_string_equal(why, cases[i].why);
    }
}

TEST(short_names_of_docker)
{
    const char *tags[] = {"one:1", "keelson/pause:1"};
    const Cri__Image image = {.id = "id", .repo_tags = tags, .n_repo_tags = ARRAY_LEN(tags)};

    assert_true(cri_image_is_named(&image, "docker.io/library/one:1"));
    assert_true(cri_image_is_named(&image, "docker.io/keelson/pause:1"));
    assert_false(cri_image_is_named(&image, "lab.test/library/one:1"));
}

TEST(absent_parts_of_answers)
{
    const struct kvs_view nothing = VIEW_LITERAL("");
    const Cri__ContainerStatusResponse *container;
    const Cri__ImageStatusResponse *image;
    ARENA(arena);

    for (size_t i = 0; i < CRI_METHOD_COUNT; i++) {
        assert_non_null(pbc_unpack(&arena, pbc_method_types(&cri_methods[i])->output, nothing));
    }
    container = pbc_unpack(&arena, &cri__container_status_response__descriptor, nothing);
    assert_string_equal(container->status->metadata->name, "");
    image = pbc_unpack(&arena, &cri__image_status_response__descriptor, nothing);
    assert_null(image->image);
    image = pbc_unpack(&arena, &cri__image_status_response__descriptor, view_make("\12\0", 2));
    assert_null(image->image->uid);
    image = pbc_unpack(&arena, &cri__image_status_response__descriptor, view_make("\12\2\52\0", 4));
    assert_int_equal(image->image->uid->value, 0);
    assert_null(pbc_unpack(&arena, &cri__image_status_response__descriptor, view_make("\12\2", 2)));
}

static void keep_status(void *ctx, const struct cri_result *result)
{
    *(enum rpc_status *)ctx = result->status;
}

TEST(a_call_after_closing_fails_later)
{
    enum rpc_status status = RPC_OK;
    struct loop *loop;
    struct cri *cri;

    assert_int_equal(loop_new(&loop), 0);
    assert_int_equal(cri_open(loop, "unix:///dev/null/none", &cri), 0);
    cri_close(cri);
    cri_call(cri, CRI_LIST_SANDBOXES, NULL, 1000, keep_status, &status);
    assert_int_equal(status, RPC_OK);
    (void)loop_turn(loop, false);
    assert_int_equal(status, RPC_UNAVAILABLE);
    cri_free(cri);
    loop_free(loop);
}
