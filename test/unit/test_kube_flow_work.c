/* What requests cost, and who hears of a write. */
#include "kube_flow_requests.h"

#include "base/attr.h"

static const struct {
    struct kube_flow_list list;
    unsigned most;
    unsigned seats;
} lists[] = {
    {{.n_stored = 0}, 10, 1},
    {{.n_stored = 100}, 10, 1},
    {{.n_stored = 101}, 10, 2},
    {{.n_stored = 250, .limit = 10}, 10, 3}, /* the cache looks at all of them */
    {{.n_stored = 5000}, 10, 10},
    {{.n_stored = 5000}, 3, 3},
    {{.n_stored = 5000}, 60, 10},
    {{.n_stored = 5000, .limit = 100, .is_past = true}, 10, 2},
    {{.n_stored = 300, .limit = 100, .is_past = true, .has_selector = true}, 10, 4},
};

TEST(test_lists)
{
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        struct kube_flow_work work = kube_flow_list_work(&lists[i].list, lists[i].most);

        if (work.seats != lists[i].seats || work.final_seats != 0) {
            fail_msg("list %zu: %u seats", i, work.seats);
        }
    }
}

static const struct {
    size_t n_watchers;
    unsigned seats;
    uint64_t ms;
} writes[] = {{0, 0, 0}, {9, 0, 0}, {10, 1, 5}, {11, 2, 5}, {100, 10, 5}, {1000, 10, 50}};

TEST(test_writes)
{
    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        struct kube_flow_work work = kube_flow_write_work(writes[i].n_watchers);

        if (work.seats != 1 || work.final_seats != writes[i].seats ||
            work.final_ns != writes[i].ms * MS) {
            fail_msg("%zu watchers: %u seats for %llu ns", writes[i].n_watchers, work.final_seats,
                     (unsigned long long)work.final_ns);
        }
    }
}

static const char *const watches[] = {
    "GET /api/v1/pods?watch=1",
    "GET /api/v1/pods?watch=1&fieldSelector=spec.nodeName%3Dn1", /* does not count */
    "GET /api/v1/pods?watch=1&fieldSelector=spec.nodeName%3D",
    "GET /api/v1/namespaces/a/pods?watch=1",
    "GET /api/v1/namespaces/a/pods?watch=1&fieldSelector=metadata.name%3Dx",
    "GET /api/v1/watch/namespaces/a/pods/x",
    "GET /apis/metrics.k8s.io/v1/namespaces/a/pods?watch=1",
};

static const struct {
    const char *what;
    size_t n;
} heard[] = {
    {"POST /api/v1/namespaces/a/pods", 3},
    {"DELETE /api/v1/namespaces/a/pods/x", 5},
    {"DELETE /api/v1/namespaces/a/pods/y", 3},
    {"PUT /api/v1/namespaces/b/pods/x", 2},
    {"PUT /api/v1/namespaces/a/secrets/x", 0},
    {"PATCH /apis/metrics.k8s.io/v1/namespaces/a/pods/x", 1},
};

TEST(test_watchers)
{
    struct kube_flow_watched *watched[ARRAY_LEN(watches)];
    struct kube_flow_watchers w;
    struct caller c;

    kube_flow_watchers_init(&w);
    for (size_t i = 0; i < ARRAY_LEN(watches); i++) {
        caller_init(&c, "a", watches[i]);
        watched[i] = kube_flow_watchers_add(&w, &c.access);
        caller_fini(&c);
    }
    for (size_t round = 0; round < 2; round++) {
        for (size_t i = 0; i < ARRAY_LEN(heard); i++) {
            caller_init(&c, "a", heard[i].what);
            if (kube_flow_watchers_of(&w, &c.access) != (round == 0 ? heard[i].n : 0)) {
                fail_msg("%s: %zu", heard[i].what, kube_flow_watchers_of(&w, &c.access));
            }
            caller_fini(&c);
        }
        for (size_t i = 0; i < ARRAY_LEN(watches) && round == 0; i++) {
            kube_flow_watchers_remove(&w, watched[i]);
        }
    }
    kube_flow_watchers_fini(&w);
}
