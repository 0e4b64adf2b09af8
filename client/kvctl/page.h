/* Pages that a member serves by HTTP on its client port: /metrics. */
#ifndef KVCTL_PAGE_H
#define KVCTL_PAGE_H

#include "ctl.h"

/* The body of GET `path` at an endpoint, with the TLS settings of the flags; NULL if there is none
 * within two seconds. ctl_free. */
char *page_get(const struct ctl *ctl, const char *endpoint, const char *path);

/* The same with the TLS settings of `options`. */
char *page_get_as(const struct kvs_client_options *options, const char *endpoint, const char *path);

/* The sum of all series `name` of a page of metrics whose labels contain `label` ("": all). */
double page_metric(const char *page, const char *name, const char *label);

#endif
