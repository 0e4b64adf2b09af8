/* Flags that set a field of the KubeletConfiguration. Their values are merged into the file's
 * before it is read, so they are checked and applied as the fields are. */
#ifndef KUBELET_FIELD_FLAGS_H
#define KUBELET_FIELD_FLAGS_H

#include "flags/flags.h"
#include "kube/object/json/json.h"

enum { N_FIELD_FLAGS = 28 };

struct field_flags {
    const char *values[N_FIELD_FLAGS]; /* as given; NULL: not given */
};

/* Clears `f`, which must not move afterwards. flags_parse needs an arena. */
void field_flags_add(struct flag_table *table, struct field_flags *f);

/* Sets the given fields in `config`, an object of `doc`. KVS_E_INVALID, in words in `error`;
 * KVS_E_NOMEM. */
KVS_MUST_USE int field_flags_merge(const struct field_flags *f,
                                   yyjson_mut_doc *doc,
                                   yyjson_mut_val *config,
                                   struct kvs_error *error);

#endif
