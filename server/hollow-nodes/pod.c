#include "pod.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum { KILLED = 128 + 9 };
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

static void warn(const struct step *s, int container, const char *reason, const char *message)
{
    if (s->host->event != NULL) {
        s->host->event(s->host->ctx, &(struct kubelet_effect){.what = KUBELET_TELL,
                                                              .container = container,
                                                              .warning = true,
                                                              .reason = reason,
                                                              .message = message});
    }
}

static int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* --- probes ----------------------------------------------------------------------------------- */

static bool probe_fails(const struct step *s, size_t at, size_t kind)
{
    const struct pod_container *planned = &s->pod->containers[at];
    const struct kubelet_probes *schedule = &planned->probes->schedule;
    uint32_t failing_ms = planned->faults != NULL ? planned->faults->wanted.failing_ms[kind] : 0;

    return schedule->each[kind].period_ms > 0 && failing_ms > 0 &&
           (failing_ms == RUNTIME_FOREVER || s->now_ms < schedule->started_ms + failing_ms);
}

/* In the words of a kubelet whose probe finds a broken server, or a command that prints nothing. */
static void probe_tell(const struct step *s, size_t at, enum kubelet_probe_kind kind)
{
    const struct pod_probes *probes = s->pod->containers[at].probes;
    const char *reason;
    BUF(output);
    BUF(message);

    if (probes->handlers[kind] == POD_HTTP) {
        buf_append_str(&output, "HTTP probe failed with statuscode: 500");
    } else if (probes->handlers[kind] == POD_TCP) {
        const char *ip = s->host->address(s->host->ctx);

        buf_printf(&output, "dial tcp %s:%u: connect: connection refused", ip != NULL ? ip : "",
                   probes->ports[kind]);
    } else if (probes->handlers[kind] == POD_GRPC) {
        buf_append_str(&output, "service unhealthy (responded with \"NOT_SERVING\")");
    }
    reason = kubelet_probe_event(kind, KUBELET_PROBE_FAILED, buf_view(&output), &message);
    buf_append_u8(&message, 0);
    warn(s, (int)at, reason, (const char *)message.data);
}

static void probe_try(struct step *s, size_t at, struct kubelet_probe_try tried)
{
    const struct kubelet_container *c = &s->pod->worker->containers[at];
    struct kubelet_probes *schedule = &s->pod->containers[at].probes->schedule;
    struct kubelet_probe_result result = kubelet_probes_answer(
        schedule, tried, probe_fails(s, at, tried.kind) ? KUBELET_PROBE_FAILED : KUBELET_PROBE_OK,
        s->now_ms);
    BUF(message);

    if (result.tell) {
        probe_tell(s, at, tried.kind);
    }
    if (result.kill) {
        kubelet_probe_kill_message(tried.kind, view_str(c->name), c->role == KUBELET_SIDECAR,
                                   c->restart != KUBELET_NO_RESTART, &message);
        buf_append_u8(&message, 0);
        kubelet_worker_kill(s->pod->worker, at, (const char *)message.data,
                            schedule->each[tried.kind].grace_s, s->now_ms, s->host->effects);
        s->busy = true;
    }
}

/* Healthy pods need no timer, however many there are. */
static bool probes_may_rest(const struct step *s, size_t at)
{
    const struct kubelet_probes *schedule = &s->pod->containers[at].probes->schedule;

    for (size_t kind = KUBELET_READINESS; kind < KUBELET_PROBE_COUNT; kind++) {
        if (probe_fails(s, at, kind) ||
            (schedule->each[kind].in_a_row > 0 && !schedule->each[kind].last_ok)) {
            return false;
        }
    }
    return schedule->ready;
}

/* Passes over the tries that were left out. */
static void probes_catch_up(struct kubelet_probes *schedule, int64_t now_ms)
{
    for (size_t kind = 0; kind < KUBELET_PROBE_COUNT; kind++) {
        struct kubelet_probe *p = &schedule->each[kind];

        if (p->period_ms > 0 && p->next_ms < now_ms) {
            p->next_ms += (now_ms - p->next_ms + p->period_ms - 1) / p->period_ms * p->period_ms;
            p->regular_ms = p->next_ms;
        }
    }
}

