/* The functions that come with the language, and the extensions that most users of it expect. */
#ifndef CEL_LIBRARY_H
#define CEL_LIBRARY_H

#include "cel/env.h"

/* Operators, conversions, times, and the names of types. KVS_E_NOMEM. */
KVS_MUST_USE int cel_env_add_standard(struct cel_env *env);

extern const struct cel_library cel_operators;   /* +, ==, in, [], size() */
extern const struct cel_library cel_conversions; /* int(), string(), ... */
extern const struct cel_library cel_times;       /* getHours() and the like */
extern const struct cel_library cel_patterns;    /* matches() */
extern const struct cel_library cel_matching;    /* contains(), startsWith(), endsWith() */

/* Not part of cel_env_add_standard: */

extern const struct cel_library cel_strings;    /* charAt(), split(), trim(), ... */
extern const struct cel_library cel_formatting; /* format() */
extern const struct cel_library cel_math;       /* math.abs(), math.greatest(), ... */
extern const struct cel_library cel_encoders;   /* base64.encode(), base64.decode() */
extern const struct cel_library cel_optionals;  /* optional.of(), orValue(), ...: CEL_OPTIONALS */
extern const struct cel_library cel_sets;       /* sets.contains(), ... */
extern const struct cel_library cel_lists;      /* slice(), sort(), distinct(), ... */
extern const struct cel_library cel_transforms; /* for CEL_TWO_VARIABLES */
extern const struct cel_library cel_optional_items; /* first(), last(), unwrapOpt() */

#endif
