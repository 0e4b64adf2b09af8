/* The CAs that sign CertificateSigningRequests: --cluster-signing-*-file. */
#ifndef CONTROLLER_MANAGER_SIGNERS_H
#define CONTROLLER_MANAGER_SIGNERS_H

#include "flags/flags.h"
#include "kube/control/controllers/config.h"
#include "shared/named_files.h"

enum { N_SIGNERS = 4 };

struct signer {
    const char *cert_file;
    const char *key_file;
};

/* All zero at first. Must not move once its flags are in a table. */
struct signers {
    struct signer all;
    struct signer each[N_SIGNERS];
    bool approve_serving;
};

void signers_add_flags(struct flag_table *table, struct signers *s);

/* Checks the flags and sets the callbacks of `config`, which borrows `s`. The files are read for
 * each request, so they can be replaced. KVS_E_INVALID, in words in `error`. */
KVS_MUST_USE int
signers_settle(struct signers *s, struct controllers_config *config, struct kvs_error *error);

KVS_MUST_USE int
signers_check_files(const struct signers *s, struct named_files *all, struct kvs_error *error);

#endif
