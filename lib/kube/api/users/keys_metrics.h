/* The metrics of fetching an OpenID issuer's keys. Loop thread. */
#ifndef KUBE_API_KEYS_METRICS_H
#define KUBE_API_KEYS_METRICS_H

#include "base/buf.h"
#include "kube/access/pki/pin.h"

/* All zero: there has been no fetch. */
struct api_keys_fetches {
    double failed_s; /* when the last fetch failed, since 1970; 0: none has */
    double succeeded_s;
    uint8_t sum[KUBE_PKI_PIN_BYTES]; /* of the last key set */
};

/* `key_set` is the response; NULL data: the fetch has failed. */
void api_keys_fetches_note(struct api_keys_fetches *f, struct kvs_view key_set);

enum api_keys_metric { API_KEYS_TIME, API_KEYS_SET, API_KEYS_METRIC_COUNT };

void api_keys_metric_head(enum api_keys_metric metric, struct buf *to);
/* Appends the samples of one issuer. */
void api_keys_metric_write(enum api_keys_metric metric,
                           const char *issuer,
                           const struct api_keys_fetches *f,
                           struct buf *to);

#endif
