/* The files that the API server's flags name. */
#ifndef APISERVER_GIVEN_FILES_H
#define APISERVER_GIVEN_FILES_H

#include "arguments.h"

/* Empty values become NULL. */
void given_files_settle(struct arguments *a);

/* Checks the configuration files. Flags may name certificates that the server has yet to create in
 * --cert-dir, so those are checked later. */
KVS_MUST_USE int given_files_check(struct arguments *a, struct kvs_error *error);
KVS_MUST_USE int given_files_check_later(struct arguments *a, struct kvs_error *error);

/* Calls confine_allow for what the server writes. */
void given_files_allow(const struct arguments *a);

#endif
