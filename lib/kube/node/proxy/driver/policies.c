#include "kube/node/proxy/driver/policies.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/sysctl.h"
#include "kube/node/proxy/policy/rules.h"
#include "kube/node/proxy/policy/world.h"

enum { PAUSE_LEAST_MS = 500, PAUSE_MOST_MS = 30000 };

enum job_kind {
    JOB_WRITE,
    JOB_END,  /* removes the table */
    JOB_LOOK, /* checks that it still exists */
};

struct policies_job {
    struct proxy_errand errand;
    enum job_kind kind;
    struct buf scripts[2]; /* empty: nothing to write in that family */
    bool is_first;         /* the script creates the table */
    bool has_six;          /* kernel support; detected with the first script */
    bool lacks_bridge;     /* bridged packets bypass the rules */
    int status;
    struct kvs_error error;
};

struct policies_feed {
    struct proxy_policies *policies;
    enum policy_kind kind;
    struct kube_reflect *reflect;
    bool loaded;
};

struct proxy_policies {
    struct proxy_policies_options options;
    struct policy_world world;
    struct policies_feed feeds[POLICY_KIND_COUNT];
    struct loop_hook hook;
    struct loop_timer pause; /* no writes while it runs */
    struct loop_timer look;
    struct policies_job job;
    struct kvs_error rejection; /* of the last script that the kernel rejected */
    uint32_t pause_ms;          /* after the next failure */
    bool working;
    bool knows_node; /* without its ranges, the rules would not cover pods that are starting */
    bool is_clean;   /* no rules of an earlier process remain */
    bool has_told;   /* enforcement has been logged */
};

/* --- the worker ------------------------------------------------------------------------------- */

/* False if the rules were removed. */
static bool job_stands(const struct policies_job *job)
{
    return nft_has_rules(false, "network-policy", "ingress") &&
           (!job->has_six || nft_has_rules(true, "network-policy", "ingress"));
}

static void job_run(struct proxy_errand *errand)
{
    struct policies_job *job = container_of(errand, struct policies_job, errand);
    struct kvs_error bridge;

    job->status = 0;
    if (job->kind == JOB_LOOK) {
        job->status = job_stands(job) ? 0 : KVS_E_NOT_FOUND;
        return;
    }
    if (job->is_first) {
        job->has_six = nft_run(true, true, "add table ip6 network-policy", NULL, &job->error) == 0;
    }
    for (int six = 0; six < 2 && job->status == 0; six++) {
        if (job->scripts[six].len > 0 && (six == 0 || job->has_six)) {
            job->status =
                nft_run(six != 0, false, (const char *)job->scripts[six].data, NULL, &job->error);
        }
    }
    if (job->is_first && job->kind == JOB_WRITE) {
        job->lacks_bridge = sysctl_set("net/bridge/bridge-nf-call-iptables", 1, &bridge) != 0;
        (void)sysctl_set("net/bridge/bridge-nf-call-ip6tables", 1, &bridge);
    }
}

/* --- the loop --------------------------------------------------------------------------------- */

