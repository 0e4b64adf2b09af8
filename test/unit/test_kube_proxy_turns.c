/* Who answers next. Each row is a call; the endpoints are told by the last number of their address.
 */
#include <string.h>

#include "kube/node/proxy/turns.h"
#include "test_base.h"

struct step {
    const char *what;
    const char *set; /* endpoints, a digit each; NULL: a client asks */
    int affinity_s;  /* with `set` */
    char client;     /* 'a', 'b'... */
    bool again;      /* the one before has not answered */
    uint64_t now_s;
    char wanted; /* who answers; '-': nobody */
};

static struct kube_ip ip_of(unsigned char last)
{
    return (struct kube_ip){.is_four = true,
                            .bytes = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = last}};
}

static void turns_set(struct proxy_turns *t, const struct step *s)
{
    struct proxy_target all[8] = {0};
    size_t n = strlen(s->set);

    for (size_t i = 0; i < n; i++) {
        all[i] = (struct proxy_target){.ip = ip_of((unsigned char)s->set[i]), .port = 80};
    }
    proxy_turns_set(t, all, n, (uint32_t)s->affinity_s);
}

static char turns_ask(struct proxy_turns *t, const struct step *s)
{
    struct kube_ip client = ip_of((unsigned char)s->client);
    const struct proxy_target *target = proxy_turns_next(t, &client, s->now_s * 1000, s->again);

    return target == NULL ? '-' : (char)target->ip.bytes[15];
}

static void steps_run(const struct step *steps, size_t n)
{
    struct proxy_turns t;

    proxy_turns_init(&t);
    for (size_t i = 0; i < n; i++) {
        print_message("%s\n", steps[i].what);
        if (steps[i].set != NULL) {
            turns_set(&t, &steps[i]);
        } else {
            assert_int_equal(turns_ask(&t, &steps[i]), steps[i].wanted);
        }
    }
    proxy_turns_fini(&t);
}

TEST(test_in_turn)
{
    static const struct step steps[] = {
        {.what = "without endpoints", .client = 'a', .wanted = '-'},
        {.what = "three", .set = "123"},
        {.what = "the first", .client = 'a', .wanted = '1'},
        {.what = "the same client gets the next", .client = 'a', .wanted = '2'},
        {.what = "and so does another one", .client = 'b', .wanted = '3'},
        {.what = "from the beginning", .client = 'a', .wanted = '1'},
        {.what = "one goes", .set = "13"},
        {.what = "it is left out", .client = 'a', .wanted = '3'},
        {.what = "the rest go on", .client = 'a', .wanted = '1'},
        {.what = "one is left", .set = "3"},
        {.what = "always the same", .client = 'a', .wanted = '3'},
        {.what = "also if it did not answer", .client = 'a', .again = true, .wanted = '3'},
        {.what = "none is left", .set = ""},
        {.what = "nobody", .client = 'a', .wanted = '-'},
    };

    steps_run(steps, ARRAY_LEN(steps));
}

TEST(test_affinity)
{
    static const struct step steps[] = {
        {.what = "for ten seconds", .set = "123", .affinity_s = 10},
        {.what = "a client comes", .client = 'a', .now_s = 100, .wanted = '1'},
        {.what = "another one gets the next", .client = 'b', .now_s = 100, .wanted = '2'},
        {.what = "the first one stays", .client = 'a', .now_s = 109, .wanted = '1'},
        {.what = "each visit counts", .client = 'a', .now_s = 118, .wanted = '1'},
        {.what = "who was away for too long gets the next",
         .client = 'b',
         .now_s = 118,
         .wanted = '3'},
        {.what = "no answer: the next", .client = 'a', .again = true, .now_s = 119, .wanted = '1'},
        {.what = "none again", .client = 'a', .again = true, .now_s = 119, .wanted = '2'},
        {.what = "and there it stays", .client = 'a', .now_s = 120, .wanted = '2'},
        {.what = "that one goes", .set = "13", .affinity_s = 10},
        {.what = "it gets another one", .client = 'a', .now_s = 121, .wanted = '1'},
        {.what = "the others stay", .client = 'b', .now_s = 121, .wanted = '3'},
        {.what = "no affinity any more", .set = "13"},
        {.what = "in turn", .client = 'b', .now_s = 122, .wanted = '3'},
        {.what = "in turn again", .client = 'b', .now_s = 122, .wanted = '1'},
    };

    steps_run(steps, ARRAY_LEN(steps));
}
