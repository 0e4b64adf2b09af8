/* Calls in the name of service accounts, over a connection that has no user of its own: an API
 * server believes a client certificate before a token.
 *
 *     call --> has a token that is young? --yes--> sent with it
 *                `--no--> waits --> TokenRequest, by the kubeconfig's user --> sent
 *                                       `--404--> the account is made, and asked for again
 *
 * If there is no token, those that wait get the answer that refused it. Loop thread. */
#ifndef KUBE_CLIENT_ACCOUNTS_H
#define KUBE_CLIENT_ACCOUNTS_H

#include "kube/storage/client/client_https.h"
#include "kube/storage/client/https.h"

struct kube_accounts;

/* `asks` gets the tokens. Borrows it and `closing` (the client's). Errors as kube_https_open. */
KVS_MUST_USE int kube_accounts_open(const struct kube_client_https_options *options,
                                    struct kube_https *asks,
                                    const bool *closing,
                                    struct kube_accounts **ret_accounts,
                                    struct kvs_error *error);
/* The client of the account `name`, which is borrowed; NULL without memory. */
struct kube_client *kube_accounts_get(struct kube_accounts *all, const char *name);
/* After `asks`. Ends all calls. NULL is allowed. */
void kube_accounts_close(struct kube_accounts *all);

#endif
