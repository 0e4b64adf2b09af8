/* Tokens in secrets of type kubernetes.io/service-account-token, which Kubernetes calls legacy
 * tokens. The API server labels a secret with the day of its token's last use; a controller marks
 * unused ones as invalid, and later deletes them.
 *
 * Pure; any thread that owns the caches. */
#ifndef KUBE_AUTH_SECRET_TOKEN_H
#define KUBE_AUTH_SECRET_TOKEN_H

#include "kube/access/auth/account_token.h"
#include "kube/object/cache/cache.h"
#include "kube/object/json/json.h"
#include "kube/object/text/timestamp.h"

#define KUBE_TOKEN_TYPE          "kubernetes.io/service-account-token"
#define KUBE_TOKEN_LAST_USED     "kubernetes.io/legacy-token-last-used"
#define KUBE_TOKEN_INVALID_SINCE "kubernetes.io/legacy-token-invalid-since"
/* A ConfigMap in kube-system. Its key "since" is the day from which uses have been recorded. */
#define KUBE_TOKEN_TRACKING "kube-apiserver-legacy-service-account-token-tracking"

enum { KUBE_TOKEN_DAY_S = 24 * 3600 };

/* "2026-01-31" for seconds since 1970, in UTC; a view of `text`. */
struct kvs_view kube_token_day(int64_t seconds, char text[KUBE_TIME_TEXT_MAX]);

/* The start of such a day, in seconds since 1970. False if `day` is invalid. */
bool kube_token_day_parse(struct kvs_view day, int64_t *ret_s);

/* True if a use of the secret's token at `now_s` is already recorded. */
bool kube_token_use_is_recorded(yyjson_mut_val *secret, int64_t now_s);

/* True if the account lists the secret, as it does those that Kubernetes generated before 1.24. */
bool kube_token_is_generated(yyjson_mut_val *account, struct kvs_view secret);

/* True if the claims are those of a token that was issued for a secret. */
bool kube_token_is_of_secret(const struct kube_account_token *claims);

/* What the caller has to record or report about a use of such a token. */
struct kube_token_use {
    const struct kube_item *unrecorded; /* the secret, borrowed; NULL: there is nothing to record */
    bool is_generated;
    bool is_invalidated; /* by its label */
};

/* Checks `token`, whose signature is verified, against its secret and account. Allocates in
 * `arena`. KVS_E_INVALID: it is rejected, and `use` is still valid; KVS_E_NOMEM. */
KVS_MUST_USE int kube_secret_token_check(struct arena *arena,
                                         const struct kube_cache *secrets,
                                         const struct kube_cache *accounts,
                                         struct kvs_view token,
                                         const struct kube_account_token *claims,
                                         int64_t now_s,
                                         struct kube_token_use *use);

#endif
