/* The settings that the user has given to one command (procedures/settings.h). A text is "", and a
 * JSON value NULL, if it was not given. Scratch memory. */
#ifndef CLUSTER_INSTALLED_GIVEN_H
#define CLUSTER_INSTALLED_GIVEN_H

#include "cluster/script/scratch.h"

struct given {
    const char *name;
    const char *data_dir;
    const char *address; /* one of each family, with a comma between them */
    yyjson_mut_val *behind_nat;
    const char *runtime_endpoint;
    yyjson_mut_val *runtime_handlers;
    const char *default_runtime;
    const char *shim;
    yyjson_mut_val *opens_firewall;
    yyjson_mut_val *http_proxy; /* these three may be given as "" */
    yyjson_mut_val *https_proxy;
    yyjson_mut_val *no_proxy;
    yyjson_mut_val *components;
    yyjson_mut_val *backup;
    const char *pod_cidr;
    const char *service_cidr;
    const char *pod_network;
    long long mtu;
    struct {
        const char *endpoints;
        const char *ca;   /* PEM */
        const char *pair; /* likewise */
    } store;

    yyjson_mut_val *all; /* these and the others, under the keys of the configuration file */
};

/* `checked` may be NULL. */
const struct given *given_from_json(yyjson_mut_val *checked);

#endif
