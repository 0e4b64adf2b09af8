#include "kube/api/hooks/local.h"

#include "kube/api/hooks/hook_int.h"

int kube_api_admit(struct kube_api *api, struct kube_request *q)
{
    struct api_call *c = arena_alloc(q->arena, sizeof *c);

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    *c = (struct api_call){
        .api = api, .arena = q->arena, .user = *q->user, .route = *q->route, .query = *q->query};
    api_hooks_ask(c, q);
    return 0;
}

void kube_api_skip_webhooks(struct kube_api *api, kube_api_skipped_fn *skipped, void *ctx)
{
    api->hooks->skipped = skipped;
    api->hooks->skipped_ctx = ctx;
}
