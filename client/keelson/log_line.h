/* A line of a log for people. Our programs write JSON (base/log.h), containerd writes
 * `time="..." level=... msg="..." key=value`, and what libraries and crashes print is neither:
 *
 *   Dec 21 17:59:10.982 minikube/kubelet: warn: the node's report was refused status=-12 code=0
 *
 * Nothing here keeps state; any thread. */
#ifndef KEELSON_LOG_LINE_H
#define KEELSON_LOG_LINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

#define LOG_LINE_NO_TIME INT64_MIN

/* When it was written, in nanoseconds since 1970. LOG_LINE_NO_TIME: it does not say. */
int64_t log_line_time(struct kvs_view line);

/* Is its level info or below? A line without a level may be a crash's, and is not. */
bool log_line_is_routine(struct kvs_view line);

/* Appends it with its newline, `time_ns` in local time. `part` is who wrote it. Control characters,
 * which terminals would obey, are written as \n or \x1b. */
void log_line_show(struct buf *to, int64_t time_ns, const char *part, struct kvs_view line);

#endif
