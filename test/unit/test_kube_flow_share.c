/* How seats are divided: by shares, by need, and when clients that were refused come back. */
#include "kube_flow_requests.h"

#include <math.h>

#include "base/attr.h"
#include "kube/access/flow/flow_int.h"

enum { LEVELS_MAX = 4 };

static const struct {
    const char *what;
    size_t n;
    double sum;
    struct flow_share shares[LEVELS_MAX]; /* `given` is what is expected */
} divisions[] = {
    {"by what is wanted", 2, 30, {{0, 100, 10, 10}, {0, 100, 20, 20}}},
    {"more than is wanted, if there is more", 2, 60, {{0, 100, 10, 20}, {0, 100, 20, 40}}},
    {"no more than one may have", 2, 60, {{0, 15, 10, 15}, {0, 100, 20, 45}}},
    {"no less than one keeps, whatever others want", 2, 30, {{20, 100, 20, 20}, {0, 100, 100, 10}}},
    {"nothing wanted", 2, 10, {{0, 100, 0, 5}, {0, 100, 0, 5}}},
    {"everybody at a limit", 2, 50, {{0, 10, 1, 10}, {0, 20, 1, 20}}},
};

TEST(test_divide)
{
    for (size_t i = 0; i < ARRAY_LEN(divisions); i++) {
        struct flow_share shares[LEVELS_MAX];

        memcpy(shares, divisions[i].shares, sizeof shares);
        (void)share_divide(shares, divisions[i].n, divisions[i].sum);
        for (size_t k = 0; k < divisions[i].n; k++) {
            if (fabs(shares[k].given - divisions[i].shares[k].given) > 1e-6) {
                fail_msg("%s: %g for number %zu", divisions[i].what, shares[k].given, k);
            }
        }
    }
}

static const char *const lender =
    "{'metadata':{'name':'lender'},'spec':{'type':'Limited','limited':{"
    "'nominalConcurrencyShares':50,'lendablePercent':80,"
    "'limitResponse':{'type':'Reject'}}}}";
static const char *const borrower =
    "{'metadata':{'name':'borrower'},'spec':{'type':'Limited','limited':{"
    "'nominalConcurrencyShares':45,'lendablePercent':0,'borrowingLimitPercent':100,"
    "'limitResponse':{'type':'Reject'}}}}";
static const char *const schema =
    "{'metadata':{'name':'s'},'spec':{'matchingPrecedence':5,'priorityLevelConfiguration':{'name':"
    "'borrower'},'rules':[{'subjects':[{'kind':'User','user':{'name':'*'}}],'resourceRules':[{"
    "'verbs':['*'],'apiGroups':['*'],'resources':['*'],'clusterScope':true}]}]}}";

static const struct flow_level *level_of(const struct kube_flow *f, const char *name)
{
    LIST_FOREACH(it, &f->levels)
    {
        if (strcmp(list_entry(it, struct flow_level, node)->name, name) == 0) {
            return list_entry(it, struct flow_level, node);
        }
    }
    fail_msg("no level %s", name);
    return NULL;
}

/* One that needs more gets what another does not need; the other gets it back. */
TEST(test_borrow)
{
    static struct kube_flow_request requests[100];
    struct buf texts[] = {text_of(lender), text_of(borrower), text_of(schema)};
    const struct kvs_view levels[] = {buf_view(&texts[0]), buf_view(&texts[1])};
    const struct kvs_view schemas[] = {buf_view(&texts[2])};
    uint64_t now_ns = MS;
    struct kube_flow *f;
    struct caller c;
    const char *uid;
    unsigned before;

    assert_int_equal(kube_flow_new(100, now_ns, &f), 0);
    assert_int_equal(kube_flow_configure(f, levels, 2, schemas, 1, now_ns), 0);
    assert_int_equal(level_of(f, "lender")->nominal, 50);
    assert_int_equal(level_of(f, "lender")->least, 10);
    assert_int_equal(level_of(f, "borrower")->nominal, 45);
    assert_int_equal(level_of(f, "borrower")->most, 90);
    before = level_of(f, "borrower")->current;
    caller_init(&c, "a", "GET /api/v1/nodes");
    for (size_t round = 0; round < 3; round++) { /* as many as there is room for, for a while */
        for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
            if (requests[i].state != FLOW_RUNNING) {
                kube_flow_classify(f, &c.user, &c.access, &requests[i], &uid, &uid);
                requests[i].work = kube_flow_small_work();
                (void)kube_flow_enter(f, &requests[i], now_ns);
            }
        }
        now_ns += KUBE_FLOW_ADJUST_MS * MS;
        kube_flow_adjust(f, now_ns);
    }
    assert_true(level_of(f, "borrower")->current > before);
    assert_true(level_of(f, "borrower")->current <= 90);
    assert_true(level_of(f, "lender")->current >= 10);
    assert_true(level_of(f, "lender")->current + level_of(f, "borrower")->current <= 101);
    for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
        if (requests[i].state == FLOW_RUNNING) {
            kube_flow_leave(f, &requests[i], now_ns);
        }
    }
    (void)kube_flow_release(f, now_ns);
    caller_fini(&c);
    kube_flow_free(f);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        buf_fini(&texts[i]);
    }
}

/* Refusals in each second, and what the last one in it is told. */
static const struct {
    uint64_t at_s;
    unsigned n;
    unsigned after_s;
} refusals[] = {
    {1000, 2, 1}, {1001, 5, 1}, {1002, 9, 2}, {1003, 9, 2}, {1004, 9, 4}, {1005, 1, 4},
    {1008, 1, 4}, {1030, 1, 3}, {1031, 1, 2}, {2000, 1, 1}, {2001, 1, 1},
};

TEST(test_retry)
{
    struct flow_retry r = {.at_s = 0};
    unsigned after_s = 0;

    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        for (unsigned k = 0; k < refusals[i].n; k++) {
            after_s = flow_retry_refused(&r, refusals[i].at_s);
        }
        if (after_s != refusals[i].after_s) {
            fail_msg("at %u s: after %u s", (unsigned)refusals[i].at_s, after_s);
        }
    }
}
