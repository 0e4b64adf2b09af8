/* Disks that stall. A leader whose disk does not answer hands its office to a member whose disk
 * does, and stands for no election until its own answers again.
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

static void stall_find(struct replica *r)
{
    uint64_t limit = stall_limit_ticks(r);
    uint64_t waited = 0;
    bool was = r->log_stalled;

    if (!list_empty(&r->writing)) {
        waited = r->ticks - list_entry(r->writing.next, struct replica_job, link)->tick;
    }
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

static void stall_hand_over(struct replica *r)
{
    struct core_status now;
    uint64_t target;

    core_status(r->core, &now);
    if (now.role != CORE_LEADER || now.transfer_to != CORE_NONE || r->transfer != NULL ||
        r->ticks < r->hand_over_tick || (!r->store_stalled && now.commit <= now.persisted)) {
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
