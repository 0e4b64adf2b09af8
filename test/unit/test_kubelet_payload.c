/* The files that volumes are made of. */
#include "kubelet_fixture.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/pod/payload.h"
#include "kube_expect.h"

static const char config_maps[] =
    "{'app':{'data':{'b':'two','a':'one'},'binaryData':{'raw':'AGE='}},"
    " 'empty':{},'bad':{'binaryData':{'x':'='}}}";
static const char secrets[] = "{'login':{'data':{'user':'YWRh','pass':'eA=='}}}";

#define CONTAINERS(list) "'containers':[" list "]"
#define POD(more)                                                                                  \
    "{'metadata':{'name':'p','namespace':'n','uid':'u','labels':{'x':'1'}},'spec':{" more "}}"

static const char plain[] = POD(CONTAINERS("{'name':'c','resources':{'limits':{'cpu':'1500m'}}}"));
static const char grouped[] = POD("'securityContext':{'fsGroup':2000}," CONTAINERS("{'name':'c'}"));
static const char one_user[] = POD("'securityContext':{'runAsUser':7}," CONTAINERS(
    "{'name':'c'},{'name':'d','securityContext':{'runAsUser':7}}"));
static const char two_users[] = POD("'securityContext':{'runAsUser':7}," CONTAINERS(
    "{'name':'c'},{'name':'d','securityContext':{'runAsUser':8}}"));

/* "path:mode=content" and "path:mode:owner?audience,seconds" for tokens, a | behind each. */
static void print_payload(struct buf *to, const struct kubelet_payload *payload)
{
    for (size_t i = 0; i < payload->n; i++) {
        const struct kubelet_file *file = &payload->files[i];

        buf_append_view(to, file->path);
        buf_printf(to, ":%o", file->mode);
        if (file->is_token) {
            buf_printf(to, ":%d?%.*s,%d|", (int)file->owner, (int)file->audience.len,
                       (const char *)file->audience.data, (int)file->expiration_s);
            continue;
        }
        buf_append_u8(to, '=');
        for (size_t k = 0; k < file->content.len; k++) {
            char c = ((const char *)file->content.data)[k];

            buf_append_u8(to, (uint8_t)(c == '\0' ? '0' : c));
        }
        buf_append_u8(to, '|');
    }
}

static int run(const char *pod_text,
               const char *volume_text,
               struct arena *arena,
               struct buf *text,
               struct buf *why)
{
    struct kubelet_objects objects = {{doc_of(config_maps), doc_of(secrets)}};
    const struct kubelet_lookup lookup = {find_object, &objects};
    DOC(pod) = doc_of(pod_text);
    DOC(volume) = doc_of(volume_text);
    DOC(allocatable) = doc_of("{'memory':'2Gi','cpu':'4'}");
    const struct kubelet_pod as_seen = {.pod = yyjson_mut_doc_get_root(pod),
                                        .allocatable = yyjson_mut_doc_get_root(allocatable)};
    struct kubelet_payload payload;
    int err =
        kubelet_payload(&as_seen, &lookup, yyjson_mut_doc_get_root(volume), arena, &payload, why);

    if (err == 0) {
        print_payload(text, &payload);
    }
    free_objects(&objects);
    return err;
}

#define ITEM(key, path) "{'key':'" key "','path':'" path "'}"
#define SOURCES(list)   "{'projected':{'sources':[" list "]}}"
#define TOKEN(more)     "{'serviceAccountToken':{'path':'token'" more "}}"