static void policies_failed(struct proxy_policies *p, const char *why)
{
    log_error(p->options.log, "failed to write network policy rules; retrying",
              LOG_STR("error", why), LOG_DURATION("pause", (uint64_t)p->pause_ms * 1000000));
    policy_world_forget(&p->world);
    loop_timer_start(&p->pause, p->pause_ms);
    p->pause_ms = backoff_next(p->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
}

static void policies_report(void *ctx, struct kvs_view key, bool is_too_large)
{
    const struct proxy_policies *p = ctx;
    char name[POLICY_NAME_MAX];

    (void)snprintf(name, sizeof name, "%.*s", (int)key.len, (const char *)key.data);
    log_error(p->options.log, "network policy cannot be applied and allows nothing",
              LOG_STR("policy", name),
              LOG_STR("error", is_too_large ? "more than 1000 selectors, named ports and long "
                                              "lists of exceptions"
                                            : p->rejection.msg));
}

static void policies_accepted(struct proxy_policies *p)
{
    bool had_trials = p->world.has_trials;

    policy_world_written(&p->world);
    if (had_trials) {
        policy_world_report(&p->world, policies_report, p);
    }
}

static void policies_rejected(struct proxy_policies *p)
{
    p->rejection = p->job.error;
    if (policy_world_rejected(&p->world)) {
        policy_world_forget(&p->world);
    } else {
        policies_failed(p, p->job.error.msg);
    }
}

static void policies_written(struct proxy_policies *p)
{
    policies_accepted(p);
    p->pause_ms = PAUSE_LEAST_MS;
    if (p->job.is_first && !p->has_told) {
        p->has_told = true;
        log_info(p->options.log, "network policies are enforced",
                 LOG_U64("policies", p->world.n_policies));
        if (p->job.lacks_bridge) {
            log_warn(p->options.log, "network policies may not apply between pods of this node: "
                                     "if they are attached to a bridge, load the module "
                                     "br_netfilter and set net.bridge.bridge-nf-call-iptables=1");
        }
    }
}

static void policies_done(struct proxy_errand *errand)
{
    struct proxy_policies *p = container_of(errand, struct proxy_policies, job.errand);

    p->working = false;
    if (p->job.kind == JOB_LOOK) {
        if (p->job.status != 0) {
            log_warn(p->options.log,
                     "network policy rules were removed by another program; restoring them");
            policy_world_forget(&p->world);
        }
    } else if (p->job.kind == JOB_WRITE && p->job.status != 0) {
        policies_rejected(p);
    } else if (p->job.kind == JOB_WRITE) {
        policies_written(p);
    } /* a failed JOB_END is ignored: without nftables there is nothing to remove */
    loop_hook_mark(&p->hook);
}

static void policies_submit(struct proxy_policies *p, enum job_kind kind)
{
    p->job.kind = kind;
    p->working = true;
    proxy_worker_do(p->options.worker, &p->job.errand);
}

/* Removes the table when there are no policies. */
static void policies_end(struct proxy_policies *p)
{
    for (int six = 0; six < 2; six++) {
        buf_clear(&p->job.scripts[six]);
        buf_append_str(&p->job.scripts[six], policy_script_of_end(six != 0));
        buf_append_u8(&p->job.scripts[six], '\0');
    }
    policy_world_forget(&p->world);
    p->is_clean = true;
    p->job.is_first = true;
    policies_submit(p, JOB_END);
}

static void policies_write(struct proxy_policies *p)
{
    int err;

    buf_clear(&p->job.scripts[0]);
    buf_clear(&p->job.scripts[1]);
    p->job.is_first = !p->world.has_begun;
    p->is_clean = false;
    err = policy_world_script(&p->world, p->job.scripts);
    for (int six = 0; six < 2 && err == 0; six++) {
        if (p->job.scripts[six].len > 0) {
            buf_append_u8(&p->job.scripts[six], '\0');
        }
    }
    if (err != 0) {
        policies_failed(p, kvs_strerror(err));
    } else if (p->job.scripts[0].len + p->job.scripts[1].len > 0) {
        policies_submit(p, JOB_WRITE);
    } else {
        policies_accepted(p); /* a change that changes no rule */
        if (p->world.is_dirty) {
            loop_hook_mark(&p->hook);
        }
    }
}

static void feed_open(struct proxy_policies *p, enum policy_kind kind);

static void policies_work(struct loop_hook *hook)
{
    struct proxy_policies *p = container_of(hook, struct proxy_policies, hook);
    struct policies_feed *feeds = p->feeds;

    if (!feeds[POLICY_POLICIES].loaded || p->working || p->pause.active) {
        return;
    }
    if (p->world.n_policies == 0) {
        if (!p->is_clean) {
            policies_end(p);
        }
        return;
    }
    feed_open(p, POLICY_NAMESPACES);
    feed_open(p, POLICY_PODS);
    if (p->knows_node && feeds[POLICY_NAMESPACES].loaded && feeds[POLICY_PODS].loaded &&
        (p->world.is_dirty || !p->world.has_begun)) {
        policies_write(p);
    }
}

static void policies_pause_over(struct loop_timer *timer)
{
    loop_hook_mark(&container_of(timer, struct proxy_policies, pause)->hook);
}

static void policies_look(struct loop_timer *timer)
{
    struct proxy_policies *p = container_of(timer, struct proxy_policies, look);

    if (p->world.has_begun && !p->working) {
        policy_world_retry(&p->world);
        policies_submit(p, JOB_LOOK);
    }
}

/* --- watching --------------------------------------------------------------------------------- */

static void feed_reset(void *ctx)
{
    struct policies_feed *f = ctx;

    policy_world_list(&f->policies->world, f->kind);
}

static int feed_put(void *ctx, const struct kube_reflect_object *o)
{
    struct policies_feed *f = ctx;

    policy_world_put(&f->policies->world, f->kind, o->key, o->root);
    return 0;
}

static int feed_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct policies_feed *f = ctx;

    policy_world_remove(&f->policies->world, f->kind, o->key);
    return 0;
}

