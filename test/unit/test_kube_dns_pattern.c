/* Regular expressions of Corefiles: the results that a change of the matcher has to keep. */
#include "test_base.h"

#include <stdio.h>

#include "kube/node/dns/pattern.h"

/* `expected` is the text of `group`; NULL: no match. */
static void check(const char *pattern, const char *name, size_t group, const char *expected)
{
    struct kvs_view groups[DNS_GROUPS_MAX];
    struct dns_pattern p;
    bool matches;

    assert_int_equal(dns_pattern_init(&p, pattern), 0);
    matches = dns_pattern_match(&p, name, groups);
    dns_pattern_fini(&p);
    if (matches != (expected != NULL) || (matches && !view_equal_str(groups[group], expected))) {
        fail_msg("%s on %s", pattern, name);
    }
}

TEST(test_longest_match_in_any_case)
{
    check("(.*)\\.(dc|dc2)", "web.dc2.test.", 2, "dc2");
    check("^(.*?)\\.", "a.b.c.", 1, "a.b.c");
    check("^(?:WEB)-(?P<n>\\d+)\\.", "web-12.test.", 1, "12");
}

/* A backtracking matcher needs millions of steps for these names. */
TEST(test_long_names)
{
    static const char wildcards[] = "(.+)\\.(.+)\\.(.+)\\.(.+)\\.dc\\.(.*)";
    char labels[241] = "";
    char name[256];

    for (size_t i = 0; i + 1 < sizeof labels; i += 2) {
        labels[i] = 'x';
        labels[i + 1] = '.';
    }
    (void)snprintf(name, sizeof name, "a.b.c.d.dc.%s", labels);
    check(wildcards, name, 4, "d");
    check(wildcards, labels, 0, NULL);
    check("^([a-z]+-?)+\\.example\\.org\\.$",
          "abcdefghijklmnopqrstuvwxyzabcdefghijklmn.example.com.", 0, NULL);
}
