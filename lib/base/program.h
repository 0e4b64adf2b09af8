/* Runs a program of the system with a text as its input. Blocking; any thread. */
#ifndef BASE_PROGRAM_H
#define BASE_PROGRAM_H

#include "base/buf.h"
#include "kvstore/err.h"

/* `argv[0]` is looked for in PATH; the list ends with NULL. `output` (may be NULL) gets what the
 * program prints, from its beginning. KVS_E_NOT_FOUND: there is no such program; KVS_E_INTERNAL: it
 * has failed, with its own words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int program_run(const char *const *argv,
                             struct kvs_view input,
                             struct buf *output,
                             struct kvs_error *error);

#endif
