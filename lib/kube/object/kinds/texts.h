/* Checks of text members for which "" is as wrong as any other text, and of lists of texts. */
#ifndef KUBE_STRATEGY_TEXTS_H
#define KUBE_STRATEGY_TEXTS_H

#include "kube/object/kinds/check.h"

/* The text of a member or of an item; "" if there is none. Borrowed. */
struct kvs_view check_text_of(yyjson_mut_val *value);

/* A member that may be absent, but not be anything else than one of `supported`. */
void check_choice(const struct check *c, const char *name, const char *const *supported, size_t n);
/* The same, and absent is "": what Go keeps as a plain text. */
void check_plain_choice(const struct check *c,
                        const char *name,
                        const char *const *supported,
                        size_t n);
bool check_is_among(struct kvs_view text, const char *const *supported, size_t n);

/* Has to be there, and obey the grammar; `why` is what is missing. */
void check_filled(const struct check *c, const char *name, const char *why, kube_name_fn grammar);
/* Obeys the grammar even if it is empty or absent. */
void check_always(const struct check *c, const char *name, kube_name_fn grammar);
/* May be absent, but not empty. */
void check_if_set(const struct check *c, const char *name, kube_name_fn grammar);

/* An item of a list of texts. */
void check_item(const struct check *item, kube_name_fn grammar);
/* Says that the text was there before; the first time says nothing. */
void check_item_once(const struct check *item);
bool check_list_has(yyjson_mut_val *list, const char *text);

/* An error that quotes a list of texts of a Go type: []networking.PolicyType{"a"}. */
void check_say_list(const struct check *c, const char *name, const char *type, const char *why);

/* One error for all that the grammar says, joined: as Kubernetes does where it returns one text. */
void check_say_joined(const struct check *c,
                      struct kvs_view text,
                      const struct kube_name_messages *messages,
                      const char *between);

/* Drivers of volumes are called like this. */
void check_driver_name(const struct check *c, const char *name);
/* "acme.io/foo": a domain and a path. */
void check_domain_path(const struct check *c, const char *name);
/* What the API calls a kind or an object that it knows nothing of; both have to be there. */
void check_reference(const struct check *ref, const char *kind_missing, const char *name_missing);

#endif
