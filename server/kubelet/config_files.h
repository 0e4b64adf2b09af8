/* Reads the KubeletConfiguration of --config, and merges the drop-in files of --config-dir into it.
 * Errors are KVS_E_IO, KVS_E_MALFORMED, KVS_E_INVALID and KVS_E_NOMEM; `error` names the file. */
#ifndef KUBELET_CONFIG_FILES_H
#define KUBELET_CONFIG_FILES_H

#include "kube/object/json/json.h"
#include "kvstore/err.h"

/* `file` and `directory` may be NULL. The result is in `doc`. The object `sources` gets the
 * content of each file under its path, in the order of reading. */
KVS_MUST_USE int config_files_read(yyjson_mut_doc *doc,
                                   const char *file,
                                   const char *directory,
                                   yyjson_mut_val *sources,
                                   yyjson_mut_val **ret_config,
                                   struct kvs_error *error);

/* Reads any YAML or JSON file. */
KVS_MUST_USE int config_files_parse(yyjson_mut_doc *doc,
                                    const char *path,
                                    yyjson_mut_val **ret_value,
                                    struct kvs_error *error);

/* Sets the message "PATH: WHY". */
void config_files_blame(const char *path, struct kvs_view why, struct kvs_error *error);

/* For a file that was found in a directory: KVS_E_INVALID if it is a pipe, a device or the like,
 * which could block the reader. Follows links. Sets `error`. */
KVS_MUST_USE int config_files_check_entry(const char *path, struct kvs_error *error);

#endif
