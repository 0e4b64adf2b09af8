/* IP addresses and URLs in objects: what is read, what is printed, and what is none. */
#include <string.h>

#include "base/view.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/url.h"
#include "test_base.h"

TEST(test_addresses)
{
    static const char *const cases[][2] = {
        {"10.9.8.7", "10.9.8.7"},
        {"010.009.08.7", "10.9.8.7"},
        {"::ffff:10.9.8.7", "10.9.8.7"},
        {"2001:DB8:0:0:0:0:0:1", "2001:db8::1"},
        {"1:0:0:2:0:0:0:3", "1:0:0:2::3"},
        {"::", "::"},
        {"1::", "1::"},
    };
    static const char *const bad[] = {
        "",      "10.9.8",  "10.9.8.256", "10.9.8.7 ", "1:2:3",        "1:::2",
        ":1::2", "12345::", "::g",        "1::2::3",   "fe80::1%eth0", "10.9..7"};
    struct kube_ip ip;
    char text[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(kube_ip_parse(view_str(cases[i][0]), &ip));
        assert_int_equal(kube_ip_print(&ip, text), strlen(cases[i][1]));
        assert_string_equal(text, cases[i][1]);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(kube_ip_parse(view_str(bad[i]), &ip));
    }
}

TEST(test_ranges)
{
    static const struct {
        const char *range;
        const char *masked;
        const char *inside;
        const char *outside;
    } cases[] = {
        {"10.9.8.7/24", "10.9.8.0/24", "10.9.8.255", "10.9.9.0"},
        {"10.9.8.7/0", "0.0.0.0/0", "255.1.2.3", "::1"},
        {"10.9.8.7/32", "10.9.8.7/32", "10.9.8.7", "10.9.8.6"},
        {"2001:DB8::1/33", "2001:db8::/33", "2001:db8:7fff::", "2001:db8:8000::"},
        {"::/0", "::/0", "fe80::1", "10.9.8.7"},
    };
    static const char *const bad[] = {"10.9.8.0", "10.9.8.0/33", "::/129", "10.9.8.0/", "10.9.8/8"};
    struct kube_ip_range range;
    struct kube_ip_range masked;
    struct kube_ip ip;
    char text[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(kube_ip_range_parse(view_str(cases[i].range), &range));
        masked = kube_ip_range_masked(&range);
        (void)kube_ip_range_print(&masked, text);
        assert_string_equal(text, cases[i].masked);
        assert_true(kube_ip_parse(view_str(cases[i].inside), &ip));
        assert_true(kube_ip_range_has(&range, &ip));
        assert_true(kube_ip_parse(view_str(cases[i].outside), &ip));
        assert_false(kube_ip_range_has(&range, &ip));
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(kube_ip_range_parse(view_str(bad[i]), &range));
    }
}

static void expect_part(struct kvs_view part, const char *text)
{
    assert_int_equal(part.len, strlen(text));
    assert_memory_equal(part.len == 0 ? "" : part.data, text, part.len);
}

TEST(test_urls)
{
    static const struct {
        const char *text;
        const char *parts[6]; /* scheme, user, host, path, query, fragment */
    } cases[] = {
        {"https://a.b:80/c?d=e#f", {"https", "", "a.b:80", "/c", "d=e", "f"}},
        {"https://u:p@a", {"https", "u:p", "a", "", "", ""}},
        {"a/b", {"", "", "", "a/b", "", ""}},
        {"https://[::1]:80/", {"https", "", "[::1]:80", "/", "", ""}},
    };
    static const char *const bad[][2] = {
        {":a", "parse \":a\": missing protocol scheme"},
        {"https://a:b/", "parse \"https://a:b/\": invalid port \":b\" after host"},
        {"https://[::1/", "parse \"https://[::1/\": missing ']' in host"},
        {"https://a/%zz", "parse \"https://a/%zz\": invalid URL escape \"%zz\""},
        {"https://a b/", "parse \"https://a b/\": invalid character \" \" in host name"},
        {"https://a/\x7f", "parse \"https://a/\\x7f\": net/url: invalid control character in URL"},
    };
    struct kube_url url;
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(kube_url_parse(view_str(cases[i].text), &url, &why));
        expect_part(url.scheme, cases[i].parts[0]);
        expect_part(url.user, cases[i].parts[1]);
        expect_part(url.host, cases[i].parts[2]);
        expect_part(url.path, cases[i].parts[3]);
        expect_part(url.query, cases[i].parts[4]);
        expect_part(url.fragment, cases[i].parts[5]);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        why.len = 0;
        assert_false(kube_url_parse(view_str(bad[i][0]), &url, &why));
        assert_string_equal((const char *)why.data, bad[i][1]);
    }
}
