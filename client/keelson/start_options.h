/* What describes a cluster to `keelson start` and `keelson run`: their flags, and the configuration
 * file, which has the form that `keelson init` reads. */
#ifndef KEELSON_START_OPTIONS_H
#define KEELSON_START_OPTIONS_H

#include "local_flags.h"

struct start_given {
    const char *config;
    const char *from;
    const char *bind_address;
    struct flag_list tls_sans;
    struct flag_list enable;
    struct flag_list disable;
};

extern struct start_given start_given;

/* clang-format off */
#define START_FLAGS                                                                                \
    LOCAL_FLAGS,                                                                                   \
    {NULL, "config", FLAG_STRING, &start_given.config, "FILE",                                     \
     "read settings from this file, which has the form of keelson init's; flags override it"},     \
    {NULL, "from", FLAG_STRING, &start_given.from, "FOLDER",                                       \
     "create the cluster as a copy of one that keelson save has written"},                         \
    {NULL, "bind-address", FLAG_STRING, &start_given.bind_address, "ADDRESS",                      \
     "the API server also listens on this address, or with 0.0.0.0 on all. Later starts keep "     \
     "it; 127.0.0.1 removes it"},                                                                  \
    {NULL, "tls-san", FLAG_LIST, &start_given.tls_sans, "NAME",                                    \
     "add a name or an address to the API server's certificate. Repeatable. Later starts keep it"},\
    {NULL, "registry", FLAG_LIST, &local_given.options.registries, "localhost:PORT",               \
     "nodes pull from this registry on the loopback of this machine. Repeatable. Later starts "    \
     "keep it; none removes it"},                                                                  \
    {NULL, "enable", FLAG_LIST, &start_given.enable, "ADDON",                                      \
     "turn an add-on on, such as ingress. Repeatable. Later starts keep it"},                      \
    {NULL, "disable", FLAG_LIST, &start_given.disable, "ADDON", "turn an add-on off, likewise"}
/* clang-format on */

#define START_SHOWN                                                                                \
    "cluster config from nodes machines hollow name port store-port extra-config ports "           \
    "emulated-version bind-address tls-san registry enable disable"

/* Completes `c->options` from these flags and the file. False after printing what is wrong. */
bool start_options_apply(struct cluster *c);

#endif
