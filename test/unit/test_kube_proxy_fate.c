/* What becomes of the endpoints of a virtual server, and the words in which scripts speak of them.
 */

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/proxy/words.h"
#include "kube/node/proxy/fate.h"
#include "test_base.h"

TEST(test_fate)
{
    static const struct {
        const char *what;
        enum proxy_protocol protocol;
        bool is_wanted;
        uint32_t weight;
        uint32_t n_connections;
        enum proxy_fate fate;
    } rows[] = {
        {"wanted, and at work", PROXY_TCP, true, 1, 3, PROXY_FATE_STAY},
        {"wanted again while it was about to go", PROXY_TCP, true, 0, 3, PROXY_FATE_WAKE},
        {"... without connections", PROXY_TCP, true, 0, 0, PROXY_FATE_WAKE},
        {"not wanted, and idle", PROXY_TCP, false, 1, 0, PROXY_FATE_GO},
        {"not wanted, with connections", PROXY_TCP, false, 1, 2, PROXY_FATE_DRAIN},
        {"... that still go on", PROXY_TCP, false, 0, 1, PROXY_FATE_STAY},
        {"... that are over", PROXY_TCP, false, 0, 0, PROXY_FATE_GO},
        {"UDP has no end to wait for", PROXY_UDP, false, 1, 9, PROXY_FATE_GO},
        {"SCTP goes on elsewhere", PROXY_SCTP, false, 1, 9, PROXY_FATE_GO},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("%s\n", rows[i].what);
        assert_int_equal(proxy_fate_of(rows[i].protocol, rows[i].is_wanted, rows[i].weight,
                                       rows[i].n_connections),
                         rows[i].fate);
    }
}

TEST(test_endpoints)
{
    static const struct {
        const char *line;
        const char *wanted; /* "address port" of each, with commas */
    } rows[] = {
        {"", ""},
        {"10.1.0.1:80", "10.1.0.1 80"},
        {"10.1.0.1:80 10.1.0.2:65535", "10.1.0.1 80,10.1.0.2 65535"},
        {"  10.1.0.1:80  ", "10.1.0.1 80"},
        {"[fd00::1]:80 [::]:1", "fd00::1 80,:: 1"},
        {"rr 0 10.1.0.1:80", "10.1.0.1 80"},
        {"[ [] ]: : [fd00::1 10.1.0.1:8a", "10.1.0.1 0"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct proxy_target *all;
        BUF(got);
        size_t n;

        all = words_endpoints(view_str(rows[i].line), &n);
        for (size_t j = 0; j < n; j++) {
            char ip[KUBE_IP_TEXT_MAX];

            (void)kube_ip_print(&all[j].ip, ip);
            buf_printf(&got, "%s%s %u", j == 0 ? "" : ",", ip, all[j].port);
        }
        buf_append_u8(&got, '\0');
        assert_string_equal(got.data, rows[i].wanted);
        kvs_free(all);
    }
}

TEST(test_lines)
{
    struct kvs_view text = view_str("one\n\ntwo words\ncut");
    struct kvs_view line;
    struct kvs_view word;

    assert_true(words_line(&text, &line) && view_equal_str(line, "one"));
    assert_true(words_line(&text, &line) && line.len == 0);
    assert_true(words_line(&text, &line) && view_equal_str(line, "two words"));
    assert_true(words_next(&line, &word) && view_equal_str(word, "two"));
    assert_true(words_next(&line, &word) && view_equal_str(word, "words"));
    assert_false(words_next(&line, &word));
    assert_false(words_line(&text, &line));
}
