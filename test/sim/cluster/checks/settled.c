/* Waiting for convergence, and its checks for all objects, pods, nodes and namespaces. */
#include <stdarg.h>
#include <stdio.h>

#include "api.h"
#include "base/assert.h"
#include "checks.h"
#include "cluster.h"
#include "neighbours/neighbours.h"
#include "node/machine.h"
#include "stuck.h"

enum { POLL_MS = 10000, QUIET_MS = 65000 };

static struct {
    struct {
        const char *check;
        const char *condition;
    } expected[16];
    size_t n_expected;
    uint64_t empty_since; /* 0: objects may be left */
    const char *check;    /* the first that failed in this pass; NULL: none */
    char why[512];
} settled;

void unsettled(const char *check, const char *name, const char *format, ...)
{
    va_list args;
    int len;

    if (settled.check != NULL || stuck_excuses(check, name)) {
        return;
    }
    settled.check = check;
    len = snprintf(settled.why, sizeof settled.why, "%.200s: ", name);
    va_start(args, format);
    (void)vsnprintf(settled.why + len, sizeof settled.why - (size_t)len, format, args);
    va_end(args);
}

void settled_number(const struct object *o, const char *path, int wanted)
{
    if (object_int(o, path) != wanted) {
        unsettled("status", o->name, "the %s has %s %d, not %d", o->kind, path, object_int(o, path),
                  wanted);
    }
}

void settled_expect(const char *check, const char *condition)
{
    kvs_assert(settled.n_expected < ARRAY_LEN(settled.expected));
    settled.expected[settled.n_expected].check = check;
    settled.expected[settled.n_expected++].condition = condition;
}

void settled_expect_empty(uint64_t revision)
{
    settled.n_expected = 0;
    settled.empty_since = revision;
}

static void check_object(const struct object *o)
{
    if (o->is_deleting) {
        unsettled("deletion", o->name, "the %s is still being deleted", o->kind);
        return;
    }
    EACH_ITEM(owner, object_get(o, "/metadata/ownerReferences")) {
        if (objects_by_uid(json_text(owner, "/uid")) == NULL) {
            unsettled("garbage", o->name, "the owner of the %s is gone", o->kind);
        }
    }
    if (settled.empty_since > 0 && o->created_revision > settled.empty_since) {
        unsettled("leftover", o->name, "the %s is left", o->kind);
    }
}

/* A pod with the label "optional" may find no node, but must then say so. */
static void check_pod(const struct object *pod)
{
    const char *node = object_text(pod, "/spec/nodeName");

    if (object_pod_is_finished(pod)) {
        if (pod_is_running(pod)) {
            unsettled("pod", pod->name, "it has finished, but a container runs");
        }
    } else if (node[0] == '\0') {
        if (object_get(pod, "/metadata/labels/optional") == NULL ||
            object_get(pod, "/status/conditions/0") == NULL) {
            unsettled("pod", pod->name, "it has no node: %s",
                      object_text(pod, "/status/conditions/0/message"));
        }
    } else if (!object_has(pod, "Ready") || !pod_is_running(pod)) {
        unsettled("pod", pod->name, "it is not %s on %s", pod_is_running(pod) ? "ready" : "running",
                  node);
    }
}

static void check_node(const struct object *node)
{
    if (!object_has(node, "Ready") || !program_is_running(cluster_node(node->name))) {
        unsettled("node", node->name, "it is not ready");
    }
    if (settled.empty_since > 0) {
        sim_machine_check_clean(cluster_node(node->name)->machine);
    }
    if (object_get(node, "/spec/taints/0") != NULL) {
        unsettled("node", node->name, "it has the taint %s",
                  object_text(node, "/spec/taints/0/key"));
    }
}

static void check_namespace(const struct object *namespace)
{
    if (objects_find(KUBE_RES_SERVICE_ACCOUNT, namespace->name, "default") == NULL ||
        !object_is(objects_find(KUBE_RES_CONFIG_MAP, namespace->name, "kube-root-ca.crt"),
                   "/data/ca.crt", "the root certificate")) {
        unsettled("namespace", namespace->name, "it lacks its service account or the root CA");
    }
}

static void check_all(void)
{
    settled.check = NULL;
    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (pod->is_deleting) {
            check_object(pod);
        } else {
            check_pod(pod);
        }
    }
    for (enum kube_resource_id id = KUBE_RES_COUNT; id-- > 0;) {
        EACH_OBJECT(o, id) {
            check_object(o);
            if (id == KUBE_RES_NODE && cluster_node(o->name) != NULL) {
                check_node(o);
            } else if (id == KUBE_RES_NAMESPACE && !o->is_deleting) {
                check_namespace(o);
            }
        }
    }
    settled_workloads();
    settled_services();
    settled_claims();
    if (cluster_has("cloud")) {
        cloud_check();
    }
    for (size_t i = 0; i < settled.n_expected; i++) {
        if (!condition_holds(settled.expected[i].condition)) {
            unsettled(settled.expected[i].check, "expected", "%s", settled.expected[i].condition);
        }
    }
    if (stuck_is_silent()) {
        unsettled("silent", "the stuck call", "no event and no log line says why it fails");
    }
}

/* A stuck call is tried again and again, so the cluster is not quiet while it lasts. */
void settled_await(void)
{
    uint64_t begin_ms = sim_now_ms();
    const struct api_write *last = api_last_write();

    sim_run_for(QUIET_MS);
    for (; sim_now_ms() < begin_ms + SETTLE_MS; sim_run_for(POLL_MS)) {
        if (stuck_blocks() || sim_now_ms() >= last->at_ms + QUIET_MS) {
            check_all();
            if (settled.check == NULL) {
                sim_trace("settled");
                return;
            }
        }
    }
    check_all();
    if (settled.check != NULL) {
        sim_fail(settled.check, "%s", settled.why);
    }
    sim_fail("restless", "writes go on, such as %s", last->text);
}