TEST(volumes)
{
    static const struct {
        const char *pod;
        const char *volume;
        const char *expected;
    } cases[] = {
        {plain, "{'configMap':{'name':'app'}}", "a:644=one|b:644=two|raw:644=0a|"},
        {plain, "{'configMap':{'name':'app','defaultMode':256}}",
         "a:400=one|b:400=two|raw:400=0a|"},
        {plain, "{'configMap':{'name':'empty'}}", ""},
        {plain, "{'configMap':{'name':'app','items':[" ITEM("a", "x/y") "]}}", "x/y:644=one|"},
        {plain,
         "{'configMap':{'name':'app','items':[" ITEM("raw", "r") "," ITEM("a", "./x//y/.") "]}}",
         "r:644=0a|x/y:644=one|"},
        {plain, "{'configMap':{'name':'app','items':[{'key':'a','path':'a','mode':511}]}}",
         "a:777=one|"},
        {plain, "{'configMap':{'name':'app','items':[" ITEM("a", "x") "," ITEM("b", "x") "]}}",
         "x:644=two|"},
        {plain, "{'configMap':{'name':'gone','optional':true}}", ""},
        {plain, "{'configMap':{'name':'gone','optional':true,'items':[" ITEM("a", "x") "]}}", ""},
        {plain,
         "{'configMap':{'name':'app','optional':true,'items':[" ITEM("z", "x") "," ITEM("a",
                                                                                        "y") "]}}",
         "y:644=one|"},
        {plain, "{'secret':{'secretName':'login'}}", "pass:644=x|user:644=ada|"},
        {plain, "{'secret':{'secretName':'login','items':[" ITEM("user", "u") "]}}", "u:644=ada|"},
        {plain, "{'secret':{'secretName':'gone','optional':true}}", ""},
        /* fsGroup lets the group read */
        {grouped, "{'secret':{'secretName':'login','defaultMode':256}}",
         "pass:440=x|user:440=ada|"},
        {grouped, "{'secret':{'secretName':'login','defaultMode':384}}",
         "pass:640=x|user:640=ada|"},
        {grouped, "{'configMap':{'name':'app','items':[{'key':'a','path':'a','mode':73}]}}",
         "a:551=one|"},
        /* the pod itself */
        {plain,
         "{'downwardAPI':{'items':[{'path':'labels','fieldRef':{'fieldPath':'metadata.labels'}}]}}",
         "labels:644=x=\"1\"|"},
        {plain,
         "{'downwardAPI':{'defaultMode':256,'items':["
         "{'path':'cpu','resourceFieldRef':{'containerName':'c','resource':'limits.cpu','divisor':'"
         "1m'}},"
         "{'path':'mem','mode':420,'resourceFieldRef':{'containerName':'c','resource':'limits."
         "memory'}}]}}",
         "cpu:400=1500|mem:644=2147483648|"},
        /* several sources, the last of a path wins */
        {plain,
         SOURCES("{'configMap':{'name':'app'}},{'secret':{'name':'login','items':[" ITEM(
             "user", "a") "]}},"
                          "{'downwardAPI':{'items':[{'path':'ns','fieldRef':{'fieldPath':'metadata."
                          "namespace'}}]}}"),
         "a:644=ada|b:644=two|ns:644=n|raw:644=0a|"},
        {plain, SOURCES("{'configMap':{'name':'gone','optional':true}}"), ""},
        {plain, SOURCES(""), ""},
        {plain, SOURCES(TOKEN("")), "token:644:-1?,3600|"},
        {plain, SOURCES(TOKEN(",'audience':'vault','expirationSeconds':600")),
         "token:644:-1?vault,600|"},
        {grouped, SOURCES(TOKEN("")), "token:640:-1?,3600|"},
        {one_user, SOURCES(TOKEN("")), "token:600:7?,3600|"},
        {two_users, SOURCES(TOKEN("")), "token:644:-1?,3600|"},
    };
    ARENA(arena);
    BUF(text);
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("%s\n", cases[i].volume);
        assert_int_equal(run(cases[i].pod, cases[i].volume, &arena, &text, &why), 0);
        assert_text(&text, cases[i].expected);
    }
}

TEST(refused)
{
    static const struct {
        const char *volume;
        int err;
        const char *why;
    } cases[] = {
        {"{'configMap':{'name':'gone'}}", KVS_E_NOT_FOUND, "configmap \"gone\" not found"},
        {"{'secret':{'secretName':'gone'}}", KVS_E_NOT_FOUND, "secret \"gone\" not found"},
        {"{'secret':{'secretName':'unread','optional':true}}", KVS_E_AGAIN,
         "timed out waiting for the condition"},
        {"{'configMap':{'name':'app','items':[" ITEM("z", "x") "]}}", KVS_E_NOT_FOUND,
         "configmap references non-existent config key: z"},
        {"{'secret':{'secretName':'login','items':[" ITEM("z", "x") "]}}", KVS_E_NOT_FOUND,
         "references non-existent secret key: z"},
        {"{'configMap':{'name':'bad'}}", KVS_E_MALFORMED, "illegal base64 data at input byte 0"},
        {"{'configMap':{'name':'app','items':[" ITEM("a", "") "]}}", KVS_E_INVALID,
         "invalid path: must not be empty: \"\""},
        {"{'configMap':{'name':'app','items':[" ITEM("a", "./.") "]}}", KVS_E_INVALID,
         "invalid path: must not be empty: \"./.\""},
        {"{'configMap':{'name':'app','items':[" ITEM("a", "/etc/x") "]}}", KVS_E_INVALID,
         "invalid path: must be relative path: /etc/x"},
        {"{'configMap':{'name':'app','items':[" ITEM("a", "x/../../y") "]}}", KVS_E_INVALID,
         "invalid path: must not contain '..': x/../../y"},
        {"{'configMap':{'name':'app','items':[" ITEM("a", "..data/y") "]}}", KVS_E_INVALID,
         "invalid path: must not start with '..': ..data/y"},
        {"{'downwardAPI':{'items':[{'path':'x','fieldRef':{'fieldPath':'status.podIP'}}]}}",
         KVS_E_INVALID, "unsupported fieldPath: status.podIP"},
        {"{'downwardAPI':{'items':[{'path':'x','resourceFieldRef':{'containerName':'z','resource':'"
         "limits.cpu'}}]}}",
         KVS_E_INVALID, "container z not found"},
        /* all that is wrong, each once */
        {SOURCES("{'configMap':{'name':'gone'}},{'secret':{'name':'gone'}},{'configMap':{'name':'"
                 "gone'}}"),
         KVS_E_NOT_FOUND, "[configmap \"gone\" not found, secret \"gone\" not found]"},
        {SOURCES("{'later':{'path':'x'}}"), KVS_E_UNSUPPORTED,
         "a source of the projected volume is of an unknown type"},
        {"{'emptyDir':{}}", KVS_E_UNSUPPORTED,
         "the volume is not a configMap, secret, downwardAPI or projected volume"},
    };
    ARENA(arena);
    BUF(text);
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("%s\n", cases[i].volume);
        assert_int_equal(run(plain, cases[i].volume, &arena, &text, &why), cases[i].err);
        assert_text(&why, cases[i].why);
    }
}
