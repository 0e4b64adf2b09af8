/* Disks that stall. A member whose log is slow applies what a majority has synced without it, so it
 * keeps serving, also as the leader. While it is stalled it stands for no election. A leader whose
 * disk seems to hang for good hands its office to a member whose disk answers.
 *
 *   answers --a write has waited as long as an election may take--> stalled
 *      ^                                                               |
 *      '------------------none has waited for half as long-------------'
 *
 * Time is counted in ticks that were acted upon: in a process that was stopped, or on a machine
 * that slept, nothing has waited.
 *
 * The log says itself whether to hand over helps: what is committed and not on this disk is on
 * those of a majority without it. If all disks are slow, there is nobody better. Of the store the
 * owner says that writes wait for it; then there is little to lose by trying. */
#include "replica/replica_int.h"

enum {
    STALL_AGAIN_ELECTIONS = 5, /* nothing is proposed while leadership moves, so not all the time */
    STALL_SLOW_MS = 100,
    STALL_HUNG_ELECTIONS = 12, /* by default, more than two syncs of five seconds in a row */
    STALL_BACKLOG_BYTES = 16 << 20,
};

/* Followers draw their timeouts from one to two times election_ticks. */
static uint64_t stall_limit_ticks(const struct replica *r)
{
    return 2 * (uint64_t)r->config.election_ticks;
}

void replica_stall_submitted(struct replica *r, struct replica_job *job)
{
    job->tick = r->ticks;
    list_push_back(&r->writing, &job->link);
}

static uint64_t stall_waited_ticks(const struct replica *r)
{
    return list_empty(&r->writing)
               ? 0
               : r->ticks - list_entry(r->writing.next, struct replica_job, link)->tick;
}

static void stall_find(struct replica *r)
{
    uint64_t limit = stall_limit_ticks(r);
    uint64_t waited = stall_waited_ticks(r);
    bool was = r->log_stalled;

    /* The first tick may follow the write at once. */
    core_apply_ahead(r->core, waited > 0 && (waited - 1) * r->config.tick_ms >= STALL_SLOW_MS);
    r->log_stalled = waited >= limit || (was && waited > limit / 2);
    if (r->log_stalled && !was) {
        r->stalls++;
        log_warn(r->log,
                 "the disk of the write-ahead log is stalled; check or replace it, or move the log "
                 "to a separate disk with --wal-dir",
                 LOG_DURATION("waited", waited * r->config.tick_ms * 1000000));
    } else if (was && !r->log_stalled) {
        log_info(r->log, "the disk of the write-ahead log has recovered");
    }
}

void replica_store_stalled(struct replica *r, bool stalled)
{
    if (stalled && !r->store_stalled) {
        r->stalls++;
        log_warn(r->log,
                 "writes are waiting for the disk of the store; check it, or use a faster one");
    } else if (!stalled && r->store_stalled) {
        log_info(r->log, "the disk of the store has recovered");
    }
    r->store_stalled = stalled;
}

enum replica_stall replica_stalled(const struct replica *r)
{
    if (r->log_stalled) {
        return REPLICA_STALL_LOG;
    }
    return r->store_stalled ? REPLICA_STALL_STORE : REPLICA_STALL_NONE;
}

/* Entries stay in memory until they are synced, and only a follower has a window that bounds them.
 */
static bool stall_is_too_long(const struct replica *r)
{
    size_t bytes = 0;

    LIST_FOREACH(it, &r->writing)
    {
        const struct replica_job *job = list_entry(it, struct replica_job, link);

        for (size_t i = 0; i < job->n; i++) {
            bytes += job->entries[i].data.len + REPLICA_ENTRY_OVERHEAD;
        }
    }
    return bytes > STALL_BACKLOG_BYTES ||
           stall_waited_ticks(r) >= STALL_HUNG_ELECTIONS * (uint64_t)r->config.election_ticks;
}

static void stall_hand_over(struct replica *r)
{
    struct core_status now;
    uint64_t target;

    core_status(r->core, &now);
    if (now.role != CORE_LEADER || now.transfer_to != CORE_NONE || r->transfer != NULL ||
        r->ticks < r->hand_over_tick ||
        (!r->store_stalled && (now.commit <= now.persisted || !stall_is_too_long(r)))) {
        return;
    }
    target = replica_transfer_choose(r);
    if (target == CORE_NONE) {
        return;
    }
    r->hand_over_tick = r->ticks + STALL_AGAIN_ELECTIONS * (uint64_t)r->config.election_ticks;
    log_warn(r->log, "transferring leadership to a member with a working disk",
             LOG_HEX("peer-id", target));
    (void)replica_core_ok(r, core_transfer(r->core, target));
}

void replica_stall_tick(struct replica *r)
{
    r->ticks++;
    stall_find(r);
    core_abstain(r->core, replica_stalled(r) != REPLICA_STALL_NONE);
    if (replica_stalled(r) != REPLICA_STALL_NONE) {
        stall_hand_over(r);
    } else {
        r->hand_over_tick = 0;
    }
}
