#include "pod.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum { RESTART_MS = 1000, TEXT_MAX = 1024 }; /* a real node takes a moment to notice an exit */

/* One call of pod_step. */
struct step {
    struct pod *pod;
    const struct pod_host *host;
    int64_t now_ms;
    int64_t next_ms; /* when the runtime has something to do */
    bool busy;       /* the worker has been told something */
};

/* True if `at_ms` has come; else the next step is no later. */
static bool is_due(struct step *s, int64_t at_ms)
{
    if (at_ms > s->now_ms && at_ms < s->next_ms) {
        s->next_ms = at_ms;
    }
    return at_ms <= s->now_ms;
}

static void answer(struct step *s, struct kubelet_answer a)
{
    kubelet_worker_done(s->pod->worker, &a, s->now_ms, s->host->effects);
    s->busy = true;
}

/* --- containers ------------------------------------------------------------------------------- */

/* `finished_ms` 0: it runs. */
static void show(struct step *s, size_t at, int64_t finished_ms, int exit_code)
{
    const struct kubelet_container *c = &s->pod->worker->containers[at];
    char image[TEXT_MAX];

    if (c->run.image != NULL) {
        (void)snprintf(image, sizeof image, "%s", c->run.image);
    } else {
        (void)snprintf(image, sizeof image, "%s%s", c->image,
                       runtime_default_tag(view_str(c->image)));
    }
    kubelet_worker_see(
        s->pod->worker, at,
        &(struct kubelet_seen){.id = c->run.id != NULL ? c->run.id : "",
                               .image = image,
                               .image_id = image,
                               .state = finished_ms != 0 ? KUBELET_EXITED : KUBELET_RUNNING,
                               .attempt = c->restarts,
                               .started_ms = c->run.started_ms,
                               .finished_ms = finished_ms,
                               .exit_code = exit_code},
        s->now_ms);
    s->busy = true;
}

/* It ends as planned, and passes its probes before that. */
static void run(struct step *s, size_t at)
{
    const struct kubelet_container *c = &s->pod->worker->containers[at];
    const struct pod_container *planned = &s->pod->containers[at];
    int64_t end_ms = c->run.started_ms + planned->plan.runs_ms;

    if (planned->plan.runs_ms != RUNTIME_FOREVER && is_due(s, end_ms)) {
        show(s, at, end_ms, planned->plan.exit_code);
    } else if (c->probed && !c->ready) {
        bool started = is_due(s, c->run.started_ms + planned->started_after_ms);
        bool ready = is_due(s, c->run.started_ms + planned->ready_after_ms);

        s->busy = s->busy || ready || started != c->started;
        kubelet_worker_set_ready(s->pod->worker, at, started, ready, s->now_ms);
    }
}

/* In containerd's words. Names without a registry are Docker's, those without a slash its own. */
static void write_pull_error(const char *image, char text[TEXT_MAX])
{
    const char *slash = strchr(image, '/');
    const char *prefix = "docker.io/library/";
    char name[TEXT_MAX / 4];

    if (slash != NULL) {
        prefix = memchr(image, '.', (size_t)(slash - image)) != NULL ? "" : "docker.io/";
    }
    (void)snprintf(name, sizeof name, "%s%s", prefix, image);
    (void)snprintf(text, TEXT_MAX,
                   "rpc error: code = NotFound desc = failed to pull and unpack image \"%s\": "
                   "failed to resolve reference \"%s\": %s: not found",
                   name, name, name);
}

/* --- effects ---------------------------------------------------------------------------------- */

static void carry_out(struct step *s, const struct kubelet_effect *e)
{
    const struct kubelet_worker *w = s->pod->worker;
    const struct kubelet_container *c = &w->containers[e->container];
    struct kubelet_answer a = {.what = e->what, .container = e->container, .ok = true};
    char text[TEXT_MAX];

    if (e->what == KUBELET_PULL_IMAGE) {
        write_pull_error(c->image, text);
        a.ok = runtime_has_image(view_str(c->image));
        a.text = text;
        a.took_ms = 1;
        a.size_bytes = RUNTIME_IMAGE_BYTES;
    } else if (e->what == KUBELET_CREATE) {
        (void)snprintf(text, sizeof text, "%s_%s_%s_0_%s_%u", w->name, w->namespace, w->uid,
                       c->name, e->attempt);
        a.id = text;
        a.text = s->pod->containers[e->container].config_error;
        a.ok = a.text == NULL;
        a.reason = "CreateContainerConfigError";
    } else if (e->what == KUBELET_POST_START) {
        a.id = e->id;
    } else if (e->what == KUBELET_STOP) {
        show(s, (size_t)e->container, s->now_ms, 0);
    }
    answer(s, a);
    if (e->what == KUBELET_START) {
        show(s, (size_t)e->container, 0, 0);
    }
}