static void probe(struct step *s, size_t at)
{
    struct kubelet_worker *w = s->pod->worker;
    const struct kubelet_container *c = &w->containers[at];
    struct pod_probes *probes = s->pod->containers[at].probes;
    struct kubelet_probes *schedule = &probes->schedule;
    struct kubelet_probe_try tried;

    if (!schedule->running) {
        kubelet_probes_start(schedule, c->run.started_ms, s->now_ms);
    } else if (probes->rests) {
        probes_catch_up(schedule, s->now_ms);
    }
    if (w->deleting || w->over) {
        kubelet_probes_end(schedule);
    }
    while (kubelet_probes_take(schedule, s->now_ms, &tried)) {
        probe_try(s, at, tried);
    }
    if (c->started != schedule->started || c->ready != schedule->ready) {
        kubelet_worker_set_ready(w, at, schedule->started, schedule->ready, s->now_ms);
        s->busy = true;
    }
    probes->rests = probes_may_rest(s, at);
    if (!probes->rests) {
        (void)is_due(s, kubelet_probes_next_ms(schedule));
    }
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
    if (finished_ms != 0 && s->pod->containers[at].probes != NULL) {
        kubelet_probes_stop(&s->pod->containers[at].probes->schedule);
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

/* Answers the KUBELET_STOP that waits for this, if there is one. */
static void finish(struct step *s, size_t at, int64_t finished_ms, int exit_code)
{
    bool is_awaited = s->pod->worker->containers[at].doing == KUBELET_STOP;

    show(s, at, finished_ms, exit_code);
    if (is_awaited) {
        answer(s, (struct kubelet_answer){.what = KUBELET_STOP, .container = (int)at, .ok = true});
    }
}

/* It ends as its annotations or its command say, or when it is stopped. */
static void run(struct step *s, size_t at)
{
    const struct kubelet_container *c = &s->pod->worker->containers[at];
    const struct pod_container *planned = &s->pod->containers[at];
    struct pod_faults *f = planned->faults;
    int64_t since_ms = later(c->run.started_ms, f != NULL ? f->exit_since_ms : 0);
    int64_t end_ms = later(c->run.started_ms + planned->plan.runs_ms, since_ms);
    bool is_told =
        f != NULL && f->wanted.exit.after_ms != RUNTIME_FOREVER && f->exits < f->wanted.exit.times;
    bool is_stopping = f != NULL && c->doing == KUBELET_STOP;

    if (is_told && is_due(s, since_ms + f->wanted.exit.after_ms)) {
        f->exits++;
        finish(s, at, since_ms + f->wanted.exit.after_ms, f->wanted.exit.code);
    } else if (!is_told && planned->plan.runs_ms != RUNTIME_FOREVER && is_due(s, end_ms)) {
        finish(s, at, end_ms, planned->plan.exit_code);
    } else if (is_stopping && f->term_ms + f->wanted.stop_delay_ms <= f->kill_ms &&
               is_due(s, f->term_ms + f->wanted.stop_delay_ms)) {
        finish(s, at, s->now_ms, 0);
    } else if (is_stopping && is_due(s, f->kill_ms)) {
        finish(s, at, s->now_ms, KILLED);
    } else if (planned->probes != NULL) {
        probe(s, at);
    }
}

/* A slow stop is left under way, for `run`. */
static void stop(struct step *s, const struct kubelet_effect *e)
{
    struct pod_faults *f = s->pod->containers[e->container].faults;

    if (f == NULL || f->wanted.stop_delay_ms == 0) {
        finish(s, (size_t)e->container, s->now_ms, 0);
        return;
    }
    f->term_ms = s->now_ms;
    f->kill_ms = s->now_ms + e->grace_s * 1000;
    s->busy = true;
}

static void hurry(const struct step *s, const struct kubelet_effect *e)
{
    struct pod_faults *f = s->pod->containers[e->container].faults;

    if (f != NULL && s->now_ms + e->grace_s * 1000 < f->kill_ms) {
        f->kill_ms = s->now_ms + e->grace_s * 1000;
    }
}

/* What pod_init and pod_update have left to do, since they have neither a host nor a clock. */
static void take_faults(const struct step *s)
{
    struct pod *p = s->pod;

    for (size_t i = 0; i < p->n_containers; i++) {
        struct pod_faults *f = p->containers[i].faults;

        if (f != NULL && f->exit_since_ms == KUBELET_NEVER) {
            f->exit_since_ms = s->now_ms;
        }
    }
    for (size_t at = 0; at < p->complaints.len;) {
        const char *message = (const char *)p->complaints.data + at;

        warn(s, KUBELET_WHOLE_POD, "InvalidSimulation", message);
        at += strlen(message) + 1;
    }
    buf_fini(&p->complaints);
    buf_init(&p->complaints);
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
    } else if (e->what == KUBELET_HURRY) {
        hurry(s, e);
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
        } else if (e.what == KUBELET_STOP) {
            stop(s, &e);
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
    int64_t due_ms = s->pod->sandbox_due_ms + s->pod->start_delay_ms;

    if (!ends && (w->doing == KUBELET_PREPARE ? s->pod->blocked : !is_due(s, due_ms))) {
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

    take_faults(&s);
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
