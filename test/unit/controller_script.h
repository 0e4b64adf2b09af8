/* Controllers by example: a script puts objects into a world, has a controller look at a key, and
 * says what it orders. Everything behind `sync` or `do` that is indented is expected, line by line.
 *
 *   omit MEMBER ...                created objects are shown without them from here on
 *   case A PLAIN SENTENCE          a new world at 2026-01-01 00:00:00
 *   use CONTROLLER                 without memory
 *   put RESOURCE KEY {YAML}        apiVersion, kind, name and uid ("u-NAME") are filled in
 *   pod KEY [label=value] [on NODE] [at IP] [ready] [deleting] [{YAML}]
 *   node NAME [label=value] [ready | unready] [{YAML}]
 *   volume NAME SIZE [{YAML}]      available, to be written by one node, of no storage class
 *   claim KEY SIZE [{YAML}]        that wants such a one
 *   remove RESOURCE KEY
 *   wait SECONDS
 *   epoch N                        0: the API server is unreachable; a new number: it is back
 *   caches lag                     from here on each hears only of writes to its own resource
 *   answer CODE [PATH] {YAML}      to what the last sync has asked; for the next one, with those
 * that stand before it sync KEY                       looks only; "-" is the empty key do KEY the
 * same, and then what it orders is done
 *
 * An ordered PUT is shown as the merge patch that it comes to; the precondition that an object
 * still has its present resourceVersion as `unchanged`. */
#ifndef UNIT_CONTROLLER_SCRIPT_H
#define UNIT_CONTROLLER_SCRIPT_H

#include "kube/control/runner/control.h"

struct script_controller {
    const char *name; /* in scripts; NULL ends a list */
    const struct controller *controller;
};

/* Runs all cases of a file and fails with the first that is different. Returns how many there were.
 */
size_t script_run(const char *file, const struct script_controller *controllers);

#endif
