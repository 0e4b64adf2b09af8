/* A container's reads and writes on block devices, from the files of its cgroup. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kube/node/kubelet/resources/usage.h"

/* Lines are "8:0 Read 12" in version 1, and "8:0 rbytes=4096 wbytes=0 rios=1 wios=0" in 2. */
static const struct source {
    int version;
    const char *controller;
    const char *file;
    const char *keys[KUBELET_IO_COUNTS];
} sources[] = {
    {1, "blkio", "blkio.throttle.io_serviced", {" Read ", " Write "}},
    {1, "blkio", "blkio.throttle.io_service_bytes", {NULL, NULL, " Read ", " Write "}},
    {2, "io", "io.stat", {" rios=", " wios=", " rbytes=", " wbytes="}},
};

static struct kubelet_io *device_of(struct kubelet_io **list, const char *line, struct arena *arena)
{
    struct kubelet_io wanted = {0};

    (void)snprintf(wanted.device, sizeof wanted.device, "%.*s", (int)strspn(line, "0123456789:"),
                   line);
    while (*list != NULL && strcmp((*list)->device, wanted.device) != 0) {
        list = &(*list)->next;
    }
    if (*list == NULL) {
        *list = arena_calloc(arena, 1, sizeof wanted);
        **list = wanted;
    }
    return *list;
}

static void parse(char *text, const struct source *s, struct kubelet_io **list, struct arena *arena)
{
    const char *line;

    while ((line = strsep(&text, "\n")) != NULL) {
        for (size_t i = 0; i < KUBELET_IO_COUNTS; i++) {
            const char *at = s->keys[i] != NULL ? strstr(line, s->keys[i]) : NULL;

            if (at != NULL) {
                device_of(list, line, arena)->counts[i] =
                    strtoull(at + strlen(s->keys[i]), NULL, 10);
            }
        }
    }
}

struct kubelet_io *
kubelet_usage_io(int version, kubelet_cgroup_read_fn *read_file, void *ctx, struct arena *arena)
{
    struct kubelet_io *list = NULL;

    for (const struct source *s = sources; s < sources + ARRAY_LEN(sources); s++) {
        BUF(text);

        if (s->version == version) {
            read_file(ctx, s->controller, s->file, &text);
            buf_append_u8(&text, 0);
            parse((char *)text.data, s, &list, arena);
        }
    }
    return list;
}
