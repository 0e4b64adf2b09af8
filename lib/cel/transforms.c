/* The steps of transformMap and transformMapEntry. Expressions cannot name the map that a loop is
 * building, so it is changed in place. */
#include "cel/collection.h"
#include "cel/library.h"

static CEL_FUNCTION(insert)
{
    struct cel_value map = args[0];
    struct cel_value key;

    if (!cel_map_reserve(run, &map)) {
        return cel_no_memory(run);
    }
    if (cel_map_add(run, &map, &args[1], &args[2])) {
        return map;
    }
    key = cel_to_string(run, &args[1]);
    return cel_fail(run, "insert failed: key %.*s already exists", (int)key.u.text.len,
                    (const char *)key.u.text.data);
}

static CEL_FUNCTION(insert_all)
{
    struct cel_value one[3] = {args[0]};
    struct cel_cursor cursor = {0};

    while (!cel_is_error(&one[0]) && cel_step(run, 1) &&
           args[1].u.ref.class->next(run, &args[1], &cursor, &one[1], &one[2])) {
        one[0] = insert(run, one, 3);
    }
    return one[0];
}

static const struct cel_function functions[] = {
    {"@mapInsert(map(A, B), A, B) -> map(A, B)", insert, NULL, 0},
    {"@mapInsert(map(A, B), map(A, B)) -> map(A, B)", insert_all, NULL, 0},
};

const struct cel_library cel_transforms = {functions, ARRAY_LEN(functions)};
