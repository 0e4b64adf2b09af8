/* kvctl migrate: changes that are written to another store, whose client is played here. */
#include <stdio.h>
#include <stdlib.h>

#include "kvctl/replay.h"
#include "test_base.h"

enum { KEYS = 200, KEY_SIZE = 8 };

static struct {
    int range_error;
    unsigned n_txns;
} store;

void *ctl_alloc(size_t size)
{
    return calloc(1, size + 1);
}

void *ctl_realloc(void *old, size_t size)
{
    return realloc(old, size);
}

void ctl_free(void *memory)
{
    free(memory);
}

int lease_copies_need(struct lease_copies *l, kvs_lease_id id, struct kvs_error *ret_error)
{
    (void)l;
    (void)id;
    (void)ret_error;
    return 0;
}

int lease_copies_revoke(struct lease_copies *l,
                        kvs_lease_id id,
                        kvs_revision *ret_revision,
                        struct kvs_error *ret_error)
{
    (void)l;
    (void)id;
    (void)ret_error;
    *ret_revision = 0;
    return KVS_E_LEASE_NOT_FOUND;
}

int kvs_lease_ttl_sync(struct kvs_client *client,
                       const struct kvs_lease_ttl_req *req,
                       const struct kvs_call_options *options,
                       const struct kvs_lease_ttl_resp **ret_resp,
                       struct kvs_error *ret_error)
{
    (void)client;
    (void)req;
    (void)options;
    (void)ret_resp;
    (void)ret_error;
    return KVS_E_LEASE_NOT_FOUND;
}

void kvs_resp_free(const void *resp)
{
    (void)resp;
}

int kvs_range_sync(struct kvs_client *client,
                   const struct kvs_range_req *req,
                   const struct kvs_call_options *options,
                   const struct kvs_range_resp **ret_resp,
                   struct kvs_error *ret_error)
{
    static const struct kvs_range_resp nothing;

    (void)client;
    (void)req;
    (void)options;
    *ret_resp = &nothing;
    if (store.range_error != 0 && ret_error != NULL) {
        *ret_error = (struct kvs_error){.code = store.range_error, .msg = "gone"};
    }
    return store.range_error;
}

int kvs_txn(struct kvs_client *client,
            const struct kvs_txn_req *req,
            const struct kvs_call_options *options,
            kvs_txn_cb cb,
            void *ctx)
{
    const struct kvs_error error = {.code = 0};
    const struct kvs_txn_resp resp = {.succeeded = true, .header.revision = 2};

    (void)client;
    (void)req;
    (void)options;
    store.n_txns++;
    cb(ctx, &error, &resp);
    return 0;
}

/* Deletes many keys, and then writes one. */
static void large_revision(struct kvs_event events[KEYS + 1], char keys[KEYS + 1][KEY_SIZE])
{
    for (int i = 0; i <= KEYS; i++) {
        int len = snprintf(keys[i], KEY_SIZE, "k%05d", i);

        events[i] = (struct kvs_event){
            .type = i < KEYS ? KVS_EVENT_DELETE : KVS_EVENT_PUT,
            .kv = {.key = {keys[i], (size_t)len}, .mod_revision = 2, .version = 1}};
    }
}

/* Which keys stay between those that go, the target has to say. */
TEST(deletions_are_not_left_out)
{
    struct kvs_event first = {.type = KVS_EVENT_DELETE, .kv = {.key = {"a", 1}, .mod_revision = 1}};
    struct kvs_event events[KEYS + 1];
    char keys[KEYS + 1][KEY_SIZE];
    struct kvs_error error;
    struct replay r;

    replay_init(&r, NULL, NULL);
    replay_begin(&r, "target", 1);
    assert_true(replay_revision(&r, &first, 1));
    large_revision(events, keys);
    store.range_error = KVS_E_UNAVAILABLE;
    assert_false(replay_revision(&r, events, KEYS + 1));
    assert_int_equal(replay_wait(&r, &error), KVS_E_UNAVAILABLE);
    store.range_error = 0; /* it answers, but has none of the keys */
    replay_begin(&r, "target", 1);
    assert_false(replay_revision(&r, events, KEYS + 1));
    assert_int_equal(replay_wait(&r, &error), KVS_E_AGAIN);
    assert_int_equal(store.n_txns, 0);
    replay_fini(&r);
}
