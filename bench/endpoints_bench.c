/* What a changed pod costs the controllers of Endpoints and EndpointSlices: CPU, without the API.
 *
 *   endpoints_bench [pods] [services]
 *
 * All services select all pods. One pod is replaced, as a rollout does it: it is marked, goes, and
 * another one comes and becomes ready. */
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "kube/control/controllers/controllers.h"
#include "unit/kube_world.h"

enum { REPLACED = 5 };

static double cpu_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void put_pod(struct kube_world *w, unsigned n, const char *metadata, bool is_ready)
{
    char json[1024];

    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%05u','namespace':'a','uid':'u%05u',"
        "'labels':{'app':'web'}%s},'spec':{'nodeName':'n%u','containers':[{'name':'c','image':'i',"
        "'ports':[{'name':'http','containerPort':80}]}]},'status':{'phase':'Running','podIP':"
        "'10.%u.%u.%u','conditions':[{'type':'Ready','status':'%s','lastTransitionTime':"
        "'2026-01-01T00:00:00Z'}]}}",
        n, n, metadata, n % 500, n >> 16, n >> 8 & 255, n & 255, is_ready ? "True" : "False");
    world_put(w, json);
}

static void put_service(struct kube_world *w, unsigned n)
{
    char json[512];

    (void)snprintf(json, sizeof json,
                   "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s%02u','namespace':'a',"
                   "'uid':'us%02u'},'spec':{'selector':{'app':'web'},'ports':[{'port':80,"
                   "'targetPort':'http'}]}}",
                   n, n);
    world_put(w, json);
}

static void replace(struct kube_world *w, unsigned old, unsigned new)
{
    char key[16];

    put_pod(w, old, ",'deletionTimestamp':'2026-01-01T00:00:00Z'", true);
    world_advance(w, 1000);
    (void)snprintf(key, sizeof key, "a/p%05u", old);
    world_remove(w, "pods", key);
    put_pod(w, new, "", false);
    world_advance(w, 1000);
    put_pod(w, new, "", true);
    world_advance(w, 1000);
}

int main(int argc, char **argv)
{
    static const struct controller *const controllers[] = {&controller_endpoint_slice,
                                                           &controller_endpoints, NULL};
    unsigned pods = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 10000;
    unsigned services = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 22;
    struct kube_world *w = world_new();
    uint64_t revision;
    double begun;

    kvs_alloc_exit_on_failure();
    for (unsigned i = 0; i < pods; i++) {
        put_pod(w, i, "", true);
    }
    for (unsigned i = 0; i < services; i++) {
        put_service(w, i);
    }
    begun = cpu_s();
    world_control(w, controllers);
    world_advance(w, 1000);
    (void)printf("%u pods behind %u services: %.2f s to begin with\n", pods, services,
                 cpu_s() - begun);
    begun = cpu_s();
    revision = w->revision;
    for (unsigned i = 0; i < REPLACED; i++) {
        replace(w, i, pods + i);
    }
    (void)printf("a replaced pod: %.0f ms, %.1f writes\n", (cpu_s() - begun) * 1000 / REPLACED,
                 (double)(w->revision - revision) / REPLACED - 4);
    world_free(w);
    return 0;
}
