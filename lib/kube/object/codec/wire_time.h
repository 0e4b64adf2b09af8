/* RFC 3339 times, the JSON form of metav1.Time and MicroTime. Any thread. */
#ifndef KUBE_WIRE_TIME_H
#define KUBE_WIRE_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"
#include "kube/object/text/timestamp.h"

#define KUBE_WIRE_TIME_TEXT_MAX KUBE_TIME_TEXT_MAX

/* With `micro`, exactly six fractional digits are required; otherwise a fraction is optional and is
 * cut off. False if the text is invalid. */
bool kube_wire_time_parse(struct kvs_view text,
                          bool micro,
                          int64_t *ret_seconds,
                          int32_t *ret_nanos);

/* In UTC; returns the length. Seconds outside of the years 0 to 9999 give 0. */
size_t
kube_wire_time_print(char to[KUBE_WIRE_TIME_TEXT_MAX], bool micro, int64_t seconds, int32_t nanos);

#endif