/* What takes time is left under way, for finish_sandbox and finish_look. */
static void carry_out_all(struct step *s)
{
    struct kubelet_effects *effects = s->host->effects;

    for (size_t i = 0; i < effects->n; i++) {
        const struct kubelet_effect e = effects->items[i]; /* answers add to the list */

        if (e.what == KUBELET_TELL) {
            if (s->host->event != NULL) {
                s->host->event(s->host->ctx, &e);
            }
        } else if (e.container == KUBELET_WHOLE_POD || e.what == KUBELET_LOOK_IMAGE) {
            s->busy = true;
        } else {
            carry_out(s, &e);
        }
    }
    kubelet_effects_clear(effects);
}

static void finish_sandbox(struct step *s)
{
    const struct kubelet_worker *w = s->pod->worker;
    struct kubelet_answer a = {.what = w->doing, .container = KUBELET_WHOLE_POD, .ok = true};
    bool ends = w->over || w->deleting;

    if (!ends &&
        (w->doing == KUBELET_PREPARE ? s->pod->blocked : !is_due(s, s->pod->sandbox_due_ms))) {
        return;
    }
    if (w->doing == KUBELET_RUN_SANDBOX && !ends && !w->host_network) {
        a.ip = s->host->address(s->host->ctx);
    }
    answer(s, a);
}

static void finish_look(struct step *s, size_t at)
{
    const struct kubelet_container *c = &s->pod->worker->containers[at];

    if (c->ran && !is_due(s, c->run.finished_ms + RESTART_MS)) {
        return;
    }
    answer(s, (struct kubelet_answer){.what = KUBELET_LOOK_IMAGE,
                                      .container = (int)at,
                                      .ok = true,
                                      .present = runtime_has_image(view_str(c->image)) &&
                                                 s->host->has_image(s->host->ctx, c->image)});
    carry_out_all(s); /* one container after the other, as their events show on real nodes */
}

int64_t pod_step(struct pod *p, const struct pod_host *host, int64_t now_ms)
{
    struct step s = {.pod = p, .host = host, .now_ms = now_ms};
    struct kubelet_worker *w = p->worker;

    do {
        s.busy = false;
        s.next_ms = kubelet_worker_step(w, now_ms, host->effects);
        carry_out_all(&s);
        if (w->doing != KUBELET_DO_COUNT) {
            finish_sandbox(&s);
        }
        for (size_t i = 0; i < p->n_containers; i++) {
            if (w->containers[i].doing == KUBELET_LOOK_IMAGE) {
                finish_look(&s, i);
            } else if (w->containers[i].state == KUBELET_RUNNING) {
                run(&s, i);
            }
        }
    } while (s.busy);
    return s.next_ms;
}

/* --- ports of the node ------------------------------------------------------------------------ */

void pod_reject_ports(struct pod *p, const struct pod_host *host, int64_t now_ms)
{
    static const struct kubelet_failure no_port = {
        .reason = "NodePorts",
        .message = "Predicate NodePorts failed: node(s) didn't have free ports for the requested "
                   "pod ports",
        .rejected = true,
        .grace_s = -1};

    kubelet_worker_fail(p->worker, &no_port, now_ms, host->effects);
    carry_out_all(&(struct step){.pod = p, .host = host, .now_ms = now_ms});
}

static bool port_clashes(const struct pod_port *a, const struct pod_port *b)
{
    return a->port == b->port && a->protocol == b->protocol &&
           (a->address[0] == '\0' || b->address[0] == '\0' || strcmp(a->address, b->address) == 0);
}

bool pod_ports_clash(const struct pod *a, const struct pod *b)
{
    for (size_t i = 0; i < a->n_ports; i++) {
        for (size_t k = 0; k < b->n_ports; k++) {
            if (port_clashes(&a->ports[i], &b->ports[k])) {
                return true;
            }
        }
    }
    return false;
}
