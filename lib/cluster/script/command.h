/* Programs that are run and waited for, such as ip and iptables. */
#ifndef KEELSON_COMMAND_H
#define KEELSON_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#include "kvstore/err.h"

enum { COMMAND_NOT_FOUND = 127 };

/* Writes `input` (NULL: nothing) to its standard input. `ret_output` gets what it prints, errors
 * included, as far as there is room, ended by 0. Returns its exit status; COMMAND_NOT_FOUND. */
int command_run(const char *const args[], const char *input, char *ret_output, size_t size);

/* The same for those that have to succeed: KVS_E_UNAVAILABLE with what it printed in `error`. */
KVS_MUST_USE int command_must(const char *const args[], const char *input, struct kvs_error *error);

/* Is there a program of this name in the PATH? */
bool command_exists(const char *program);

#endif
