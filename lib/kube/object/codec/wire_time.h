/* Times of RFC 3339, as metav1.Time and MicroTime have them in JSON.
 *
 * Any thread. */
#ifndef KUBE_WIRE_TIME_H
#define KUBE_WIRE_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

#define KUBE_WIRE_TIME_TEXT_MAX 40

/* With `micro` exactly six digits after the point are asked for, else a fraction may be there and
 * is cut off. False: not such a time. */
bool kube_wire_time_parse(struct kvs_view text,
                          bool micro,
                          int64_t *ret_seconds,
                          int32_t *ret_nanos);

/* In UTC; returns the length. Seconds outside of the years 0 to 9999 give 0. */
size_t
kube_wire_time_print(char to[KUBE_WIRE_TIME_TEXT_MAX], bool micro, int64_t seconds, int32_t nanos);

#endif
