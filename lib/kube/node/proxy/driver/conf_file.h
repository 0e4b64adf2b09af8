/* A CNI configuration, which the runtime reads whenever it changes. Blocking; any thread. */
#ifndef KUBE_PROXY_CONF_FILE_H
#define KUBE_PROXY_CONF_FILE_H

#include <stdbool.h>

#include "kvstore/err.h"
#include "kvstore/types.h"

/* Atomically writes `text` to FOLDER/NAME, and creates the directory if needed. A file that already
 * has this content is left alone (`ret_changed` false). KVS_E_IO, with a message in `error`.
 * Plugins that others have added to the file are kept. */
int conf_file_write(const char *folder,
                    const char *name,
                    struct kvs_view text,
                    bool *ret_changed,
                    struct kvs_error *error);

#endif
