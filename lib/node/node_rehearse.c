/* Entries that walk many keys are rehearsed on a worker (apply/rehearsal.h).
 *
 *   only the answer is costly:  apply now -> rehearse -> answer
 *   the change is costly:       hold the log -> rehearse -> apply -> answer
 *
 * While the log is held, heartbeats, serializable reads and watches go on. Writes and linearizable
 * reads wait, since they come after the entry. */
#include "apply/rehearsal.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "node/node_int.h"

struct node_rehearsal {
    struct node_scan scan;
    struct apply_rehearsal *work;
    uint64_t index;
    uint64_t write_id; /* of the write that waits only for its answer */
};

void node_rehearsal_free(struct node_rehearsal *r)
{
    if (r != NULL) {
        apply_rehearsal_free(r->work);
        kvs_free(r);
    }
}

static int rehearsal_run(struct node_scan *scan, struct mvcc_read *read)
{
    return apply_rehearsal_run(container_of(scan, struct node_rehearsal, scan)->work, read);
}

static int rehearsal_answer(const struct node_rehearsal *r, struct node_write *w)
{
    return r->scan.status != 0 ? r->scan.status
                               : apply_rehearsal_answer(r->work, w->arena, &w->result);
}

static void rehearsal_answered_cb(struct node_scan *scan)
{
    struct node_rehearsal *r = container_of(scan, struct node_rehearsal, scan);
    struct node *n = scan->node;
    struct node_write *w = map_get(&n->writes_by_id, r->write_id);

    mvcc_read_end(&scan->read);
    if (w != NULL) {
        node_write_finish(n, w, rehearsal_answer(r, w));
    }
    node_rehearsal_free(r);
}

static void rehearsal_prepared_cb(struct node_scan *scan)
{
    struct node *n = scan->node;

    mvcc_read_end(&scan->read);
    if (!n->closing) {
        replica_hold(n->replica, false);
    }
}

static struct node_rehearsal *
rehearsal_new(struct node *n, const struct apply_input *input, struct kvs_view entry)
{
    struct node_rehearsal *r = kvs_calloc(1, sizeof *r);

    if (r == NULL || apply_rehearsal_new(n->apply, entry, input->reply, &r->work) != 0) {
        kvs_free(r);
        return NULL;
    }
    r->index = input->index;
    r->scan.run = rehearsal_run;
    mvcc_read_begin(n->mvcc, &r->scan.read);
    return r;
}

static void rehearsal_drop(struct node_rehearsal *r)
{
    mvcc_read_end(&r->scan.read);
    node_rehearsal_free(r);
}

/* Without memory for a rehearsal, the entry is applied here at its full cost. */
static int rehearsal_begin(struct node *n,
                           struct apply_input *input,
                           struct kvs_view entry,
                           struct node_applying *out)
{
    struct node_rehearsal *r = rehearsal_new(n, input, entry);

    if (r != NULL && out->result.change_is_costly) {
        r->scan.cb = rehearsal_prepared_cb;
        if (node_scan_urgently(n, &r->scan) == 0) {
            n->rehearsal = r;
            replica_hold(n->replica, true);
            return KVS_E_AGAIN;
        }
        rehearsal_drop(r);
    } else if (r != NULL) {
        input->answers_later = true;
        out->rehearsal = r;
    }
    input->probes = false;
    return apply_entry(n->apply, input, entry, &out->result);
}

int node_apply_entry(struct node *n,
                     struct apply_input *input,
                     struct kvs_view entry,
                     struct node_applying *ret)
{
    struct node_rehearsal *r = n->rehearsal;
    int err;

    n->rehearsal = NULL;
    ret->rehearsal = NULL;
    input->probes = r == NULL || r->index != input->index; /* a snapshot may have overtaken it */
    if (!input->probes && r->scan.status == 0) {
        input->rehearsed = r->work;
        input->answers_later = true;
        ret->rehearsal = r;
    } else if (r != NULL) {
        node_rehearsal_free(r);
    }
    err = apply_entry(n->apply, input, entry, &ret->result);
    return err == KVS_E_AGAIN ? rehearsal_begin(n, input, entry, ret) : err;
}

void node_rehearsal_end(struct node *n, struct node_applying *applied, struct node_write *w)
{
    struct node_rehearsal *r = applied->rehearsal;
    bool has_run = r->scan.cb != NULL;

    if (w != NULL) {
        w->result = applied->result;
    }
    if (has_run) {
        if (w != NULL) {
            node_write_finish(n, w, rehearsal_answer(r, w));
        }
        node_rehearsal_free(r);
    } else if (w == NULL || w->result.status != 0) {
        rehearsal_drop(r);
        if (w != NULL) {
            node_write_finish(n, w, 0);
        }
    } else {
        r->write_id = w->id;
        r->scan.cb = rehearsal_answered_cb;
        list_remove(&w->link);
        list_push_back(&n->answering, &w->link);
        if (node_scan_later(n, &r->scan) != 0) {
            rehearsal_drop(r);
            node_write_finish(n, w, KVS_E_NOMEM);
        }
    }
}
