#include "burden.h"

#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

struct running {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    unsigned in_flight;
    struct burden_result result;
    double sum_s;
    double squares;
};

struct put {
    struct running *running;
    double begun_s;
};

static double now_s(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void note_error(struct burden_result *r, const char *text)
{
    r->n_failed++;
    for (size_t i = 0; i < BURDEN_ERRORS_MAX; i++) {
        if (r->errors[i].n == 0) {
            (void)snprintf(r->errors[i].text, sizeof r->errors[i].text, "%s", text);
        }
        if (strncmp(r->errors[i].text, text, sizeof r->errors[i].text - 1) == 0) {
            r->errors[i].n++;
            return;
        }
    }
}

static void put_cb(void *ctx, const struct kvs_error *error, const struct kvs_put_resp *resp)
{
    struct put *put = ctx;
    struct running *r = put->running;
    double took = now_s() - put->begun_s;

    (void)resp;
    (void)pthread_mutex_lock(&r->lock);
    r->in_flight--;
    if (error->code != 0) {
        note_error(&r->result, error->msg);
    } else {
        r->result.n_done++;
        r->sum_s += took;
        r->squares += took * took;
        r->result.slowest_s = took > r->result.slowest_s ? took : r->result.slowest_s;
    }
    (void)pthread_cond_signal(&r->changed);
    (void)pthread_mutex_unlock(&r->lock);
    ctl_free(put);
}

/* `key` has the prefix; what follows is random, zeros at its end. */
static int
put_start(struct kvs_client *client, struct running *r, struct kvs_put_req *req, char *random)
{
    struct put *put = ctl_alloc(sizeof *put);
    int err;

    *put = (struct put){r, now_s()};
    (void)!getrandom(random, 8, 0);
    err = kvs_put(client, req, NULL, put_cb, put);
    if (err != 0) {
        ctl_free(put);
    }
    return err;
}

/* Waits a moment for an answer, or for the time of the next put. */
static void wait_a_moment(struct running *r)
{
    struct timespec until;

    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += 2000000;
    if (until.tv_nsec >= 1000000000) {
        until.tv_sec++;
        until.tv_nsec -= 1000000000;
    }
    (void)pthread_cond_timedwait(&r->changed, &r->lock, &until);
}

static void run(struct kvs_client *client,
                const struct burden *b,
                struct progress *progress,
                struct running *r,
                struct kvs_put_req *req)
{
    char *random = (char *)(uintptr_t)req->key.data + strlen(b->prefix);
    double begun = now_s();
    uint64_t sent = 0;

    (void)pthread_mutex_lock(&r->lock);
    for (;;) {
        double passed = now_s() - begun;
        bool over = b->duration_ms > 0 ? passed * 1000 >= b->duration_ms : sent == b->n;
        bool due = b->per_second == 0 || (double)sent < passed * b->per_second;

        if (over && r->in_flight == 0) {
            r->result.seconds = passed;
            break;
        }
        if (over || !due || r->in_flight == b->in_flight_max) {
            wait_a_moment(r);
        } else {
            r->in_flight++;
            sent++;
            (void)pthread_mutex_unlock(&r->lock);
            if (put_start(client, r, req, random) != 0) {
                (void)pthread_mutex_lock(&r->lock);
                r->in_flight--;
                note_error(&r->result, "cannot send the request");
                continue;
            }
            (void)pthread_mutex_lock(&r->lock);
        }
        if (b->duration_ms > 0) {
            progress_show(progress, (uint64_t)passed, b->duration_ms / 1000);
        } else {
            progress_show(progress, r->result.n_done, b->n);
        }
    }
    (void)pthread_mutex_unlock(&r->lock);
}

void burden_run(struct kvs_client *client,
                const struct burden *b,
                struct progress *progress,
                struct burden_result *ret_result)
{
    struct running r = {0};
    size_t key_len = strlen(b->prefix) + b->key_bytes;
    char *key = ctl_alloc(key_len);
    char *value = ctl_alloc(b->value_bytes);
    struct kvs_put_req req = {.key = {key, key_len}, .value = {value, b->value_bytes}};
    double n;

    memcpy(key, b->prefix, strlen(b->prefix));
    (void)pthread_mutex_init(&r.lock, NULL);
    (void)pthread_cond_init(&r.changed, NULL);
    run(client, b, progress, &r, &req);
    progress_clear(progress);
    n = (double)r.result.n_done;
    r.result.stddev_s = n > 0 ? sqrt(fmax(0, r.squares / n - r.sum_s / n * (r.sum_s / n))) : 0;
    *ret_result = r.result;
    (void)pthread_cond_destroy(&r.changed);
    (void)pthread_mutex_destroy(&r.lock);
    ctl_free(key);
    ctl_free(value);
}
