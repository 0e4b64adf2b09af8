/* The requests of httpGet, and where redirects lead. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "base/view.h"
#include "json_doc.h"
#include "kube/node/kubelet/worker/http_get.h"
#include "kube_expect.h"

#define HOST     " HTTP/1.1\r\nHost: 10.0.0.7:80\r\n"
#define OURS     "User-Agent: kube-probe/1.36\r\nAccept: */*\r\n"
#define END      "Connection: close\r\n\r\n"
#define H(n, v)  "{'name':'" n "','value':'" v "'}"
#define ALL(all) "{'httpHeaders':[" all "]}"

TEST(requests)
{
    static const char *const cases[][2] = {
        {"{}", "GET /" HOST OURS END},
        {"{'path':'a b/%2F?x=1 2#f'}", "GET /a%20b/%2F?x=1%202" HOST OURS END},
        {"{'path':'/100%?a'}", "GET /100%25%3Fa" HOST OURS END},
        {"{'path':'/\\r\\nPUT \\u0000'}", "GET /%0D%0APUT%20%00" HOST OURS END},
        {"{'path':'http://other/x'}", "GET /x" HOST OURS END},
        {ALL(H("host", "app") "," H("accept", "a") "," H("USER-AGENT", "u") "," H("x-y", "z")),
         "GET / HTTP/1.1\r\nHost: app\r\nUser-Agent: u\r\nAccept: a\r\nX-Y: z\r\n" END},
        {ALL(H("Accept", "") "," H("User-Agent", "") "," H("content-length", "5")),
         "GET /" HOST END},
        {ALL(H("A", "b\\r\\nC: d")), "net/http: invalid header field value for \"A\""},
        {ALL(H("A: b\\nC", "d")), "net/http: invalid header field name \"A: b\\nC\""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i][0]);
        struct kubelet_http_get g;
        BUF(text);

        kubelet_http_get_init(&g, yyjson_mut_doc_get_root(doc), "10.0.0.7", 80, false);
        assert_int_equal(kubelet_http_get_write(&g, yyjson_mut_doc_get_root(doc), &text, &text),
                         cases[i][1][0] == 'G');
        assert_text(&text, cases[i][1]);
        kubelet_http_get_fini(&g);
    }
}

/* From http://[fd00::7]:8080/a/b?q */
TEST(redirects)
{
    static const char *const cases[][2] = {
        {"/c", "Get \"http://[fd00::7]:8080/c\": "},
        {"c d?r", "Get \"http://[fd00::7]:8080/a/c%20d?r\": "},
        {"../../c/./d/..", "Get \"http://[fd00::7]:8080/c/\": "},
        {"?r", "Get \"http://[fd00::7]:8080/a/b?r\": "},
        {"//[fd00::7]:81", "Get \"http://[fd00::7]:81/\": "},
        {"HTTPS://[fd00::7]/c", "Get \"https://[fd00::7]:443/c\": "},
        {"http://other.test/", ""},
        {"http://[fd00::7]@other.test/", ""},
        {"file:///x", ""},
        {"", ""},
        {"ftp://[fd00::7]/", "unsupported protocol scheme \"ftp\""},
        {"//[fd00::7]:65616", "invalid port"},
        {"/%", "failed to parse Location header \"/%\""},
    };
    DOC(doc) = doc_of("{'path':'/a/b?q'}");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_http_get g;
        BUF(text);

        kubelet_http_get_init(&g, yyjson_mut_doc_get_root(doc), "fd00::7", 8080, false);
        if (kubelet_http_get_redirect(&g, 302, view_str(cases[i][0]), &text) ==
            KUBELET_REDIRECT_FOLLOWED) {
            kubelet_http_get_name(&g, &text);
        }
        assert_text(&text, cases[i][1]);
        kubelet_http_get_fini(&g);
    }
}

TEST(a_host_is_no_socket)
{
    assert_true(kubelet_host_is_valid(view_str("web-1.test")));
    assert_true(kubelet_host_is_valid(view_str("fd00::7")));
    assert_false(kubelet_host_is_valid(view_str("/tmp/x.sock")));
    assert_false(kubelet_host_is_valid(view_str("./x.sock")));
    assert_false(kubelet_host_is_valid(view_str("a\r\nB: c")));
    assert_false(kubelet_host_is_valid(view_str("")));
}
