#include "kube/object/schema/version.h"

#include "base/metrics.h"

/* goVersion and compiler are what clients print as they find it; they name what this is. */
void kube_version_write(const char *version, unsigned minor, struct buf *to)
{
    buf_append_str(to, "{\n  \"major\": \"" KUBE_VERSION_MAJOR "\",\n"
                       "  \"minor\": \"" KUBE_VERSION_MINOR "\",\n");
    buf_printf(to,
               "  \"emulationMajor\": \"1\",\n  \"emulationMinor\": \"%u\",\n"
               "  \"minCompatibilityMajor\": \"1\",\n  \"minCompatibilityMinor\": \"%u\",\n",
               minor, minor - 1);
    buf_printf(to, "  \"gitVersion\": \"%s\",\n", version != NULL ? version : KUBE_VERSION);
    buf_append_str(to, "  \"gitCommit\": \"" KUBE_GIT_COMMIT "\",\n"
                       "  \"gitTreeState\": \"clean\",\n"
                       "  \"buildDate\": \"1970-01-01T00:00:00Z\",\n"
                       "  \"goVersion\": \"none\",\n"
                       "  \"compiler\": \"cc\",\n"
                       "  \"platform\": \"linux/" KUBE_ARCHITECTURE "\"\n}");
}

void kube_version_metrics(struct buf *to)
{
    metrics_head(
        to, "kubernetes_build_info", "gauge",
        "[ALPHA] A metric with a constant '1' value labeled by major, minor, git version.");
    metrics_u64(to, "kubernetes_build_info",
                "git_version=\"" KUBE_VERSION "\",major=\"" KUBE_VERSION_MAJOR
                "\",minor=\"" KUBE_VERSION_MINOR "\",platform=\"linux/" KUBE_ARCHITECTURE "\"",
                1);
}
