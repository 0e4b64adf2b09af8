/* A CNI configuration, which the runtime reads whenever it changes. Blocking; any thread. */
#ifndef KUBE_PROXY_CONF_FILE_H
#define KUBE_PROXY_CONF_FILE_H

#include "kvstore/err.h"
#include "kvstore/types.h"

enum conf_file_change {
    CONF_FILE_SAME,
    CONF_FILE_WRITTEN,
    CONF_FILE_REPAIRED, /* it was not JSON, so nothing of it is kept */
};

/* Atomically writes `text` to FOLDER/NAME, and creates the directory if needed. A file that already
 * has this content is left alone. KVS_E_IO, with a message in `error`.
 * Plugins that others have added to the file are kept. */
int conf_file_write(const char *folder,
                    const char *name,
                    struct kvs_view text,
                    enum conf_file_change *ret_change,
                    struct kvs_error *error);

#endif
