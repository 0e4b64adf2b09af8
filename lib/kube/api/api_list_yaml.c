/* Encodes large list items as YAML on a worker, since that would block the loop for too long. */
#include "base/alloc.h"
#include "base/attr.h"
#include "kube/api/api_list_int.h"
#include "kube/api/api_share.h"

struct api_list_yaml {
    struct kube_job job;
    struct kube_api *api;
    struct api_list_call *list; /* NULL: it has ended */
    void (*go_on)(struct rpc_call *call);
    struct rcbuf *json; /* a reference */
    bool is_typed;
    struct buf text;
};

static void list_yaml_run(struct kube_job *job)
{
    struct api_list_yaml *y = container_of(job, struct api_list_yaml, job);

    api_yaml_item(rcbuf_view(y->json), y->is_typed, &y->text);
}

static void list_yaml_send(struct api_list_yaml *y)
{
    struct api_call *c = y->list->call;
    struct api_shares *shares = api_share_start(c);
    int err = y->text.failed ? KVS_E_NOMEM : api_write(c, buf_view(&y->text));

    api_share_stop(shares);
    y->list->yaml = NULL;
    if (err == 0) {
        rpc_call_in_turn(c->call, y->go_on);
    } else if (err != KVS_E_CLOSED) {
        rpc_fail(c->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
    }
}

static void list_yaml_done(struct kube_job *job)
{
    struct api_list_yaml *y = container_of(job, struct api_list_yaml, job);

    if (y->list != NULL) {
        list_yaml_send(y);
    }
    y->api->n_waiting--;
    api_close_if_unused(y->api);
    rcbuf_unref(y->json);
    buf_fini(&y->text);
    kvs_free(y);
}

int api_list_yaml_start(struct api_list_call *l,
                        struct kube_item *item,
                        void (*go_on)(struct rpc_call *call))
{
    struct api_list_yaml *y = kvs_malloc(sizeof *y);

    if (y == NULL) {
        return KVS_E_NOMEM;
    }
    *y = (struct api_list_yaml){.job = {.run = list_yaml_run, .done = list_yaml_done},
                                .api = l->call->api,
                                .list = l,
                                .go_on = go_on,
                                .json = rcbuf_ref(item->json.bytes), /* too large to be packed */
                                .is_typed = l->call->is_partial};
    buf_init(&y->text);
    l->yaml = y;
    y->api->n_waiting++;
    api_share_submit(l->call, &y->job);
    return 0;
}

void api_list_yaml_cancel(struct api_list_call *l)
{
    if (l->yaml != NULL) {
        l->yaml->list = NULL;
    }
}
