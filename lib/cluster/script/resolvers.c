#include "cluster/script/resolvers.h"

#include <stdio.h>
#include <string.h>

static void resolvers_read(struct resolvers *r, const char *path)
{
    FILE *file = fopen(path, "re");
    char line[512];
    size_t len = 0;

    if (file == NULL) {
        return;
    }
    r->text[0] = '\0';
    while (fgets(line, sizeof line, file) != NULL) {
        char server[64] = "";
        int line_len = (int)strcspn(line, "\n");

        if (sscanf(line, " nameserver %63s", server) == 1 &&
            (strncmp(server, "127.", 4) == 0 || strcmp(server, "::1") == 0)) {
            r->has_loopback = true;
        } else if (line[0] != '#' && len + (size_t)line_len + 1 < sizeof r->text) {
            len += (size_t)snprintf(r->text + len, sizeof r->text - len, "%.*s\n", line_len, line);
            r->are_reachable = r->are_reachable || server[0] != '\0';
        }
    }
    (void)fclose(file);
}

void resolvers_find(struct resolvers *ret_resolvers)
{
    *ret_resolvers = (struct resolvers){0};
    resolvers_read(ret_resolvers, "/etc/resolv.conf");
    if (!ret_resolvers->are_reachable) {
        /* The servers behind systemd's stub. */
        resolvers_read(ret_resolvers, "/run/systemd/resolve/resolv.conf");
    }
}
