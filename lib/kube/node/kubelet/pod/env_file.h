/* The files that fileKeyRef reads: lines of NAME='value', where the value may span lines, and
 * comments. NAME=value, the form of Kubernetes 1.34, works too. Pure; any thread. */
#ifndef KUBE_KUBELET_ENV_FILE_H
#define KUBE_KUBELET_ENV_FILE_H

#include <stdbool.h>

#include "kvstore/types.h"

enum { KUBELET_ENV_FILE_MAX = 1 << 20 };

/* Finds the first definition of `key`; `ret_value` borrows from `text`, and is empty if there is
 * none. False if the text is malformed up to there; `ret_value` then starts at the faulty line. */
bool kubelet_env_file_find(struct kvs_view text, struct kvs_view key, struct kvs_view *ret_value);

#endif
