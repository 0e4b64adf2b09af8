#include "kube/node/kubelet/driver/runtime/attachment.h"

#include <sys/syscall.h>
#include <unistd.h>

#include "base/alloc.h"
#include "loop/ready.h"

/* No more arrives than the connection's buffers and two pipes hold. containerd can write again only
 * when a third of its buffer is free, and tuned machines have large ones. */
enum { READ_AHEAD_BYTES = 64 << 20 };

struct attachment {
    struct rpc_call *call;
    struct loop_ready *process; /* until it exits */
};

static void attachment_exited(void *ctx)
{
    struct attachment *a = ctx;

    loop_ready_close(a->process);
    a->process = NULL;
    relay_read_ahead(a->call, READ_AHEAD_BYTES);
}

struct attachment *
attachment_guard(struct kubelet *k, struct rpc_call *call, const struct state_files *files)
{
    struct attachment *a = kvs_calloc(1, sizeof *a);
    int fd = (int)syscall(SYS_pidfd_open, state_files_pid(files, "init"), 0);

    a->call = call;
    if (fd < 0 || loop_ready_new(k->loop, fd, attachment_exited, a, &a->process) != 0) {
        kvs_free(a);
        return NULL;
    }
    return a;
}

void attachment_release(struct attachment *a)
{
    if (a != NULL) {
        loop_ready_close(a->process);
        kvs_free(a);
    }
}
