/* Front proxies: what the flags mean, who may speak for others, and whom the headers name. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/view.h"
#include "kube/access/auth/front_proxy.h"

/* --- flags ------------------------------------------------------------------------------------ */

TEST(settles)
{
    struct kube_front_proxy own = {.group_headers = "X-Group"};
    struct kube_front_proxy given = {.ca_file = "/ca", .username_headers = "x-user"};
    struct kvs_error error;

    assert_int_equal(kube_front_proxy_settle(&own, "/own", &error), 0);
    assert_string_equal(own.ca_file, "/own");
    assert_string_equal(own.allowed_names, "front-proxy-client");
    assert_string_equal(own.username_headers, "X-Remote-User");
    assert_string_equal(own.uid_headers, "");
    assert_string_equal(own.group_headers, "X-Group");
    assert_string_equal(own.extra_prefixes, "X-Remote-Extra-");
    assert_int_equal(kube_front_proxy_settle(&given, "/own", &error), 0);
    assert_string_equal(given.ca_file, "/ca");
    assert_string_equal(given.allowed_names, "");
    assert_string_equal(given.username_headers, "x-user");
    assert_string_equal(given.group_headers, "");
    assert_string_equal(given.extra_prefixes, "");
}

TEST(bad_flags)
{
    struct kube_front_proxy blank = {.ca_file = "/ca", .allowed_names = "a, ,b"};
    struct kube_front_proxy uid = {.ca_file = "/ca", .uid_headers = "X-Uid"};
    struct kube_front_proxy good = {.ca_file = "/ca", .uid_headers = "X-Uid,x-remote-uid"};
    struct kvs_error error;

    assert_int_equal(kube_front_proxy_settle(&blank, "", &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "--requestheader-allowed-names: the list has an empty item");
    assert_int_equal(kube_front_proxy_settle(&uid, "", &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "--requestheader-uid-headers: must include X-Remote-Uid");
    assert_int_equal(kube_front_proxy_settle(&good, "", &error), 0);
}

TEST(names)
{
    static const struct {
        const char *allowed;
        const char *common_name;
        bool may;
    } cases[] = {
        {"", "anybody", true}, {"", NULL, true},   {"a", "a", true},   {"a, b", "b", true},
        {"a", "A", false},     {"a", "ab", false}, {"ab", "a", false}, {"a,b", "a,b", false},
        {"a", NULL, false},    {"a", "", false},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct kube_front_proxy p = {.allowed_names = cases[i].allowed};

        if (kube_front_proxy_allows(&p, cases[i].common_name) != cases[i].may) {
            fail_msg("\"%s\" of \"%s\"", cases[i].common_name, cases[i].allowed);
        }
    }
}

/* --- headers ---------------------------------------------------------------------------------- */

enum { HEADERS_MAX = 16 };

/* "name: value" lines. */
static size_t read_headers(const char *text, struct kube_header headers[HEADERS_MAX])
{
    size_t n = 0;

    while (*text != '\0') {
        const char *end = strchrnul(text, '\n');
        const char *colon = memchr(text, ':', (size_t)(end - text));

        headers[n].name = view_make(text, (size_t)(colon - text));
        headers[n++].value = view_make(colon + 2, (size_t)(end - colon - 2));
        text = *end == '\0' ? end : end + 1;
    }
    return n;
}

/* "name/uid [group, group] key=value,value" */
static void print_user(const struct kube_user *user, struct buf *to)
{
    buf_append_view(to, user->name);
    buf_append_str(to, "/");
    buf_append_view(to, user->uid);
    buf_append_str(to, " [");
    for (size_t i = 0; i < user->n_groups; i++) {
        buf_append_str(to, i == 0 ? "" : ", ");
        buf_append_view(to, user->groups[i]);
    }
    buf_append_str(to, "]");
    for (size_t i = 0; i < user->n_extra; i++) {
        buf_append_str(to, " ");
        buf_append_view(to, user->extra[i].key);
        for (size_t k = 0; k < user->extra[i].n_values; k++) {
            buf_append_str(to, k == 0 ? "=" : ",");
            buf_append_view(to, user->extra[i].values[k]);
        }
    }
    buf_append_u8(to, 0);
}

TEST(users)
{
    static const struct kube_front_proxy p = {.username_headers = "X-Remote-User,X-User",
                                              .uid_headers = "X-Remote-Uid",
                                              .group_headers = "X-Group,X-Remote-Group",
                                              .extra_prefixes = "X-Remote-Extra-,X-More-"};
    static const struct {
        const char *headers;
        const char *user; /* NULL: nobody */
    } cases[] = {
        {"x-remote-user: jane", "jane/ [system:authenticated]"},
        {"X-USER: joe\nx-remote-user: jane", "jane/ [system:authenticated]"},
        {"x-remote-user: \nx-remote-user: jane\nx-user: joe", "joe/ [system:authenticated]"},
        {"x-remote-user: \nx-remote-user: jane", NULL},
        {"x-remote-group: system:masters\nx-remote-uid: 7", NULL},
        {"", NULL},
        {"x-remote-user: jane\nx-remote-uid: 7\nx-remote-uid: 8", "jane/7 [system:authenticated]"},
        {"x-remote-user: jane\nx-remote-group: b\nx-group: a\nx-remote-group: \nx-remote-group: b",
         "jane/ [a, b, b, system:authenticated]"},
        {"x-remote-user: jane\nx-remote-group: system:authenticated",
         "jane/ [system:authenticated]"},
        {"x-remote-user: jane\nx-remote-group: system:unauthenticated",
         "jane/ [system:unauthenticated]"},
        {"x-remote-user: system:anonymous", "system:anonymous/ []"},
        {"x-remote-user: j\nx-more-a: 3\nx-remote-extra-a: 1\nx-remote-extra-b: 4\n"
         "x-remote-extra-a: 2\nx-remote-extra-a: 2",
         "j/ [system:authenticated] a=1,2,2,3 b=4"},
        {"x-remote-user: j\nx-remote-extra-a%2fb%: 1\nx-remote-extra-a%2fb: 2\nx-remote-extra: 3",
         "j/ [system:authenticated] a%2fb%=1 a/b=2"},
        {"x-remote-user: j\nx-remote-extra-: 1", "j/ [system:authenticated] =1"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_header headers[HEADERS_MAX];
        struct kube_user user;
        ARENA(arena);
        BUF(text);
        int err;

        err = kube_front_proxy_user(&p, &arena, headers, read_headers(cases[i].headers, headers),
                                    &user);
        assert_int_equal(err, cases[i].user == NULL ? KVS_E_INVALID : 0);
        if (err == 0) {
            print_user(&user, &text);
            assert_string_equal((const char *)text.data, cases[i].user);
        }
    }
}
