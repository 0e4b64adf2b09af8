/* A member with a damaged log has forgotten its term, its vote and what it has acknowledged. If all
 * other members are in one term T now, it has voted for none of them in a later one, and all that
 * it has acknowledged and that can still be committed is in the log of T's leader. One member that
 * does not answer may be the candidate or leader that got its promise, so a majority is not enough.
 *
 * "All" must mean the same to all: each has to name the same members, with no change under way. */
#include <inttypes.h>

#include "node/kvs_node_repair.h"

static bool survey_same_members(const struct ident_cluster *a, const struct ident_cluster *b)
{
    bool same = a->n_members == b->n_members;

    for (size_t i = 0; same && i < a->n_members; i++) {
        same = a->members[i].id == b->members[i].id && a->votes[i] == b->votes[i];
    }
    return same;
}

static int survey_ask(struct repair *r,
                      const struct kvs_member *m,
                      struct net_addr *ret_addr,
                      struct repair_reply *ret_reply)
{
    for (size_t i = 0; i < m->n_peer_urls; i++) {
        int err = repair_parse_url(m->peer_urls[i], ret_addr)
                      ? repair_ask(r, ret_addr, 0, ret_reply)
                      : KVS_E_ADDRESS;

        if (repair_is_over(err) || (err == 0 && ret_reply->member_id == m->id)) {
            return err;
        }
    }
    return repair_note(r, NULL, KVS_E_UNAVAILABLE,
                       "all other members must answer, and %" PRIx64 " does not", m->id);
}

static int survey_member(struct repair *r,
                         const struct kvs_member *m,
                         const struct repair_answer *first,
                         struct repair_survey *survey)
{
    struct repair_reply reply;
    struct net_addr addr;
    int err = survey_ask(r, m, &addr, &reply);

    if (err != 0) {
        return err;
    }
    if (!reply.answer.settled || !survey_same_members(&reply.answer.cluster, &first->cluster)) {
        return repair_note(r, &addr, KVS_E_UNAVAILABLE, "a membership change is in progress");
    }
    if (reply.answer.term != first->term) {
        return repair_note(r, &addr, KVS_E_UNAVAILABLE, "the members are in different terms");
    }
    if (reply.answer.is_leader) {
        *survey = (struct repair_survey){m->id, addr, reply.answer.term, reply.answer.last_index};
    }
    return 0;
}

int repair_survey(struct repair *r, const struct net_addr *first)
{
    struct repair_survey survey = {0};
    struct repair_reply reply;
    const struct ident_cluster *cluster = &reply.answer.cluster;
    int err = repair_ask(r, first, 0, &reply);

    for (size_t i = 0; err == 0 && i < cluster->n_members; i++) {
        if (cluster->members[i].id != r->k->member_id) {
            err = survey_member(r, &cluster->members[i], &reply.answer, &survey);
        }
    }
    if (err != 0) {
        return err;
    }
    if (survey.leader == 0 || survey.last_index == 0) {
        return repair_note(r, NULL, KVS_E_UNAVAILABLE, "the other members have no leader");
    }
    r->survey = survey;
    return 0;
}
