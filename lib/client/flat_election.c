/* Who leads an election, in the flat API. Candidates are holders of a lock (flat_hold.c). */
#include "base/alloc.h"
#include "base/view.h"
#include "client/flat_int.h"
#include "client/lock_int.h"

struct observation {
    struct kvs_call call;
    struct kvs_election_observer *observer; /* NULL: it has ended */
};

struct kvs_call *kvs_db_leader(struct kvs_db *db, const void *name, size_t name_len)
{
    struct kvs_lock *place = lock_new(NULL, view_make(name, name_len), 0);
    struct kvs_range_req req;
    struct kvs_call *call;

    if (place == NULL) {
        return NULL;
    }
    req = lock_owner_req(place->prefix, place->prefix_end);
    call = flat_unary(db, CLIENT_RANGE, &req);
    kvs_lock_forget(place);
    return call;
}

static void observation_attend(struct kvs_call *call)
{
    struct observation *o = container_of(call, struct observation, call);

    if (atomic_load(&call->n_batches) >= FLAT_UNREAD_MAX) {
        flat_end(call, KVS_E_TOO_LONG, "the program does not read the changes of the leader");
    }
    if (atomic_load(&call->canceled)) {
        flat_end(call, KVS_DONE, NULL);
    }
    if (call->ended && o->observer != NULL) {
        kvs_election_observer_stop(o->observer);
    }
}

static void
observation_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *leader)
{
    struct observation *o = ctx;

    if (leader == NULL) {
        o->observer = NULL;
        flat_end(&o->call, error->code, error->msg);
        flat_unref(&o->call);
        return;
    }
    flat_push(&o->call,
              &(struct flat_batch){
                  .resp = leader, .kvs = leader->kvs, .n_rows = 1, .header = leader->header});
    observation_attend(&o->call);
}

struct kvs_call *kvs_db_observe(struct kvs_db *db, const void *name, size_t name_len)
{
    struct kvs_call *call = flat_call_new(db, sizeof(struct observation));

    if (flat_begin(call)) {
        struct observation *o = container_of(call, struct observation, call);

        call->attend = observation_attend;
        flat_begun(call, kvs_election_observe(db->client, view_make(name, name_len), observation_cb,
                                              o, &o->observer));
    }
    return call;
}
