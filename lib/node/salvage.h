/* A new store from the remains of a member's store and log (docs/internals/salvage.md).
 *
 *   salvage.c           chooses a state of the file, and runs the steps
 *   salvage_tables.c    that state's leases, users and members
 *   salvage_replay.c    the entries after it
 *   salvage_report.c    the list of losses
 *   salvage_dir.c       kvs_salvage: into a new data directory
 *   kvs_node_salvage.c  in place, by a member that is alone */
#ifndef NODE_SALVAGE_H
#define NODE_SALVAGE_H

#include "apply/apply.h"
#include "kvstore/salvage.h"
#include "mvcc/remains.h"
#include "node/kvs_node.h"
#include "node/repair_format.h"
#include "replica/wal_remains.h"

struct salvage_job {
    const char *file; /* the damaged data.mdb */
    const char *wal_dir;
    const char *to_dir;                   /* of the new store; absent or empty */
    const struct repair_members *members; /* NULL: not known */
    const char *peer_urls;                /* of this member; NULL: not known */
    uint64_t applied_index;               /* the member is known to have got this far */
    bool complete_only;                   /* any other result is KVS_E_DAMAGED */
    bool disable_auth;

    /* Results. */
    struct kvs_salvage_report *report; /* the caller frees it */
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t index; /* the new log goes on after this entry */
    uint64_t term;
};

/* Blocks; any thread. Errors as kvs_salvage; the caller then removes `to_dir`. */
KVS_MUST_USE int salvage_run(struct salvage_job *job, struct kvs_error *ret_error);

/* kvs_node_salvage.c. The node is down. Replaces the store, and the log if that is damaged, or
 * changes nothing and names the command. Turns the loop meanwhile. `error` comes with the log's
 * damage, if there is any. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_salvage(struct kvs_node *k, bool log_damaged, struct kvs_error *error);

/* kvs_node_alone.c. Applies an entry of any type. Errors as apply_entry. */
KVS_MUST_USE int
alone_apply_one(struct apply *a, uint64_t index, const struct core_entry *entry, uint64_t now_ms);

/* kvs_node_members.c. Appends the file `members` of a log. KVS_E_NOT_FOUND, KVS_E_NOMEM. */
KVS_MUST_USE int kvs_node_members_read(const char *wal_dir, struct buf *to);

/* ---- between the files of the list above ---- */

struct salvage_report {
    struct kvs_salvage_report is;
    struct buf losses; /* of struct kvs_loss */
    struct arena names;
};

struct salvage {
    struct salvage_job *job;
    struct salvage_report *report;
    struct remains file;
    struct wal_remains log;
    struct remains_state newest; /* of the file */
    struct remains_state base;   /* that is loaded */
    bool from_empty;             /* the base is the state before the log's first entry */
    bool diverged;               /* entries may not have the effect that they had */
    bool keys_differ;            /* from what clients have seen, perhaps */
    bool needs_auth;             /* authentication may have been on */
    struct backend_inline device;
    struct mvcc *store;
    struct apply *apply;
    struct arena scratch;
};

/* salvage_report.c. These copy; a lack of memory shows in salvage_report_end. */
void salvage_lose(struct salvage *s, struct kvs_loss loss);
void salvage_unknown(struct salvage *s, const char *sentence);
void salvage_doubt(struct salvage *s, struct kvs_view key, struct kvs_view range_end);
void salvage_doubt_all(struct salvage *s, const char *sentence);
KVS_MUST_USE int salvage_report_end(struct salvage_report *report);

/* salvage_tables.c. After the keys are loaded: stores the base and sets `apply`. */
KVS_MUST_USE int salvage_tables_load(struct salvage *s);
/* After the entries. */
KVS_MUST_USE int salvage_tables_end(struct salvage *s);

/* salvage_replay.c. */
KVS_MUST_USE int salvage_replay(struct salvage *s);

#endif
