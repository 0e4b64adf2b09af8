/* A configuration file that may change while the server runs. It is polled every few seconds, since
 * it may be a symbolic link that is replaced, as in a volume. Loop thread. */
#ifndef KUBE_API_FILE_H
#define KUBE_API_FILE_H

#include "base/buf.h"
#include "kvstore/err.h"
#include "loop/loop.h"

/* Allocated and zeroed by the caller. */
struct api_file {
    const char *path; /* borrowed */
    struct buf text;  /* as it was last read */
    struct loop_timer timer;
    void (*changed)(struct api_file *f, struct kvs_error *unread); /* NULL: `text` is new */
};

/* Reads it now. Errors as text_file_read. */
KVS_MUST_USE int api_file_open(struct api_file *f,
                               struct loop *loop,
                               const char *path,
                               void (*changed)(struct api_file *f, struct kvs_error *unread),
                               struct kvs_error *error);
void api_file_close(struct api_file *f); /* also if it was never opened */

#endif
