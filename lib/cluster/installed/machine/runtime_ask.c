#include "cluster/installed/machine/runtime_ask.h"

#include "base/must.h"
#include "cluster/script/scratch.h"
#include "kube/node/kubelet/cri/cri.h"

struct pending_call {
    const struct runtime_request *request;
    const char *error;
    bool is_done;
};

static void call_done(void *ctx, const struct cri_result *result)
{
    struct pending_call *c = ctx;

    c->is_done = true;
    if (result->answer == NULL) {
        c->error = textf("%s", result->text);
    } else if (c->request->take != NULL) {
        c->request->take(c->request->ctx, result->answer);
    }
}

bool runtime_ask(const char *socket_path, const struct runtime_request *request)
{
    struct pending_call c = {.request = request};
    struct cri *cri = NULL;
    struct loop *loop;

    must(loop_new(&loop));
    if (cri_open(loop, textf("unix://%s", socket_path), &cri) != 0) {
        c.error = "not the path of a socket";
    } else {
        cri_call(cri, request->method, request->message,
                 request->timeout_ms != 0 ? request->timeout_ms : RUNTIME_ASK_MS, call_done, &c);
        while (!c.is_done) {
            (void)loop_turn(loop, true);
        }
    }
    cri_free(cri);
    loop_free(loop);
    return c.error == NULL || fail("the container runtime at %s: %s: %s", socket_path,
                                   cri_methods[request->method].name, c.error);
}
