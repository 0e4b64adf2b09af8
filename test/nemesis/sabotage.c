/* Linked into kvstored_sabotaged: KEELSON_SABOTAGE names its fault. */
#include <stdlib.h>
#include <string.h>

#include "base/sabotage.h"

enum sabotage sabotage_now;

__attribute__((constructor)) static void sabotage_choose(void)
{
    const char *chosen = getenv("KEELSON_SABOTAGE");

#define X(name, text)                                                                              \
    if (chosen != NULL && strcmp(chosen, text) == 0) {                                             \
        sabotage_now = SABOTAGE_##name;                                                            \
    }
    SABOTAGE_MAP(X)
#undef X
}
