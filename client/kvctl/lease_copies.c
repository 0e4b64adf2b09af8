#include "lease_copies.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* A lease that ended between a change and our question: its keys are deleted a few revisions on. */
enum { TTL_OF_ENDED_S = 60 };

struct lease_copy {
    kvs_lease_id id;
    atomic_bool gone; /* the target has ended it */
};

static void
kept_cb(void *ctx, const struct kvs_error *error, const struct kvs_lease_keepalive_resp *resp)
{
    struct lease_copy *copy = ctx;

    (void)resp;
    if (error->code != 0) {
        atomic_store(&copy->gone, true);
    }
}

/* Where the id is, or belongs. */
static size_t copies_find(const struct lease_copies *l, kvs_lease_id id)
{
    size_t low = 0;
    size_t high = l->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (l->copies[middle]->id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool copies_has(const struct lease_copies *l, kvs_lease_id id)
{
    size_t at = copies_find(l, id);

    return at < l->n && l->copies[at]->id == id && !atomic_load(&l->copies[at]->gone);
}

static void copies_add(struct lease_copies *l, kvs_lease_id id)
{
    size_t at = copies_find(l, id);
    struct kvs_lease_keeper *keeper;

    if (at == l->n || l->copies[at]->id != id) {
        l->copies = ctl_realloc(l->copies, (l->n + 1) * sizeof(struct lease_copy *));
        memmove(&l->copies[at + 1], &l->copies[at], (l->n - at) * sizeof(struct lease_copy *));
        l->copies[at] = ctl_alloc(sizeof(struct lease_copy));
        l->copies[at]->id = id;
        l->n++;
    }
    atomic_store(&l->copies[at]->gone, false);
    if (kvs_lease_keep(l->to, id, kept_cb, l->copies[at], &keeper) != 0) {
        atomic_store(&l->copies[at]->gone, true);
    }
}

int lease_copies_init(struct lease_copies *l,
                      struct kvs_client *from,
                      struct kvs_client *to,
                      struct kvs_error *ret_error)
{
    const struct kvs_lease_list_req req = {0};
    const struct kvs_lease_list_resp *resp;
    int err = kvs_lease_list_sync(to, &req, NULL, &resp, ret_error);

    *l = (struct lease_copies){.from = from, .to = to};
    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < resp->n_leases; i++) {
        copies_add(l, resp->leases[i]);
    }
    kvs_resp_free(resp);
    return 0;
}

void lease_copies_fini(struct lease_copies *l)
{
    for (size_t i = 0; i < l->n; i++) {
        ctl_free(l->copies[i]);
    }
    ctl_free(l->copies);
}

int lease_copies_need(struct lease_copies *l, kvs_lease_id id, struct kvs_error *ret_error)
{
    const struct kvs_lease_ttl_req ask = {.id = id};
    const struct kvs_lease_ttl_resp *ttl;
    struct kvs_lease_grant_req grant = {.id = id, .ttl_s = TTL_OF_ENDED_S};
    const struct kvs_lease_grant_resp *granted;
    int err;

    if (copies_has(l, id)) {
        return 0;
    }
    err = kvs_lease_ttl_sync(l->from, &ask, NULL, &ttl, ret_error);
    if (err != 0) {
        return err;
    }
    grant.ttl_s = ttl->granted_ttl_s > 0 ? ttl->granted_ttl_s : grant.ttl_s;
    kvs_resp_free(ttl);
    err = kvs_lease_grant_sync(l->to, &grant, NULL, &granted, ret_error);
    if (err == 0) {
        kvs_resp_free(granted);
    }
    if (err == 0 || err == KVS_E_LEASE_EXISTS) {
        copies_add(l, id);
        return 0;
    }
    return err;
}

int lease_copies_revoke(struct lease_copies *l,
                        kvs_lease_id id,
                        kvs_revision *ret_revision,
                        struct kvs_error *ret_error)
{
    const struct kvs_lease_revoke_req revoke = {.id = id};
    const struct kvs_lease_ttl_req ask = {.id = id};
    const struct kvs_lease_revoke_resp *revoked;
    const struct kvs_lease_ttl_resp *ttl;
    int err = kvs_lease_revoke_sync(l->to, &revoke, NULL, &revoked, ret_error);

    if (copies_has(l, id)) { /* after an error it may be gone as well */
        atomic_store(&l->copies[copies_find(l, id)]->gone, true);
    }
    if (err != 0) {
        return err;
    }
    *ret_revision = revoked->header.revision;
    kvs_resp_free(revoked);
    /* What fails here, the next lease_copies_sync makes up for. */
    if (kvs_lease_ttl_sync(l->from, &ask, NULL, &ttl, NULL) == 0) {
        if (ttl->granted_ttl_s > 0) {
            (void)lease_copies_need(l, id, NULL);
        }
        kvs_resp_free(ttl);
    }
    return 0;
}

static int id_compare(const void *a, const void *b)
{
    kvs_lease_id x = *(const kvs_lease_id *)a;
    kvs_lease_id y = *(const kvs_lease_id *)b;

    return (x > y) - (x < y);
}

static void copies_end(struct lease_copies *l, struct lease_copy *copy)
{
    const struct kvs_lease_ttl_req ask = {.id = copy->id, .keys = true};
    const struct kvs_lease_revoke_req revoke = {.id = copy->id};
    const struct kvs_lease_revoke_resp *revoked;
    const struct kvs_lease_ttl_resp *ttl;
    bool empty;

    if (kvs_lease_ttl_sync(l->to, &ask, NULL, &ttl, NULL) != 0) {
        return; /* the next time, then */
    }
    empty = ttl->n_keys == 0;
    kvs_resp_free(ttl);
    if (empty && kvs_lease_revoke_sync(l->to, &revoke, NULL, &revoked, NULL) == 0) {
        kvs_resp_free(revoked);
        atomic_store(&copy->gone, true);
    }
}

int lease_copies_sync(struct lease_copies *l, struct kvs_error *ret_error)
{
    const struct kvs_lease_list_req req = {0};
    const struct kvs_lease_list_resp *list;
    int err = kvs_lease_list_sync(l->from, &req, NULL, &list, ret_error);
    size_t n = err == 0 ? list->n_leases : 0;
    kvs_lease_id *ids = ctl_alloc(n * sizeof *ids);

    if (err == 0) {
        for (size_t i = 0; i < n; i++) {
            ids[i] = list->leases[i];
        }
        qsort(ids, n, sizeof *ids, id_compare);
        kvs_resp_free(list);
    }
    for (size_t i = 0; i < l->n && err == 0; i++) {
        if (!atomic_load(&l->copies[i]->gone) &&
            bsearch(&l->copies[i]->id, ids, n, sizeof *ids, id_compare) == NULL) {
            copies_end(l, l->copies[i]);
        }
    }
    for (size_t i = 0; i < n && err == 0; i++) {
        err = lease_copies_need(l, ids[i], ret_error);
    }
    ctl_free(ids);
    return err;
}
