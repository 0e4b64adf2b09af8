/* The flags that kube-scheduler and kube-controller-manager share: the connection to the cluster,
 * leader election, and their HTTPS port.
 *
 *     component_flags_init(&shared, &options);    `options` has its name and port
 *     component_flags_add(&table, &shared);       and process_flags_add... for `shared.process`
 *     component_flags_settle(&shared, error);     after flags_parse; completes `options`
 *
 * At start-up. */
#ifndef SHARED_COMPONENT_FLAGS_H
#define SHARED_COMPONENT_FLAGS_H

#include "base/arena.h"
#include "kube/control/component/component.h"
#include "flags/process_flags.h"

/* Must not move. The options borrow from it until component_flags_fini. */
struct component_flags {
    struct kube_component_options *options;
    struct arena arena; /* also for flags_parse */
    struct process_flags process;
    const char *prefix;
    const char *gates;
};

/* Sets the defaults in `options`, which it borrows. */
void component_flags_init(struct component_flags *c, struct kube_component_options *options);
void component_flags_fini(struct component_flags *c);

void component_flags_add(struct flag_table *table, struct component_flags *c);

/* KVS_E_INVALID, in words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int component_flags_settle(struct component_flags *c, struct kvs_error *error);

#endif
