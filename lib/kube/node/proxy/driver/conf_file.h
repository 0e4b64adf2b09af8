/* A small file that another program reads whenever it changes. Blocking; any thread. */
#ifndef KUBE_PROXY_CONF_FILE_H
#define KUBE_PROXY_CONF_FILE_H

#include <stdbool.h>

#include "kvstore/err.h"
#include "kvstore/types.h"

/* Makes FOLDER/NAME say `text`, and the folder if there is none. Readers see the old file or the
 * new one; one that says so already stays as it is (`ret_changed` false). KVS_E_IO, in words in
 * `error`. */
int conf_file_write(const char *folder,
                    const char *name,
                    struct kvs_view text,
                    bool *ret_changed,
                    struct kvs_error *error);

#endif
