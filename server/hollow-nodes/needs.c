/* ConfigMaps and Secrets that a pod cannot do without. Most pods need none, and cost a pointer.
 *
 *   ASKING --all answered--> volumes missing: FailedMount, the pod has to wait
 *     ^                      environment missing: CreateContainerConfigError, its container waits
 *     `----- after a while --'        everything there: done, forgotten */
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "hollow.h"

enum { ASK_AGAIN_MS = 10 * 1000, TEXT_MAX = 256, NEEDS_MAX = 64 };

struct need {
    bool secret;
    bool token; /* of the service account `name` */
    char name[TEXT_MAX];
    char key[TEXT_MAX];         /* "": all of it */
    char volume[64];            /* "": of a container's environment */
    size_t container;           /* its index */
    char missing[TEXT_MAX * 3]; /* what is wrong, as the pod knows it; "": it is there */
    char answer[TEXT_MAX * 3];  /* the same, as it was told last */
};

struct needs {
    struct hollow_pod *hp;
    bool abandoned; /* the pod is gone; freed with the answer */
    bool asking;
    size_t at; /* the one that is asked for */
    struct job job;
    struct loop_timer again;
    size_t n;
    struct need need[];
};

/* --- reading ---------------------------------------------------------------------------------- */

/* Where needs are put; without `to` they are only counted. */
struct reader {
    struct need *to;
    size_t n;
    size_t container;
    const char *volume;
    bool tokens;
};

static void read_text(char *to, size_t size, yyjson_val *object, const char *name)
{
    const char *text = yyjson_get_str(yyjson_obj_get(object, name));

    (void)snprintf(to, size, "%s", text != NULL ? text : "");
}

static void read_need(struct reader *r, yyjson_val *reference, bool secret, const char *name)
{
    struct need *need;

    if (yyjson_obj_get(reference, name) == NULL || r->n == NEEDS_MAX ||
        yyjson_is_true(yyjson_obj_get(reference, "optional"))) {
        return;
    }
    r->n++;
    if (r->to == NULL) {
        return;
    }
    need = &r->to[r->n - 1];
    need->secret = secret;
    need->container = r->container;
    read_text(need->name, sizeof need->name, reference, name);
    read_text(need->key, sizeof need->key, reference, "key");
    (void)snprintf(need->volume, sizeof need->volume, "%s", r->volume);
}

static void read_container(struct reader *r, yyjson_val *container)
{
    yyjson_val *env = yyjson_obj_get(container, "env");
    yyjson_val *from = yyjson_obj_get(container, "envFrom");

    for (size_t i = 0; i < yyjson_arr_size(env); i++) {
        yyjson_val *value = yyjson_obj_get(yyjson_arr_get(env, i), "valueFrom");

        read_need(r, yyjson_obj_get(value, "configMapKeyRef"), false, "name");
        read_need(r, yyjson_obj_get(value, "secretKeyRef"), true, "name");
    }
    for (size_t i = 0; i < yyjson_arr_size(from); i++) {
        yyjson_val *source = yyjson_arr_get(from, i);

        read_need(r, yyjson_obj_get(source, "configMapRef"), false, "name");
        read_need(r, yyjson_obj_get(source, "secretRef"), true, "name");
    }
}

static void read_tokens(struct reader *r, yyjson_val *spec, yyjson_val *volume)
{
    yyjson_val *sources = yyjson_ptr_get(volume, "/projected/sources");

    for (size_t i = 0; r->tokens && i < yyjson_arr_size(sources); i++) {
        size_t at = r->n;

        if (yyjson_obj_get(yyjson_arr_get(sources, i), "serviceAccountToken") != NULL) {
            read_need(r, spec, false, "serviceAccountName");
        }
        if (r->to != NULL && r->n > at) {
            r->to[at].token = true;
        }
    }
}

static void read_needs(struct reader *r, yyjson_val *spec)
{
    static const char *const lists[] = {"initContainers", "containers"};
    yyjson_val *volumes = yyjson_obj_get(spec, "volumes");

    r->volume = "";
    for (size_t k = 0; k < ARRAY_LEN(lists); k++) {
        yyjson_val *containers = yyjson_obj_get(spec, lists[k]);

        for (size_t i = 0; i < yyjson_arr_size(containers); i++) {
            read_container(r, yyjson_arr_get(containers, i));
            r->container++;
        }
    }
    for (size_t i = 0; i < yyjson_arr_size(volumes); i++) {
        yyjson_val *volume = yyjson_arr_get(volumes, i);
        const char *name = yyjson_get_str(yyjson_obj_get(volume, "name"));

        r->volume = name != NULL ? name : "?";
        read_need(r, yyjson_obj_get(volume, "configMap"), false, "name");
        read_need(r, yyjson_obj_get(volume, "secret"), true, "secretName");
        read_tokens(r, spec, volume);
    }
}

/* --- answers ---------------------------------------------------------------------------------- */

