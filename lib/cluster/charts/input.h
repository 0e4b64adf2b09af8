/* What Helm gets for a chart: the files of its Job. Scratch memory. */
#ifndef CLUSTER_CHARTS_INPUT_H
#define CLUSTER_CHARTS_INPUT_H

#include "cluster/script/api.h"

struct chart {
    struct api *api;
    const char *space;
    const char *name;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *config; /* the spec of its HelmChartConfig; may be NULL */
    yyjson_mut_val *all;    /* the list of all charts */
    bool is_deleted;
    const char *proxy; /* lines of NAME=VALUE; may be NULL */
};

struct chart_input {
    yyjson_mut_val *files; /* {NAME: BASE64} */
    const char *hash;      /* of all that should make Helm run again */
    const char *problem;   /* NULL: none */
};

/* Reads the Secrets and ConfigMaps that the chart names. Prints nothing. */
struct chart_input chart_input_read(const struct chart *c);

#endif
