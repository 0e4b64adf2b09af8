/* Runs `keelson preview` for the page. It is a process of its own, so that it neither holds up the
 * loop nor leaves its memory here. */
#ifndef KEELSON_DASHBOARD_PREVIEWS_H
#define KEELSON_DASHBOARD_PREVIEWS_H

#include "dashboard.h"

/* Answers with the report. The process ends if the page cancels the request. */
void previews_start(struct dashboard *d, struct rpc_call *call);
/* Ends those that still run. */
void previews_stop(struct dashboard *d);

#endif
