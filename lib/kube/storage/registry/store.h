/* Reads and conditional writes of single objects in the store, with completions on the caller's
 * loop: a kvs_client has a thread of its own, and its callbacks come over through a mailbox.
 *
 * Contract of the request structs: caller-allocated; a submit returns an error and the callback
 * never runs, or 0 and it runs exactly once, later, on the loop. It is the last use of the struct.
 * What a request points to is copied by the submit. Results live until the callback returns.
 *
 * Here, and nowhere else, objects are encrypted and decrypted (kube/storage/encryption): callers
 * see plain text. Whoever asks the client itself takes its values through kube_store_open. */
#ifndef KUBE_STORE_H
#define KUBE_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"
#include "kube/storage/encryption/seal.h"
#include "kvstore/client.h"
#include "loop/loop.h"

struct kube_store;

/* Takes over `client`, also on error. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_store_new(struct loop *l, struct kvs_client *client, struct kube_store **ret_store);

/* Completes what is under way with KVS_E_CANCELED, closes the client, frees. Feeds have been closed
 * before. Blocks for the client's thread. Not from a callback. NULL is allowed. */
void kube_store_free(struct kube_store *s);

struct kvs_client *kube_store_client(struct kube_store *s);

/* Borrowed from now on; NULL: nothing is encrypted. Before the first request. */
void kube_store_set_sealer(struct kube_store *s, struct kube_sealer *sealer);
struct kube_sealer *kube_store_sealer(struct kube_store *s);

/* Something that happened on the client's thread, on its way to the loop. */
struct kube_store_message {
    struct list node;
    void (*deliver)(struct kube_store_message *m); /* on the loop */
    struct kube_seal_wait wait;                    /* the store's */
};

/* Any thread. */
void kube_store_post(struct kube_store *s, struct kube_store_message *m);

/* True if a value may be opened now. Else its key has been asked for: wait. */
KVS_MUST_USE bool kube_store_has_key(struct kube_store *s, const struct kvs_kv *kv);
/* Has `m` delivered once more, when keys that were asked for are there or will not be. */
void kube_store_wait(struct kube_store *s, struct kube_store_message *m);

/* Both for many values: false if `m` waits. */
KVS_MUST_USE bool kube_store_can_open(struct kube_store *s,
                                      struct kube_store_message *m,
                                      const struct kvs_kv *kvs,
                                      size_t n);

/* What was written as the value of `kv`: that itself, or in `to`, which is emptied before.
 * KVS_E_PERMISSION: no key opens it; KVS_E_NOMEM. */
KVS_MUST_USE int kube_store_open(struct kube_store *s,
                                 const struct kvs_kv *kv,
                                 struct buf *to,
                                 struct kvs_view *ret_value);

/* One object, as of now (linearizable). */
struct kube_store_read {
    void (*cb)(struct kube_store_read *r); /* in */
    int status;                            /* out: 0, also if there is no such key; KVS_E_* */
    bool found;                            /* out */
    bool stale;                            /* out: to be encrypted anew */
    struct kvs_view value;                 /* out */
    uint64_t mod_revision;                 /* out; 0 if not found */
    uint64_t revision;                     /* out: of the store */
    struct kube_store_message message;     /* the store's, from here on */
    struct kube_store *store;
    const struct kvs_range_resp *resp;
};

KVS_MUST_USE int
kube_store_read(struct kube_store *s, struct kvs_view key, struct kube_store_read *r);

/* Every key that begins with a prefix, as of now: for what is no object, and never encrypted. */
struct kube_store_list {
    void (*cb)(struct kube_store_list *l); /* in */
    int status;                            /* out */
    const struct kvs_kv *kvs;              /* out: in order of their keys */
    size_t n;                              /* out */
    uint64_t revision;                     /* out: of the store */
    struct kube_store_message message;     /* the store's, from here on */
    struct kube_store *store;
    const struct kvs_range_resp *resp;
};

KVS_MUST_USE int
kube_store_list(struct kube_store *s, struct kvs_view prefix, struct kube_store_list *l);

