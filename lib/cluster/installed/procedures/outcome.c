#include "cluster/installed/procedures/outcome.h"

#include <stdio.h>

#include "cluster/installed/services/services.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

const char *outcome_describe(void)
{
    struct host h;

    if (!host_peek(&h)) {
        return "";
    }
    h.proxy_environment = ""; /* only a note of the caller's variables */
    return textf("%s%s%s%s", json_text(host_to_json(&h)), json_text(cluster_to_json(&h.cluster)),
                 text_of(files_read(HOST_KEYS)), services_describe(&h));
}

void outcome_print(const char *before)
{
    if (text_is(before, outcome_describe())) {
        (void)printf("Nothing has changed.\n");
    }
}
