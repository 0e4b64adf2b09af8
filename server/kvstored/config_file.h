/* etcd's configuration file: YAML with the names of the flags, and with those for certificates in
 * client-transport-security and peer-transport-security. */
#ifndef KVSTORED_CONFIG_FILE_H
#define KVSTORED_CONFIG_FILE_H

#include "config_flags.h"

/* Assigns what the file says through the table, with texts that live in `texts`. A name that is not
 * in the table is an error: it may be a guard. KVS_E_INVALID, KVS_E_MALFORMED, KVS_E_IO and others,
 * in words in `ret_error`. */
KVS_MUST_USE int config_file_load(const char *path,
                                  const struct flags *flags,
                                  struct arena *texts,
                                  struct kvs_error *ret_error);

#endif
