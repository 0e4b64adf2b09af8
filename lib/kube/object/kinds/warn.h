/* Warnings about valid objects. A kind's function appends NUL-terminated messages, which are sent
 * as "Warning: 299" headers. */
#ifndef KUBE_STRATEGY_WARN_H
#define KUBE_STRATEGY_WARN_H

#include "kube/object/kinds/check.h"

/* "text" */
void warn_say(struct buf *out, const char *text);
/* "spec.x[0]: text", about the member `name` of `path`; NULL: about `path` itself. */
void warn_at(struct buf *out, const struct kube_path *path, const char *name, const char *text);
/* "spec.x[0]: before "text" after" */
void warn_quoting(struct buf *out,
                  const struct kube_path *path,
                  const char *before,
                  struct kvs_view text,
                  const char *after);
/* "metadata.name: ...", if the name is not a DNS label but will be used in `where`. */
void warn_of_name(struct buf *out, yyjson_mut_val *object, const char *where);

/* Why a node label is deprecated; NULL if it is not. Static. */
const char *warn_of_node_label(struct kvs_view label);
/* A term of a node selector: "spec...matchExpressions[0].key: LABEL is deprecated since ..." */
void warn_of_node_term(struct buf *out, const struct kube_path *path, yyjson_mut_val *term);

/* Fractional bytes in `map[resource]`; `path` is the map's. */
void warn_of_fraction(struct buf *out,
                      const struct kube_path *path,
                      yyjson_mut_val *map,
                      const char *resource);

/* Addresses and ranges that a future release will refuse, or that have a shorter form. */
void warn_of_ip(struct buf *out, const struct kube_path *path, struct kvs_view text);
void warn_of_range(struct buf *out, const struct kube_path *path, struct kvs_view text);

#endif
