/* Damage to the store's file of a node that is down, and its repair: the check at the start finds
 * it, and the node takes a copy of another node's store. It keeps its log, term and vote, so it
 * goes on from a state that may be older or newer than its own was, or than its whole log. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "node_mutants.h"
#include "node_world.h"
#include "replica/wal.h"

enum {
    DAMAGE_PAGE_BYTES = 4096,
    DAMAGE_STEP_US = 100000,
    DAMAGE_PLACES_MAX = 8, /* most pages of these small files are free */
    DAMAGE_DONORS_MIN = 2, /* a change of members that was proposed earlier may remove one */
};

static int damage_open(const struct sim_node *n, int flags)
{
    char path[sizeof n->dir + 16];
    int fd;

    (void)snprintf(path, sizeof path, "%s/data.mdb", n->dir);
    fd = open(path, flags | O_CLOEXEC, 0600);
    kvs_assert(fd >= 0);
    return fd;
}

/* The index of the entry before the first of a node that is down. Recovery writes: use a copy. */
static uint64_t damage_log_base(const struct sim_node *n)
{
    struct sim_disk *disk = sim_disk_clone(n->disk, 0);
    const struct wal_options options = {.dir = "wal", .disk = sim_disk_vtable(disk)};
    struct wal_recovered found;
    struct wal *wal;

    kvs_assert(wal_open(&options, &found, &wal, NULL) == 0);
    wal_abandon(wal);
    sim_disk_free(disk);
    return found.base_index;
}

/* --- damage --- */

static void damage_place(struct rng *rng, int fd, uint64_t pages)
{
    uint8_t page[DAMAGE_PAGE_BYTES] = {0};
    uint8_t other[DAMAGE_PAGE_BYTES];
    off_t at = (off_t)(rng_below(rng, pages) * sizeof page);
    uint64_t kind = rng_below(rng, 4);

    if (kind == 0) { /* swapped */
        off_t other_at = (off_t)(rng_below(rng, pages) * sizeof page);

        kvs_assert(pread(fd, page, sizeof page, other_at) == (ssize_t)sizeof page);
        kvs_assert(pread(fd, other, sizeof other, at) == (ssize_t)sizeof other);
        kvs_assert(pwrite(fd, other, sizeof other, other_at) == (ssize_t)sizeof other);
    } else if (kind > 1) { /* a bit, often in the page's header; otherwise the page is zeroed */
        uint64_t bit = rng_below(rng, 8 * (kind == 2 ? 32 : sizeof page));

        kvs_assert(pread(fd, page, sizeof page, at) == (ssize_t)sizeof page);
        page[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    kvs_assert(pwrite(fd, page, sizeof page, at) == (ssize_t)sizeof page);
}

static void damage_file(struct sim_node *n)
{
    struct rng *rng = &n->sim->rng;
    uint64_t places = rng_between(rng, 1, DAMAGE_PLACES_MAX);
    int fd = damage_open(n, O_RDWR);
    struct stat st;

    sim_trace(n->sim, "node %u: its store is damaged in %" PRIu64 " places", n->at, places);
    kvs_assert(fstat(fd, &st) == 0);
    for (uint64_t i = 0; i < places; i++) {
        damage_place(rng, fd, (uint64_t)st.st_size / DAMAGE_PAGE_BYTES);
    }
    kvs_assert(close(fd) == 0);
    n->damage = SIM_DAMAGE_HIDDEN;
    n->sim->damages++;
}

/* The cluster may need the node's vote, so the state for its repair has to exist already. */
static bool damage_is_repairable(struct sim *s, const struct sim_node *n)
{
    const struct sim_node *leader = sim_leader(s);
    const struct core_conf *conf;
    unsigned donors = 0;
    uint64_t base;

    if (leader == NULL || n->seen_stored == 0) {
        return false;
    }
    conf = replica_conf(node_replica(leader->node));
    base = damage_log_base(n);
    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        const struct sim_node *other = &s->nodes[i];

        donors += other != n && other->member && core_set_has(&conf->voters, other->id) &&
                  other->seen_stored > 0 && other->seen_stored >= base;
    }
    return donors >= DAMAGE_DONORS_MIN && core_conf_is_member(conf, n->id);
}

bool damage_is_pending(const struct sim *s)
{
    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        if (s->nodes[i].damage != SIM_DAMAGE_NONE) {
            return true;
        }
    }
    return false;
}

static void damage_try(struct sim *s, struct sim_node *n)
{
    if (!n->member || n->stopped) {
        return;
    }
    if (n->up && rng_percent(&s->rng, 30)) {
        sim_end(n, (enum sim_end)rng_below(&s->rng, SIM_END_CLEAN + 1));
    }
    if (!n->up && damage_is_repairable(s, n)) {
        damage_file(n);
    }
}

/* --- repair --- */

static bool damage_may_donate(const struct sim_node *from, const struct sim_node *to)
{
    const struct sim *s = from->sim;

    return sim_is_running(from) && !s->cut[from->at][to->at] && !s->cut[to->at][from->at] &&
           !apply_member_was_removed(node_apply(from->node), to->id) && from->seen_stored > 0 &&
           mvcc_stored_index(node_mvcc(from->node)) >= damage_log_base(to);
}

static void damage_repair(struct sim_node *n, struct sim_node *from)
{
    struct backend *backend = mvcc_backend_ref(node_mvcc(from->node));
    struct mvcc_snapshot copy;
    off_t start = 0;
    int err = mvcc_snapshot_take(backend, from->dir, &copy);
    int fd;

    backend_unref(backend);
    if (err != 0) {
        sim_fail(n->sim, "node %u cannot copy its store: %s", from->at, kvs_strerror(err));
    }
    sim_trace(n->sim, "node %u is repaired by node %u: stored %" PRIu64 ", was %" PRIu64, n->at,
              from->at, copy.index, n->seen_stored);
    fd = damage_open(n, O_WRONLY | O_TRUNC);
    kvs_assert(sendfile(fd, copy.fd, &start, copy.size_bytes) == (ssize_t)copy.size_bytes);
    kvs_assert(close(fd) == 0 && close(copy.fd) == 0);
    if (node_mutant_repair_drops_log()) {
        sim_disk_free(n->disk);
        n->disk = sim_disk_new(n->sim->seed);
    }
    n->seen_stored = copy.index;
    n->damage = SIM_DAMAGE_NONE;
    n->sim->repairs++;
    sim_restart(n);
}

/* --- in time --- */

static void damage_step(struct sim *s, struct sim_event *e)
{
    struct world *w = e->arg;
    unsigned first = (unsigned)rng_below(&s->rng, SIM_NODES_MAX);

    for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
        struct sim_node *n = &s->nodes[i];

        for (unsigned k = 0; k < SIM_NODES_MAX && n->damage == SIM_DAMAGE_FOUND; k++) {
            struct sim_node *from = &s->nodes[(first + k) % SIM_NODES_MAX];

            if (damage_may_donate(from, n)) {
                damage_repair(n, from);
            }
        }
    }
    if (w->nemesis.on && !w->nemesis.changing && !damage_is_pending(s)) {
        damage_try(s, &s->nodes[first]);
    }
    sim_at(s, DAMAGE_STEP_US, damage_step, NULL, w, 0);
}

void damage_start(struct world *w)
{
    sim_at(&w->sim, 1500000, damage_step, NULL, w, 0);
}
