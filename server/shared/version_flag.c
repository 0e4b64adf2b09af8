#include "shared/version_flag.h"

#include <stdio.h>
#include <string.h>

#include "flags/release.h"
#include "kube/object/schema/version.h"

/* The values of /version, as Go prints a struct. Kubernetes leaves the same fields empty. */
static void print_raw(void)
{
    (void)printf("version.Info{Major:\"%s\", Minor:\"%s\", EmulationMajor:\"\", "
                 "EmulationMinor:\"\", MinCompatibilityMajor:\"\", MinCompatibilityMinor:\"\", "
                 "GitVersion:\"%s%s\", GitCommit:\"%s\", GitTreeState:\"clean\", "
                 "BuildDate:\"1970-01-01T00:00:00Z\", GoVersion:\"none\", Compiler:\"cc\", "
                 "Platform:\"linux/%s\"}\n",
                 KUBE_VERSION_MAJOR, KUBE_VERSION_MINOR, KUBE_VERSION, release_suffix(),
                 KUBE_GIT_COMMIT, KUBE_ARCHITECTURE);
}

int version_flag_print(const char *value, bool *ret_printed, struct kvs_error *error)
{
    const struct flag prints = {.type = FLAG_BOOL, .target = ret_printed};

    *ret_printed = value != NULL && strcmp(value, "raw") == 0;
    if (*ret_printed) {
        print_raw();
    } else if (value != NULL && flag_assign(&prints, value) != 0) {
        return flag_invalid(error, "version", value, "use no value, or raw");
    } else if (*ret_printed) {
        (void)printf("Kubernetes %s%s\n", KUBE_VERSION, release_suffix());
    }
    return 0;
}
