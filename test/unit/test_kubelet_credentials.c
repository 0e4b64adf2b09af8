/* Which credentials of a pod's secrets are for an image, and in which order they are tried. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/node/kubelet/images/credentials.h"

struct world {
    yyjson_mut_doc *secret;
};

static int find(void *ctx,
                enum kubelet_object kind,
                struct kvs_view name,
                yyjson_mut_val **ret_object,
                struct buf *why)
{
    struct world *w = ctx;

    (void)why;
    assert_int_equal(kind, KUBELET_SECRET);
    *ret_object = view_equal_str(name, "s") ? yyjson_mut_doc_get_root(w->secret) : NULL;
    return 0;
}

/* A secret with `config`, whose quotes are '. */
static yyjson_mut_doc *secret_of(const char *entry, const char *config)
{
    char text[1000];
    char encoded[1400];
    char json[1600];

    (void)snprintf(text, sizeof text, "%s", config);
    for (char *at = text; *at != '\0'; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    base64_encode(encoded, view_str(text));
    encoded[base64_size(strlen(text))] = '\0';
    (void)snprintf(json, sizeof json, "{'data':{'%s':'%s'}}", entry, encoded);
    return doc_of(json);
}

#define USER(name, user) "'" name "':{'username':'" user "','password':'p'}"

TEST(are_found)
{
    static const struct {
        const char *image;
        const char *entry;
        const char *config;
        const char *expected;
    } cases[] = {
        {"r.example/a:1", ".dockerconfigjson", "{'auths':{" USER("r.example", "u") "}}", "u:p "},
        {"r.example/a:1", ".dockercfg", "{" USER("r.example", "u") "}", "u:p "},
        {"r.example:5000/a", ".dockercfg", "{" USER("r.example", "u") "}", ""},
        {"r.example/a@b/c", ".dockercfg", "{" USER("r.example", "u") "}", "u:p "},
        {"r.example@b/c", ".dockercfg", "{" USER("r.example", "u") "}", ""},
        {"r.example:5000/a", ".dockercfg", "{" USER("https://r.example:5000/v2/", "u") "}", "u:p "},
        {"r.example/a/b@sha256:0", ".dockercfg",
         "{" USER("r.example", "u") "," USER("r.example/a", "v") "," USER("r.example/c", "w") "}",
         "v:p u:p "},
        {"x.r.example/a", ".dockercfg", "{" USER("*.r.example", "u") "}", "u:p "},
        {"x.y.r.example/a", ".dockercfg", "{" USER("*.r.example", "u") "}", ""},
        {"r.example:5000/a", ".dockercfg", "{" USER("r.*", "u") "}", ""},
        {"r.example:5000/a", ".dockercfg", "{" USER("r.*:5000", "u") "}", "u:p "},
        {"redis:1", ".dockercfg", "{" USER("https://index.docker.io/v1/", "u") "}", "u:p "},
        {"index.docker.io/me/app", ".dockercfg", "{" USER("docker.io/me", "u") "}", "u:p "},
        {"index.docker.io/me/app", ".dockercfg", "{" USER("index.docker.io/me", "u") "}", "u:p "},
        {"docker.io/redis", ".dockercfg", "{" USER("docker.io/library", "u") "}", "u:p "},
        {"Host/app", ".dockercfg", "{" USER("docker.io", "u") "," USER("Host", "v") "}", "v:p "},
        {"me/app", ".dockercfg", "{" USER("docker.io", "u") "}", "u:p "},
        {"r.example/a", ".dockercfg", "{" USER("index.docker.io", "u") "}", ""},
        {"r.example/a", ".dockercfg", "{'r.example':{'auth':'bmFtZTpzZTpjcmV0'}}", "name:se:cret "},
        {"r.example/a", ".dockercfg", "{'r.example':7}", ": "},
        {"r.example/a", ".dockercfg", "{'r.exa", ""},
        {"r.example/a", ".dockercfg", "[]", ""},
        {"n.example/a", ".dockercfg", "{" USER("n.example", "u") "}", "u:p node:p "},
        {"r.example/a", ".dockercfg", "{" USER("r.example", "u\\u0000v") "}", ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w = {secret_of(cases[i].entry, cases[i].config)};
        const struct kubelet_lookup objects = {find, &w};
        yyjson_mut_doc *pod = doc_of("{'spec':{'imagePullSecrets':[{'name':'s'},{'name':'t'}]}}");
        yyjson_mut_doc *node = doc_of("{" USER("n.example/a", "node") "}");
        struct kubelet_credentials found;
        BUF(missing);
        ARENA(arena);
        BUF(text);

        print_message("%s %s\n", cases[i].image, cases[i].config);
        kubelet_credentials(yyjson_mut_doc_get_root(pod), &objects, yyjson_mut_doc_get_root(node),
                            cases[i].image, &arena, &found, &missing);
        for (size_t j = 0; j < found.n; j++) {
            buf_printf(&text, "%s:%s ", found.items[j].username, found.items[j].password);
        }
        buf_append_u8(&text, 0);
        assert_string_equal((const char *)text.data, cases[i].expected);
        assert_true(view_equal_str(buf_view(&missing), "t"));
        yyjson_mut_doc_free(node);
        yyjson_mut_doc_free(pod);
        yyjson_mut_doc_free(w.secret);
    }
}
