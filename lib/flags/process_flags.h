/* The flags that all of Kubernetes' programs have: logging, metrics, profiling and TLS.
 *
 *     process_flags_add(&table, &shared);       before process_flags_parse
 *     process_flags_add_tls(&table, &shared);   only for programs that serve HTTPS
 *     process_flags_settle(&shared, error);     afterwards
 *
 * The program then passes `level` and `format` to log_new, `tls` to tls_options.policy, and
 * `disabled_metrics` to metrics_filter. At start-up. */
#ifndef SHARED_PROCESS_FLAGS_H
#define SHARED_PROCESS_FLAGS_H

#include "base/log.h"
#include "base/tls_policy.h"
#include "flags/flags.h"

/* All zero at first. Must not move once its flags are in a table. */
struct process_flags {
    enum log_level level;
    enum log_format format;
    struct tls_policy tls;
    const char *disabled_metrics; /* with commas; NULL: none */
    const char *const *listed;    /* names and values in turn, sorted, then NULL */

    /* As given. */
    const char *level_name;
    unsigned verbosity;
    const char *format_name;
    const char *tls_version;
    struct flag_list named_certificates;
};

void process_flags_add(struct flag_table *table, struct process_flags *p);
void process_flags_add_tls(struct flag_table *table, struct process_flags *p);

/* flags_parse, which also sets `listed`, in the arena of `f`. Flags that are not given have their
 * default there. */
KVS_MUST_USE int process_flags_parse(
    struct process_flags *p, const struct flags *f, int argc, char **argv, struct kvs_error *error);

/* Checks the values and fills in the results. KVS_E_INVALID, in words in `error`. */
KVS_MUST_USE int process_flags_settle(struct process_flags *p, struct kvs_error *error);

#endif
