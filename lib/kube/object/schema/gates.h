/* Kubernetes' feature gates: which exist, which are on, and which API fields they guard. The tables
 * are constant. Any thread. */
#ifndef KUBE_SCHEMA_GATES_H
#define KUBE_SCHEMA_GATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

enum { KUBE_N_GATES = 179 };

enum kube_stage { KUBE_STAGE_ALPHA, KUBE_STAGE_BETA, KUBE_STAGE_GA, KUBE_STAGE_DEPRECATED };

struct kube_gate {
    const char *name;
    enum kube_stage stage; /* in 1.32 */
    bool is_default_on;    /* in 1.32 */
    uint8_t on_since;      /* minor release from which it is on by default; 0: none up to 1.34 */
    bool is_switchable;    /* Keelson implements both states */
};

extern const struct kube_gate kube_gate_table[KUBE_N_GATES];

/* NULL if there is no such gate. */
const struct kube_gate *kube_gate_find(struct kvs_view name);

/* What a program runs with. All zero: the defaults. */
struct kube_gates {
    bool is_switched[KUBE_N_GATES]; /* away from its default */
};

/* Applies a --feature-gates value, "A=true,B=false", to `gates`. KVS_E_INVALID, with the gate's
 * name in `error`, if it is unknown or cannot be switched; `gates` is then unchanged. */
KVS_MUST_USE int
kube_gates_parse(const char *list, struct kube_gates *gates, struct kvs_error *error);

/* `name` has to be in the table. `gates` NULL: the defaults. */
bool kube_gates_is_on(const struct kube_gates *gates, const char *name);

/* What happens to a guarded field while its gate is off. */
enum kube_drop {
    KUBE_DROP_FIELD,
    KUBE_DROP_TO_DEFAULT, /* the string becomes "Default" */
    KUBE_DROP_OWNER,      /* the object that has it is removed, unless the string is empty */
    KUBE_DROP_VOLUME,     /* the volume is removed, with its mounts */
    KUBE_DROP_STATUS,     /* like FIELD, also in a write to the status subresource */
    KUBE_DROP_POD_STATUS, /* like FIELD, but only a use in the old spec keeps it */
};

struct kube_gated_field {
    uint16_t message; /* enum kube_message_id */
    enum kube_drop drop;
    const char *field;
    const char *gate;
};

/* The fields of gates that can be off, at most 64; NULL after the last. */
const struct kube_gated_field *kube_gated_field_at(size_t i);

#endif
