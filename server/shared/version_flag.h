/* The flag --version of the servers that Kubernetes has too. */
#ifndef SERVER_VERSION_FLAG_H
#define SERVER_VERSION_FLAG_H

#include "flags/flags.h"

/* Prints what the flag's `value` asks for: a boolean or "raw"; NULL if it was not given.
 * KVS_E_INVALID for any other value, with a message in `error`. */
KVS_MUST_USE int version_flag_print(const char *value, bool *ret_printed, struct kvs_error *error);

#endif