/* Tells the pod what it lacks, or that it lacks nothing any more, which is the end of it. */
static void needs_conclude(struct needs *needs)
{
    struct hollow_pod *hp = needs->hp;
    bool all = true;

    hp->pod.blocked = false;
    for (size_t i = 0; i < hp->pod.n_containers; i++) {
        hp->pod.containers[i].config_error = NULL;
    }
    for (size_t i = 0; i < needs->n; i++) {
        struct need *need = &needs->need[i];

        memcpy(need->missing, need->answer, sizeof need->missing);
        if (need->missing[0] == '\0') {
            continue;
        }
        all = false;
        if (need->volume[0] == '\0' && need->container < hp->pod.n_containers) {
            hp->pod.containers[need->container].config_error = need->missing;
        } else if (need->volume[0] != '\0') {
            hp->pod.blocked = true;
            hollow_pod_tell_mount(hp, need->volume, need->missing);
        }
    }
    if (all) {
        hp->needs = NULL;
        kvs_free(needs);
    } else {
        loop_timer_start(&needs->again, ASK_AGAIN_MS);
    }
    hollow_pod_advance(hp);
}

static void need_check(const struct needs *needs, struct need *need, const struct kube_call *call)
{
    char answer[sizeof need->answer] = "";
    yyjson_doc *doc = yyjson_read(call->json.data, call->json.len, 0);
    yyjson_val *root = yyjson_doc_get_root(doc);

    if (need->token && !kube_call_is_ok(call)) {
        (void)snprintf(answer, sizeof answer, "failed to fetch token: status %u", call->code);
    } else if (call->code == 404) {
        (void)snprintf(answer, sizeof answer, "%s \"%s\" not found",
                       need->secret ? "secret" : "configmap", need->name);
    } else if (call->code == 200 && need->key[0] != '\0' &&
               yyjson_obj_get(yyjson_obj_get(root, "data"), need->key) == NULL &&
               yyjson_obj_get(yyjson_obj_get(root, "binaryData"), need->key) == NULL) {
        (void)snprintf(answer, sizeof answer, "couldn't find key %s in %s %s/%s", need->key,
                       need->secret ? "Secret" : "ConfigMap", needs->hp->pod.worker->namespace,
                       need->name);
    }
    memcpy(need->answer, answer, sizeof answer);
    yyjson_doc_free(doc);
}

static void needs_answered(void *ctx, const struct kube_call *call)
{
    struct needs *needs = ctx;

    needs->asking = false;
    if (needs->abandoned) {
        kvs_free(needs);
        return;
    }
    need_check(needs, &needs->need[needs->at], call);
    needs->at++;
    if (needs->at == needs->n) {
        needs_conclude(needs);
    } else {
        calls_queue(&needs->hp->node->hollow->calls, QUEUE_POD, &needs->job);
    }
}

static void needs_ask(struct job *job)
{
    struct needs *needs = container_of(job, struct needs, job);
    const struct need *need = &needs->need[needs->at];
    const struct kubelet_worker *w = needs->hp->pod.worker;
    struct buf path;
    struct buf body;

    needs->asking = true;
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%s/", w->namespace);
    if (need->token) {
        buf_printf(&path, "serviceaccounts/%s/token", need->name);
        buf_printf(&body,
                   "{\"spec\":{\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":\"Pod\","
                   "\"name\":\"%s\",\"uid\":\"%s\"}}}",
                   w->name, w->uid);
    } else {
        buf_printf(&path, "%s/%s", need->secret ? "secrets" : "configmaps", need->name);
    }
    calls_send(needs->hp->node, need->token ? "POST" : "GET", NULL, &path, &body, needs_answered,
               needs);
}

static void needs_again(struct loop_timer *t)
{
    struct needs *needs = container_of(t, struct needs, again);

    needs->at = 0;
    calls_queue(&needs->hp->node->hollow->calls, QUEUE_POD, &needs->job);
}

/* --- life ------------------------------------------------------------------------------------- */

void needs_open(struct hollow_pod *hp, yyjson_val *object)
{
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    struct reader r = {.tokens = hp->node->link->is_own};
    struct needs *needs;

    read_needs(&r, spec);
    if (r.n == 0 || hp->pod.worker->sandbox != KUBELET_SANDBOX_NONE || hp->pod.worker->over) {
        return;
    }
    needs = kvs_calloc(1, sizeof *needs + r.n * sizeof *needs->need);
    if (needs == NULL) {
        return; /* then it lacks nothing */
    }
    needs->hp = hp;
    needs->n = r.n;
    r = (struct reader){.to = needs->need, .tokens = r.tokens};
    read_needs(&r, spec);
    job_init(&needs->job, needs_ask);
    loop_timer_init(hp->node->hollow->loop, &needs->again, needs_again);
    hp->needs = needs;
    hp->pod.blocked = true;
    calls_queue(&hp->node->hollow->calls, QUEUE_POD, &needs->job);
}

void needs_close(struct needs *needs)
{
    if (needs == NULL) {
        return;
    }
    loop_timer_stop(&needs->again);
    job_cancel(&needs->job);
    needs->abandoned = true;
    if (!needs->asking) {
        kvs_free(needs);
    }
}