static void feed_loaded(void *ctx, uint64_t revision)
{
    struct policies_feed *f = ctx;

    (void)revision;
    f->loaded = true;
    policy_world_listed(&f->policies->world, f->kind);
}

static void feed_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void feed_wake(void *ctx)
{
    loop_hook_mark(&((struct policies_feed *)ctx)->policies->hook);
}

static const struct kube_reflect_ops feed_ops = {.reset = feed_reset,
                                                 .put = feed_put,
                                                 .loaded = feed_loaded,
                                                 .changed = feed_put,
                                                 .deleted = feed_deleted,
                                                 .progress = feed_progress,
                                                 .wake = feed_wake};

/* Does nothing if the watch is already open. */
static void feed_open(struct proxy_policies *p, enum policy_kind kind)
{
    static const struct {
        const char *group;
        const char *plural;
    } resources[POLICY_KIND_COUNT] = {
        [POLICY_POLICIES] = {"networking.k8s.io", "networkpolicies"},
        [POLICY_PODS] = {"", "pods"},
        [POLICY_NAMESPACES] = {"", "namespaces"},
    };
    struct policies_feed *f = &p->feeds[kind];

    if (f->reflect != NULL) {
        return;
    }
    *f = (struct policies_feed){.policies = p, .kind = kind};
    must(kube_reflect_open(p->options.loop, p->options.log, p->options.https,
                           kube_resource_find(view_str(resources[kind].group), view_str("v1"),
                                              view_str(resources[kind].plural)),
                           NULL, &feed_ops, f, &f->reflect));
}

void proxy_policies_set_node(struct proxy_policies *p, yyjson_val *node)
{
    policy_world_set_node(&p->world, node);
    loop_hook_mark(&p->hook);
}

void proxy_policies_see_nodes_loaded(struct proxy_policies *p)
{
    p->knows_node = true;
    loop_hook_mark(&p->hook);
}

/* --- life cycle ------------------------------------------------------------------------------- */

struct proxy_policies *proxy_policies_open(const struct proxy_policies_options *options)
{
    struct proxy_policies *p = kvs_calloc(1, sizeof *p);

    p->options = *options;
    p->pause_ms = PAUSE_LEAST_MS;
    p->job.errand = (struct proxy_errand){.run = job_run, .done = policies_done};
    buf_init(&p->job.scripts[0]);
    buf_init(&p->job.scripts[1]);
    policy_world_init(&p->world, options->node);
    p->world.has_output = options->has_output;
    loop_hook_init(options->loop, &p->hook, LOOP_PHASE_WORK, policies_work);
    loop_timer_init(options->loop, &p->pause, policies_pause_over);
    loop_timer_init(options->loop, &p->look, policies_look);
    loop_timer_start_repeat(&p->look, options->sync_ms, options->sync_ms);
    feed_open(p, POLICY_POLICIES);
    return p;
}

void proxy_policies_close(struct proxy_policies *p)
{
    if (p == NULL) {
        return;
    }
    for (int i = 0; i < POLICY_KIND_COUNT; i++) {
        kube_reflect_close(p->feeds[i].reflect);
    }
    loop_timer_stop(&p->pause);
    loop_timer_stop(&p->look);
    loop_hook_fini(&p->hook);
    policy_world_fini(&p->world);
    buf_fini(&p->job.scripts[0]);
    buf_fini(&p->job.scripts[1]);
    kvs_free(p);
}

void proxy_policies_clean(void)
{
    struct kvs_error error;

    for (int six = 0; six < 2; six++) {
        if (nft_run(six != 0, false, policy_script_of_end(six != 0), NULL, &error) != 0) {
            return; /* without nftables there is nothing of ours */
        }
    }
}
