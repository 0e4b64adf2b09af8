/* Pressure stall information, from the files of a cgroup of version 2. */
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "kube/node/kubelet/resources/usage.h"

/* "some avg10=0.12 avg60=0.03 avg300=0.00 total=4711" */
static bool read_stall(const char *text, const char *kind, struct kubelet_stall *ret)
{
    static const char *const keys[] = {" avg10=", " avg60=", " avg300="};
    static const char total[] = " total=";
    struct kubelet_stall stall;
    const char *at = strstr(text, kind);
    char *end;

    if (at == NULL) {
        return false;
    }
    at += strlen(kind);
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        if (strncmp(at, keys[i], strlen(keys[i])) != 0) {
            return false;
        }
        stall.percent[i] = strtod(at + strlen(keys[i]), &end);
        at = end;
    }
    if (strncmp(at, total, strlen(total)) != 0) {
        return false;
    }
    stall.total_us = strtoull(at + strlen(total), NULL, 10);
    *ret = stall;
    return true;
}

void kubelet_usage_pressure(kubelet_cgroup_read_fn *read_file,
                            void *ctx,
                            struct kubelet_psi ret[KUBELET_PSI_COUNT])
{
    static const char *const files[] = {"cpu.pressure", "memory.pressure", "io.pressure"};
    BUF(text);

    for (size_t i = 0; i < KUBELET_PSI_COUNT; i++) {
        ret[i] = (struct kubelet_psi){0};
        buf_clear(&text);
        read_file(ctx, "", files[i], &text);
        buf_append_u8(&text, 0);
        ret[i].is_known = read_stall((const char *)text.data, "some", &ret[i].some);
        /* Older kernels have no such line for the CPU. */
        (void)read_stall((const char *)text.data, "full", &ret[i].full);
    }
}
