#include "kube/node/kubelet/driver/child.h"

#include <signal.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/error.h"

enum { OUTPUT_MAX = 4 << 20, SIZE_CHECK_MS = 50 };

static const char too_much[] = "wrote more than 4 MiB";

static void child_end(struct child *c)
{
    bool is_over = program_written(&c->program) > OUTPUT_MAX;
    struct kvs_error error = {0};
    BUF(output);
    int err;

    list_remove(&c->node);
    loop_timer_stop(&c->deadline);
    loop_timer_stop(&c->size_check);
    err = program_finish(&c->program, c->name, is_over ? NULL : &output, &error);
    if (is_over) {
        c->killed = too_much;
        err = KVS_E_TOO_LONG;
    }
    if (err != 0 && (c->killed != NULL || error.msg[0] == '\0')) {
        error_set(&error, err, "%s: %s", c->name,
                  c->killed != NULL ? c->killed : kvs_strerror(err));
    }
    c->done(c, err != 0 ? error.msg : NULL, buf_view(&output));
}

static void children_reap(void *ctx, int signum)
{
    struct kubelet *k = ctx;

    (void)signum;
    LIST_FOREACH_SAFE(it, after, &k->children)
    {
        struct child *c = list_entry(it, struct child, node);

        if (program_has_ended(&c->program)) {
            child_end(c);
        }
    }
}

void child_kill(struct child *c, const char *why)
{
    c->killed = why;
    kvs_assert(c->program.pid > 0);
    (void)kill(-c->program.pid, SIGKILL);
}

static void child_expire(struct loop_timer *t)
{
    child_kill(container_of(t, struct child, deadline), "timed out");
}

/* The output goes to files in memory, whose growth causes no event. */
static void child_check_size(struct loop_timer *t)
{
    struct child *c = container_of(t, struct child, size_check);

    if (program_written(&c->program) > OUTPUT_MAX) {
        child_kill(c, too_much);
    } else {
        loop_timer_start(t, SIZE_CHECK_MS);
    }
}

int child_start(struct kubelet *k,
                struct child *c,
                struct program_options options,
                unsigned timeout_ms,
                struct kvs_error *error)
{
    int err = k->stopping ? KVS_E_CLOSED : 0;

    if (err == 0 && !k->reaps_children) {
        err = loop_signal(k->loop, SIGCHLD, children_reap, k);
        k->reaps_children = err == 0;
    }
    error->msg[0] = '\0';
    options.own_group = true;
    err = err != 0 ? err : program_start(&c->program, &options, error);
    if (err != 0) {
        if (error->msg[0] == '\0') {
            error_set(error, err, "%s", kvs_strerror(err));
        }
        return err;
    }
    (void)snprintf(c->name, sizeof c->name, "%s", options.argv[0]);
    c->killed = NULL;
    list_push_back(&k->children, &c->node);
    loop_timer_init(k->loop, &c->deadline, child_expire);
    loop_timer_start(&c->deadline, timeout_ms);
    loop_timer_init(k->loop, &c->size_check, child_check_size);
    loop_timer_start(&c->size_check, SIZE_CHECK_MS);
    return 0;
}

void children_close(struct kubelet *k)
{
    LIST_FOREACH(it, &k->children)
    {
        child_kill(list_entry(it, struct child, node), "the kubelet is stopping");
    }
}
