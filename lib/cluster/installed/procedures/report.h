/* What a machine says about itself, in the annotations and labels of its Node. Procedures on any
 * server follow the other machines by this. */
#ifndef CLUSTER_INSTALLED_REPORT_H
#define CLUSTER_INSTALLED_REPORT_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

struct report {
    bool is_current;      /* its release has this report, and so can follow all procedures */
    long long generation; /* of the settings that are in effect there */
    const char *programs; /* their ID */
    const char *request;  /* these two as in the machine's `last_upgrade` */
    const char *problem;
};

bool report_send(const struct host *h, struct api *api);
/* `node` may be NULL. The texts are printable. */
struct report report_read(yyjson_mut_val *node);

#endif
