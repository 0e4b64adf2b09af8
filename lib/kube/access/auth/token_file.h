/* Static tokens from a file, as `--token-auth-file` has them: a line for each, as comma-separated
 * values: token, user, uid, "group1,group2". Constant once it is read. */
#ifndef KUBE_AUTH_TOKEN_FILE_H
#define KUBE_AUTH_TOKEN_FILE_H

#include "kube/object/rest/user.h"
#include "kvstore/err.h"

struct token_file;

/* KVS_E_IO, KVS_E_INVALID (a line that says too little), KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int
token_file_open(const char *path, struct token_file **ret_file, struct kvs_error *error);
/* From the file's text; `path` is for `error`. */
KVS_MUST_USE int token_file_read(const char *path,
                                 struct kvs_view text,
                                 struct token_file **ret_file,
                                 struct kvs_error *error);
/* NULL is allowed. */
void token_file_free(struct token_file *f);

/* Borrowed; NULL if no user has this token. */
const struct kube_user *token_file_find(const struct token_file *f, struct kvs_view token);

#endif
