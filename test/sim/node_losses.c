/* Disks that are lost, and older copies of disks that are put back. A member that has forgotten
 * what it had acknowledged may not count; it says so and ends, and the operator removes it. Only
 * founders of clusters whose members stay the same: there it is clear which majority keeps its
 * disks. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/assert.h"
#include "node_world.h"

/* --- a copy for later --- */

static void losses_copy_file(const char *from, const char *to)
{
    static char buffer[1 << 16];
    int in = open(from, O_RDONLY | O_CLOEXEC);
    int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ssize_t n;

    kvs_assert(in >= 0 && out >= 0);
    while ((n = read(in, buffer, sizeof buffer)) > 0) {
        kvs_assert(write(out, buffer, (size_t)n) == n);
    }
    kvs_assert(n == 0 && close(in) == 0 && close(out) == 0);
}

static void losses_copy_store(const struct sim_node *n, bool back)
{
    char store[SIM_PATH_MAX + 32];
    char copy[SIM_PATH_MAX + 32];

    (void)snprintf(store, sizeof store, "%s/data.mdb", n->dir);
    (void)snprintf(copy, sizeof copy, "%s.copy", n->dir);
    losses_copy_file(back ? copy : store, back ? store : copy);
}

/* `n` ends in order, so that its files are complete. */
static void losses_keep_copy(struct sim_node *n)
{
    if (n->up) {
        sim_end(n, SIM_END_CLEAN);
        losses_copy_store(n, false);
        n->copy = sim_disk_clone(n->disk, n->sim->seed + n->at);
    }
}

/* --- when it may do no harm --- */

/* All follow one leader in its term, and a majority without `n` has all of its log on disk:
 * whatever `n` has acknowledged is safe without it, and no other candidate of that term is left.
 * Without this nobody who is up may know what `n` has forgotten. */
static bool losses_may_roll_back(struct sim *s, const struct sim_node *n)
{
    const struct sim_node *leader = sim_leader(s);
    struct replica_status lead;
    unsigned have = 0;

    if (leader == NULL || leader == n || n->copy == NULL) {
        return false;
    }
    replica_status(node_replica(leader->node), &lead);
    for (unsigned i = 0; i < s->n_founders; i++) {
        const struct sim_node *other = &s->nodes[i];
        struct replica_status status;

        if (!sim_is_running(other)) {
            return false;
        }
        replica_status(node_replica(other->node), &status);
        if (status.core.leader != leader->id || status.core.term != lead.core.term) {
            return false;
        }
        have += other != n && !other->lossy && status.core.persisted >= lead.core.last_index;
    }
    return have > s->n_founders / 2;
}

static void losses_roll_back(struct sim_node *n)
{
    sim_end(n, SIM_END_KILL);
    sim_trace(n->sim, "node %u has an older disk", n->at);
    sim_disk_free(n->disk);
    n->disk = sim_disk_clone(n->copy, n->sim->seed + n->life);
    losses_copy_store(n, true);
    n->seen_stored = n->led_term = 0;
    n->lossy = true;
}

/* --- chance --- */

static unsigned losses_so_far(const struct sim *s)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->n_founders; i++) {
        n += s->nodes[i].lossy;
    }
    return n;
}

/* Half of the time the leader goes down with it: the one who knows what was acknowledged. */
static void losses_wipe(struct sim *s, struct sim_node *n)
{
    struct sim_node *leader = sim_leader(s);

    if (n->up) {
        sim_end(n, SIM_END_POWER);
    }
    sim_lose_disk(n);
    if (leader != NULL && leader != n && rng_percent(&s->rng, 50)) {
        sim_end(leader, SIM_END_POWER);
    }
}

void losses_step(struct sim *s)
{
    struct sim_node *n = &s->nodes[rng_below(&s->rng, s->n_founders)];

    if (n->lost || n->stopped) {
        return;
    }
    if (n->copy == NULL && rng_percent(&s->rng, 60)) {
        losses_keep_copy(n);
    } else if (!n->lossy && losses_so_far(s) >= (s->n_founders - 1) / 2) {
        return;
    } else if (losses_may_roll_back(s, n)) {
        losses_roll_back(n);
    } else if (rng_percent(&s->rng, 40)) {
        losses_wipe(s, n);
    }
}
