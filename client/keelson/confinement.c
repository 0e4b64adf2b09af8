#include "confinement.h"

#include <stdio.h>

#include "base/confine.h"

void confinement_add(yyjson_mut_val *groups, const char *name, pid_t pid)
{
    char text[CONFINE_TEXT_MAX];

    if (pid != 0) {
        const char *applied = confine_describe(pid, text) ? textf("%s", text) : "none";
        const char *names = json_str(groups, applied);

        json_set_str(groups, applied, textf("%s%s%s", names, *names != '\0' ? ", " : "", name));
    }
}

void confinement_print(yyjson_mut_val *groups)
{
    const char *line = "";

    JSON_EACH_KEY(key, groups) {
        const char *applied = json_str(key, "");

        line = textf("%s%s%s (%s)", line, *line != '\0' ? "; " : "", applied,
                     json_str(groups, applied));
    }
    if (*line != '\0') {
        (void)printf("confinement: %s\n", line);
    }
}
