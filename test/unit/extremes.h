/* Gives the numbers, amounts and times of a scene's objects the most extreme values that the API
 * server's validation accepts, so that the sanitizers see what is computed with them.
 *
 * The fields come from the schema: all of each struct that the scene has, whether set or not, and
 * annotations that hold a number. Each takes each value alone. Then seeded rounds change many at
 * once. A failure prints what was changed. The scenes are in extremes/. */
#ifndef UNIT_EXTREMES_H
#define UNIT_EXTREMES_H

#include "kube/object/json/json.h"

/* Valid, with its defaults. Borrowed for the call. */
struct extreme_object {
    yyjson_mut_val *json;
    bool is_new; /* it differs from that of the last call, or this is the first */
};

typedef void extremes_fn(void *ctx, const struct extreme_object *objects, size_t n);

/* Reads extremes/NAME.yaml. The caller frees the document. */
yyjson_mut_doc *extremes_read(const char *name);

/* Calls `fn` for the list `objects` as it is, and then for each variation. Changes the list, which
 * belongs to `doc`. Returns the number of calls. */
size_t extremes_run(yyjson_mut_doc *doc, yyjson_mut_val *objects, extremes_fn *fn, void *ctx);

/* Fails the test if a typed client could not read `object`: a number or a year is out of range. */
void extremes_assert_readable(yyjson_mut_val *object);

#endif
