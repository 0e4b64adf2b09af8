/* Encodes the items of a list that no client has asked for in protobuf yet. */
#include "kube/api/api_list_int.h"

static void encode_one(void *ctx, size_t i)
{
    struct api_list_batch *batch = ctx;

    batch->at[i].err = kube_item_encode_proto(batch->at[i].item, &batch->at[i].proto);
}

int api_list_encode(struct api_list_call *l, struct api_list_batch *batch)
{
    uint64_t cost_us = 0;
    int err = 0;

    for (size_t i = 0; i < batch->n; i++) {
        cost_us += kube_job_cost_us(batch->at[i].item->json.len);
    }
    loop_parallel(l->call->api->loop, batch->n, cost_us, encode_one, batch);
    for (size_t i = 0; i < batch->n; i++) {
        if (batch->at[i].err == 0) {
            kube_item_keep_proto(batch->at[i].item, batch->at[i].proto);
            l->bytes += api_proto_item_bytes(batch->at[i].item);
        } else if (batch->at[i].err == KVS_E_NOMEM) {
            err = KVS_E_NOMEM;
        } else {
            l->call->format = API_JSON;
        }
        kube_item_unref(batch->at[i].item);
    }
    return err;
}
