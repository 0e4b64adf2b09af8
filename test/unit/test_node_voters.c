/* The policy of who votes. A cluster is a string with one letter a member, whose ids count from 1:
 *
 *   L  the leader                   s  a standby that has caught up
 *   V  a voter that answers         t  one that has even more of the log
 *   B  one that is briefly away     g  one that is gone
 *   G  one that is gone             l  a learner that may not vote */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "node/voters.h"

enum { AWAY_MS = 10000, MEMBERS_MAX = 7 };

static struct voters_step step_of(const char *cluster, size_t wanted)
{
    struct voters_member members[MEMBERS_MAX];
    size_t n = strlen(cluster);

    for (size_t i = 0; i < n; i++) {
        char c = cluster[i];

        members[i] = (struct voters_member){
            .id = i + 1,
            .match = c == 't' ? 100 : 95,
            .away_ms = strchr("BGg", c) != NULL ? (uint64_t)AWAY_MS - (c == 'B') : 0,
            .leads = c == 'L',
            .votes = strchr("LVBG", c) != NULL,
            .may_vote = strchr("stg", c) != NULL,
        };
    }
    return voters_next(members, n, wanted, AWAY_MS);
}

TEST(test_steps)
{
    static const struct {
        const char *cluster;
        size_t wanted;
        struct voters_step step;
    } rows[] = {
        {"L", 3, {0, 0}},    {"Ls", 3, {2, 0}},      {"Llg", 3, {0, 0}},    {"LVst", 3, {4, 0}},
        {"LVVs", 3, {0, 0}}, {"LVVs", 5, {4, 0}},    {"LVVVVs", 5, {0, 0}}, {"LVVVVs", 0, {6, 0}},
        {"LVVG", 0, {0, 0}}, {"LVBs", 3, {0, 0}},    {"LVGs", 3, {4, 3}},   {"LVGlg", 3, {0, 0}},
        {"LBGs", 3, {0, 0}}, {"LBGVVst", 5, {7, 3}}, {"LVVV", 3, {0, 2}},   {"LVBGV", 3, {0, 4}},
        {"LVGG", 3, {0, 0}},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct voters_step step = step_of(rows[i].cluster, rows[i].wanted);

        if (step.promote != rows[i].step.promote || step.demote != rows[i].step.demote) {
            fail_msg("%s: promotes %d, demotes %d", rows[i].cluster, (int)step.promote,
                     (int)step.demote);
        }
    }
}

static bool has_quorum(const char *cluster)
{
    int surplus = 0;

    for (const char *c = cluster; *c != '\0'; c++) {
        surplus += (*c == 'L' || *c == 'V') - (*c == 'B' || *c == 'G');
    }
    return surplus > 0;
}

static void settle(char *cluster, size_t wanted)
{
    for (int i = 0; i < MEMBERS_MAX; i++) {
        struct voters_step step = step_of(cluster, wanted);

        if (step.promote == 0 && step.demote == 0) {
            return;
        }
        if (step.promote != 0) {
            assert_int_equal(cluster[step.promote - 1], 's');
            cluster[step.promote - 1] = 'V';
        }
        if (step.demote != 0) {
            cluster[step.demote - 1] = cluster[step.demote - 1] == 'V' ? 's' : 'g';
        }
        assert_true(cluster[0] == 'L' && has_quorum(cluster));
    }
    fail_msg("%s does not settle", cluster);
}

TEST(test_every_cluster_settles_and_keeps_its_quorum)
{
    for (unsigned number = 0; number < 2 * 5 * 5 * 5 * 5 * 5 * 5; number++) {
        char cluster[MEMBERS_MAX + 1] = "L";

        for (unsigned i = 1, rest = number / 2; i < MEMBERS_MAX; i++, rest /= 5) {
            cluster[i] = "VBGsg"[rest % 5];
        }
        if (has_quorum(cluster)) {
            settle(cluster, number % 2 == 0 ? 3 : 5);
        }
    }
}
