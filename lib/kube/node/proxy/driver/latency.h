/* The delay from a change of a service's pods until the rules reflect it: upstream's histogram
 * kubeproxy_network_programming_duration_seconds, on which SLOs are based. The EndpointSlice
 * controller records the time of the change in an annotation. */
#ifndef KUBE_PROXY_LATENCY_H
#define KUBE_PROXY_LATENCY_H

#include <stdint.h>

#include "base/buf.h"
#include "kube/object/json/json.h"

enum { LATENCY_BUCKETS = 80 };

struct proxy_latency {
    struct buf changed;                   /* uint64_t: wall clock, ns; not written yet */
    struct buf writing;                   /* likewise, in the script under way */
    uint64_t counts[LATENCY_BUCKETS + 1]; /* the last: above all bounds; not cumulative */
    uint64_t count;
    double sum_s;
};

void proxy_latency_init(struct proxy_latency *l);
void proxy_latency_fini(struct proxy_latency *l);

/* Records a changed slice, if it has the annotation. */
void proxy_latency_note(struct proxy_latency *l, yyjson_val *slice);
/* Assigns the changes so far to the script that is starting. */
void proxy_latency_begin(struct proxy_latency *l);
/* The script is written. */
void proxy_latency_end(struct proxy_latency *l, uint64_t now_wall_ns);

void proxy_latency_print(const struct proxy_latency *l, struct buf *to);

#endif
