#include "flags/release.h"

const char *release_version(void)
{
    return KEELSON_VERSION;
}

const char *release_suffix(void)
{
    return "+keelson." KEELSON_VERSION;
}
