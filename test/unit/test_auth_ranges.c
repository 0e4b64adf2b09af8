/* Which ranges a set of permissions covers: a table, and all small cases against counting keys. */
#include "test_base.h"

#include "auth/ranges.h"
#include "base/rand.h"
#include "base/view.h"

#define ALONE VIEW_LITERAL("")
#define OPEN  VIEW_LITERAL("\0")

enum { PERMS_MAX = 4 };

struct question {
    const char *key;
    struct kvs_view end;
    bool covered;
};

struct table_case {
    const char *name;
    struct kvs_perm perms[PERMS_MAX];
    size_t n_perms;
    struct question questions[8];
};

static const struct table_case cases[] = {
    {"nothing", {{0}}, 0, {{"a", {"", 0}, false}, {"a", {"", 1}, false}}},
    {"one key: neither what follows it nor the rest of the store",
     {{0, {"a", 1}, {"", 0}}},
     1,
     {{"a", {"", 0}, true},
      {"a", {"a\0", 2}, true},
      {"a", {"b", 1}, false},
      {"a", {"", 1}, false},
      {"aa", {"", 0}, false}}},
    {"from a key on",
     {{0, {"m", 1}, {"", 1}}},
     1,
     {{"m", {"", 0}, true}, {"m", {"", 1}, true}, {"z", {"", 1}, true}, {"l", {"", 1}, false}}},
    {"everything", {{0, {"", 0}, {"", 1}}}, 1, {{"a", {"", 1}, true}, {"\xff", {"", 0}, true}}},
    {"two that touch are one",
     {{0, {"a", 1}, {"c", 1}}, {0, {"c", 1}, {"e", 1}}},
     2,
     {{"a", {"e", 1}, true}, {"b", {"d", 1}, true}, {"b", {"e\0", 2}, false}}},
    {"a key fills a gap",
     {{0, {"b\0", 2}, {"c", 1}}, {0, {"a", 1}, {"b", 1}}, {0, {"b", 1}, {"", 0}}},
     3,
     {{"a", {"c", 1}, true}, {"a", {"c\0", 2}, false}}},
    {"a gap stays one",
     {{0, {"a", 1}, {"b", 1}}, {0, {"c", 1}, {"d", 1}}},
     2,
     {{"a", {"d", 1}, false}, {"a", {"b", 1}, true}, {"c", {"d", 1}, true}, {"b", {"", 0}, false}}},
    {"one inside of another",
     {{0, {"a", 1}, {"z", 1}}, {0, {"b", 1}, {"c", 1}}},
     2,
     {{"a", {"z", 1}, true}, {"c", {"y", 1}, true}}},
};

static void
ranges_make(struct auth_ranges *r, const struct kvs_perm *perms, size_t n, struct arena *arena)
{
    r->n_items = 0;
    r->items = arena_calloc(arena, n, sizeof *r->items);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(auth_ranges_add(r, &perms[i], arena), 0);
    }
    auth_ranges_merge(r);
}

TEST(test_table)
{
    struct auth_ranges r;
    ARENA(arena);

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ranges_make(&r, cases[i].perms, cases[i].n_perms, &arena);
        for (const struct question *q = cases[i].questions; q->key != NULL; q++) {
            if (auth_ranges_cover(&r, view_str(q->key), q->end) != q->covered) {
                fail_msg("%s: from %s", cases[i].name, q->key);
            }
        }
    }
}

/* All keys of at most two letters out of three, in order. */
static size_t all_keys(char keys[][3])
{
    size_t n = 0;

    for (int a = 'a'; a <= 'c'; a++) {
        keys[n][0] = (char)a;
        keys[n++][1] = '\0';
        for (int b = 'a'; b <= 'c'; b++) {
            keys[n][0] = (char)a;
            keys[n][1] = (char)b;
            keys[n++][2] = '\0';
        }
    }
    return n;
}

static struct kvs_view any_end(struct rng *rng, char keys[][3], size_t n)
{
    uint64_t what = rng_below(rng, 6);

    return what == 0 ? ALONE : what == 1 ? OPEN : view_str(keys[rng_below(rng, n)]);
}

static bool in_any(const struct kvs_perm *perms, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++) {
        if (view_in_range(view_str(key), perms[i].key, perms[i].range_end)) {
            return true;
        }
    }
    return false;
}

/* What is covered holds no key that is not permitted, and a key that is permitted is covered. */
TEST(test_against_counting)
{
    char keys[16][3];
    size_t n = all_keys(keys);
    struct rng rng;
    ARENA(arena);
    size_t n_covered = 0;

    rng_init(&rng, 7);
    for (int round = 0; round < 20000; round++) {
        struct kvs_perm perms[PERMS_MAX];
        size_t n_perms = rng_below(&rng, PERMS_MAX + 1);
        struct kvs_view key = view_str(keys[rng_below(&rng, n)]);
        struct kvs_view end = any_end(&rng, keys, n);
        struct auth_ranges r;
        bool covered;

        for (size_t i = 0; i < n_perms; i++) {
            perms[i] =
                (struct kvs_perm){0, view_str(keys[rng_below(&rng, n)]), any_end(&rng, keys, n)};
        }
        ranges_make(&r, perms, n_perms, &arena);
        covered = auth_ranges_cover(&r, key, end);
        n_covered += covered;
        for (size_t i = 0; i < n; i++) {
            bool allowed = in_any(perms, n_perms, keys[i]);

            assert_int_equal(auth_ranges_cover(&r, view_str(keys[i]), ALONE), allowed);
            if (covered && view_in_range(view_str(keys[i]), key, end)) {
                assert_true(allowed);
            }
        }
        arena_reset(&arena);
    }
    assert_in_range(n_covered, 1000, 19000);
}
