/* Blocking calls to a container runtime. */
#ifndef CLUSTER_INSTALLED_RUNTIME_ASK_H
#define CLUSTER_INSTALLED_RUNTIME_ASK_H

#include "kube/node/kubelet/cri/method.h"

enum { RUNTIME_ASK_MS = 30000 };

struct runtime_request {
    enum cri_method method;
    void *message;       /* as for cri_call */
    unsigned timeout_ms; /* 0: RUNTIME_ASK_MS */
    /* Gets the response, which is only valid during that call. May be NULL. */
    void (*take)(void *ctx, const void *answer);
    void *ctx;
};

bool runtime_ask(const char *socket_path, const struct runtime_request *request);

#endif
