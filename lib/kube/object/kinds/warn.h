/* Warnings: what a client should know though its object is valid. A kind's function appends texts,
 * each ended by a 0 byte; they leave the server as "Warning: 299" fields. */
#ifndef KUBE_STRATEGY_WARN_H
#define KUBE_STRATEGY_WARN_H

#include "kube/object/kinds/check.h"

/* "text" */
void warn_say(struct buf *out, const char *text);
/* "spec.x[0]: text", about a member of the place that `path` stands for; NULL: about itself. */
void warn_at(struct buf *out, const struct kube_path *path, const char *name, const char *text);
/* "spec.x[0]: before "text" after" */
void warn_quoting(struct buf *out,
                  const struct kube_path *path,
                  const char *before,
                  struct kvs_view text,
                  const char *after);
/* "metadata.name: ...", if it is no DNS label but will stand in `where`. */
void warn_of_name(struct buf *out, yyjson_mut_val *object, const char *where);

/* Why a label of nodes should not be used any more; NULL: it may. Static. */
const char *warn_of_node_label(struct kvs_view label);
/* A term of a node selector: "spec...matchExpressions[0].key: LABEL is deprecated since ..." */
void warn_of_node_term(struct buf *out, const struct kube_path *path, yyjson_mut_val *term);

/* Parts of a byte in `map[resource]`, which `path` stands for. */
void warn_of_fraction(struct buf *out,
                      const struct kube_path *path,
                      yyjson_mut_val *map,
                      const char *resource);

/* Addresses and ranges that a future release will refuse, or that have a shorter form. */
void warn_of_ip(struct buf *out, const struct kube_path *path, struct kvs_view text);
void warn_of_range(struct buf *out, const struct kube_path *path, struct kvs_view text);

#endif
