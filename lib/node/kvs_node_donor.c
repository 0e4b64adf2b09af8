/* The member that is asked for a copy of its store. All that it has applied is committed, so it
 * needs no leader. It makes one copy at a time: each takes as much disk space as the store. */
#include <unistd.h>

#include "base/alloc.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"
#include "node/repair_format.h"

struct donation {
    struct node_copy copy;
    struct kvs_node *k;
    struct peer_question *question;
    struct buf answer; /* as of the question: the node may be closing when the copy is there */
};

/* Leaves `to` failed if there is no memory. */
static void donor_describe(struct kvs_node *k, int status, struct buf *to)
{
    struct replica_status *r = kvs_malloc(sizeof *r);
    const struct core_conf *conf = replica_conf(node_replica(k->node));
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);
    struct repair_answer answer = {.status = status};

    if (r == NULL) {
        to->failed = true;
        return;
    }
    replica_status(node_replica(k->node), r);
    answer.is_leader = r->core.role == CORE_LEADER;
    answer.settled = r->core.conf_index <= mvcc_applied_index(node_mvcc(k->node)) &&
                     !core_conf_is_joint(conf) && n_members <= IDENT_MEMBERS_MAX;
    answer.term = r->core.term;
    answer.last_index = r->core.last_index;
    repair_answer_encode(to, &answer);
    ident_info_encode(to, members, n_members, conf);
    kvs_free(r);
}

static struct kvs_view donor_view(const struct buf *answer)
{
    return answer->failed ? (struct kvs_view){0} : buf_view(answer);
}

static void donor_answer(struct kvs_node *k, struct peer_question *question, int status)
{
    BUF(answer);

    donor_describe(k, status, &answer);
    peer_question_answer(question, donor_view(&answer));
}

static void donor_release(void *ctx, int fd)
{
    struct kvs_node *k = ctx;

    (void)close(fd);
    k->donating = false;
}

static void donor_copied_cb(struct node_copy *copy)
{
    struct donation *d = container_of(copy, struct donation, copy);
    struct kvs_node *k = d->k;

    if (copy->status == 0) {
        const struct peer_file file = {copy->snapshot.fd, copy->snapshot.size_bytes, donor_release,
                                       k};

        peer_question_send(d->question, donor_view(&d->answer), &file);
    } else {
        log_warn(k->log, "cannot copy the store for a member's repair",
                 LOG_STR("error", kvs_strerror(copy->status)));
        if (node_serve_check(copy->node, true) == 0) {
            donor_answer(k, d->question, copy->status); /* the reason makes it back off */
        } else {
            peer_question_answer(d->question, (struct kvs_view){0});
        }
        k->donating = false;
    }
    buf_fini(&d->answer);
    kvs_free(d);
}

static bool donor_is_accused(struct kvs_node *k)
{
    size_t n_alarms;
    const struct kvs_alarm *alarms = apply_alarms(node_apply(k->node), &n_alarms);

    for (size_t i = 0; i < n_alarms; i++) {
        if (alarms[i].type == KVS_ALARM_CORRUPT && alarms[i].member_id == k->member_id) {
            return true;
        }
    }
    return false;
}

static int donor_begin(struct kvs_node *k, struct peer_question *question, uint64_t index_min)
{
    struct donation *d;
    int err;

    if (donor_is_accused(k)) {
        return KVS_E_CORRUPT;
    }
    if (index_min > mvcc_applied_index(node_mvcc(k->node))) {
        return KVS_E_AGAIN;
    }
    if (k->donating || node_stalled(k->node) != NULL) {
        return KVS_E_BUSY;
    }
    err = node_copy_check_room(k->node, 0);
    if (err != 0) {
        return err;
    }
    d = kvs_malloc(sizeof *d);
    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    *d = (struct donation){.copy.cb = donor_copied_cb, .k = k, .question = question};
    err = node_copy_store(k->node, 0, &d->copy);
    if (err != 0) {
        kvs_free(d);
        return err;
    }
    buf_init(&d->answer);
    donor_describe(k, 0, &d->answer);
    k->donating = true;
    return 0;
}

void kvs_node_donate(void *ctx, struct peer_question *question, uint64_t from, uint64_t index_min)
{
    struct kvs_node *k = ctx;
    int err;

    /* The copy holds every secret, so guests and members that are leaving get nothing. */
    if (k->node == NULL || node_serve_check(k->node, true) != 0 ||
        apply_member_find(node_apply(k->node), from) == NULL) {
        peer_question_answer(question, (struct kvs_view){0});
        return;
    }
    err = index_min > 0 ? donor_begin(k, question, index_min) : 0;
    if (err != 0 || index_min == 0) {
        donor_answer(k, question, err);
    } else {
        log_info(k->log, "copying the store for a member's repair", LOG_HEX("peer-id", from));
    }
}
