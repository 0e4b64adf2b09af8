/* Members ask each other for the time. They warn of a clock that is off, and logins go by the
 * median of the connected members' clocks, which is the same for all of them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/view.h"
#include "node/node_int.h"
#include "node/node_level.h"

enum {
    CLOCK_DRIFT_MS = 1000, /* as in etcd */
    CLOCK_ASK_MS = 10000,
    CLOCK_RETRY_MS = 1000, /* also the longest round trip that is of use */
    CLOCK_WARN_MS = 60000,
    CLOCK_ASK_BYTES = 9,     /* type, the asker's monotonic time */
    CLOCK_ANSWER_BYTES = 17, /* the same, then the wall time */
};

static int64_t clock_own_wall_ms(const struct node *n)
{
    return (int64_t)(n->env.clock->wall_ns(n->env.clock->ctx) / 1000000);
}

/* Wall time less monotonic time: it only changes when a clock is set. */
static int64_t clock_own_epoch_ms(const struct node *n)
{
    return clock_own_wall_ms(n) - (int64_t)node_now_ms(n);
}

uint64_t node_cluster_time_ms(const struct node *n)
{
    return (uint64_t)(clock_own_wall_ms(n) + n->clock_shift_ms);
}

static int clock_order(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* Of two middle ones the later counts, so that in doubt a login ends early. */
static void clock_take_median(struct node *n)
{
    int64_t own_ms = clock_own_epoch_ms(n);
    int64_t shifts_ms[APPLY_MEMBERS_MAX + 1] = {0};
    size_t count = 1;

    for (size_t i = 0; i < APPLY_MEMBERS_MAX; i++) {
        if (n->clocks[i].known) {
            shifts_ms[count++] = n->clocks[i].epoch_ms - own_ms;
        }
    }
    qsort(shifts_ms, count, sizeof shifts_ms[0], clock_order);
    n->clock_shift_ms = llabs(shifts_ms[count / 2]) > CLOCK_DRIFT_MS ? shifts_ms[count / 2] : 0;
}

/* `id` 0: a free place. NULL: there is none. */
static struct node_clock *clock_find(struct node *n, uint64_t id)
{
    for (size_t i = 0; i < APPLY_MEMBERS_MAX; i++) {
        if (n->clocks[i].id == id) {
            return &n->clocks[i];
        }
    }
    return NULL;
}

void node_clock_follow(struct node *n, uint64_t id)
{
    struct node_clock *c = clock_find(n, id);

    c = c != NULL ? c : clock_find(n, 0);
    if (c != NULL) {
        *c = (struct node_clock){.id = id};
    }
}

void node_clock_tick(struct node *n, uint64_t now_ms)
{
    uint8_t bytes[CLOCK_ASK_BYTES] = {NODE_MSG_ASK_TIME};

    store_le64(bytes + 1, now_ms);
    for (struct node_clock *c = n->clocks; c < n->clocks + APPLY_MEMBERS_MAX; c++) {
        if (c->id != 0 && !node_level_hears(n, c->id, FEATURE_LEVEL_DIGESTS)) {
            *c = (struct node_clock){0};
        } else if (c->id != 0 && now_ms >= c->ask_ms) {
            c->ask_ms = now_ms + CLOCK_RETRY_MS;
            node_send(n, c->id, view_make(bytes, sizeof bytes));
        }
    }
    clock_take_median(n);
}

static void clock_take_answer(struct node *n, uint64_t from, uint64_t asked_ms, uint64_t wall_ms)
{
    struct node_clock *c = clock_find(n, from);
    uint64_t now_ms = node_now_ms(n);
    uint64_t trip_ms = now_ms - asked_ms;
    int64_t drift_ms;
    char drift[32];

    if (c == NULL || trip_ms > CLOCK_RETRY_MS || wall_ms > UINT64_MAX / 1000000) {
        return;
    }
    c->known = true;
    c->epoch_ms = (int64_t)(wall_ms + trip_ms / 2) - (int64_t)now_ms;
    c->ask_ms = now_ms + CLOCK_ASK_MS;
    clock_take_median(n);
    drift_ms = c->epoch_ms - clock_own_epoch_ms(n);
    if (llabs(drift_ms) > CLOCK_DRIFT_MS + (int64_t)trip_ms / 2 && now_ms >= c->warn_ms) {
        c->warn_ms = now_ms + CLOCK_WARN_MS;
        (void)snprintf(drift, sizeof drift, "%.3fs", (double)drift_ms / 1000);
        log_warn(n->env.log, "prober found high clock drift", LOG_HEX("remote-peer-id", from),
                 LOG_STR("clock-drift", drift));
    }
}

bool node_clock_message(struct node *n, uint64_t from, struct kvs_view data)
{
    uint8_t answer[CLOCK_ANSWER_BYTES] = {NODE_MSG_TIME};
    const uint8_t *at = data.data;

    if (data.len == CLOCK_ASK_BYTES && at[0] == NODE_MSG_ASK_TIME) {
        store_le64(answer + 1, load_le64(at + 1));
        store_le64(answer + 9, (uint64_t)clock_own_wall_ms(n));
        node_send(n, from, view_make(answer, sizeof answer));
        return true;
    }
    if (data.len == CLOCK_ANSWER_BYTES && at[0] == NODE_MSG_TIME) {
        clock_take_answer(n, from, load_le64(at + 1), load_le64(at + 9));
        return true;
    }
    return false;
}
