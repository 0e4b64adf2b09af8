/* Checks the files that flags and configuration fields name before a server starts, so that none
 * fails only when it is first used. Errors name the setting, the file and the cause. */
#ifndef SERVER_SHARED_NAMED_FILES_H
#define SERVER_SHARED_NAMED_FILES_H

#include <stddef.h>

#include "base/attr.h"
#include "base/tls_policy.h"
#include "kvstore/err.h"

enum named_kind {
    NAMED_TEXT, /* a readable file, which the program parses when it starts */
    NAMED_CERTS,
    NAMED_CERT_KEY, /* the key of the row before; neither may be given alone */
    NAMED_KEY,
    NAMED_KUBECONFIG, /* with the files that it names */
    NAMED_DIRECTORY,
    NAMED_ANY,    /* a readable file or directory */
    NAMED_OUTPUT, /* a file that the program opens or replaces when it starts */
};

/* What it means if the file does not exist. */
enum named_need {
    NAMED_REQUIRED,
    NAMED_EXPECTED, /* a warning, also if it is unreadable: it is tried again later */
    NAMED_OPTIONAL,
};

struct named_file {
    const char *setting; /* "--kubeconfig" */
    const char *path;    /* NULL or "": not given */
    enum named_kind kind;
    enum named_need need;
};

enum { NAMED_FILES_MAX = 128 };

/* The files that were checked; their strings are borrowed. All zero is empty. */
struct named_files {
    struct named_file items[NAMED_FILES_MAX];
    size_t n;
    const char *failed; /* the setting whose check failed; NULL: none */
};

/* Stops at the first bad file. Pipes and devices are not read. Inputs stay readable after
 * confine_self. */
KVS_MUST_USE int named_files_check(struct named_files *all,
                                   const struct named_file *files,
                                   size_t n,
                                   struct kvs_error *error);

/* The same for the pairs of --tls-sni-cert-key. */
KVS_MUST_USE int named_files_check_sni(struct named_files *all,
                                       const struct tls_policy *policy,
                                       struct kvs_error *error);

/* Installers pass empty values for what they leave unset: these become NULL. */
void named_files_drop_empty(const char **const *paths, size_t n);

/* Prints the error that ends a program. If it is about one of the files, its setting comes first.
 */
void named_files_print_error(const struct named_files *all,
                             const char *program,
                             const struct kvs_error *error);

#endif
