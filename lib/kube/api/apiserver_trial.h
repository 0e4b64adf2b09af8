/* Stand-ins that let a check of the flags open the real API without any effect: a store that is
 * empty and takes no writes, and a key pair in memory for the files that a start would create. */
#ifndef KUBE_APISERVER_TRIAL_H
#define KUBE_APISERVER_TRIAL_H

#include "client/hosted.h"
#include "kube/api/apiserver_files.h"

/* All zero but `pending` is a valid start. */
struct apiserver_trial {
    struct apiserver_pending *pending;
    struct client_host host;
    struct kube_front_proxy proxies;
    const char **key_files;
    int pair_fd;
    char pair_path[32]; /* "": there is no pair yet */
};

/* The client borrows `t`. */
struct kvs_client *apiserver_trial_client(struct apiserver_trial *t, struct loop *loop);

/* Changes `o` so that the API neither listens nor creates a key. `o` then borrows from `t`.
 * KVS_E_IO, KVS_E_TLS, KVS_E_NOMEM. */
KVS_MUST_USE int apiserver_trial_adapt(struct apiserver_trial *t,
                                       struct kube_api_options *o,
                                       struct kvs_error *error);

void apiserver_trial_fini(struct apiserver_trial *t);

#endif
