#include "loop/requests.h"

#include <stdio.h>

#include "base/view.h"
#include "loop/loop_int.h"

static const struct metrics_spec spec = {
    .name = "rest_client_requests_total",
    .help = "[ALPHA] Requests to the API server, by status code, host and method."};

void loop_requests_count(struct loop *l, const char *host, const char *method, unsigned status)
{
    char labels[METRICS_VALUE_BYTES + 64];
    char value[METRICS_VALUE_BYTES];
    char code[12] = "<error>";

    if (status != 0) {
        (void)snprintf(code, sizeof code, "%u", status);
    }
    (void)snprintf(labels, sizeof labels, "code=\"%s\",host=\"%s\",method=\"%.16s\"", code,
                   metrics_label_value(view_str(host), value), method);
    metrics_family_add(&l->requests, &spec, labels, 1);
}

void loop_requests_metrics(const struct loop *l, struct buf *to)
{
    metrics_family_write(&l->requests, &spec, to);
}
