/* Runs other programs and waits for them. */
#ifndef KEELSON_HOST_RUN_H
#define KEELSON_HOST_RUN_H

#include "cluster/script/scratch.h"

#define ARGS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Prints nothing. `ret_output` (may be NULL) gets up to 8 KiB of its output and errors. */
bool run_quietly(const char *const args[], const char **ret_output);
/* Prints its output if it fails. */
bool run_checked(const char *const args[]);
/* A JSON list of strings as an argument vector. */
const char *const *run_args(yyjson_mut_val *list);

#endif
