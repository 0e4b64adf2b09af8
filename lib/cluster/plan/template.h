/* The files of addons/, templates/ and ../migrate/ledgers/, which the build embeds.
 *
 * `$name` stands for a value. Lines between "#if name", an optional "#else" and "#end" depend on
 * whether the value is "true"; such blocks do not nest. Other lines that begin with '#' are
 * dropped. */
#ifndef CLUSTER_PLAN_TEMPLATE_H
#define CLUSTER_PLAN_TEMPLATE_H

#include "cluster/script/scratch.h"

struct template_file {
    const char *name;
    const char *text;
};

extern const struct template_file template_files[]; /* ended by a NULL name */

/* `values` has names and values in turn, and must cover the lines that are used. Values are
 * inserted as they are, so pass users' text through text_quoted. */
const char *template_fill(const char *name, const char *const values[]);

/* The file as it is. */
const char *template_text(const char *name);

static inline const char *template_bool(bool value)
{
    return value ? "true" : "false";
}

#endif
