/* Inside lib/backend only: how pages come to be trusted. A page without a sum is verified by its
 * contents, and then gets one; a page with a sum is compared with it. One thread at a time, while
 * nobody commits.
 *
 * The errors are KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_IO and KVS_E_NOMEM; pages.fault has words. */
#ifndef BACKEND_VERIFY_H
#define BACKEND_VERIFY_H

#include "backend/page_sums.h"
#include "backend/sums.h"

/* A file as of its last verified commit. It begins as zeros, with pages.fd and `check`. */
struct verified {
    struct pages pages;
    backend_record_fn check;
    struct page_sums sums;
    struct pages_tree trees[BACKEND_TABLE_COUNT];
    bool has_digests;
    struct backend_digest digests[BACKEND_TABLE_COUNT];

    /* Where the scrub goes on. */
    enum backend_table scrub_table;
    struct pages_walk scrub_walk;
};

/* Also closes pages.fd. */
void verify_fini(struct verified *v);

/* Reads all of the file. With valid sums at `sums_path` (may be NULL) it reads only the roots. */
KVS_MUST_USE int verify_whole(struct verified *v, const char *sums_path);

/* The same in parts: the roots, which include BACKEND_META, and then any other table. */
KVS_MUST_USE int verify_roots(struct verified *v);
KVS_MUST_USE int verify_table(struct verified *v, enum backend_table table);

/* Reads back the pages that the next commit has written. */
KVS_MUST_USE int verify_commit(struct verified *v);

/* Compares what every write transaction builds on: the meta page, and the lists of tables and of
 * free pages. */
KVS_MUST_USE int verify_roots_again(struct verified *v);

/* See backend_scrub_step. */
KVS_MUST_USE int verify_again(struct verified *v, uint64_t bytes);

/* Returns `err`, and puts its words into `ret_error` (may be NULL). */
int verify_report(const struct verified *v, int err, struct kvs_error *ret_error);

#endif
