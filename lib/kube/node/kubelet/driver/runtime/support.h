/* Features of the container runtime and the kernel. */
#ifndef KUBELET_SUPPORT_H
#define KUBELET_SUPPORT_H

#include "kube/node/kubelet/cri/message.h"

enum { HANDLER_NAME_BYTES = 64, HANDLERS_MAX = 32 };

struct runtime_handler {
    char name[HANDLER_NAME_BYTES]; /* "": the default */
    bool recursive_mounts;         /* supports recursive read-only mounts */
    bool user_namespaces;
};

/* Zeroed: nothing is supported. Runtimes before containerd 2 and CRI-O 1.30 list no handlers. */
struct support {
    bool known; /* the runtime has responded */
    bool strict_groups;
    struct runtime_handler handlers[HANDLERS_MAX]; /* sorted by name; any others support nothing */
    size_t n_handlers;
};

void support_read(struct support *s, const Cri__StatusResponse *status);
bool support_has_recursive_mounts(const struct support *s, const char *handler);
bool support_has_user_namespaces(const struct support *s, const char *handler);
/* Runtimes do not report this feature, so their name and version decide. */
bool support_has_image_volumes(const char *runtime, const char *version, bool with_sub_path);
/* Appends the members "features" and "runtimeHandlers" of the node's status, and a comma. */
void support_write_handlers(const struct support *s, struct buf *to);

/* Whether the kernel has the security module turned on. */
bool support_has_apparmor(void);
bool support_has_selinux(void);

#endif
