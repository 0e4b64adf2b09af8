/* Checks of string members for which "" is not special, and of lists of strings. */
#ifndef KUBE_STRATEGY_TEXTS_H
#define KUBE_STRATEGY_TEXTS_H

#include "kube/object/kinds/check.h"

/* The text of a member or of an item; "" if there is none. Borrowed. */
struct kvs_view check_text_of(yyjson_mut_val *value);

/* A member that is absent or one of `supported`. */
void check_choice(const struct check *c, const char *name, const char *const *supported, size_t n);
/* The same, but absent counts as "", as for a plain string in Go. */
void check_plain_choice(const struct check *c,
                        const char *name,
                        const char *const *supported,
                        size_t n);

/* Required, and must match the grammar; `why` is the message if it is missing. */
void check_filled(const struct check *c, const char *name, const char *why, kube_name_fn grammar);
/* Must match the grammar even if it is empty or absent. */
void check_always(const struct check *c, const char *name, kube_name_fn grammar);
/* May be absent, but not empty. */
void check_if_set(const struct check *c, const char *name, kube_name_fn grammar);

/* An item of a list of strings. */
void check_item(const struct check *item, kube_name_fn grammar);
/* Reports the item if it duplicates an earlier one. */
void check_item_once(const struct check *item);
bool check_list_has(yyjson_mut_val *list, const char *text);

/* An error that quotes a list of strings with its Go type: []networking.PolicyType{"a"}. */
void check_say_list(const struct check *c, const char *name, const char *type, const char *why);

/* Joins all of a grammar's messages into one error, as Kubernetes does in some places. */
void check_say_joined(const struct check *c,
                      struct kvs_view text,
                      const struct kube_name_messages *messages,
                      const char *between);

/* The name of a CSI driver. */
void check_driver_name(const struct check *c, const char *name);
/* "acme.io/foo": a domain and a path. */
void check_domain_path(const struct check *c, const char *name);
/* A reference to an object of any kind; kind and name are required. */
void check_reference(const struct check *ref, const char *kind_missing, const char *name_missing);

#endif