/* A lease of the store: keys that are written with it go when it has expired. */
struct kube_store_grant {
    void (*cb)(struct kube_store_grant *g); /* in */
    int64_t ttl_s;                          /* in */
    int status;                             /* out */
    kvs_lease_id lease;                     /* out */
    struct kube_store_message message;      /* the store's, from here on */
    struct kube_store *store;
};

KVS_MUST_USE int kube_store_grant(struct kube_store *s, struct kube_store_grant *g);

/* As kube_store_read, without a key: only `revision`. Whoever asks within one loop turn shares one
 * answer. */
struct kube_store_barrier {
    void (*cb)(struct kube_store_barrier *b); /* in */
    int status;                               /* out */
    uint64_t revision;                        /* out: of a write acknowledged before, or later */
    struct list node;                         /* the store's, from here on */
};

void kube_store_barrier(struct kube_store *s, struct kube_store_barrier *b);

/* Whether the store answers, for health checks: each call asks it anew unless a question is open,
 * and tells what is known by now. */
bool kube_store_answers(struct kube_store *s);

enum kube_store_op {
    KUBE_STORE_PUT,
    KUBE_STORE_DELETE,
    KUBE_STORE_CHECK, /* only the condition: for what would happen */
};

/* Any revision will do. */
#define KUBE_STORE_ANY UINT64_MAX

/* One more key of a write. */
struct kube_store_part {
    enum kube_store_op op; /* in */
    struct kvs_view key;   /* in */
    struct kvs_view value; /* in: PUT */
    uint64_t expected;     /* in: as below, or KUBE_STORE_ANY */
    bool held;             /* out: this part's condition; true if all was done */
};

/* So many keys fit into one transaction. */
#define KUBE_STORE_PARTS_MAX 120

/* What the writer knows of a value, so that a feed need not parse it when it comes back. */
struct kube_store_draft {
    size_t version_at;      /* where its resourceVersion belongs; 0: not known */
    struct kube_item *item; /* kube_item_draft; NULL: none, or a feed has taken it */
    bool wants_text;
    struct buf text;        /* if it is wanted: the value with its resourceVersion, from the feed */
    uint64_t text_revision; /* 0: no feed has made the text */
};

/* Leaves it all zero. */
void kube_store_draft_fini(struct kube_store_draft *d);

/* Writes or deletes a key if its mod_revision is `expected` (0: it does not exist), and with it
 * other keys on their own conditions: all that, or nothing. */
struct kube_store_write {
    void (*cb)(struct kube_store_write *w); /* in */
    enum kube_store_op op;                  /* in */
    struct kvs_view key;                    /* in */
    struct kvs_view value;                  /* in: PUT */
    uint64_t expected;                      /* in */
    kvs_lease_id lease;                     /* in: PUT; 0 for none */
    struct kube_store_part *parts;          /* in: live until the callback */
    size_t n_parts;                         /* in: at most KUBE_STORE_PARTS_MAX */
    struct kube_store_draft *draft; /* in: may be NULL; else it, key and value live as long */
    int status;              /* out: 0, also if a condition failed; KVS_E_*: it may have happened */
    bool done;               /* out: all conditions held */
    uint64_t revision;       /* out: of the write, or of the look at what is there instead */
    struct kvs_view current; /* out, if not done: what is under the key ... */
    uint64_t current_revision;         /* ... and its mod_revision; 0: nothing */
    bool current_stale;                /* as kube_store_read.stale */
    struct kube_store_message message; /* the store's, from here on */
    struct kube_store *store;
    const struct kvs_txn_resp *resp;
    struct list drafted;
};

/* KVS_E_TOO_LONG: too many parts. KVS_E_UNAVAILABLE: the value cannot be encrypted now. */
KVS_MUST_USE int kube_store_write(struct kube_store *s, struct kube_store_write *w);

/* The write under way that has probably caused `kv`, if it has a draft; else NULL. Each is returned
 * once. It is valid until the loop delivers another message. */
struct kube_store_write *kube_store_claim_draft(struct kube_store *s, const struct kvs_kv *kv);

/* The item of `kv`, from the draft of a claimed write; NULL if that has another value, or if memory
 * is short. Any thread, while the loop waits. */
KVS_MUST_USE struct kube_item *kube_store_finish_draft(struct kube_store_write *w,
                                                       const struct kvs_kv *kv);

#endif
