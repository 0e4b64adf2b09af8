/* Inside of the state machine: what its files share. */
#ifndef APPLY_APPLY_INT_H
#define APPLY_APPLY_INT_H

#include "apply/alarms.h"
#include "apply/apply.h"
#include "apply/limits.h"
#include "apply/members.h"
#include "base/buf.h"
#include "mvcc/rehearsal.h"

struct apply {
    struct mvcc *store; /* borrowed */
    struct lease_table *leases;
    struct member_table members;
    struct alarm_table alarms;
    struct limit_table limits;
    struct auth_store *auth;
    char downgrade[APPLY_VERSION_MAX]; /* target version */
    size_t downgrade_len;              /* 0: none is announced */
    uint32_t level_applied;            /* highest of the entries that this process has applied */
    struct arena scratch;              /* of the entry that is being applied */
    struct buf record;                 /* of the record that is being written */
};

/* Result codes are part of the answer and the same on every member; everything else that goes wrong
 * while applying is fatal. They are the first block of KVS_ERR_MAP. */
static inline bool apply_is_result(int err)
{
    return err <= KVS_E_EMPTY_KEY;
}

/* Where an answer is made. */
static inline struct arena *apply_arena(struct apply *a, const struct apply_input *input)
{
    return input->reply != NULL ? input->reply : &a->scratch;
}

/* Takes the changes of the store's transaction into the result. */
void apply_take_commit(const struct mvcc_commit *commit, struct apply_result *ret);

/* rehearsal.c. KVS_E_AGAIN: the entry walks many keys. Other errors are fatal. */
KVS_MUST_USE int apply_probe(struct apply *a,
                             const struct apply_input *input,
                             const struct apply_entry *entry,
                             struct apply_result *ret);
const struct mvcc_walks *apply_rehearsal_walks(const struct apply_rehearsal *r); /* NULL for NULL */

/* persist.c: writing through mvcc, reading at start. Fatal errors only. */
KVS_MUST_USE int persist_load(struct apply *a, uint64_t now_ms);
KVS_MUST_USE int persist_cluster(struct apply *a);
KVS_MUST_USE int persist_member(struct apply *a, const struct kvs_member *member);
/* `leaving`: what is kept of it until the next configuration, or NULL. */
KVS_MUST_USE int
persist_member_removed(struct apply *a, uint64_t id, const struct kvs_member *leaving);
/* As if there had never been a member of this id. */
KVS_MUST_USE int persist_member_forgotten(struct apply *a, uint64_t id);
KVS_MUST_USE int persist_lease(struct apply *a, kvs_lease_id id);
KVS_MUST_USE int persist_lease_revoked(struct apply *a, kvs_lease_id id);
KVS_MUST_USE int persist_alarm(struct apply *a, const struct kvs_alarm *alarm, bool set);

KVS_MUST_USE int persist_downgrade(struct apply *a);
KVS_MUST_USE int persist_limits(struct apply *a);

/* persist_auth.c */
struct auth_saver persist_auth_saver(struct apply *a);
KVS_MUST_USE int persist_auth_load(struct apply *a);
void auth_user_encode(const struct auth_user *user, struct buf *to);
void auth_role_encode(const struct auth_role *role, struct buf *to);

/* Of a record in table `members` that says: only with authentication. */
#define APPLY_MEMBERS_GUARD 'a'

/* One per kind: sets ret->status and the answer; returns fatal errors only. What does not open a
 * transaction of the store leaves advancing the applied index to the caller. */
typedef int (*apply_fn)(struct apply *a,
                        const struct apply_input *input,
                        const struct apply_entry *entry,
                        struct apply_result *ret);

/* apply_kv.c */
int apply_put(struct apply *a,
              const struct apply_input *input,
              const struct apply_entry *entry,
              struct apply_result *ret);
int apply_delete(struct apply *a,
                 const struct apply_input *input,
                 const struct apply_entry *entry,
                 struct apply_result *ret);
int apply_txn(struct apply *a,
              const struct apply_input *input,
              const struct apply_entry *entry,
              struct apply_result *ret);
int apply_compact(struct apply *a,
                  const struct apply_input *input,
                  const struct apply_entry *entry,
                  struct apply_result *ret);

/* apply_lease.c */
int apply_lease_grant(struct apply *a,
                      const struct apply_input *input,
                      const struct apply_entry *entry,
                      struct apply_result *ret);
int apply_lease_revoke(struct apply *a,
                       const struct apply_input *input,
                       const struct apply_entry *entry,
                       struct apply_result *ret);
int apply_lease_checkpoint(struct apply *a,
                           const struct apply_input *input,
                           const struct apply_entry *entry,
                           struct apply_result *ret);

/* apply_cluster.c */
int apply_alarm(struct apply *a,
                const struct apply_input *input,
                const struct apply_entry *entry,
                struct apply_result *ret);
int apply_downgrade(struct apply *a,
                    const struct apply_input *input,
                    const struct apply_entry *entry,
                    struct apply_result *ret);
int apply_attributes(struct apply *a,
                     const struct apply_input *input,
                     const struct apply_entry *entry,
                     struct apply_result *ret);
/* A configuration comes: nobody of the one before is leaving any more. */
int apply_member_left(struct apply *a);
int apply_member_change(struct apply *a,
                        const struct apply_member_change *change,
                        struct apply_result *ret);

/* apply_limit.c. The puts of one entry, each before anything of it is written: 0, an answer (and
 * `text` names the limit), or a fatal error. */
struct limit_watch {
    struct apply *apply;
    struct arena *reply; /* NULL: nobody waits for words */
    const char *text;
};
void limit_watch_begin(struct limit_watch *w, struct apply *a, struct arena *reply);
KVS_MUST_USE int limit_watch_put(struct limit_watch *w, const struct kvs_put_req *put);
int apply_limit(struct apply *a,
                const struct apply_input *input,
                const struct apply_entry *entry,
                struct apply_result *ret);
/* After loading. */
KVS_MUST_USE int apply_limits_measure(struct apply *a);

/* apply_auth.c */
int apply_auth(struct apply *a,
               const struct apply_input *input,
               const struct apply_entry *entry,
               struct apply_result *ret);
/* 0, or why who asks for the entry may not have it. */
KVS_MUST_USE int apply_permit(struct apply *a, const struct apply_entry *entry);

/* The header of an answer, once the store's revision is known. */
struct kvs_header apply_header(const struct apply *a, const struct apply_input *input);

#endif
