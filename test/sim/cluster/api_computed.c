/* Tokens, the removal of node directories, and the three metrics APIs. The load is the key "total"
 * of the ConfigMap "load", in thousandths, and the ready pods that are asked about share it
 * equally. */
#include <stdlib.h>

#include "api.h"
#include "base/view.h"
#include "cluster.h"
#include "kube/object/text/timestamp.h"
#include "objects.h"

static const char *time_text(int64_t from_now_s)
{
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print((struct kube_time){(int64_t)(sim_wall_ms() / 1000) + from_now_s, 0},
                          text);
    return sim_text("%s", text);
}

static bool pod_is_measured(const struct object *pod, const char *path)
{
    return object_has(pod, "Ready") &&
           strstr(path, sim_text("app%%3D%s", object_text(pod, "/metadata/labels/app"))) != NULL;
}

static void append_pods(struct buf *to, const char *path, long total)
{
    const char *comma = "";
    long n = 0;

    EACH_OBJECT(pod, KUBE_RES_POD) {
        n += pod_is_measured(pod, path);
    }
    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (pod_is_measured(pod, path)) {
            buf_printf(to,
                       "%s{\"metadata\":{\"name\":\"%s\"},\"describedObject\":{\"name\":\"%s\"},"
                       "\"timestamp\":\"%s\",\"window\":\"10s\",\"value\":\"%ldm\",\"containers\":"
                       "[{\"name\":\"main\",\"usage\":{\"cpu\":\"%ldm\"}}]}",
                       comma, pod->name, pod->name, time_text(0), total / n, total / n);
            comma = ",";
        }
    }
}

static unsigned append_metrics(struct buf *to, const char *path)
{
    const struct object *load = objects_find(KUBE_RES_CONFIG_MAP, CLUSTER_NAMESPACE, "load");
    long total = strtol(object_text(load, "/data/total"), NULL, 10);

    if (load == NULL) {
        return 503;
    }
    if (strstr(path, "/namespaces/") == NULL) {
        buf_append_str(to, "{\"versions\":[{\"version\":\"v1beta1\"}]}");
        return 200;
    }
    buf_append_str(to, "{\"items\":[");
    if (strstr(path, "/pods") != NULL) {
        append_pods(to, path, total);
    } else {
        buf_printf(to, "{\"timestamp\":\"%s\",\"value\":\"%ldm\"}", time_text(0), total);
    }
    buf_append_str(to, "]}");
    return 200;
}

bool api_computed_serve(struct exchange *x)
{
    const char *path = (const char *)x->path.data;
    struct buf body = {0};
    unsigned code = 201;

    if (view_ends_with(buf_view(&x->path), "/token") && same(x->method, "POST")) {
        buf_printf(&body, "{\"status\":{\"token\":\"token\",\"expirationTimestamp\":\"%s\"}}",
                   time_text(3607));
    } else if (strstr(path, "metrics.k8s.io") != NULL) {
        code = append_metrics(&body, path);
    } else if (strstr(path, "/proxy/volumes/") != NULL) {
        code = 200;
    } else {
        return false;
    }
    network_answer(x, code, buf_view(&body), 0);
    buf_fini(&body);
    return true;
}
