/* Calls as service accounts. They use a connection without credentials, since an API server prefers
 * a client certificate to a token.
 *
 *     call --> has a recent token? --yes--> sent with it
 *                `--no--> waits --> TokenRequest, by the kubeconfig's user --> sent
 *                                       `--404--> creates the account, and retries
 *
 * If the TokenRequest fails, the waiting calls get its response. Loop thread. */
#ifndef KUBE_CLIENT_ACCOUNTS_H
#define KUBE_CLIENT_ACCOUNTS_H

#include "kube/storage/client/client_https.h"
#include "kube/storage/client/https.h"

struct kube_accounts;

/* `asks` sends the TokenRequests. Borrows it and `closing` (the client's). Errors as
 * kube_https_open. */
KVS_MUST_USE int kube_accounts_open(const struct kube_client_https_options *options,
                                    struct kube_https *asks,
                                    const bool *closing,
                                    struct kube_accounts **ret_accounts,
                                    struct kvs_error *error);
/* The client of the account `name`, which is borrowed; NULL if out of memory. */
struct kube_client *kube_accounts_get(struct kube_accounts *all, const char *name);
/* Call it after closing `asks`. Ends all calls. NULL is allowed. */
void kube_accounts_close(struct kube_accounts *all);

#endif
