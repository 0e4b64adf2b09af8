#include "shared/limits.h"

#include <err.h>
#include <stdio.h>
#include <sys/resource.h>

void limits_raise_files(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files); /* as far as it goes */
    }
}

void limits_set_oom_score(int64_t score)
{
    FILE *f;

    if (score == LIMITS_OOM_KEEP) {
        return;
    }
    f = fopen("/proc/self/oom_score_adj", "we");
    if (f != NULL) {
        (void)fprintf(f, "%lld", (long long)score); /* buffered: fclose has the result */
    }
    if (f == NULL || fclose(f) != 0) {
        warn("warning: oomScoreAdj %lld has no effect", (long long)score);
    }
}
