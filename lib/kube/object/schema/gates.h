/* Kubernetes' feature gates and the emulated version. Together they decide which fields are kept,
 * which resources are served, and the default roles. The tables are constant. Any thread. */
#ifndef KUBE_SCHEMA_GATES_H
#define KUBE_SCHEMA_GATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

/* The releases of Kubernetes 1.x that can be emulated. The default is the one whose published
 * types the schema reproduces. */
enum { KUBE_MINOR_OLDEST = 32, KUBE_MINOR_DEFAULT = 36, KUBE_MINOR_LATEST = 37 };

enum kube_gate {
    KUBE_GATE_NONE, /* always on */
#define KUBE_GATE(name, states) KUBE_GATE_##name,
#include "kube/gate_list.inc"
#undef KUBE_GATE
    KUBE_N_GATES
};

enum kube_gate_support {
    KUBE_GATE_IS_FIXED,      /* can only be set to its default */
    KUBE_GATE_IS_SWITCHABLE, /* both states are implemented */
    KUBE_GATE_IS_MISSING,    /* off, even where Kubernetes has it on */
};

enum kube_gate_support kube_gate_support(enum kube_gate gate);
const char *kube_gate_name(enum kube_gate gate);
/* KUBE_GATE_NONE if there is no such gate. */
enum kube_gate kube_gate_find(struct kvs_view name);

/* What a program runs with. All zero, or a NULL pointer: the default release and gates. */
struct kube_gates {
    uint8_t minor;                  /* 0: KUBE_MINOR_DEFAULT */
    bool is_switched[KUBE_N_GATES]; /* away from its default */
};

/* The emulated version: 32 for 1.32. */
static inline unsigned kube_gates_minor(const struct kube_gates *gates)
{
    return gates == NULL || gates->minor == 0 ? (unsigned)KUBE_MINOR_DEFAULT : gates->minor;
}

bool kube_gates_is_on(const struct kube_gates *gates, enum kube_gate gate);

/* Fills `gates` from --emulated-version ("1.34", "kube=1.34") and --feature-gates
 * ("A=true,B=false"); either may be NULL. KVS_E_INVALID, with the cause in `error`. */
KVS_MUST_USE int kube_gates_parse(const char *version,
                                  const char *list,
                                  struct kube_gates *gates,
                                  struct kvs_error *error);

/* Sets one gate. Returns NULL, or a static text that says why it cannot be set. */
const char *kube_gates_set(struct kube_gates *gates, struct kvs_view name, struct kvs_view value);

/* Appends the metric kubernetes_feature_enabled. */
void kube_gates_metrics(const struct kube_gates *gates, struct buf *to);

#endif
