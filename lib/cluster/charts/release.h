/* The Helm release that a chart describes. Nothing here prints. Scratch memory. */
#ifndef CLUSTER_CHARTS_RELEASE_H
#define CLUSTER_CHARTS_RELEASE_H

#include "cluster/script/api.h"

struct chart_release {
    const char *space;
    const char *name;
    const char *driver; /* "secret" or "configmap" */
};

struct chart_revision {
    bool exists;
    long long number;
    const char *status;
};

struct chart_release chart_release_of(yyjson_mut_val *chart);
bool chart_release_is_same(yyjson_mut_val *chart, yyjson_mut_val *other);
/* Asks for one of Helm's records of it. `label` is "status=deployed", "version=2" or NULL for any.
 */
struct api_response chart_release_find(struct api *api,
                                       struct chart_release r,
                                       const char *label,
                                       struct chart_revision *ret);

#endif
